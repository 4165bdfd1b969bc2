/// What a pool holds, and for a rain how its amounts are computed.
public enum PoolKind: UInt8, Sendable, CaseIterable {
    /// Red packets in pairs of mean + d and mean − d, shuffled by a keyed permutation. It suits
    /// pools of any size.
    case spread = 0
    /// Red packets drawn by the double-mean method, then held in memory and shuffled. It suits
    /// small groups.
    case luck = 1
    /// Red packets of equal amounts (they differ by at most one fen).
    case equal = 2
    /// Units of a SKU, sold through orders.
    case stock = 3

    @inlinable public var family: PoolFamily { self == .stock ? .stock : .rain }
}

/// The namespace of a pool's name. A rain and a SKU may have the same name.
public enum PoolFamily: UInt8, BitwiseCopyable, Sendable {
    case rain = 0
    case stock = 1
}

/// The point at which a pool acknowledges a change.
public enum Durability: UInt8, Sendable, CaseIterable {
    /// Once it is applied in memory. After a crash the slice's units are quarantined, so that they
    /// are not granted again.
    case memory = 0
    /// Once the local journal has synced it with `fdatasync`.
    case journal = 1
    /// Once every replica has applied it. This needs a cluster.
    case replicated = 2
}

/// One region's share of a pool, frozen when the pool is created.
public struct RegionShare: Hashable, Sendable {
    public var name: Text64
    public var weight: UInt32

    public init(name: Text64, weight: UInt32) {
        self.name = name
        self.weight = weight
    }
}

/// The regions of a cluster's nodes.
public struct ClusterRegions: Hashable, Sendable {
    public var names: [Text64]
    /// By node number: the index of the node's region in `names`.
    public var ofNode: [UInt16]
    /// The regional names that ids may carry: the nodes' regions, and the topology file's `homes`.
    public private(set) var homes: [HomeRegion] = []

    public init(names: [Text64], ofNode: [UInt16], homes listed: [HomeRegion] = []) {
        self.names = names
        self.ofNode = ofNode
        for home in names.compactMap({ HomeRegion($0.bytes) }) + listed where !homes.contains(home)
        {
            homes.append(home)
        }
    }
}

/// 256 bits: a pool's secret seed, or the SHA-256 that commits to it (little-endian words).
public struct Bits256: Hashable, Sendable {
    public var words: (UInt64, UInt64, UInt64, UInt64)

    public init(_ a: UInt64, _ b: UInt64, _ c: UInt64, _ d: UInt64) { words = (a, b, c, d) }

    public static let zero = Bits256(0, 0, 0, 0)

    public static func == (a: Bits256, b: Bits256) -> Bool { a.words == b.words }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(words.0)
        hasher.combine(words.1)
        hasher.combine(words.2)
        hasher.combine(words.3)
    }

    /// 64 hexadecimal digits, the first byte first.
    public var hex: String {
        let digits = Array("0123456789abcdef".utf8)
        var text: [UInt8] = []
        for word in [words.0, words.1, words.2, words.3] {
            for byte in 0..<8 {
                let value = UInt8(truncatingIfNeeded: word >> (UInt64(byte) * 8))
                text.append(digits[Int(value >> 4)])
                text.append(digits[Int(value & 15)])
            }
        }
        return String(decoding: text, as: UTF8.self)
    }
}

/// The properties of a pool that never change.
public struct PoolDefinition: Hashable, Sendable {
    public var name: Text64
    public var kind: PoolKind
    /// Packets, or units of stock at creation (refills come on top).
    public var units: Int64
    /// Rains: the total. Stock: the price of one unit.
    public var amountFen: Fen
    /// Rains: the least and most one packet may hold.
    public var minFen: Fen
    public var maxFen: Fen
    /// Stock: how long a reservation holds its units.
    public var holdMs: Int64
    public var slices: UInt32
    /// Empty if the pool does not distinguish regions.
    public var regions: [RegionShare]
    /// True if the creator named no regions, so `regions` are those of the cluster.
    public var hasDefaultRegions: Bool
    public var regionRule = RegionRule.optional
    /// By slice: the index in `regions` of the region that had the slice's shard when the pool was
    /// created. The value is `regions.count` for a slice outside all of them, which serves no user.
    ///
    /// Empty if the cluster does not know the regions. Each region then has a run of consecutive
    /// slices, wherever their shards are.
    public var sliceRegions: [UInt8]
    /// True if each region other than the home's has its treasury in that region, as a branch
    /// (`Holder`). Otherwise all treasuries are on the home shard.
    public var hasBranches: Bool
    public var seed: Bits256
    /// True if the creator chose the seed. Only then does a repeated creation compare seeds.
    public var seedWasGiven: Bool
    /// SHA-256 of the seed's 32 bytes.
    public var commitment: Bits256
    public var durability: Durability
    /// The times and the limit at creation. A repeated creation is compared with these.
    public var initial: PoolTerms
    /// A rain's key for hashing text users. Unlike the rain's seed, it is never revealed. The pools
    /// of a group have the group's key.
    ///
    /// Nil if the seed is the key. That holds for plain SKUs, whose seed stays secret, and for
    /// rains created before protocol 12.
    public var userSecret: Bits256?
    /// The wallet that pays for a rain; nil if the rain's grants move no money.
    public var funder: WalletName?
    /// True if the shard of each slice books its wins. Otherwise the escrow's shard books them all.
    public var hasLocalWins = false
    /// Nil for a pool that was created before protocol 24. Rules read `maker`.
    public var recordedMaker: PoolMaker?
    public var tiers: [Tier] = []
    public var eligibility = Eligibility()
    /// Nil for a pool that is first come, first served.
    public var draw: DrawRule?
    public var group: GroupLink?
    /// Nil if the pool has no layout. Hashes then decide the slices' shards and the users' slices.
    public var layout: SliceLayout?
    /// True if the encoding has an `OptionBlock`. The block
    /// then holds `regionRule` and `recordedMaker` too.
    public var hasOptionBlock = false
    /// True for a rain that its home closes once every packet is granted.
    public var closesWhenSoldOut = false
    /// True for a SKU that was created without `PRICE`, which does not make it free.
    public var isUnpriced = false
    /// True if back ends must give `TAGS`, to which `REQUIRE` and `EXCLUDE` then apply.
    public var needsTags = false
    /// The SKUs of one group and product share their limit. Empty for a pool without a product.
    public var product = ""

    public init(
        name: Text64, kind: PoolKind, units: Int64, amountFen: Fen, minFen: Fen, maxFen: Fen,
        holdMs: Int64, slices: UInt32, regions: [RegionShare], seed: Bits256, seedWasGiven: Bool,
        commitment: Bits256, durability: Durability, initial: PoolTerms,
        hasDefaultRegions: Bool = false, sliceRegions: [UInt8] = [], hasBranches: Bool = false
    ) {
        self.name = name
        self.kind = kind
        self.units = units
        self.amountFen = amountFen
        self.minFen = minFen
        self.maxFen = maxFen
        self.holdMs = holdMs
        self.slices = slices
        self.regions = regions
        self.hasDefaultRegions = hasDefaultRegions
        self.sliceRegions = sliceRegions
        self.hasBranches = hasBranches
        self.seed = seed
        self.seedWasGiven = seedWasGiven
        self.commitment = commitment
        self.durability = durability
        self.initial = initial
    }
}

extension PoolDefinition {
    /// Chooses a slice count by the pool's size: at most four per node, and at least one per
    /// region. A small pool gets one slice, so it is first come, first served to the last unit.
    public static func automaticSlices(units: Int64, draw: DrawRule?, nodes: Int, regions: Int)
        -> UInt32
    {
        let unitsPerSlice: Int64 = 10_000
        let bySize = min(units / unitsPerSlice, draw?.mostSlices(units: units) ?? .max)
        return UInt32(max(1, regions, Int(min(Int64(min(4 * nodes, Limits.slices)), bySize))))
    }

    /// True if the encoding has the options of protocol 19.
    public var needsLiveShop: Bool {
        !tiers.isEmpty || !eligibility.tag.isEmpty || !eligibility.room.isEmpty
    }

    /// True if the encoding has the rules of protocol 20.
    public var needsDraws: Bool { hasRules || !eligibility.excludedTag.isEmpty }

    /// True if the pool has a draw with `DrawRule.keepsEveryEntry`.
    public var keepsEveryEntry: Bool { draw?.keepsEveryEntry == true }

    /// True if a draw, a group or a named prize affects the pool's grants.
    public var hasRules: Bool { draw != nil || group != nil || tiers.hasNamedPrizes }

    /// True if the pool has only one slice, and that slice is on the same shard as its treasury.
    public var liesAtHome: Bool { slices == 1 && group == nil }

    /// The slices that serve users: all except slice 0 of a layout and the slices outside the
    /// pool's regions.
    public var servingSlices: [UInt32] {
        ((layout == nil ? 0 : 1)..<slices).filter {
            sliceRegions.isEmpty || sliceRegions[Int($0)] < regions.count
        }
    }

    /// The region in the pool's name.
    public var homeRegion: HomeRegion? { HomeRegion(inID: name.bytes) }

    /// True if `sliceRegions` is consistent with the layout and the branches. Unless it is empty,
    /// it must have an item for every slice and give every region a slice.
    public var hasSoundSliceRegions: Bool {
        if let layout, layout.sliceCount != slices || sliceRegions.isEmpty != regions.isEmpty {
            return false
        }
        if sliceRegions.isEmpty { return !hasBranches }
        let known = Set(sliceRegions.dropFirst(layout == nil ? 0 : 1))
        return sliceRegions.count == Int(slices) && !regions.isEmpty
            && known.isSuperset(of: regions.indices.map { UInt8(truncatingIfNeeded: $0) })
            && sliceRegions.allSatisfy { $0 <= regions.count }
    }
}

/// The byte that encodes a definition's number of regions and three flags about them in journals,
/// messages and snapshots.
public struct RegionsByte: Sendable {
    public let rawValue: UInt8

    public init(rawValue: UInt8) { self.rawValue = rawValue }

    public init(_ definition: PoolDefinition) {
        precondition(definition.regions.count <= Limits.regions)
        var value = UInt8(definition.regions.count)
        if definition.hasBranches { value |= 0x20 }
        if definition.hasDefaultRegions { value |= 0x40 }
        if !definition.sliceRegions.isEmpty { value |= 0x80 }
        rawValue = value
    }

    public var count: Int { Int(rawValue & 0x1f) }
    public var hasBranches: Bool { rawValue & 0x20 != 0 }
    public var hasDefaultRegions: Bool { rawValue & 0x40 != 0 }
    /// True if `sliceRegions` is encoded after the number of slices.
    public var hasSliceRegions: Bool { rawValue & 0x80 != 0 }
}

/// The terms an operator may alter.
public struct PoolTerms: Hashable, Sendable {
    /// No user can grab or reserve before this time. 0 means that the pool is open from its
    /// creation.
    public var opensMs: UnixMs
    /// No user can grab or reserve from this time on. 0 means that the pool has no closing time.
    public var closesMs: UnixMs
    /// Most packets or units one user may take.
    public var limit: UInt32

    public init(opensMs: UnixMs = 0, closesMs: UnixMs = 0, limit: UInt32 = 1) {
        self.opensMs = opensMs
        self.closesMs = closesMs
        self.limit = limit
    }
}

/// The state of a pool that operators can change. `version` grows by one with each change.
public struct PoolControl: Hashable, Sendable {
    public var version: UInt32
    /// The hold of `offer`, or 0 if there is none. It fills the padding after `version`.
    private var offeredHoldMs: UInt32 = 0
    public var terms: PoolTerms
    public var paused: Bool
    /// True once an operator has closed the pool, or it was closed at `closesMs`. Nothing more is
    /// granted.
    public var closing: Bool
    /// True in the first stage of closing a SKU, while some order is unpaid.
    /// Units still move between the slices, so that a late payment finds them on any slice.
    public var drains: Bool {
        get { saleFlags & 1 != 0 }
        set { saleFlags = (saleFlags & ~1) | (newValue ? 1 : 0) }
    }
    /// True if withdrawals go on during that stage.
    public var givesBack: Bool {
        get { saleFlags & 2 != 0 }
        set { saleFlags = (saleFlags & ~2) | (newValue ? 2 : 0) }
    }
    /// True if a rain is closing because it is sold out. Grabs then go on getting `soldout`.
    public var isSoldOut: Bool {
        get { saleFlags & 4 != 0 }
        set { saleFlags = (saleFlags & ~4) | (newValue ? 4 : 0) }
    }
    /// True once an ALTER has given an unpriced SKU `PRICE 0`, so that wallets can pay its orders.
    public var wasMadeFree: Bool {
        get { saleFlags & 8 != 0 }
        set { saleFlags = (saleFlags & ~8) | (newValue ? 8 : 0) }
    }
    /// These flags share a byte, because a fifth `Bool` would make a control 8 bytes larger.
    private var saleFlags: UInt8 = 0
    /// True while a withdrawal is pending: slices sell nothing, and return the units that are
    /// freed. If withdrawals end meanwhile, it stays true, and late payments buy nothing.
    public var withholds = false
    private var offeredFen: Fen = 0
    /// Changes only in a draw with `DrawRule.keepsEveryEntry`.
    public var drawClock = DrawClock()

    /// True once no more units are allotted, and slices make their final returns.
    @inlinable public var seals: Bool { closing && !drains }

    /// True while units can be withdrawn from a SKU.
    @inlinable public var takesWithdrawals: Bool { !closing || givesBack }

    /// A SKU's price and hold; nil while those of its definition apply. A new value must be valid.
    public var offer: Offer? {
        get { offeredHoldMs == 0 ? nil : Offer(priceFen: offeredFen, holdMs: Int64(offeredHoldMs)) }
        set {
            precondition(newValue?.isValid != false)
            offeredHoldMs = UInt32(newValue?.holdMs ?? 0)
            offeredFen = newValue?.priceFen ?? 0
        }
    }

    public init(version: UInt32, terms: PoolTerms, paused: Bool = false, closing: Bool = false) {
        self.version = version
        self.terms = terms
        self.paused = paused
        self.closing = closing
    }
}

/// Where a pool is in its life, as INFO shows it.
public enum PoolState: UInt8, Sendable {
    /// Before `opensMs`.
    case scheduled = 0
    case open = 1
    case paused = 2
    /// Slices are sealing and returning their units. Unpaid orders keep their holds.
    case closing = 3
    case closed = 4
}

/// A run of units: packets `start ..< start + count`. Stock units have no numbers: `start` is 0.
public struct UnitRange: Hashable, Sendable {
    public var start: Int64
    public var count: Int64

    @inlinable
    public init(start: Int64, count: Int64) {
        self.start = start
        self.count = count
    }
}
