import EdgeMachine
import EdgeServer
import EdgeStores
import EdgeTypes
import Logging
import NodeRuntime
import PersonalData
import Pools
import Procedures
import StoreRetention
import Wallets

/// Exports or erases one user's data in the whole cluster, from one node.
package struct UserData: Sendable {
    package enum Failure: Error {
        /// The user cannot be erased now, and nothing was changed.
        case inUse([String])
        /// A shard or the store is not ready.
        case unavailable(String)
        /// The erasure has begun, and must be run again.
        case unfinished(String)
    }

    /// A finished erasure.
    package struct Erased: Sendable {
        package let pseudonym: String
        /// The changed rows, by table.
        package let rows: [String: Int]
        /// The mutes and bans that stay.
        package let sanctions: [Value]
        /// The user's closed pools that could not be archived.
        package let poolsInMemory: [String]
        /// The files in this node's directory of exports that hold the id.
        package let exports: [String]
    }

    /// How long to wait for checkpoints while no further shard gets one.
    private static let checkpointPatience = Duration.seconds(120)
    /// The same for closed pools, some of which never leave memory.
    private static let archivePatience = Duration.seconds(15)

    private let user: UserName
    private let store: StoreURL
    private let runner: NodeRunner

    package init(_ user: UserName, store: StoreURL, _ runner: NodeRunner) {
        self.user = user
        self.store = store
        self.runner = runner
    }

    /// Everything that was acknowledged before the call.
    package func export() async throws -> Value {
        let survey = try await askShards(pseudonym: nil)
        try await settle()
        let tables = try await BackgroundThread.run { try UserExport.read(user, from: store) }
        return .map(
            [.init("user", .text(user.description))] + tables
                + [.init("restrictions", .array(survey.facts))])
    }

    /// It may be interrupted anywhere. Another call, on any node, goes on with the same pseudonym.
    ///
    /// - Parameter merchant: the user's wallet as a seller. Its payouts lose their accounts.
    package func erase(merchant: WalletName?) async throws -> Erased {
        // A rain's payout takes two hops: to its escrow, and from there to the winner.
        for _ in 0..<2 { try await settle() }
        let survey = try await askShards(pseudonym: nil)
        let found = try await inStore { try $0.inspect() }
        let payouts = try await inStore { store in
            try merchant.map { try store.payouts(of: $0) } ?? []
        }
        var obstacles = found.obstacles + survey.obstacles.filter { !found.obstacles.contains($0) }
        obstacles += payouts.filter(\.isOpen).map { "payout \($0.id) is \($0.state.rawValue)" }
        guard obstacles.isEmpty else { throw Failure.inUse(obstacles) }
        let drawn = Erasure.pseudonym { UInt64.random(in: 0 ... .max) }
        let erasure = try await inStore { try $0.begin(pseudonym: drawn) }
        do {
            for payout in payouts { try await eraseAccount(of: payout) }
            return try await carryOut(erasure, found)
        } catch {
            throw Failure.unfinished("\(error)")
        }
    }

    private func carryOut(_ erasure: Erasure, _ found: StoreErasure.Findings) async throws -> Erased
    {
        let survey = try await askShards(pseudonym: erasure.pseudonym)
        guard survey.obstacles.isEmpty else { throw Failure.inUse(survey.obstacles) }
        let held = try await archive(found.poolsInMemory.map(\.key))
        try await settle()
        try await renewCheckpoints()
        let rows = try await inStore { try $0.rewrite(erasure) }
        await runner.announceEventChange()
        let names = [user.description, WalletName(user: user).description] + found.wallets
        let exports = try await BackgroundThread.run {
            try LedgerExports.files(in: runner.options.exportDirectory, holding: names)
        }
        try await inStore { try $0.finish() }
        runner.log.info("a user was erased", metadata: ["pseudonym": "\(erasure.pseudonym)"])
        let sanctions = survey.facts.filter {
            if case .map(let fields) = $0 { fields.contains { $0.key == "room" } } else { false }
        }
        return Erased(
            pseudonym: erasure.pseudonym.description, rows: rows, sanctions: sanctions,
            poolsInMemory: found.poolsInMemory.filter { held.contains($0.key) }.map(\.name),
            exports: exports)
    }

    /// Has closed pools leave the nodes' memory before the new checkpoints copy it.
    ///
    /// - Returns: those that stay.
    private func archive(_ keys: [PoolKey]) async throws -> [PoolKey] {
        let options = runner.options
        guard min(options.archiveAfterMs, options.archiveOrdersAfterMs) != .max else { return keys }
        var (held, deadline) = (keys, ContinuousClock.now + Self.archivePatience)
        while !held.isEmpty, ContinuousClock.now < deadline {
            let left = try await hurry(held)
            if left.count < held.count { deadline = .now + Self.archivePatience }
            held = left
            if !held.isEmpty { try await Task.sleep(for: .milliseconds(500)) }
        }
        return held
    }

    /// Returns the pools that are still in memory.
    private func hurry(_ keys: [PoolKey]) async throws -> [PoolKey] {
        var held: Set<String> = []
        for start in stride(from: 0, to: keys.count, by: EarlyArchiving.poolLimit) {
            let words = keys[start...].prefix(EarlyArchiving.poolLimit).map(EarlyArchiving.word)
            let pools = Array(words.joined(separator: ",").utf8)
            for shard in 0..<runner.options.shards {
                let given = ["shard": Array(String(shard).utf8), "pools": pools]
                guard case .array(let items) = try await ask(EarlyArchiving.declared, given) else {
                    throw Failure.unavailable("the reply of shard \(shard) is malformed")
                }
                for case .text(let word) in items { held.insert(word) }
            }
        }
        return keys.filter { held.contains(EarlyArchiving.word($0)) }
    }

    /// The change goes through the payout's shard, so that memory, store and audit agree.
    private func eraseAccount(of payout: Trade) async throws {
        precondition(!payout.isOpen)
        var erased = payout
        erased.account = ""
        let id = Array(payout.id.utf8)
        var given = [
            "id": id, "change": TradeChange(from: payout, to: erased).bytes,
            "checked": Array("0".utf8),
        ]
        // A shard that has forgotten the payout replies with its own number and a position in its
        // log. The store's row is current, because nothing else changes a payout that has ended.
        if case .array(let place) = try await ask(WalletCommand.tradeGet.declared, ["id": id]),
            place.count == 2,
            case .integer(let sequence) = place[1]
        {
            given["checked"] = Array(String(sequence).utf8)
        }
        guard try await ask(WalletCommand.tradePut.declared, given) != .null else {
            throw Failure.unavailable("payout \(payout.id) has just changed")
        }
    }

    private func ask(_ command: DeclaredCommand, _ given: [String: [UInt8]]) async throws -> Value {
        let answer = try await runner.loops[0].ask(
            command, CommandArguments(command.spec, named: given))
        if case .body(let value) = answer { return value }
        guard case .error(_, let text) = answer else { throw Failure.unavailable("\(answer)") }
        throw Failure.unavailable(text)
    }

    private func askShards(pseudonym: UserName?) async throws -> UserSurvey {
        let procedure = UserErase(user, pseudonym: pseudonym, shards: runner.options.shards)
        let answer = await runner.loops[0].reply(to: procedure)
        if case .body(let value) = answer, let survey = UserSurvey(value) { return survey }
        guard case .error(_, let text) = answer else { throw Failure.unavailable("\(answer)") }
        throw Failure.unavailable(text)
    }

    /// Waits until the records between shards have arrived, and the store has them.
    private func settle() async throws {
        do {
            guard let shard = try await BooksRepair(runner).settle(store).lagging else { return }
            throw Failure.unavailable("the store lags behind shard \(shard)")
        } catch let rejection as BooksRepair.Rejection {
            throw Failure.unavailable(rejection.detail)
        }
    }

    private func renewCheckpoints() async throws {
        try await inStore { try $0.requestCheckpoints() }
        var (fewest, deadline) = (Int.max, ContinuousClock.now)
        while true {
            try await Task.sleep(for: .milliseconds(500))
            let shards = try await inStore { try $0.shardsWithoutCheckpoint() }
            guard let first = shards.first else { return }
            if shards.count < fewest {
                (fewest, deadline) = (shards.count, .now + Self.checkpointPatience)
            }
            guard ContinuousClock.now < deadline else {
                throw Failure.unavailable(
                    "shard \(first) gets no new checkpoint; see `downpour cluster status` and its node's log"
                )
            }
        }
    }

    private func inStore<Result: Sendable>(
        _ body: @escaping @Sendable (StoreErasure) throws -> Result
    ) async throws -> Result {
        try await BackgroundThread.run { try body(StoreErasure(user, in: store)) }
    }
}

extension UserData.Failure: CustomStringConvertible {
    package var description: String {
        switch self {
        case .inUse(let obstacles):
            let more = obstacles.count - UserSurvey.obstacleLimit
            return obstacles.prefix(UserSurvey.obstacleLimit).joined(separator: "; ")
                + (more > 0 ? "; and \(more) more" : "")
        case .unavailable(let text), .unfinished(let text): return text
        }
    }
}
