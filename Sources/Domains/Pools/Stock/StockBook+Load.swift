import EdgeMemory
import EdgeTypes
import EdgeWire

extension StockBook {
    /// Replaces the book with a snapshot that `writeSnapshot` wrote for the same shard.
    ///
    /// Every length, range and sum is checked. For any input, either the book is loaded completely
    /// and its totals balance, or an error is thrown and the book is unchanged. O(bytes).
    ///
    /// - Parameter sequence: the sequence of the last entry that the snapshot covers. It stands in
    ///   for each slice's last entry if the snapshot's format does not store that.
    public mutating func loadSnapshot(
        _ bytes: UnsafeRawBufferPointer, sequence: UInt64
    ) throws(StockSnapshotError) {
        guard bytes.count >= 8 else { throw .truncated }
        let body = UnsafeRawBufferPointer(rebasing: bytes[..<(bytes.count - 8)])
        let sum = UnsafeRawBufferPointer(rebasing: bytes[body.count...])
        var loader = StockLoader(
            reader: SnapshotReader(body),
            book: empty(),
            sequence: sequence)
        try loader.readHead()
        let hash = Hash64.bytes(body, salt: StockSnapshot.salt)
        guard UInt64(littleEndian: sum.loadUnaligned(as: UInt64.self)) == hash else {
            throw .damaged
        }
        try loader.readBook()
        self = loader.finish()
    }
}

/// Reads a snapshot into a new book.
struct StockLoader: ~Copyable {
    var reader: SnapshotReader
    var book: StockBook
    let sequence: UInt64
    var isPlain = false
    var hasTextUsers = false
    var hasSettlements = false
    var hasCorrections = false
    /// Units that each order restocked, less those of the refunds read so far.
    var restocks: [UInt16] = []
    /// Each order's number, if the snapshot's format stores them.
    var numbers: [UInt64] = []

    init(reader: SnapshotReader, book: consuming StockBook, sequence: UInt64) {
        self.reader = reader
        self.book = book
        self.sequence = sequence
    }

    consuming func finish() -> StockBook { book }

    mutating func readHead() throws(StockSnapshotError) {
        guard try integer(UInt32.self) == StockSnapshot.magic else { throw .foreign }
        let version = try integer(UInt32.self)
        isPlain = version == StockSnapshot.plainVersion
        hasSettlements = version == StockSnapshot.settlementsVersion
        hasCorrections = version == StockSnapshot.correctionsVersion
        hasTextUsers = hasCorrections || hasSettlements || version == StockSnapshot.textUsersVersion
        guard isPlain || hasTextUsers || version == StockSnapshot.version else {
            throw .unsupportedVersion(version)
        }
    }

    mutating func readBook() throws(StockSnapshotError) {
        guard try integer(UInt16.self) == book.shard else { throw .inconsistent("shard") }
        book.timeMs = try integer(Int64.self)
        let sliceCount = try integer(UInt32.self)
        let orderCount = try integer(UInt32.self)
        let ledgerCount = try integer(UInt32.self)
        guard sliceCount <= UInt32(Limits.pools), Int(orderCount) <= book.orderLimit else {
            throw .inconsistent("counts")
        }
        var nextNumber = UInt64(orderCount)
        if !isPlain {
            nextNumber = try integer(UInt64.self)
            book.touchedFloor = try integer(UInt64.self)
            guard nextNumber >= UInt64(orderCount), nextNumber <= StockBook.numberLimit,
                book.touchedFloor <= sequence
            else { throw .inconsistent("numbers") }
        }
        for slot in 0..<Int(sliceCount) {
            try readSlice()
            if hasCorrections { try readOffer(slot, nextNumber: nextNumber) }
        }
        if hasCorrections { try readExtensions() }
        for _ in 0..<orderCount { try readOrder() }
        try place(nextNumber)
        for _ in 0..<ledgerCount { try readLedger() }
        guard reader.remaining == 0 else { throw .inconsistent("length") }
        guard hasCorrections == book.hasCorrections,
            hasCorrections || hasSettlements == book.hasSettlements,
            hasCorrections || hasSettlements || hasTextUsers == book.hasTextUsers
        else { throw .inconsistent("version") }
        try checkExtensions()
        try check()
    }

    // MARK: Slices

    mutating func readSlice() throws(StockSnapshotError) {
        let definition = try definition()
        let number = try integer(UInt32.self)
        let pool = PoolKey.of(.stock, definition.name)
        guard StockBook.isSound(definition, slice: number),
            book.slot(of: pool, slice: number) == nil
        else { throw .inconsistent("slice") }
        let slot = book.addSlice(definition, number)
        let version = try integer(UInt32.self)
        let terms = try terms()
        book.slices[slot].take(
            PoolControl(
                version: version, terms: terms, paused: try flag(), closing: try flag()))
        if definition.keepsEveryEntry {
            let clock = DrawClock(
                shiftMs: try integer(Int64.self), pausedAtMs: try integer(Int64.self),
                wasStopped: try flag())
            guard clock.isValid else { throw .inconsistent("draw clock") }
            book.slices[slot].drawClock = clock
        }
        book.slices[slot].credited = try units()
        book.slices[slot].held = try units()
        book.slices[slot].returned = try units()
        book.slices[slot].quarantined = try units()
        book.slices[slot].retired = try units()
        book.slices[slot].quarantines = try integer(UInt32.self)
        book.slices[slot].creditNumber = try integer(UInt32.self)
        let returnNumber = try integer(UInt32.self)
        book.slices[slot].returnNumber = returnNumber
        book.slices[slot].returnTaken = max(returnNumber, 1) - 1
        book.slices[slot].lastReturnUnits = try units()
        let flags = try integer(UInt8.self)
        guard flags & StockSnapshot.madeFreeFlag == 0 || definition.isUnpriced,
            !isPlain || flags & StockSnapshot.archivedFlag == 0
        else {
            throw .inconsistent("flags")
        }
        book.slices[slot].wasMadeFree = (flags & StockSnapshot.madeFreeFlag) != 0
        book.slices[slot].drains = (flags & StockSnapshot.drainsFlag) != 0
        book.slices[slot].givesBack = (flags & StockSnapshot.givesBackFlag) != 0
        book.slices[slot].withholds = (flags & StockSnapshot.withholdsFlag) != 0
        book.slices[slot].isSealed = (flags & StockSnapshot.sealedFlag) != 0
        book.slices[slot].isQuarantined = (flags & StockSnapshot.quarantinedFlag) != 0
        book.slices[slot].lastReturnWasFinal = (flags & StockSnapshot.finalReturnFlag) != 0
        // The plain format lacks these fields, so the snapshot's sequence and time are upper
        // bounds.
        book.slices[slot].touchedAt = isPlain ? sequence : try integer(UInt64.self)
        book.slices[slot].touchedMs = isPlain ? book.timeMs : try integer(Int64.self)
        guard book.slices[slot].touchedAt <= sequence,
            book.slices[slot].touchedMs <= book.timeMs
        else { throw .inconsistent("last entry") }
        if flags & StockSnapshot.archivedFlag != 0 { try readArchived(slot) }
    }

    mutating func readArchived(_ slot: Int) throws(StockSnapshotError) {
        book.slices[slot].isArchived = true
        book.slices[slot].sold = try units()
        book.slices[slot].paidFen = try integer(Int64.self)
        book.slices[slot].refundedFen = try integer(Int64.self)
        book.slices[slot].orderedFen = try integer(Int64.self)
        let slice = book.slices[slot]
        guard slice.isSealed, slice.held == 0, slice.refundedFen >= 0,
            slice.refundedFen <= slice.paidFen, slice.paidFen <= slice.orderedFen,
            slice.orderedFen <= StockBook.orderedFenLimit
        else { throw .inconsistent("archived slice") }
    }

    /// Assigns the order numbers. Those before the final consecutive run are stored individually.
    mutating func place(_ next: UInt64) throws(StockSnapshotError) {
        let count = book.orders.count
        var dense = count
        if isPlain {
            dense = 0
        } else {
            while dense > 0, numbers[dense - 1] == next - UInt64(count - dense) - 1 { dense -= 1 }
        }
        for position in 0..<dense {
            guard numbers[position] < next - UInt64(count - dense),
                position == 0 || numbers[position - 1] < numbers[position]
            else { throw .inconsistent("order numbers") }
            book.numbers.append(numbers[position])
        }
        book.base = next - UInt64(count - dense)
    }

    private mutating func string() throws(StockSnapshotError) -> String {
        guard let string = String(validating: try text().bytes, as: UTF8.self) else {
            throw .inconsistent("text")
        }
        return string
    }

    private mutating func rules(of definition: inout PoolDefinition) throws(StockSnapshotError) {
        if try integer(UInt8.self) != 0 { definition.eligibility.excludedTag = try string() }
        if try integer(UInt8.self) != 0 {
            definition.group = GroupLink(name: try string(), generation: try integer(Int64.self))
        }
        let drawTag = try integer(UInt8.self)
        if drawTag != 0 {
            var draw = DrawRule(roundMs: try integer(Int64.self), rounds: try integer(Int64.self))
            draw.createdMs = try integer(Int64.self)
            draw.keepsEveryEntry = drawTag == 2
            definition.draw = draw
        }
        if try integer(UInt8.self) != 0 { definition.userSecret = try bits() }
    }

    private mutating func blob() throws(StockSnapshotError) -> [UInt8] {
        var bytes: [UInt8] = []
        for _ in 0..<(try integer(UInt16.self)) { bytes.append(try integer(UInt8.self)) }
        return bytes
    }

    private mutating func layout() throws(StockSnapshotError) -> SliceLayout {
        guard let layout = SliceLayout.stored(try blob()) else { throw .inconsistent("layout") }
        return layout
    }

    mutating func definition() throws(StockSnapshotError) -> PoolDefinition {
        var definition = PoolDefinition(
            name: try text(), kind: .stock, units: try integer(Int64.self),
            amountFen: try integer(Int64.self), minFen: try integer(Int64.self),
            maxFen: try integer(Int64.self), holdMs: try integer(Int64.self),
            slices: try integer(UInt32.self), regions: [], seed: .zero, seedWasGiven: false,
            commitment: .zero, durability: .journal, initial: PoolTerms())
        let head = RegionsByte(rawValue: try integer(UInt8.self))
        guard head.count <= Limits.regions, definition.slices <= UInt32(Limits.slices) else {
            throw .inconsistent("regions")
        }
        for _ in 0..<head.count {
            definition.regions.append(
                RegionShare(name: try text(), weight: try integer(UInt32.self)))
        }
        definition.hasDefaultRegions = head.hasDefaultRegions
        definition.hasBranches = head.hasBranches
        if head.hasSliceRegions {
            for _ in 0..<definition.slices {
                definition.sliceRegions.append(try integer(UInt8.self))
            }
        }
        definition.seed = try bits()
        let flags = try integer(UInt8.self)
        guard let rule = RegionRule(rawValue: flags >> StockSnapshot.regionRuleShift) else {
            throw .inconsistent("flag")
        }
        definition.regionRule = rule
        definition.seedWasGiven = flags & 1 != 0
        if flags & StockSnapshot.tagFlag != 0 { definition.eligibility.tag = try string() }
        if flags & StockSnapshot.roomFlag != 0 { definition.eligibility.room = try string() }
        if flags & StockSnapshot.rulesFlag != 0 { try rules(of: &definition) }
        if flags & StockSnapshot.layoutFlag != 0 { definition.layout = try layout() }
        guard definition.hasSoundSliceRegions else { throw .inconsistent("regions") }
        definition.commitment = try bits()
        guard let stored = DurabilityByte(rawValue: try integer(UInt8.self)) else {
            throw .inconsistent("durability")
        }
        (definition.durability, definition.recordedMaker) = (stored.durability, stored.maker)
        definition.initial = try terms()
        if stored.hasOptionBlock, !OptionBlock.read(try blob(), into: &definition) {
            throw .inconsistent("options")
        }
        return definition
    }

    // MARK: Orders and ledger

    mutating func readOrder() throws(StockSnapshotError) {
        var record = OrderRecord(
            user: try integer(UInt64.self), expiresMs: try integer(Int64.self),
            requestHash: try integer(UInt64.self), slot: try integer(UInt32.self),
            previous: OrderRecord.none, quantity: try integer(UInt16.self), state: .reserved)
        let restocked = try integer(UInt16.self)
        let flagged = try integer(UInt8.self)
        let textFlag = hasTextUsers ? flagged & StockSnapshot.userTextFlag : 0
        let isLine = flagged & StockSnapshot.lineFlag != 0
        let lineFlags = isLine ? StockSnapshot.lineFlag | StockSnapshot.dueFlag : 0
        guard let state = OrderState(rawValue: (flagged ^ textFlag) & ~lineFlags),
            Int(record.slot) < book.slices.count, !book.slices[Int(record.slot)].isArchived,
            record.quantity >= 1,
            record.quantity <= UInt16(Limits.unitsPerOrder), restocked <= record.quantity
        else { throw .inconsistent("order") }
        record.state = state
        let slot = Int(record.slot)
        let quantity = Int64(record.quantity)
        if !isPlain { numbers.append(try integer(UInt64.self)) }
        let priceFen = book.priceFen(slot: slot, number: numbers.last ?? 0)
        let (fen, overflow) = priceFen.multipliedReportingOverflow(by: quantity)
        guard !overflow, fen <= Limits.amountFen,
            book.slices[slot].orderedFen <= StockBook.orderedFenLimit - fen
        else { throw .inconsistent("order") }
        book.slices[slot].orderedFen += fen
        var counted: UInt32 = 0
        switch state {
        case .reserved:
            counted = UInt32(quantity)
            book.slices[slot].pending += quantity
        case .paid, .refunded:
            counted = UInt32(record.quantity - restocked)
            book.slices[slot].sold += Int64(counted)
        case .cancelled, .expired: break
        }
        let isBought = state == .paid || state == .refunded
        guard isBought || restocked == 0, book.addOrder(record, units: counted) else {
            throw .inconsistent("order")
        }
        if state == .reserved { book.openHold(book.orders.count - 1) }
        book.slices[slot].orders += 1
        restocks.append(restocked)
        if isLine {
            let line = CartLine(try integer(UInt8.self), of: try integer(UInt8.self))
            let dueFen = flagged & StockSnapshot.dueFlag == 0 ? nil : try integer(Fen.self)
            guard let line, (0...Limits.amountFen).contains(dueFen ?? 0) else {
                throw .inconsistent("line of a cart")
            }
            book.addLine(line, dueFen: dueFen)
        }
        if textFlag != 0 {
            let text = try userText()
            book.addUserText(text)
        }
    }

    mutating func readLedger() throws(StockSnapshotError) {
        guard let kind = LedgerKind(rawValue: try integer(UInt8.self)) else {
            throw .inconsistent("ledger kind")
        }
        let number = Int(try integer(UInt32.self))
        let amountFen = try integer(Int64.self)
        let restocked = try integer(UInt16.self)
        let text = try text()
        guard number < book.orders.count else { throw .inconsistent("ledger order") }
        let isRefund = kind.isRefund
        let key = book.ledgerKey(number, text, isRefund: isRefund)
        guard book.ledgerRecord(number, text, isRefund: isRefund, key) == nil else {
            throw .inconsistent("ledger id")
        }
        switch kind {
        case .payment: try readPayment(number, amountFen, restocked)
        case .refused:
            guard book.orders[number].mayRefusePayment, restocked == 0,
                (0...Limits.amountFen).contains(amountFen)
            else { throw .inconsistent("refused payment") }
            book.noteCharge(amountFen, number, hasBought: false)
            book.refusedCount += 1
            book.slices[Int(book.orders[number].slot)].refused += 1
        case .refund: try readRefund(number, amountFen, restocked)
        case .settlement:
            guard restocked == 0 else { throw .inconsistent("settlement") }
            return try readSettlement(number, text, amountFen, key)
        }
        guard book.refusedCount + book.refundCount <= book.ledgerLimit else {
            throw .inconsistent("ledger length")
        }
        book.addToLedger(kind, number, text, amountFen, restocked, key)
    }

    mutating func readPayment(
        _ number: Int, _ amountFen: Fen, _ restocked: UInt16
    ) throws(StockSnapshotError) {
        let record = book.orders[number]
        guard record.state == .paid || record.state == .refunded,
            record.payment == OrderRecord.none, restocked == 0,
            book.mayCharge(amountFen, number)
        else { throw .inconsistent("payment") }
        book.slices[Int(record.slot)].paidFen += amountFen
        book.noteCharge(amountFen, number, hasBought: true)
        book.orders[number].payment = UInt32(book.ledger.count)
        book.slices[Int(record.slot)].payments += 1
    }

    mutating func readRefund(
        _ number: Int, _ amountFen: Fen, _ restocked: UInt16
    ) throws(StockSnapshotError) {
        let record = book.orders[number]
        guard record.payment != OrderRecord.none, restocked <= restocks[number] else {
            throw .inconsistent("refund")
        }
        let payment = book.ledger[Int(record.payment)]
        guard amountFen >= 0, amountFen <= payment.amountFen - payment.refundedFen else {
            throw .inconsistent("refund")
        }
        restocks[number] -= restocked
        book.ledger[Int(record.payment)].refundedFen += amountFen
        book.ledger[Int(record.payment)].restocked += restocked
        book.slices[Int(record.slot)].refundedFen += amountFen
        book.refundCount += 1
        book.slices[Int(record.slot)].refunds += 1
    }

    mutating func readSettlement(
        _ number: Int, _ request: Text64, _ amountFen: Fen, _ key: UInt64
    ) throws(StockSnapshotError) {
        let payment = try text()
        guard let refused = book.refusedRecord(number, payment), amountFen >= 0,
            amountFen <= book.dueFen(refused),
            book.refusedCount + book.refundCount < book.ledgerLimit
        else { throw .inconsistent("settlement") }
        book.addSettlement(of: refused, request, amountFen, key)
        book.refundCount += 1
        book.slices[Int(book.orders[number].slot)].refunds += 1
    }

    /// Checks the invariants that need the complete book.
    func check() throws(StockSnapshotError) {
        for number in 0..<book.orders.count {
            let record = book.orders[number]
            let isBought = record.state == .paid || record.state == .refunded
            guard isBought == (record.payment != OrderRecord.none), restocks[number] == 0 else {
                throw .inconsistent("payment of an order")
            }
            if !isBought { continue }
            let payment = book.ledger[Int(record.payment)]
            let isBack = payment.refundedFen == payment.amountFen
            guard isBack == (record.state == .refunded) || payment.amountFen == 0 else {
                throw .inconsistent("refunds of an order")
            }
        }
        for slot in 0..<book.slices.count {
            let slice = book.slices[slot]
            guard slice.booksHold, !slice.isSealed || slice.openOrders == 0,
                !slice.isQuarantined || slice.held == 0
            else { throw .inconsistent("books of a slice") }
        }
    }

    // MARK: Values

    mutating func integer<T: FixedWidthInteger & BitwiseCopyable>(
        _ type: T.Type
    ) throws(StockSnapshotError) -> T {
        do { return try reader.integer(type) } catch { throw .truncated }
    }

    mutating func units() throws(StockSnapshotError) -> Int64 {
        let units = try integer(Int64.self)
        guard units >= 0, units <= StockBook.creditedLimit else { throw .inconsistent("units") }
        return units
    }

    mutating func flag() throws(StockSnapshotError) -> Bool {
        let byte = try integer(UInt8.self)
        guard byte <= 1 else { throw .inconsistent("flag") }
        return byte == 1
    }

    mutating func bits() throws(StockSnapshotError) -> Bits256 {
        Bits256(
            try integer(UInt64.self), try integer(UInt64.self), try integer(UInt64.self),
            try integer(UInt64.self))
    }

    mutating func terms() throws(StockSnapshotError) -> PoolTerms {
        PoolTerms(
            opensMs: try integer(Int64.self), closesMs: try integer(Int64.self),
            limit: try integer(UInt32.self))
    }

    mutating func userText() throws(StockSnapshotError) -> UserText {
        let count = Int(try integer(UInt8.self))
        let bytes: UnsafeRawBufferPointer
        do { bytes = try reader.slice(count) } catch { throw .truncated }
        guard let text = UserText(bytes) else { throw .inconsistent("user") }
        return text
    }

    mutating func text() throws(StockSnapshotError) -> Text64 {
        let count = Int(try integer(UInt8.self))
        let bytes: UnsafeRawBufferPointer
        do { bytes = try reader.slice(count) } catch { throw .truncated }
        guard let text = Text64(bytes), !text.isEmpty else { throw .inconsistent("text") }
        return text
    }
}
