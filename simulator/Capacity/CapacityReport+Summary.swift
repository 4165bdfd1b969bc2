import EdgeTypes
import Simulator

/// The sentences and tables that the terminal report and the page share.
extension CapacityReport {
    /// The plan; empty without an SLO, which any number of nodes keeps.
    var needs: [CapacityPlan.Need] { objectives.isEmpty ? [] : plan ?? [] }

    var headline: String { "\(Text.count(users, "user")) on \(Text.count(nodes, "node"))" }

    static func label(losses: Int) -> String {
        losses == 0 ? "no node lost" : "\(Text.count(losses, "node")) lost"
    }

    static func purpose(_ need: CapacityPlan.Need) -> String {
        need.losses == 0
            ? "for the load" : "to keep the SLO even with \(label(losses: need.losses))"
    }

    /// What the scenario's own losses do, and when the money has arrived.
    var consequences: [String] {
        let impact = replications[0].lossImpact
        let money = replications[0].settlement.sentence(
            isWhole: impact?.shardsWithoutCopy ?? 0 == 0)
        // The advice has already described a loss that the plan chose.
        return [
            outgrownNodes == nil ? impact?.sentence : nil, money, replications[0].show?.sentence,
        ].compactMap { $0 }
    }

    static func size(_ need: CapacityPlan.Need) -> String? {
        need.nodes.map { (need.isUpperBound == true ? "at most " : "") + Text.count($0, "node") }
    }

    /// Compares a need with the scenario's nodes.
    func comparison(_ needed: Int) -> String {
        let nodes = outgrownNodes ?? nodes
        if needed == nodes { return "as many as the scenario has" }
        let difference = Text.grouped(Int64(abs(needed - nodes)))
        return "\(difference) \(needed > nodes ? "more" : "fewer") than the scenario's \(nodes)"
    }

    /// Says why no count is enough, or why a count is higher than the CPUs need.
    func explanations(_ need: CapacityPlan.Need) -> [String] {
        guard let needed = need.nodes else { return need.causes.filter { !causes.contains($0) } }
        if need.isUpperBound == true {
            return ["Fewer were not tried, since they would not lower the advice."]
        }
        if let connected = advice?.forConnections, connected > needed,
            need.losses == needs.last?.losses
        {
            return ["These counts leave out `max-connections`, which needs \(connected) nodes."]
        }
        guard need.losses > 0, let fewer = need.trials.last(where: { $0.nodes < needed }),
            fewer.utilisation < 0.7
        else { return [] }
        return [
            "Fewer nodes have enough CPU. The others only make the users of a lost node a smaller part of all."
        ]
    }

    var planNote: String {
        let loss = needs.compactMap(\.assumption).first.map {
            " Counts include the lost nodes. " + $0
        }
        return
            "Each count is the smallest tried that kept the SLO with one seed, with a CPU for each event "
            + "loop and without a reserve." + (loss ?? "")
            + (needs.first?.ownLosses == nil
                ? ""
                : " These counts leave out the scenario's own `losses`, but the advice has them.")
    }

    var bottleneckSentence: String {
        let all = Text.percent(utilisations[0].value)
        let hottest = Text.percent(utilisations[1].value)
        switch bottleneck {
        case Self.allCPUs:
            return "Bottleneck: the nodes' CPUs, which are \(all) busy in the busiest 100 ms. "
                + "The busiest event loop reaches \(hottest)."
        case Self.hottestCPU:
            return "Bottleneck: one event loop, which is \(hottest) busy in its busiest 100 ms, "
                + "while all CPUs together reach \(all)."
        default:
            return "No bottleneck: all CPUs together reach \(all) in the busiest 100 ms, and the "
                + "busiest event loop \(hottest)."
        }
    }

    /// Facts about shedding, the disk, the store and the traffic between nodes.
    var notes: [String] {
        let first = replications[0]
        var notes = first.admission.sentences
        if utilisations[2].value >= 0.5 {
            notes.append(
                "The busiest disk syncs \(Text.percent(utilisations[2].value)) of the time. That is "
                    + "no limit: entries that arrive during one sync share the next.")
        }
        let lag = Text.duration(ms: first.storeLongestLagSeconds * 1_000)
        let drain = Text.duration(ms: first.storeDrainSeconds * 1_000)
        notes.append(
            first.storeLongestLagSeconds < 1
                ? "The store keeps up: it lags by at most \(lag)."
                : "The store falls behind by up to \(lag), and is complete \(drain) after the last "
                    + "grant or payment. This delays no user.")
        if first.forwards > 0 {
            notes.append(
                "\(Text.count(first.forwards, "request")) were forwarded to another event loop.")
        }
        if first.refusedAtDoor > 0 {
            let spread = first.doorsMs.map {
                " 99 % of the nodes did so within \(Text.duration(ms: $0)) of the last grant."
            }
            notes.append(
                "Nodes rejected \(Text.count(first.refusedAtDoor, "request")) locally, after a pool "
                    + "was sold out." + (spread ?? ""))
        }
        return notes + demands.sentences
    }

    var contradictions: [String] {
        replications.flatMap { run in
            run.contradictions.map { "CONTRADICTION, seed \(run.seed): \($0)" }
        }
    }

    /// The first row of this and the following tables is the head.
    var objectiveRows: [[String]] {
        var rows = [["objective", "result", "limit", "verdict"]]
        for objective in objectives {
            rows.append([
                objective.name, objective.text(objective.value), objective.text(objective.limit),
                objective.holds ? "holds" : "fails",
            ])
        }
        return rows
    }

    var replicationRows: [[String]] {
        var rows = [
            [
                "seed", "p50 ms", "p90 ms", "p99 ms", "p99.9 ms", "max ms", "unserved", "stranded",
                "digest",
            ]
        ]
        for run in replications {
            let times = [run.p50Ms, run.p90Ms, run.p99Ms, run.p999Ms, run.maxMs]
            var row = ["\(run.seed)"]
            row += times.map { Text.number($0) }
            row += [Text.grouped(run.unserved), Text.grouped(run.stranded), run.digest]
            rows.append(row)
        }
        return rows
    }

    static let replicationNote =
        "Unserved users went without although their pool had enough for them. Stranded units are "
        + "those that stayed on living nodes while such users were refused."

    var meanRows: [[String]] {
        var rows = [["over \(replications.count) runs", "mean", "95 % confidence"]]
        for figure in overReplications {
            let half = Text.number(figure.interval.halfWidth ?? 0)
            let mean = Text.number(figure.interval.mean)
            rows.append([figure.name, "\(mean) \(figure.unit)", "± \(half)"])
        }
        return rows
    }

    static func assumptions(
        _ scenario: CapacityScenario, _ calibration: Calibration, _ result: CapacityResult
    )
        -> [Entry]
    {
        var all: [Entry] = []
        func add(_ name: String, _ value: String) {
            all.append(Entry(name: name, value: value))
        }
        func list(_ items: [String]) -> String {
            let more = items.count > 10 ? "; and \(items.count - 10) more" : ""
            return items.isEmpty ? "none" : items.prefix(10).joined(separator: "; ") + more
        }
        func delay(_ link: Distribution) -> String {
            "\(Text.duration(ns: link.quantileNs(0.5))) one way (median), "
                + "\(Text.duration(ns: link.quantileNs(0.99))) (p99)"
        }
        add("entrance", scenario.entrance.text(connectionsPerNode: scenario.connectionsPerNode))
        add(
            "shedding",
            "max-wait \(Text.duration(ns: scenario.maxWaitNs)); a client makes up to "
                + Text.count(Int(scenario.entrance.attempts), "attempt"))
        let cpus = scenario.cpus.map { ", all on \(Text.count($0, "CPU"))" } ?? ""
        add("cores", "\(Text.count(scenario.cores, "event loop")) on each node\(cpus)")
        let copies = scenario.replicas == 1 ? "1 copy" : "\(scenario.replicas) copies"
        add("replicas", "\(copies) of each shard; \(Text.count(scenario.shards, "shard"))")
        let pools: [String] = zip(scenario.pools, result.pools).map { pool, run in
            let slices =
                run.layoutSlices.map { "a layout of \(Text.count($0, "slice"))" }
                ?? Text.count(pool.slices, "slice")
            let draw = pool.draw.map {
                ", drawn in \(Text.count($0.rounds, "round")) of \($0.roundMs / 1_000) s; each user "
                    + "enters once" + (scenario.audience == nil ? ", and does not ask again" : "")
            }
            let isFar = scenario.regions.count > 1 && pool.region == nil && pool.regionShares == nil
            return
                "\(pool.name): \(slices), durability \(pool.durability)"
                + (pool.isFunded ? ", funded" : "") + (draw ?? "")
                + (isFar ? ", not served locally without `regions: all`" : "")
        }
        add("pools", list(pools))
        let rooms: [String] = scenario.rooms.map {
            "\($0.name): \(Text.count($0.viewers, "viewer")), \(Text.count($0.eventsPerSecond, "event")) a second"
        }
        add("rooms", list(rooms))
        if let audience = scenario.audience {
            let budget = scenario.viewerBytes.map { "\(Text.count($0, "byte")) a second" }
            add("show", audience.text + "; room-viewer-bytes: \(budget ?? "no limit")")
        }
        add("client link", delay(scenario.links.client))
        add("node link", delay(scenario.links.node))
        if scenario.zones.count > 1 {
            add(
                scenario.regions.isEmpty ? "zones" : "regions",
                "\(scenario.zones.count); crossing adds \(delay(scenario.links.far))")
        }
        let losses: [String] = scenario.losses.map {
            "\(Text.count(scenario.size(of: $0), "node"))\($0.isSilent ? " silent" : "") at \(Text.duration(ns: $0.atNs)), detected after \(Text.duration(ns: scenario.failoverNs($0)))"
        }
        add("losses", list(losses))
        add(
            "store",
            "\(Text.count(scenario.storeRows, "row")) a second, and at most \(Text.grouped(scenario.writerRows)) from one node"
        )
        if let events = scenario.consumerEvents {
            add("consumers", "\(Text.count(events, "event")) a second")
        }
        add(
            "calibration",
            "\(calibration.name), measured on \(calibration.cpu), \(calibration.date.prefix(10))")
        return all
    }

    /// Only a limit on `unserved` notices a `lost` reply, or a show's request that was shed.
    static func lossWarnings(_ scenario: CapacityScenario, _ result: CapacityResult) -> [String] {
        guard scenario.mostUnserved == nil else { return [] }
        var facts: [String] = []
        if result.quarantined > 0, result.unserved > 0 {
            facts.append(
                "\(Text.count(result.unserved, "user")) go without, because their units were on a lost node."
            )
        }
        if let part = result.show?.unservedPart, part > 0 {
            facts.append("Up to \(Text.percent(part)) of the show's requests are not served.")
        }
        return facts.map { $0 + " The verdict ignores that unless the `slo` has `unserved`." }
    }

    static func warnings(_ scenario: CapacityScenario, _ calibration: Calibration, isBuiltIn: Bool)
        -> [String]
    {
        let entrance = scenario.entrance
        var warnings = scenario.differences
        if isBuiltIn {
            warnings.append(
                "The calibration is the built-in one, from another machine. Run `downpour simulate "
                    + "calibrate` on your hardware before you rely on these figures.")
        }
        if scenario.pools.contains(where: \.isFunded), calibration.node?.payoutNs == nil {
            warnings.append(
                "The cost of paying packets into wallets is not calibrated, but taken from a benchmark on another machine."
            )
        }
        if scenario.audience != nil, calibration.node?.showNs == nil {
            warnings.append(
                "The costs of the show were measured on another machine. "
                    + "`bench/show-model --out` measures yours.")
        }
        if scenario.audience != nil, let own = calibration.node?.showNs,
            own.count < BuiltInCosts.showNs.count
        {
            warnings.append(
                "The calibration has only some of a show's costs, so it may be one for an earlier release's "
                    + "rooms. Run `bench/show-model --out` again.")
        }
        if calibration.node == nil {
            warnings.append(
                "The calibration has no `node` costs, so the costs of sockets, protocols and TLS are "
                    + "only estimated. A new file from `downpour simulate calibrate` has them.")
        }
        for kind in [entrance.certificate.rawValue, entrance.token.rawValue]
        where NodeCosts.estimatedSignaturesNs[kind] != nil
            && calibration.node?.signaturesNs?[kind] == nil
        {
            warnings.append(
                "The calibration has no cost for \(kind), so that is only estimated. A new file "
                    + "from `downpour simulate calibrate` has it.")
        }
        return warnings
    }
}

extension CapacityReport.Judged {
    /// True for a limit of the machines, which a plan meets without a search.
    var isOfMachine: Bool { name == "connections" || name == "bandwidth" }

    /// A value of this objective, with its unit.
    func text(_ value: Double) -> String { "\(Text.number(value)) \(unit)" }
}

extension CapacityReport.Pool {
    var title: String { "\(name) (\(isSale ? "sale" : "rain"), \(Text.count(users, "user")))" }

    var sentences: [String] {
        let noun = isSale ? "unit" : "packet"
        var stock =
            "\(Text.grouped(granted)) of \(Text.count(packets, noun)) \(isSale ? "reserved" : "granted")"
        let left = packets - Int64(granted) - quarantined
        if left > 0 { stock += ", \(Text.grouped(left)) left over" }
        if quarantined > 0 { stock += ", \(Text.grouped(quarantined)) on lost nodes" }
        let replies: [String] = answers.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
            .map { "\(Text.grouped($0.value)) \($0.key.lowercased())" }
        var sentences = ["\(stock).", "Replies: \(replies.joined(separator: ", "))."]
        if unserved > 0 {
            sentences.append(
                "\(Text.count(unserved, "user")) (\(Text.percent(unservedPart))) went without, "
                    + "although there were \(noun)s for them.")
        }
        if waited > 0 {
            sentences.append(
                "\(Text.count(waited, "user")) waited up to \(Text.duration(ms: waitMostMs)) for "
                    + "\(noun)s of other slices.")
        }
        return sentences
    }
}
