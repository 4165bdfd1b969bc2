import ArgumentParser
import CLIShared
import EdgeAdmin
import Foundation

/// Shards whose log is short, on all nodes of a cluster.
package struct LossCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "loss",
        abstract:
            "Inspect and repair shards that wait for a missing disk, or may have lost entries.",
        subcommands: [Show.self, LossRepairCommand.self, Dismiss.self])

    package init() {}

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List the shards, their pools, and what `node --accept-loss` would give up.",
            discussion: "Exit code 0: there are none; 1: there are some, or a node did not reply.")

        @OptionGroup var options: AdminOptions

        func run() async throws {
            let survey = try await LossSurvey(options.client)
            if options.json {
                try Console.say(json: survey.document)
            } else {
                for line in survey.lines { Console.say(line) }
                if survey.lines.isEmpty { Console.say("no shard waits or reports a possible loss") }
            }
            if !survey.lines.isEmpty { throw Exit.failed }
        }
    }

    struct Dismiss: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove the reports of possible losses, once they have been dealt with.",
            discussion: """
                Wallets can then be debited again, whether or not `downpour loss repair` has made \
                the books add up. Quarantined units stay quarantined: see `downpour pool resolve`.
                """)

        @Option(help: "Dismiss only the reports for which `loss show` has printed this value.")
        var report: String?

        @OptionGroup var options: AdminOptions

        func run() async throws {
            let survey = try await LossSurvey(options.client)
            if let shown = report?.split(separator: ",").map(String.init),
                let node = survey.nodes.first(where: {
                    !$0.losses.possibleLosses.isEmpty && !shown.contains($0.losses.report ?? "")
                })
            {
                Console.note(
                    "downpour: \(node.name) has a report that --report does not name, so nothing "
                        + "was dismissed; see `downpour loss show`")
                throw Exit.failed
            }
            if report == nil { for line in survey.reportedShards { Console.note(line) } }
            var count = 0
            for node in survey.nodes
            where !node.losses.possibleLosses.isEmpty || !node.losses.debitsWaiting.isEmpty {
                guard node.mayBeChanged else {
                    Console.note(
                        "downpour: the admin token is not sent to \(node.name) without TLS; "
                            + "run this command with --admin \(node.client.base)")
                    throw Exit.failed
                }
                let answer = try await node.client.require(
                    AdminAPI.dismissLosses.with("report", node.losses.report))
                count += try answer.read().dismissed
            }
            if survey.nodes.contains(where: { !$0.losses.debitsWaiting.isEmpty }) {
                Console.note(
                    "downpour: debits resume without a repair, so a retried transfer may be "
                        + "credited twice; if you use wallets, run `downpour loss repair` now")
            }
            Console.say(options.json ? "{\"dismissed\":\(count)}" : "dismissed \(count) reports")
        }
    }
}
