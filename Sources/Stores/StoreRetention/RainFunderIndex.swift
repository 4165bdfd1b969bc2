import EdgeLedger
import EdgeStores
import EdgeTypes
import EdgeWire

/// An index of `retired_rains` by the users who funded them, so that an erasure need not read all
/// records. Postings cannot tell, because they may have been exported or lost.
///
/// It is made in the background.
package enum RainFunderIndex {
    package static let index = FeatureTables.rainFunders
    private static let recordsAtOnce = 1_024

    /// Indexes the new records. It blocks. If another node adds the same rows first, it throws.
    static func extend(_ store: StoreURL) throws {
        let engine = try store.openForWriting()
        defer { engine.close() }
        for shard in try LedgerReader(engine: engine).watermarks().shards {
            let all = EntryID.all(of: shard)
            while case let new = try next(in: all, engine), !new.isEmpty {
                try engine.yieldingTransaction { try index.add(new, engine) }
            }
        }
    }

    private static func next(in all: ClosedRange<Int64>, _ engine: any SQLEngine) throws
        -> [UserIndex.Row]
    {
        var (found, last) = ([UserIndex.Row](), Int64?.none)
        try engine.read(
            "SELECT entry_id, record FROM retired_rains\(engine.byKey) "
                + "WHERE entry_id >= ? AND entry_id <= ? ORDER BY entry_id LIMIT \(recordsAtOnce)",
            [.integer(try index.end(in: all, engine)), .integer(all.upperBound)]
        ) { row in
            last = row.integer(0)
            guard case .retirement(_, .recorded(let pool))? = JournalCodec.entry(text: row.text(1)),
                let funder = pool.definition.funder, funder.kind == .user
            else { return }
            found.append((row.integer(0), UserIndex.key(funder.id)))
        }
        return found + (last.map { [(entry: $0, key: Int64(0))] } ?? [])
    }
}
