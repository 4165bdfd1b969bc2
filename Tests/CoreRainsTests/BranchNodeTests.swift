import EdgeCluster
import EdgeCore
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport

/// Every shard has a core of its own, so that whatever goes to one of them can get lost.
@Suite("Treasuries in their regions")
struct BranchNodeTests {
    private static let shards = 16
    /// The home is in the north.
    private static let sliceRegions: [UInt8] = [0, 1, 2, 1, 0, 1, 2, 1]
    private static let regions = ["north", "south", "west"].map {
        RegionShare(name: $0, weight: 1)
    }
    private static let rain = Ask.rain("a", fen: 90_000, count: 900, slices: 8, regions: regions)
    private static let sku = Ask.stock("s", units: 30, limit: 100, slices: 8, regions: regions)

    private static func node(with creation: Ask) -> TestNode {
        let node = TestNode(cores: shards, shards: shards)
        guard case .definition(var definition, _) = creation.payload else { return node }
        definition.sliceRegions = sliceRegions
        definition.hasBranches = true
        #expect(node.send(.create(definition)).isOK)
        return node
    }

    private static func core(_ creation: Ask, slice: UInt32) -> Int {
        Int(Placement(shards: shards, cores: shards).shard(of: creation.request.pool, slice: slice))
    }

    private static func granted(_ node: TestNode, _ users: Range<UserID>, _ region: Text64)
        -> [Answer]
    {
        node.send(users.map { .grab("a", $0, region: region) }).filter { $0.result == .granted }
    }

    @Test(
        "a region grants its share to the last packet without the home, and calls nothing sold out")
    func withoutHome() {
        let node = Self.node(with: Self.rain)
        node.loses = { $1 == Self.core(Self.rain, slice: 0) }
        #expect(Self.granted(node, 0..<300, "south").count == 300)
        #expect(node.send(.grab("a", 300, region: "south")).failure == .tryAgain)
        node.loses = { _, _ in false }
        #expect(node.send(.grab("a", 300, region: "south")).result == .granted)
    }

    @Test("its share of a refill, and what is cancelled there, a region sells without the home")
    func refilled() {
        let node = Self.node(with: Self.sku)
        #expect(node.send(.refill("s", 60, "more")).isOK)
        #expect(node.send(.info("s", .stock)).integer("available") == 90)
        node.loses = { $1 == Self.core(Self.sku, slice: 0) }
        for user in 1...8 as ClosedRange<UserID> {
            let all = node.send(.reserve("s", user, 30, region: "south"))
            #expect(all.result == .reserved)
            #expect(node.send(.cancel(all.order)).result == .cancelled)
        }
    }

    @Test("a withdrawal and a new price reach every region", arguments: [1, 25, 1_000] as [Int64])
    func corrected(units: Int64) throws {
        let first = Self.node(with: Self.sku)
        let taken = min(units, 29)
        #expect(first.send(.reserve("s", 1, region: "west")).result == .reserved)
        #expect(first.send(.withdraw("s", units, "w")).body == .integer(taken))
        #expect(first.send(.offer("s", "price", price: 7)).isOK)
        #expect(first.send(.refill("s", 3, "more")).isOK)
        let replayed = try TestNode(
            replaying: first.journal, cores: Self.shards, shards: Self.shards, nowMs: first.nowMs)
        for node in [replayed, try first.restartedFromSnapshots(cores: Self.shards), first] {
            let rest = node.send(.reserve("s", 2, 32 - taken, region: "south"))
            #expect(node.send(.order(rest.order)).integer("price") == 7)
            #expect(node.send(.reserve("s", 3, region: "north")).result == .soldOut)
        }
    }

    @Test("one region's crowd gets every packet of all, once", arguments: ["north", "south"])
    func lastPacket(region: String) {
        let node = Self.node(with: Self.rain)
        let won = Self.granted(node, 0..<950, Text64(region))
        #expect(won.map(\.packet).sorted() == Array(0..<900))
        // Also once nobody believes the certificate any more.
        node.advance(toMs: node.nowMs + 5_000)
        for region in Self.regions {
            #expect(node.send(.grab("a", 9_999, region: region.name)).result == .soldOut)
        }
    }

    private static let large = Ask.rain(
        "a", fen: 3_000_000, count: 30_000, slices: 8, regions: regions)

    @Test(
        "a region gets what the others can spare before its own is gone",
        arguments: [["north"], ["south"], ["south", "west"], ["north", "west"]])
    func ahead(crowded: [String]) throws {
        let node = Self.node(with: Self.large)
        // Nothing that is said for the sake of somebody who waits crosses a border.
        node.loses = { frame, _ in
            if case .ask(let asked) = frame {
                return Holder.isBranch(asked.slice) && asked.wanted > 0
            }
            if case .recallBranch(_, _, let wanted) = frame { return wanted > 0 }
            return false
        }
        for first in stride(from: 0 as UserID, to: 28_000, by: 50) {
            let region = Text64(crowded[Int(first / 50) % crowded.count])
            try #require(Self.granted(node, first..<first + 50, region).count == 50, "at \(first)")
            node.advance(toMs: node.nowMs + 10)
        }
    }

    @Test("a region with a dead slice is not emptied over and over for one where nobody waits")
    func aheadAroundTheDead() {
        let node = Self.node(with: Self.large)
        var recalls = 0
        node.loses = { frame, core in
            guard core == Self.core(Self.large, slice: 6) else { return false }
            if case .recall = frame { recalls += 1 }
            return true
        }
        #expect(Self.granted(node, 0..<9_900, "south").count == 9_900)
        node.advance(toMs: node.nowMs + 5_000)
        #expect(recalls == 1)
    }

    @Test("regions that run low together keep what they have")
    func lowTogether() throws {
        let node = Self.node(with: Self.large)
        for first in stride(from: 0 as UserID, to: 29_700, by: 50) {
            let region = Self.regions[Int(first / 50 % 3)].name
            #expect(Self.granted(node, first..<first + 50, region).count == 50)
            node.advance(toMs: node.nowMs + 10)
        }
        #expect(try !node.entries().contains { if case .poolMoved = $0 { true } else { false } })
    }

    @Test("an order gets units of all regions together, and another once it is cancelled")
    func together() {
        let node = Self.node(with: Self.sku)
        #expect(node.send(.reserve("s", 1, 31, region: "south")).result == .soldOut)
        let all = node.send(.reserve("s", 2, 30, region: "west"))
        #expect(all.result == .reserved)
        #expect(node.send(.reserve("s", 3, 1, region: "south")).result == .soldOut)
        #expect(node.send(.cancel(all.order)).result == .cancelled)
        #expect(node.send(.reserve("s", 3, 30, region: "south")).result == .reserved)
    }

    @Test("nothing is sold out while a slice of another region does not answer")
    func silentSlice() {
        let node = Self.node(with: Self.rain)
        node.loses = { $1 == Self.core(Self.rain, slice: 6) }
        let answers = node.send((0..<950).map { .grab("a", $0, region: "south") })
        #expect(answers.allSatisfy { $0.result == .granted || $0.failure == .tryAgain })
    }

    @Test("wherever the journal ends, no packet is lost or granted twice")
    func everyCut() throws {
        let node = Self.node(
            with: .rain("a", fen: 900, count: 30, slices: 8, regions: Self.regions))
        #expect(Self.granted(node, 0..<26, "south").count == 26)
        for end in 1...node.journal.count {
            let restarted = try TestNode(
                replaying: node.journal[..<end], cores: Self.shards, shards: Self.shards,
                nowMs: node.nowMs)
            _ = Self.granted(restarted, 100..<135, "west")
            let packets = try restarted.entries().compactMap { entry -> Int64? in
                guard case .claim(let claim) = entry else { return nil }
                return claim.packet
            }
            #expect(packets.sorted() == Array(0..<30), "after \(end) entries")
        }
    }

    @Test("a pool closes through its regions, from snapshots too, and all the rest comes back")
    func closing() throws {
        let node = Self.node(with: Self.rain)
        #expect(Self.granted(node, 0..<700, "south").count == 700)
        // What the regions give back last is on its way when the snapshots are made.
        node.loses = { frame, _ in
            guard case .returned(let transfer) = frame else { return false }
            return Holder.isBranch(transfer.slice)
        }
        let open = try node.restartedFromSnapshots(cores: 3)
        #expect(open.send(.info("a")).integer("remaining") == 200)
        #expect(open.send(.on(.poolClose, "a")).isOK && node.send(.on(.poolClose, "a")).isOK)
        #expect(node.send(.info("a"))["state"] == .text("closing"))
        for closed in [open, try node.restartedFromSnapshots(cores: 1)] {
            let info = closed.send(.info("a"))
            #expect(info["state"] == .text("closed") && info.integer("returned") == 200)
        }
    }

    @Test(
        "a lease that gets lost just before its pool closes comes back all the same",
        arguments: [false, true])
    func leaseBeforeClosing(toBranch: Bool) {
        let node = Self.node(with: Self.rain)
        node.loses = { frame, _ in
            guard case .allotment(let lease) = frame else { return false }
            return Holder.isBranch(lease.slice) == toBranch
        }
        let won = Self.granted(node, 0..<400, toBranch ? "south" : "north").count
        #expect(node.send(.info("a")).integer("remaining") < 900 - Int64(won))
        node.post([.on(.poolClose, "a")])
        node.loses = { _, _ in false }
        node.advance(toMs: node.nowMs + 1_000)
        let info = node.send(.info("a"))
        #expect(info["state"] == .text("closed") && info.integer("returned") == 900 - Int64(won))
    }

    @Test("what a region gave back and nobody needed is with it again")
    func inVain() {
        let node = Self.node(
            with: .rain("a", fen: 900, count: 30, slices: 8, regions: Self.regions))
        // Too few for a surplus: both give half once somebody waits, and one half is enough.
        #expect(Self.granted(node, 0..<11, "north").count == 11)
        node.loses = { $1 == Self.core(Self.rain, slice: 0) }
        let others =
            Self.granted(node, 1_000..<1_300, "south") + Self.granted(node, 2_000..<2_300, "west")
        #expect(others.count == 15)
    }

    @Test(
        "a region that is cut off holds no refill up, and has its shares once it is back",
        arguments: [0, 30])
    func refillsWhileAway(units: Int64) {
        let node = Self.node(
            with: .stock("s", units: units, limit: 100, slices: 8, regions: Self.regions))
        node.loses = { $1 == Self.core(Self.sku, slice: 1) }
        #expect(node.send(.refill("s", 30, "one")).isOK && node.send(.refill("s", 30, "two")).isOK)
        node.loses = { _, _ in false }
        node.advance(toMs: node.nowMs + 1_000)
        node.loses = { $1 == Self.core(Self.sku, slice: 0) }
        #expect(node.send(.reserve("s", 1, 20 + units / 3, region: "south")).result == .reserved)
    }

    @Test("while a reservation keeps a region from closing, its other units are accounted for")
    func closingInfo() {
        let node = Self.node(with: Self.sku)
        #expect(node.send(.reserve("s", 1, 1, region: "south")).result == .reserved)
        #expect(node.send(.on(.poolClose, "s", .stock)).isOK)
        let info = node.send(.info("s", .stock))
        #expect(info.integer("available") + info.integer("returned") == 29)
    }

    @Test("a slice that is dead does not keep the others of its region open")
    func closesAroundTheDead() throws {
        let node = Self.node(with: Self.sku)
        node.loses = { $1 == Self.core(Self.sku, slice: 7) }
        for ask in [
            .alter("s", "a", limit: 9, family: .stock), .refill("s", 30, "b"),
            .on(.poolClose, "s", .stock),
        ] as [Ask] {
            node.post([ask])
        }
        let closed = try node.entries().compactMap { entry -> UInt32? in
            guard case .sliceControlled(_, let slice, let control) = entry else { return nil }
            return control.closing ? slice : nil
        }
        #expect(closed.sorted() == Array(0..<7))
    }

    @Test("what was gathered for too large an order goes back to its regions with the next one")
    func gathered() {
        let node = Self.node(with: Self.sku)
        #expect(node.send(.reserve("s", 1, 31, region: "north")).result == .soldOut)
        #expect(node.send(.reserve("s", 2, 1, region: "north")).result == .reserved)
        node.loses = { $1 == Self.core(Self.sku, slice: 0) }
        #expect(node.send(.reserve("s", 3, 10, region: "south")).result == .reserved)
    }

    @Test("frames that name a branch which the pool does not have change nothing")
    func strangers() throws {
        let node = Self.node(with: Self.rain)
        let before = node.journal
        guard case .poolCreated(let definition, _) = try node.entries()[0] else {
            preconditionFailure("the first entry")
        }
        let key = Self.rain.request.pool
        for holder in [0, 3, 4, 99].map(Holder.branch(beside:)) {
            let ranges = [UnitRange(start: 0, count: 1)]
            let transfer = UnitTransfer(
                pool: key, slice: holder, number: 1, final: false, ranges: ranges)
            let frames: [ShardMessage] = [
                .open(definition, slice: holder, PoolControl(version: 1, terms: PoolTerms())),
                .allotment(transfer), .returned(transfer), .opened(key, slice: holder),
                .ask(UnitsAsked(pool: key, slice: holder, after: 1, wanted: 1, least: 1)),
                .recallBranch(Recall(pool: key, part: 9, round: 1, after: 0), holder, wanted: -1),
            ]
            for core in 0..<Self.shards { for frame in frames { node.receive(frame, core: core) } }
        }
        #expect(node.journal == before)
    }
}
