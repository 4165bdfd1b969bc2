import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The part of a snapshot for draws that keep every entry: the unseen orders, the progress of
/// treasuries, and the draws of slices, each behind their count. Shortlists follow from the entries.
struct SealedDrawsImage {
    private(set) var offers: Set<OrderID> = []
    private(set) var parts: [(pool: PoolKey, seat: UInt32, number: Int, progress: DrawProgress)] =
        []
    private(set) var draws: [SliceDraw] = []

    init() {}

    init(reading reader: inout FieldReader) {
        reader.forEachCounted { offers.insert(OrderID(rawValue: $0.bits())) }
        reader.forEachCounted {
            parts.append(
                (PoolKey(rawValue: $0.bits()), $0.holder(), Int($0.integer()), $0.drawProgress()))
        }
        reader.forEachCounted { reader in
            let name = SliceName(pool: PoolKey(rawValue: reader.bits()), slice: reader.holder())
            let (progress, seed) = (reader.drawProgress(), reader.bits256())
            var draw = SliceDraw(
                name: name, local: -1, progress: progress, sealedCount: Int(reader.integer()))
            let order = DrawOrder(seed: seed, salt: progress.salt, round: progress.round)
            reader.forEachCounted { draw.rounds.append(Self.round(&$0, order)) }
            draws.append(draw)
        }
    }

    private static func round(_ reader: inout FieldReader, _ order: DrawOrder) -> DrawRound {
        var round = DrawRound(
            number: reader.integer(in: 0...DrawRule.roundLimit),
            entries: EntryTable(salt: reader.bits()), listedThrough: reader.bits())
        reader.forEachCounted {
            let user = $0.bits()
            round.entries.bannedUntilMs[user] = $0.integer(in: 0...Int64.max)
        }
        reader.forEachCounted { reader in
            let page = EntryPack(reading: &reader)
            guard round.entries.append(page) else { return reader.fail() }
            for row in 0..<page.count where page.rows[row].state == .shortlisted {
                var entrant = page.entrant(row)
                entrant.rank = page.rank(row, order)
                round.shortlist.insert(entrant)
            }
        }
        return round
    }
}

extension FieldReader {
    /// Reads a count, and then so many items, unless one is malformed.
    fileprivate mutating func forEachCounted(_ read: (inout FieldReader) -> Void) {
        for _ in 0..<integer() {
            guard isIntact else { return }
            read(&self)
        }
    }
}

extension SealedDrawsImage {
    /// The sections that `SealedDrawsImage` reads; none if it would be empty. Entries are copied later.
    static func sections(
        _ own: [SliceDraw], offers unseen: Set<OrderID>, homes: [Int],
        _ treasuries: borrowing Treasuries, _ pools: borrowing PoolTable
    ) -> [any SnapshotSection] {
        let parts = homes.flatMap { home in
            treasuries[home].draws.indices.filter {
                treasuries[home].draws[$0].progress != DrawProgress()
            }.map { (home, $0) }
        }
        let offers = unseen.map(\.rawValue).sorted()
        guard !own.isEmpty || !parts.isEmpty || !offers.isEmpty else { return [] }
        var fields = FieldWriter()
        for bits in [UInt64(offers.count)] + offers { fields.put(bits: bits) }
        fields.put(Int64(parts.count))
        for (home, part) in parts {
            for bits in [
                treasuries[home].pool.rawValue, UInt64(treasuries[home].seat), UInt64(part),
            ] { fields.put(bits: bits) }
            fields.put(treasuries[home].draws[part].progress)
        }
        fields.put(Int64(own.count))
        var sections: [any SnapshotSection] = []
        for draw in own {
            precondition(draw.firstUnjournaled == nil)
            let pool = pools.find(draw.name.pool, slice: draw.name.slice)?.pool
            for bits in [draw.name.pool.rawValue, UInt64(draw.name.slice)] {
                fields.put(bits: bits)
            }
            fields.put(draw.progress ?? DrawProgress())
            fields.put(pool.map { pools[$0].definition.seed } ?? Bits256.zero)
            for count in [draw.sealedCount, draw.rounds.count] { fields.put(Int64(count)) }
            for round in draw.rounds {
                let bans = round.entries.bannedUntilMs.sorted { $0.key < $1.key }
                fields.put(round.number)
                for bits in [round.entries.salt, round.listedThrough, UInt64(bans.count)] {
                    fields.put(bits: bits)
                }
                for (user, untilMs) in bans {
                    fields.put(bits: user)
                    fields.put(untilMs)
                }
                fields.put(Int64(round.entries.pages.count))
                sections.append(ByteSection(bytes: fields.bytes))
                sections.append(
                    PagesSection(
                        totalBytes: round.entries.encodedBytes, pages: round.entries.pages[...]
                    ) { $0.write(to: &$1) })
                fields.removeAll()
            }
        }
        return sections + [ByteSection(bytes: fields.bytes)]
    }
}
