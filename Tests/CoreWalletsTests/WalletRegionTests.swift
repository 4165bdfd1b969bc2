import EdgeCluster
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Procedures
import RoomTypes
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("Names that carry a region")
struct WalletRegionTests {
    private let east: HomeRegion
    private let core = DomainCore(shards: 32)

    init() throws {
        east = try #require(HomeRegion("east".utf8))
        core.step { $0.regions = ClusterRegions(names: ["east", "west"], ofNode: [0]) }
    }

    private func fund(_ wallet: String, _ fen: Fen) throws {
        _ = try core.settled("wallet.transfer external:bank \(wallet) \(fen) \(wallet)")
    }

    private func grab(_ rain: Text64, user: UserID, in region: Text64) -> Request {
        var request = DomainCore.request(.grab, .rain, rain, user: user)
        request.walletRegion = RegionKey.of(region)
        return request
    }

    // MARK: Names

    @Test("the groups of regions never change, and common names have different ones")
    func groups() {
        let names = "a b c hangzhou beijing shanghai shenzhen guangzhou chengdu hongkong singapore"
        let firsts = names.split(separator: " ").map {
            ShardGroup(region: $0.utf8).shard(for: 0, of: 128)
        }
        #expect(firsts == [16, 24, 32, 96, 8, 40, 48, 80, 56, 88, 120])
        #expect(Set(firsts).count == firsts.count)
    }

    @Test("pools, rooms and wallets use their region's shards", arguments: [1, 16, 64, 256])
    func placement(shards: Int) throws {
        var used = Array(repeating: Set<Int>(), count: 4)
        for number in 0..<300 {
            let id = String(repeating: "x", count: number % 20) + "\(number)@east"
            let found = [
                Placement(shards: shards, cores: 1).home(of: .of(.stock, Text64(id))),
                try #require(RoomID(id.utf8)).shard(of: shards),
                try #require(WalletName("user@east:\(number)")).shard(of: shards),
                WalletName(escrowOf: Text64(id)).shard(of: shards),
            ]
            for kind in found.indices { used[kind].insert(Int(found[kind])) }
        }
        #expect(used.allSatisfy { $0.sorted() == east.group.shards(of: shards) })
    }

    @Test("a pool without a region keeps its key")
    func plainKeys() throws {
        for count in 0...64 {
            let name = try #require(
                Text64(String(repeating: "Aa0.-:_zQ", count: 8).utf8.prefix(count)))
            #expect(
                PoolKey.of(.stock, name).rawValue == Hash64.text(name, salt: 0x706f_6f6c_0000_0001))
        }
    }

    @Test("a wallet's region comes before the colon, and its id keeps its meaning")
    func walletNames() throws {
        let mail = try #require(WalletName("user:ann@east:1"))
        #expect(mail.region == nil)
        #expect(mail.at(east)?.description == "user@east:ann@east:1")
        #expect(WalletName("user@east:ann@east:1")?.at(nil) == mail)
        #expect(WalletName("user@east:007") == WalletName(user: 7).at(east))
        let long = String(repeating: "x", count: 123)
        #expect(WalletName("merchant@east:\(long)")?.description.utf8.count == 137)
        for text in ["user@:1", "user@east:", "user@a@b:1", "escrow@east:r", "user@east:x\(long)"] {
            #expect(WalletName(text) == nil, "\(text)")
        }
    }

    @Test(
        "an id has at most one region, at its end",
        arguments: ["@east", "a@", "a@b@c", "a@b:c", "a@" + String(repeating: "r", count: 25)])
    func badIDs(id: String) { #expect(!PoolDraft.isID(Text64(id))) }

    // MARK: Requests

    @Test("an unknown region moves nothing")
    func rejected() throws {
        try fund("merchant:m", 500)
        #expect(try core.create(.equal, "rain", fen: 100, funder: "merchant:m") == .text("ok"))
        let (region, entries) = ("north", core.journal.count)
        let replies = [
            try core.settled("wallet.transfer merchant:m user@\(region):1 5 r"),
            try core.settled("wallet.hold merchant:m user@\(region):1 5 r ttl 5"),
            try core.settled("gift.top hall@\(region)"),
            try core.create(.stock, Text64("sku@\(region)"), fen: 1),
            try core.create(.equal, "other", fen: 10, funder: "merchant@\(region):m"),
            try core.settled(grab("rain", user: 1, in: Text64(region))),
        ]
        #expect(replies.allSatisfy { $0 == .text("badArgument") })
        #expect(core.journal.count == entries)
    }

    @Test(
        "a grant reaches the regional wallet once, wherever a crash ends the log",
        arguments: [false, true])
    func payout(fromSnapshots: Bool) throws {
        try fund("merchant@west:m", 100)
        _ = try core.create(.equal, "rain@west", fen: 100, funder: "merchant@west:m")
        let (first, request) = (core.journal.count, grab("rain@west", user: 1, in: "east"))
        #expect(try core.settled(request) == .integer(10))
        for entries in first...core.journal.count {
            let next = try core.crashed(after: entries)
            if fromSnapshots { try next.restart(fromSnapshots: true) }
            next.step { $0.regions = ClusterRegions(names: ["east"], ofNode: [0]) }
            _ = try next.settled(DomainCore.request(.grab, .rain, "rain@west", user: 2))
            #expect(try next.settled(request) == .integer(10))
            let wallets = ["user@east:1", "user:1", "user@east:2", "user:2", "escrow:rain@west"]
            #expect(try wallets.map { try next.money($0)[0] } == [10, 0, 0, 10, 80])
        }
    }

    @Test("an order is paid from the regional wallet, and refunded into it")
    func order() throws {
        try fund("user@east:1", 100)
        try fund("user:1", 100)
        _ = try core.create(.stock, "sku", fen: 30)
        var request = try core.order(of: 1, then: .orderPay)
        request.walletRegion = east.key
        let shop = try #require(WalletName("merchant@west:shop"))
        #expect(try core.settled(request, .text("p")) == .text("badArgument"))
        #expect(try core.settled(request, .walletPayment("p", to: shop)) == .text("paid"))
        request.walletRegion = 0
        #expect(try core.settled(request, .walletPayment("p", to: shop)) == .text("repeat"))
        (request.operation, request.amountFen, request.requestHash) = (.orderRefund, 10, 9)
        #expect(try core.settled(request, .text("r")) == .text("refunded"))
        let wallets = ["user@east:1", "user:1", "merchant@west:shop"]
        #expect(try wallets.map { try core.money($0)[0] } == [80, 100, 20])
    }

    @Test("records that wait for a dead region do not stop transfers within the region")
    func fullOutbox() throws {
        // Shard 0 is in the east. It sends each change of the catalogue to the 31 others.
        let bank = try #require(
            (0..<99).compactMap { WalletName("external@east:\(LoadTestID.prefix)\($0)") }
                .first { $0.shard(of: 32) == 0 })
        let set = WalletCommand.giftSet.declared
        let given = try CommandArguments(set.spec, named: ["gift": [0x61], "price": [0x31]])
        let (request, payload) = try set.request(given, .unassigned)
        core.step { for _ in 0...(65_536 / 31) { $0.append(request, command: payload) } }
        let words = "wallet.transfer \(bank)"
        #expect(try core.ask("\(words) user@west:1 1 far") == .text("tryAgain"))
        #expect(try core.ask("\(words) user@east:1 1 near").parts.first == .text("transferred"))
    }
}
