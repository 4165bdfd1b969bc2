import Authentication
import EdgeBus
import EdgeMachine
public import EdgeReconciler
import EdgeServer
public import EdgeStores
public import EdgeTypes
import HTTPCalls
import Providers
import RedisSync
public import Rooms
import Sinks
public import Wallets

/// What one node is told at its start, checked.
public struct NodeOptions: Sendable {
    public var name = "node-1"
    public var dataDirectory = "downpour-data"
    public var cores = 1
    public var shards = 64
    public var http = ClientListeners.Address(host: "127.0.0.1", port: 7600)
    public var resp = ClientListeners.Address(host: "127.0.0.1", port: 7601)
    public var bus = ClientListeners.Address(host: "127.0.0.1", port: 7602)
    public var admin = ClientListeners.Address(host: "127.0.0.1", port: 7603)
    public var durability = Durability.journal
    /// nil: a node on its own.
    public var cluster: ClusterPlan?
    public var clusterKeys: ClusterKeys?
    /// By whom to join; empty: by all nodes of the topology.
    public var join: [GossipSeed] = []
    public var tlsCertificate: String?
    public var tlsKey: String?
    /// A PEM file with the certificate and the key of the admin and RESP listeners.
    public var clusterCertificate: String?
    /// A PEM file of the authority that has issued the nodes' `clusterCertificate`.
    public var clusterAuthority: String?
    /// False if the admin and RESP listeners may serve other machines in clear.
    public var requiresCertificate = true
    /// How the URLs of this node's admin API, and of its peers', begin.
    package var adminScheme: String { clusterCertificate == nil ? "http://" : "https://" }
    public var drainMs: Int64 = 10_000
    public var logLevel = "info"
    public var logFormat = "text"
    public var readyFile: String?
    public var insecure = false
    /// Warnings about environment variables that are not settings, for the log.
    public var unknownVariables: [String] = []
    public var tokenKeys: String?
    /// A URL, a path, or the PEM or JWKS itself.
    public var tokenPublicKeys: String?
    /// A token's `aud` must name one of these; empty: a token must have no `aud`.
    public var tokenAudiences: [String] = []
    public var tokenAudienceClaim = "aud"
    public var tokenIssuer: String?
    public var respUsers: String?
    public var paymentSecrets: String?
    public var payments = PaymentOptions()
    public var wallets = WalletSettings()
    /// True if viewers spend nothing while the node cannot read the revocations.
    public var strictRevocations = true
    /// True if a slow or unsteady node hands its shards to the others.
    public var sidelinesSlowNodes = true
    /// True if the nodes accept the database's new server after a switchover.
    public var acceptsSwitchover = true
    /// The settings that must be equal on all nodes, by variable, each value in one spelling.
    public var sharedSettings: [String: String] = [:]
    public var adminToken: String?
    public var adminReadToken: String?
    /// Allows nothing but erasing a user.
    public var adminEraseToken: String?
    package var adminAccounts: [AdminAccount]?
    /// True if the admin API asks for neither a token nor a password.
    package var isAdminOpen: Bool {
        adminToken == nil && adminReadToken == nil && adminEraseToken == nil && adminAccounts == nil
    }
    /// The secrets that came from files, which are reread when they change.
    package var secretSources: [SecretSource] = []
    /// How long a secret stays valid after it has been replaced.
    public var secretOverlapMs: Int64 = 600_000
    /// nil: `sqlite:` in the data directory.
    public var storeURL: String?
    /// False if each node of a cluster fills a store of its own.
    package var isStoreShared: Bool {
        cluster?.replicas != nil || storeURL != nil || (cluster?.nodes.count ?? 1) == 1
    }
    /// The most memory of the ring of recent events.
    public var eventMemoryBytes = 64 << 20
    /// Replicas of the store that answer questions about the past; empty: the store does.
    public var storeReadURLs: [StoreURL] = []
    /// Nil unless the topology says `arbiter: etcd`.
    public var etcd: EtcdAddress?
    /// nil: no Redis behind the store.
    public var redis: RedisAddress?
    /// No newer version of the protocol is spoken or written (`ProtocolVersion`).
    public var newestProtocol = ProtocolVersion.newest
    /// Limits and times of what follows the store there, and which caches it deletes from.
    public var redisSettings = RedisSettings()
    /// Events in the store's outbox beside the usual ones.
    public var extraEvents: ExtraEvents = []
    public var retention = RetentionOptions()
    /// How long the store keeps events if `retention` sets no limit. It spares dead letters.
    public var outboxRetentionMs: Int64?
    package var sinks = SinkOptions()
    public var corsOrigins: [String] = []
    /// Who may say in `X-Forwarded-For` whose request it is.
    public var trustedProxies: [IPNetwork] = []
    /// The balancers whose HTTP connections begin with a PROXY header.
    public var proxyProtocolSenders: [IPNetwork] = []
    public var segmentBytes = 64 << 20
    /// Journal segments younger than this are kept whoever has them.
    public var retentionMs: Int64 = 7 * 24 * 3_600_000
    /// The least time between two checkpoints of a shard in the store.
    public var checkpointIntervalMs: Int64 = 3_600_000
    /// For so long a closed rain stays in memory once the store has it; `Int64.max`: for good.
    public var archiveAfterMs: Int64 = 600_000
    /// Likewise a closed SKU after the last thing that happened to one of its orders.
    public var archiveOrdersAfterMs: Int64 = 30 * 24 * 3_600_000
    /// The most open red packets of one user on an event loop; nil for no limit.
    public var openRedPackets: Int? = 100
    var isArchiving: Bool { archiveAfterMs != .max || archiveOrdersAfterMs != .max }
    public var limits = ServerLimits()
    /// Above this, new work is rejected; nil if there is no such limit.
    public var maxMemoryBytes: Int?
    /// Without the banned words, which are read from `bannedWordsPath`.
    public var rooms = RoomSettings()
    /// The service to which `rooms.review` sends chat.
    package var chatReview: Webhook?
    public var bannedWordsPath: String?
    package var telemetry = TelemetryOptions()

    public init() {}

    /// What is wrong, for the operator; empty where nothing is.
    public func problems() -> [String] {
        var found: [String] = []
        if name.isEmpty || name.utf8.count > 64 || !name.utf8.allSatisfy(Self.isNameByte) {
            found.append("--name: expected 1-64 of A-Z a-z 0-9 . _ : -, got '\(name)'")
        }
        if dataDirectory.isEmpty { found.append("--data is empty; name a directory") }
        if cores < 1 || cores > 64 {
            found.append("--cores: expected 1 to 64, got \(cores)")
        } else if cores > shards {
            found.append("--cores \(cores) exceeds the \(shards) shards; use at most \(shards)")
        }
        if durability == .replicated, cluster?.replicas == nil {
            found.append(
                "--durability replicated needs a topology with `arbiter: store`")
        }
        if cluster?.usesEtcd == true {
            if etcd == nil || storeURL == nil || storeURL == "none" {
                found.append(
                    "a topology with `arbiter: etcd` needs etcd's members in DOWNPOUR_ETCD_URLS, "
                        + "and a store that all nodes share in DOWNPOUR_STORE_URL")
            }
        } else if cluster?.replicas != nil, storeURL == nil {
            found.append(
                "a topology with `arbiter: store` (the default) needs a store that all nodes share; "
                    + "set DOWNPOUR_STORE_URL to mysql://…, or to sqlite:PATH on one machine")
        }
        if redis != nil, storeURL == "none" {
            found.append(
                "DOWNPOUR_REDIS_URL needs a store, from which Redis is filled; "
                    + "remove DOWNPOUR_STORE_URL=none")
        }
        if cluster != nil, clusterKeys == nil {
            found.append(
                "--topology needs DOWNPOUR_CLUSTER_KEY; give all nodes the same key, "
                    + "made with `openssl rand -hex 32`")
        }
        if cluster == nil, !join.isEmpty { found.append("--join needs --topology") }
        found += unreadable()
        found += retentionProblems()
        found += sinks.problems(hasStore: storeURL != "none", isStoreShared: isStoreShared)
        found += sinks.unwrittenEvents(extraEvents)
        if drainMs < 0 || drainMs > 3_600_000 {
            found.append("--drain: expected 0s to 1h, got \(drainMs) ms")
        }
        if !["text", "json"].contains(logFormat) {
            found.append("--log-format: expected json or text, got '\(logFormat)'")
        }
        if segmentBytes < 1 << 17 || segmentBytes > 1 << 30 || segmentBytes % 4_096 != 0 {
            found.append(
                "--segment-bytes: expected a multiple of 4096 from 131072 to 1073741824, "
                    + "got \(segmentBytes)")
        }
        found += openListeners()
        return found
    }

    /// What names something that has to be understood, or read, and cannot be.
    private func unreadable() -> [String] {
        var found: [String] = []
        func check(_ name: String, _ body: () throws -> Void) {
            do { try body() } catch { found.append("\(name): \(error)") }
        }
        if let respUsers { check("DOWNPOUR_RESP_USERS") { _ = try RESPUser.parse(respUsers) } }
        if let text = payments.providers {
            check("DOWNPOUR_PAYMENT_PROVIDERS") {
                try ProviderNames(in: dataDirectory).check(PaymentProviders(text, gates: .init()))
            }
        }
        if let paymentSecrets {
            check("DOWNPOUR_PAYMENT_SECRETS") { _ = try PaymentSecrets(paymentSecrets) }
        }
        if let tokenKeys { check("DOWNPOUR_TOKEN_KEY") { _ = try TokenKeyRing(tokenKeys) } }
        if let tokenPublicKeys {
            var isURL = false
            // Only a URL has no keys before the node runs.
            check("DOWNPOUR_TOKEN_PUBLIC_KEYS") {
                isURL = try IssuerKeys(tokenPublicKeys).current.isEmpty
            }
            if isURL, tokenIssuer == nil {
                found.append(
                    "DOWNPOUR_TOKEN_PUBLIC_KEYS is a URL, whose keys may also sign for other "
                        + "tenants; set DOWNPOUR_TOKEN_ISSUER to the iss of your tokens, or give "
                        + "the keys in a file if your tokens have no iss")
            }
        }
        if let storeURL, storeURL != "none" {
            check("DOWNPOUR_STORE_URL") { _ = try StoreURL(storeURL) }
        }
        check("--banned-words") { _ = try readBannedWords() }
        if let path = clusterCertificate {
            check("--cluster-cert") { _ = try TLSHolder(certificatePath: path, keyPath: path) }
        }
        if let clusterAuthority {
            check("--cluster-ca") { try TLSHolder.checkAuthorities(at: clusterAuthority) }
        }
        if let tlsCertificate, let tlsKey {
            check("--tls-cert") {
                _ = try TLSHolder(certificatePath: tlsCertificate, keyPath: tlsKey)
            }
        } else if tlsCertificate != nil || tlsKey != nil {
            found.append("only one of --tls-cert and --tls-key is set; TLS needs both")
        }
        return found
    }

    /// A listener on a non-loopback address wants its secret, and RESP and the admin API want TLS.
    private func openListeners() -> [String] {
        guard !insecure else { return [] }
        var found = exposureProblems()
        if !Self.isLoopback(http.host), !hasTokenKeys {
            found.append(
                "--http on \(http.host) needs DOWNPOUR_TOKEN_KEY or DOWNPOUR_TOKEN_PUBLIC_KEYS "
                    + "(or --insecure)")
        }
        if !Self.isLoopback(resp.host), respUsers == nil {
            found.append("--resp on \(resp.host) needs DOWNPOUR_RESP_USERS (or --insecure)")
        }
        if !Self.isLoopback(admin.host), adminToken == nil {
            found.append("--admin on \(admin.host) needs DOWNPOUR_ADMIN_TOKEN (or --insecure)")
        }
        guard requiresCertificate, clusterCertificate == nil else { return found }
        let inClear = (tlsCertificate == nil ? [("--resp", resp)] : []) + [("--admin", admin)]
        for (flag, address) in inClear where !Self.isLoopback(address.host) {
            found.append(
                "\(flag) on \(address.host) would take passwords and data in clear; set "
                    + "DOWNPOUR_CLUSTER_CERT, or on a network that you trust, DOWNPOUR_CLUSTER_TLS=off"
            )
        }
        return found
    }

    private static func isNameByte(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2e, 0x5f, 0x3a, 0x2d: true
        default: false
        }
    }

    public static func isLoopback(_ host: String) -> Bool {
        host == "localhost" || host == "::1" || host.hasPrefix("127.")
    }
}
