import ArgumentParser
import CLIShared
import CLITopology
import EdgeCluster
import EdgeServer
import EdgeTypes
import Foundation
import Simulator
import TopologyFiles

/// A topology file, before it is applied: a scenario's users and faults come to the cluster that it
/// describes, or to another one that is moved to it meanwhile.
struct RehearsalOptions: ParsableArguments {
    @Option(help: "Simulate the cluster that this topology file describes.")
    var topology: String?
    @Option(help: "Start from this topology file, and move to that of --topology during the run.")
    var from: String?
    @Option(help: "How many shards of a node may move at the same time: 1 to 1024.")
    var shardsAtOnce = ReplicaAgent.usualAtOnce

    /// Largest worlds: what a run takes grows with nodes × shards.
    static let mostNodes = 64
    static let leastShards = 8
    static let mostShards = 1_024

    func validate() throws {
        guard topology != nil || from == nil else {
            throw ValidationError("--from needs --topology, which names the file to move to")
        }
        guard (1...1_024).contains(shardsAtOnce) else {
            throw ValidationError("--shards-at-once is 1 to 1024")
        }
    }

    /// What is run where no scenario is named.
    static var usual: Scenario {
        var scenario = Scenario()
        scenario.name = "rehearsal"
        scenario.mostCores = 2
        scenario.poolsPerNode = 2
        return scenario
    }

    /// A scenario on the cluster of the files.
    ///
    /// - Throws: `ExitCode`, once it has said what is wrong with them.
    func apply(to scenario: Scenario) throws -> Scenario {
        guard let topology else { return scenario }
        let target = try Self.read(topology)
        let start = try from.map { try Self.read($0) } ?? target
        let first = try Self.plan(from: nil, to: start).target
        // Whoever joins is there from the start, and waits for shards until the file is applied.
        let names =
            first.nodes
            + target.regions.flatMap(\.nodes).map(\.name).filter { !first.nodes.contains($0) }
        var world = scenario
        world.isCluster = true
        world.nodes = names.count
        world.shards = start.shards
        world.replicas = start.replicas
        var described = ScenarioTopology(
            nodes: names.map { Self.node($0, [start, target]) }, members: Self.members(first))
        if let from {
            guard names.count <= Self.mostNodes else {
                throw Self.refusal(
                    "\(from) and \(topology) have \(names.count) nodes together, and a simulation has at "
                        + "most \(Self.mostNodes)")
            }
            described.move = try move(first, names, from, start, topology, target, scenario)
        }
        world.topology = described
        return world
    }

    private static func read(_ path: String) throws -> Topology {
        let topology = try TopologyCommand.read(path).topology
        let world =
            "a simulation has \(leastShards) to \(mostShards) shards and at most \(mostNodes) nodes"
        guard topology.nodeCount <= mostNodes,
            (leastShards...mostShards).contains(topology.shards)
        else {
            throw refusal(
                "\(path) has \(topology.shards) shards and \(topology.nodeCount) nodes, and "
                    + "\(world): rehearse a smaller cluster of the same shape")
        }
        guard topology.replicas == 1 || topology.arbiter != .none else {
            throw refusal(
                "\(path): replicas above 1 need "
                    + "`arbiter: store`")
        }
        return topology
    }

    /// What applying the file would decide, and be refused for.
    ///
    /// - Parameter names: all nodes of the world, by number.
    private func move(
        _ first: ShardMap, _ names: [String], _ from: String, _ start: Topology, _ path: String,
        _ target: Topology, _ scenario: Scenario
    ) throws -> ScenarioTopology.Move {
        guard start.replicas > 1 else {
            throw Self.refusal("a move needs replicas above 1, but \(from) has replicas: 1")
        }
        guard target.arbiter != .none else {
            throw Self.refusal("\(path): without an arbiter no shard moves; set `arbiter: store`")
        }
        guard start.cluster == target.cluster else {
            throw Self.refusal(
                "\(path) is for cluster \(target.cluster), but \(from) is for \(start.cluster)")
        }
        let plan = try Self.plan(from: first, to: target)
        let numbers = plan.target.nodes.map { name in
            guard let number = names.firstIndex(of: name) else {
                preconditionFailure("a node of neither file")
            }
            return UInt16(number)
        }
        // While users come, and most faults.
        let span = scenario.crowdEndNs - scenario.opensNs
        return ScenarioTopology.Move(
            members: Self.members(plan.target).map { $0.map { numbers[Int($0)] } },
            atNs: scenario.opensNs + span / 4, atOnce: shardsAtOnce, copies: plan.copies,
            handOvers: plan.handOvers)
    }

    private static func plan(
        from map: ShardMap?, to topology: Topology
    ) throws -> ShardMapPlan {
        do { return try ShardMapPlanner.plan(from: map, to: topology) } catch {
            throw refusal("\(error)")
        }
    }

    private static func refusal(_ text: String) -> ExitCode {
        Console.note("downpour simulate: \(text)")
        return Exit.badInput
    }

    /// A node as the first file that names it describes it.
    private static func node(_ name: String, _ files: [Topology]) -> ScenarioTopology.Node {
        for region in files.flatMap(\.regions) {
            if let node = region.nodes.first(where: { $0.name == name }) {
                return ScenarioTopology.Node(name: name, region: region.name, zone: node.zone)
            }
        }
        preconditionFailure("a node of neither file")
    }

    private static func members(_ map: ShardMap) -> [[UInt16]] {
        map.owners.map { ([$0.primary] + $0.backups).map { UInt16($0) } }
    }
}

/// How a move went, in words and for programs.
extension World {
    var moveText: String? {
        guard let move = scenario.topology?.move, let report = moveReport else { return nil }
        func ms(_ ns: UInt64) -> String { "\((ns + 500_000) / 1_000_000) ms" }
        let planned = "\(move.copies) copies, \(move.handOvers) hand-overs planned"
        let all = "\(report.done) of \(report.shards) shards moved (\(planned))"
        let took = report.tookNs.map { " in \(ms($0))" } ?? ", and the move did not finish"
        let slowest = report.slowest.map {
            "; the slowest, shard \($0), took \(ms(report.slowestNs))"
        }
        return all + took + (slowest ?? "")
            + "; \(report.triedAgain) of \(report.answers) replies during the move were TRYAGAIN or UNKNOWN"
    }

    var moveValue: Value {
        guard let move = scenario.topology?.move, let report = moveReport else { return .null }
        return .map([
            .init("shards", .integer(Int64(report.shards))),
            .init("done", .integer(Int64(report.done))),
            .init("copies", .integer(Int64(move.copies))),
            .init("hand_overs", .integer(Int64(move.handOvers))),
            .init("took_ms", report.tookNs.map { .integer(Int64($0 / 1_000_000)) } ?? .null),
            .init("slowest", report.slowest.map { .integer(Int64($0)) } ?? .null),
            .init("slowest_ms", .integer(Int64(report.slowestNs / 1_000_000))),
            .init("tried_again", .integer(Int64(report.triedAgain))),
            .init("answers", .integer(Int64(report.answers))),
        ])
    }
}
