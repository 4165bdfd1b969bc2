import EdgeCluster
import EdgeCore
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Testing

@testable import CoreTestSupport

/// A home that died has left a creation on its disk that nobody was told of, and the pool that was
/// made after that is another one.
@Suite("A name with two definitions")
struct DefinitionTests {
    private static func asks(_ family: PoolFamily, slices: UInt32) -> Ask {
        family == .rain
            ? .rain("a", fen: 100_000, count: 1_000, slices: slices)
            : .stock("a", units: 1_000, slices: slices)
    }

    /// A node with a pool of so many slices, and 100 winners.
    private static func node(_ family: PoolFamily, slices: UInt32) -> TestNode {
        let node = TestNode()
        node.send(asks(family, slices: slices))
        node.send(
            (1...100 as ClosedRange<UInt64>).map {
                family == .rain ? .grab("a", $0) : .reserve("a", $0)
            })
        return node
    }

    private static func held(
        _ core: borrowing EdgeNode, _ family: PoolFamily, slice: UInt32
    ) -> Int? {
        let key = PoolKey.of(family, "a")
        return family == .rain
            ? core.pools.claims(ofSlice: slice, key)?.held
            : core.pools.orders(ofSlice: slice, key)?.held
    }

    @Test(
        "no log makes another one invalid, whichever is read first",
        arguments: [PoolFamily.rain, .stock], [false, true])
    func replay(family: PoolFamily, isHomeFirst: Bool) throws {
        let former = Self.node(family, slices: 3)
        let latter = Self.node(family, slices: 8)
        let home = Placement(shards: 8, cores: 1).home(of: PoolKey.of(family, "a"))
        var node = EdgeNode(NodeConfiguration(shards: 8))
        func replayHome() throws {
            try Self.replay(former.journal, into: &node) { $0 == home }
        }
        if isHomeFirst { try replayHome() }
        try Self.replay(latter.journal, into: &node) { $0 != home }
        if !isHomeFirst { try replayHome() }
        try Self.expectSlices(node, latter, family, except: home)

        var loaded = EdgeNode(NodeConfiguration(shards: 8))
        let shards = (0..<8 as Range<ShardID>).filter { $0 != home }
        for shard in isHomeFirst ? [home] + shards : shards + [home] {
            var snapshot = ByteSink()
            (shard == home ? former : latter).nodes[0].writeSnapshot(shard, into: &snapshot)
            try loaded.loadSnapshot(shard, snapshot.bytes)
        }
        try Self.expectSlices(loaded, latter, family, except: home)
    }

    private static func replay(
        _ journal: [TestNode.Entry], into node: inout EdgeNode, where isWanted: (ShardID) -> Bool
    ) throws {
        for entry in journal {
            try entry.bytes.withUnsafeBytes { bytes in
                let frame = try JournalFrame.parse(bytes)
                guard isWanted(frame.shard) else { return }
                try node.replay(frame.entry(), frame.header)
            }
        }
    }

    private static func expectSlices(
        _ node: borrowing EdgeNode, _ latter: TestNode, _ family: PoolFamily, except home: ShardID
    ) throws {
        let placement = Placement(shards: 8, cores: 1)
        var sum = 0
        for slice in 0..<8 as Range<UInt32>
        where placement.shard(of: PoolKey.of(family, "a"), slice: slice) != home {
            let count = held(node, family, slice: slice)
            #expect(count != nil && count == held(latter.nodes[0], family, slice: slice))
            sum += count ?? 0
        }
        #expect(sum > 30)
    }

    @Test("a pool that its home has lost is not made again: units of it may be elsewhere")
    func lostHome() throws {
        let rain = Ask.rain("a", fen: 1_000, count: 10)
        guard case .definition(let definition, _) = rain.payload else {
            preconditionFailure("a creation without a definition")
        }
        let node = TestNode()
        let control = PoolControl(version: 1, terms: definition.initial)
        node.receive(.announce(definition, control, closed: false), core: 0)
        #expect(node.send(rain).failure == .exists)
        #expect(node.send(.rain("b", fen: 1_000, count: 10)).isOK)
    }
}
