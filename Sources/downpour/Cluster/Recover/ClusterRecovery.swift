import ArgumentParser
import CLIShared
import CLIStore
import EdgeAdmin
import EdgeTypes
import Foundation
import Pools

/// The steps of `downpour recover`, in their order. Each round reads all nodes and takes the first
/// step that is due, so a run that was killed, or another operator's, changes only where it begins.
final class ClusterRecovery {
    private let session: RecoverySession
    /// The names that the operator has declared gone.
    private var gone: Set<String>
    private var forgotten: Set<String> = []
    private var hasAcceptedArbiter = false
    private var hasFed = false
    private var hasActed = false

    /// In `--gone`, the previous database server.
    private static let database = "database"
    /// Gossip takes some seconds to notice that a node has just died or started.
    private static let noticeSeconds = 20

    init(_ session: RecoverySession) {
        self.session = session
        gone = Set(session.command.goneNames)
    }

    private var command: RecoverCommand { session.command }
    private var client: AdminClient { session.client }

    func run() async throws {
        // Four rounds take at least a second. The time of a step or a question does not count.
        for round in 0...4 * command.timeout {
            let survey = try await LossSurvey(client)
            if command.dryRun { session.document["nodes"] = survey.nodes.map(\.answer.object) }
            gone.formUnion(survey.expand(command.goneNames))
            if round < 4 * Self.noticeSeconds, await survey.missesRunningNode(client) {
                session.show(["waiting until the nodes have found each other"])
            } else if try await !giveUp(survey) {
                if survey.cluster?.unserved ?? 0 > 0 {
                    try wait(for: survey, seconds: round / 4)
                } else if case let copies = survey.nodes.filter(\.losses.isCopy), !copies.isEmpty {
                    try await CopyRecovery(session).settle(copies)
                    hasActed = true
                } else if try await !cleanUp(survey) {
                    return try await finish(survey)
                }
            }
            try await Task.sleep(for: .milliseconds(250))
        }
        throw session.stop("shards still wait, or report losses; run this again", Exit.tryLater)
    }

    // MARK: What is gone

    /// Asks about the disks and the database server that keep shards from serving, and gives them up.
    ///
    /// - Returns: false if there are none.
    private func giveUp(_ survey: LossSurvey) async throws -> Bool {
        let running = Set(survey.nodes.map(\.name))
        let reason = survey.cluster?.failover?.reason.flatMap(ArbiterFailure.Reason.init)
        let isOtherServer = reason == .otherServer || gone.contains(Self.database)
        let named = survey.expand(command.goneNames.filter { $0 != Self.database })
        let down = survey.missedNodes.union(named).subtracting(running).subtracting(forgotten)
        let acceptsArbiter =
            !hasAcceptedArbiter && (isOtherServer || (reason == .awaitsReports && !down.isEmpty))
        var forget: ForgetReply?
        if !down.isEmpty, !acceptsArbiter {
            let answer = try await preview(down, short: survey.shortCopies)
            forget = try answer.read()
            guard forget?.forgotten == false else {
                forgotten.formUnion(down)
                return try await giveUp(survey)
            }
            session.document["forget"] = answer.object
            // Status no longer lists the region of nodes that a topology has removed.
            let regions = down.subtracting(forget?.nodes ?? [])
            if !regions.isEmpty { gone.formUnion(try await preview(regions).read().nodes) }
        }
        if acceptsArbiter {
            session.show(["the database will be accepted as the arbiter, and fed from the journals"]
            )
        }
        session.show(forget?.lines ?? [])
        for node in survey.nodes { session.show(node.losses.waitingLines) }
        let disks = down.union(survey.shortNodes.map(\.name))
        guard acceptsArbiter || !disks.isEmpty else {
            try requireNoRestart(survey)
            return false
        }
        try confirm(disks, isOtherServer: acceptsArbiter && isOtherServer)
        hasActed = true
        if acceptsArbiter {
            try await acceptArbiter(without: survey.absent.filter(gone.contains))
            return true
        }
        if forget != nil { try await self.forget(down) }
        for node in survey.nodes where node.canAccept {
            let order = LossAcceptance(process: node.losses.process ?? "")
            _ = try client.checked(
                await session.persist("the store") {
                    try await node.client.send(AdminAPI.acceptLoss, order)
                })
        }
        return true
    }

    private func confirm(_ disks: Set<String>, isOtherServer: Bool) throws {
        let names = disks.sorted() + (isOtherServer ? [Self.database] : [])
        session.document["gone"] = names
        if !disks.isEmpty {
            session.show([
                "then the wallets' books are repaired at the cost of external:loss, and an order that has "
                    + "lost a part of its payment or refund gets a case. Units in doubt, "
                    + "also those of lost treasuries, leave their pools, which go on with the rest, "
                    + "or close if their total cannot be proved. A user whose win was lost may win once more"
            ])
        }
        if command.dryRun { throw Exit.failed }
        guard !gone.isSuperset(of: names) else { return }
        let subjects =
            (disks.isEmpty ? [] : ["the disks of " + disks.sorted().joined(separator: ", ")])
            + (isOtherServer ? ["the previous database server's tables"] : [])
        let question =
            "Are \(subjects.joined(separator: " and ")) gone for good? If they still exist, bring "
            + "them back instead. A region that is only cut off still takes orders and payments."
        guard try session.ask(question, or: "--gone " + names.joined(separator: ",")) else {
            throw session.stop("nothing was given up")
        }
        gone.formUnion(names)
    }

    private func requireNoRestart(_ survey: LossSurvey) throws {
        let names = survey.nodes.filter { !$0.losses.waiting.isEmpty }.map(\.name)
        guard !names.isEmpty else { return }
        throw session.stop(
            "the shards of \(names.joined(separator: ", ")) go on only at a start. Stop the node, and "
                + "bring its data directory back. If that is gone for good, run `downpour recover "
                + "--data DIR` on its machine. Then start it, and run this again")
    }

    private func acceptArbiter(without names: [String]) async throws {
        try await session.run(
            ArbiterCommand.self, ["accept"] + names.flatMap { ["--without", $0] })
        hasAcceptedArbiter = true
    }

    private func preview(_ names: Set<String>, short: ShortCopies = ShortCopies()) async throws
        -> Answer<ForgetReply>
    {
        let endpoint = AdminAPI.forgetPlan.with("names", names.sorted().joined(separator: ","))
            .with("short", short.shards.isEmpty ? nil : short)
        return try client.checked(
            await session.persist("the arbiter and the store") {
                try await client.send(endpoint, timeoutSeconds: 600)
            })
    }

    private func forget(_ names: Set<String>) async throws {
        let deadline = ContinuousClock.now + .seconds(Self.noticeSeconds)
        while ContinuousClock.now < deadline, try await !preview(names).read().heard.isEmpty {
            try await Task.sleep(for: .milliseconds(500))
        }
        let reply = try await session.persist("the arbiter and the store") {
            try await client.send(
                AdminAPI.forget, ForgetOrder(names: names.sorted()), timeoutSeconds: 600)
        }
        if reply.status == 409 {
            // Of two operators' roll calls, the later one wins, and ends within that time.
            try await Task.sleep(for: .seconds(5))
            if try await preview(names).read().forgotten { return forgotten.formUnion(names) }
        }
        _ = try client.checked(reply)
        forgotten.formUnion(names)
        Console.say("forgotten: \(names.sorted().joined(separator: ", "))")
    }

    private func wait(for survey: LossSurvey, seconds: Int) throws {
        let isRebuilding = hasActed || !forgotten.isEmpty
        let patience = isRebuilding ? command.timeout : min(command.timeout, Self.noticeSeconds)
        guard command.dryRun || seconds >= patience else {
            return session.show(["waiting until every shard serves"])
        }
        for stopped in survey.cluster?.stopped ?? [] {
            Console.say("\(stopped.shards.count) shards do not serve: \(stopped.cause)")
        }
        throw session.stop(
            "see `downpour cluster status`, and run this again once every shard serves",
            command.dryRun ? Exit.failed : Exit.tryLater)
    }

    // MARK: Once every shard serves

    /// Feeds the store, repairs the books, recovers the pools, and only then removes the reports.
    ///
    /// - Returns: false if there was nothing to do.
    private func cleanUp(_ survey: LossSurvey) async throws -> Bool {
        var statuses: [NodeStatus] = []
        for node in survey.nodes {
            statuses.append(try await node.client.require(AdminAPI.status).read())
        }
        let isBlocked = statuses.contains { ($0.storeBlocked ?? nil)?.shards.isEmpty == false }
        if survey.cluster != nil, !hasFed, hasAcceptedArbiter || isBlocked {
            try await feed(survey)
            return true
        }
        let books = try await repairPlan()
        let reporting = survey.nodes.filter {
            !$0.losses.possibleLosses.isEmpty || !$0.losses.debitsWaiting.isEmpty
        }
        let recovery = PoolRecovery(session)
        let mayHavePools =
            !reporting.isEmpty
            || statuses.contains { $0.quarantined?.units ?? 0 > 0 || $0.leftOut?.isEmpty == false }
        let pools = mayHavePools ? try await recovery.find() : []
        var sellsAgain: Bool? = command.yes ? false : nil
        if command.sellAgain || Self.followsRestore(survey) { sellsAgain = true }
        for node in reporting { session.show(node.losses.reportLines) }
        session.show(books?.lines ?? [])
        session.show(pools.map { PoolRecovery.line($0, sellsAgain: sellsAgain) })
        guard books != nil || !reporting.isEmpty || !pools.isEmpty || !recovery.silent.isEmpty
        else {
            return false
        }
        if command.dryRun {
            session.append(
                pools.map { PoolRecovery.row($0, sellsAgain: sellsAgain ?? false) }, to: "pools")
            throw Exit.failed
        }
        if let books, try await !repair(books) { return true }
        try await recover(pools, recovery, sellsAgain: sellsAgain)
        for node in reporting {
            let reply = try await node.client.send(
                AdminAPI.dismissLosses.with("report", node.losses.report))
            // The next round shows a report that has changed.
            guard reply.status != 409 else { continue }
            _ = try client.checked(reply)
            session.append(node.answer["possibleLosses"] as? [Any] ?? [], to: "losses")
        }
        hasActed = true
        return true
    }

    private static func followsRestore(_ survey: LossSurvey) -> Bool {
        let accepted = survey.nodes.filter {
            $0.losses.possibleLosses.contains(where: \.quarantined)
        }
        return !accepted.isEmpty && accepted.allSatisfy(\.losses.restored)
    }

    private func feed(_ survey: LossSurvey) async throws {
        session.show(["the database lacks entries, and is fed from the nodes' journals"])
        if command.dryRun { throw Exit.failed }
        let without = gone.subtracting(survey.nodes.map(\.name) + [Self.database]).sorted()
        do {
            try await session.run(
                StoreCommand.self,
                ["feed", "--admin", client.base] + without.flatMap { ["--without", $0] })
        } catch let code as ExitCode {
            throw session.stop("go on with `downpour store feed`, and then run this again", code)
        }
        (hasFed, hasActed) = (true, true)
    }

    /// - Returns: nil if the books add up, or no store has the postings of all shards.
    private func repairPlan() async throws -> RepairReply? {
        let answer = try await session.persist("the store") {
            try await client.send(AdminAPI.repairPlan)
        }
        guard answer.status != 404 else { return nil }
        let plan = try client.checked(answer).read()
        guard !plan.lines.isEmpty else { return nil }
        if command.dryRun { session.document["books"] = answer.object }
        return plan
    }

    /// - Returns: false if the plan has changed since it was shown.
    private func repair(_ plan: RepairReply) async throws -> Bool {
        // The question about the disks has named this step.
        let isEmpty = plan.corrections.isEmpty && !plan.hasOrders
        let isAgreed = isEmpty || command.yes || !gone.isEmpty
        guard try isAgreed || session.ask("Book these corrections?", or: "--yes") else {
            throw session.stop("the wallets of those shards pay nothing until they are booked")
        }
        let reply = try await session.persist("the repair") {
            try await client.send(AdminAPI.repair, RepairOrder(plan: plan.plan))
        }
        guard reply.status != 409 else { return false }
        let booked = try client.checked(reply).read()
        for key in ["corrections", "undebited", "unrecorded", "lostReceipts"] {
            session.append(reply[key] as? [Any] ?? [], to: key)
        }
        Console.say("booked \(booked.corrections.count) corrections; the books add up")
        if booked.hasOrders {
            Console.say("next: decide the orders' cases; see `downpour payment cases`")
        }
        return true
    }

    /// The pools that need no answer come first, so that their users do not wait for one.
    private func recover(
        _ pools: [PoolRecovery.Pool], _ recovery: PoolRecovery, sellsAgain: Bool?
    ) async throws {
        for pool in pools where !pool.state.needsAnswer {
            try await recovery.recover(pool, sellsAgain: sellsAgain ?? false)
        }
        let open = pools.filter(\.state.needsAnswer)
        if !open.isEmpty {
            let question =
                "Sell the quarantined units of \(open.count) pools again? Users may have been "
                + "told that they have some of them."
            let answer =
                try sellsAgain ?? session.ask(question, or: "--sell-again, or --yes for no")
            for pool in open { try await recovery.recover(pool, sellsAgain: answer) }
        }
        guard recovery.silent.isEmpty else {
            throw session.stop(
                "these pools do not reply: \(recovery.silent.joined(separator: ", ")); run this again",
                Exit.tryLater)
        }
    }

    private func finish(_ survey: LossSurvey) async throws {
        let absent = survey.absent.filter { !forgotten.contains($0) }.joined(separator: ", ")
        let running = survey.nodes.map(\.name).filter(gone.contains).joined(separator: ", ")
        if !hasActed, !running.isEmpty {
            Console.say("nothing of \(running) is given up: it runs, and none of its shards waits")
        }
        Console.say(hasActed ? "recovered: every shard serves" : "there is nothing to recover")
        if hasActed, !forgotten.isEmpty {
            Console.say("next: replace the forgotten nodes in the topology file, and apply it")
        }
        guard absent.isEmpty else {
            return Console.say(
                "no reply from \(absent), whose shards serve from other copies, so there is no "
                    + "audit. Start those nodes, or name them with --gone")
        }
        if command.dryRun { return }
        session.document["clean"] = false
        try await session.run(AuditCommand.self, ["--admin", client.base])
        session.document["clean"] = true
    }
}
