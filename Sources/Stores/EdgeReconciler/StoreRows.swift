public import EdgeLedger
import EdgeMemory
public import EdgeTypes
import JSON

// Rows of a store as values, whatever engine holds them.

/// A pool: who it is, its terms, its treasury.
public struct PoolRow: Hashable, Sendable {
    public var key: PoolKey
    public var family: PoolFamily
    public var name: Text64
    /// Its home's creation has been applied; not only a slice's opening, which may come first.
    public var created: Bool
    public var standing: PoolStanding
    public var treasury: TreasuryBooks

    public init(
        key: PoolKey, family: PoolFamily, name: Text64, created: Bool, standing: PoolStanding,
        treasury: TreasuryBooks
    ) {
        self.key = key
        self.family = family
        self.name = name
        self.created = created
        self.standing = standing
        self.treasury = treasury
    }

    /// Derives the withdrawn units of a row that was read from a store.
    ///
    /// - Parameter units: the SKU's `stock.units`, read at the same moment as the row.
    public mutating func noteWithdrawals(leaving units: Int64) {
        if family == .stock, created { treasury.withdrawn = treasury.funded - units }
    }
}

/// A slice of a pool and its books.
public struct SliceRow: Hashable, Sendable {
    public var key: SliceKey
    public var shard: ShardID
    public var books: SliceBooks

    public init(key: SliceKey, shard: ShardID, books: SliceBooks) {
        self.key = key
        self.shard = shard
        self.books = books
    }
}

/// Money that came for an order.
public struct PaymentRow: Hashable, Sendable {
    public enum Outcome: String, Sendable {
        case captured
        /// It came after the order had expired, and bought all the same.
        case late
        /// It bought nothing and is to be given back.
        case refundDue = "refund_due"
        /// It bought nothing, and all of it has been given back.
        case refunded
    }

    /// `EntryID` of the entry.
    public var id: Int64
    public var order: OrderID
    public var payment: Text64
    public var fen: Fen
    public var outcome: Outcome
    public var timeMs: UnixMs
}

/// Money that went back for an order, and units with it.
public struct RefundRow: Hashable, Sendable {
    /// `EntryID` of the entry.
    public var id: Int64
    public var order: OrderID
    public var request: Text64
    public var fen: Fen
    public var restocked: Int64
    public var timeMs: UnixMs
    /// As in `OrderRefunded`.
    public var settles: DuePayment?
}

/// Units of a SKU that went from one state to another, in one entry.
public struct StockMovement: Hashable, Sendable {
    public enum Kind: String, Sendable {
        /// Into the pool: at its creation, and by refills.
        case funded
        case reserved
        case paid
        /// Paid for after it had expired: taken from what is free.
        case paidLate = "paid_late"
        case cancelled
        case expired
        /// Refunded and free again.
        case restocked
        /// Taken out of the pool by an operator.
        case withdrawn
    }

    /// `EntryID` of the entry.
    public var id: Int64
    public var pool: PoolKey
    /// nil: the whole SKU's.
    public var order: OrderID?
    public var kind: Kind
    /// Negative for `withdrawn`, so that it adds up with `funded`; otherwise positive.
    public var units: Int64
    public var timeMs: UnixMs
}

/// The types among `EventType.extras` that a node writes.
public struct ExtraEvents: OptionSet, Sendable {
    public let rawValue: UInt32

    public init(rawValue: UInt32) { self.rawValue = rawValue }

    /// Empty for a type that every node writes.
    private init(type: EventType) {
        rawValue = EventType.extras.firstIndex(of: type).map { UInt32(1) << $0 } ?? 0
    }

    public static let rainClaimed = ExtraEvents(type: .rainClaimed)

    public static let byName: [(name: String, events: ExtraEvents)] = EventType.extras.map {
        ($0.rawValue, ExtraEvents(type: $0))
    }

    /// The types in the set, sorted.
    public var names: [String] { Self.byName.filter { contains($0.events) }.map(\.name).sorted() }

    /// False if events of this type are made only on request, and are not in the set.
    public func admits(_ type: EventType) -> Bool { isSuperset(of: ExtraEvents(type: type)) }
}

/// An event for other systems, made by one entry.
public struct EventRow: Hashable, Sendable {
    /// `EntryID` of the entry: no entry makes two.
    public var id: Int64
    /// `order.paid` and others.
    public var type: String
    /// The order's id or the pool's name.
    public var subject: Text64
    public var timeMs: UnixMs
    /// A JSON object.
    public var data: String
    /// Nil for `Installation.plainSource`.
    public var source: String?

    public init(
        id: Int64, type: String, subject: Text64, timeMs: UnixMs, data: String,
        source: String? = nil
    ) {
        self.source = source
        self.id = id
        self.type = type
        self.subject = subject
        self.timeMs = timeMs
        self.data = data
    }

    init(_ type: EventType, _ subject: Text64, _ header: EntryHeader, data: String) {
        assert(type.declaration.describes(data), "\(type.rawValue) does not declare \(data)")
        self.init(
            id: header.id, type: type.rawValue, subject: subject, timeMs: header.timeMs, data: data)
    }

    /// As consumers know it: `shard-sequence`.
    public var name: String { Self.name(of: id) }

    /// The `name` of an entry's event.
    public static func name(of id: Int64) -> String {
        withUnsafeTemporaryAllocation(byteCount: 32, alignment: 1) { text in
            let dash = ByteSink.write(decimal: UInt64(EntryID.shard(of: id)), into: text)
            text[dash] = UInt8(ascii: "-")
            let digits = ByteSink.write(
                decimal: EntryID.sequence(of: id),
                into: UnsafeMutableRawBufferPointer(rebasing: text[(dash + 1)...]))
            return String(
                decoding: UnsafeRawBufferPointer(rebasing: text[...(dash + digits)]), as: UTF8.self)
        }
    }
}

extension EventDeclaration {
    /// True if the JSON object has every required field, and only declared fields of their types.
    package func describes(_ data: String) -> Bool {
        Array(data.utf8).withUnsafeBytes { bytes in
            let object = JSONSlice(validating: bytes, maximumDepth: .max, strings: .unchecked)
            guard let found = object?.distinctFields(limit: fields.count) else { return false }
            var rest = fields
            for (key, value) in found {
                guard let index = rest.firstIndex(where: { $0.name == key }) else { return false }
                switch rest.remove(at: index).kind {
                case .text: if value.text == nil { return false }
                case .integer: if value.number == nil { return false }
                case .flag: if value.boolean == nil { return false }
                case .json: break
                }
            }
            return !rest.contains(where: \.isRequired)
        }
    }
}

/// What a batch that a store has committed has made of its rows.
public struct StoreChanges: Sendable {
    /// How far each shard of the batch went.
    public var ranges: [ShardRange] = []
    public var pools: [PoolRow] = []
    public var slices: [SliceRow] = []
    /// Orders that are new or have changed, as they are now.
    public var orders: [OrderRecord] = []
    /// In order within each shard.
    public var events: [EventRow] = []

    public init() {}

    /// Of the same store, and of other shards.
    public mutating func add(_ other: StoreChanges) {
        ranges += other.ranges
        pools += other.pools
        slices += other.slices
        orders += other.orders
        events += other.events
    }
}
