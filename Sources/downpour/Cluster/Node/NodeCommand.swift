import ArgumentParser
import CLISettings
import CLIShared
import EdgeAdmin
import EdgeServer
import Foundation
import Logging
import NodeRuntime

/// Runs one node until SIGTERM.
package struct NodeCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "node",
        abstract: "Run one node.",
        discussion: """
            Every option is also an environment variable (--ready-file is DOWNPOUR_READY_FILE) \
            and a key of the file that --config names (ready-file). A flag overrides the \
            variable, and the variable overrides the file. A rate is PER_SECOND or \
            PER_SECOND:BURST, and 0 turns it off.

            Secrets come only from the environment. With _FILE appended, each variable names a \
            file that holds the secret.

            \(secrets)
            """)

    private static var secrets: String {
        SecretSection.settings.map { "\($0.variable)\n    \($0.help)" }.joined(separator: "\n")
    }

    // The flags are the rows of the table in the module CLISettings.
    @OptionGroup(title: GeneralSection.title) var general: SettingFlags<GeneralSection>
    @OptionGroup(title: ListenerSection.title) var listeners: SettingFlags<ListenerSection>
    @OptionGroup(title: TokenSection.title) var tokens: SettingFlags<TokenSection>
    @OptionGroup(title: ClusterSection.title) var cluster: SettingFlags<ClusterSection>
    @OptionGroup(title: TelemetrySection.title) var telemetry: SettingFlags<TelemetrySection>
    @OptionGroup(title: LimitSection.title) var limits: SettingFlags<LimitSection>
    @OptionGroup(title: ViewerSection.title) var rooms: SettingFlags<ViewerSection>
    @OptionGroup(title: JournalSection.title) var journal: SettingFlags<JournalSection>
    @OptionGroup(title: EventSection.title) var events: SettingFlags<EventSection>

    package init() {}

    package func run() async throws {
        let environment = ProcessInfo.processInfo.environment
        let unknown = UnknownVariables.warnings(environment)
        let misspelt = UnknownVariables.problems(environment)
        guard misspelt.isEmpty else { throw reject(misspelt, unknown) }
        var options: NodeOptions
        let isCheck: Bool
        do {
            let settings = try NodeSettings(
                flags: flags, environment: environment,
                file: flags["config"] ?? environment["DOWNPOUR_CONFIG"])
            options = try settings.options()
            isCheck = try settings.isCheck()
        } catch let error as SettingError {
            throw reject(["\(error)"], unknown)
        }
        let problems = options.problems() + Self.backupProblems(options.dataDirectory)
        guard problems.isEmpty else { throw reject(problems, unknown) }
        options.unknownVariables = unknown
        if isCheck {
            for note in options.tokenNotes() { Console.note("downpour node: \(note)") }
            warn(unknown + options.secretWarnings() + options.telemetry.warnings)
            Console.say("the configuration is good")
            return
        }
        do {
            let isClean = try await NodeService.run(options, startAdmin: AdminServer.start)
            if !isClean { throw Exit.failed }
        } catch let code as ExitCode {
            throw code
        } catch {
            let remedy = options.remedy(forStartError: error).map { "; " + $0 } ?? ""
            Console.note("downpour node: \(error)\(remedy)", as: .error)
            throw Exit.ofStart(error)
        }
    }

    /// A node would change the files, so that the backup could no longer be restored.
    private static func backupProblems(_ dataDirectory: String) -> [String] {
        let data = URL(fileURLWithPath: dataDirectory).resolvingSymlinksInPath()
        let backup = data.deletingLastPathComponent().path
        guard data.lastPathComponent.hasPrefix("node-"),
            FileManager.default.fileExists(atPath: backup + "/manifest.sha256")
        else { return [] }
        return ["--data is part of the backup \(backup); use `downpour restore` to make a copy"]
    }

    /// A misspelt variable is often the reason why a setting is missing.
    private func reject(_ problems: [String], _ unknownVariables: [String]) -> ExitCode {
        for problem in problems { Console.note("downpour node: \(problem)", as: .error) }
        warn(unknownVariables)
        return Exit.configuration
    }

    private func warn(_ warnings: [String]) {
        for text in warnings { Console.note("downpour node: warning: \(text)", as: .warning) }
    }

    private var flags: [String: String] {
        let sections = [
            general.given, listeners.given, tokens.given, cluster.given, telemetry.given,
            limits.given, rooms.given,
            journal.given,
            events.given,
        ]
        return sections.reduce(into: [:]) { all, given in all.merge(given) { $1 } }
    }
}
