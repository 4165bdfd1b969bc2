import EdgeMachine
import EdgeReconciler
import EdgeTypes
import EdgeWire
import Pools
import Wallets

/// Finds the captured events of one step's entries, after the core has applied them all.
struct StepEvents {
    private static let winType = EventTypes.number(of: .rainClaimed)
    private static let reservations = EventTypes([.orderReserved])
    private static let poolTypes = EventTypes(EventMaker.poolTypes)

    private let types: EventTypes
    private let maker: EventMaker
    /// Nil unless a captured type comes from the records of domains.
    private let rows: FlatRows?
    /// By domain and type of record: true if it may have a captured event. Empty for no such domain.
    private var readRecords = [[Bool]](repeating: [], count: 256)
    private var lastRain: (key: PoolKey, name: String, isLoadTest: Bool, isOwed: Bool)?
    /// By order: the step's refunds that have not been read yet. Nil until one is met.
    private var laterRefunds: [OrderID: Fen]?

    init(_ capture: Capture) {
        types = capture.types
        maker = EventMaker(capture.installation)
        let skipped = EventType.extras.filter { !capture.types.contains(EventTypes([$0])) }
        let ofRecords = types.subtracting(Self.poolTypes).names.compactMap(
            EventType.init(rawValue:))
        rows =
            ofRecords.isEmpty
            ? nil : FlatRows(Projection.all.flatMap(\.tables), skippedEvents: skipped)
        for projection in ofRecords.isEmpty ? [] : Projection.all {
            readRecords[Int(projection.domain.rawValue)] = (0...UInt8.max).map { type in
                ofRecords.contains { projection.mayMake($0, type) }
            }
        }
    }

    /// False if a record can have no captured event. It reads two bytes, and decodes nothing.
    func mayHaveEvent(record frame: JournalFrame) -> Bool {
        let start = JournalFrame.headerBytes
        let byType = readRecords[Int(frame.bytes[start])]
        return !byType.isEmpty && byType[Int(frame.bytes[start + 1])]
    }

    mutating func beginStep() { laterRefunds = nil }

    /// True for the record with which every shard journals the erasure of a user.
    static func isErasure(_ frame: JournalFrame) -> Bool {
        let start = JournalFrame.headerBytes
        guard frame.rawKind == JournalKind.record.rawValue, frame.length > start + 1,
            frame.bytes[start + 1] == WalletMachine.erasureRecord,
            case .record(let record)? = try? frame.entry()
        else { return false }
        return Erasure(ofWallets: record) != nil
    }

    /// - Parameters:
    ///   - step: all entries of the step.
    ///   - unerasedFrom: no erasure can have changed the rows of the shard's orders from this number on.
    mutating func event(
        of frame: JournalFrame, in step: UnsafeRawBufferPointer, _ log: any TappedLog,
        unerasedFrom: UInt64
    ) -> RecentEvent? {
        switch frame.kind {
        case .claim, .claimOnce, .textClaim:
            guard types.contains(.wins), let claim = frame.claim,
                let content = content(of: claim, log)
            else { return nil }
            return RecentEvent(
                sequence: frame.sequence, timeMs: frame.timeMs, type: Self.winType, content: content
            )
        case .orderReserved, .tracedReserved, .textReserved, .notedReserved, .lineReserved,
            .dueReserved:
            guard types.contains(Self.reservations) else { return nil }
        case .record: guard mayHaveEvent(record: frame) else { return nil }
        default: break
        }
        guard let entry = try? frame.entry() else { return nil }
        let header = frame.header
        if case .record(let record) = entry { return event(of: record, header) }
        let later = takeLaterRefunds(of: entry, in: step)
        guard let (type, subject) = EventMaker.outline(of: entry) else { return nil }
        let number = EventTypes.number(of: type)
        guard types.has(number) else { return nil }
        let row: EventRow?
        switch subject {
        case .order(let order):
            // An erasure renames the user in the rows of a closed sale, but not in memory.
            guard !entry.lacksOwed, let found = log.subject(order),
                order.number >= unerasedFrom || !(found.isSealed && Self.mayFollowSeal(entry))
            else { return Self.recent(type, header, nil) }
            if LoadTestID.matches(found.sku) { return nil }
            let facts = OrderFacts(
                sku: found.sku, user: found.user, quantity: found.quantity,
                refundedFen: found.refundedFen - later, cart: found.cart)
            return RecentEvent(
                sequence: header.sequence, timeMs: header.timeMs, type: number,
                content: .order(frame: [UInt8](frame.bytes), facts))
        case .pool(let key):
            guard let pool = log.subject(key) else { return Self.recent(type, header, nil) }
            row = maker.event(of: entry, header, pool: pool.name, pool.family)
        case .inEntry: row = maker.event(of: entry, header)
        }
        return row.map { Self.recent(type, header, $0) }
    }

    /// A sealed slice has no open order, and sells nothing. Any other entry of its orders came before
    /// the seal, even if that is in the same step.
    private static func mayFollowSeal(_ entry: Entry) -> Bool {
        switch entry {
        case .orderReserved, .orderPaid, .orderCancelled, .orderExpired, .orderWithdrawn: false
        default: true
        }
    }

    /// Nil in a load test.
    private mutating func content(of claim: Claim, _ log: any TappedLog) -> RecentEvent.Content? {
        if lastRain?.key != claim.pool {
            lastRain = log.subject(claim.pool).map {
                (claim.pool, $0.name.description, LoadTestID.matches($0.name), $0.isOwed)
            }
        }
        guard let (_, rain, isLoadTest, isOwed) = lastRain else { return .stored }
        if isLoadTest { return nil }
        return .win(
            rain: rain, user: claim.userText?.description ?? String(claim.user),
            packet: UInt32(claim.packet), isOwed: isOwed, fen: claim.amountFen)
    }

    private func event(of record: DomainRecord, _ header: EntryHeader) -> RecentEvent? {
        guard let rows, let projection = Projection.of(record.domain) else { return nil }
        defer { rows.removeAll() }
        guard let output = projection.write(record, header, rows), let type = output.event?.type,
            types.has(EventTypes.number(of: type))
        else { return nil }
        return maker.event(of: output, header).map { Self.recent(type, header, $0) }
    }

    private static func recent(_ type: EventType, _ header: EntryHeader, _ row: EventRow?)
        -> RecentEvent
    {
        RecentEvent(
            sequence: header.sequence, timeMs: header.timeMs, type: EventTypes.number(of: type),
            content: row.map { .row(subject: $0.subject.description, data: $0.data) } ?? .stored)
    }

    /// The order's refunds that follow a refund in its step. The order in memory has them already.
    private mutating func takeLaterRefunds(of entry: Entry, in step: UnsafeRawBufferPointer) -> Fen
    {
        guard case .orderRefunded(let refund) = entry, refund.settles == nil, refund.archived == nil
        else { return 0 }
        var later = laterRefunds.take() ?? Self.refunds(in: step)
        defer { laterRefunds = later }
        later[refund.order, default: 0] -= refund.amountFen
        return later[refund.order] ?? 0
    }

    private static func refunds(in step: UnsafeRawBufferPointer) -> [OrderID: Fen] {
        var (sums, offset) = ([OrderID: Fen](), 0)
        while let frame = try? JournalFrame.parse(step, at: offset) {
            offset += frame.length
            guard frame.kind == .orderRefunded || frame.kind == .statedRefunded,
                case .orderRefunded(let refund)? = try? frame.entry(), refund.archived == nil
            else { continue }
            sums[refund.order, default: 0] += refund.amountFen
        }
        return sums
    }
}
