import CLIShared
import EdgeReconciler
import EdgeServer
import EdgeTypes
import Foundation
import NodeRuntime
import OutboundHTTP
import Quantities
import RedisSync
import Rooms
import Sinks
import StrictYAML
import TextFiles
import Wallets

/// A setting that cannot be taken, and where it came from.
package struct SettingError: Error, CustomStringConvertible {
    package let description: String
}

/// A node's settings by name, from flags, environment and file, in this order of precedence.
package struct NodeSettings: Sendable {
    /// The keys of the configuration file: the flags of the settings table, without the dashes.
    static let names = Set(Setting.all.filter { !$0.isSecret }.map(\.name)).subtracting(["config"])
    /// Never by flag and never in a file: `DOWNPOUR_…`, or the path of a file in `DOWNPOUR_…_FILE`.
    static let secrets = Set(Setting.all.filter(\.isSecret).map(\.name))

    private var values: [String: (text: String, origin: String)] = [:]
    /// The paths of the secrets that came from files.
    private var files: [String: String] = [:]
    /// OpenTelemetry's own variables, where they are not empty.
    let standardVariables: [String: String]

    package init(
        flags: [String: String], environment: [String: String], file: String?
    ) throws {
        standardVariables = environment.filter { $0.key.hasPrefix("OTEL_") && !$0.value.isEmpty }
        if let file { try read(file) }
        for setting in Setting.all.sorted(by: { $0.name < $1.name }) where setting.name != "config"
        {
            let (name, variable) = (setting.name, setting.variable)
            if let text = environment[variable] { values[name] = (text, variable) }
            guard setting.hasFile else { continue }
            if let text = values[name]?.text {
                values[name]?.text = Secret.trimmed(text, of: variable)
            }
            if let path = environment[variable + "_FILE"] {
                if flags[name] == nil { files[name] = path }
                do { values[name] = (try SecretFile.read(path), variable + "_FILE") } catch {
                    throw SettingError(description: "\(variable)_FILE: \(error)")
                }
            }
            // It could mean no secret, or a secret that everyone knows.
            if let (text, origin) = values[name], text.isEmpty {
                throw SettingError(description: "\(origin) is empty; give it a value, or unset it")
            }
        }
        for (name, text) in flags { values[name] = (text, "--" + name) }
    }

    private mutating func read(_ path: String) throws {
        let settings: [StrictYAML.Setting]
        do { settings = try StrictYAML.settings(path: path) } catch {
            throw SettingError(description: "--config: \(error)")
        }
        for setting in settings {
            let origin = "\(path):\(setting.line)"
            guard Self.names.contains(setting.name) else {
                let advice =
                    Self.secrets.contains(setting.name)
                    ? "secrets come only from the environment" : "see `downpour node --help`"
                throw SettingError(
                    description: "\(origin): unknown setting \(setting.name); \(advice)")
            }
            values[setting.name] = (setting.text, "\(origin): \(setting.name)")
        }
    }

    // MARK: Options

    /// Whether the settings are only to be checked.
    package func isCheck() throws -> Bool {
        var isCheck = false
        try take("check-config") { isCheck = try Parse.flag($0) }
        return isCheck
    }

    package func options() throws -> NodeOptions {
        var options = try options(cluster: nil)
        let cluster = options.cluster
        for setting in Setting.all {
            let text = values[setting.name]?.text
            if setting.isShared {
                options.sharedSettings[setting.variable] = setting.canonical(text)
            }
            guard let text, let path = files[setting.name] else { continue }
            options.secretSources.append(
                SecretSource(variable: setting.variable, path: path, text: text) { fresh in
                    var settings = self
                    settings.values[setting.name]?.text = fresh
                    return try settings.options(cluster: cluster)
                })
        }
        return options
    }

    /// The defaults with a single setting, for a command that shares it with the nodes.
    package func options(only name: String) throws -> NodeOptions {
        var options = NodeOptions()
        for setting in Setting.all where setting.name == name { try apply(setting, to: &options) }
        return options
    }

    /// - Parameter cluster: stands in for the topology file, which may change after the start.
    private func options(cluster: ClusterPlan?) throws -> NodeOptions {
        var options = NodeOptions()
        options.cluster = cluster
        options.maxMemoryBytes = ProcessMemory.defaultBudgetBytes
        for setting in Setting.all where !setting.isLate { try apply(setting, to: &options) }
        try followTopology(&options)
        try takeChatReview(&options)
        takeStandardVariables(&options.telemetry)
        for setting in Setting.all where setting.isLate { try apply(setting, to: &options) }
        if options.rooms.review?.mode == .before, values["chat-review-fallback"] == nil {
            throw SettingError(
                description: "--chat-review before needs --chat-review-fallback: reject to show "
                    + "no message without a verdict, or deliver to keep chat going while the "
                    + "service is down")
        }
        deriveDefaults(&options)
        return options
    }

    private func apply(_ setting: Setting, to options: inout NodeOptions) throws {
        guard let read = setting.read, let origin = values[setting.name]?.origin else { return }
        let advice = setting.need?.missing(from: options).map {
            "needs \($0); set that, or remove \(setting.name)"
        }
        // A wrong value of a setting of Redis is reported even without a Redis.
        let isReadFirst = setting.need == .redis || setting.need == .redisOrSink
        try take(setting.name) { text in
            if let advice, !isReadFirst { throw Complaint(advice) }
            try read(&options, text)
        }
        if let advice { throw SettingError(description: "\(origin): \(advice)") }
    }

    private func followTopology(_ options: inout NodeOptions) throws {
        guard let plan = options.cluster else { return }
        if values["shards"] != nil, options.shards != plan.shards {
            throw SettingError(
                description: "--shards \(options.shards) differs from the topology file, which has "
                    + "\(plan.shards) shards; remove --shards")
        }
        options.shards = plan.shards
        if let planned = plan.plannedCores { options.cores = min(planned, ControlGroup.cores) }
        // The file says where others reach the node, and flags say where it binds.
        let own = plan.nodes[plan.own]
        func bind(_ setting: String, _ address: inout ClientListeners.Address, _ port: Int) {
            if values[setting] == nil {
                address = ClientListeners.Address(host: own.host, port: port)
            }
        }
        bind("http", &options.http, own.http)
        bind("resp", &options.resp, own.resp)
        bind("bus", &options.bus, own.bus)
        bind("admin", &options.admin, own.admin)
    }

    private func takeChatReview(_ options: inout NodeOptions) throws {
        let secret = values["chat-review-secret"]?.text ?? ""
        try take("chat-review-url") { url in
            guard OutboundURL(try Parse.serverURL(url)) != nil else {
                throw Complaint("expected an http:// or https:// URL")
            }
            guard let service = try? Webhook.parse("review \(url) \(secret)").first else {
                throw Complaint(
                    "needs DOWNPOUR_CHAT_REVIEW_SECRET: whsec_ and at least 16 bytes in Base64, "
                        + "as from `openssl rand -base64 32`")
            }
            options.chatReview = service
            options.rooms.review = ReviewPolicy()
        }
    }

    /// Sets the options that follow from several settings.
    private func deriveDefaults(_ options: inout NodeOptions) {
        if let planned = options.cluster?.plannedCores, planned != options.cores {
            options.cluster?.overridden["cores"] = "\(planned)"
        }
        options.sinks.retries = options.redisSettings.retries
        options.sinks.deadLimit = options.redisSettings.deadLimit
        // With a stream, its acknowledgements prune the outbox.
        if values["event-retention"] == nil, !options.redisSettings.hasEventStream {
            options.outboxRetentionMs = 7 * 86_400_000
        }
        if values["wallet-requests"] == nil {
            // A quarter of the memory, at about 28 bytes an id.
            let fitting = (options.maxMemoryBytes ?? 0) / 4 / options.cores / 28
            options.wallets.requestLimit = max(
                options.wallets.requestLimit, min(fitting, 1_000_000_000))
        }
    }

    /// Passes a setting's text to `body` if it is set, and adds its origin to an error.
    func take(_ name: String, _ body: (String) throws -> Void) throws {
        guard let (text, origin) = values[name] else { return }
        do { try body(text) } catch let error as SettingError {
            throw error
        } catch let error as QuantityError {
            throw SettingError(description: "\(origin): \(error)")
        } catch {
            // A secret or a URL's password is never quoted, and an error may have quoted the value already.
            let hasAccount = text.contains("://") && text.contains("@")
            let isQuoted =
                !Self.secrets.contains(name) && !hasAccount && !"\(error)".contains("'\(text)'")
            let value = isQuoted ? "cannot use '\(text)': " : ""
            throw SettingError(description: "\(origin): \(value)\(error)")
        }
    }
}
