import EdgeServer
import EdgeTypes
import Hummingbird
import NodeRuntime

/// Keeps the verdict for the console and the metrics.
///
/// The first running node asks all others for their status, and they ask it for the verdict. So the
/// calls grow with the number of nodes, and not with its square or with the open consoles.
actor VerdictWatch {
    private typealias Instant = ContinuousClock.Instant

    private static let freshness = Duration.seconds(1)
    private static let statusTimeoutMs: Int64 = 2_000
    /// Longer than the other node waits for a status.
    private static let verdictTimeoutMs: Int64 = 3_000

    private let runner: NodeRunner
    /// By whether this node has judged by itself.
    private var jobs: [Bool: (end: Instant?, task: Task<Verdict, any Error>)] = [:]
    private var last: (end: Instant, verdict: Verdict)?

    init(_ runner: NodeRunner) { self.runner = runner }

    nonisolated func add(to routes: AdminRoutes) {
        routes.serve(AdminAPI.verdict) { _, _ in
            AdminDeadline.allow(waitMs: Self.verdictTimeoutMs + Self.statusTimeoutMs)
            return try await self.job(isOwn: false).value
        }
        routes.get(AdminPeers.Route.verdict.rawValue, "The verdict, as this node makes it.") {
            _, _ in
            AdminDeadline.allow(waitMs: Self.statusTimeoutMs)
            return try await self.job(isOwn: true).value
        }
    }

    /// For a scrape, which must not wait for a node that hangs: the verdict that the previous scrape
    /// has asked for, unless that is old and a new one comes within 500 ms.
    func latest() async -> Verdict? {
        _ = job(isOwn: false)
        let start = Instant.now
        while last.map({ start - $0.end > .seconds(6) }) ?? true,
            Instant.now - start < .milliseconds(500), !Task.isCancelled
        {
            try? await Task.sleep(for: .milliseconds(10))
        }
        return last?.verdict
    }

    /// The job that runs or has just ended, or else a new one.
    private func job(isOwn: Bool) -> Task<Verdict, any Error> {
        if let job = jobs[isOwn], job.end.map({ Instant.now - $0 < Self.freshness }) ?? true {
            return job.task
        }
        let task = Task<Verdict, any Error> {
            defer { jobs[isOwn]?.end = .now }
            let verdict = try await isOwn ? judge() : ask()
            last = (.now, verdict)
            return verdict
        }
        jobs[isOwn] = (nil, task)
        return task
    }

    private func ask() async throws -> Verdict {
        let first = AdminPeers.running(runner).min { $0.name < $1.name }
        if let first, first.name < runner.options.name {
            let call = Task<Verdict, any Error> {
                try await AdminPeers(runner).get(
                    .verdict, of: first, timeoutMs: Self.verdictTimeoutMs)
            }
            if let verdict = try? await call.value { return verdict }
        }
        return try await job(isOwn: true).value
    }

    private func judge() async throws -> Verdict {
        let peers = AdminPeers.running(runner)
        let calls = peers.map { peer in
            Task<NodeStatus, any Error> {
                try await AdminPeers(runner).get(.status, of: peer, timeoutMs: Self.statusTimeoutMs)
            }
        }
        var nodes = [try await AdminStatus.status(runner)]
        var rejecting = Set<String>()
        for (peer, call) in zip(peers, calls) {
            do { nodes.append(try await call.value) } catch {
                if (error as? AdminPeers.Failure)?.status == 401 { rejecting.insert(peer.name) }
            }
        }
        var cluster: ClusterReply?
        if let service = runner.cluster {
            cluster = try await AdminStatus.status(service, loops: runner.loops.count)
        }
        return Verdict(cluster: cluster, nodes: nodes, rejecting: rejecting)
    }
}

extension MetricsText {
    static func problems(_ verdict: Verdict) -> String {
        var text = Page()
        for kind in ProblemKind.allCases {
            text.add(
                "downpour_problem", "gauge",
                "1 while the verdict on the whole cluster has this problem.",
                "problem=\"\(kind.rawValue)\",severity=\"\(kind.severity)\",section=\"\(kind.section)\"",
                verdict.problems(of: kind).isEmpty ? 0 : 1)
        }
        return text.rendered
    }
}
