import EdgeCluster
import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing
import Wallets

@testable import Pools

@Suite("Layouts")
struct LayoutTests {
    /// Each node leads a row of shards, and has the next three as their backups.
    private static func members(nodes: Int, shards: Int) -> [[UInt16]] {
        (0..<shards).map { shard in
            let node = shard * nodes / shards
            return [UInt16(node), UInt16((node + 1 + shard % 3) % nodes)]
        }
    }

    private static func rain(_ layout: SliceLayout) -> PoolDefinition {
        var rain = PoolDefinition(
            name: "a", kind: .equal, units: 80_000, amountFen: 80_000, minFen: 1, maxFen: 0,
            holdMs: 0,
            slices: layout.sliceCount, regions: [], seed: .zero, seedWasGiven: false,
            commitment: .zero, durability: .journal, initial: PoolTerms())
        rain.layout = layout
        return rain
    }

    @Test("a user's shard is that of the user's wallet")
    func userShard() throws {
        let texts = (1...128).map { String(String(repeating: "ab-c", count: 32).prefix($0)) }
        for id in ["0", "42", "\(UInt64.max)", "张三"] + texts {
            let name = try #require(UserName(id))
            let user = PoolUser(UserID(id) ?? 7, text: name.text)
            #expect(user.shard(of: 16_384) == WalletName(user: name).shard(of: 16_384))
        }
    }

    @Test(
        "each loop has one slice, which serves its part of its node's shards",
        arguments: [1, 4, 16])
    func evenness(loops: Int) {
        let members = Self.members(nodes: 9, shards: 1_024)
        let layout = ClusterLayout(
            members: members, loops: Array(repeating: loops, count: 9), regions: nil)
        let shards = layout.slices.shards.map { Int($0) }
        #expect(Set(shards.map { [Int(members[$0][0]), $0 % loops] }).count == 9 * loops)
        #expect(
            layout.slices.weights.dropFirst().allSatisfy { abs(Int($0) - 1_024 / 9 / loops) <= 1 })
        for shard in members.indices {
            let serving = Int(layout.servingShard(ofUserShard: ShardID(shard), region: 0))
            #expect(members[serving][0] == members[shard][0] && serving % loops == shard % loops)
        }
        for node in UInt16(0)..<9 {
            #expect(
                Set(shards.filter { members[$0][0] == node }.map { members[$0][1] }).count
                    == min(3, loops))
            #expect(abs(shards.count { members[$0][1] == node } - loops) <= 1)
        }
    }

    @Test("a region's users stay in it, on a node that does not depend on the loops")
    func regions() {
        let members = Self.members(nodes: 6, shards: 256)
        let regions = ClusterRegions(names: ["east", "west"], ofNode: [0, 1, 0, 1, 1, 1])
        let nodes = [[1, 1, 1, 1, 1, 1], [4, 2, 8, 3, 1, 5]].map { loops in
            let layout = ClusterLayout(members: members, loops: loops, regions: regions)
            return (0..<256).map {
                members[
                    Int(layout.servingShard(ofUserShard: ShardID($0), region: RegionKey.of("east")))
                ][0]
            }
        }
        #expect(nodes[0] == nodes[1] && Set(nodes[0]) == [0, 2])
        #expect(abs(nodes[0].count { $0 == 0 } - 128) <= 2)
    }

    @Test("the stored form, the tables of regions and the shares of units never change")
    func pinned() {
        let layout = SliceLayout(table: [1, 2, 3, 1, 2, 3, 3, 2], shards: [3, 1, 6])
        #expect(layout.bytes == [3, 3, 0x18, 0x23, 0x56])
        #expect(layout.table(within: [0, 1, 3]) == [1, 1, 3, 1, 1, 3, 3, 3])
        let map = SliceMap(Self.rain(layout), pool: .of(.rain, "a"))
        let shares = map.split(UnitRange(start: 0, count: 80), among: map.parts[0])
        #expect(shares.map(\.count) == [0, 20, 30, 30])
    }

    @Test("the peak layout is stored as two bytes, and is shared when it is read")
    func peakBytes() throws {
        let peak = try #require(SliceLayout.peak(shards: 4_096))
        #expect(peak.storedBytes == [12, 0] && SliceLayout.stored([12, 0]) === peak)
        #expect(SliceLayout.peak(shards: 8_192) == nil && SliceLayout.stored([13, 0]) == nil)
        let entry = Entry.poolCreated(Self.rain(peak), actor: "a")
        let text = JournalCodec.text(of: entry)
        #expect(text.utf8.count < 1_000 && JournalCodec.entry(text: text) == entry)
        #expect(SliceLayout(table: peak.table, shards: peak.shards).storedBytes == peak.bytes)
    }

    @Test("the peak layout serves each user on the user's shard, and outlasts the nodes")
    func peak() throws {
        let regions = ClusterRegions(names: ["east", "west"], ofNode: [0, 1, 1, 0])
        let layouts = [3, 4].map {
            ClusterLayout(
                members: Self.members(nodes: $0, shards: 64), loops: [2, 2, 2, 2], regions: regions)
        }
        let (before, after) = (layouts[0], layouts[1])
        let peak = try #require(before.peak)
        for shard in ShardID(0)..<64 {
            #expect(peak.servingShard(ofUserShard: shard, region: 0) == shard)
        }
        #expect(peak.regions[0].slices == Array(1...22))
        #expect(peak.regions[1].slices == Array(23...64))
        #expect(after.supersedes(before.slices) && !after.supersedes(peak.slices))
        #expect(!after.supersedes(after.slices))
        #expect(!after.supersedes(after.slices.narrowed(to: after.regions[1].slices)))
    }

    @Test("damaged bytes are another layout, or none")
    func damage() {
        let good: [UInt8] = [3, 3, 0x18, 0x23, 0x56]
        for index in good.indices {
            #expect(SliceLayout(bytes: Array(good[..<index])) == nil)
            for value in UInt8.min...UInt8.max {
                var bytes = good
                bytes[index] = value
                #expect(SliceLayout(bytes: bytes)?.bytes ?? bytes == bytes)
            }
        }
    }

    @Test("the largest record of a retired pool fits the store's rows", arguments: [true, false])
    func retiredRecord(hasLayout: Bool) throws {
        let layout = ClusterLayout(
            members: Self.members(nodes: 512, shards: 16_384),
            loops: Array(repeating: 16, count: 512), regions: nil
        ).slices
        #expect(layout.shards.count == SliceLayout.mostSlices)
        var record = RetiredPool(Self.rain(layout), terms: PoolTerms())
        if !hasLayout {
            (record.definition.layout, record.definition.slices) = (nil, RetiredPool.mostRainSlices)
        }
        record.slices = (0..<record.definition.slices).map { RetiredSlice(shard: ShardID($0)) }
        record.requests = Array(
            repeating: .init(hash: 1, value: 2), count: RetiredPool.mostRequests)
        var read: RetiredPool?
        for step in record.steps {
            let text = JournalCodec.text(of: .retirement(.of(.rain, "a"), step))
            #expect(text.utf8.count <= 65_535)
            if case .retirement(_, let stored)? = JournalCodec.entry(text: text) {
                RetiredPool.apply(stored, to: &read)
            }
        }
        #expect(read == record)
    }
}
