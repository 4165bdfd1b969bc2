import Cashier
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("Looking up, reversing and freezing")
struct WalletFinanceTests {
    private func funded(_ change: (inout WalletSettings) -> Void = { _ in })
        throws -> DomainCore
    {
        var settings = WalletSettings()
        change(&settings)
        let core = DomainCore(
            shards: 4, domains: Domain.all(hasStore: true, wallets: settings))
        _ = try core.settled("wallet.transfer external:bank user:1 1000 first")
        return core
    }

    private func pay(_ core: DomainCore) throws -> String {
        try #require(core.ask("wallet.transfer user:1 user:2 300 a details yes").words.last)
    }

    @Test("a transfer's id is that of its postings, also in a retry", arguments: [false, true])
    func ids(fromSnapshots: Bool) throws {
        let core = try funded()
        let id = try pay(core)
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(try pay(core) == id)
        #expect(try core.run("wallet.transfer user:1 user:2 300 a") == ["repeat", "700"])
        #expect(try core.run("wallet.find user:1 a").starts(with: ["1", id, "user:2", "300"]))
        #expect(try core.run("wallet.find user:2 a").first == "0")
    }

    @Test("what the payee has spent becomes a debt, once", arguments: [false, true])
    func debt(fromSnapshots: Bool) throws {
        let core = try funded()
        let id = try pay(core)
        core.settle()
        _ = try core.settled("wallet.transfer user:2 user:3 200 b")
        for (request, outcome) in [("r", "reversed"), ("r", "repeat"), ("s", "already")] {
            let reply = try core.run("wallet.reverse \(id) \(request)")
            #expect(reply.starts(with: [outcome, "300", "200"]))
            try core.restart(fromSnapshots: fromSnapshots)
        }
        let wallets = ["user:1", "user:2", WalletName(user: 2).debtWallet.description]
        #expect(try wallets.map { try core.money($0)[0] } == [1_000, 0, -200])
        let reversal = try core.run("wallet.find user:1 a")[9]
        #expect(try core.run("wallet.reverse \(reversal) t") == ["-badArgument"])
    }

    @Test(
        "an old reversal leaves memory, and still counts after a crash at any entry",
        arguments: [false, true])
    func forgottenReversal(isGift: Bool) throws {
        let core = try funded { $0.retentionMs = 10_000 }
        _ = try core.settled("gift.set rose price 300 share 7000")
        _ = try core.settled(
            isGift ? "gift.pay user:1 hall rose a 1 host 2" : "wallet.transfer user:1 user:2 300 a")
        _ = try core.settled("wallet.transfer user:2 user:3 200 b")
        let id = try core.run("wallet.find user:1 a")[1]
        func items() -> Int { core.node.domainCounters.first { $0.name == "wallets" }?.items ?? 0 }
        _ = try core.settled("wallet.transfer external:bank \(WalletName(user: 2).debtWallet) 1 c")
        core.pass(ms: 30_000)
        let idle = items()
        let first = try core.run("wallet.reverse \(id) r")
        #expect(first.starts(with: ["reversed", "300"]) && items() > idle)
        let before = core.journal.count
        core.pass(ms: 30_000)
        #expect(items() == idle)
        let after = core.journal.count
        try core.restart(fromSnapshots: true)
        for node in try [core] + (before...after).map({ try core.crashed(after: $0) }) {
            var reply = try node.run("wallet.reverse \(id) r")
            // The reversal may leave memory between two steps of the command.
            if [["-tryAgain"], ["-unknown"]].contains(reply) {
                reply = try node.run("wallet.reverse \(id) r")
            }
            #expect(reply == ["repeat"] + first.dropFirst())
            #expect(try node.run("wallet.reverse \(id) s") == ["already"] + first.dropFirst())
            #expect(try node.money("user:1") == [1_000, 0])
        }
    }

    @Test("parts are reversed once each, up to the transfer", arguments: [0, 1, 2])
    func parts(memory: Int) throws {
        let core = try funded { $0.retentionMs = 10_000 }
        let id = try pay(core)
        core.settle()
        _ = try core.settled("wallet.transfer user:2 user:3 200 b")
        let steps = [
            ("r fen 40", ["reversed", "40", "0"]), ("r fen 40", ["repeat", "40", "0"]),
            ("r fen 41", ["-mismatch"]), ("s fen 261", ["-badArgument"]),
            ("s fen 100", ["reversed", "100", "40"]), ("t", ["reversed", "160", "160"]),
            ("s fen 100", ["repeat", "100", "40"]), ("u", ["already", "300", "200"]),
        ]
        for (words, reply) in steps {
            let found = try core.run("wallet.reverse \(id) \(words)")
            #expect(found.starts(with: reply), "\(words): \(found)")
            if memory == 1 { try core.restart(fromSnapshots: true) }
            if memory == 2 { core.pass(ms: 30_000, strideMs: 2_500) }
            core.settle()
        }
        #expect(try core.money("user:1") == [1_000, 0])
    }

    @Test(
        "a debt is shown, and stops all but its repayment",
        arguments: ["user:2", "user@east:2"])
    func debtor(wallet: String) throws {
        let core = DomainCore(shards: 32, domains: Domain.all(hasStore: true))
        core.step { $0.regions = ClusterRegions(names: ["east"], ofNode: [0]) }
        let debts = try #require(WalletName(wallet)).debtWallet.description
        let id = try #require(
            core.ask("wallet.transfer external:bank \(wallet) 300 a details yes").words.last)
        core.settle()
        _ = try core.settled("wallet.transfer \(wallet) user:3 300 b")
        #expect(try core.run("wallet.reverse \(id) r", shards: 32).first == "reversed")
        _ = try core.settled("wallet.transfer external:bank \(wallet) 500 c")
        try core.restart(fromSnapshots: true)
        core.step { $0.regions = ClusterRegions(names: ["east"], ofNode: [0]) }
        #expect(try core.run("wallet.info \(wallet)") == ["500", "0", "300", debts])
        _ = try core.settled("gift.set rose price 1")
        let spending = [
            "wallet.transfer \(wallet) user:3 1 d", "wallet.hold \(wallet) \(debts) 1 e ttl 9",
            "gift.pay \(wallet) hall rose f 1 host 3",
        ]
        for line in spending { #expect(try core.run(line) == ["-frozen"], "\(line)") }
        _ = try core.settled("wallet.transfer \(wallet) \(debts) 300 g")
        core.pass(ms: 1_000)
        #expect(try core.run("wallet.info \(wallet)").count == 2)
        #expect(try core.run("wallet.transfer \(wallet) user:3 1 h").first == "transferred")
    }

    @Test("a gift is reversed as a whole, after a crash at any entry")
    func gift() throws {
        let core = try funded()
        _ = try core.settled("gift.set rose price 100 share 7000")
        _ = try core.settled("gift.pay user:1 hall rose a 1 host 2")
        let reverse = "wallet.reverse \(try core.run("wallet.find user:1 a")[1]) r wallet user:2"
        let before = core.journal.count
        #expect(try core.run(reverse).starts(with: ["reversed", "100", "0"]))
        for entries in before...core.journal.count {
            let crashed = try core.crashed(after: entries)
            #expect(try crashed.run(reverse).dropFirst().starts(with: ["100", "0"]))
            let balances = try ["user:1", "user:2", "platform:gifts"].map {
                try crashed.money($0)[0]
            }
            #expect(balances == [1_000, 0, 0])
        }
    }

    @Test("an id that no shard has written is not reversed", arguments: ["0", "f"])
    func unknownID(digit: String) throws {
        let id = String(repeating: digit, count: 29)
        #expect(try funded().run("wallet.reverse \(id) r") == ["-noTransfer"])
    }

    @Test("a freeze stops new debits only", arguments: ["user:1", "all"], [false, true])
    func freeze(name: String, fromSnapshots: Bool) throws {
        let core = try funded()
        _ = try core.create(.stock, "sku", fen: 10)
        _ = try core.settled("gift.set rose price 1")
        let hold = try core.run("wallet.hold user:1 user:2 100 h ttl 600")[1]
        _ = try core.settled("wallet.freeze \(name)")
        try core.restart(fromSnapshots: fromSnapshots)
        let debits = [
            "wallet.transfer user:1 user:2 1 a", "wallet.hold user:1 user:2 1 b ttl 600",
            "gift.pay user:1 hall rose c 1 host 2",
        ]
        for line in debits { #expect(try core.run(line) == ["-frozen"]) }
        #expect(try buy(on: core, from: WalletName(user: 2)) == .text("insufficient"))
        #expect(try core.run("wallet.hold user:1 user:2 100 h ttl 600") == ["repeat", hold])
        #expect(try core.run("wallet.capture \(hold)") == ["captured"])
        let other = try core.run("wallet.transfer user:2 user:1 1 d")[0]
        #expect(other == (name == "all" ? "-frozen" : "transferred"))
        _ = try core.settled("wallet.unfreeze \(name)")
        #expect(try debits.map { try core.run($0)[0] } == ["transferred", "held", "sent"])
    }

    private func buy(on core: DomainCore, from shop: WalletName, fee: WalletFee? = nil) throws
        -> Value
    {
        var request = try core.order(of: 1, then: .orderPay)
        request.amountFen = -1
        return try core.settled(request, .walletPayment("p", to: shop, fee: fee))
    }

    @Test(
        "an order's fee is rounded down",
        arguments: [(0, 0), (550, 54), (10_000, 999)] as [(Int64, Fen)])
    func fee(points: Int64, feeFen: Fen) throws {
        let core = try funded()
        _ = try core.create(.stock, "sku", fen: 999)
        let fee = WalletFee(wallet: WalletName(user: 3), basisPoints: points)
        #expect(try buy(on: core, from: WalletName(user: 2), fee: fee) == .text("paid"))
        try core.restart(fromSnapshots: false)
        #expect(try (1...3).map { try core.money("user:\($0)")[0] } == [1, 999 - feeFen, feeFen])
    }

    @Test("a buyer cannot pay an order into its own wallet")
    func selfPayment() throws {
        let core = try funded()
        _ = try core.create(.stock, "sku", fen: 10)
        #expect(try buy(on: core, from: WalletName(user: 1)) == .text("badArgument"))
    }

    @Test("an expired hold says so, also once it has left memory")
    func expiredHold() throws {
        let core = try funded { $0.retentionMs = 10_000 }
        let line = "wallet.hold user:1 user:2 100 h ttl 1 details yes"
        let hold = try core.run(line)[1]
        core.pass(ms: 1_500)
        #expect(try core.run(line) == ["ended", hold, "expired"])
        let info = try core.run("wallet.holdinfo \(hold)")
        #expect(info.starts(with: ["user:1", "user:2", "100", "expired"]))
        core.pass(ms: 12_000)
        #expect(try core.run("wallet.void \(hold)") == ["-noHold"])
        #expect(try core.run("wallet.holdinfo \(hold)") == info)
    }

    @Test("a new price keeps a gift's name and share, and no user pays it unseen")
    func price() throws {
        let core = try funded()
        _ = try core.settled("gift.set rose price 100 share 7000 name Rose")
        let send = "gift.pay user:1 hall rose a 1 host 2 price 100"
        #expect(try core.run(send) == ["sent", "900"])
        _ = try core.settled("gift.set rose price 520")
        #expect(try core.ask("gift.list").parts[0].words == ["rose", "Rose", "520", "7000"])
        #expect(try core.run("gift.pay user:1 hall rose b 1 host 2 price 100") == ["-mismatch"])
        #expect(try core.run(send) == ["repeat", "900"])
    }

    @Test(
        "typing errors move nothing",
        arguments: [
            "transfer external:bnak user:1 1 a", "transfer user:1 external:bnak 1 a",
            "transfer external:bank user:1 1001 a", "hold external:bank user:1 1001 a ttl 1",
        ])
    func typingErrors(line: String) throws {
        let bank = try #require(WalletName("external:bank"))
        let core = try funded { ($0.externalWallets, $0.largestTransferFen) = ([bank], 1_000) }
        #expect(try core.run("wallet." + line) == ["-badArgument"])
        #expect(try core.money("user:1") == [1_000, 0])
    }

    @Test("without a list, no unknown external wallet pays, even if it has a balance")
    func mistypedPayer() throws {
        let provider = try #require(WalletName("external:wx"))
        let core = try funded { $0.providerWallets = [provider] }
        for line in ["transfer external:bnak user:1 1 a", "hold external:bnak user:1 1 a ttl 1"] {
            #expect(try core.run("wallet." + line) == ["-badArgument"])
        }
        #expect(
            try core.create(.luck, "a", fen: 70, funder: "external:bnak") == .text("badArgument"))
        for wallet in ["external:bnak", "external:wx"] {
            _ = try core.settled("wallet.transfer external:bank \(wallet) 5 \(wallet)")
            #expect(try core.run("wallet.transfer \(wallet) user:1 1 b") == ["-badArgument"])
        }
    }

    @Test("only a listed external wallet, or that of a load test, funds a rain")
    func mistypedFunder() throws {
        let bank = try #require(WalletName("external:bank"))
        let core = try funded { $0.externalWallets = [bank] }
        #expect(
            try core.create(.luck, "a", fen: 70, funder: "external:bnak") == .text("badArgument"))
        #expect(try core.create(.luck, "b", fen: 70, funder: "external:bank") == .text("ok"))
        let load = "external:\(LoadTestID.prefix)c"
        #expect(try core.create(.luck, "c", fen: 70, funder: load) == .text("ok"))
    }
}

extension Value {
    fileprivate var words: [String] {
        parts.map {
            if case .text(let text) = $0 { return text }
            if case .integer(let number) = $0 { return "\(number)" }
            return "\($0)"
        }
    }
}

extension DomainCore {
    /// Runs a command as a listener does, with a store that has the whole journal.
    func run(_ line: String, shards: Int = 4) throws -> [String] {
        let words = line.split(separator: " ")
        let command = try #require(
            WalletCommand.allCases.first { $0.declared.spec.name == words[0] })
        let given = try CommandArguments(
            command.spec, words: words.dropFirst().map { Array($0.utf8) })
        var procedure: (any Procedure)?
        if command == .find { procedure = try RequestFind(given) }
        let cashier = Cashier(
            shards: shards, nowMs: 0, accounts: [:],
            booksOrders: false
        ) { $0 }
        if command == .reverse { procedure = try cashier.reverse(given) }
        if command == .holdInfo { procedure = HoldFind(given) }
        var step = procedure?.start() ?? .command(command.declared, given)
        while true {
            let answer: CoreAnswer
            switch step {
            case .command(let command, let given):
                let (request, payload) = try command.request(given, .unassigned)
                let number = send(request, .command(payload))
                settle()
                answer = try #require(answers[number])
            case .read(let query, let reply): answer = reply(walletRows(query))
            case .reply(.body(let body)): return body.words
            case .reply(.error(let code, _)): return ["-\(code)"]
            default: throw CancellationError()
            }
            step = procedure?.resume(with: answer) ?? .reply(answer)
        }
    }

    /// A table of a store that has the whole journal.
    func walletRows(of table: String) -> [[Projection.Cell]] {
        var rows: [[Projection.Cell]?] = []
        var places: [[Projection.Cell]: Int] = [:]
        for case (let header, .record(let record)) in journal
        where record.domain == Projection.wallets.domain {
            for row in Projection.wallets.project(record, header)?.rows ?? []
            where row.table == table {
                guard let cells = row.cells else {
                    rows = rows.map { $0?.starts(with: row.key) == true ? nil : $0 }
                    continue
                }
                if let old = places.updateValue(rows.count, forKey: row.key) { rows[old] = nil }
                rows.append(row.key + cells)
            }
        }
        return rows.compactMap { $0 }
    }

    func walletRows(_ query: RowQuery) -> [[Projection.Cell]] {
        walletRows(of: query.table.name).filter { row in
            query.conditions.allSatisfy { column, relation, value in
                let cell = row[query.table.columns.firstIndex { $0.name == column } ?? 0]
                return relation == .equal ? cell == value : (cell < value) == (relation == .below)
            }
        }
    }
}
