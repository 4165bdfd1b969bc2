/// A plan that is being made. It runs no scenario twice.
struct PlanSearch {
    private typealias Loss = CapacityScenario.Loss

    private let plan: CapacityPlan
    private let runner: CapacityPlan.Runner
    private let progress: (CapacityPlan.Progress) -> Void
    private var results: [CapacityScenario: CapacityResult]
    private var needs: [CapacityPlan.Need]
    /// The losses that a count must survive, the hardest first.
    private var candidates: [Loss]
    /// The loss that harms most users; nil until the candidates are ranked.
    private var worst: Loss?
    private var search: NodeSearch?
    /// The first run that shows what a loss does to the advised cluster.
    private(set) var advised: CapacityDiagnosis?

    init(
        _ plan: CapacityPlan, losses: [Int], results: [CapacityScenario: CapacityResult],
        runner: @escaping CapacityPlan.Runner, progress: @escaping (CapacityPlan.Progress) -> Void
    ) {
        (self.plan, self.results, self.runner, self.progress) = (plan, results, runner, progress)
        needs = Set(losses).sorted().map { CapacityPlan.Need(losses: $0, isUnfinished: true) }
        candidates = plan.candidates
    }

    mutating func finish() -> [CapacityPlan.Need] {
        for index in needs.indices {
            findNeed(index)
            (needs[index].isUnfinished, search) = (nil, nil)
        }
        tryOwnLosses()
        guard plan.scenario.hasSLO, let nodes = advisedNodes else { return needs }
        for index in needs.indices where (1..<nodes).contains(needs[index].losses) {
            let lost = needs[index].losses
            let loss = worst ?? rankCandidates(nodes: nodes, lost: lost)
            let run = runs(nodes: nodes, lost: lost, [loss])[0]
            advised = advised ?? run
            needs[index].impact = LossImpact(run)
            needs[index].machines = run.result.machines
            needs[index].equipment = Equipment(run, of: plan.scenario)
        }
        return needs
    }

    /// Raises the advice until the SLO holds under the scenario's own losses. It leaves the advice as it
    /// is if four times as many nodes, and as many as the scenario has, do not get there.
    private mutating func tryOwnLosses() {
        guard plan.scenario.hasSLO, !plan.scenario.losses.isEmpty, var estimate = advisedNodes
        else { return }
        search = NodeSearch(estimate...min(max(4 * estimate, plan.scenario.nodes), plan.mostNodes))
        var found: CapacityPlan.OwnLosses?
        while let nodes = search?.next(estimate: estimate) {
            let scenario = plan.variant(nodes: nodes, plan.scenario.losses)
            guard scenario.problem == nil else {
                search?.record(nodes, isEnough: false)
                continue
            }
            let run = runs([scenario], lost: scenario.lostNodes)[0]
            let judgement = run.judgement
            search?.record(nodes, isEnough: judgement.holds)
            estimate = run.estimatedNodes
            guard judgement.holds || found == nil else { continue }
            found = .init(
                nodes: nodes, holds: judgement.holds, verdict: judgement.sentence,
                machines: run.result.machines)
        }
        (needs[0].ownLosses, search) = (found, nil)
    }

    /// By the needs so far, and as far as the shards allow.
    private var advisedNodes: Int? {
        CapacityAdvice(needs, plan.scenario).map { min($0.nodes, plan.mostNodes) }
    }

    private var shardLimit: String {
        let shards = plan.scenario.resized(nodes: plan.mostNodes).shards
        return "\(Text.count(shards, "shard")) allow at most \(Text.count(plan.mostNodes, "node"))."
    }

    /// Each search has the answer of the one before as its lower bound.
    private mutating func findNeed(_ index: Int) {
        let (scenario, lost) = (plan.scenario, needs[index].losses)
        guard let earlier = index == 0 ? 1 : needs[index - 1].nodes else {
            needs[index].causes = ["Every count already misses the SLO with fewer nodes lost."]
            return
        }
        let fewest = max(scenario.fewestNodes(losing: lost), earlier)
        if lost > 0, scenario.hasSLO { needs[index].assumption = plan.assumption }
        if fewest > plan.mostNodes {
            needs[index].causes = ["The scenario's \(shardLimit) Raise `shards`."]
        } else if !plan.variant(nodes: fewest, []).hasSLO {
            needs[index].nodes = fewest
        } else if scenario.replicas > 1, lost >= scenario.replicas {
            needs[index].causes = [CapacityDiagnosis.copiesCause]
        } else {
            let lowest = min(max(fewest, freeNodes(lost: lost)), plan.mostNodes)
            let first = min(max(advisedNodes ?? scenario.guessedNodes, lowest), plan.mostNodes)
            search = NodeSearch(lowest...plan.mostNodes, isCoarse: plan.isOfShow)
            if lost > 0, worst == nil { rankCandidates(nodes: first, lost: lost) }
            narrow(index, from: first)
            if lowest > fewest, needs[index].nodes == lowest { needs[index].isUpperBound = true }
        }
    }

    /// In a show, the largest answer of a search that would leave the advice as it is.
    private func freeNodes(lost: Int) -> Int {
        guard plan.isOfShow else { return 0 }
        guard lost == 0 else { return advisedNodes ?? 0 }
        let anyLost = needs.map(\.losses).max() ?? 0
        guard let nodes = plan.scenario.nodesForConnections(losing: anyLost) else { return 0 }
        let spare = max(anyLost, plan.scenario.resized(nodes: nodes).lostNodes)
        return CapacityAdvice.load(withReserve: nodes - spare)
    }

    @discardableResult
    private mutating func rankCandidates(nodes: Int, lost: Int) -> Loss {
        let runs = runs(nodes: nodes, lost: lost, candidates)
        let harms = runs.map { LossImpact($0)?.harm ?? 0 }
        let order = runs.indices.sorted { harms[$0] > harms[$1] }
        let mostHarmful = candidates[order[0]]
        let missed = order.filter { !runs[$0].judgement.holds }
        candidates = (missed + order.filter { !missed.contains($0) }).map { candidates[$0] }
        worst = mostHarmful
        return mostHarmful
    }

    /// Searches with the hardest loss alone, and tries the others only on the count that it finds.
    private mutating func narrow(_ index: Int, from first: Int) {
        let lost = needs[index].losses
        var estimate = first
        var failed: [CapacityDiagnosis] = []
        while true {
            while let nodes = search?.next(estimate: estimate) {
                let run = runs(nodes: nodes, lost: lost, [candidates[0]])[0]
                record(run, index)
                estimate = run.estimatedNodes
                guard search?.enough == nil else { continue }
                let isFutile = run.isBeyondMoreNodes(
                    earlier: failed.last { $0.scenario.nodes * 4 <= nodes })
                failed.append(run)
                guard isFutile || nodes == plan.mostNodes else { continue }
                let end =
                    isFutile
                    ? "The search stopped at \(Text.count(nodes, "node")), because more do not help."
                    : "The search reached its end: \(shardLimit) More `shards` would allow more."
                needs[index].causes = run.causes(run.judgement) + [end]
                return
            }
            guard let enough = search?.enough else { preconditionFailure("no count was tried") }
            let all = runs(nodes: enough, lost: lost, candidates)
            guard let harder = all.firstIndex(where: { !$0.judgement.holds }) else {
                let machines = all[0].result.machines
                needs[index].nodes = enough
                needs[index].bitsPerConnection =
                    Double(machines.mostBitsPerSecond) / Double(max(1, machines.mostConnections))
                return
            }
            candidates.swapAt(0, harder)
            needs[index].trials.removeAll(where: \.holds)
            search = NodeSearch(enough...plan.mostNodes, isCoarse: plan.isOfShow)
            (estimate, failed) = (enough, [])
        }
    }

    private mutating func record(_ run: CapacityDiagnosis, _ index: Int) {
        let trial = CapacityPlan.Trial(run)
        search?.record(trial.nodes, isEnough: trial.holds)
        if !trial.holds { needs[index].isLimitedByRoom = run.failsForRoom ? true : nil }
        needs[index].trials.append(trial)
        needs[index].trials.sort { $0.nodes < $1.nodes }
        needs[index].runs = needs[index].trials.count
        report(trial.nodes, needs[index].losses, trial.holds ? "holds" : "does not hold")
    }

    private mutating func runs(nodes: Int, lost: Int, _ losses: [Loss]) -> [CapacityDiagnosis] {
        let scenarios = losses.map { loss in
            var loss = loss
            loss.nodes = lost
            return plan.variant(nodes: nodes, lost > 0 ? [loss] : [])
        }
        return runs(scenarios, lost: lost)
    }

    private mutating func runs(_ scenarios: [CapacityScenario], lost: Int) -> [CapacityDiagnosis] {
        let missing = scenarios.filter { results[$0] == nil }
        if !missing.isEmpty {
            let task = missing.count > 1 ? "trying \(missing.count) losses" : "running"
            report(missing[0].nodes, lost, task, starting: missing.count)
            for (scenario, result) in zip(missing, runner(missing)) { results[scenario] = result }
        }
        return scenarios.map {
            guard let result = results[$0] else { preconditionFailure("a run has no result") }
            return CapacityDiagnosis($0, result)
        }
    }

    private func report(_ nodes: Int, _ lost: Int, _ text: String, starting: Int = 0) {
        let replicas = plan.scenario.replicas
        let later = needs.filter { $0.isUnfinished == true }.dropFirst()
            .count { replicas == 1 || $0.losses < replicas }
        let impacts = needs.count { $0.losses > 0 && $0.impact == nil }
        // A show's search usually ends with its first count.
        let expected =
            plan.isOfShow
            ? later * candidates.count + (search?.enough == nil ? 1 : 0)
            : (search?.triesLeft ?? 0) + later * (candidates.count + 2) + impacts
        progress(
            CapacityPlan.Progress(
                line: "\(Text.count(nodes, "node")), \(lost) lost: \(text)",
                runsLeft: max(starting, expected + max(0, starting - 1)), needs: needs))
    }
}
