public import EdgeTypes
import Quantities

/// A pool as an operator asks for it, before its seed is drawn.
public struct PoolDraft: Hashable, Sendable {
    public var name: Text64
    public var kind: PoolKind
    public var units: Int64
    /// Rains: the total. Stock: the price of one unit.
    public var amountFen: Fen
    public var minFen: Fen
    /// 0: no bound of its own.
    public var maxFen: Fen = 0
    public var holdMs: Int64 = 0
    /// 0: as many as suit its size.
    public var slices: UInt32 = 0
    public var regions: [RegionShare] = []
    /// True for `REGIONS all`. The pool's home fills in `regions`.
    public var hasAllRegions = false
    public var seed: Bits256?
    /// nil: the node's default.
    public var durability: Durability?
    public var terms = PoolTerms()
    public var funder: WalletName?
    public var tiers: [Tier] = []
    public var eligibility = Eligibility()
    public var draw: DrawRule?
    /// Empty for a pool without a group.
    public var groupName = ""
    /// Empty for a pool without a product.
    public var product = ""
    /// The listener that takes the creation fills it in, unless the caller has named one.
    public var maker: PoolMaker?
    /// True if the creation of a SKU gives no price.
    public var isUnpriced = false

    public static let defaultHoldMs: Int64 = 1_800_000

    public init(rain name: Text64, kind: PoolKind = .spread, amountFen: Fen, packets: Int64) {
        self.name = name
        self.kind = kind
        self.units = packets
        self.amountFen = amountFen
        minFen = 1
    }

    public init(stock name: Text64, units: Int64, priceFen: Fen = 0) {
        self.name = name
        kind = .stock
        self.units = units
        amountFen = priceFen
        minFen = 0
        holdMs = Self.defaultHoldMs
    }

    public init(emptyOf kind: PoolKind, name: Text64) {
        self =
            kind == .stock
            ? Self(stock: name, units: 0) : Self(rain: name, kind: kind, amountFen: 0, packets: 0)
    }

    /// The creation that would make this pool again, with a new seed and automatic slices.
    public init(_ pool: PoolDefinition) {
        self.init(emptyOf: pool.kind, name: pool.name)
        (units, amountFen, terms) = (pool.units, pool.amountFen, pool.initial)
        (minFen, maxFen, holdMs) = (pool.minFen, pool.maxFen, pool.holdMs)
        (funder, tiers, eligibility) = (pool.funder, pool.tiers, pool.eligibility)
        (durability, maker, groupName) = (pool.durability, pool.maker, pool.group?.name ?? "")
        product = pool.product
        draw = pool.draw.map { DrawRule(roundMs: $0.roundMs, rounds: $0.rounds) }
        // The regions of a group or of the cluster were not asked for.
        guard pool.group == nil else { return }
        (hasAllRegions, regions) = (pool.hasAllRegions, pool.hasDefaultRegions ? [] : pool.regions)
    }

    /// Copies the options that need no decision into a definition.
    public func addOptions(to definition: inout PoolDefinition) {
        (definition.funder, definition.tiers) = (funder, tiers)
        (definition.eligibility, definition.draw) = (eligibility, draw)
        definition.group = groupName.isEmpty ? nil : GroupLink(name: groupName)
        definition.product = product
        (definition.recordedMaker, definition.isUnpriced) = (maker, isUnpriced)
        if hasAllRegions { definition.regionRule = .required }
    }

    /// The text of `problem`.
    public var refusal: String? { problem?.text }

    /// Why the draft cannot be a pool; nil where it can.
    public var problem: PoolProblem? {
        guard Self.isID(name) else {
            return PoolProblem(
                .id, .malformed,
                "the id \(QuantityError.quoted(name.description)) must be \(Self.nameRule)")
        }
        // A SKU may get all its units from refills, but a draw needs one for each round.
        let leastUnits: Int64 = kind == .stock && draw == nil ? 0 : 1
        guard units >= leastUnits, units <= Limits.unitsPerPool else {
            return Self.outOfRange(
                kind == .stock ? .units : .count, units, leastUnits, Limits.unitsPerPool)
        }
        let mostPerUser = kind == .stock ? Limits.perUser : Limits.packetsPerUser
        guard terms.limit >= 1, terms.limit <= mostPerUser else {
            return Self.outOfRange(.limit, Int64(terms.limit), 1, Int64(mostPerUser))
        }
        let mostSlices = min(units == 0 ? .max : units, Int64(Limits.slices))
        guard Int64(slices) <= mostSlices else {
            return PoolProblem(
                .slices, .outOfRange, least: 1, most: mostSlices,
                "SLICES \(slices) must not exceed \(countKeyword) \(units) or \(Limits.slices)")
        }
        if let problem = staffProblem ?? timesProblem ?? eligibilityProblem { return problem }
        if let problem = regionsProblem ?? groupProblem ?? productProblem { return problem }
        if let problem = draw?.problem(units: units, durability: durability) { return problem }
        return kind == .stock ? stockProblem : rainProblem
    }

    private static let nameRule = "1-64 of A-Z a-z 0-9 . _ : -"
    private var countKeyword: String { kind == .stock ? "UNITS" : "COUNT" }

    /// - Parameter unit: follows the bounds in the text.
    private static func outOfRange(
        _ option: PoolOption, _ value: Int64, _ least: Int64, _ most: Int64, unit: String = ""
    ) -> PoolProblem {
        PoolProblem(
            option, .outOfRange, least: least, most: most,
            "\(option.keyword) must be between \(least) and \(most)\(unit), not \(value)"
        )
    }

    /// The message for a region's name that breaks the rule for names.
    public static func badRegion(_ name: String) -> String {
        "the region name \(QuantityError.quoted(name)) must be \(nameRule)"
    }

    /// A seed tells where the prizes are, and a load test's pool has no events.
    private var staffProblem: PoolProblem? {
        guard maker == .staff else { return nil }
        guard seed == nil else {
            return PoolProblem(
                .seed, .notAllowed, "staff cannot choose a rain's seed; leave it out")
        }
        guard LoadTestID.matches(name) else { return nil }
        return PoolProblem(
            .id, .notAllowed,
            "ids that begin with \(LoadTestID.prefix) are for load tests; choose another")
    }

    /// The pool's home checks relative times, once it has resolved them.
    private var timesProblem: PoolProblem? {
        guard !terms.hasRelativeTime else { return nil }
        guard terms.opensMs >= 0, terms.closesMs >= 0 else {
            return PoolProblem(
                terms.opensMs < 0 ? .opens : .closes, .malformed,
                "OPENS and CLOSES must not be negative")
        }
        guard terms.closesMs == 0 || terms.closesMs > terms.opensMs else {
            return PoolProblem(
                .closes, .beforeOpening,
                "CLOSES must be later than OPENS, but \(Timestamps.text(terms.closesMs)) is not "
                    + "after \(Timestamps.text(terms.opensMs))")
        }
        return nil
    }

    private var eligibilityProblem: PoolProblem? {
        let (tag, room) = (eligibility.tag, eligibility.room)
        for (option, tag) in [(PoolOption.require, tag), (.exclude, eligibility.excludedTag)]
        where !Eligibility.isTag(tag) {
            return PoolProblem(
                option, .malformed,
                "\(option.keyword) takes one tag of 1-64 bytes of UTF-8 without "
                    + "spaces or commas, not \(QuantityError.quoted(tag))")
        }
        guard tag.isEmpty || tag != eligibility.excludedTag else {
            return PoolProblem(
                .exclude, .conflict,
                "REQUIRE and EXCLUDE both name \(QuantityError.quoted(tag)), so no user could win")
        }
        guard room.isEmpty || Text64(room.utf8).map(Self.isID) == true else {
            return PoolProblem(
                .room, .malformed, "ROOM \(QuantityError.quoted(room)) must be \(Self.nameRule)")
        }
        return nil
    }

    private var groupProblem: PoolProblem? {
        guard !groupName.isEmpty else { return nil }
        guard Text64(groupName.utf8).map(Self.isID) == true else {
            return PoolProblem(
                .group, .malformed,
                "GROUP \(QuantityError.quoted(groupName)) must be \(Self.nameRule)")
        }
        if let region = HomeRegion(inID: name.bytes), region != HomeRegion(inID: groupName.utf8) {
            return PoolProblem(
                .group, .conflict,
                "\(name) lives in \(region), so its GROUP needs a name that ends in @\(region)")
        }
        guard durability == .memory else { return nil }
        return PoolProblem(
            .durability, .conflict, "a pool with GROUP needs DURABILITY journal or replicated")
    }

    private var productProblem: PoolProblem? {
        guard !product.isEmpty else { return nil }
        guard Text64(product.utf8).map(Self.isID) == true else {
            return PoolProblem(
                .product, .malformed,
                "PRODUCT \(QuantityError.quoted(product)) must be \(Self.nameRule)")
        }
        guard groupName.isEmpty else { return nil }
        return PoolProblem(.group, .required, "PRODUCT needs a GROUP, which counts its LIMIT")
    }

    private var regionsProblem: PoolProblem? {
        guard Self.isName(name) || (slices <= 1 && regions.isEmpty && !hasAllRegions) else {
            return PoolProblem(
                slices > 1 ? .slices : .regions, .conflict,
                "\(name) has a region in its id, so it has one slice; leave out SLICES and REGIONS")
        }
        guard slices == 0 || Int(slices) >= regions.count || regions.count > Limits.regions else {
            return PoolProblem(
                .slices, .conflict,
                "SLICES must be at least the count of REGIONS, \(regions.count), not \(slices)")
        }
        return regionListRefusal.map { PoolProblem(.regions, .malformed, $0) }
    }

    private var regionListRefusal: String? {
        guard regions.count <= Limits.regions else {
            return "REGIONS names \(regions.count) regions; the limit is \(Limits.regions)"
        }
        for (index, region) in regions.enumerated() {
            guard Self.isName(region.name) else { return Self.badRegion(region.name.description) }
            guard region.weight >= 1, region.weight <= 1_000_000 else {
                return "the weight of region \(region.name) must be between 1 and 1000000, "
                    + "not \(region.weight)"
            }
            guard !regions[..<index].contains(where: { $0.name == region.name }) else {
                return "region \(region.name) is named twice"
            }
        }
        return nil
    }

    private var rainProblem: PoolProblem? {
        guard funder == nil || durability ?? .journal == .journal else {
            return PoolProblem(.durability, .conflict, "a rain with FROM needs DURABILITY journal")
        }
        guard kind != .luck || units <= Limits.luckPackets else {
            return PoolProblem(
                .kind, .conflict,
                "a luck rain holds at most \(Limits.luckPackets) packets, not \(units); "
                    + "use KIND spread")
        }
        let leastFen: Fen = tiers.hasNamedPrizes && funder == nil ? 0 : 1
        guard amountFen >= leastFen, amountFen <= Limits.amountFen else {
            return Self.outOfRange(.amount, amountFen, leastFen, Limits.amountFen, unit: " fen")
        }
        guard minFen >= 1 else {
            return PoolProblem(
                .min, .outOfRange, least: 1, "MIN must be at least 1 fen, not \(minFen)")
        }
        guard !tiers.isEmpty else { return packetsProblem }
        if let problem = tiers.problem(packets: units, totalFen: amountFen) { return problem }
        guard var problem = packetsProblem else { return nil }
        problem.text = "apart from TIERS, " + problem.text
        return problem
    }

    /// `MIN` and `MAX` apply to the packets that are not prizes.
    private var packetsProblem: PoolProblem? {
        let (count, fen) = (units - tiers.prizeCount, amountFen - tiers.prizeFen)
        guard count > 0 else { return nil }
        guard minFen <= fen / count else {
            let isPossible = minFen <= Limits.amountFen / count
            return PoolProblem(
                .amount, .tooSmall, least: isPossible ? minFen * count + tiers.prizeFen : nil,
                "AMOUNT of \(fen) fen is too small for \(count) packets: AMOUNT / COUNT "
                    + "must be at least \(minFen) fen")
        }
        let mean = fen / count + (fen % count == 0 ? 0 : 1)
        guard maxFen != 0, maxFen < mean else { return nil }
        return PoolProblem(
            .max, .outOfRange, least: mean,
            maxFen < minFen
                ? "MAX of \(maxFen) fen is below MIN of \(minFen) fen"
                : "MAX must be at least AMOUNT / COUNT, \(mean) fen, not \(maxFen)")
    }

    private var stockProblem: PoolProblem? {
        let mostFen = Limits.amountFen / max(units, Int64(Limits.unitsPerOrder))
        guard amountFen >= 0, amountFen <= mostFen else {
            return Self.outOfRange(.price, amountFen, 0, mostFen, unit: " fen for \(units) units")
        }
        guard holdMs >= 1_000, holdMs <= Limits.holdMs else {
            let most = Limits.holdMs / 1_000
            return Self.outOfRange(.hold, holdMs / 1_000, 1, most, unit: " seconds")
        }
        guard durability != .memory else {
            return PoolProblem(
                .durability, .conflict, "a SKU needs DURABILITY journal or replicated")
        }
        return nil
    }

    /// True for the id of a pool or a room: a name, which may be followed by `@` and a `HomeRegion`.
    public static func isID(_ text: Text64) -> Bool {
        let count = Int(text.count)
        guard let at = (0..<count).first(where: { !isNameByte(text.byte($0)) }) else {
            return count > 0
        }
        let region = (at + 1)..<count
        return at > 0 && text.byte(at) == UInt8(ascii: "@")
            && (1...HomeRegion.mostBytes).contains(region.count)
            && region.allSatisfy { HomeRegion.isNameByte(text.byte($0)) }
    }

    /// Whether a text is a name: 1–64 of `A-Z a-z 0-9 . _ : -`.
    public static func isName(_ text: Text64) -> Bool {
        !text.isEmpty && (0..<Int(text.count)).allSatisfy { isNameByte(text.byte($0)) }
    }

    @inlinable
    public static func isNameByte(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x3a, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f: true
        default: false
        }
    }
}
