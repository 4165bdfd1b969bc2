import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes

/// The users that are muted, or banned, in one room.
public struct Sanctions: Hashable, Sendable {
    struct Entry: Hashable, Sendable {
        var user: RoomUser
        /// `UnixMs.max` for ever.
        var untilMs: UnixMs
        /// As `RoomRecord.sinceMs`. Other nodes' copies of the bans lack it.
        var sinceMs: UnixMs = 0
        /// True if moderators cannot change it. Those copies lack this too.
        var isByOperator = false
    }

    /// Sorted by user.
    private(set) var entries: [Entry] = []
    private(set) var encodedBytes = 8
    /// A checksum of the users and their ends.
    private(set) var digest: UInt64 = 0

    init() {}

    init(_ entries: [Entry]) {
        self.entries = entries.sorted { $0.user < $1.user }
        recount()
    }

    var isEmpty: Bool { entries.isEmpty }
    /// When the last one ends that does end.
    var lastEndMs: UnixMs? { entries.lazy.map(\.untilMs).filter { $0 != .max }.max() }

    /// When the user's sanction ends; nil if there is none now. O(log count).
    func end(for user: RoomUser, nowMs: UnixMs) -> UnixMs? {
        entry(for: user, nowMs: nowMs)?.untilMs
    }

    func entry(for user: RoomUser, nowMs: UnixMs) -> Entry? {
        let index = place(of: user)
        guard index < entries.count, entries[index].user == user, entries[index].untilMs > nowMs
        else { return nil }
        return entries[index]
    }

    /// As `end(for:nowMs:)`, by `RoomUser.key`.
    func end(forKey key: UInt64, nowMs: UnixMs) -> UnixMs? {
        let first = place { $0.key < key }
        return entries[first...].prefix { $0.user.key == key }.first { $0.untilMs > nowMs }?.untilMs
    }

    /// A cursor is the key of the page's first user, so changes between pages skip no user.
    func page(cursor: UInt64, count: Int, nowMs: UnixMs) -> RoomResult {
        let rest = entries.filter { $0.user.key >= cursor && $0.untilMs > nowMs }
        let listed = rest.prefix(count).map {
            ListedSanction(user: $0.user, untilMs: $0.untilMs, isByOperator: $0.isByOperator)
        }
        return .sanctions(cursor: rest.dropFirst(count).first?.user.key ?? 0, listed)
    }

    func isFull(nowMs: UnixMs) -> Bool {
        entries.count { $0.untilMs > nowMs } >= RoomLimits.sanctionsPerRoom
    }

    /// Those that were counted from a time that has been undone, each with its new end.
    ///
    /// One that had ended by that time is lifted, with an end of 0. One whose beginning is unknown
    /// keeps the length that it had left.
    func pulledBack(_ setBack: TimeSetBack, nowMs: UnixMs) -> [Entry] {
        entries.compactMap { entry -> Entry? in
            guard entry.untilMs != .max, entry.untilMs > nowMs,
                entry.sinceMs == 0 || entry.sinceMs > nowMs
            else { return nil }
            let lengthMs = entry.untilMs - (entry.sinceMs == 0 ? setBack.fromMs : entry.sinceMs)
            let untilMs = entry.untilMs <= setBack.fromMs ? 0 : setBack.toMs + lengthMs
            return Entry(user: entry.user, untilMs: untilMs, isByOperator: entry.isByOperator)
        }
    }

    mutating func set(_ entry: Entry, nowMs: UnixMs) {
        entries.removeAll { $0.user == entry.user }
        entries.insert(entry, at: place(of: entry.user))
        removeEnded(nowMs: nowMs)
    }

    mutating func removeEnded(nowMs: UnixMs) {
        entries.removeAll { $0.untilMs <= nowMs }
        recount()
    }

    private mutating func recount() {
        encodedBytes = entries.reduce(8) { $0 + $1.user.encodedBytes + ($1.sinceMs == 0 ? 8 : 16) }
        encodedBytes += 2 * entries.count(where: \.isByOperator)
        digest = entries.reduce(0) {
            $0 ^ Hash64.keyed(UInt64(bitPattern: $1.untilMs), salt: $1.user.key)
        }
    }

    private func place(of user: RoomUser) -> Int { place { $0 < user } }

    private func place(after isBefore: (RoomUser) -> Bool) -> Int {
        var (low, high) = (0, entries.count)
        while low < high {
            let middle = (low + high) / 2
            if isBefore(entries[middle].user) { low = middle + 1 } else { high = middle }
        }
        return low
    }

    func write(to fields: inout FieldWriter) {
        fields.put(Int64(entries.count))
        for entry in entries {
            // No user is empty, so this marks the entry.
            if entry.isByOperator { fields.put(blob: []) }
            fields.put(entry.user)
            // A beginning is negative, which no end is.
            if entry.sinceMs != 0 { fields.put(-entry.sinceMs) }
            fields.put(entry.untilMs)
        }
    }

    init?(reading reader: inout FieldReader) {
        var entries: [Entry] = []
        for _ in 0..<reader.integer(in: 0...Int64(RoomLimits.sanctionsPerRoom)) {
            let unmarked = reader.user()
            guard let user = unmarked ?? reader.user() else { return nil }
            let first = reader.integer(in: (-EntryHeader.latestMs)...Int64.max)
            let untilMs = first < 0 ? reader.integer(in: 0 ... .max) : first
            entries.append(
                Entry(
                    user: user, untilMs: untilMs, sinceMs: max(0, -first),
                    isByOperator: unmarked == nil))
        }
        self.init(entries)
    }
}
