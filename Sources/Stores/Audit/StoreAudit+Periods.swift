import EdgeLedger
import EdgeMachine
import EdgeStores
import EdgeTypes

/// What the audit leaves out because a period was closed.
extension AuditPass {
    /// For each shard, the last entry that is not compared with its rows.
    ///
    /// That is the end of the closed period. A full audit starts earlier, after the last entry whose
    /// rows may have been exported.
    func findStarts(_ progress: (Int64) -> Void) throws -> WatermarkTable {
        guard let horizonMs = exportedBeforeMs else { return WatermarkTable() }
        let ends = try ClosedPeriod.ends(engine)
        guard options.isFull else { return ends }
        var found = WatermarkTable()
        func note(_ header: EntryHeader) {
            guard header.timeMs < horizonMs, header.sequence <= ends[header.shard].sequence,
                header.sequence > found[header.shard].sequence
            else { return }
            found[header.shard] = Watermark(
                epoch: header.epoch, sequence: header.sequence, timeMs: header.timeMs)
        }
        _ = try readJournal(progress) { batch in
            for claim in batch.claims { note(claim.header) }
            for other in batch.others { note(other.header) }
        }
        return found
    }

    /// True if the store has the entry, and the audit starts before it.
    func isCompared(_ header: EntryHeader) -> Bool {
        header.sequence > starts[header.shard].sequence
            && header.sequence <= marks[header.shard].sequence
    }

    /// True if some rows of the pool may be in export files, so that the rest do not add up.
    func mayBeExported(_ family: PoolFamily, _ name: String) throws -> Bool {
        guard let horizonMs = exportedBeforeMs else { return false }
        return try !engine.integers(
            """
            SELECT 1 FROM pools p JOIN retired_rains r ON r.pool_key = p.`key`
            WHERE p.family = ? AND p.name = ? AND p.closed_at < ?
            """, [.text(PoolWords.word(family)), .text(name), .integer(horizonMs)]
        ).isEmpty
    }

    /// True if a missing row, of a table without times, may be in an export file, or be that of an
    /// empty escrow.
    func mayBeExported(from table: String, key: [Projection.Cell]) throws -> Bool {
        guard let name = key.first?.text else { return false }
        // The sum of all wallets shows if an escrow with money is missing.
        if table == "wallets", name.hasPrefix("escrow:") { return true }
        guard exportedBeforeMs != nil else { return false }
        return try table == "purchases"
            && engine.integers("SELECT 1 FROM orders WHERE order_id = ?", [.text(name)]).isEmpty
    }
}
