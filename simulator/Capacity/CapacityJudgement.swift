/// Whether a scenario's SLO holds over all replications.
///
/// With several replications, the upper end of the confidence interval is judged.
public struct CapacityJudgement: Sendable {
    public var objectives: [CapacityReport.Judged] = []
    /// Set if the phones exceed the default limit on connections. That changes only `sentence`.
    private(set) var misfit: String?

    public init(_ scenario: CapacityScenario, _ results: [CapacityResult]) {
        func upper(_ value: (CapacityResult) -> Double) -> Double {
            ConfidenceInterval(results.map(value)).upper
        }
        self.init(
            scenario,
            percentileMs: { percentile in
                upper { CapacityReport.ms($0.percentileNs(percentile)) }
            },
            unservedPercent: upper { $0.unservedPart * 100 },
            errorPercent: upper { $0.errorPart * 100 },
            // Never is as long as the run.
            doorsMs: upper { CapacityReport.ms($0.doorsNs ?? $0.endNs) })
        if scenario.audience != nil, let most = scenario.mostUnserved {
            let percent = upper { ($0.show?.unservedPart ?? 0) * 100 }
            add("requests", percent, limit: most * 100, "%")
        }
        for destination in Settlement.Destination.allCases {
            guard let mostNs = scenario.mostSettlingNs[destination] else { continue }
            add(
                destination.rawValue, upper { $0.settlement.seconds(until: destination) ?? 0 },
                limit: Double(mostNs) / 1e9, "s")
        }
        let uncredited = upper { Double($0.settlement.uncredited) }
        if uncredited > 0, scenario.mostSettlingNs[.wallets] != nil {
            add("uncredited", uncredited, limit: 0, "wins")
        }
        let unstored = upper { Double($0.settlement.nodesLostWithRows) }
        if unstored > 0, scenario.mostSettlingNs.keys.contains(where: { $0 != .wallets }) {
            add("unstored", unstored, limit: 0, "nodes")
        }
        // The run lets another node serve these shards, so its figures are too good.
        let unavailable = upper { Double($0.shardsWithoutCopy) }
        if unavailable > 0, scenario.replicas > 1, scenario.hasSLO {
            add("unavailable", unavailable, limit: 0, "shards")
        }
        if let bits = scenario.bandwidth {
            let most = results.map(\.machines.mostBitsPerSecond).max() ?? 0
            add("bandwidth", Double(most) / 1e6, limit: Double(bits) / 1e6, "Mbit/s")
        }
        let fullest = results.map(\.machines).max { $0.mostConnections < $1.mostConnections }
        let limit = scenario.connectionLimit
        if scenario.maxConnections != nil {
            add(
                "connections", Double(fullest?.mostConnections ?? 0), limit: Double(limit), "a node"
            )
        } else if let excess = fullest?.excess(overConnections: limit) {
            misfit =
                "The phones do not fit: \(excess), but accepts \(Text.grouped(Int64(limit))) "
                + "unless you raise `--max-connections`"
        }
    }

    /// - Parameter doorsMs: nil: nobody has measured it, and it is not judged.
    public init(
        _ scenario: CapacityScenario, percentileMs: (Double) -> Double, unservedPercent: Double,
        errorPercent: Double = 0, doorsMs: Double?
    ) {
        self.init(
            latencies: scenario.objectives, mostUnserved: scenario.mostUnserved,
            percentileMs: percentileMs, unservedPercent: unservedPercent, errorPercent: errorPercent
        )
        if let mostNs = scenario.mostDoorsNs, let doorsMs {
            add("doors", doorsMs, limit: CapacityReport.ms(mostNs), "ms")
        }
    }

    /// Judges one run's latencies, errors and unserved share.
    public init(
        latencies: [CapacityScenario.Objective], mostUnserved: Double?,
        percentileMs: (Double) -> Double, unservedPercent: Double, errorPercent: Double
    ) {
        for objective in latencies {
            add(
                Self.name(ofPercentile: objective.percentile),
                percentileMs(objective.percentile),
                limit: CapacityReport.ms(objective.atMostNs), "ms", percentile: objective.percentile
            )
        }
        // A quick error is not a quick reply: a p99 leaves room for errors for 1 % of the users.
        if errorPercent > 0, let highest = latencies.map(\.percentile).max() {
            add("errors", errorPercent, limit: 100 - highest, "%")
        }
        if let most = mostUnserved {
            add("unserved", unservedPercent, limit: most * 100, "%")
        }
    }

    /// For example "p99.9", or "max" for 100.
    static func name(ofPercentile percentile: Double) -> String {
        percentile >= 100 ? "max" : "p" + Text.number(percentile, digits: 7)
    }

    private mutating func add(
        _ name: String, _ value: Double, limit: Double, _ unit: String, percentile: Double? = nil
    ) {
        objectives.append(
            CapacityReport.Judged(
                name: name, value: value, limit: limit, unit: unit, holds: value <= limit,
                margin: limit > 0 ? (limit - value) / limit : value > 0 ? -1 : 0,
                percentile: percentile))
    }

    public var holds: Bool { objectives.allSatisfy(\.holds) }

    public var sentence: String {
        guard let misfit else { return sloSentence }
        return misfit + (objectives.isEmpty ? "." : ". If you do, t" + sloSentence.dropFirst())
    }

    private var sloSentence: String {
        guard let worst = objectives.min(by: { $0.margin < $1.margin }) else {
            return "There is no SLO in this scenario, so there is none to break."
        }
        let value =
            "\(worst.name) \(worst.name == "connections" ? "are" : "is") \(Text.number(worst.value)) \(worst.unit)"
        let limit = "\(Text.number(worst.limit)) \(worst.unit)"
        let margin = Text.number(worst.margin.magnitude * 100, digits: 3)
        if worst.limit == 0, !worst.holds {
            return "The SLO does not hold: \(value), and its limit is \(limit)."
        }
        if worst.margin < -1 {
            let times = Text.number(1 - worst.margin, digits: 3)
            return "The SLO does not hold: \(value), \(times) times its limit of \(limit)."
        }
        return holds
            ? "The SLO holds: \(value) of \(limit), \(margin) % to spare where it is tightest."
            : "The SLO does not hold: \(value), \(margin) % over its limit of \(limit)."
    }
}
