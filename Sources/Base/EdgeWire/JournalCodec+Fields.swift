import EdgeTypes

// The payloads, field by field. What `write` puts down, `read` takes up in the same order; a new
// field needs a new kind or a new frame version.
extension JournalCodec {
    static func write(_ entry: Entry, to sink: inout some JournalFieldSink) {
        switch entry {
        case .claim(let claim): preconditionFailure("claims have their own path: \(claim.pool)")
        case .orderReserved(let order, let note):
            write(order, to: &sink)
            if let line = order.line {
                sink.integer(line.index)
                sink.integer(line.count)
                if let dueFen = order.dueFen { sink.integer(dueFen) }
            }
            if note != nil || order.line != nil {
                write(note: note, order.userText, order.trace, to: &sink)
            } else if let text = order.userText {
                write(text, order.trace, to: &sink)
            } else if let trace = order.trace {
                write(trace, to: &sink)
            }
        case .orderPaid(let paid):
            sink.integer(paid.order.rawValue)
            sink.integer(paid.amountFen)
            sink.integer(UInt8(paid.late ? 1 : 0))
            sink.text(paid.payment)
        case .orderCancelled(let order, _), .orderExpired(let order), .orderWithdrawn(let order):
            sink.integer(order.rawValue)
        case .orderRefunded(let refund):
            sink.integer(refund.order.rawValue)
            sink.integer(refund.amountFen)
            sink.integer(refund.restock)
            sink.text(refund.request)
            precondition(refund.isOwed == nil || refund.settles == nil)
            write(isOwed: refund.isOwed, refund.archived, to: &sink)
            if let due = refund.settles {
                sink.text(due.payment)
                sink.integer(due.dueFen)
            }
        case .paymentRefused(let refused):
            sink.integer(refused.order.rawValue)
            sink.integer(refused.amountFen)
            sink.text(refused.payment)
            write(isOwed: refused.isOwed, refused.archived, to: &sink)
        case .orderNumbersSkipped(let next, let follows):
            sink.integer(next)
            if let follows {
                sink.integer(follows.epoch)
                sink.integer(follows.sequence)
            }
        case .unit(let entries): sink.integer(entries)
        case .orderExtended(let extended): write(extended, to: &sink)
        case .stockWithdrawn(let withdrawal): write(withdrawal, to: &sink)
        case .poolCreated(let definition, let actor):
            write(definition, to: &sink)
            sink.text(actor)
        case .poolControlled(
            let pool, let control, let requestHash, let value, let actor, let event):
            sink.integer(pool.rawValue)
            write(control, to: &sink)
            if let event {
                precondition(requestHash == 0)
                write(event, to: &sink)
            } else {
                sink.integer(requestHash)
                sink.integer(value)
            }
            sink.text(actor)
        case .poolFunded(let pool, let units, let requestHash, let actor, let stamp, let sku):
            sink.integer(pool.rawValue)
            sink.integer(units)
            sink.integer(requestHash)
            sink.text(actor)
            precondition(stamp != nil || sku == nil)
            if let stamp { write(stamp, to: &sink) }
            if let sku { sink.text(sku) }
        case .poolLeased(let transfer), .poolTookBack(let transfer),
            .sliceCredited(let transfer), .sliceReturned(let transfer):
            write(transfer, to: &sink)
        case .poolClosed(let pool): sink.integer(pool.rawValue)
        case .poolSoldOut(let pool, let soldOut):
            sink.integer(pool.rawValue)
            write(soldOut, to: &sink)
        case .poolResolved(let pool, let resolution, let isDone, let requestHash, let actor):
            sink.integer(pool.rawValue)
            sink.integer(resolution.rawValue)
            sink.integer(UInt8(isDone ? 1 : 0))
            sink.integer(requestHash)
            sink.text(actor)
        case .poolMoved(let move): write(move, to: &sink)
        case .record(let record): EnvelopeCodec.write(record, to: &sink)
        case .retirement(let pool, let step):
            sink.integer(pool.rawValue)
            write(step, to: &sink)
        case .branch(let pool, let branch, let entry):
            sink.integer(pool.rawValue)
            sink.integer(branch)
            write(entry, to: &sink)
        case .sliceOpened(let definition, let slice, let control):
            write(definition, to: &sink)
            sink.integer(slice)
            write(control, to: &sink)
        case .sliceControlled(let pool, let slice, let control):
            sink.integer(pool.rawValue)
            sink.integer(slice)
            write(control, to: &sink)
        case .sliceQuarantined(let pool, let slice):
            sink.integer(pool.rawValue)
            sink.integer(slice)
        case .sliceResolved(let pool, let slice, let resolution, let actor, let resolved):
            sink.integer(pool.rawValue)
            sink.integer(slice)
            sink.integer(resolution.rawValue)
            sink.text(actor)
            if let resolved { write(resolved, to: &sink) }
        case .sliceArchived(let pool, let slice, let first):
            sink.integer(pool.rawValue)
            sink.integer(slice)
            sink.integer(first)
        }
    }

    /// nil where the bytes are of another kind than entries, or make no sense: see `entry()`.
    static func read(_ kind: JournalKind, from reader: inout JournalFieldReader) -> Entry? {
        switch kind {
        case .claim, .claimOnce, .textClaim: nil
        case .orderReserved: .orderReserved(readReserved(&reader))
        case .tracedReserved: .orderReserved(readTracedReserved(&reader))
        case .textReserved: readTextReserved(&reader).map { .orderReserved($0) }
        case .notedReserved, .lineReserved, .dueReserved: readNotedReserved(kind, &reader)
        case .unit: .unit(entries: reader.integer())
        case .orderPaid: .orderPaid(readPaid(&reader))
        case .orderCancelled: .orderCancelled(readOrder(&reader))
        case .excusedCancelled: .orderCancelled(readOrder(&reader), isExcused: true)
        case .orderExpired: .orderExpired(readOrder(&reader))
        case .orderWithdrawn: .orderWithdrawn(readOrder(&reader))
        case .orderRefunded: .orderRefunded(readRefunded(&reader))
        case .paymentRefused: .paymentRefused(readRefused(&reader))
        case .statedRefunded: .orderRefunded(readStatedRefunded(&reader))
        case .statedRefused: .paymentRefused(readStatedRefused(&reader))
        case .archivedRefunded:
            .orderRefunded(readArchivedRefunded(&reader))
        case .refundSettled, .archivedSettled:
            .orderRefunded(readSettled(&reader, isArchived: kind == .archivedSettled))
        case .archivedRefused:
            .paymentRefused(readArchivedRefused(&reader))
        case .orderNumbersSkipped: .orderNumbersSkipped(next: reader.integer())
        case .logContinued:
            .orderNumbersSkipped(
                next: reader.integer(),
                follows: LogPosition(epoch: reader.integer(), sequence: reader.integer()))
        case .poolCreated:
            .poolCreated(readDefinition(&reader), actor: reader.text())
        case .poolControlled:
            .poolControlled(
                readPool(&reader), readControl(&reader), requestHash: reader.integer(),
                value: reader.integer(), actor: reader.text())
        case .poolEvent: readControlWithEvent(&reader)
        case .poolFunded, .stampedFunded, .namedFunded:
            .poolFunded(
                readPool(&reader), units: reader.integer(), requestHash: reader.integer(),
                actor: reader.text(), stamp: kind == .poolFunded ? nil : readStamp(&reader),
                sku: kind == .namedFunded ? reader.text() : nil)
        case .orderExtended: .orderExtended(readExtended(&reader))
        case .stockWithdrawn: .stockWithdrawn(readWithdrawal(&reader))
        case .stampedWithdrawn: .stockWithdrawn(readStampedWithdrawal(&reader))
        case .poolLeased: .poolLeased(readTransfer(&reader))
        case .poolTookBack: .poolTookBack(readTransfer(&reader))
        case .poolClosed: .poolClosed(readPool(&reader))
        case .poolSoldOut: .poolSoldOut(readPool(&reader), readSoldOut(&reader))
        case .poolResolved:
            .poolResolved(
                readPool(&reader), readResolution(&reader), isDone: reader.flag(),
                requestHash: reader.integer(), actor: reader.text())
        case .poolMoved: .poolMoved(readMove(&reader))
        case .rainRecorded: .retirement(readPool(&reader), .recorded(readRetiredRain(&reader)))
        case .poolRecorded: .retirement(readPool(&reader), .recorded(readRetiredPool(&reader)))
        case .retiredAppendix: .retirement(readPool(&reader), .appendix(readAppendix(&reader)))
        case .retiredDecision: .retirement(readPool(&reader), .decided(readRequest(&reader)))
        case .rainDropped: .retirement(readPool(&reader), .dropped(recordedAt: reader.integer()))
        case .record: .record(EnvelopeCodec.readRecord(&reader))
        case .branch: readBranch(&reader)
        case .sliceOpened:
            .sliceOpened(
                readDefinition(&reader), slice: reader.integer(), readControl(&reader))
        case .sliceControlled:
            .sliceControlled(readPool(&reader), slice: reader.integer(), readControl(&reader))
        case .sliceCredited: .sliceCredited(readTransfer(&reader))
        case .sliceReturned: .sliceReturned(readTransfer(&reader))
        case .sliceQuarantined:
            .sliceQuarantined(readPool(&reader), slice: reader.integer())
        case .sliceResolved, .countedResolved:
            .sliceResolved(
                readPool(&reader), slice: reader.integer(), readResolution(&reader),
                actor: reader.text(),
                resolved: kind == .countedResolved ? readResolved(&reader) : nil)
        case .sliceArchived:
            .sliceArchived(
                readPool(&reader), slice: reader.integer(), first: reader.integer())
        }
    }

    static func readResolution(_ reader: inout JournalFieldReader) -> Resolution {
        guard let resolution = Resolution(rawValue: reader.integer()) else {
            reader.fail()
            return .retire
        }
        return resolution
    }

    // MARK: Orders

    private static func write(_ order: OrderReserved, to sink: inout some JournalFieldSink) {
        sink.integer(order.order.rawValue)
        sink.integer(order.pool.rawValue)
        sink.integer(order.user)
        sink.integer(order.priceFen)
        sink.integer(order.expiresMs)
        sink.integer(order.requestHash)
        sink.integer(order.slice)
        sink.integer(order.quantity)
    }

    private static func readReserved(_ reader: inout JournalFieldReader) -> OrderReserved {
        let order = readOrder(&reader)
        let pool = readPool(&reader)
        let user = reader.integer(UInt64.self)
        let priceFen = reader.integer(Int64.self)
        let expiresMs = reader.integer(Int64.self)
        let requestHash = reader.integer(UInt64.self)
        let slice = reader.integer(UInt32.self)
        return OrderReserved(
            order: order, pool: pool, slice: slice, user: user, quantity: reader.integer(),
            priceFen: priceFen, expiresMs: expiresMs, requestHash: requestHash)
    }

    private static func readTracedReserved(
        _ reader: inout JournalFieldReader
    ) -> OrderReserved {
        var order = readReserved(&reader)
        order.trace = readTrace(&reader)
        return order
    }

    private static func readTextReserved(_ reader: inout JournalFieldReader) -> OrderReserved? {
        var order = readReserved(&reader)
        guard let user = readUser(&reader) else { return nil }
        order.userText = user.text
        order.trace = user.trace
        return order
    }

    private static func readNotedReserved(_ kind: JournalKind, _ reader: inout JournalFieldReader)
        -> Entry?
    {
        var order = readReserved(&reader)
        let isLine = kind != .notedReserved
        if isLine {
            order.line = CartLine(reader.integer(UInt8.self), of: reader.integer(UInt8.self))
        }
        if kind == .dueReserved { order.dueFen = reader.integer(Fen.self) }
        guard let noted = readNoted(&reader), isLine ? order.line != nil : noted.note != nil else {
            return nil
        }
        (order.userText, order.trace) = (noted.user, noted.trace)
        return .orderReserved(order, note: noted.note)
    }

    static func write(_ trace: TraceContext, to sink: inout some JournalFieldSink) {
        sink.integer(trace.traceHigh)
        sink.integer(trace.traceLow)
        sink.integer(trace.parent)
        sink.integer(trace.flags)
    }

    static func readTrace(_ reader: inout JournalFieldReader) -> TraceContext {
        TraceContext(
            traceHigh: reader.integer(), traceLow: reader.integer(), parent: reader.integer(),
            flags: reader.integer())
    }

    private static func readPaid(_ reader: inout JournalFieldReader) -> OrderPaid {
        let order = readOrder(&reader)
        let amountFen = reader.integer(Int64.self)
        let late = reader.flag()
        return OrderPaid(order: order, payment: reader.text(), amountFen: amountFen, late: late)
    }

    private static func readRefunded(_ reader: inout JournalFieldReader) -> OrderRefunded {
        let order = readOrder(&reader)
        let amountFen = reader.integer(Int64.self)
        let restock = reader.integer(UInt32.self)
        return OrderRefunded(
            order: order, request: reader.text(), amountFen: amountFen, restock: restock)
    }

    private static func readRefused(_ reader: inout JournalFieldReader) -> PaymentRefused {
        let order = readOrder(&reader)
        let amountFen = reader.integer(Int64.self)
        return PaymentRefused(order: order, payment: reader.text(), amountFen: amountFen)
    }

    private static func readArchivedRefunded(_ reader: inout JournalFieldReader) -> OrderRefunded {
        var refund = readRefunded(&reader)
        refund.archived = readArchived(&reader)
        return refund
    }

    private static func readSettled(
        _ reader: inout JournalFieldReader, isArchived: Bool
    ) -> OrderRefunded {
        var refund = isArchived ? readArchivedRefunded(&reader) : readRefunded(&reader)
        refund.settles = DuePayment(payment: reader.text(), dueFen: reader.integer())
        return refund
    }

    private static func readArchivedRefused(_ reader: inout JournalFieldReader) -> PaymentRefused {
        var refused = readRefused(&reader)
        refused.archived = readArchived(&reader)
        return refused
    }

    private static func readStatedRefunded(_ reader: inout JournalFieldReader) -> OrderRefunded {
        var refund = readRefunded(&reader)
        refund.isOwed = reader.flag()
        if reader.flag() { refund.archived = readArchived(&reader) }
        return refund
    }

    private static func readStatedRefused(_ reader: inout JournalFieldReader) -> PaymentRefused {
        var refused = readRefused(&reader)
        refused.isOwed = reader.flag()
        if reader.flag() { refused.archived = readArchived(&reader) }
        return refused
    }

    /// Without `isOwed`, the entry's kind says whether a place follows.
    private static func write(
        isOwed: Bool?, _ place: ArchivedSlice?, to sink: inout some JournalFieldSink
    ) {
        if let isOwed {
            sink.integer(UInt8(isOwed ? 1 : 0))
            sink.integer(UInt8(place == nil ? 0 : 1))
        }
        if let place { write(place, to: &sink) }
    }

    static func write(_ place: ArchivedSlice, to sink: inout some JournalFieldSink) {
        sink.integer(place.pool.rawValue)
        sink.integer(place.slice)
    }

    static func readArchived(_ reader: inout JournalFieldReader) -> ArchivedSlice {
        ArchivedSlice(pool: readPool(&reader), slice: reader.integer())
    }

    private static func readOrder(_ reader: inout JournalFieldReader) -> OrderID {
        OrderID(rawValue: reader.integer())
    }

    // MARK: Pools

    private static let seedGivenFlag: UInt8 = 1
    /// The definition ends with its `userSecret`.
    private static let userSecretFlag: UInt8 = 2
    /// Its `funder` follows that.
    private static let funderFlag: UInt8 = 4
    /// Then come its `eligibility` and `tiers`.
    private static let liveShopFlag: UInt8 = 8
    /// Its draw, group, excluded tag and prizes come next.
    private static let drawsFlag: UInt8 = 16
    /// Then comes its layout.
    private static let layoutFlag: UInt8 = 32
    private static let localWinsFlag: UInt8 = 64
    /// Then comes its `regionRule`. This byte is full, so further options go into the `OptionBlock`.
    private static let regionRuleFlag: UInt8 = 128

    private static let pausedFlag: UInt8 = 1
    /// The control has a `drawClock`, after its `offer` if it has one.
    private static let drawClockFlag: UInt8 = 4
    /// The control ends with its `offer`.
    private static let offerFlag: UInt8 = 2
    private static let drainsFlag: UInt8 = 8
    private static let withholdsFlag: UInt8 = 16
    private static let givesBackFlag: UInt8 = 32
    private static let soldOutFlag: UInt8 = 64
    private static let madeFreeFlag: UInt8 = 128

    static func write(
        _ definition: PoolDefinition, to sink: inout some JournalFieldSink
    ) {
        sink.text(definition.name)
        sink.integer(definition.kind.rawValue)
        sink.integer(DurabilityByte(definition).rawValue)
        let secretFlag = definition.userSecret == nil ? 0 : userSecretFlag
        let winsFlag = definition.hasLocalWins ? localWinsFlag : 0
        let moneyFlag = definition.funder == nil ? 0 : funderFlag | winsFlag
        let shopFlag = definition.needsLiveShop ? liveShopFlag : 0
        let seedFlag = definition.seedWasGiven ? seedGivenFlag : 0
        let rulesFlag = definition.needsDraws ? drawsFlag : 0
        let placeFlag = definition.layout == nil ? 0 : layoutFlag
        let regionFlag = definition.flaggedRegionRule == .optional ? 0 : regionRuleFlag
        sink.integer(
            seedFlag | secretFlag | moneyFlag | shopFlag | rulesFlag | placeFlag | regionFlag)
        sink.integer(RegionsByte(definition).rawValue)
        for region in definition.regions {
            sink.text(region.name)
            sink.integer(region.weight)
        }
        sink.integer(definition.units)
        sink.integer(definition.amountFen)
        sink.integer(definition.minFen)
        sink.integer(definition.maxFen)
        sink.integer(definition.holdMs)
        sink.integer(definition.slices)
        for region in definition.sliceRegions { sink.integer(region) }
        write(definition.seed, to: &sink)
        write(definition.commitment, to: &sink)
        write(definition.initial, to: &sink)
        if let secret = definition.userSecret { write(secret, to: &sink) }
        if let funder = definition.funder { sink.wallet(funder) }
        if definition.needsLiveShop { writeShopOptions(of: definition, to: &sink) }
        if definition.needsDraws { writeRules(of: definition, to: &sink) }
        if let layout = definition.layout { sink.blob(layout.storedBytes) }
        if regionFlag != 0 { sink.integer(definition.regionRule.rawValue) }
        if definition.hasOptionBlock { sink.blob(OptionBlock.bytes(of: definition)) }
    }

    private static func writeShopOptions(
        of definition: PoolDefinition, to sink: inout some JournalFieldSink
    ) {
        sink.text(Text64(definition.eligibility.tag))
        sink.text(Text64(definition.eligibility.room))
        sink.integer(UInt8(definition.tiers.count))
        for tier in definition.tiers {
            sink.integer(tier.count)
            sink.integer(tier.fen)
        }
    }

    static func readDefinition(_ reader: inout JournalFieldReader) -> PoolDefinition {
        let name = reader.text()
        let kind = PoolKind(rawValue: reader.integer())
        let stored = DurabilityByte(rawValue: reader.integer())
        if kind == nil || stored == nil { reader.fail() }
        let flags = reader.integer(UInt8.self)
        if flags & localWinsFlag != 0, flags & funderFlag == 0 { reader.fail() }
        let seedWasGiven = flags & seedGivenFlag != 0
        let head = RegionsByte(rawValue: reader.integer())
        if head.count > Limits.regions { reader.fail() }
        var regions: [RegionShare] = []
        for _ in 0..<min(head.count, Limits.regions) {
            let region = reader.text()
            regions.append(RegionShare(name: region, weight: reader.integer()))
        }
        let units = reader.integer(Int64.self)
        let amountFen = reader.integer(Int64.self)
        let minFen = reader.integer(Int64.self)
        let maxFen = reader.integer(Int64.self)
        let holdMs = reader.integer(Int64.self)
        let slices = reader.integer(UInt32.self)
        var sliceRegions: [UInt8] = []
        if head.hasSliceRegions {
            if slices > Limits.slices { reader.fail() }
            sliceRegions = (0..<min(Int(slices), Limits.slices)).map { _ in reader.integer() }
        }
        let seed = readBits(&reader)
        let commitment = readBits(&reader)
        var definition = PoolDefinition(
            name: name, kind: kind ?? .spread, units: units, amountFen: amountFen, minFen: minFen,
            maxFen: maxFen, holdMs: holdMs, slices: slices, regions: regions, seed: seed,
            seedWasGiven: seedWasGiven, commitment: commitment,
            durability: stored?.durability ?? .journal, initial: readTerms(&reader),
            hasDefaultRegions: head.hasDefaultRegions, sliceRegions: sliceRegions,
            hasBranches: head.hasBranches)
        definition.recordedMaker = stored?.maker
        if flags & userSecretFlag != 0 {
            definition.userSecret = readBits(&reader)
            // A plain SKU's snapshot has no place for it.
            if kind == .stock, flags & drawsFlag == 0 { reader.fail() }
        }
        if flags & funderFlag != 0 {
            definition.funder = reader.wallet()
            definition.hasLocalWins = flags & localWinsFlag != 0
            if kind == .stock { reader.fail() }
        }
        if flags & liveShopFlag != 0 {
            let tag = String(validating: reader.text().bytes, as: UTF8.self)
            let room = String(validating: reader.text().bytes, as: UTF8.self)
            definition.eligibility = Eligibility(tag: tag ?? "", room: room ?? "")
            for _ in 0..<reader.integer(UInt8.self) {
                definition.tiers.append(Tier(count: reader.integer(), fen: reader.integer()))
            }
            if tag == nil || room == nil || !definition.needsLiveShop { reader.fail() }
            if kind == .stock, !definition.tiers.isEmpty { reader.fail() }
        }
        if flags & drawsFlag != 0 { readRules(into: &definition, &reader) }
        if flags & layoutFlag != 0 { definition.layout = readLayout(&reader) }
        if flags & regionRuleFlag != 0 {
            definition.regionRule = RegionRule(rawValue: reader.integer()) ?? .optional
            if !definition.needsRegionRules { reader.fail() }
        }
        if stored?.hasOptionBlock == true, !OptionBlock.read(reader.blob(), into: &definition) {
            reader.fail()
        }
        if !definition.hasSoundSliceRegions { reader.fail() }
        return definition
    }

    static func readLayout(_ reader: inout JournalFieldReader) -> SliceLayout? {
        let layout = SliceLayout.stored(reader.blob())
        if layout == nil { reader.fail() }
        return layout
    }

    static func write(_ control: PoolControl, to sink: inout some JournalFieldSink) {
        sink.integer(control.version)
        write(control.terms, to: &sink)
        let clockFlag = control.drawClock == DrawClock() ? 0 : drawClockFlag
        var saleFlags = (control.drains ? drainsFlag : 0) | (control.withholds ? withholdsFlag : 0)
        if control.givesBack { saleFlags |= givesBackFlag }
        if control.isSoldOut { saleFlags |= soldOutFlag }
        if control.wasMadeFree { saleFlags |= madeFreeFlag }
        let priceFlag = control.offer == nil ? 0 : offerFlag
        sink.integer((control.paused ? pausedFlag : 0) | clockFlag | priceFlag | saleFlags)
        sink.integer(UInt8(control.closing ? 1 : 0))
        if let offer = control.offer { write(offer, to: &sink) }
        if clockFlag != 0 { write(control.drawClock, to: &sink) }
    }

    static func readControl(_ reader: inout JournalFieldReader) -> PoolControl {
        let version = reader.integer(UInt32.self)
        let terms = readTerms(&reader)
        let flags = reader.integer(UInt8.self)
        var control = PoolControl(
            version: version, terms: terms, paused: flags & pausedFlag != 0, closing: reader.flag())
        (control.drains, control.withholds) = (flags & drainsFlag != 0, flags & withholdsFlag != 0)
        control.givesBack = flags & givesBackFlag != 0
        control.isSoldOut = flags & soldOutFlag != 0
        control.wasMadeFree = flags & madeFreeFlag != 0
        if control.wasMadeFree, flags & offerFlag == 0 { reader.fail() }
        if flags & offerFlag != 0 { control.offer = readOffer(&reader) }
        if flags & drawClockFlag != 0 { control.drawClock = readDrawClock(&reader) }
        return control
    }

    static func write(_ event: PoolEvent, to sink: inout some JournalFieldSink) {
        sink.integer(event.head)
        sink.integer(event.timeMs)
    }

    static func readEvent(_ reader: inout JournalFieldReader) -> PoolEvent? {
        let event = PoolEvent(head: reader.integer(), timeMs: reader.integer())
        if event == nil { reader.fail() }
        return event
    }

    private static func readControlWithEvent(_ reader: inout JournalFieldReader) -> Entry {
        let (pool, control, event) = (readPool(&reader), readControl(&reader), readEvent(&reader))
        return .poolControlled(
            pool, control, requestHash: 0, value: 0, actor: reader.text(), event: event)
    }

    private static func write(_ terms: PoolTerms, to sink: inout some JournalFieldSink) {
        sink.integer(terms.opensMs)
        sink.integer(terms.closesMs)
        sink.integer(terms.limit)
    }

    private static func readTerms(_ reader: inout JournalFieldReader) -> PoolTerms {
        let opensMs = reader.integer(Int64.self)
        let closesMs = reader.integer(Int64.self)
        return PoolTerms(opensMs: opensMs, closesMs: closesMs, limit: reader.integer())
    }

    private static func write(_ bits: Bits256, to sink: inout some JournalFieldSink) {
        sink.integer(bits.words.0)
        sink.integer(bits.words.1)
        sink.integer(bits.words.2)
        sink.integer(bits.words.3)
    }

    private static func readBits(_ reader: inout JournalFieldReader) -> Bits256 {
        let first = reader.integer(UInt64.self)
        let second = reader.integer(UInt64.self)
        let third = reader.integer(UInt64.self)
        return Bits256(first, second, third, reader.integer())
    }

    static func readPool(_ reader: inout JournalFieldReader) -> PoolKey {
        PoolKey(rawValue: reader.integer())
    }

    static func write(_ soldOut: SoldOut, to sink: inout some JournalFieldSink) {
        sink.integer(soldOut.part)
        sink.integer(soldOut.epoch)
        sink.integer(soldOut.generation)
        sink.integer(soldOut.written)
    }

    static func readSoldOut(_ reader: inout JournalFieldReader) -> SoldOut {
        let part = reader.integer(UInt16.self)
        let epoch = reader.integer(UInt32.self)
        let generation = reader.integer(UInt32.self)
        return SoldOut(
            part: part, epoch: epoch, generation: generation, written: reader.integer())
    }

    // MARK: Branches

    private static func write(_ entry: BranchEntry, to sink: inout some JournalFieldSink) {
        let tag: UInt8 =
            switch entry {
            case .opened: 0
            case .controlled: 1
            case .credited: 2
            case .returned: 3
            case .leased: 4
            case .tookBack: 5
            }
        sink.integer(tag)
        switch entry {
        case .opened(let definition): write(definition, to: &sink)
        case .controlled(let control): write(control, to: &sink)
        case .credited(let transfer), .returned(let transfer), .leased(let transfer),
            .tookBack(let transfer):
            write(transfer, to: &sink)
        }
    }

    private static func readBranch(_ reader: inout JournalFieldReader) -> Entry? {
        let pool = readPool(&reader)
        let branch = reader.integer(UInt32.self)
        let entry: BranchEntry? =
            switch reader.integer(UInt8.self) {
            case 0: .opened(readDefinition(&reader))
            case 1: .controlled(readControl(&reader))
            case 2: .credited(readTransfer(&reader))
            case 3: .returned(readTransfer(&reader))
            case 4: .leased(readTransfer(&reader))
            case 5: .tookBack(readTransfer(&reader))
            default: nil
            }
        return entry.map { .branch(pool, branch, $0) }
    }

    // MARK: Transfers

    static func write(_ transfer: UnitTransfer, to sink: inout some JournalFieldSink) {
        sink.integer(transfer.pool.rawValue)
        sink.integer(transfer.slice)
        sink.integer(transfer.number)
        sink.integer(UInt8(transfer.final ? 1 : 0))
        write(transfer.ranges, to: &sink)
    }

    private static func write(_ ranges: [UnitRange], to sink: inout some JournalFieldSink) {
        sink.integer(UInt32(ranges.count))
        for range in ranges {
            sink.integer(range.start)
            sink.integer(range.count)
        }
    }

    private static func write(_ move: UnitMove, to sink: inout some JournalFieldSink) {
        sink.integer(move.pool.rawValue)
        sink.integer(move.from)
        sink.integer(move.to)
        write(move.ranges, to: &sink)
    }

    private static func readMove(_ reader: inout JournalFieldReader) -> UnitMove {
        let pool = readPool(&reader)
        let from = reader.integer(UInt16.self)
        let to = reader.integer(UInt16.self)
        return UnitMove(pool: pool, from: from, to: to, ranges: readRanges(&reader))
    }

    static func readTransfer(_ reader: inout JournalFieldReader) -> UnitTransfer {
        let pool = readPool(&reader)
        let slice = reader.integer(UInt32.self)
        let number = reader.integer(UInt32.self)
        let final = reader.flag()
        return UnitTransfer(
            pool: pool, slice: slice, number: number, final: final, ranges: readRanges(&reader))
    }

    private static func readRanges(_ reader: inout JournalFieldReader) -> [UnitRange] {
        let count = Int(reader.integer(UInt32.self))
        var ranges: [UnitRange] = []
        // Before anything is reserved: more ranges than the bytes can hold are no ranges.
        if count > maximumEntryBytes / 16 { reader.fail() } else { ranges.reserveCapacity(count) }
        for _ in 0..<min(count, maximumEntryBytes / 16) {
            let start = reader.integer(Int64.self)
            ranges.append(UnitRange(start: start, count: reader.integer()))
        }
        return ranges
    }
}

extension JournalFrame {
    /// Decodes the entry, allocating where it holds arrays. O(length).
    ///
    /// Never traps. `unknownKind` where a later release (or the journal's files) wrote it,
    /// `malformed` where an intact frame holds nonsense.
    public func entry() throws(JournalDecodeError) -> Entry {
        if let claim { return .claim(claim) }
        guard let kind else { throw .unknownKind(rawKind) }
        var reader = JournalFieldReader(bytes, offset: JournalFrame.headerBytes)
        guard let entry = JournalCodec.read(kind, from: &reader), reader.finish() else {
            throw .malformed(kind: rawKind)
        }
        return entry
    }
}
