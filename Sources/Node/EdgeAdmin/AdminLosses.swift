import Checkpoints
import EdgeCluster
import EdgeRecovery
import EdgeReplica
import EdgeServer
import EdgeStores
import EdgeTypes
import Hummingbird
import NodeRuntime

/// `/v1/losses`: this node's shards that wait because their log is short, and those that may have
/// lost entries.
enum AdminLosses {
    static let fields = [Schema.Field.required("process", .text, "That of GET /v1/losses.")]

    static func add(to routes: AdminRoutes, _ runner: NodeRunner) {
        routes.serve(AdminAPI.losses) { _, _ in try await report(runner) }
        routes.serve(AdminAPI.acceptLoss) { request, _ in
            let shown = try await AdminBody(request, fields).text("process")
            guard let replicas = runner.cluster?.replicas, shown == process(replicas) else {
                throw changed("this node has no arbiter, or has restarted since its loss was shown")
            }
            AdminAction.describe(subject: runner.options.name)
            let logs = try await replicas.withNode { $0.extensibleLogs }
            let store = replicas.parts.store
            let found = try? await BackgroundThread.run {
                let log = try StoredLog(store)
                return (shards: try log.continuable(logs), marks: log.ends)
            }
            guard let found else {
                throw AdminJSON.problem(.tryAgain, "shards are rebuilt from the store, which fails")
            }
            try await replicas.withNode { $0.acceptLoss(of: found.shards, marks: found.marks) }
            return AcceptedLoss(shards: found.shards)
        }
        routes.serve(AdminAPI.dismissLosses) { request, _ in
            if let text = request.uri.queryParameters["copy"] {
                guard let answer = CopyAnswer(rawValue: String(text)) else {
                    throw AdminProblem.badRequest("copy must be moved or older")
                }
                AdminDeadline.allow(waitMs: 20_000)
                if let pool = try await runner.settleCopy(isOlder: answer == .older) {
                    throw AdminJSON.problem(
                        .tryAgain, "a node with a part of '\(pool)' does not reply; start all nodes"
                    )
                }
                return Dismissal()
            }
            let shown = request.uri.queryParameters["report"].map(String.init)
            guard let reports = runner.losses.update({ $0.dismiss(shown: shown) }) else {
                throw changed("the reports have changed since they were shown")
            }
            try await BackgroundThread.run { try runner.losses.save() }
            // Shards that no node serves make it wait up to three times.
            AdminDeadline.allow(waitMs: 20_000)
            let resumed = try await BooksRepair(runner).follow(
                dismissed: reports, canRepair: AdminRepair.sharedStore(runner.options) != nil)
            return Dismissal(dismissed: reports.count, resumed: resumed)
        }
    }

    private static func changed(_ cause: String) -> AdminProblem {
        AdminProblem(
            status: .conflict, code: "report-changed",
            detail: cause + ", so nothing was changed; run `downpour recover` again")
    }

    /// A process finds its loss at its start, so it stands for that loss.
    private static func process(_ replicas: ReplicaService) -> String {
        String(replicas.parts.start.me.boot, radix: 16)
    }

    private static func report(_ runner: NodeRunner) async throws -> LossReport {
        let file = runner.losses.file
        var report = LossReport(node: runner.options.name, report: ShortShard.id(of: file.reports))
        report.waiting = file.waiting.map(reply)
        report.possibleLosses = file.reports.map(reply)
        report.debitsWaiting = try await BooksRepair(runner).suspendedShards().map { Int($0) }
        if let copy = try await BackgroundThread.run({ FoundCopy.read(in: runner.directory) }) {
            report.isCopy = true
            report.pausedRains = copy.pools.filter(\.isRain).map(\.name).sorted()
            report.pausedSkus = copy.pools.filter { !$0.isRain }.map(\.name).sorted()
        }
        var logs: [EntryHeader] = []
        if let replicas = runner.cluster?.replicas {
            report.process = process(replicas)
            logs = try await replicas.withNode { $0.extensibleLogs }
            report.shortLogs = try await replicas.withNode { $0.agent.shortLogs }
            let accepted = file.reports.filter(\.isAccepted)
            if !accepted.isEmpty, accepted.allSatisfy({ $0.reason == .nodesForgotten }) {
                report.restored = try await NodeForgetting.followsRestore(replicas)
            }
        }
        guard !file.waiting.isEmpty, let store = try NodeRunner.storeURL(runner.options) else {
            return report
        }
        // An empty directory knows no pools; the store does.
        let completed = try? await BackgroundThread.run { [report, logs] in
            var report = report
            let (log, shards) = (try StoredLog(store), file.waiting.map(\.shard))
            let names = try log.poolNames(on: shards, limit: ShortShard.mostPools)
            report.waiting = file.waiting.map { shard in
                var shard = shard
                shard.add(pools: names[shard.shard] ?? [])
                return reply(shard)
            }
            report.unrestorable = try file.waiting.filter {
                try !log.canRestore($0.shard, after: $0.entries)
            }.map(\.shard)
            let continuable = try log.continuable(logs)
            report.needsRestart = shards.filter { !continuable.contains($0) }
            report.pools = try log.pools(on: shards, limit: ShortShard.mostPools).map(
                PoolAtRisk.init)
            return report
        }
        return completed ?? report
    }

    private static func reply(_ shard: ShortShard) -> LossReport.Shard {
        .init(
            shard: shard.shard, reason: shard.reason.rawValue, cause: shard.cause,
            journalEntries: shard.entries, storeEntries: shard.stored, sinceMs: shard.sinceMs,
            since: shard.since, pools: shard.pools, quarantined: shard.isAccepted)
    }
}

extension PoolAtRisk {
    init(_ pool: StoredLog.PoolPart) {
        self.init(
            id: pool.name, family: pool.family, wins: pool.wins, winsFen: pool.winsFen,
            soldUnits: pool.soldUnits, unpaidUnits: pool.unpaidUnits, heldUnits: pool.heldUnits)
    }
}

extension MetricsText {
    static func addLosses(_ runner: NodeRunner, _ text: inout Page) async throws {
        let (counts, books) = (runner.losses.counts, try await BooksRepair(runner).standing())
        text.add(
            "downpour_shards_unrepaired", "gauge",
            "Shards that have had a loss, and no repair of the wallets since.", "",
            Double(books.unrepaired))
        text.add(
            "downpour_shards_waiting", "gauge",
            "Shards that this node does not serve because their log is short.", "",
            Double(counts.waiting))
        text.add(
            "downpour_shards_possibly_lost", "gauge",
            "Shards that may have lost acknowledged entries, until `downpour recover` has shown it.",
            "",
            Double(counts.reported))
    }
}
