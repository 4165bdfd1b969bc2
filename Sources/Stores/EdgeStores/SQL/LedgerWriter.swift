import EdgeJournal
import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeTypes

/// Writes batches inside a transaction that its caller opens and ends, through any engine.
///
/// `BatchReader` takes the locks. All writes are queued, so that they go with the commit. Claims go in as
/// they are, each shard's run in key order.
final class LedgerWriter {
    private let engine: any SQLEngine
    private let books: BatchBooks
    private let compressor = BlockCompressor()

    init(_ engine: any SQLEngine, _ extraEvents: ExtraEvents = []) {
        self.engine = engine
        books = BatchBooks(extraEvents: extraEvents)
    }

    /// As `BatchBooks.installation`.
    var installation: Installation? {
        get { books.installation }
        set { books.installation = newValue }
    }

    /// - Returns: what is in the store once the transaction is committed.
    func apply(_ batch: EntryBatch, from writer: StoreFence.Writer? = nil) throws -> StoreChanges {
        let reader = BatchReader(engine, into: books)
        do {
            try reader.read(batch, from: writer)
            try books.fold(batch)
        } catch let refusal as WatermarkRefusal {
            throw StoreError.refused(refusal)
        } catch let fault as HistoryFault {
            throw StoreError.history(fault)
        }
        try batch.userBytes.withUnsafeBytes { bytes in
            try bytes.withMemoryRebound(to: CChar.self) { try writeClaims(batch, userBytes: $0) }
        }
        try indexArchived(batch)
        try RetiredRains.write(batch, engine)
        try writeOrders()
        try PoolWriter(engine: engine, seeds: reader.seeds).write(books.pools)
        try writeSlices()
        try ProjectedTables.write(books, to: engine)
        try LogRows.write(batch, compressor: compressor, to: engine)
        try StoredTimes.write(batch, to: engine)
        try Closing.void(by: batch, engine)
        try move(batch.ranges)
        return books.changes(of: batch)
    }

    /// Moves a shard past a range of entries, and writes its pools and slices as they are after it.
    func skip(_ range: ShardRange, to checkpoint: PoolCheckpoint) throws {
        let header = EntryHeader(
            shard: range.shard, epoch: range.to.epoch, sequence: range.to.sequence,
            timeMs: range.to.timeMs)
        let reader = BatchReader(engine, into: books)
        do {
            try reader.read(checkpoint, for: range)
            try books.adopt(checkpoint, at: header)
        } catch let refusal as WatermarkRefusal {
            throw StoreError.refused(refusal)
        } catch let fault as HistoryFault {
            throw StoreError.history(fault)
        }
        try PoolWriter(engine: engine, seeds: reader.seeds).write(books.pools)
        try writeSlices()
        try move([range])
    }

    func keep(_ cursors: [(lane: String, cursor: SourceCursor)]) throws {
        try engine.write(LedgerTables.cursors, rows: cursors.count) { index, sink in
            sink.put(cursors[index].lane)
            sink.put(Int64(bitPattern: cursors[index].cursor.segment))
            sink.put(Int64(bitPattern: cursors[index].cursor.offset))
        }
    }

    private func move(_ ranges: [ShardRange]) throws {
        try engine.write(LedgerTables.watermarks, rows: ranges.count) { index, sink in
            sink.put(Int64(ranges[index].shard))
            sink.put(Int64(ranges[index].to.epoch))
            sink.put(Int64(ranges[index].to.sequence))
            sink.put(ranges[index].to.timeMs)
        }
    }

    // MARK: Writing

    private func writeSlices() throws {
        for isNew in [true, false] {
            let slices = books.slices.filter { $0.isNew == isNew }
            let table = isNew ? LedgerTables.newSlices : LedgerTables.slices
            try engine.write(table, rows: slices.count) { index, sink in
                LedgerTables.put(slices[index].row, sink)
            }
        }
    }

    private func writeOrders() throws {
        let orders = books.orders
        for isNew in [true, false] {
            let places = orders.indices.filter { orders[$0].isNew == isNew }
            let hasNotes = places.contains { orders[$0].note != nil }
            let newTable = hasNotes ? LedgerTables.newNotedOrders : LedgerTables.newOrders
            let table = isNew ? newTable : LedgerTables.changedOrders
            try engine.write(table, rows: places.count) { index, sink in
                let record = orders[places[index]].record
                LedgerTables.put(record, sku: books.name(of: record.pool), sink)
                guard isNew else { return }
                sink.put(orNull: Int64(bitPattern: record.requestHash))
                sink.put(orNull: record.userText)
                if hasNotes { sink.put(orNull: orders[places[index]].note?.text) }
            }
        }
        try LedgerTables.writeLines(of: orders.lazy.filter(\.isNew).map(\.record), to: engine)
        let payments = books.payments
        try engine.write(LedgerTables.payments, rows: payments.count) { index, sink in
            sink.put(payments[index].id)
            sink.put(OrderIDText.text(payments[index].order))
            sink.put(payments[index].payment)
            sink.put(payments[index].fen)
            sink.put(payments[index].outcome.rawValue)
            sink.put(payments[index].timeMs)
        }
        let refunds = books.refunds
        try engine.write(LedgerTables.refunds, rows: refunds.count) { index, sink in
            sink.put(refunds[index].id)
            sink.put(OrderIDText.text(refunds[index].order))
            sink.put(refunds[index].request)
            sink.put(refunds[index].fen)
            sink.put(refunds[index].restocked)
            sink.put(refunds[index].timeMs)
            sink.put(orNull: refunds[index].settles?.payment ?? Text64())
        }
        for refund in refunds {
            if let due = refund.settles { try DuePayments(engine, refund.order).settle(due) }
        }
        let owed = books.owed
        try engine.write(LedgerTables.owedRefunds, rows: owed.count) { index, sink in
            sink.put(OrderIDText.text(owed[index].order))
            sink.put(owed[index].id)
            sink.put(owed[index].isOwed ? 1 : 0)
        }
        let movements = books.movements
        try engine.write(LedgerTables.movements, rows: movements.count) { index, sink in
            sink.put(movements[index].id)
            sink.put(books.name(of: movements[index].pool))
            if let order = movements[index].order {
                sink.put(OrderIDText.text(order))
            } else {
                sink.putNull()
            }
            sink.put(movements[index].kind.rawValue)
            sink.put(movements[index].units)
            sink.put(movements[index].timeMs)
        }
        let events = books.events
        let hasSource = installation?.isInSource == true
        let outbox = hasSource ? LedgerTables.outboxWithSource : LedgerTables.outbox
        try engine.write(outbox, rows: events.count) { index, sink in
            sink.put(events[index].id)
            sink.put(events[index].name)
            sink.put(events[index].type)
            sink.put(events[index].subject)
            sink.put(events[index].timeMs)
            sink.put(events[index].data)
            if hasSource { sink.put(orNull: events[index].source) }
        }
    }

    private func writeClaims(_ batch: EntryBatch, userBytes: UnsafeBufferPointer<CChar>) throws {
        let claims = batch.claims
        let order = Self.keyOrder(batch)
        let hasRequests = claims.contains { $0.requestHash != 0 }
        let installation = installation?.id
        let table = LedgerTables.claims(
            hasRequests: hasRequests, hasTexts: !userBytes.isEmpty,
            hasInstallation: installation != nil)
        var named: (pool: PoolKey, name: UnsafeBufferPointer<CChar>)?
        try engine.write(table, rows: claims.count) { index, sink in
            let claim = claims[Int(order[index])]
            let name =
                try named.flatMap { $0.pool == claim.pool ? $0.name : nil }
                ?? books.name(of: claim)
            named = (claim.pool, name)
            sink.put(claim.grantID)
            sink.put(stable: name)
            sink.put(user: claim.user)
            sink.put(claim.packet)
            sink.put(claim.amountFen)
            sink.put(claim.timeMs)
            if hasRequests { sink.put(orNull: Int64(bitPattern: claim.requestHash)) }
            if !userBytes.isEmpty {
                if let range = batch.userRange(of: claim) {
                    sink.put(stable: UnsafeBufferPointer(rebasing: userBytes[range]))
                } else {
                    sink.putNull()
                }
            }
            if let installation { sink.put(installation) }
        }
    }

    /// Indexes the claims of slices that leave memory by their users, where the engine has no such
    /// index: in the order of the index, so that it is written from front to back. O(n log n) of the
    /// shard's claims since the slice was opened, a second for a million.
    private func indexArchived(_ batch: EntryBatch) throws {
        guard !engine.indexesUsers else { return }
        for other in batch.rare {
            guard case .sliceArchived(let key, _, let sequence) = other.entry,
                books.family(of: key) == .rain
            else { continue }
            let first = EntryID.of(shard: other.header.shard, sequence: sequence)
            let last = EntryID.of(shard: other.header.shard, sequence: other.header.sequence)
            try engine.run(
                """
                \(LedgerTables.insertArchivedClaims)
                SELECT ?, user, grant_id FROM claims
                WHERE grant_id >= ? AND grant_id <= ? AND pool = ? ORDER BY user, grant_id
                """,
                [
                    .integer(first), .integer(first), .integer(last),
                    .text(books.name(of: key).description),
                ])
            try engine.run(LedgerTables.insertArchivedSlice, [.integer(first), .integer(last)])
        }
    }

    /// The places of a batch's claims by their keys. A counting sort by shard: within one, claims come in
    /// sequence already.
    private static func keyOrder(_ batch: EntryBatch) -> [UInt32] {
        let shards = (batch.ranges.map { Int($0.shard) }.max() ?? 0) + 1
        var starts = Array(repeating: 0, count: shards + 1)
        for claim in batch.claims { starts[Int(EntryID.shard(of: claim.grantID)) + 1] += 1 }
        for shard in 0..<shards { starts[shard + 1] += starts[shard] }
        var order = [UInt32](repeating: 0, count: batch.claims.count)
        for (place, claim) in batch.claims.enumerated() {
            let shard = Int(EntryID.shard(of: claim.grantID))
            order[starts[shard]] = UInt32(place)
            starts[shard] += 1
        }
        return order
    }
}
