import EdgeTypes

/// splitmix64: the tests' own seeded randomness.
struct SampleRandom: RandomNumberGenerator {
    var state: UInt64

    init(seed: UInt64) { state = seed }

    mutating func next() -> UInt64 {
        state &+= 0x9e37_79b9_7f4a_7c15
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
        return mixed ^ (mixed >> 31)
    }

    mutating func any<T: FixedWidthInteger>(_ type: T.Type = T.self) -> T {
        T(truncatingIfNeeded: next())
    }

    mutating func flag() -> Bool { next() & 1 == 1 }

    mutating func text() -> Text64 {
        let count = Int(next() % 65)
        var bytes: [UInt8] = []
        for _ in 0..<count { bytes.append(any()) }
        return Text64(bytes)!
    }

    mutating func pool() -> PoolKey { PoolKey(rawValue: any()) }
    mutating func order() -> OrderID { OrderID(rawValue: any()) }

    mutating func terms() -> PoolTerms { PoolTerms(opensMs: any(), closesMs: any(), limit: any()) }

    mutating func control() -> PoolControl {
        PoolControl(version: any(), terms: terms(), paused: flag(), closing: flag())
    }

    mutating func trace() -> TraceContext {
        TraceContext(traceHigh: any(), traceLow: any(), parent: any(), flags: any())
    }

    mutating func bits() -> Bits256 { Bits256(any(), any(), any(), any()) }

    mutating func transfer() -> UnitTransfer {
        let ranges = (0..<Int(next() % 12)).map { _ in UnitRange(start: any(), count: any()) }
        return UnitTransfer(
            pool: pool(), slice: any(), number: any(), final: flag(), ranges: ranges)
    }

    mutating func definition() -> PoolDefinition {
        let count = Int(next() % UInt64(Limits.regions + 1))
        let regions = (0..<count).map { _ in RegionShare(name: text(), weight: any()) }
        // Each region has a slice, and one may serve nobody.
        let sliceRegions =
            count > 0 && flag() ? (0...UInt8(count)).shuffled(using: &self) : []
        var definition = PoolDefinition(
            name: text(), kind: PoolKind.allCases.randomElement(using: &self)!, units: any(),
            amountFen: any(), minFen: any(), maxFen: any(), holdMs: any(),
            slices: sliceRegions.isEmpty ? any() : UInt32(sliceRegions.count),
            regions: regions, seed: bits(), seedWasGiven: flag(), commitment: bits(),
            durability: Durability.allCases.randomElement(using: &self)!, initial: terms(),
            hasDefaultRegions: flag(), sliceRegions: sliceRegions,
            hasBranches: !sliceRegions.isEmpty && flag())
        if definition.kind != .stock, flag() { definition.userSecret = bits() }
        return definition
    }

    mutating func soldOut() -> SoldOut {
        let isFinal = flag()
        return SoldOut(
            part: any(), epoch: any(), generation: any(), left: isFinal ? 0 : any(),
            isFinal: isFinal)
    }

    mutating func header() -> EntryHeader {
        EntryHeader(shard: any(), epoch: any(), sequence: any(), timeMs: any())
    }

    mutating func claim(named: Bool) -> Claim {
        Claim(
            pool: pool(), slice: any(), user: any(), packet: Int64(any(UInt32.self)),
            amountFen: any(), requestHash: named ? any() | 1 : 0)
    }

    /// A text of any length from 1 to 128 bytes.
    mutating func userText() -> UserText {
        let count = 1 + Int(next() % 128)
        let wide = flag() ? Int(next() % UInt64(count / 3 + 1)) : 0
        let letters = (0..<(count - 3 * wide)).map { _ in UInt8(0x3a + next() % 64) }
        return UserText(
            String(repeating: "雨", count: wide) + String(decoding: letters, as: UTF8.self))!
    }

    private mutating func textClaim() -> Claim {
        let named = flag()
        var claim = claim(named: named)
        claim.userText = userText()
        return claim
    }

    private mutating func textReserved() -> OrderReserved {
        var order = OrderReserved(
            order: order(), pool: pool(), slice: any(), user: any(), quantity: any(),
            priceFen: any(), expiresMs: any(), requestHash: any(), trace: flag() ? trace() : nil)
        order.userText = userText()
        return order
    }

    static let kinds = 59

    /// A refund or a refused payment that says who moves the money.
    private mutating func stated(isRefund: Bool) -> Entry {
        let place = flag() ? ArchivedSlice(pool: pool(), slice: any()) : nil
        var refund = OrderRefunded(
            order: order(), request: text(), amountFen: any(), restock: any(), archived: place)
        var refused = PaymentRefused(
            order: order(), payment: text(), amountFen: any(), archived: place)
        (refund.isOwed, refused.isOwed) = (flag(), flag())
        return isRefund ? .orderRefunded(refund) : .paymentRefused(refused)
    }

    /// One entry of each kind for `kind` in `0 ..< kinds`.
    mutating func entry(_ kind: Int) -> Entry {
        switch kind {
        case 0: .claim(claim(named: true))
        case 1: .claim(claim(named: false))
        case 2:
            .orderReserved(
                OrderReserved(
                    order: order(), pool: pool(), slice: any(), user: any(), quantity: any(),
                    priceFen: any(), expiresMs: any(), requestHash: any()))
        case 3:
            .orderPaid(
                OrderPaid(order: order(), payment: text(), amountFen: any(), late: flag()))
        case 4: .orderCancelled(order())
        case 5: .orderExpired(order())
        case 6:
            .orderRefunded(
                OrderRefunded(order: order(), request: text(), amountFen: any(), restock: any()))
        case 7: .paymentRefused(PaymentRefused(order: order(), payment: text(), amountFen: any()))
        case 8: .poolCreated(definition(), actor: text())
        case 9:
            .poolControlled(
                pool(), control(), requestHash: any(), value: any(), actor: text())
        case 10: .poolFunded(pool(), units: any(), requestHash: any(), actor: text())
        case 11: .poolLeased(transfer())
        case 12: .poolTookBack(transfer())
        case 13: .poolClosed(pool())
        case 14: .sliceOpened(definition(), slice: any(), control())
        case 15: .sliceControlled(pool(), slice: any(), control())
        case 16: .sliceCredited(transfer())
        case 17: .sliceReturned(transfer())
        case 18: .poolSoldOut(pool(), soldOut())
        case 19:
            .poolResolved(
                pool(), flag() ? .release : .retire, isDone: flag(), requestHash: any(),
                actor: text())
        case 20:
            .sliceResolved(pool(), slice: any(), flag() ? .release : .retire, actor: text())
        case 21:
            .poolMoved(UnitMove(pool: pool(), from: any(), to: any(), ranges: transfer().ranges))
        case 22: .sliceArchived(pool(), slice: any(), first: any())
        case 23:
            .orderRefunded(
                OrderRefunded(
                    order: order(), request: text(), amountFen: any(), restock: any(),
                    archived: ArchivedSlice(pool: pool(), slice: any())))
        case 24:
            .paymentRefused(
                PaymentRefused(
                    order: order(), payment: text(), amountFen: any(),
                    archived: ArchivedSlice(pool: pool(), slice: any())))
        case 56, 57: stated(isRefund: kind == 56)
        case 25: .orderNumbersSkipped(next: any())
        case 53:
            .orderNumbersSkipped(next: any(), follows: LogPosition(epoch: any(), sequence: any()))
        case 26:
            .orderReserved(
                OrderReserved(
                    order: order(), pool: pool(), slice: any(), user: any(), quantity: any(),
                    priceFen: any(), expiresMs: any(), requestHash: any(), trace: trace()))
        case 27: .orderWithdrawn(order())
        case 28: .sliceQuarantined(pool(), slice: any())
        case 29: .claim(textClaim())
        case 30: .orderReserved(textReserved())
        case 32, 33:
            .orderRefunded(
                OrderRefunded(
                    order: order(), request: text(), amountFen: any(), restock: any(),
                    archived: kind == 32 ? nil : ArchivedSlice(pool: pool(), slice: any()),
                    settles: DuePayment(payment: text(), dueFen: any())))
        case 34: .retirement(pool(), .recorded(retiredRain()))
        case 36: .record(record())
        case 37: .orderExtended(OrderExtended(order: order(), expiresMs: any(), requestHash: any()))
        case 38:
            .stockWithdrawn(
                StockWithdrawal(
                    pool: pool(), units: any(), wanted: any(), isDone: flag(), requestHash: any(),
                    actor: text()))
        case 39: .sliceControlled(pool(), slice: any(), controlWithOffer())
        case 40: .retirement(pool(), .recorded(retiredPool()))
        case 41: .retirement(pool(), .decided(.init(hash: any(), value: any())))
        case 42:
            .retirement(
                pool(),
                .appendix(
                    .init(
                        layout: flag() ? Self.layout : nil, firstSlice: any(),
                        slices: retiredPool().slices)))
        case 43: .poolCreated(definitionWithLayout(), actor: text())
        case 44: notedReserved()
        case 45: .orderCancelled(order(), isExcused: true)
        case 46:
            .poolFunded(pool(), units: any(), requestHash: any(), actor: text(), stamp: stamp())
        case 51:
            .poolFunded(
                pool(), units: any(), requestHash: any(), actor: text(), stamp: stamp(), sku: text()
            )
        case 52:
            .sliceResolved(
                pool(), slice: any(), .retire, actor: text(),
                resolved: ResolvedUnits(
                    family: flag() ? .rain : .stock, name: text(), units: any(), fen: any(),
                    isInTotals: flag()))
        case 54: .unit(entries: any())
        case 55: lineReserved(dueFen: nil)
        case 58: lineReserved(dueFen: any(Fen.self))
        case 47: .stockWithdrawn(stampedWithdrawal())
        case 48:
            .poolControlled(
                pool(), control(), requestHash: 0, value: 0, actor: text(), event: event())
        case 49: .poolCreated(definitionWithMaker(), actor: text())
        case 50: .retirement(pool(), .recorded(retiredWithEvents()))
        case 35: .retirement(pool(), .dropped(recordedAt: any()))
        default: .branch(pool(), any(), branchEntry())
        }
    }

    private mutating func lineReserved(dueFen: Fen?) -> Entry {
        guard case .orderReserved(var order, let note) = notedReserved() else {
            preconditionFailure()
        }
        (order.line, order.dueFen) = (CartLine(next() % 50, of: 50), dueFen)
        return .orderReserved(order, note: flag() ? note : nil)
    }

    private mutating func event() -> PoolEvent {
        let timeMs = UnixMs(any(UInt32.self))
        return flag()
            ? PoolEvent(.paused, timeMs: timeMs) : PoolEvent(.replaced, revision: 7, timeMs: timeMs)
    }

    private mutating func definitionWithMaker() -> PoolDefinition {
        var pool = definition()
        pool.recordedMaker = PoolMaker.allCases[Int(next() % 4)]
        pool.hasOptionBlock = flag()
        if pool.hasOptionBlock { (pool.needsTags, pool.product) = (flag(), flag() ? "skirt" : "") }
        return pool
    }

    private mutating func retiredWithEvents() -> RetiredPool {
        var pool = flag() ? retiredRain() : retiredPool()
        pool.events = [event(), event()]
        return pool
    }

    private mutating func stamp() -> CorrectionStamp {
        CorrectionStamp(timeMs: UnixMs(any(UInt32.self)), forgets: flag())
    }

    private mutating func notedReserved() -> Entry {
        var order = textReserved()
        if flag() { order.userText = nil }
        return .orderReserved(order, note: OrderNote(userText().description.utf8))
    }

    private mutating func stampedWithdrawal() -> StockWithdrawal {
        var step = StockWithdrawal(
            pool: pool(), units: any(), wanted: any(), isDone: flag(), requestHash: any(),
            actor: text())
        (step.stamp, step.leavesPending, step.pendingUnits) = (stamp(), flag(), any())
        return step
    }

    private static let layout = SliceLayout(table: [1, 2, 3, 1, 2, 3, 3, 2], shards: [3, 1, 6])

    private mutating func definitionWithLayout() -> PoolDefinition {
        var pool = definition()
        (pool.regions, pool.sliceRegions, pool.hasBranches) = ([], [], false)
        (pool.layout, pool.slices) = (Self.layout, Self.layout.sliceCount)
        return pool
    }

    private mutating func controlWithOffer() -> PoolControl {
        var control = control()
        control.offer = Offer(priceFen: Fen(any(UInt32.self)), holdMs: Limits.holdMs)
        return control
    }

    mutating func record() -> DomainRecord {
        DomainRecord(
            domain: DomainID(rawValue: any()), type: any(), bytes: text().bytes,
            origin: flag() ? DomainRecord.Origin(shard: any(), number: any()) : nil)
    }

    mutating func retiredSlice() -> RetiredSlice {
        var slice = RetiredSlice(shard: any())
        (slice.openedAt, slice.sealedAt, slice.isLost) = (any(), any(), flag())
        (slice.granted, slice.grantedFen, slice.retired) = (any(), any(), any())
        return slice
    }

    private mutating func retiredPool() -> RetiredPool {
        var pool = retiredRain()
        pool.funded = any()
        if flag() { pool.offer = Offer(priceFen: any(), holdMs: any()) }
        pool.slices = [retiredSlice(), retiredSlice()]
        return pool
    }

    private mutating func retiredRain() -> RetiredPool {
        var rain = RetiredPool(definition(), terms: control().terms)
        (rain.createdMs, rain.granted, rain.grantedFen) = (any(), any(), any())
        (rain.returned, rain.openedAt, rain.sealedAt) = (any(), any(), any())
        rain.isLost = flag()
        if flag() { rain.requests = [.init(hash: any(), value: any())] }
        return rain
    }

    private mutating func branchEntry() -> BranchEntry {
        switch next() % 6 {
        case 0: .opened(definition())
        case 1: .controlled(control())
        case 2: .credited(transfer())
        case 3: .returned(transfer())
        case 4: .leased(transfer())
        default: .tookBack(transfer())
        }
    }
}
