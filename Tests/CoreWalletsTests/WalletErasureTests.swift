import Cashier
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("Erasing a user from the shards")
struct WalletErasureTests {
    private static let pseudonym = Erasure.pseudonym { 10 }

    private func erase(_ core: DomainCore, _ user: String = "zelda") throws -> UserSurvey? {
        var procedure = UserErase(
            try #require(UserName(user)), pseudonym: UserName(Self.pseudonym),
            shards: core.configuration.shards)
        var step = procedure.start()
        while case .command(let command, let given) = step {
            let words = command.spec.arguments.compactMap { given.text($0.name) }
            let number = try core.send(([command.spec.name] + words).joined(separator: " "))
            step = procedure.resume(with: try #require(core.answers[number]))
        }
        core.settle()
        guard case .reply(.body(let value)) = step else { return nil }
        return UserSurvey(value)
    }

    /// How often the id occurs in the snapshots of all shards.
    private func traces(_ core: DomainCore) -> Int {
        core.node.shardIDs.reduce(0) { sum, shard in
            var snapshot = core.node.beginSnapshot(of: shard)
            while !core.node.continueSnapshot(&snapshot, bytes: 1 << 20) {}
            return sum + Array(snapshot.content.bytes).ranges(of: Array("zelda".utf8)).count
        }
    }

    @Test("no snapshot holds the id afterwards", arguments: [false, true])
    func erases(fromSnapshots: Bool) throws {
        let node = RoomNode()
        let lines = [
            "room.open hall host h", "room.open own host zelda title zelda's", "room.close own",
            "user.follow zelda h", "user.follow fan zelda", "user.follow fan h",
            "user.send zelda a {}", "user.send fan b {}",
        ]
        for line in lines { try node.ask(line) }
        let message = #"{"id":2,"rpc":{"method":"dm.send","data":{"to":"fan","text":"hi"}}}"#
        _ = node.visit(as: "zelda", "\n" + message)
        try node.give(5, from: "zelda", in: "hall")
        _ = try node.log.settled("payment.take bank p 9 wallet user:zelda")
        _ = try node.log.settled("wallet.hold user:zelda merchant:s 9 h ttl 1")
        node.pass(ms: 2_000, strideMs: 100)
        _ = try node.log.settled("wallet.transfer user:zelda merchant:s 9 t")
        #expect(traces(node.log) >= 10)
        #expect(try node.unacknowledged("fan") == .integer(2))

        for _ in 0..<2 { #expect(try erase(node.log) == UserSurvey()) }
        try node.restart(fromSnapshots: fromSnapshots)
        node.pass(ms: 2_000, strideMs: 100)
        #expect(traces(node.log) == 0)
        #expect(try node.unacknowledged("fan") == .integer(1))
        #expect(
            try node.log.ask("gift.top hall").parts == [
                .array([.text(Self.pseudonym), .integer(5)])
            ])
        for retry in [
            "payment.take bank p 9 wallet user:zelda", "wallet.transfer user:zelda merchant:s 9 t",
        ] {
            #expect(try node.log.settled(retry).parts.first == .text("repeat"))
        }
    }

    @Test(
        "money stops an erasure before any record",
        arguments: [
            ("wallet.transfer external:bank user:zelda 5 a", "has 5 fen"),
            ("wallet.hold external:bank user:zelda 5 a ttl 60", "is open"),
        ])
    func rejects(line: String, obstacle: String) throws {
        let core = DomainCore(shards: 4)
        _ = try core.settled(line)
        let entries = core.journal.count
        #expect(try erase(core)?.obstacles.map { $0.hasSuffix(obstacle) } == [true])
        #expect(core.journal.count == entries)
    }

    @Test("an order keeps no id of the user whose wallet was to get its fee")
    func feeOfOrder() throws {
        let till = Till()
        _ = try till.core.create(.stock, "sku", fen: 100)
        let order = try till.core.order(of: 1, then: .orderPay).order.text
        let words = [order, "to", "merchant:s", "fee", "user:zelda", "10"].map { Array($0.utf8) }
        let given = try CommandArguments(OrderCommand.price.declared.spec, words: words)
        _ = try till.run(till.cashier.run(.price, given))
        #expect(traces(till.core) > 0)
        #expect(try erase(till.core) == UserSurvey())
        #expect(traces(till.core) == 0)
    }

    @Test("a live host is not erased, and a ban outlasts the erasure")
    func rooms() throws {
        let node = RoomNode()
        try node.ask("room.open hall host h")
        try node.ask("room.ban hall zelda")
        #expect(try erase(node.log, "h")?.obstacles == ["room hall is live"])
        #expect(try erase(node.log)?.facts.map(\.parts) == [[.text("ban"), .text("hall"), .null]])
        #expect(try node.log.ask("gift.host hall viewer zelda") == .text("noPermission"))
    }

    @Test(
        "an event loses the id and nothing else",
        arguments: [
            (
                "7", #"{"user":"7","gift":"7","a":[{"user":"77"}]}"#,
                #"{"user":"P","gift":"7","a":[{"user":"77"}]}"#
            ),
            (
                "7", #"{"host":"7","title":"a\"b","cover":""}"#,
                #"{"host":"P","title":"","cover":""}"#
            ),
            ("7", #"{"wallet":"user@eu:7"}"#, #"{"wallet":"user@eu:P"}"#),
            ("a\"\n", #"{"user":"a\"\n","host":"a\"\u000a"}"#, #"{"user":"P","host":"P"}"#),
            ("7", #"{"wallet":"merchant:7","text":"\"user\":\"7\"","b":["user","7"]}"#, nil),
            ("7", #"{"user":"7\"#, nil),
        ] as [(String, String, String?)])
    func events(user: String, event: String, expected: String?) throws {
        let erasure = try #require(
            Erasure(user: Array(user.utf8), pseudonym: Array(Self.pseudonym.utf8)))
        let found = Pseudonyms(erasure).event(Array(event.utf8))
        #expect(
            found.map { String(decoding: $0, as: UTF8.self) }
                == expected?.replacing("P", with: Self.pseudonym))
    }
}
