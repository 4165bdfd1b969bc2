import StoresTestSupport

@testable import Arbiters

/// Nodes that follow `SwitchoverRule`, and three database servers behind one address.
///
/// The arbiter has one shard, whose epoch any node may raise. Each event is one read, one conditional
/// write or one write to a disk, so a node may die or lose its connection between any two of them.
struct SwitchoverWorld {
    /// A wrapper that breaks the rule or its caller's duty, to show that the oracles can fail.
    enum Fault {
        case ignoresDeadNodes, forgetsPromise, usesRenouncedServer, trustsOlderCopy, neverVotesAgain
        case trustsOlderStore, trustsOldOffers
    }

    enum Violation: Error, Equatable {
        /// A server decided after another acceptance had replaced it.
        case twoArbiters
        case generationAcceptedTwice
        case epochDecidedTwice
        case stuck
        case votedForOlderStore
        /// A node was the first to renounce, although another had not been at that server lately.
        case renouncedAlone
    }

    private struct Tables {
        var accepted = 0
        var generation: Int64 = 0
        var epoch = 0
        var unreported: Set<Int> = []
        var votes: [UInt16: SwitchoverRule.Vote] = [:]
        var voteTimes: [UInt16: Int64] = [:]
        var watermark = 0
    }

    private struct Node {
        var isAlive = true
        var connection: Int?
        var rule = SwitchoverRule(identity: "arbiter", used: 0)
        var disk = SwitchoverRule(identity: "arbiter", used: 0)
        /// The epoch that it would report. A crash may lose it.
        var known = 0
        /// The epoch at which it has acknowledged writes, which its journal shows.
        var journaled = 0
        /// The highest watermark that this process has written.
        var stored = 0
        var pending: (step: SwitchoverRule.Step, server: Int, read: Tables)?
    }

    private let fault: Fault?
    private var random: SplitMix
    private var servers = Array(repeating: Tables(), count: 3)
    private var nodes: [Node]
    private var address = 0
    private var lastEpoch = 0
    /// True if the clock advances, and the nodes write entries to the store.
    private let timePasses: Bool
    private var now: Int64 = 0
    private var entries = 0
    /// The server of each accepted generation.
    private(set) var acceptances: [Int64: Int] = [0: 0]
    /// How often a node met a server that accepts itself, and that the node had renounced.
    private(set) var returns = 0
    private(set) var deathsWithPromise = 0

    init(seed: UInt64, fault: Fault? = nil, timePasses: Bool = false) {
        self.timePasses = timePasses
        self.fault = fault
        random = SplitMix(seed: seed)
        nodes = Array(repeating: Node(), count: 2 + random.below(4))
    }

    mutating func run() throws(Violation) {
        let faultPercent = [4, 12, 30][random.below(3)]
        for _ in 0..<3 {
            for _ in 0..<150 {
                if random.chance(faultPercent) { disturb() }
                if timePasses, random.chance(5) { now += Int64(random.below(40)) }
                try advance(random.below(nodes.count))
            }
            try calmDown()
        }
    }

    /// The server with the latest acceptance, which has every decision.
    private var newest: Int {
        servers.indices.max {
            (servers[$0].generation, servers[$0].epoch)
                < (servers[$1].generation, servers[$1].epoch)
        } ?? 0
    }

    private mutating func disturb() {
        let (node, server) = (random.below(nodes.count), random.below(servers.count))
        switch random.below(8) {
        case 0, 1:
            // A switchover that loses nothing. The previous server keeps running.
            servers[server] = servers[newest]
            move(to: server)
        case 2: move(to: server)
        case 3: nodes[node].connection = server
        case 4: servers[server] = servers[newest]
        case 5:
            if nodes[node].rule.promise != nil { deathsWithPromise += 1 }
            let old = nodes[node]
            nodes[node] = Node(
                isAlive: false, rule: old.disk, disk: old.disk,
                known: random.chance(50) ? old.known : 0, journaled: old.journaled)
        default: for node in nodes.indices { nodes[node].isAlive = true }
        }
    }

    private mutating func move(to server: Int) {
        address = server
        for node in nodes.indices where random.chance(85) { nodes[node].connection = nil }
    }

    /// With all nodes alive and at one complete server, every node must decide again.
    private mutating func calmDown() throws(Violation) {
        address = random.below(servers.count)
        servers[address] = servers[newest]
        for node in nodes.indices { (nodes[node].isAlive, nodes[node].connection) = (true, nil) }
        let before = lastEpoch
        for _ in 0..<200 {
            for node in nodes.indices { try advance(node) }
            if nodes.allSatisfy({ $0.journaled > before }) { return }
        }
        throw .stuck
    }

    private mutating func advance(_ node: Int) throws(Violation) {
        guard nodes[node].isAlive else { return }
        if let (step, server, read) = nodes[node].pending.take() {
            return try perform(step, by: node, on: server, after: read)
        }
        let server = nodes[node].connection ?? address
        nodes[node].connection = server
        if timePasses, random.chance(20) {
            // The reconciler refills whichever server replies, and adds an entry.
            entries += 1
            (servers[server].watermark, nodes[node].stored) = (entries, entries)
        }
        let (tables, rule) = (servers[server], nodes[node].rule)
        let floor = fault == .usesRenouncedServer ? rule.used : rule.floor
        if tables.accepted == server, tables.generation >= floor {
            try use(server, by: node)
            let hasBallot = tables.votes.values.contains { $0.generation > tables.generation }
            guard hasBallot, fault != .neverVotesAgain else { return }
        } else if tables.accepted == server {
            returns += 1
        }
        let step = nodes[node].rule.step(at: candidate(server, for: node), own: UInt16(node))
        try check(step, by: node, at: servers[server])
        nodes[node].pending = (step, server, servers[server])
    }

    private func check(_ step: SwitchoverRule.Step, by node: Int, at tables: Tables)
        throws(Violation)
    {
        if case .needsOperator = step { return }
        guard tables.watermark >= nodes[node].stored else { throw .votedForOlderStore }
        guard case .renounce = step, nodes.allSatisfy({ $0.rule.promise == nil }) else { return }
        for (voter, time) in tables.voteTimes where tables.votes[voter]?.generation == 0 {
            guard now - time < 30 else { throw .renouncedAlone }
        }
    }

    private func candidate(_ server: Int, for node: Int) -> SwitchoverRule.Candidate {
        let tables = servers[server]
        var seen = SwitchoverRule.Candidate(
            server: "s\(server)", identity: "arbiter", generation: tables.generation,
            hasValidPin: true,
            lacksDecisions: tables.epoch < max(nodes[node].known, nodes[node].journaled),
            voters: nodes.indices.map { UInt16($0) }, votes: tables.votes)
        if fault == .ignoresDeadNodes { seen.voters.removeAll { !nodes[Int($0)].isAlive } }
        if fault == .trustsOlderCopy { seen.lacksDecisions = false }
        if fault != .trustsOldOffers { seen.ages = tables.voteTimes.mapValues { now - $0 } }
        if fault != .trustsOlderStore, tables.watermark < nodes[node].stored {
            seen.store = .lacksEntries
        }
        return seen
    }

    /// Reports to an accepted server, and sometimes decides there.
    private mutating func use(_ server: Int, by node: Int) throws(Violation) {
        let generation = servers[server].generation
        if generation >= nodes[node].rule.floor {
            nodes[node].rule.use(identity: "arbiter", generation: generation)
            // A full disk must not keep a node from the arbiter, so this write may fail.
            if random.chance(80) { nodes[node].disk = nodes[node].rule }
        }
        if servers[server].unreported.remove(node) != nil {
            servers[server].epoch = max(servers[server].epoch, nodes[node].known)
        }
        nodes[node].known = max(nodes[node].known, servers[server].epoch)
        guard servers[server].unreported.isEmpty, random.chance(15) else { return }
        guard generation == acceptances.keys.max() else { throw .twoArbiters }
        guard servers[server].epoch == lastEpoch else { throw .epochDecidedTwice }
        lastEpoch += 1
        servers[server].epoch = lastEpoch
        (nodes[node].known, nodes[node].journaled) = (lastEpoch, lastEpoch)
    }

    private mutating func perform(
        _ step: SwitchoverRule.Step, by node: Int, on server: Int, after read: Tables
    ) throws(Violation) {
        let now = servers[server]
        let isSameAcceptance = (now.accepted, now.generation) == (read.accepted, read.generation)
        switch step {
        case .needsOperator, .wait: break
        case .vote(let vote):
            guard isSameAcceptance else { return }
            servers[server].votes[UInt16(node)] = vote
            servers[server].voteTimes[UInt16(node)] = self.now
        case .renounce(let promise):
            nodes[node].rule.renounce(for: promise)
            if fault != .forgetsPromise { nodes[node].disk = nodes[node].rule }
        case .accept(let generation):
            guard isSameAcceptance, now.epoch == read.epoch else { return }
            guard acceptances[generation] ?? server == server else {
                throw .generationAcceptedTwice
            }
            acceptances[generation] = server
            servers[server] = Tables(
                accepted: server, generation: generation, epoch: now.epoch,
                unreported: Set(nodes.indices), watermark: now.watermark)
        }
    }
}
