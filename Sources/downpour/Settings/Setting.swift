import Foundation
import NodeRuntime
import Sinks

/// One row of the table of a node's settings.
package struct Setting: Sendable {
    /// Parses a setting's text, and stores the result.
    typealias Reader = @Sendable (inout NodeOptions, String) throws -> Void

    /// Another setting, without which one has no effect.
    enum Need: Sendable {
        case kafka, webhooks, sink, review, redis, redisOrSink

        /// What has to be set; nil if it is.
        func missing(from options: NodeOptions) -> String? {
            switch self {
            case .kafka: options.sinks.kafka == nil ? "--kafka-brokers" : nil
            case .webhooks: options.sinks.webhooks.isEmpty ? "DOWNPOUR_WEBHOOKS" : nil
            case .sink: options.sinks.isEmpty ? "--kafka-brokers or DOWNPOUR_WEBHOOKS" : nil
            case .review: options.chatReview == nil ? "DOWNPOUR_CHAT_REVIEW_URL" : nil
            case .redis: options.redis == nil ? "DOWNPOUR_REDIS_URL" : nil
            case .redisOrSink: options.sinks.isEmpty ? Need.redis.missing(from: options) : nil
            }
        }
    }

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
    /// Nil if the setting is read elsewhere, together with others.
    let read: Reader?
    /// True if results depend on the node that a call reaches, unless all nodes have the same value.
    private(set) var isShared = false
    private(set) var isLate = false
    /// True for a toggle that only `false` in a variable or file turns off.
    private(set) var isOnByDefault = false
    private(set) var need: Need?

    /// Marks a setting that must be equal on all nodes. Nodes report it, and status compares it.
    var shared: Setting {
        precondition(!isSecret, "a node reports its shared settings")
        var setting = self
        setting.isShared = true
        return setting
    }

    /// Marks a setting whose reader uses other settings, or the defaults that follow from them.
    var late: Setting {
        var setting = self
        setting.isLate = true
        return setting
    }

    var onByDefault: Setting {
        var setting = self
        setting.isOnByDefault = true
        return setting
    }

    func needs(_ need: Need) -> Setting {
        var setting = late
        setting.need = need
        return setting
    }

    /// - Parameter text: describes the default, which `NodeOptions` holds.
    static func value(
        _ name: String, _ placeholder: String, default text: String = "", _ meaning: String,
        read: Reader? = nil
    ) -> Setting {
        let kind = Kind.value(placeholder: placeholder, default: text)
        return Setting(name: name, kind: kind, meaning: meaning, read: read)
    }

    static func toggle(_ name: String, _ meaning: String, read: Reader? = nil) -> Setting {
        Setting(name: name, kind: .toggle, meaning: meaning, read: read)
    }

    static func secret(_ name: String, for purpose: String, _ format: String, read: Reader? = nil)
        -> Setting
    {
        Setting(name: name, kind: .secret(purpose: purpose), meaning: format, read: read)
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

    /// True if the variable with `_FILE` appended may name a file that holds the value.
    var hasFile: Bool { isSecret || name == "token-public-keys" }

    /// The meaning and the default, as plain text.
    package var help: String {
        var text = meaning
        if case .value(_, let standard) = kind, !standard.isEmpty {
            text += " (default: \(standard))"
        }
        if isOnByDefault { text += " (default: on; \(variable)=false turns it off)" }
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
