public import EdgeTypes

/// The checked arguments of one `PoolCommand`, from any entrance. Only a creation or a cart allocates.
public struct PoolArguments: Sendable {
    /// The fields that hold a number.
    public enum Number: UInt8, Sendable {
        /// Packets, units, or a fee's basis points.
        case count
        /// The size of a listing's page.
        case page
        case limit, slices
        /// A rain's total, a price, a payment or a refund.
        case fen
        case minFen, maxFen, holdMs
        /// A Unix time, 0, or a `RelativeTime`.
        case opensMs, closesMs
        /// Of a draw.
        case roundMs, rounds
        /// What a buyer really paid.
        case chargedFen
    }

    /// The fields that hold one of a few words.
    public enum Choice: Sendable {
        case kind, durability, state, resolution, maker
        /// A command's only option that is `yes` or `no`.
        case flag

        /// In lower case.
        public var words: [String] {
            switch self {
            case .kind: PoolArguments.kinds.map(\.word)
            case .durability: PoolArguments.durabilities.map(\.word)
            case .state: PoolArguments.states.map(\.word)
            case .resolution: PoolArguments.resolutions.map(\.word)
            case .maker: PoolArguments.makers.map(\.word)
            case .flag: ["yes", "no"]
            }
        }
    }

    public var pool = Text64()
    public var order = OrderID(rawValue: 0)
    public var user = UserName.number(0)
    public var region: UInt32 = 0
    public var requestHash: UInt64 = 0
    public var refundID = Text64()
    public var payment: Text64?
    public var wallet: WalletName?
    public var feeWallet: WalletName?
    public var seed: Bits256?
    public var regions: [RegionShare] = []
    public var hasAllRegions = false
    public var tiers: [Tier] = []
    public var note: OrderNote?
    public var items: [CartItem] = []
    public var amounts: [Fen] = []
    public var otherCart: OrderID?
    public var tags: UserTags?
    /// The options that a replacement is to leave out.
    public var cleared: [PoolOption] = []
    /// The values of the options that are tags or names.
    public var texts: [PoolOption: String] = [:]
    /// The last name of the previous page; empty for the first page.
    public var cursor = Text64()
    private(set) var kind: PoolKind?
    private(set) var durability: Durability?
    private(set) var state: PoolState?
    private(set) var resolution: Resolution?
    public private(set) var maker: PoolMaker?
    private(set) var flag: Bool?
    private var numbers = SIMD16<Int64>()
    /// One bit for each number that was given.
    private var givenNumbers: UInt16 = 0

    public init() {}

    /// Nil if the argument was left out.
    public subscript(field: Number) -> Int64? {
        givenNumbers & (1 << field.rawValue) == 0 ? nil : numbers[Int(field.rawValue)]
    }

    /// The number that an argument of this type has set; nil if there is none.
    func number(for type: PoolArgument.ValueType) -> Int64? {
        switch type {
        case .count(let field, _, _), .fen(let field, _), .seconds(let field): self[field]
        case .opens: self[.opensMs]
        case .closes: self[.closesMs]
        case .slices: self[.slices]
        default: nil
        }
    }

    public mutating func set(_ field: Number, to value: Int64) {
        numbers[Int(field.rawValue)] = value
        givenNumbers |= (1 << field.rawValue)
    }

    /// Sets a field to the value of its word at `index` in `Choice.words`.
    public mutating func choose(_ field: Choice, at index: Int) {
        switch field {
        case .kind: kind = Self.kinds[index].value
        case .durability: durability = Self.durabilities[index].value
        case .state: state = Self.states[index].value
        case .resolution: resolution = Self.resolutions[index].value
        case .maker: maker = Self.makers[index]
        case .flag: flag = index == 0
        }
    }

    /// The listener knows the other makers without being told.
    private static let makers: [PoolMaker] = [.viewer, .shop]
    private static let kinds: [(word: String, value: PoolKind)] = [
        ("spread", .spread), ("luck", .luck), ("equal", .equal),
    ]
    private static let durabilities: [(word: String, value: Durability)] = [
        ("memory", .memory), ("journal", .journal), ("replicated", .replicated),
    ]
    private static let states: [(word: String, value: PoolState)] = [
        ("scheduled", .scheduled), ("open", .open), ("paused", .paused), ("closing", .closing),
        ("closed", .closed),
    ]
    private static let resolutions: [(word: String, value: Resolution)] = [
        ("release", .release), ("return", .retire),
    ]
}

extension Bits256 {
    /// - Parameter hex: exactly 64 hexadecimal digits, the first byte first.
    public init?(hex: String) {
        let digits = hex.utf8.compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
        guard hex.utf8.count == 64, digits.count == 64 else { return nil }
        var words: [UInt64] = [0, 0, 0, 0]
        for index in 0..<32 {
            let byte = (digits[2 * index] << 4) | digits[2 * index + 1]
            words[index / 8] |= UInt64(byte) << (UInt64(index % 8) * 8)
        }
        self.init(words[0], words[1], words[2], words[3])
    }
}
