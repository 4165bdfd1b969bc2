import ArgumentParser
import CLIShared

/// `downpour clock`.
package struct ClockCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "clock", abstract: "Check the nodes' clocks, or accept them after a jump.",
        subcommands: [Show.self, ClockAcceptCommand.self])

    package init() {}

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show every node's time and witnesses, what is wrong, and what to do.",
            discussion: """
                time: the time that the node uses for its decisions. clock offset: its wall clock \
                minus that time. witnesses: their wall clocks minus that time.

                Exit code 0: every clock is right; 1: one is not, shards are in the future, or a \
                node did not reply.
                """)

        @OptionGroup var options: AdminOptions

        func run() async throws {
            let survey = try await ClockSurvey(options.client)
            let findings = survey.findings
            if options.json {
                try survey.sayJSON()
            } else {
                for line in survey.table + findings { Console.say(line) }
                if findings.isEmpty { Console.say("no node reports a wrong clock") }
            }
            if !findings.isEmpty { throw Exit.failed }
        }
    }
}
