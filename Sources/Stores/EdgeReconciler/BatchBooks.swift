public import EdgeLedger
public import EdgeMachine
import EdgeMemory
public import EdgeTypes

/// What a batch makes of a store's rows: rows that it touches are read once, changed by the
/// ledger's rules in the order of the entries, and written once. Apart from any engine.
///
/// A batch takes four steps: `begin` says which rows are needed, `take` is given those that are
/// there, `fold` changes them, and the properties hold what is to be written. Orders come first:
/// they say which slices are needed.
public final class BatchBooks {
    /// A pool that the batch touches.
    public struct PoolWork {
        public var row: PoolRow
        /// As the store has it; nil: it has none.
        public let before: PoolRow?
        /// Of a pool that is new to the store.
        public let definition: PoolDefinition?

        public var isChanged: Bool { row != before }
        /// What `rains` and `stock` show has changed.
        public var areTermsChanged: Bool {
            guard let before else { return true }
            return row.standing != before.standing || row.created != before.created
                || row.treasury.units != before.treasury.units
        }
        public var isClosedNow: Bool { row.standing.closed && before?.standing.closed != true }
    }

    public struct SliceWork {
        public var row: SliceRow
        public let isNew: Bool
    }

    public struct OrderWork {
        public var record: OrderRecord
        public let isNew: Bool
        /// Only of a new order. It is written once, and never read back.
        public var note: OrderNote?
    }

    public private(set) var pools: [PoolWork] = []
    public private(set) var slices: [SliceWork] = []
    public private(set) var orders: [OrderWork] = []
    public private(set) var payments: [PaymentRow] = []
    public private(set) var refunds: [RefundRow] = []
    /// Who moves the money of the refunds and refused payments whose entries say so.
    public private(set) var owed: [(order: OrderID, id: Int64, isOwed: Bool)] = []
    public private(set) var movements: [StockMovement] = []
    public private(set) var events: [EventRow] = []
    /// The changes of the projections' tables, in the order in which the tables are declared.
    public private(set) var projected = Projection.all.flatMap(\.tables).map(TableChanges.init)
    /// The rows that `projected` refers to.
    public let rows: FlatRows

    private var poolIndex: [PoolKey: Int] = [:]
    private var sliceIndex: [SliceKey: Int] = [:]
    private var orderIndex: [OrderID: Int] = [:]
    /// By shard: the place of the slice that its last claim was on. What it says is looked at first.
    private var lastSlices = [Int32](repeating: 0, count: Limits.shards)
    /// The place of the slice that was looked up last.
    private var lastSlice = 0

    /// Names of pools that are in the store, over all batches.
    private var names: [PoolKey: PoolName] = [:]
    /// The name that was looked up last.
    private var lastName: PoolName?
    private static let mostNames = 8_192

    /// By rain: true if the team pays its wins. It is forgotten with the names.
    private var owedRains: [PoolKey: Bool] = [:]

    public let makesClaimEvents: Bool
    /// Gives wins their keys and events their source; nil where rows must stay as in schema 18.
    public var installation: Installation? { didSet { maker = EventMaker(installation) } }
    private var maker = EventMaker(nil)

    /// - Parameter extraEvents: which events are made beside the usual ones.
    public init(extraEvents: ExtraEvents = []) {
        makesClaimEvents = extraEvents.contains(.rainClaimed)
        rows = FlatRows(
            Projection.all.flatMap(\.tables),
            skippedEvents: EventType.extras.filter { !extraEvents.admits($0) })
    }

    // MARK: What is needed

    /// Forgets the batch before, and says which orders the next one needs.
    public func begin(_ batch: EntryBatch) -> [OrderID] {
        pools.removeAll(keepingCapacity: true)
        slices.removeAll(keepingCapacity: true)
        orders.removeAll(keepingCapacity: true)
        payments.removeAll(keepingCapacity: true)
        refunds.removeAll(keepingCapacity: true)
        owed.removeAll(keepingCapacity: true)
        movements.removeAll(keepingCapacity: true)
        events.removeAll(keepingCapacity: true)
        for index in projected.indices { projected[index].removeAll() }
        rows.removeAll()
        poolIndex.removeAll(keepingCapacity: true)
        sliceIndex.removeAll(keepingCapacity: true)
        orderIndex.removeAll(keepingCapacity: true)
        if names.count > Self.mostNames { (names, owedRains, lastName) = ([:], [:], nil) }
        return batch.neededOrders()
    }

    /// Which other rows the batch needs, once its orders have been taken.
    public func needs(of batch: EntryBatch) -> RowNeeds {
        var needs = batch.neededRows { key in
            guard let name = names[key] else { return true }
            return makesClaimEvents && name.family == .rain && owedRains[key] == nil
        }
        for work in orders { needs.add(SliceKey(pool: work.record.pool, slice: work.record.slice)) }
        return needs
    }

    // MARK: What is there

    public func take(order record: OrderRecord, sku: Text64) {
        take(name: record.pool, .stock, sku)
        orderIndex[record.order] = orders.count
        orders.append(OrderWork(record: record, isNew: false))
    }

    public func take(name key: PoolKey, _ family: PoolFamily, _ name: Text64) {
        if names[key] == nil { names[key] = PoolName(key: key, family: family, name: name) }
    }

    /// With `makesClaimEvents`, each rain of `RowNeeds.names` needs this too.
    public func take(rain key: PoolKey, isOwed: Bool) { owedRains[key] = isOwed }

    public func take(_ row: PoolRow) {
        take(name: row.key, row.family, row.name)
        poolIndex[row.key] = pools.count
        pools.append(PoolWork(row: row, before: row, definition: nil))
    }

    public func take(_ row: SliceRow) {
        sliceIndex[row.key] = slices.count
        slices.append(SliceWork(row: row, isNew: false))
    }

    // MARK: Changes

    /// Takes the entries in order. O(n), about 20 ns a claim.
    public func fold(_ batch: EntryBatch) throws(HistoryFault) {
        var next = 0
        for other in batch.others {
            while next < other.claimsBefore {
                try claim(batch.claims[next], batch)
                next += 1
            }
            try apply(other.header, other.entry)
        }
        while next < batch.claims.count {
            try claim(batch.claims[next], batch)
            next += 1
        }
        for row in rows.rows { projected[Int(row.table)].append(row) }
        for index in projected.indices { projected[index].merge(in: rows) }
    }

    /// In place of `fold`: makes the rows of pools and slices those of a snapshot.
    public func adopt(_ checkpoint: PoolCheckpoint, at header: EntryHeader) throws(HistoryFault) {
        for home in checkpoint.homes {
            let index = try open(header, home.definition, home.control)
            var row = pools[index].row
            (row.created, row.treasury) = (true, home.books(after: row.treasury))
            row.standing.createdMs = home.createdMs
            if home.isClosed, !row.standing.closed {
                (row.standing.closed, row.standing.closedMs) = (true, header.timeMs)
            }
            pools[index].row = row
        }
        for slice in checkpoint.slices {
            _ = try open(header, slice.definition, slice.control)
            openSlice(header, slice.key.pool, slice.key.slice)
            slices[try sliceAt(header, slice.key.pool, slice.key.slice)].row.books = slice.books
        }
    }

    /// What followers of the store are told once the batch is committed.
    public func changes(of batch: EntryBatch) -> StoreChanges {
        var changes = StoreChanges()
        changes.ranges = batch.ranges
        for pool in pools where pool.isChanged { changes.pools.append(pool.row) }
        for slice in slices { changes.slices.append(slice.row) }
        changes.orders = orders.map { $0.record }
        changes.events = events
        return changes
    }

    /// The name of a claim's pool: bytes that stay until the books go.
    public func name(of record: ClaimRecord) throws(HistoryFault) -> UnsafeBufferPointer<CChar> {
        try named(record.header, record.pool).bytes
    }

    /// The name of a pool that the batch has touched.
    public func name(of key: PoolKey) -> Text64 { poolName(key)?.text ?? Text64() }

    public func family(of key: PoolKey) -> PoolFamily? { names[key]?.family }

    @inline(__always)
    private func claim(_ record: ClaimRecord, _ batch: EntryBatch) throws(HistoryFault) {
        let shard = Int(EntryID.shard(of: record.grantID))
        let last = Int(lastSlices[shard])
        if last < slices.count, slices[last].row.key.slice == record.slice,
            slices[last].row.key.pool == record.pool
        {
            slices[last].row.books.claim(record.amountFen)
            if makesClaimEvents { try claimed(record, batch) }
            return
        }
        let index = try sliceAt(record.header, record.pool, record.slice)
        guard try named(record.header, record.pool).family == .rain else {
            throw HistoryFault(record.header, .otherFamily(record.pool))
        }
        slices[index].row.books.claim(record.amountFen)
        lastSlices[shard] = Int32(index)
        if makesClaimEvents { try claimed(record, batch) }
    }

    private func claimed(_ record: ClaimRecord, _ batch: EntryBatch) throws(HistoryFault) {
        let rain = try named(record.header, record.pool).text
        if LoadTestID.matches(rain) { return }
        guard let isOwed = owedRains[record.pool] else {
            throw HistoryFault(record.header, .unknownPool(record.pool))
        }
        events.append(
            maker.win(
                record.grantID, at: record.timeMs, rain: rain,
                user: batch.userText(of: record) ?? String(record.user),
                packet: Int64(record.packet), fen: record.amountFen, isOwed: isOwed,
                installation: installation?.id))
    }

    private func apply(_ header: EntryHeader, _ entry: Entry) throws(HistoryFault) {
        try changeRows(header, entry)
        if case .orderRefunded(let refund) = entry, let isOwed = refund.isOwed {
            owed.append((refund.order, header.id, isOwed))
        } else if case .paymentRefused(let refused) = entry, let isOwed = refused.isOwed {
            owed.append((refused.order, header.id, isOwed))
        }
        let event: EventRow?
        switch EventMaker.outline(of: entry)?.subject {
        case .order(let order):
            event = maker.event(of: entry, header, order: try facts(of: order, entry, header))
        case .pool(let key):
            let pool = pools[try poolAt(header, key)].row
            event = maker.event(of: entry, header, pool: pool.name, pool.family)
        case .inEntry: event = maker.event(of: entry, header)
        case nil: event = nil
        }
        if let event { events.append(event) }
    }

    /// Nil if the entry is about an archived order whose row is gone.
    private func facts(of order: OrderID, _ entry: Entry, _ header: EntryHeader)
        throws(HistoryFault) -> OrderFacts?
    {
        switch entry {
        case .orderRefunded(let refund) where refund.archived != nil && lacksOrder(of: refund):
            return nil
        case .paymentRefused(let refused) where refused.archived != nil && orderIndex[order] == nil:
            return nil
        default: break
        }
        let record = orders[try orderAt(header, order)].record
        let name = try named(header, record.pool)
        guard name.family == .stock else { throw HistoryFault(header, .otherFamily(record.pool)) }
        return OrderFacts(
            sku: name.text, user: record.userName, quantity: record.quantity,
            refundedFen: record.refundedFen, cart: record.cart)
    }

    private func changeRows(_ header: EntryHeader, _ entry: Entry) throws(HistoryFault) {
        switch entry {
        case .claim: preconditionFailure("claims lie apart")
        case .orderReserved(let reserved, let note): try reserve(header, reserved, note)
        case .orderPaid(let paid): try pay(header, paid)
        case .orderCancelled(let order, _):
            let change = try change(header, order) { record throws(HistoryFault) in
                try record.cancel(header)
            }
            move(header, change.after, .cancelled)
        case .orderExpired(let order):
            let change = try change(header, order) { record throws(HistoryFault) in
                try record.expire(header)
            }
            move(header, change.after, .expired)
        case .orderWithdrawn(let order):
            // Its units came back when it expired.
            _ = try change(header, order) { record throws(HistoryFault) in
                try record.withdraw(header)
            }
        case .orderExtended(let extended):
            _ = try change(header, extended.order) { record throws(HistoryFault) in
                try record.extend(header, extended)
            }
        case .stockWithdrawn(let withdrawal): try withdraw(header, withdrawal)
        case .orderRefunded(let refund)
        where refund.archived != nil && lacksOrder(of: refund):
            giveBackExported(header, refund)
        case .orderRefunded(let refund): try giveBack(header, refund)
        case .paymentRefused(let refused): try refuse(header, refused)
        case .poolCreated(let definition, let actor):
            let index = try open(header, definition, nil)
            pools[index].row.created = true
            pools[index].row.standing.createdMs = header.timeMs
            pools[index].row.standing.createdBy = actor
            pools[index].row.treasury.fund(definition.units)
            move(header, pools[index].row, definition.units)
        case .poolControlled(let key, let control, _, _, _, _),
            .sliceControlled(let key, _, let control):
            pools[try poolAt(header, key)].row.standing.take(control)
        case .poolFunded(let key, let units, _, _, _, _):
            let index = try poolAt(header, key)
            pools[index].row.treasury.fund(units)
            move(header, pools[index].row, units)
        case .poolLeased(let transfer):
            pools[try poolAt(header, transfer.pool)].row.treasury.lease(transfer)
        case .poolTookBack(let transfer):
            pools[try poolAt(header, transfer.pool)].row.treasury.takeBack(transfer)
        case .poolSoldOut(let key, _): _ = try poolAt(header, key)
        // A retired SKU can be resolved, and all its earlier entries may have been in a `StoreGap`.
        case .poolResolved: break
        case .sliceResolved(let key, let slice, _, _, _)
        where sliceIndex[SliceKey(pool: key, slice: slice)] == nil:
            break
        case .poolMoved(let move): _ = try poolAt(header, move.pool)
        case .poolClosed(let key): try close(header, key)
        case .sliceOpened(let definition, let slice, let control):
            let index = try open(header, definition, control)
            openSlice(header, pools[index].row.key, slice)
        case .sliceCredited(let transfer):
            slices[try sliceAt(header, transfer.pool, transfer.slice)].row.books.credit(transfer)
        case .sliceReturned(let transfer):
            slices[try sliceAt(header, transfer.pool, transfer.slice)].row.books.giveBack(transfer)
        case .sliceQuarantined(let key, let slice):
            slices[try sliceAt(header, key, slice)].row.books.quarantine()
        case .sliceResolved(let key, let slice, let resolution, _, _):
            slices[try sliceAt(header, key, slice)].row.books.resolve(resolution)
        case .record(let record): try project(header, record)
        case .retirement, .sliceArchived, .orderNumbersSkipped, .unit, .branch: break
        }
    }

    private func project(_ header: EntryHeader, _ record: DomainRecord) throws(HistoryFault) {
        guard let index = Projection.places[Int(record.domain.rawValue)] else { return }
        guard let output = Projection.all[index].write(record, header, rows) else {
            throw HistoryFault(header, .unreadableRecord(record.domain))
        }
        for row in output.rows { rows.add(row) }
        guard let type = output.event?.type else { return }
        assert(Projection.all[index].mayMake(type, record.type), "the ring would miss \(type)")
        guard !rows.skippedEvents.contains(type), let event = maker.event(of: output, header) else {
            return
        }
        events.append(event)
    }

    // MARK: Pools

    private func withdraw(_ header: EntryHeader, _ step: StockWithdrawal) throws(HistoryFault) {
        let index = try poolAt(header, step.pool)
        pools[index].row.treasury.withdrawn += step.units
        guard step.units > 0 else { return }
        movements.append(
            StockMovement(
                id: header.id, pool: step.pool, order: nil, kind: .withdrawn, units: -step.units,
                timeMs: header.timeMs))
    }

    private func close(_ header: EntryHeader, _ key: PoolKey) throws(HistoryFault) {
        let index = try poolAt(header, key)
        pools[index].row.standing.closed = true
        pools[index].row.standing.closedMs = header.timeMs
    }

    private func open(
        _ header: EntryHeader, _ definition: PoolDefinition, _ control: PoolControl?
    ) throws(HistoryFault) -> Int {
        let family = definition.kind.family
        let key = PoolKey.of(family, definition.name)
        let index: Int
        if let known = poolIndex[key] {
            guard pools[known].row.name == definition.name, pools[known].row.family == family else {
                throw HistoryFault(header, .nameTaken(definition.name.description))
            }
            index = known
        } else {
            index = pools.count
            let row = PoolRow(
                key: key, family: family, name: definition.name, created: false,
                standing: PoolStanding(definition), treasury: TreasuryBooks())
            pools.append(PoolWork(row: row, before: nil, definition: definition))
            poolIndex[key] = index
            take(name: key, family, definition.name)
        }
        if family == .rain { take(rain: key, isOwed: definition.funder == nil) }
        if let control { pools[index].row.standing.take(control) }
        return index
    }

    private func openSlice(_ header: EntryHeader, _ pool: PoolKey, _ slice: UInt32) {
        let key = SliceKey(pool: pool, slice: slice)
        if sliceIndex[key] != nil { return }
        sliceIndex[key] = slices.count
        slices.append(
            SliceWork(
                row: SliceRow(key: key, shard: header.shard, books: SliceBooks()), isNew: true))
    }

    // MARK: Orders

    private func reserve(
        _ header: EntryHeader, _ reserved: OrderReserved, _ note: OrderNote?
    ) throws(HistoryFault) {
        guard orderIndex.updateValue(orders.count, forKey: reserved.order) == nil else {
            throw HistoryFault(header, .orderTwice(reserved.order))
        }
        let record = OrderRecord(header, reserved)
        orders.append(OrderWork(record: record, isNew: true, note: note))
        try moveBooks(header, from: nil, to: record)
        move(header, record, .reserved)
    }

    private func pay(_ header: EntryHeader, _ paid: OrderPaid) throws(HistoryFault) {
        let change = try change(header, paid.order) { record throws(HistoryFault) in
            try record.pay(header, paid)
        }
        payment(header, paid.order, paid.payment, paid.amountFen, paid.late ? .late : .captured)
        move(header, change.after, paid.late ? .paidLate : .paid)
    }

    private func refuse(_ header: EntryHeader, _ refused: PaymentRefused) throws(HistoryFault) {
        if refused.archived == nil { _ = try orderAt(header, refused.order) }
        payment(header, refused.order, refused.payment, refused.amountFen, .refundDue)
    }

    private func giveBack(_ header: EntryHeader, _ refund: OrderRefunded) throws(HistoryFault) {
        let change = try change(header, refund.order) { record throws(HistoryFault) in
            try record.refund(header, refund)
        }
        refunds.append(
            RefundRow(
                id: header.id, order: refund.order, request: refund.request,
                fen: refund.amountFen, restocked: Int64(refund.restock), timeMs: header.timeMs,
                settles: refund.settles))
        if refund.settles == nil, refund.restock > 0 {
            move(header, change.after, .restocked, units: Int64(refund.restock))
        }
    }

    private func payment(
        _ header: EntryHeader, _ order: OrderID, _ payment: Text64, _ fen: Fen,
        _ outcome: PaymentRow.Outcome
    ) {
        payments.append(
            PaymentRow(
                id: header.id, order: order, payment: payment, fen: fen, outcome: outcome,
                timeMs: header.timeMs))
    }

    private func change(
        _ header: EntryHeader, _ order: OrderID,
        _ body: (inout OrderRecord) throws(HistoryFault) -> Void
    ) throws(HistoryFault) -> (before: OrderRecord, after: OrderRecord) {
        let index = try orderAt(header, order)
        let before = orders[index].record
        try body(&orders[index].record)
        try moveBooks(header, from: before, to: orders[index].record)
        return (before, orders[index].record)
    }

    /// Stock moves with its order, in the same entry.
    private func moveBooks(
        _ header: EntryHeader, from before: OrderRecord?, to after: OrderRecord
    ) throws(HistoryFault) {
        let index = try sliceAt(header, after.pool, after.slice)
        slices[index].row.books.order(from: before, to: after)
    }

    private func move(
        _ header: EntryHeader, _ record: OrderRecord, _ kind: StockMovement.Kind,
        units: Int64? = nil
    ) {
        movements.append(
            StockMovement(
                id: header.id, pool: record.pool, order: record.order, kind: kind,
                units: units ?? Int64(record.quantity), timeMs: header.timeMs))
    }

    private func move(_ header: EntryHeader, _ pool: PoolRow, _ units: Int64) {
        guard pool.family == .stock else { return }
        movements.append(
            StockMovement(
                id: header.id, pool: pool.key, order: nil, kind: .funded, units: units,
                timeMs: header.timeMs))
    }

    // MARK: Exported orders

    /// True if the order's row is gone, or its payment was in a `StoreGap`.
    private func lacksOrder(of refund: OrderRefunded) -> Bool {
        guard let index = orderIndex[refund.order] else { return true }
        return refund.settles == nil && orders[index].record.paidMs == 0
    }

    /// A node can decide about an archived order just before the ledger's retention deletes it. The
    /// money is then recorded without its order, because rejecting the entry would stall the shard.
    private func giveBackExported(_ header: EntryHeader, _ refund: OrderRefunded) {
        let units = Int64(refund.restock)
        refunds.append(
            RefundRow(
                id: header.id, order: refund.order, request: refund.request,
                fen: refund.amountFen, restocked: units, timeMs: header.timeMs,
                settles: refund.settles))
        if units > 0, let pool = refund.archived?.pool {
            movements.append(
                StockMovement(
                    id: header.id, pool: pool, order: refund.order, kind: .restocked, units: units,
                    timeMs: header.timeMs))
        }
    }

    // MARK: Lookups

    private func named(_ header: EntryHeader, _ key: PoolKey) throws(HistoryFault) -> PoolName {
        guard let name = poolName(key) else { throw HistoryFault(header, .unknownPool(key)) }
        return name
    }

    private func poolName(_ key: PoolKey) -> PoolName? {
        if lastName?.key != key { lastName = names[key] }
        return lastName
    }

    private func poolAt(_ header: EntryHeader, _ key: PoolKey) throws(HistoryFault) -> Int {
        guard let index = poolIndex[key] else { throw HistoryFault(header, .unknownPool(key)) }
        return index
    }

    private func sliceAt(
        _ header: EntryHeader, _ pool: PoolKey, _ slice: UInt32
    ) throws(HistoryFault) -> Int {
        let key = SliceKey(pool: pool, slice: slice)
        if lastSlice < slices.count, slices[lastSlice].row.key == key { return lastSlice }
        guard let index = sliceIndex[key] else {
            throw HistoryFault(header, .unknownSlice(pool, slice))
        }
        lastSlice = index
        return index
    }

    private func orderAt(_ header: EntryHeader, _ order: OrderID) throws(HistoryFault) -> Int {
        guard let index = orderIndex[order] else {
            throw HistoryFault(header, .unknownOrder(order))
        }
        return index
    }
}

extension EntryHeader {
    var id: Int64 { EntryID.of(shard: shard, sequence: sequence) }
}

/// A pool's name where engines can read it again and again without a copy.
public final class PoolName {
    public let key: PoolKey
    public let family: PoolFamily
    public let text: Text64
    public let bytes: UnsafeBufferPointer<CChar>

    init(key: PoolKey, family: PoolFamily, name: Text64) {
        self.key = key
        self.family = family
        self.text = name
        let text = name.bytes
        // SAFETY: at least one byte, so that the base address is never nil; freed in deinit.
        let storage = UnsafeMutableBufferPointer<CChar>.allocate(capacity: max(text.count, 1))
        storage.initialize(repeating: 0)
        for (index, byte) in text.enumerated() { storage[index] = CChar(bitPattern: byte) }
        bytes = UnsafeBufferPointer(rebasing: storage[..<text.count])
    }

    deinit {
        // SAFETY: allocated in init with this base address.
        UnsafeMutablePointer(mutating: bytes.baseAddress)?.deallocate()
    }
}
