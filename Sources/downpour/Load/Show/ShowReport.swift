import CLIShared
import CapacitySimulator
import Foundation
import Histogram
import ScenarioFiles

/// What a live cluster did with a show, for people and as JSON.
struct ShowReport: Encodable {
    struct Request: Encodable {
        let count: Int
        let served: Int
        let retries: Int
        let merged: Int
        let errors: [String: Int]
        let rejection: String?
        let latency: LoadReport.Latency
    }

    struct Pool: Encodable {
        let name: String
        let granted: Int
        let grantedFen: Int64
        let paid: Int?
        let outcomes: [String: Int]
    }

    /// Grabs and reservations as the nodes counted them, and those that they sent on to another node.
    struct Hops: Encodable {
        let requests: Int64
        let forwarded: Int64
        let share: Double
    }

    let scenario: String
    let file: String
    let viewers: Int
    /// How the run differs from its file.
    let differences: [String]
    let disconnections: Int
    /// Messages of the room and of inboxes that phones received.
    let pushes: Int
    let requests: [String: Request]
    let pools: [Pool]
    let hops: Hops?
    /// Of grabs and reservations.
    let latency: LoadReport.Latency
    let generatorLate: LoadReport.Latency
    let holds: Bool
    let verdict: String
    let objectives: [CapacityReport.Judged]
    let checks: [LoadReport.Check]

    init(_ run: ShowRun, file: String, differences: [String], locality: DemoLocality?) {
        let show = run.show
        (self.file, self.differences) = (file, differences)
        scenario = show.scenario.name
        viewers = run.viewers.count
        disconnections = show.disconnections
        pushes = show.pushes
        requests = show.tallies.mapValues {
            Request(
                count: $0.count, served: $0.served, retries: $0.retries, merged: $0.merged,
                errors: $0.errors, rejection: $0.rejection, latency: .init($0.latencies))
        }
        pools = show.pools.map {
            Pool(
                name: $0.plan.name, granted: $0.granted, grantedFen: $0.fen,
                paid: $0.isSale ? $0.paid : nil, outcomes: $0.outcomes)
        }
        hops = locality.map {
            Hops(
                requests: $0.requests, forwarded: $0.forwarded,
                share: min(1, Double($0.forwarded) / Double($0.requests)))
        }
        var taps = PoolTally.histogram()
        for name in ["rain.grab", "stock.reserve"] {
            if let tally = show.tallies[name] { taps.add(tally.latencies) }
        }
        latency = .init(taps)
        generatorLate = .init(show.loop.lateness)
        let unserved = requests.values.map { Double($0.count - $0.served) / Double($0.count) }
        let judgement = CapacityJudgement(
            latencies: show.scenario.objectives, mostUnserved: show.scenario.mostUnserved,
            percentileMs: { LoadReport.ms(taps, $0) }, unservedPercent: 100 * (unserved.max() ?? 0),
            errorPercent: 0)
        objectives = judgement.objectives
        verdict = judgement.sentence
        checks = Self.checks(run)
        holds = judgement.holds && checks.allSatisfy(\.holds)
    }

    private static func checks(_ run: ShowRun) -> [LoadReport.Check] {
        func all(_ name: String, _ holds: (ShowPool) -> Bool) -> LoadReport.Check {
            .init(name: name, holds: run.show.pools.allSatisfy(holds))
        }
        return [
            .init(
                name: "every viewer entered the room", holds: run.viewers.allSatisfy(\.hasJoined)),
            .init(
                name: "no request got a permanent error",
                holds: run.show.tallies.values.allSatisfy { $0.rejection == nil }),
            all("every pool was tapped, and every tap got its outcome") {
                $0.undecided == 0 && (!$0.outcomes.isEmpty || $0.participants == 0)
            },
            all("nothing was granted twice, and no more than there was") {
                !$0.hasDoubleGrant && $0.granted <= $0.plan.units && $0.fen <= $0.plan.fen
            },
            all(
                "viewers were told what the cluster says it granted, to the fen", \.agreesWithBooks),
            all("every payment was accepted and counted once") {
                $0.paid == $0.payments && $0.books?.sold == Int64($0.paid)
            },
            .init(
                name: "every wallet holds its play money and wins, less its gifts",
                holds: !run.isUnreachable && run.wrongWallets == 0),
        ]
    }

    var text: String {
        func grouped(_ count: Int) -> String { Figures.grouped(Int64(count)) }
        func list(_ counts: [String: Int]) -> String {
            counts.sorted { $0.key < $1.key }.map { "\(grouped($1)) × \($0)" }.joined(
                separator: ", ")
        }
        let kinds = requests.sorted { ($1.value.count, $0.key) < ($0.value.count, $1.key) }
        var rows = [["", "requests", "served", "retries", "p50 ms", "p90", "p99", "p99.9", "max"]]
        for (name, one) in kinds {
            rows.append(
                [name] + [one.count, one.served, one.retries].map(grouped) + one.latency.cells)
        }
        rows.append(["the generator's delay", "", "", ""] + generatorLate.cells)
        var lines = [verdict] + differences
        lines += [
            "",
            "\(scenario): \(grouped(viewers)) viewers received \(grouped(pushes)) messages, "
                + "and lost \(grouped(disconnections)) connections",
        ]
        lines += Figures.table(rows) + ["", "Outcomes"]
        for pool in pools {
            let paid = pool.paid.map { "; \(grouped($0)) paid" } ?? ""
            lines.append("  \(pool.name): \(list(pool.outcomes))\(paid)")
        }
        for (name, one) in kinds where !one.errors.isEmpty {
            let reason = one.rejection.map { " (\($0))" } ?? ""
            lines.append("  errors of \(name): \(list(one.errors))\(reason)")
        }
        let merged = requests.mapValues(\.merged).filter { $0.value > 0 }
        if !merged.isEmpty { lines.append("  merged into waiting requests: \(list(merged))") }
        if let hops {
            lines.append(
                String(format: "  %.1f %%", 100 * hops.share)
                    + " of \(Figures.grouped(hops.requests)) grabs and reservations hopped to another node"
            )
        } else {
            lines.append("  hops were not counted; counting needs grabs, several nodes and --admin")
        }
        lines += ["", "Checks"] + Figures.checks(checks.map { ($0.name, $0.holds) })
        return lines.joined(separator: "\n")
    }
}
