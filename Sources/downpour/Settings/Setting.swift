import Foundation

/// One row of the table of a node's settings.
package struct Setting: Sendable {
    enum Kind: Sendable {
        /// A flag with a value, which the help calls `placeholder`.
        case value(placeholder: String, default: String)
        /// A flag without a value; `true` or `false` in a variable or file.
        case toggle
        /// Comes only from the environment, or from the file that `…_FILE` names.
        case secret(purpose: String)
    }

    /// The flag without its dashes.
    package let name: String
    let kind: Kind
    /// One or two sentences of Markdown, whose links are relative to the manual.
    let meaning: String
    /// True if results depend on the node that a call reaches, unless all nodes have the same value.
    private(set) var isShared = false

    /// Marks a setting that must be equal on all nodes. Nodes report it, and status compares it.
    var shared: Setting {
        precondition(!isSecret, "a node reports its shared settings")
        var setting = self
        setting.isShared = true
        return setting
    }

    static func value(
        _ name: String, _ placeholder: String, default text: String = "", _ meaning: String
    ) -> Setting {
        Setting(name: name, kind: .value(placeholder: placeholder, default: text), meaning: meaning)
    }

    static func toggle(_ name: String, _ meaning: String) -> Setting {
        Setting(name: name, kind: .toggle, meaning: meaning)
    }

    static func secret(_ name: String, for purpose: String, _ format: String) -> Setting {
        Setting(name: name, kind: .secret(purpose: purpose), meaning: format)
    }

    /// In the order of the manual.
    static var sections: [any SettingSection.Type] {
        [
            GeneralSection.self, ListenerSection.self, SecretSection.self, TokenSection.self,
            ClusterSection.self, TelemetrySection.self,
            LimitSection.self, ViewerSection.self, JournalSection.self, EventSection.self,
        ]
    }

    package static let all: [Setting] = sections.flatMap { $0.settings }

    package var variable: String {
        "DOWNPOUR_" + name.uppercased().replacingOccurrences(of: "-", with: "_")
    }

    var isSecret: Bool { if case .secret = kind { true } else { false } }

    /// The meaning and the default, as plain text.
    package var help: String {
        var text = meaning
        if case .value(_, let standard) = kind, !standard.isEmpty {
            text += " (default: \(standard))"
        }
        // Every start builds the help, and few texts have a link.
        if text.utf8.contains(UInt8(ascii: "]")) {
            text = text.replacingOccurrences(
                of: #"\[([^\]]*)\]\([^)]*\)"#, with: "$1", options: .regularExpression)
        }
        return text.replacingOccurrences(of: "`", with: "")
    }
}

/// Settings that share a heading in the help and in the manual.
package protocol SettingSection: Sendable {
    static var title: String { get }
    static var settings: [Setting] { get }
}
