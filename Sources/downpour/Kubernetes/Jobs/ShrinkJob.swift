import ArgumentParser
import CLIShared
import Rollout

/// The last hook before Helm changes the StatefulSets.
struct ShrinkJob: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "shrink", abstract: "Move all shards off the nodes that the values lack.")

    @Option(help: "The release's name.") var release: String
    @Option(help: "The nodes' image in the values.") var image: String
    @Option(name: .customLong("protocol"), help: "The protocol that the values pin.") var pin: Int?
    @OptionGroup var topology: TopologyOption

    func run() async throws {
        let rollout = try PodRollout(release, topology)
        var state = try await rollout.read()
        // New values may be the cure for a cluster that is down, so it need not reply.
        for _ in 0..<5 where state.cluster == nil && state.pods.contains(where: \.runs) {
            try await Task.sleep(for: .seconds(2))
            state = try await rollout.read()
        }
        if let spoken = state.cluster?.protocolVersion,
            let problem = ValuesCheck.problem(
                pinned: pin, spoken: spoken,
                changesImage: state.pods.contains { $0.container?.image != image })
        {
            throw JobFailure(problem)
        }
        guard state.mayLoseShards(keeping: rollout.wanted.nodeNames) else {
            return Console.say("no node has to be emptied")
        }
        try await rollout.run(isEarly: true)
    }
}
