import EdgeTypes
import Rooms
import Simulator

/// Explains why a run misses its SLO, and whether more nodes could change that.
struct CapacityDiagnosis {
    let scenario: CapacityScenario
    let result: CapacityResult

    /// The use of a CPU, over 100 ms, from which it counts as saturated.
    static let saturation = 0.9

    init(_ scenario: CapacityScenario, _ result: CapacityResult) {
        self.scenario = scenario
        self.result = result
    }

    var judgement: CapacityJudgement { CapacityJudgement(scenario, [result]) }

    /// The use of all CPUs in the busiest 100 ms.
    var clusterCPU: Double {
        let loopsPerCPU = Double(scenario.loops) / Double(scenario.cpus ?? scenario.loops)
        return min(1, (result.load.map { $0.mean }.max() ?? 0) * loopsPerCPU)
    }

    /// The use of the busiest event loop in its busiest 100 ms.
    var hottestCPU: Double { result.nodes.map(\.peakUtilisation).max() ?? 0 }

    /// True if the cluster as a whole is short of CPU. Load is never quite even, and lost nodes lower
    /// the mean, so a saturated loop among busy ones also counts.
    var isClusterSaturated: Bool {
        clusterCPU >= Self.saturation || (hottestCPU >= Self.saturation && clusterCPU >= 0.7)
    }

    // MARK: Whether more nodes help

    /// True if the links alone break an objective, or if an objective is no closer than in an
    /// `earlier` run that had far fewer nodes and CPU to spare.
    func isBeyondMoreNodes(earlier: CapacityDiagnosis?) -> Bool {
        let before = earlier?.judgement.objectives ?? []
        for objective in judgement.objectives where !objective.holds {
            if let percentile = objective.percentile, linkMs(percentile) > objective.limit * 1.1 {
                return true
            }
            guard let earlier, earlier.clusterCPU < 0.5,
                objective.value > (before.first { $0.name == objective.name }?.value ?? 0) * 0.85
            else { continue }
            // A loss delays each of its users equally, but more nodes make those users fewer. The
            // percentile then stays level until it drops at once.
            guard let percentile = objective.percentile, percentile < 100 else { return true }
            if share(aboveMs: objective.limit) > earlier.share(aboveMs: objective.limit) * 0.85 {
                return true
            }
        }
        return false
    }

    /// The part of the users whose latency exceeds a limit.
    func share(aboveMs limit: Double) -> Double {
        var within = 0.0
        var beyond = 100.0
        for _ in 0..<24 {
            let middle = (within + beyond) / 2
            if CapacityReport.ms(result.percentileNs(middle)) > limit {
                beyond = middle
            } else {
                within = middle
            }
        }
        return 1 - beyond / 100
    }

    /// A percentile of the time on the client link alone, with handshakes, from a sample.
    private func linkMs(_ percentile: Double) -> Double {
        let trips = Double(scenario.entrance.tripsOfRequest)
        let random = RandomSource(seed: result.seed)
        let link = scenario.links.client
        var timesNs: [Double] = []
        for user in 0..<min(max(scenario.users, 1), 10_000) {
            let requestNs = Double(link.sampleNs(random.word(.clients, user, 0)))
            let replyNs = Double(link.sampleNs(random.word(.clients, user, 1)))
            timesNs.append(requestNs * trips + replyNs)
        }
        timesNs.sort()
        return timesNs[Int(Double(timesNs.count - 1) * min(percentile, 100) / 100)] / 1e6
    }

    // MARK: Causes

    /// A paragraph for each cause of a missed objective, with what would help. Keys of the scenario
    /// file are in backticks.
    func causes(_ judgement: CapacityJudgement) -> [String] {
        let missed = judgement.objectives.filter { !$0.holds }
        let others =
            returnCauses(missed) + lostHomeCauses(missed)
            + causes(of: missed.filter { !$0.isOfMachine }) + bandwidthCauses(missed)
        guard missed.contains(where: { $0.name == "connections" }) else { return others }
        let full =
            "A full node refuses further phones, while the other figures here are those of nodes that "
            + "take them all. Add nodes, or raise `max-connections` here and on the nodes."
        return [full] + others
    }

    private func bandwidthCauses(_ missed: [CapacityReport.Judged]) -> [String] {
        guard missed.contains(where: { $0.name == "bandwidth" }) else { return [] }
        return [
            "A node sends more than its `bandwidth`, while the other figures here are those of nodes "
                + "without that limit. Add nodes, or lower `room-viewer-bytes` here and on the nodes."
        ]
    }

    private func lostHomeCauses(_ missed: [CapacityReport.Judged]) -> [String] {
        guard let failed = result.show?.chatForLostHome, failed > 0,
            missed.contains(where: { $0.name == "requests" })
        else { return [] }
        return [
            "The room's home is on a lost node, so phones sent \(Text.count(failed, "chat message")) "
                + "again. Those came on top of the usual load, and failed if they were shed or 10 s old."
        ]
    }

    /// The phones of lost nodes can fill loops that serve the whole show at other times.
    private func returnCauses(_ missed: [CapacityReport.Judged]) -> [String] {
        let (phones, names) = (result.admission.displacedPhones, missed.map(\.name))
        guard phones > 0, isClusterSaturated, names.contains("requests"),
            !names.contains("unavailable")
        else { return [] }
        return [
            "\(Text.count(phones, "phone")) of lost nodes dial again. Their handshakes and joins go "
                + "before likes, chat and reads, which a full loop sheds meanwhile. Run the scenario "
                + "without its `losses` to see whether anything else makes it fail."
        ]
    }

    private func causes(of missed: [CapacityReport.Judged]) -> [String] {
        if missed.contains(where: { $0.name == "unavailable" }) { return [Self.copiesCause] }
        let late = missed.compactMap { Settlement.Destination(rawValue: $0.name)?.remedy }
        let isShowUnserved = missed.contains { $0.name == "requests" }
        if missed.count > late.count, !isClusterSaturated || isShowUnserved, isLimitedByRoom {
            let room =
                "The loop of the room's home runs out of CPU: it handles all chat and gifts, and "
                + "every node's reads. More nodes do not help it. Split the audience into several rooms."
            return [room] + (isClusterSaturated ? ["The other loops are short of CPU too."] : [])
                + late
        }
        if missed.count > late.count, isLimitedByEscrow(missed) {
            let escrow =
                "The first limit is the loop of a rain's escrow. Its own users wait, and slices get no "
                + "packets from its treasury, so their users are told to try again. More nodes do not help. "
                + "Split the rain into several, or use fewer slices."
            return [escrow] + late
        }
        var causes = latencyCauses(missed.filter { $0.percentile != nil })
        if isShowUnserved, let shed = result.show?.chatOverShare, shed > 0 {
            causes.append(
                "One room accepts \(Text.count(RoomBeat.chatPerSecond, "chat message")) a second, and the "
                    + "nodes shed \(Text.grouped(Int64(shed))) beyond their shares. More nodes do not help that."
            )
        }
        if isShowUnserved {
            causes.append(
                "Viewers' requests are shed, or time out at a loop that is busy or lost. "
                    + admissionRemedy)
        }
        let gaveUp = result.admission.usersWhoGaveUp
        if gaveUp > 0, missed.contains(where: { $0.name == "unserved" || $0.name == "errors" }) {
            causes.append(
                "\(Text.count(gaveUp, "user")) used up their `attempts` without being served. "
                    + admissionRemedy)
        }
        if missed.contains(where: { $0.name == "unserved" }),
            gaveUp == 0 || result.unserved > gaveUp
        {
            causes.append(unservedCause)
        }
        if missed.contains(where: { $0.name == "errors" }), gaveUp == 0 || result.errors > gaveUp {
            causes.append(
                "Users are told to try again while a pool's last units may be in a slice that does "
                    + "not reply, such as a lost node's. These clients stopped there. More "
                    + "nodes do not help, but a shorter time for `detected` does.")
        }
        if missed.contains(where: { $0.name == "doors" }) {
            causes.append(
                "A node rejects locally only when a pool is sold out and a further user reaches "
                    + "that node. More nodes make this later, so relax `doors` or leave it out.")
        }
        if missed.contains(where: { $0.name == "uncredited" || $0.name == "unstored" }) {
            causes.append(Self.copiesCause)
        }
        return causes + late
    }

    static let copiesCause =
        "The lost nodes can hold all copies of a shard, however many nodes there are. "
        + "Use more `replicas` than the nodes, or zones, that you may lose at once."

    /// True if the run misses its SLO because of the room, and not for want of other CPUs.
    var failsForRoom: Bool {
        guard !judgement.holds, !isClusterSaturated else { return false }
        return isLimitedByRoom || result.show?.chatOverShare ?? 0 > 0
    }

    /// True if the room's home is saturated, and far behind a typical node.
    private var isLimitedByRoom: Bool {
        // This is a mean over the whole show, which includes its quiet start.
        guard let show = result.show, show.homeUtilisation >= 0.7 else { return false }
        return show.homeLongestWaitMs > 2 * CapacityReport.ms(typicalWaitNs)
    }

    /// The longest wait at the median node.
    private var typicalWaitNs: UInt64 {
        result.nodes.map(\.longestNs).sorted()[(result.nodes.count - 1) / 2]
    }

    /// True if an escrow's loop is far behind a typical node, by enough to explain a missed limit.
    private func isLimitedByEscrow(_ missed: [CapacityReport.Judged]) -> Bool {
        let waitMs = (result.settlement.escrowWaitSeconds ?? 0) * 1_000
        let notableMs = missed.filter { $0.percentile != nil }.reduce(1_000) {
            min($0, $1.limit / 2)
        }
        return waitMs > max(notableMs, 2 * CapacityReport.ms(typicalWaitNs))
    }

    private func latencyCauses(_ missed: [CapacityReport.Judged]) -> [String] {
        guard !missed.isEmpty else { return [] }
        var causes: [String] = []
        if let cause = missed.lazy.compactMap({ self.linkCause($0) }).first { causes.append(cause) }
        if isClusterSaturated {
            let entrance = scenario.entrance
            causes.append(
                "The nodes run out of CPU, and requests queue. More nodes or `cores` would help"
                    + (entrance.connectsForEachRequest
                        ? ", as would a proxy that keeps its connections open"
                            + (entrance.hasTLS ? " and ends TLS." : ".") : "."))

        } else if hottestCPU >= Self.saturation {
            causes.append(
                "One event loop runs out of CPU while the cluster is \(Text.percent(clusterCPU)) "
                    + "busy. More `slices` would spread the requests more evenly.")
        }
        if result.admission.delayedClients > result.admission.usersWhoGaveUp {
            causes.append(
                "Clients that are shed, or abandon a dial, come back seconds later, and that wait "
                    + "is part of their latency. " + admissionRemedy)
        }
        if let loss = scenario.losses.first, result.retries > 0 {
            causes.append(
                "A lost node delays its users whatever the number of nodes: they retry after "
                    + "\(Text.duration(ns: loss.retryAfterNs)), and its slices give no reply until "
                    + "the loss is detected after \(Text.duration(ns: scenario.failoverNs(loss))). "
                    + "More nodes, with more `slices`, only make those users fewer, but not in a "
                    + "pool that sells out, whose late users all wait for the lost slices. Shorter times "
                    + "for `detected` and `retry` would help, or an SLO that allows for them.")
        }
        return causes.isEmpty ? [waitingCause] : causes
    }

    private var admissionRemedy: String {
        var remedies = ["more nodes or `cores`"]
        if result.admission.handshakes > 0 {
            remedies.append("a proxy that ends TLS")
            if scenario.entrance.certificate != .ecdsa { remedies.append("an ECDSA certificate") }
        }
        if result.admission.signatures > 0 { remedies.append("HS256 tokens") }
        return "Fewer are turned away with \(remedies.joined(separator: ", or "))."
    }

    private func linkCause(_ objective: CapacityReport.Judged) -> String? {
        let ms = linkMs(objective.percentile ?? 100)
        guard ms >= objective.limit * 0.9 else { return nil }
        return "The client link alone gives a \(objective.name) of about \(Text.duration(ms: ms)), "
            + "and the limit is \(Text.duration(ms: objective.limit)). Relax the limit, "
            + (scenario.entrance.connectsForEachRequest
                ? "or keep connections open, which saves the handshakes' round trips."
                : "or move the nodes closer to the users.")
    }

    /// The waits that remain when no CPU is saturated. The run does not measure them separately.
    private var waitingCause: String {
        var waits: [String] = []
        if scenario.entrance.via == .http, scenario.connectionsPerNode != nil {
            waits.append("for a free HTTP connection (raise `connections`)")
        }
        if scenario.pools.contains(where: { $0.durability == .journal }) {
            waits.append("for the journal's sync (use a faster disk, or `durability: replicated`)")
        }
        if result.pools.contains(where: { $0.waited > 0 }) {
            waits.append("for units of other slices (use fewer `slices`)")
        }
        if !scenario.rooms.isEmpty { waits.append("behind a room's writes to its viewers") }
        waits.append("on the `links`")
        return "No CPU is saturated. The time may go into waiting "
            + waits.joined(separator: ", or ") + "."
    }

    private var unservedCause: String {
        if result.quarantined > 0 {
            return "A lost node takes its slices with it, and their units cannot be granted "
                + "(\(Text.grouped(result.quarantined)) in this run). "
                + (scenario.replicas > 1
                    ? "Backups continue only pools whose `durability` is `journal` or `replicated`."
                    : "With `replicas: 2` and a `durability` of `journal` or `replicated`, a backup "
                        + "continues them.")
        }
        if scenario.pools.contains(where: { $0.closesAfterNs != nil }) {
            return "Units are left although users asked for them, and a pool has a closing time. "
                + "A later `closes` would admit the users who arrive after it."
        }
        return "Units are left in slices that their users did not reach "
            + "(\(Text.grouped(result.stranded)) in this run). Fewer `slices` would help."
    }
}
