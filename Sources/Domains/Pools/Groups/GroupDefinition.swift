import EdgeCluster
import EdgeMachine
import EdgeTypes
import EdgeWire

/// Limits that several pools share, and the slices on which they are counted.
///
/// A group's pools have its slices on the same shards, and send a user to the same one. So a limit
/// over all of them is checked in the step that grants.
public struct GroupDefinition: Hashable, Sendable {
    public var name: Text64
    /// Grows with each group that the same home shard creates.
    public var generation: Int64 = 0

    // `GROUP.SET` changes these. Each is nil if there is no such limit.
    public var wins: Int64?
    public var fen: Fen?
    public var unpaid: Int64?
    /// The zone at whose midnight the counts end; nil if they never do.
    public var zone: String?

    // These never change.
    public var slices: UInt32 = 1
    var regions: [RegionShare] = []
    var hasDefaultRegions = false
    var regionRule = RegionRule.optional
    var sliceRegions: [UInt8] = []
    public internal(set) var layout: SliceLayout?
    /// The pools' `userSecret`, so that all of them give a text user the same number.
    var userSecret = Bits256.zero

    public var key: PoolKey { GroupLink.key(of: name) }

    init(name: Text64) { self.name = name }

    /// A pool with the group's slices, for the rules that pools have about those.
    var template: PoolDefinition {
        var pool = PoolDefinition(
            name: name, kind: .equal, units: 1, amountFen: 1, minFen: 1, maxFen: 0, holdMs: 0,
            slices: slices, regions: regions, seed: .zero, seedWasGiven: false, commitment: .zero,
            durability: .journal, initial: PoolTerms(), hasDefaultRegions: hasDefaultRegions,
            sliceRegions: sliceRegions)
        (pool.layout, pool.regionRule) = (layout, regionRule)
        return pool
    }

    /// True if asking for these slices and regions agrees with the group's.
    ///
    /// - Parameter slices: 0 if none were asked for.
    /// - Parameter all: true for `REGIONS all`.
    func agrees(slices: UInt32, regions wanted: [RegionShare], all: Bool, shards: Int) -> Bool {
        if all, !template.hasAllRegions { return false }
        if regionRule == .ignored, !wanted.isEmpty { return false }
        let isSame =
            slices == self.slices || SlicePlanner.isSame(template, slices: slices, shards: shards)
        return (slices == 0 || isSame) && (wanted.isEmpty || Set(wanted) == Set(regions))
    }

    /// As `REGIONS` takes them; nil if the group has none, or ignores them.
    var spelledRegions: String? {
        if template.hasAllRegions { return "all" }
        return regions.isEmpty || regionRule == .ignored
            ? nil : regions.map { "\($0.name)=\($0.weight)" }.joined(separator: ",")
    }

    /// The error for a request that does not agree with the group's slices.
    var slicesError: String {
        "group '\(name)' has \(layout == nil ? "SLICES \(slices)" : "a LAYOUT") and "
            + (spelledRegions.map { "REGIONS \($0)" } ?? "no REGIONS")
            + ", which cannot differ; leave out SLICES and REGIONS"
    }

    private static let layoutFlag: UInt8 = 2
    private static let regionRuleShift: UInt8 = 2

    func write(to fields: inout FieldWriter) {
        fields.put(name)
        for number in [generation, wins ?? 0, fen ?? 0, unpaid ?? 0, Int64(slices)] {
            fields.put(number)
        }
        fields.put(Text64(zone ?? ""))
        fields.put(byte: UInt8(regions.count))
        for region in regions {
            fields.put(region.name)
            fields.put(Int64(region.weight))
        }
        let flags: UInt8 = (hasDefaultRegions ? 1 : 0) | (layout == nil ? 0 : Self.layoutFlag)
        fields.put(byte: flags | (regionRule.rawValue << Self.regionRuleShift))
        if let layout { fields.put(blob: layout.storedBytes) }
        fields.put(blob: sliceRegions)
        let words = userSecret.words
        for word in [words.0, words.1, words.2, words.3] { fields.put(bits: word) }
    }

    init(reading reader: inout FieldReader) {
        name = reader.text()
        generation = reader.integer(in: 1...(1 << 62))
        let limits = (0..<3).map { _ in reader.integer() }.map { $0 == 0 ? nil : Optional($0) }
        (wins, fen, unpaid) = (limits[0], limits[1], limits[2])
        slices = UInt32(reader.integer(in: 1...Int64(Limits.slices)))
        let text = reader.text()
        zone = text.isEmpty ? nil : text.description
        for _ in 0..<reader.byte() {
            regions.append(
                RegionShare(name: reader.text(), weight: UInt32(reader.integer(in: 1...(1 << 30)))))
        }
        let flags = reader.byte()
        hasDefaultRegions = flags & 1 != 0
        if flags & Self.layoutFlag != 0 { layout = SliceLayout.stored(reader.blob()) }
        if flags & Self.layoutFlag != 0, layout == nil { reader.fail() }
        if let rule = RegionRule(rawValue: flags >> Self.regionRuleShift) {
            regionRule = rule
        } else {
            reader.fail()
        }
        sliceRegions = reader.blob()
        userSecret = Bits256(reader.bits(), reader.bits(), reader.bits(), reader.bits())
        if regions.count > Limits.regions || !template.hasSoundSliceRegions { reader.fail() }
    }
}
