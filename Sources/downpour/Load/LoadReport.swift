import CLIShared
import CapacitySimulator
import EdgeTypes
import Histogram

/// What a live cluster did with a scenario's users, for people and as JSON.
struct LoadReport: Encodable {
    struct Check: Encodable {
        let name: String
        let holds: Bool
    }

    struct Latency: Encodable {
        var p50Ms = 0.0
        var p90Ms = 0.0
        var p99Ms = 0.0
        var p999Ms = 0.0
        var maxMs = 0.0

        init(_ histogram: Histogram<UInt64>) {
            func ms(_ percentile: Double) -> Double { LoadReport.ms(histogram, percentile) }
            p50Ms = ms(50)
            p90Ms = ms(90)
            p99Ms = ms(99)
            p999Ms = ms(99.9)
            maxMs = ms(100)
        }

        var cells: [String] { [p50Ms, p90Ms, p99Ms, p999Ms, maxMs].map(Figures.ms) }
    }

    struct Pool: Encodable {
        let name: String
        let users: UInt64
        let packets: Int64
        let granted: UInt64
        let grantedFen: Int64
        let unserved: UInt64
        let outcomes: [String: UInt64]
        /// For a sale, the orders that were paid.
        let paid: UInt64?
        let answersPerSecond: Double
        let latency: Latency
    }

    let scenario: String
    let file: String
    let users: UInt64
    let nodes: Int
    let connections: Int
    /// True if users were sent to their own nodes, and false if to the nodes in turn.
    let routed: Bool
    let holds: Bool
    /// One sentence about the SLO.
    let verdict: String
    let objectives: [CapacityReport.Judged]
    let checks: [Check]
    let pools: [Pool]
    /// Of all pools' users, from the intended moment.
    let latency: Latency
    /// How often one was told to try again, or lost its connection.
    let retries: Int
    /// How long after their moments users were sent.
    let generatorLate: Latency
    let entrance: String
    /// From the first user's intended time to the last reply.
    let repliesPerSecond: Double
    let unserved: UInt64
    /// Room events that viewers received; nil without rooms.
    let roomDeliveries: Int?
    /// With `--compare`.
    var prediction: LoadPrediction?

    init(
        _ scenario: CapacityScenario, file: String, nodes: Int, connections: Int, run: LoadRun
    ) {
        self.scenario = scenario.name
        self.file = file
        self.nodes = nodes
        self.connections = connections
        users = scenario.users
        routed = run.isRouted
        retries = run.driver.retries
        generatorLate = Latency(run.workload.lateness)
        let isShared = scenario.entrance.connections != .each
        entrance = scenario.entrance.text(connectionsPerNode: isShared ? connections / nodes : nil)
        let firstNs = run.tallies.map(\.firstNs).min() ?? 0
        let lastNs = run.tallies.map(\.lastNs).max() ?? 0
        repliesPerSecond = lastNs > firstNs ? Double(users) * 1e9 / Double(lastNs - firstNs) : 0
        unserved = run.tallies.reduce(0) { $0 + $1.unserved }
        roomDeliveries = scenario.rooms.isEmpty ? nil : run.workload.deliveries
        pools = run.tallies.map(Pool.init)
        var all = PoolTally.histogram()
        for tally in run.tallies { all.add(tally.latencies) }
        latency = Latency(all)
        let judgement = CapacityJudgement(
            scenario, percentileMs: { Self.ms(all, $0) },
            unservedPercent: run.tallies.map(\.unservedPercent).max() ?? 0,
            errorPercent: 100 * Double(run.tallies.reduce(0) { $0 + $1.failed }) / Double(users),
            doorsMs: nil)
        objectives = judgement.objectives
        verdict = judgement.sentence + scenario.phonesCaveat
        checks = Self.checks(run) + Self.furtherChecks(scenario, run)
        holds = judgement.holds && checks.allSatisfy(\.holds)
    }

    static func ms(_ histogram: Histogram<UInt64>, _ percentile: Double) -> Double {
        let ns = percentile >= 100 ? histogram.max : histogram.valueAtPercentile(percentile)
        return Double(ns / 1_000) / 1_000
    }

    private static func checks(_ run: LoadRun) -> [Check] {
        let pools = Array(zip(run.tallies, run.books))
        func all(_ name: String, _ holds: (PoolTally) -> Bool) -> Check {
            Check(name: name, holds: run.tallies.allSatisfy(holds))
        }
        return [
            all("everybody was answered, without an error") { $0.failed == 0 },
            all("no packet was granted twice, and none that there was not") {
                $0.wrongPackets == 0 && $0.granted <= UInt64($0.pool.packets)
            },
            all("no more was paid out than there was") { $0.fen <= $0.pool.amountFen },
            Check(
                name: "what users were told is what the cluster says it granted, to the fen",
                holds: pools.allSatisfy { tally, books in
                    guard let books else { return false }
                    // Who heard nothing may have been granted something.
                    return tally.failed > 0
                        ? books.packets >= tally.granted && books.fen >= tally.fen
                        : books.packets == tally.granted && books.fen == tally.fen
                }),
        ]
    }

    /// The checks of sales and rooms, for scenarios that have them.
    private static func furtherChecks(_ scenario: CapacityScenario, _ run: LoadRun) -> [Check] {
        var checks: [Check] = []
        if scenario.pools.contains(where: \.isSale) {
            let holds = zip(run.tallies, run.books).allSatisfy { tally, books in
                tally.failedPayments == 0 && books?.sold == Int64(tally.paid)
            }
            checks.append(Check(name: "every payment was accepted and counted once", holds: holds))
        }
        if !scenario.rooms.isEmpty {
            let holds =
                run.workload.failedEvents == 0
                && run.workload.deliveries == run.workload.deliveriesDue
            checks.append(Check(name: "every viewer received every room event", holds: holds))
        }
        return checks
    }

    var text: String {
        let heads = ["", "users", "packets", "granted", "unserved", "answers/s"]
        let times = ["p50", "p90", "p99", "p99.9", "max"]
        var lines = [
            verdict, "",
            "\(scenario): \(Figures.grouped(Int64(users))) users, "
                + (nodes == 1 ? "one node" : "\(nodes) nodes") + ", \(entrance)",
        ]
        if nodes > 1 {
            lines.append(
                "  users went to " + (routed ? "their own nodes" : "the nodes, round-robin"))
        }
        lines += Figures.table([heads] + pools.map(\.cells))
        lines += ["", "Outcomes"]
        for pool in pools {
            let outcomes = pool.outcomes.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
                .map { "\($0.key) \(Figures.grouped(Int64($0.value)))" }
            let paid = pool.paid.map { "; paid \(Figures.grouped(Int64($0)))" } ?? ""
            lines.append("  \(pool.name): \(outcomes.joined(separator: ", "))\(paid)")
        }
        if retries > 0 { lines.append("  tried again \(Figures.grouped(Int64(retries))) times") }
        lines += ["", "Latency from the scheduled send time, ms"]
        var rows = [[""] + times] + pools.map { [$0.name] + $0.latency.cells }
        if pools.count > 1 { rows.append(["all"] + latency.cells) }
        rows.append(["the generator's delay"] + generatorLate.cells)
        lines += Figures.table(rows)
        if let prediction { lines += [""] + prediction.lines(beside: self) }
        lines += ["", "Checks"] + Figures.checks(checks.map { ($0.name, $0.holds) })
        return lines.joined(separator: "\n")
    }
}

extension LoadReport.Pool {
    init(_ tally: PoolTally) {
        name = tally.pool.name
        users = tally.pool.users
        packets = tally.pool.packets
        granted = tally.granted
        grantedFen = tally.fen
        unserved = tally.unserved
        outcomes = tally.outcomes
        paid = tally.pool.isSale ? tally.paid : nil
        answersPerSecond = tally.answersPerSecond
        latency = LoadReport.Latency(tally.latencies)
    }

    fileprivate var cells: [String] {
        [name]
            + [Int64(users), packets, Int64(granted), Int64(unserved), Int64(answersPerSecond)]
            .map(Figures.grouped)
    }
}
