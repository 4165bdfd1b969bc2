import Authentication
import CLIShared
import EdgeBus
import EdgeMachine
import EdgeReconciler
import EdgeServer
import EdgeStores
import EdgeTypes
import Foundation
import NodeBasics
import NodeRuntime
import Quantities
import RedisSync
import Sinks
import StrictYAML

/// A setting that cannot be taken, and where it came from.
package struct SettingError: Error, CustomStringConvertible {
    package let description: String
}

/// A node's settings by name, from flags, environment, file and strict level, in this order of precedence.
package struct NodeSettings {
    /// The keys of the configuration file: the flags of the settings table, without the dashes.
    static let names = Set(Setting.all.filter { !$0.isSecret }.map(\.name)).subtracting(["config"])
    /// Of no use without a Redis.
    private static let redisNames: Set<String> = [
        "cache-keys", "event-stream", "event-stream-limit", "event-deliveries",
        "event-backoff", "invalidation-delay",
    ]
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
        for name in Self.names.union(Self.secrets).sorted() {
            let variable =
                "DOWNPOUR_" + name.uppercased().replacingOccurrences(of: "-", with: "_")
            if let text = environment[variable] { values[name] = (text, variable) }
            guard Self.secrets.contains(name) || name == "token-public-keys" else { continue }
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
        if let level = values["strict"] {
            for (name, text) in Self.presets(ofLevel: level.text) where values[name] == nil {
                values[name] = (text, level.origin)
            }
        }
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
        try take("check-config") { isCheck = try Self.flag($0) }
        return isCheck
    }

    package func options() throws -> NodeOptions {
        var options = NodeOptions()
        try take("name") { options.name = $0 }
        try take("data") { options.dataDirectory = $0 }
        try take("shards") {
            let shards = try Self.integer($0, 1...Limits.shards)
            guard shards & (shards - 1) == 0 else { throw Complaint("expected a power of two") }
            options.shards = shards
        }
        try take("http") { options.http = try Self.address($0) }
        try take("resp") { options.resp = try Self.address($0) }
        try take("admin") { options.admin = try Self.address($0) }
        try take("durability") { options.durability = try Self.durability($0) }
        try take("tls-cert") { options.tlsCertificate = $0 }
        try take("tls-key") { options.tlsKey = $0 }
        try take("drain") { options.drainMs = try Self.durationMs($0) }
        try take("log-level") {
            guard
                ["trace", "debug", "info", "notice", "warning", "error", "critical"]
                    .contains($0)
            else {
                throw Complaint("expected trace, debug, info, notice, warning, error or critical")
            }
            options.logLevel = $0
        }
        try take("log-format") { options.logFormat = $0 }
        try take("ready-file") { options.readyFile = $0 }
        try take("insecure") { options.insecure = try Self.flag($0) }
        try take("accept-loss") { options.acceptsLoss = try Self.flag($0) }
        try take("cors-origins") { options.corsOrigins = $0.split(separator: ",").map(String.init) }
        try take("segment-bytes") { options.segmentBytes = try Self.bytes($0, 1...(1 << 30)) }
        try take("protocol") {
            let known = Int(ProtocolVersion.oldest)...Int(ProtocolVersion.newest)
            options.newestProtocol = UInt16(try Self.integer($0, known))
        }
        try take("retention") { options.retentionMs = try Self.durationMs($0) }
        try take("checkpoint-interval") {
            options.checkpointIntervalMs = try Self.durationMs($0)
            guard (100...365 * 86_400_000).contains(options.checkpointIntervalMs) else {
                throw Complaint("expected 100ms to 365d")
            }
        }
        try take("archive-after") {
            options.archiveAfterMs = $0 == "off" ? .max : try Self.durationMs($0)
        }
        try take("archive-orders-after") {
            options.archiveOrdersAfterMs = $0 == "off" ? .max : try Self.durationMs($0)
        }
        try take("open-red-packets") {
            options.openRedPackets = $0 == "off" ? nil : try Self.integer($0, 1...Limits.pools)
        }
        try take("trusted-proxies") { options.trustedProxies = try Self.networks($0) }
        try take("proxy-protocol") { options.proxyProtocolSenders = try Self.networks($0) }
        try takeSecrets(&options)
        try takeSecretSources(&options)
        try takeTokens(&options)
        try takeLimits(&options)
        try takeTelemetry(&options)
        try takeRooms(&options)
        try takeRetention(&options)
        try takeCluster(&options)
        if let planned = options.cluster?.plannedCores {
            options.cores = min(planned, ControlGroup.cores)
        }
        try take("cores") {
            let most = min(options.cluster?.plannedCores ?? 64, options.shards)
            options.cores =
                $0.lowercased() == "auto"
                ? min(ControlGroup.cores, most) : try Self.integer($0, 1...64)
        }
        if let planned = options.cluster?.plannedCores, planned != options.cores {
            options.cluster?.overridden["cores"] = "\(planned)"
        }
        try takeWallets(&options)
        try takeStrictness(&options)
        for setting in Setting.all where setting.isShared {
            options.sharedSettings[setting.variable] = setting.canonical(values[setting.name]?.text)
        }
        return options
    }

    private func takeCluster(_ options: inout NodeOptions) throws {
        try take("bus") { options.bus = try Self.address($0) }
        try take("join") { text in
            options.join = try text.split(separator: ",").map { part in
                do { return try GossipSeed(String(part)) } catch { throw Complaint("\(error)") }
            }
        }
        let name = options.name
        try take("topology") { path in
            do { options.cluster = try TopologyPlan.of(path, own: name) } catch {
                throw Complaint("\(error)")
            }
        }
        guard let plan = options.cluster else { return }
        if values["shards"] != nil, options.shards != plan.shards {
            throw SettingError(
                description: "--shards \(options.shards) differs from the topology file, which has "
                    + "\(plan.shards) shards; remove --shards")
        }
        options.shards = plan.shards
        if plan.usesEtcd { try takeEtcd(&options) }
        // Where the file says that others reach it; flags say where it binds.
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
        try take("advertise") {
            options.cluster?.nodes[plan.own].host = $0
            options.cluster?.overridden["host"] = own.host
        }
    }

    private func takeEtcd(_ options: inout NodeOptions) throws {
        try take("etcd-urls") { text in
            do { options.etcd = try EtcdAddress(text) } catch { throw Complaint("\(error)") }
        }
    }

    private func takeSecretSources(_ options: inout NodeOptions) throws {
        try take("secret-overlap") {
            options.secretOverlapMs = try Self.durationMs($0)
            guard (0...30 * 86_400_000).contains(options.secretOverlapMs) else {
                throw Complaint("expected 0s to 30d")
            }
        }
        for setting in Setting.all {
            guard let path = files[setting.name], let value = values[setting.name] else { continue }
            options.secretSources.append(
                SecretSource(variable: setting.variable, path: path, text: value.text) { text in
                    var (settings, changed) = (self, NodeOptions())
                    settings.values[setting.name]?.text = text
                    try settings.takeSecrets(&changed)
                    try settings.takeTokens(&changed)
                    try settings.takeTelemetry(&changed)
                    if setting.name == "etcd-urls" { try settings.takeEtcd(&changed) }
                    return changed
                })
        }
    }

    private func takeSecrets(_ options: inout NodeOptions) throws {
        try take("cluster-key") { text in
            // A file may have one key a line.
            let ring = text.split { $0 == "," || $0.isWhitespace }.joined(separator: ",")
            do { options.clusterKeys = try ClusterKeys(ring: ring) } catch {
                throw Complaint("\(error)")
            }
        }
        try take("token-key") { options.tokenKeys = $0 }
        try take("resp-users") { options.respUsers = $0 }
        try take("payment-secrets") { options.paymentSecrets = $0 }
        try take("payment-providers") { options.payments.providers = $0 }
        try take("book-order-payments") { options.payments.booksOrders = try Self.flag($0) }
        try take("admin-accounts") { text in
            do { options.adminAccounts = try AdminAccount.parse(text) } catch {
                throw Complaint("\(error)")
            }
        }
        try take("admin-token") { options.adminToken = $0 }
        try take("admin-read-token") { options.adminReadToken = $0 }
        try take("admin-erase-token") { options.adminEraseToken = $0 }
        try take("store-url") { options.storeURL = $0 }
        try take("store-read-url") { text in
            do { options.storeReadURLs = [try StoreURL(text)] } catch {
                throw Complaint("\(error)")
            }
        }
        options.redis = try redisAddress()
        options.redisSettings = try redisSettings()
        options.sinks = try sinkOptions()
        for name in Self.redisNames.sorted() where options.redis == nil {
            if Self.retryNames.contains(name), !options.sinks.isEmpty { continue }
            if let origin = values[name]?.origin {
                throw SettingError(
                    description: "\(origin): needs DOWNPOUR_REDIS_URL; set that, or remove \(name)")
            }
        }
        options.extraEvents = try extraEvents()
    }

    /// What is told to other systems beside the usual events.
    package func extraEvents() throws -> ExtraEvents {
        var events = ExtraEvents()
        try take("extra-events") { text in
            for name in text.split(separator: ",") {
                guard let known = ExtraEvents.byName.first(where: { $0.name == name }) else {
                    let names = ExtraEvents.byName.map(\.name).joined(separator: ", ")
                    throw Complaint("expected a list of these events: \(names)")
                }
                events.insert(known.events)
            }
        }
        return events
    }

    /// Limits and times of what follows the store in Redis.
    func redisSettings() throws -> RedisSettings {
        var settings = RedisSettings()
        try take("cache-keys") { text in
            do { settings.cacheKeys = try CacheKey.parse(text) } catch {
                throw Complaint("\(error)")
            }
        }
        try take("event-stream") { settings.hasEventStream = try Self.flag($0) }
        try take("event-stream-limit") {
            settings.streamLimit = try Self.integer($0, 1_000...100_000_000)
        }
        try take("dead-letter-limit") {
            settings.deadLimit = try Self.integer($0, 1...10_000_000)
        }
        try take("event-deliveries") {
            settings.retries.deliveries = try Self.integer($0, 1...RetryRules.mostDeliveries)
        }
        try take("event-backoff") { text in
            let parts = text.split(separator: ":", omittingEmptySubsequences: false)
            let complaint = Complaint("expected FIRST:LONGEST, such as 1s:60s, from 10ms to 1h")
            guard parts.count == 2, let first = try? Self.durationMs(String(parts[0])),
                let longest = try? Self.durationMs(String(parts[1])), first >= 10,
                first <= longest, longest <= 3_600_000
            else { throw complaint }
            settings.retries.firstMs = Int(first)
            settings.retries.longestMs = Int(longest)
        }
        try take("invalidation-delay") { text in
            let delayMs = try Self.durationMs(text)
            guard (1...60_000).contains(delayMs) else { throw Complaint("expected 1ms to 60s") }
            settings.invalidationDelayMs = Int(delayMs)
        }
        return settings
    }

    /// Of `DOWNPOUR_REDIS_URL`; nil where it is not set.
    package func redisAddress() throws -> RedisAddress? {
        var address: RedisAddress?
        try take("redis-url") { text in
            do { address = try RedisAddress(text) } catch { throw Complaint("\(error)") }
        }
        return address
    }

    private func takeLimits(_ options: inout NodeOptions) throws {
        options.maxMemoryBytes = ProcessMemory.defaultBudgetBytes
        try take("max-memory") {
            options.maxMemoryBytes = $0 == "off" ? nil : try Self.bytes($0, (1 << 20)...(1 << 50))
        }
        try take("resp-rate") { options.limits.respRate = try Self.rate($0) }
        try take("http-rate") { options.limits.httpRate = try Self.rate($0) }
        try take("resp-user-rate") { options.limits.respUserRate = try Self.rate($0) }
        try take("http-user-rate") { options.limits.httpUserRate = try Self.rate($0) }
        try take("io-uring") {
            guard ["auto", "off"].contains($0) else {
                throw SettingError(description: "expected auto or off, got '\($0)'")
            }
            options.limits.usesIOUring = $0 == "auto"
        }
        try take("max-buffered-bytes") {
            options.limits.bufferedBytes = try Self.integer($0, (1 << 20)...(1 << 40))
        }
        try take("request-timeout") {
            let ms = try Self.durationMs($0)
            guard RequestTimeout.rangeMs.contains(ms) else { throw Complaint("expected 2s to 1h") }
            options.limits.requestTimeout = RequestTimeout(ms: ms)
        }
        try take("max-wait") {
            let (ms, mostMs) = (try Self.durationMs($0), options.limits.requestTimeout.ms / 2)
            guard (50...mostMs).contains(ms) else {
                throw Complaint("expected 50ms to \(mostMs)ms, which is half of --request-timeout")
            }
            options.limits.maxWaitMs = ms
        }
        try take("max-connections") {
            options.limits.connections = try Self.integer($0, 1...1_000_000)
        }
    }

    /// What a value should have been.
    struct Complaint: Error {
        let text: String
        init(_ text: String) { self.text = text }
    }

    func take(_ name: String, _ body: (String) throws -> Void) throws {
        guard let (text, origin) = values[name] else { return }
        do { try body(text) } catch let complaint as Complaint {
            // A secret or a URL's password is never quoted, and a complaint may have quoted the value already.
            let hasAccount = text.contains("://") && text.contains("@")
            let isQuoted =
                !Self.secrets.contains(name) && !hasAccount && !complaint.text.contains("'\(text)'")
            let value = isQuoted ? "cannot use '\(text)': " : ""
            throw SettingError(description: "\(origin): \(value)\(complaint.text)")
        } catch let error as QuantityError {
            throw SettingError(description: "\(origin): \(error)")
        }
    }

    package static func integer(_ text: String, _ range: ClosedRange<Int>) throws -> Int {
        Int(try Counts.read(text, in: Int64(range.lowerBound)...Int64(range.upperBound)))
    }

    static func bytes(_ text: String, _ range: ClosedRange<Int>) throws -> Int {
        Int(try Counts.bytes(text, in: Int64(range.lowerBound)...Int64(range.upperBound)))
    }

    package static func flag(_ text: String) throws -> Bool {
        switch text.lowercased() {
        case "true", "1", "yes", "on": true
        case "false", "0", "no", "off": false
        default: throw Complaint("expected true or false")
        }
    }

    private static func durability(_ text: String) throws -> Durability {
        for value in Durability.allCases where "\(value)" == text { return value }
        throw Complaint("expected memory, journal or replicated")
    }

    private static func address(_ text: String) throws -> ClientListeners.Address {
        guard let colon = text.lastIndex(of: ":"),
            let port = Int(text[text.index(after: colon)...]), (0...65_535).contains(port)
        else { throw Complaint("expected HOST:PORT, such as 0.0.0.0:7600") }
        var host = String(text[..<colon])
        if host.hasPrefix("[") && host.hasSuffix("]") { host = String(host.dropFirst().dropLast()) }
        guard !host.isEmpty else { throw Complaint("expected HOST:PORT, such as 0.0.0.0:7600") }
        return ClientListeners.Address(host: host, port: port)
    }

    package static func durationMs(_ text: String) throws -> Int64 {
        try Durations.milliseconds(text)
    }

    private static func networks(_ text: String) throws -> [IPNetwork] {
        try text.split(separator: ",").map { part in
            guard let network = IPNetwork(String(part)) else {
                throw Complaint("\(part) is not a network such as 10.0.0.0/8 or fd00::/8")
            }
            return network
        }
    }

    /// `PER_SECOND` or `PER_SECOND:BURST`; 0 is off.
    static func rate(_ text: String) throws -> RateLimit {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map {
            (try? Counts.read($0)).flatMap { UInt32(exactly: $0) }
        }
        guard (1...2).contains(parts.count), let perSecond = parts[0], perSecond <= 1_000_000 else {
            throw Complaint("expected PER_SECOND or PER_SECOND:BURST, up to 1000000")
        }
        if perSecond == 0 { return .off }
        guard let burst = parts.count == 2 ? parts[1] : perSecond, (1...1_000_000).contains(burst)
        else { throw Complaint("expected PER_SECOND or PER_SECOND:BURST, up to 1000000") }
        return RateLimit(perSecond: perSecond, burst: burst)
    }
}
