import ArgumentParser
import CLIShared
import Foundation

/// Generates the tables of the manual's page of settings.
package struct ManualSettings: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "manual-settings", abstract: "Print the manual's tables of settings.",
        shouldDisplay: false)

    @Option(help: ArgumentHelp("Replace the tables in this page instead.", valueName: "file"))
    var update: String?

    package init() {}

    package func run() throws {
        guard let update else {
            for section in Setting.sections {
                Console.say(
                    (["## " + section.title, ""] + Self.table(section) + [""])
                        .joined(separator: "\n"))
            }
            return
        }
        var lines = try String(contentsOfFile: update, encoding: .utf8)
            .components(separatedBy: "\n")
        for section in Setting.sections {
            guard let heading = lines.firstIndex(of: "## " + section.title),
                let first = lines[(heading + 1)...].firstIndex(where: {
                    $0.hasPrefix("|") || $0.hasPrefix("## ")
                }), lines[first].hasPrefix("|")
            else {
                Console.note("downpour: \(update) needs a table under '## \(section.title)'")
                throw Exit.badInput
            }
            let end = lines[first...].firstIndex { !$0.hasPrefix("|") } ?? lines.count
            lines.replaceSubrange(first..<end, with: Self.table(section))
        }
        try lines.joined(separator: "\n").write(toFile: update, atomically: true, encoding: .utf8)
    }

    private static func table(_ section: any SettingSection.Type) -> [String] {
        let head =
            section.settings.allSatisfy(\.isSecret)
            ? ["| variable | protects or names | format |", "|---|---|---|"]
            : ["| flag | variable | default | meaning |", "|---|---|---|---|"]
        return head + section.settings.map(row)
    }

    private static func row(_ setting: Setting) -> String {
        let (flag, variable) = ("`--\(setting.name)`", "`\(setting.variable)`")
        let meaning = setting.meaning + (setting.isShared ? " †" : "")
        let cells: [String] =
            switch setting.kind {
            case .value(_, let standard): [flag, variable, standard, meaning]
            case .toggle: [flag, variable, setting.isOnByDefault ? "on" : "off", meaning]
            case .secret(let purpose): [variable, purpose, setting.meaning]
            }
        return "|" + cells.map { $0.isEmpty ? " |" : " \($0) |" }.joined()
    }
}
