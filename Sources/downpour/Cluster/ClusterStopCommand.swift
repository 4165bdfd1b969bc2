import ArgumentParser
import CLIShared
import EdgeAdmin
import Foundation

/// `downpour cluster stop`.
struct ClusterStopCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stop", abstract: "Stop all nodes without moving a shard.",
        discussion: """
            Every running node drains, writes its snapshots and exits with 0. If one of them cannot \
            be reached, none stops. On a terminal it asks first. The command returns once all have \
            begun to stop, so wait for the processes to end before you touch their disks.

            Kubernetes and Docker may restart a node that exits. There, use --prepare, and stop the \
            nodes yourself within two minutes.

            Exit code 0: all running nodes have agreed; 1: one has not, or this is a single node.
            """)

    enum Step: String, EnumerableFlag {
        case prepare, cancel

        static func help(for value: Step) -> ArgumentHelp? {
            switch value {
            case .prepare:
                "Stop no node, but keep the shards of those that stop in the next two minutes."
            case .cancel: "End those two minutes now."
            }
        }
    }

    @Flag var step: Step?
    @Flag(help: "Do not ask on a terminal.") var yes = false
    @OptionGroup var options: AdminOptions

    func run() async throws {
        let cluster = try await options.client.cluster()
        let (name, members) = (cluster.cluster, cluster.nodes.map(\.name))
        if step == nil, !yes, isatty(0) == 1 {
            Console.note(
                "This stops all \(members.count) nodes of the cluster \(name). Type yes to go on.")
            guard readLine()?.trimmingCharacters(in: .whitespaces).lowercased() == "yes" else {
                Console.note("no node was stopped")
                throw Exit.failed
            }
        }
        let order = StopOrder(
            cluster: name, step: step.map { $0 == .prepare ? .prepare : .cancel } ?? .stop)
        let reply = try await options.client.require(AdminAPI.stopCluster, order)
        let agreed = try reply.read()
        let absent = members.filter { !agreed.nodes.contains($0) }
        if !absent.isEmpty {
            Console.note(
                "left out, because they seem to be down: \(absent.joined(separator: ", "))")
        }
        guard !options.json else { return Console.say(reply.text) }
        let names = agreed.nodes.joined(separator: ", ")
        switch step {
        case nil: Console.say("stopping \(names); their shards stay where they are")
        case .prepare:
            Console.say("stop \(names) within \(agreed.holdMs / 1_000) s")
        case .cancel:
            Console.say("the stop is cancelled; a node that stops hands its shards over again")
        }
    }
}
