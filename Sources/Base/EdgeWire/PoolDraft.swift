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

    /// Copies the options that need no decision into a definition.
    public func addOptions(to definition: inout PoolDefinition) {
        (definition.funder, definition.tiers) = (funder, tiers)
        (definition.eligibility, definition.draw) = (eligibility, draw)
        definition.group = groupName.isEmpty ? nil : GroupLink(name: groupName)
        if hasAllRegions { definition.regionRule = .required }
    }

    /// Why the draft cannot be a pool; nil where it can.
    public var refusal: String? {
        guard Self.isID(name) else {
            return "the id \(QuantityError.quoted(name.description)) must be \(Self.nameRule)"
        }
        guard units >= 1, units <= Limits.unitsPerPool else {
            return "\(countKeyword) must be between 1 and \(Limits.unitsPerPool), not \(units)"
        }
        let mostPerUser = kind == .stock ? Limits.perUser : Limits.packetsPerUser
        guard terms.limit >= 1, terms.limit <= mostPerUser else {
            return "LIMIT must be between 1 and \(mostPerUser), not \(terms.limit)"
        }
        guard Int64(slices) <= min(units, Int64(Limits.slices)) else {
            return "SLICES \(slices) must not exceed \(countKeyword) \(units) or \(Limits.slices)"
        }
        return timesRefusal ?? eligibilityRefusal ?? regionsRefusal ?? groupRefusal ?? draw?
            .problem(units: units, durability: durability)
            ?? (kind == .stock ? stockRefusal : rainRefusal)
    }

    private static let nameRule = "1-64 of A-Z a-z 0-9 . _ : -"
    private var countKeyword: String { kind == .stock ? "UNITS" : "COUNT" }

    /// The message for a region's name that breaks the rule for names.
    public static func badRegion(_ name: String) -> String {
        "the region name \(QuantityError.quoted(name)) must be \(nameRule)"
    }

    /// The pool's home checks relative times, once it has resolved them.
    private var timesRefusal: String? {
        guard !terms.hasRelativeTime else { return nil }
        guard terms.opensMs >= 0, terms.closesMs >= 0 else {
            return "OPENS and CLOSES must not be negative"
        }
        guard terms.closesMs == 0 || terms.closesMs > terms.opensMs else {
            return "CLOSES must be later than OPENS, but \(Timestamps.text(terms.closesMs)) is not "
                + "after \(Timestamps.text(terms.opensMs))"
        }
        return nil
    }

    private var eligibilityRefusal: String? {
        let (tag, room) = (eligibility.tag, eligibility.room)
        for (option, tag) in [("REQUIRE", tag), ("EXCLUDE", eligibility.excludedTag)]
        where !Eligibility.isTag(tag) {
            return "\(option) takes one tag of 1-64 bytes of UTF-8 without spaces or commas, "
                + "not \(QuantityError.quoted(tag))"
        }
        guard tag.isEmpty || tag != eligibility.excludedTag else {
            return
                "REQUIRE and EXCLUDE both name \(QuantityError.quoted(tag)), so no user could win"
        }
        guard room.isEmpty || Text64(room.utf8).map(Self.isID) == true else {
            return "ROOM \(QuantityError.quoted(room)) must be \(Self.nameRule)"
        }
        return nil
    }

    private var groupRefusal: String? {
        guard !groupName.isEmpty else { return nil }
        guard Text64(groupName.utf8).map(Self.isID) == true else {
            return "GROUP \(QuantityError.quoted(groupName)) must be \(Self.nameRule)"
        }
        if let region = HomeRegion(inID: name.bytes), region != HomeRegion(inID: groupName.utf8) {
            return "\(name) lives in \(region), so its GROUP needs a name that ends in @\(region)"
        }
        return durability == .memory
            ? "a pool with GROUP needs DURABILITY journal or replicated" : nil
    }

    /// `MIN` and `MAX` apply to the packets that are not prizes.
    private var tiersRefusal: String? {
        if let problem = tiers.problem(packets: units, totalFen: amountFen) { return problem }
        var rest = self
        (rest.tiers, rest.units, rest.amountFen) = (
            [], units - tiers.prizeCount, amountFen - tiers.prizeFen
        )
        return rest.units == 0 ? nil : rest.rainRefusal.map { "apart from TIERS, " + $0 }
    }

    private var regionsRefusal: String? {
        guard Self.isName(name) || (slices <= 1 && regions.isEmpty && !hasAllRegions) else {
            return
                "\(name) has a region in its id, so it has one slice; leave out SLICES and REGIONS"
        }
        guard regions.count <= Limits.regions else {
            return "REGIONS names \(regions.count) regions; the limit is \(Limits.regions)"
        }
        guard slices == 0 || Int(slices) >= regions.count else {
            return "SLICES must be at least the count of REGIONS, \(regions.count), not \(slices)"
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

    private var rainRefusal: String? {
        guard funder == nil || durability ?? .journal == .journal else {
            return "a rain with FROM needs DURABILITY journal"
        }
        guard kind != .luck || units <= Limits.luckPackets else {
            return "a luck rain holds at most \(Limits.luckPackets) packets, not \(units); "
                + "use KIND spread"
        }
        let leastFen: Fen = tiers.hasNamedPrizes && funder == nil ? 0 : 1
        guard amountFen >= leastFen, amountFen <= Limits.amountFen else {
            return
                "AMOUNT must be between \(leastFen) and \(Limits.amountFen) fen, not \(amountFen)"
        }
        guard minFen >= 1 else { return "MIN must be at least 1 fen, not \(minFen)" }
        guard tiers.isEmpty else { return tiersRefusal }
        guard minFen <= amountFen / units else {
            return "AMOUNT of \(amountFen) fen is too small for \(units) packets: AMOUNT / COUNT "
                + "must be at least \(minFen) fen"
        }
        guard maxFen == 0 || maxFen >= minFen else {
            return "MAX of \(maxFen) fen is below MIN of \(minFen) fen"
        }
        let mean = amountFen / units + (amountFen % units == 0 ? 0 : 1)
        guard maxFen == 0 || maxFen >= mean else {
            return "MAX must be at least AMOUNT / COUNT, \(mean) fen, not \(maxFen)"
        }
        return nil
    }

    private var stockRefusal: String? {
        let mostFen = Limits.amountFen / max(units, Int64(Limits.unitsPerOrder))
        guard amountFen >= 0, amountFen <= mostFen else {
            return "PRICE must be between 0 and \(mostFen) fen for \(units) units, not \(amountFen)"
        }
        guard holdMs >= 1_000, holdMs <= Limits.holdMs else {
            return "HOLD must be between 1 and \(Limits.holdMs / 1_000) seconds, "
                + "not \(holdMs / 1_000)"
        }
        guard durability != .memory else { return "a SKU needs DURABILITY journal or replicated" }
        guard seed == nil || draw != nil else { return "a SKU's SEED needs DRAW" }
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
