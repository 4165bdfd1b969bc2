import EdgeMemory
import EdgeTypes

/// Every entry of one round of a slice, in order of arrival, with an index by user.
///
/// A numeric user takes 24 bytes in a page and 10 to 20 in the index. A snapshot shares the pages.
struct EntryTable: Sendable {
    /// One of 256 hash tables with linear probing. Each grows by itself, so that no step takes long.
    private struct Bucket {
        /// 32 bits of the user's hash, then the position plus 1; 0 is free.
        var slots: [UInt64] = []
        var count = 0

        mutating func insert(_ slot: UInt64) {
            count += 1
            if count * 5 > slots.count * 4 {
                let old = slots
                slots = Array(repeating: 0, count: max(4, 2 * old.count))
                for moved in old where moved != 0 { place(moved) }
            }
            place(slot)
        }

        private mutating func place(_ slot: UInt64) {
            var index = Int(slot >> 32) & (slots.count - 1)
            while slots[index] != 0 { index = (index + 1) & (slots.count - 1) }
            slots[index] = slot
        }
    }

    /// A secret of the pool, so that users cannot choose ids that collide.
    let salt: UInt64
    private(set) var pages: [EntryPack] = []
    private var buckets: [Bucket] = []
    private(set) var count = 0
    private(set) var unlistedCount = 0
    private(set) var encodedBytes = 0
    /// When the bans of entrants from the pool's `ROOM` end.
    var bannedUntilMs: [UserID: UnixMs] = [:]

    init(salt: UInt64) { self.salt = salt }

    subscript(position: Int) -> EntryPack.Row {
        pages[position / EntryPack.capacity].rows[position % EntryPack.capacity]
    }

    /// Nil if the user has not entered. O(1).
    func state(of user: UserID) -> EntryPack.State? {
        let hash = Hash64.keyed(user, salt: salt)
        let bucket = Int(hash & 255)
        guard count > 0, buckets[bucket].count > 0 else { return nil }
        let mask = buckets[bucket].slots.count - 1
        var index = Int(hash >> 32) & mask
        while case let slot = buckets[bucket].slots[index], slot != 0 {
            if slot >> 32 == hash >> 32 {
                let row = self[Int(slot & 0xffff_ffff) - 1]
                if row.user == user { return row.state }
            }
            index = (index + 1) & mask
        }
        return nil
    }

    /// - Precondition: the user has not entered.
    mutating func append(_ entrant: Entrant, _ state: EntryPack.State = .unlisted) {
        if buckets.isEmpty { buckets = Array(repeating: Bucket(), count: 256) }
        if count % EntryPack.capacity == 0 {
            pages.append(EntryPack(first: count))
            pages[pages.count - 1].rows.reserveCapacity(EntryPack.capacity)
            encodedBytes += EntryPack.headBytes
        }
        pages[pages.count - 1].append(entrant, state)
        count += 1
        if state == .unlisted { unlistedCount += 1 }
        encodedBytes += EntryPack.rowBytes + entrant.text.count
        let hash = Hash64.keyed(entrant.user, salt: salt)
        buckets[Int(hash & 255)].insert((hash & ~0xffff_ffff) | UInt64(count))
    }

    /// - Returns: false if the pack is not the next one, or repeats a user.
    mutating func append(_ pack: EntryPack) -> Bool {
        guard pack.first == count else { return false }
        for (index, row) in pack.rows.enumerated() {
            guard state(of: row.user) == nil else { return false }
            append(pack.entrant(index), row.state)
        }
        return true
    }

    mutating func set(_ position: Int, to state: EntryPack.State) {
        precondition(state != .unlisted && self[position].state.mayStillWin)
        if self[position].state == .unlisted { unlistedCount -= 1 }
        pages[position / EntryPack.capacity].rows[position % EntryPack.capacity].state = state
    }

    /// Frees a little of a table that is no longer used.
    ///
    /// - Returns: true once nothing is left.
    mutating func freeSome() -> Bool {
        pages.removeLast(min(pages.count, 256))
        buckets.removeLast(min(buckets.count, 4))
        return pages.isEmpty && buckets.isEmpty
    }
}
