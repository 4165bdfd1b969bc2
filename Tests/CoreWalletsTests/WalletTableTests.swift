import EdgeCore
import EdgeMachine
import EdgeTypes
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("Transfers, holds, top-ups and gifts")
struct WalletTableTests {
    /// A story in which `user:1` starts with 1,000 fen, and request ids are kept for 10 s.
    ///
    /// A line is `COMMAND -> REPLY` or `wait SECONDS`. `HOLD` stands for the id of the last hold, and a
    /// reply that starts with a minus sign is an error.
    struct Story: Sendable, CustomTestStringConvertible {
        let testDescription: String
        let lines: String
        /// Each wallet's balance and held money at the end. `external:bank` has the opposite of all.
        let money: [String: [Fen]]

        init(_ name: String, _ lines: String, _ money: [String: [Fen]]) {
            (testDescription, self.lines, self.money) = (name, lines, money)
        }
    }

    /// What happens after each line.
    enum Restart: CaseIterable {
        case never, fromJournal, fromSnapshots
    }

    static let transfers: [Story] = [
        .init(
            "a transfer takes all that there is, and no more",
            """
            wallet.transfer user:1 user:2 1001 a -> insufficient 1000
            wallet.transfer user:1 user:2 1000 b -> transferred 0
            wallet.transfer user:1 user:2 1 c -> insufficient 0
            """, ["user:1": [0, 0], "user:2": [1_000, 0]]),
        .init(
            "a retry pays once, and must have the same values",
            """
            wallet.transfer user:1 user:2 300 a -> transferred 700
            wallet.transfer user:1 user:2 300 a -> repeat 700
            wallet.transfer user:1 user:2 301 a -> -mismatch
            wallet.transfer user:1 user:3 300 a -> -mismatch
            wallet.transfer user:1 user:2 300 a memo m -> -mismatch
            wallet.hold user:1 user:2 300 a ttl 5 -> -mismatch
            """, ["user:1": [700, 0], "user:2": [300, 0]]),
        .init(
            "a request id belongs to its payer, and a rejection does not use it up",
            """
            wallet.transfer user:2 user:3 100 a -> insufficient 0
            wallet.transfer user:1 user:2 300 a -> transferred 700
            wait 1
            wallet.transfer user:2 user:3 100 a -> transferred 200
            """, ["user:1": [700, 0], "user:2": [200, 0], "user:3": [100, 0]]),
        .init(
            "a request id is kept for its retention",
            """
            wallet.transfer user:1 user:2 300 a -> transferred 700
            wait 9
            wallet.transfer user:1 user:2 300 a -> repeat 700
            """, ["user:1": [700, 0], "user:2": [300, 0]]),
        .init(
            "money leaves through an external wallet",
            "wallet.transfer user:1 external:bank 400 a -> transferred 600", ["user:1": [600, 0]]),
        .init(
            "bad transfers move nothing",
            """
            wallet.transfer user:1 user:1 1 a -> -badArgument
            wallet.transfer user:1 user:2 0 a -> -badArgument
            wallet.transfer user:1 user:2 -1 a -> -badArgument
            wallet.transfer user:1 user:2 9223372036854775807 a -> -badArgument
            wallet.transfer user:1 user:2 1 - -> -badArgument
            wallet.transfer user:1 escrow:r 1 a -> -badArgument
            wallet.transfer escrow:r user:1 1 a -> -badArgument
            wallet.transfer user:1 nobody 1 a -> -badArgument
            """, ["user:1": [1_000, 0]]),
    ]

    static let holds: [Story] = [
        .init(
            "held money cannot be spent, and a retry gets the same hold",
            """
            wallet.hold user:1 merchant:m 700 h ttl 60 -> held HOLD
            wallet.hold user:1 merchant:m 700 h ttl 60 -> repeat HOLD
            wallet.hold user:1 merchant:m 700 h ttl 61 -> -mismatch
            wallet.hold user:1 merchant:m 301 i ttl 60 -> insufficient null
            wallet.transfer user:1 user:2 301 a -> insufficient 300
            wait 15
            wallet.hold user:1 merchant:m 700 h ttl 60 -> repeat HOLD
            """, ["user:1": [300, 700], "merchant:m": [0, 0]]),
        .init(
            "a hold is captured once",
            """
            wallet.hold user:1 merchant:m 700 h ttl 60 -> held HOLD
            wallet.capture HOLD -> captured
            wallet.capture HOLD 700 -> repeat
            wallet.capture HOLD 699 -> -mismatch
            wallet.void HOLD -> captured
            wait 12
            wallet.capture HOLD -> -noHold
            """, ["user:1": [300, 0], "merchant:m": [700, 0]]),
        .init(
            "a partial capture returns the rest, and its fee is rounded down",
            """
            wallet.hold user:1 merchant:m 700 h ttl 60 -> held HOLD
            wallet.capture HOLD 701 -> -badArgument
            wallet.capture HOLD 199 fee platform:fees 250 -> captured
            wallet.capture HOLD 199 -> -mismatch
            """, ["user:1": [801, 0], "merchant:m": [195, 0], "platform:fees": [4, 0]]),
        .init(
            "a fee may be all of a capture",
            """
            wallet.hold user:1 merchant:m 700 h ttl 60 -> held HOLD
            wallet.capture HOLD fee platform:fees 10000 -> captured
            """, ["user:1": [300, 0], "merchant:m": [0, 0], "platform:fees": [700, 0]]),
        .init(
            "a voided hold cannot be captured",
            """
            wallet.hold user:1 merchant:m 700 h ttl 60 -> held HOLD
            wallet.void HOLD -> voided
            wallet.void HOLD -> repeat
            wallet.hold user:1 merchant:m 700 h ttl 60 -> ended HOLD
            wallet.capture HOLD -> voided
            wallet.void other -> -noHold
            """, ["user:1": [1_000, 0], "merchant:m": [0, 0]]),
        .init(
            "a hold expires by itself",
            """
            wallet.hold user:1 merchant:m 700 h ttl 2 -> held HOLD
            wait 1
            wallet.info user:1 -> 300 700
            wait 2
            wallet.info user:1 -> 1000 0
            wallet.capture HOLD -> voided
            """, ["user:1": [1_000, 0], "merchant:m": [0, 0]]),
    ]

    static let others: [Story] = [
        .init(
            "a top-up counts once",
            """
            payment.take bank p 500 wallet user:2 -> taken
            payment.take bank p 500 wallet user:2 -> repeat
            payment.take bank p 501 wallet user:2 -> -mismatch
            payment.take bank p 500 wallet user:3 -> -mismatch
            payment.take bank p 500 order 1001z00000000 -> -mismatch
            payment.take bank q 0 wallet user:2 -> -badArgument
            """, ["user:1": [1_000, 0], "user:2": [500, 0]]),
        .init(
            "a provider's payment of an order moves no money in wallets",
            "payment.take bank p 500 order 1001z00000000 -> taken", ["user:1": [1_000, 0]]),
        .init(
            "a gift is shared, and its retry is recognised after the price and the room have changed",
            """
            gift.pay user:1 hall rose a 1 host 2 -> -noGift
            gift.set rose price 10 share 3333 -> ok
            gift.pay user:1 hall rose a 101 host 2 -> insufficient 1000
            gift.pay user:1 hall rose a 10 -> closed 1000
            gift.pay user:1 hall rose a 10 host 2 -> sent 900
            gift.set rose price 20 -> ok
            gift.pay user:1 hall rose a 10 -> repeat 900
            """, ["user:1": [900, 0], "user:2": [33, 0], "platform:gifts": [67, 0]]),
    ]

    @Test(
        "the replies and balances follow the story", arguments: transfers + holds + others,
        Restart.allCases)
    func follows(story: Story, restart: Restart) throws {
        var settings = WalletSettings()
        settings.retentionMs = 10_000
        let core = DomainCore(shards: 4, domains: Domain.all(hasStore: true, wallets: settings))
        _ = try core.settled("wallet.transfer external:bank user:1 1000 first")
        var hold = ""
        for line in story.lines.split(separator: "\n") {
            let words = line.split(separator: " ").map(String.init)
            guard let arrow = words.firstIndex(of: "->") else {
                let seconds = try #require(Int64(words[1]))
                core.pass(ms: 1_000 * seconds)
                core.settle()
                continue
            }
            let number = try core.send(
                words[..<arrow].map { $0 == "HOLD" ? hold : $0 }.joined(separator: " "))
            // Most replies come at once, so that the restart finds their credits in transit.
            if core.answers[number] == nil { core.settle() }
            let reply = Self.words(try #require(core.answers[number]))
            if reply.first == "held" { hold = reply[1] }
            #expect(reply == words[(arrow + 1)...].map { $0 == "HOLD" ? hold : $0 }, "\(line)")
            if restart != .never { try core.restart(fromSnapshots: restart == .fromSnapshots) }
        }
        core.pass(ms: 600)
        core.settle()
        for (wallet, money) in story.money { #expect(try core.money(wallet) == money, "\(wallet)") }
        #expect(try core.money("external:bank") == [-story.money.values.joined().reduce(0, +), 0])
    }

    private static func words(_ answer: CoreAnswer) -> [String] {
        if case .error(let code, _) = answer { return ["-\(code)"] }
        guard case .body(let body) = answer else { return ["\(answer)"] }
        return body.parts.map {
            switch $0 {
            case .text(let text): text
            case .integer(let number): "\(number)"
            default: "\($0)"
            }
        }
    }
}
