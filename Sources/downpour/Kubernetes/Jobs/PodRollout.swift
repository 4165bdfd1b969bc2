import ArgumentParser
import CLIShared
import Rollout
import TopologyFiles

/// Takes the planner's steps on a release's pods.
struct PodRollout {
    /// Without a time limit, a Job could begin to restart nodes when no operator expects it.
    private static let patience = Duration.seconds(30 * 60)

    let wanted: TopologyFile
    private let release: String
    private let path: String
    private let api: KubernetesAPI

    init(_ release: String, _ topology: TopologyOption) throws {
        (self.release, path) = (release, topology.path)
        (api, wanted) = (try KubernetesAPI(), try topology.read())
    }

    func read() async throws -> ReleaseState {
        try await ReleaseState(release, api, wanted: wanted)
    }

    /// Returns once the cluster matches the values, and is healthy.
    ///
    /// - Parameter recovers: true if the nodes start from a backup.
    func run(isEarly: Bool, recovers: Bool = false) async throws {
        var restore = recovers ? Restore(nodes: [], hasStore: true) : nil
        var (said, lastProgress, unmoved) = ("", ContinuousClock.now, Int.max)
        while true {
            let state = try await read()
            var situation = state.situation(for: wanted.nodeNames, isEarly: isEarly)
            situation.restore = restore
            var line: String
            switch situation.next {
            case .done: return Console.say("the cluster matches the values")
            case .halt(let halt): throw JobFailure("\(halt)")
            case .wait(let wait):
                line = "waiting for \(wait)"
                if case .processes(let nodes) = wait { line += Self.conditions(nodes, state) }
                if case .moves(let shards) = wait, shards < unmoved {
                    (unmoved, lastProgress) = (shards, .now)
                }
                if line != said { Console.say(line) }
            case .take(let step):
                line = "\(step)"
                Console.say(line)
                if try await take(step, state) {
                    lastProgress = .now
                    if case .recover = step { restore = nil }
                }
            }
            said = line
            guard ContinuousClock.now - lastProgress < Self.patience else {
                throw JobFailure("gave up after 30 minutes at: \(line). Run `helm upgrade` again")
            }
            // The nodes keep a verdict for a second.
            try await Task.sleep(for: .seconds(2))
        }
    }

    /// - Returns: false if the step has failed for a reason that may pass.
    private func take(_ step: Step, _ state: ReleaseState) async throws -> Bool {
        switch step {
        case .restart(let node): return try await replace([node], state)
        case .start(let nodes): return try await replace(nodes, state)
        case .applyTopology:
            return try await command(["topology", "apply", path, "--no-wait", "--yes"], state)
        case .recover: return try await command(["recover", "--yes"], state)
        case .pinProtocol, .copyFiles, .reload, .retire, .renewLists, .rotate, .finishUpgrade,
            .restoreStore, .restoreData:
            preconditionFailure("no situation of pods leads to the step: \(step)")
        }
    }

    /// The StatefulSet makes each pod anew, from its present template.
    private func replace(_ nodes: [String], _ state: ReleaseState) async throws -> Bool {
        for pod in state.pods where nodes.contains(pod.name) {
            try await api.delete(.pods, pod.name, uid: pod.metadata.uid)
        }
        return true
    }

    private func command(_ words: [String], _ state: ReleaseState) async throws -> Bool {
        guard let pod = state.informant, let url = pod.admin?.base else {
            preconditionFailure("the planner takes this step only if a node has replied")
        }
        do {
            try await OwnCommand.run(
                words + ["--admin=" + url], without: pod.hasTLS ? [] : ["DOWNPOUR_CLUSTER_CA"])
            return true
        } catch let code as ExitCode where [Exit.unreachable, Exit.tryLater].contains(code) {
            return false
        }
    }

    private static func conditions(_ nodes: [String], _ state: ReleaseState) -> String {
        let all = nodes.map { node in state.pods.first { $0.name == node }?.condition ?? "no pod" }
        return " (" + all.joined(separator: ", ") + ")"
    }
}
