import EdgeLedger
import EdgeReconciler
import EdgeTypes
import EdgeWire

/// The table `retired_rains`: the final state of rains and SKUs that have left the nodes' memory.
///
/// `record` is the journal entry as text. A pool's last record counts, with the entries after it.
enum RetiredRains {
    private static let table = SQLTable(.retiredRains, .replace)
    /// How many rains one scan of a shard's claims looks for.
    private static let rainsPerScan = 512

    /// Writes the records of a batch, after its claims.
    static func write(_ batch: EntryBatch, _ engine: any SQLEngine) throws {
        var steps: [(header: EntryHeader, key: PoolKey, step: Retirement)] = []
        var records: [(header: EntryHeader, rain: RetiredPool)] = []
        for other in batch.rare {
            guard case .retirement(let key, let step) = other.entry else { continue }
            if case .dropped = step { continue }
            steps.append((other.header, key, step))
            if case .recorded(let rain) = step { records.append((other.header, rain)) }
        }
        guard !steps.isEmpty else { return }
        try engine.write(table, rows: steps.count) { index, sink in
            let (header, key, step) = steps[index]
            sink.put(EntryID.of(shard: header.shard, sequence: header.sequence))
            sink.put(Int64(bitPattern: key.rawValue))
            sink.put(JournalCodec.text(of: .retirement(key, step)))
        }
        guard !engine.indexesUsers else { return }
        // The claims of a larger rain were indexed when its slice was archived.
        let small = records.filter { $0.rain.definition.isSmallRain }
        let byShard = Dictionary(grouping: small) { $0.header.shard }
        for (shard, own) in byShard.sorted(by: { $0.key < $1.key }) {
            for first in stride(from: 0, to: own.count, by: rainsPerScan) {
                try index(own[first...].prefix(rainsPerScan).map(\.rain), shard, engine)
            }
        }
    }

    /// Indexes the claims of small rains by user. The claims of many rains are interleaved, so one
    /// scan serves them all. O(the shard's claims while these rains were open).
    private static func index(
        _ rains: [RetiredPool], _ shard: ShardID, _ engine: any SQLEngine
    ) throws {
        var firstIDs: [Text64: Int64] = [:]
        var (from, through) = (Int64.max, Int64.min)
        for rain in rains {
            let first = EntryID.of(shard: shard, sequence: rain.openedAt)
            let last = EntryID.of(shard: shard, sequence: rain.sealedAt)
            firstIDs[rain.definition.name] = first
            (from, through) = (min(from, first), max(through, last))
            try engine.run(LedgerTables.insertArchivedSlice, [.integer(first), .integer(last)])
        }
        // The number of parameters is a power of two, so that few statements are prepared.
        var names = rains.map { SQLValue.text($0.definition.name.description) }
        while names.count.nonzeroBitCount != 1 { names.append(names[0]) }
        let marks = Array(repeating: "?", count: names.count).joined(separator: ",")
        var rows: [[SQLValue]] = []
        try engine.read(
            "SELECT pool, user, grant_id FROM claims WHERE grant_id >= ? AND grant_id <= ? "
                + "AND pool IN (\(marks))", [.integer(from), .integer(through)] + names
        ) { row in
            guard let name = row.text64(0), let first = firstIDs[name], let user = row.user(1)
            else { throw StoreError.badRow("claim \(row.integer(2))") }
            rows.append([.integer(first), .user(user), .integer(row.integer(2))])
        }
        let insert = LedgerTables.insertArchivedClaims + " VALUES (?, ?, ?)"
        for row in rows {
            try engine.run(insert, row)
        }
    }
}
