import EdgeMachine
import EdgeTypes
import EdgeWire
import Quantities

/// All that the entrances know of one `PoolOption`.
///
/// RESP, the admin API, OpenAPI, pool files, the command line and the manual take its `argument`.
/// Creations, replacements, INFO and the error for a repeated creation use its `field`.
struct OptionDeclaration: Sendable {
    /// What a replacement may do with the option.
    enum Replacement { case keeps, changes, removes }

    let option: PoolOption
    private(set) var argument: PoolArgument
    let field: DraftField
    let replacement: Replacement

    private init(
        _ option: PoolOption, _ type: PoolArgument.ValueType, _ field: DraftField,
        _ replacement: Replacement = .changes,
        value: String? = nil, help: String, manual: (default: String, help: String)?
    ) {
        (self.option, self.field, self.replacement) = (option, field, replacement)
        // An option without a default is required.
        argument = PoolArgument(
            option.rawValue, type, manual == nil ? .keyword : .option, value: value, help: help,
            manual: manual)
    }

    /// In the order of a creation's syntax.
    static func all(of family: PoolFamily) -> [Self] { family == .rain ? ofRain : ofStock }

    private static let ofRain: [Self] =
        ownOfRain + terms + [slices, durability, regions] + shared + [maker]
    private static let ofStock: [Self] =
        ownOfStock + terms + [slices, stockDurability, regions] + shared + [product, maker]

    private static let ownOfRain: [Self] = [
        Self(
            .amount, .fen(.fen), .number(\.amountFen), value: "fen",
            help: "The total: whole fen, or yuan such as ¥1,000.00 or 1000元.", manual: nil),
        Self(
            .count, PoolArgument.units, .number(\.units), value: "n",
            help: "The number of packets.", manual: nil),
        Self(
            .kind, .choice(.kind), .spelled(\.kindWord, take: { $0.kind = $1.kind ?? $0.kind }),
            help: "spread, luck or equal.",
            manual: ("`spread`", "How the amount is [divided](../guides/Rain.md#kinds-of-rain).")),
        Self(
            .min, .fen(.minFen, least: 1), .number(\.minFen), value: "fen",
            help: "The smallest amount of a packet.", manual: ("1", "The smallest packet.")),
        Self(
            .max, .fen(.maxFen), .numberOrNone(\.maxFen), value: "fen",
            help: "The largest amount of a packet.", manual: ("none", "The largest packet.")),
        Self(
            .seed, .seed, .spelled(\.seedText, take: { $0.seed = $1.seed ?? $0.seed }), .keeps,
            value: "hex",
            help: "64 hexadecimal digits; random by default.",
            manual: (
                "random",
                "64 hexadecimal digits, for tests. Staff cannot give one, and `verify` reports it."
            )),
        Self(
            .from, .wallet, .spelled(\.funderText, take: { $0.funder = $1.wallet ?? $0.funder }),
            .removes, value: "wallet", help: "The wallet that pays for it, such as merchant:7.",
            manual: (
                "none",
                "The wallet that [pays for the rain](../guides/Wallets.md#rains-with-money)."
            )),
        Self(
            .tiers, .tiers,
            .spelled(\.tiersText, take: { if !$1.tiers.isEmpty { $0.tiers = $1.tiers } }),
            .removes, value: "1x202500,100x8800",
            help: "Fixed prizes within the total and the count: 1x202500,100x8800.",
            manual: (
                "none", "Fixed [prizes](../guides/Rain.md#prizes) within the total and the count."
            )),
    ]

    private static let ownOfStock: [Self] = [
        Self(
            .units, .count(.count, 0...Limits.unitsPerPool), .number(\.units), value: "n",
            help: "The number of units. With 0, it is sold out until a refill.", manual: nil),
        Self(
            .price, .fen(.fen), .number(\.amountFen), value: "fen",
            help: "The price of one unit: whole fen, or yuan such as ¥199.00.",
            manual: (
                "0",
                "The price of a unit. Without it, no wallet can pay, and a cart needs `DUE`; "
                    + "a free SKU says 0."
            )),
        Self(
            .hold, .seconds(.holdMs), .number(\.holdMs), value: "seconds",
            help: "How long a reservation holds its units: 15m, or seconds.",
            manual: ("1800", "How long an unpaid order holds its units.")),
    ]

    /// The options that `ALTER` changes.
    static let terms: [Self] = [
        Self(
            .opens, .opens, .numberOrNone(\.terms.opensMs), value: "time",
            help: "When it opens: 2026-12-31T20:00:00+08:00, +5m, Unix milliseconds, or now.",
            manual: ("now", "When the pool opens.")),
        Self(
            .closes, .closes, .numberOrNone(\.terms.closesMs), value: "time",
            help: "When it closes, written like --opens, or never.",
            manual: ("never", "When it closes.")),
        Self(
            .limit, .count(.limit, 1...Int64(Limits.perUser), inAdminAPI: 0...Int64(UInt32.max)),
            .number(\.limitNumber), value: "k",
            help: "Most packets or units that one user may take.",
            manual: ("1", "The most packets or units for one user.")),
    ]

    private static let shared: [Self] = [
        Self(
            .require, .tag(.require), .text(\.eligibility.tag), .removes,
            value: "tag",
            help: "A tag that users need in their token.",
            manual: (
                "none", "A tag that users [need in their token](../guides/Access.md#who-may-win)."
            )),
        Self(
            .room, .name(.room), .text(\.eligibility.room), .removes,
            help: "A room that users must be subscribed to.",
            manual: (
                "none",
                "A room that users [must be subscribed to](../guides/Access.md#who-may-win)."
            )),
        Self(
            .exclude, .tag(.exclude), .text(\.eligibility.excludedTag), .removes, value: "tag",
            help: "A tag that keeps a token out.",
            manual: (
                "none",
                "A tag that [keeps a token out](../guides/Draws.md#keep-risky-accounts-out)."
            )),
        Self(
            .draw, .seconds(.roundMs), .numberOrNone(\.roundMs), .removes, value: "seconds",
            help: "Give the units away by lot, in rounds of this length: 30s, or seconds.",
            manual: ("none", "The length of each round of a [draw](../guides/Draws.md).")),
        Self(
            .rounds, .count(.rounds, 1...DrawRule.mostRounds), .numberOrNone(\.rounds), value: "n",
            help: "The number of rounds of the draw.", manual: ("1", "The rounds of the draw.")),
        Self(
            .group, .name(.group), .text(\.groupName), .removes, value: "name",
            help: "The group whose limits it shares.",
            manual: ("none", "The [group](../guides/Draws.md#groups) whose limits it shares.")),
    ]

    private static let product = Self(
        .product, .name(.product), .text(\.product), .keeps, value: "name",
        help: "The product whose SKUs in the group share their limit.",
        manual: (
            "none",
            "The [product](../guides/FlashSale.md#carts) whose SKUs in the `GROUP` share their "
                + "`LIMIT`."
        ))

    private static let slices = Self(
        .slices, .slices, .numberOrNone(\.slicesNumber), .keeps, value: "n",
        help: "Slices that the pool is split into, or auto.",
        manual: (
            "`auto`", "The number of [slices](../concepts/Architecture.md#slices-and-treasuries)."
        ))

    private static let durability = Self(
        .durability, .choice(.durability),
        .spelled(\.durabilityWord, take: { $0.durability = $1.durability ?? $0.durability }),
        .keeps, help: "memory, journal or replicated.",
        manual: ("the node's", "See [what an acknowledgement means](../concepts/Durability.md)."))

    private static var stockDurability: Self {
        var declaration = durability
        declaration.argument = durability.argument.shown(as: .choice(["journal", "replicated"]))
        return declaration
    }

    private static let regions = Self(
        .regions, .regions, .spelled(\.regionsText, take: { $0.takeRegions(from: $1) }), .keeps,
        value: "a=60,b=40", help: "Shares of regions: a=60,b=40, or all.",
        manual: ("the cluster's", "Each region's share, or `all`."))

    private static let maker = Self(
        .maker, .choice(.maker), .spelled(\.makerWord, take: { $0.maker = $1.maker ?? $0.maker }),
        .keeps,
        help: "For back ends: viewer for a viewer's red packet; shop for a pool of the shop.",
        manual: (
            "the caller",
            "`viewer` for a red packet that you send for a viewer. Our shop gives `shop`."
        ))
}

/// The options that a draft does not store as a plain `Int64` or `String`.
extension PoolDraft {
    fileprivate var limitNumber: Int64 {
        get { Int64(terms.limit) }
        set { terms.limit = UInt32(clamping: newValue) }
    }
    fileprivate var slicesNumber: Int64 {
        get { Int64(slices) }
        set { slices = UInt32(clamping: newValue) }
    }
    fileprivate var roundMs: Int64 {
        get { draw?.roundMs ?? 0 }
        set { draw = newValue == 0 ? nil : DrawRule(roundMs: newValue, rounds: draw?.rounds ?? 1) }
    }
    fileprivate var rounds: Int64 {
        get { draw?.rounds ?? 0 }
        set { draw = DrawRule(roundMs: roundMs, rounds: newValue) }
    }
    fileprivate var kindWord: String {
        get { "\(kind)" }
        set { kind = PoolKind.allCases.first { "\($0)" == newValue } ?? kind }
    }
    fileprivate var durabilityWord: String {
        get { durability.map { "\($0)" } ?? "" }
        set { durability = Durability.allCases.first { "\($0)" == newValue } }
    }
    fileprivate var makerWord: String {
        get { maker?.word ?? "" }
        set { maker = PoolMaker(word: newValue) }
    }
    fileprivate var seedText: String {
        get { seed?.hex ?? "" }
        set { seed = Bits256(hex: newValue) }
    }
    fileprivate var funderText: String {
        get { funder?.description ?? "" }
        set { funder = WalletName(newValue) }
    }
    fileprivate var tiersText: String {
        get { tiers.spelled }
        set { tiers = Tier.list(newValue) ?? [] }
    }
    fileprivate var regionsText: String {
        get {
            hasAllRegions ? "all" : regions.map { "\($0.name)=\($0.weight)" }.joined(separator: ",")
        }
        set {
            hasAllRegions = RegionRule.isAll(newValue)
            let weights = (try? Counts.weights(newValue)) ?? []
            regions = (hasAllRegions ? [] : weights).map {
                RegionShare(name: Text64($0.name), weight: UInt32(clamping: $0.weight))
            }
        }
    }

    fileprivate mutating func takeRegions(from given: PoolArguments) {
        guard given.hasAllRegions || !given.regions.isEmpty else { return }
        (regions, hasAllRegions) = (given.regions, given.hasAllRegions)
    }
}
