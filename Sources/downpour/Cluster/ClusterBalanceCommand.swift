import ArgumentParser
import CLIShared
import EdgeAdmin
import Foundation
import Quantities
import Rooms

/// `downpour cluster balance`.
struct ClusterBalanceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "balance", abstract: "Move viewers to their own nodes, a few at a time.",
        discussion: """
            Run it after a rolling restart or a change of the topology, once the balancers have \
            the new lists. Nodes close the connections of other nodes' users, whose apps then \
            reconnect. Nodes that are still too full do the same with viewers that send no hint. \
            A few viewers move first. If the balancers ignore their hints, only the counts are evened out. \
            Viewers stay during their room's rain, and for a minute around the opening of a rain \
            or sale. If you interrupt the command, the moves end within 5 s.

            Exit code 0: done; 1: viewers or shards were still waiting after --wait, a balancer \
            sends viewers to the wrong nodes, or a node did not reply.
            """)

    private typealias Nodes = [String: ViewerBalance.Census]

    private struct Report: Encodable {
        var nodes: Nodes = [:]
        var shares: [String: Int] = [:]
        var moved = 0
        /// The viewers that a rush has kept from moving.
        var held = 0
        var routing = ViewerBalance.Routing.hinted
    }

    /// The time that apps get to reconnect before they are counted.
    private static let reconnecting = Duration.seconds(2)
    private static let blindNote =
        "the balancers do not follow the viewers' hints, so only the counts are evened out; if they "
        + "should, renew their map with `downpour topology export --admin`"

    @Option(help: "How many viewers to move each second, in the whole cluster.") var rate = 500
    @Option(help: "How long to wait for rains to end and for shards to arrive.") var wait = "10m"
    @Flag(help: "Do not wait for rains to end or for shards to arrive.") var force = false
    @Flag(help: "Count the viewers, and move none.") var dryRun = false
    @OptionGroup var options: AdminOptions

    func validate() throws {
        guard (1...1_000_000).contains(rate) else {
            throw ValidationError("--rate: expected 1 to 1000000, got \(rate)")
        }
        do { _ = try Durations.milliseconds(wait) } catch {
            throw ValidationError("--wait: \(error)")
        }
    }

    func run() async throws {
        let deadline = ContinuousClock.now + .milliseconds(try Durations.milliseconds(wait))
        var report = Report()
        if !dryRun {
            if !force { try await awaitShards(until: deadline) }
            for goal in ViewerBalance.Goal.allCases
            where report.held == 0 && report.routing != .stale {
                try await pursue(goal, until: deadline, &report)
            }
        }
        report.nodes = try await round(.own, count: 0, since: .now)
        report.shares = ViewerBalance.shares(report.nodes)
        try show(report)
        if !dryRun, let problem = problem(report) {
            Console.note("downpour: " + problem)
            throw Exit.failed
        }
    }

    /// Balancers route by where the shards should be, so viewers would return to the wrong nodes.
    private func awaitShards(until deadline: ContinuousClock.Instant) async throws {
        for attempt in 0... {
            let reply = try await options.client.send(AdminAPI.topology)
            // Without an arbiter, no shard ever moves.
            if try reply.status == 404
                || options.client.checked(reply).read().state == "settled"
            {
                return
            }
            guard ContinuousClock.now < deadline else {
                Console.note(
                    "downpour: some shards are not on their nodes, so no viewer was moved; see "
                        + "`downpour topology status`, or use --force")
                throw Exit.failed
            }
            if attempt == 0 {
                Console.note(
                    "waiting for shards to reach their nodes; `downpour topology status` says why")
            }
            try await Task.sleep(for: .seconds(1))
        }
    }

    /// Ends, because only connections from before its start are moved.
    private func pursue(
        _ goal: ViewerBalance.Goal, until deadline: ContinuousClock.Instant, _ report: inout Report
    ) async throws {
        let begun = ContinuousClock.now
        var before = try await round(goal, count: 0, since: begun)
        let trialSize = ViewerBalance.trialSize(nodes: before.count)
        let trialEnd = goal == .own || report.routing == .blind ? report.moved + trialSize : 0
        while true {
            let isTrial = report.moved < trialEnd
            let count = min(rate * Int(ViewerBalance.roundMs / 1_000), isTrial ? trialSize : .max)
            let nodes = try await round(
                goal, count: count, since: begun, ignoresHints: report.routing == .blind)
            let moved = nodes.values.reduce(0) { $0 + $1.moved }
            let left = ViewerBalance.surplus(nodes, for: goal).values.reduce(0, +)
            if moved > 0 {
                report.moved += moved
                Console.note("moved \(report.moved) viewers, \(left) to go")
                if goal == .even || left == 0 || isTrial {
                    try await Task.sleep(for: Self.reconnecting)
                }
                let after = try await round(goal, count: 0, since: begun)
                guard helps(goal, from: before, to: after, &report) else { return report.held = 0 }
                before = after
                continue
            }
            if left > 0, report.held == 0 {
                Console.note("\(left) viewers wait for a rain or sale in their room")
            }
            report.held = left
            guard left > 0, ContinuousClock.now < deadline else { return }
            try await Task.sleep(until: min(deadline, .now + .milliseconds(ViewerBalance.roundMs)))
        }
    }

    /// Judges a round by where its viewers have returned.
    private func helps(
        _ goal: ViewerBalance.Goal, from before: Nodes, to after: Nodes, _ report: inout Report
    ) -> Bool {
        switch goal {
        case .own:
            report.routing = ViewerBalance.routing(after)
            if report.routing == .blind { Console.note(Self.blindNote) }
            return report.routing == .hinted
        case .even:
            return report.routing == .hinted
                || ViewerBalance.excess(after) < ViewerBalance.excess(before)
        }
    }

    private func round(
        _ goal: ViewerBalance.Goal, count: Int, since: ContinuousClock.Instant,
        ignoresHints: Bool = false
    )
        async throws -> Nodes
    {
        var order = ViewerBalance.Order(
            goal: goal, count: count,
            olderThanMs: Int64((ContinuousClock.now - since) / .milliseconds(1)), force: force)
        if ignoresHints { order.ignoresHints = true }
        return try await options.client.require(AdminAPI.balance, order).read().nodes
    }

    private func problem(_ report: Report) -> String? {
        if report.held > 0 {
            return
                "\(report.held) viewers were not moved; run this again after the rain, or use --force"
        }
        if report.routing == .blind {
            // The margin allows for chance in a small audience.
            let isEven = report.nodes.allSatisfy {
                $1.viewers <= report.shares[$0, default: 0] * 5 / 4 + 5
            }
            return isEven
                ? nil
                : "viewers return to the full nodes; make the balancers choose by the "
                    + "fewest connections, or renew their map with `downpour topology export --admin`"
        }
        let misrouted = report.nodes.values.reduce(0) { $0 + $1.misrouted }
        // A few always take a balancer's second try.
        guard misrouted * 20 > report.nodes.values.reduce(0, { $0 + $1.viewers }) else {
            return nil
        }
        return "\(misrouted) viewers sent a hint and reached another node; run "
            + "`downpour topology export --admin`, reload the balancers, and balance again"
    }

    private func show(_ report: Report) throws {
        guard !options.json else {
            let encoder = JSONEncoder()
            encoder.outputFormatting = .sortedKeys
            return Console.say(String(decoding: try encoder.encode(report), as: UTF8.self))
        }
        let rows = report.nodes.sorted { $0.key < $1.key }.map { name, node -> [String] in
            let counts: [Int] = [
                node.viewers, report.shares[name] ?? 0, node.movable + node.held, node.held,
            ]
            return [name] + counts.map(String.init)
        }
        let header = ["node", "viewers", "share", "of other nodes", "held by a rain"]
        for line in Figures.aligned([header] + rows) { Console.say(line) }
    }
}
