import Authentication
import EdgeMachine
import EdgeReconciler
import EdgeServer
import EdgeStores
import EdgeTypes
import EventDelivery
import NodeRuntime
import RedisSync
import Rooms
import Sinks
import Wallets

// Every setting of `downpour node`. A row makes the flag, its help, the variable, the key of the
// configuration file and the manual's row. Its closure reads the text `$1` into the `NodeOptions`
// `$0`. After a change, run
// `downpour manual-settings --update Sources/Manual/reference/Settings.md`.

package enum GeneralSection: SettingSection {
    package static let title = "Node"
    package static let settings: [Setting] = [
        .value(
            "name", "name", default: "`node-1`",
            "The node's name. In a cluster, its name in the topology file."
        ) { $0.name = $1 },
        .value(
            "data", "directory", default: "`downpour-data`",
            "The [data directory](FileFormats.md#data-directory)."
        ) { $0.dataDirectory = $1 },
        .value(
            "cores", "n", default: "1",
            """
            Event loops, 1 to 64, and no more than there are shards. `auto` takes the cgroup's CPU \
            quota, rounded down, or else the cores that the process may use. \
            If the topology file gives `cores`, `auto` takes no more, and is the default.
            """
        ) { try $0.setCores($1) }.late,
        .value(
            "shards", "n", default: "64",
            """
            A power of two, fixed when the data directory is created. A cluster takes it from \
            the topology file.
            """
        ) { $0.shards = try Parse.shards($1) },
        .value(
            "durability", "durability", default: "`journal`",
            "The [durability](../concepts/Durability.md) of pools that do not name one."
        ) { $0.durability = try Parse.durability($1) }.shared,
        .value(
            "drain", "duration", default: "`10s`",
            "How long the node keeps serving after SIGTERM, up to `1h`."
        ) { $0.drainMs = try Parse.durationMs($1) },
        .value(
            "log-level", "level", default: "`info`",
            "`trace`, `debug`, `info`, `notice`, `warning`, `error` or `critical`."
        ) {
            $0.logLevel = try Parse.choice(
                $1, ["trace", "debug", "info", "notice", "warning", "error", "critical"])
        },
        .value(
            "log-format", "format", default: "`text`",
            "`text` or `json`."
        ) { $0.logFormat = $1 },
        .value(
            "ready-file", "file",
            "A [file](FileFormats.md#ready-file) that the node writes once it serves."
        ) { $0.readyFile = $1 },
        .value(
            "config", "file",
            "The YAML file of settings."),
        .toggle(
            "check-config",
            "Only check the settings."),
    ]
}

package enum ListenerSection: SettingSection {
    package static let title = "Listeners"
    package static let settings: [Setting] = [
        .value(
            "http", "host:port", default: "`127.0.0.1:7600`",
            "HTTP and WebSocket, for phones and browsers."
        ) { $0.http = try Parse.address($1) },
        .value(
            "resp", "host:port", default: "`127.0.0.1:7601`",
            "RESP, for back ends."
        ) { $0.resp = try Parse.address($1) },
        .value(
            "bus", "host:port", default: "port 7602",
            "TCP and UDP, for other nodes. A single node does not open it."
        ) { $0.bus = try Parse.address($1) },
        .value(
            "admin", "host:port", default: "`127.0.0.1:7603`",
            "The admin API and metrics."
        ) { $0.admin = try Parse.address($1) },
        .value(
            "tls-cert", "file",
            """
            A PEM certificate chain, which turns on TLS for HTTP and RESP. Reread when it changes.
            """
        ) { $0.tlsCertificate = $1 },
        .value(
            "tls-key", "file",
            "The PEM private key of that certificate."
        ) { $0.tlsKey = $1 },
        .value(
            "cluster-cert", "file",
            """
            A PEM file with a certificate chain and its key, which turns on \
            [TLS for the admin API and RESP](../operating/Deploying.md#certificates). For RESP it \
            takes the place of `--tls-cert`. Reread when it changes.
            """
        ) { $0.clusterCertificate = $1 },
        .value(
            "cluster-ca", "file",
            """
            The authority of all nodes' `--cluster-cert`, in place of the system's. With the \
            variable, the other commands also reach the nodes by TLS.
            """
        ) { $0.clusterAuthority = $1 },
        .value(
            "cluster-tls", "mode", default: "`on`",
            """
            With `off`, RESP and the admin API may listen beyond loopback without a certificate. \
            Only for a network that you trust.
            """
        ) { $0.requiresCertificate = try Parse.flag($1) },
        .value(
            "secret-overlap", "duration", default: "`10m`",
            "How long a secret stays valid after it was [replaced](../operating/Secrets.md), up to `30d`."
        ) { $0.secretOverlapMs = try Parse.durationMs($1, from: "0s", to: "30d") },
        .value(
            "cors-origins", "origins",
            "Origins of web pages that may call the node, separated by commas, or `*`."
        ) { $0.corsOrigins = $1.split(separator: ",").map(String.init) },
        .value(
            "trusted-proxies", "networks",
            "Networks (`10.0.0.0/8,fd00::/8`) whose `X-Forwarded-For` is trusted."
        ) { $0.trustedProxies = try Parse.networks($1) },
        .value(
            "proxy-protocol", "networks",
            "Networks of TCP balancers, whose HTTP connections must begin with a PROXY header."
        ) { $0.proxyProtocolSenders = try Parse.networks($1) },
        .toggle(
            "insecure",
            """
            For development: allow any address without secrets or TLS, with weak secrets or with play \
            money, and accept [users without tokens](../guides/SigningIn.md#without-tokens).
            """
        ) { $0.insecure = try Parse.flag($1) },
    ]
}

package enum SecretSection: SettingSection {
    package static let title = "Secrets"
    package static let settings: [Setting] = [
        .secret(
            "token-key", for: "HTTP and WebSocket",
            """
            The shared secret of [users' tokens](../guides/SigningIn.md#shared-secrets), as text or \
            `base64:…`, or up to 8 as `kid:key,kid:key`.
            """
        ) { $0.tokenKeys = $1 },
        .secret(
            "resp-users", for: "RESP",
            """
            `name:password:role,…`, with the [roles](../operating/Roles.md#back-ends) `events`, `app`, \
            `pay` and `operator`.
            """
        ) { $0.respUsers = $1 },
        .secret(
            "payment-secrets", for: "payment callbacks",
            "`provider:whsec_…,…`; see [callbacks](../guides/Wallets.md#payment-callbacks)."
        ) { $0.paymentSecrets = $1 },
        .secret(
            "payment-providers", for: "WeChat Pay and Alipay",
            "JSON with each provider's format and keys; see [providers](../guides/Payments.md#providers)."
        ) { $0.payments.providers = $1 },
        .secret(
            "webhooks", for: "webhooks",
            "One `NAME URL whsec_… [events=TYPE,…] [after=commit]` a line; see [webhooks](../guides/EventSinks.md#webhooks)."
        ) { $0.sinks.webhooks = try Webhook.parse($1) },
        .secret(
            "chat-review-url", for: "review of chat",
            "The URL of your [content service](../guides/ChatReview.md)."),
        .secret(
            "chat-review-secret", for: "review of chat",
            "`whsec_…`, which signs the requests to that service."),
        .secret(
            "kafka-properties", for: "Kafka",
            "One `name=value` of librdkafka a line, for [SASL and TLS](../guides/EventSinks.md#kafka)."
        ) { try $0.sinks.kafka?.setProperties($1) }.needs(.kafka),
        .secret(
            "admin-token", for: "admin API",
            "A bearer token that allows everything on the admin API."
        ) { $0.adminToken = $1 },
        .secret(
            "admin-read-token", for: "admin API",
            "A bearer token that allows reading on the admin API."
        ) { $0.adminReadToken = $1 },
        .secret(
            "admin-erase-token", for: "admin API",
            "A bearer token that only erases users and sets names. The shop needs it."
        ) { $0.adminEraseToken = $1 },
        .secret(
            "admin-accounts", for: "admin API",
            "People with [roles](../operating/Roles.md#staff-accounts), one a line."
        ) { $0.adminAccounts = try AdminAccount.parse($1) },
        .secret(
            "cluster-key", for: "bus",
            """
            64 hexadecimal digits, or up to 8 such keys separated by commas; the first encrypts. \
            A cluster always needs it.
            """
        ) { $0.clusterKeys = try Parse.clusterKeys($1) },
        .secret(
            "otlp-headers", for: "traces",
            "`name=value,…`, sent to the [collector](../operating/Monitoring.md#traces) with each request."
        ) { $0.telemetry.headers = try Parse.traceHeaders($1) }.late,
        .secret(
            "store-url", for: "the store",
            """
            `sqlite:PATH`, [`mysql://…`](../operating/Database.md) or `none`. The \
            default is `store.sqlite` in the data directory.
            """
        ) { $0.storeURL = $1 },
        .secret(
            "store-read-url", for: "replicas of the store",
            "`mysql://…`, used for queries about history."
        ) { $0.storeReadURLs = try [StoreURL($1)] },
        .secret(
            "etcd-urls", for: "`arbiter: etcd`",
            "[`https://USER:PASSWORD@HOST:2379,…`](../operating/Etcd.md#connecting), the nearest member first."
        ) { if $0.cluster?.usesEtcd == true { $0.etcd = try EtcdAddress($1) } }.late,
        .secret(
            "redis-url", for: "Redis",
            "[`redis://…`, `rediss://…`, `redis+cluster://…` or `redis+sentinel://…`]"
                + "(../operating/Redis.md)."
        ) { $0.redis = try RedisAddress($1) },
    ]
}

package enum TokenSection: SettingSection {
    package static let title = "Users' tokens"
    package static let settings: [Setting] = [
        .value(
            "token-public-keys", "source",
            """
            The [issuer's keys](../guides/SigningIn.md#public-keys) for RSA, ECDSA and EdDSA: a PEM file, a \
            JWKS file or a JWKS URL.
            """
        ) { $0.tokenPublicKeys = try Parse.filled($1) },
        .value(
            "token-audience", "names", default: "tokens with an `aud` are rejected",
            "A token's `aud` must contain one of these, separated by commas."
        ) {
            $0.tokenAudiences = Parse.audiences($1)
            if $0.tokenAudiences.isEmpty { throw Complaint.empty }
        }.shared,
        .value(
            "token-audience-claim", "name", default: "`aud`",
            "The claim that holds the audience, such as `client_id` in Cognito's access tokens."
        ) { $0.tokenAudienceClaim = try Parse.filled($1) }.shared,
        .value(
            "token-issuer", "name", default: "not checked", "A token's `iss` must be exactly this."
        ) { $0.tokenIssuer = try Parse.filled($1) }.shared,
        .toggle(
            "strict-revocations",
            """
            Stop all spending by viewers while the node cannot read \
            [revocations](../guides/Access.md#how-nodes-learn-of-them).
            """
        ) { $0.strictRevocations = try Parse.flag($1) }.onByDefault.shared,
    ]
}

package enum ClusterSection: SettingSection {
    package static let title = "Cluster"
    package static let settings: [Setting] = [
        .value(
            "topology", "file",
            """
            The [topology file](FileFormats.md#topology-file). Without one, the node runs alone.
            """
        ) {
            if $0.cluster == nil { $0.cluster = try TopologyPlan.of($1, own: $0.name) }
        },
        .value(
            "advertise", "host", default: "its host in the file",
            "The host at which other nodes reach this one."
        ) { $0.advertise($1) }.late,
        .value(
            "join", "addresses", default: "all nodes in the file",
            "Bus addresses to contact first, as `HOST:PORT,…`."
        ) { $0.join = try Parse.seeds($1) },
        .value(
            "protocol", "version", default: "the newest",
            """
            The highest cluster protocol to use during an [upgrade](../operating/Upgrading.md#the-way-back), \
            26 or 27. It cannot undo a finished one.
            """
        ) {
            $0.newestProtocol = try UInt16(
                Parse.integer($1, Int(ProtocolVersion.oldest)...Int(ProtocolVersion.newest)))
        },
        .toggle(
            "accept-switchover",
            """
            Accept the new server after a \
            [switchover](../operating/Database.md#switchovers) of the database, \
            once all nodes agree.
            """
        ) { $0.acceptsSwitchover = try Parse.flag($1) }.onByDefault.shared,
        .toggle(
            "sideline-slow-nodes",
            """
            Move the shards off a [slow or unsteady](../operating/Runbook.md#a-node-is-unfit) \
            node, and call it unfit.
            """
        ) { $0.sidelinesSlowNodes = try Parse.flag($1) }.onByDefault.shared,
    ]
}

package enum TelemetrySection: SettingSection {
    package static let title = "Metrics and traces"
    package static let settings: [Setting] = [
        .value(
            "metrics-top", "n", default: "20",
            "How many [pools and rooms](Metrics.md#single-pools-and-rooms) get their own series, 0 to 1,000."
        ) { $0.telemetry.topCount = try Parse.integer($1, 0...1_000) },
        .value(
            "otlp-endpoint", "url", default: "`OTEL_EXPORTER_OTLP_ENDPOINT`",
            "An OTLP/HTTP collector, such as `http://127.0.0.1:4318`. Turns on [traces](../operating/Monitoring.md#traces)."
        ) { $0.telemetry.tracesURL = try Parse.collector($1) },
        .value(
            "trace-ratio", "ratio", default: "0.001",
            "The share of requests that are traced, 0 to 1."
        ) { $0.telemetry.traceRatio = try Parse.ratio($1) },
    ]
}

package enum LimitSection: SettingSection {
    package static let title = "Limits and rates"
    package static let settings: [Setting] = [
        .value(
            "max-memory", "bytes", default: "80 % of the cgroup's or the machine's memory",
            "Above this, such as `8GiB`, the node [rejects new work](Limits.md#memory). `off` sets no limit."
        ) { $0.maxMemoryBytes = $1 == "off" ? nil : try Parse.bytes($1, (1 << 20)...(1 << 50)) },
        .value(
            "max-connections", "n", default: "100000",
            "Client connections of all kinds together. Back ends and payments have [some more](../concepts/Overload.md#other-shared-limits)."
        ) { $0.limits.connections = try Parse.integer($1, 1...1_000_000) },
        .value(
            "max-buffered-bytes", "n", default: "268435456",
            "Unfinished requests and unread replies of all client connections together."
        ) { $0.limits.bufferedBytes = try Parse.integer($1, (1 << 20)...(1 << 40)) },
        .value(
            "request-timeout", "duration", default: "`5s`",
            "The time within which a request gets a reply, with [a few exceptions](Errors.md#deadlines), `2s` to `1h`."
        ) {
            let ms = try Parse.durationMs($1)
            guard RequestTimeout.rangeMs.contains(ms) else { throw Complaint("expected 2s to 1h") }
            $0.limits.requestTimeout = RequestTimeout(ms: ms)
        },
        .value(
            "max-wait", "duration", default: "two fifths of `--request-timeout`",
            "How long a request may wait for its turn before it is [shed](../concepts/Overload.md), `50ms` to half of `--request-timeout`."
        ) { try $0.setMaxWait($1) },
        .value(
            "io-uring", "auto|off", default: "auto",
            "With `auto`, replies to many clients are written with one system call if the kernel allows it."
        ) {
            guard $1 == "auto" || $1 == "off" else {
                throw SettingError(description: "expected auto or off, got '\($1)'")
            }
            $0.limits.usesIOUring = $1 == "auto"
        },
        .value(
            "http-rate", "rate", default: "off",
            """
            Requests on one HTTP connection, or of one client address behind a trusted proxy.
            """
        ) { $0.limits.httpRate = try Parse.rate($1) },
        .value(
            "http-user-rate", "rate", default: "off",
            """
            HTTP requests of one user, and the user's grabs, reservations and cancellations by \
            rpc.
            """
        ) { $0.limits.httpUserRate = try Parse.rate($1) },
        .value(
            "resp-rate", "rate", default: "off",
            "Commands on one RESP connection."
        ) { $0.limits.respRate = try Parse.rate($1) },
        .value(
            "resp-user-rate", "rate", default: "off",
            "Grabs and reservations for one user over RESP."
        ) { $0.limits.respUserRate = try Parse.rate($1) },
    ]
}

package enum ViewerSection: SettingSection {
    package static let title = "Rooms"
    package static let settings: [Setting] = [
        .toggle(
            "room-guests",
            "Let clients without a token watch rooms."
        ) { $0.rooms.admitsGuests = try Parse.flag($1) }.shared,
        .value(
            "banned-words", "file",
            "A file of [banned words](../guides/BannedWords.md). Reread on SIGHUP."
        ) { $0.bannedWordsPath = $1 },
        .value(
            "banned-words-action", "action", default: "`mask`",
            "`mask` replaces a banned word with asterisks; `refuse` rejects the message."
        ) { $0.rooms.bannedWordAction = try Parse.word($1, "mask or refuse") }.shared,
        .value(
            "room-connections-per-user", "n", default: "8",
            "One user's WebSockets in the whole cluster."
        ) { $0.rooms.connectionsPerUser = try Parse.integer($1, 1...100_000) }.shared,
        .value(
            "rooms-per-connection", "n", default: "16",
            "Rooms that one connection may be in, up to 1,024."
        ) { $0.rooms.roomsPerConnection = try Parse.integer($1, 1...1_024) }.shared,
        .value(
            "room-event-bytes", "bytes", default: "4096",
            "The longest event or notice, as compact JSON, up to 30,720."
        ) { $0.rooms.eventBytes = try Parse.bytes($1, 1...RoomLimits.eventBytes) }.shared,
        .value(
            "room-chat-rate", "rate", default: "`1:3`",
            "Chat messages of one user in one room."
        ) { $0.rooms.chatRate = try Parse.rate($1) }.shared,
        .value(
            "room-dm-rate", "rate", default: "`1:3`",
            "Direct messages of one user."
        ) { $0.rooms.directRate = try Parse.rate($1) }.shared,
        .value(
            "room-call-rate", "rate", default: "`10:20`",
            "Other calls of one user on each event loop. Likes and refreshes each count apart."
        ) { $0.rooms.callRate = try Parse.rate($1) }.shared,
        .value(
            "room-compression", "mode", default: "`deflate`",
            "`deflate` [compresses](../guides/Phones.md#compression) for clients that ask; `off` does not."
        ) { $0.rooms.compresses = try Parse.choice($1, ["deflate", "off"]) == "deflate" }.shared,
        .value(
            "chat-review", "mode", default: "`after`",
            "Whether chat is [reviewed](../guides/ChatReview.md) `before` or `after` it is delivered."
        ) { $0.rooms.review?.mode = try Parse.word($1, "before or after") }.needs(.review).shared,
        .value(
            "chat-review-timeout", "duration", default: "`1s`",
            "The wait for a verdict: up to `3s` before delivery, and `30s` after it."
        ) { try $0.setReviewTimeout($1) }.needs(.review).shared,
        .value(
            "chat-review-fallback", "action", default: "`deliver`",
            "`deliver` or `reject` a message that has waited for a verdict and got none."
        ) { $0.rooms.review?.fallback = try Parse.word($1, "deliver or reject") }.needs(.review)
            .shared,
        .value(
            "room-sample-rate", "rate", default: "`100`",
            "Chat messages of one room that reach everyone. Only their senders see the rest."
        ) { $0.rooms.sampleRate = try Parse.rate($1) }.shared,
        .value(
            "room-viewer-bytes", "bytes", default: "`2800`",
            "The bytes that a room [may send each viewer](../concepts/Overload.md#a-rooms-budget-of-bytes) in a second, from 512, or `off`. Chat is sampled to fit."
        ) {
            $0.rooms.viewerBytesPerSecond =
                $1 == "off" ? nil : try Parse.bytes($1, 512...(64 << 20))
        }.shared,
        .value(
            "room-ping-interval", "duration", default: "`25s`",
            "The time between pings, `100ms` to `1h`."
        ) { $0.rooms.pingIntervalMs = try Parse.durationMs($1, from: "100ms", to: "1h") }.shared,
        .value(
            "room-pong-timeout", "duration", default: "`8s`",
            "How long a viewer has to reply to a ping."
        ) { $0.rooms.pongTimeoutMs = try Parse.durationMs($1, from: "100ms", to: "1h") }.shared,
        .value(
            "room-queue-bytes", "bytes", default: "262144",
            "Events that may wait for a slow viewer, 1 KiB to 64 MiB."
        ) { $0.rooms.queueBytes = try Parse.bytes($1, 1_024...(64 << 20)) }.shared,
        .value(
            "message-retention", "duration", default: "`30d`",
            "How long the store keeps chat, direct messages, notices and room events."
        ) { $0.rooms.messageRetentionMs = try Parse.durationMs($1, from: "1s", to: "36500d") }
        .shared,
    ]
}

package enum JournalSection: SettingSection {
    package static let title = "Journal and memory"
    package static let settings: [Setting] = [
        .value(
            "segment-bytes", "bytes", default: "67108864",
            "The size of a journal file: 128 KiB to 1 GiB, a multiple of 4096."
        ) { $0.segmentBytes = try Parse.bytes($1, 1...(1 << 30)) },
        .value(
            "retention", "duration", default: "`7d`",
            "How long journal files are kept at least."
        ) { $0.retentionMs = try Parse.durationMs($1) },
        .value(
            "checkpoint-interval", "duration", default: "`1h`",
            "The least time between a shard's [checkpoints](Store.md#the-copy-of-the-log), 100ms to 365d."
        ) { $0.checkpointIntervalMs = try Parse.durationMs($1, from: "100ms", to: "365d") },
        .value(
            "archive-after", "duration", default: "`10m`",
            "When a closed rain's claims [leave memory](Store.md#archiving), or `off`."
        ) { $0.archiveAfterMs = $1 == "off" ? .max : try Parse.durationMs($1) },
        .value(
            "archive-orders-after", "duration", default: "`30d`",
            "When a closed SKU's orders leave memory, or `off`."
        ) { $0.archiveOrdersAfterMs = $1 == "off" ? .max : try Parse.durationMs($1) },
        .value(
            "open-red-packets", "n", default: "`100`",
            "The most red packets of one user that are not sold out, on one event loop, or `off`."
        ) { $0.openRedPackets = $1 == "off" ? nil : try Parse.integer($1, 1...Limits.pools) }
        .shared,
        .value(
            "event-retention", "duration",
            default: "`off`; with `--event-stream off`, `7d` for events only",
            "How long the store keeps [events and dead letters](../operating/DataLifecycle.md#events), or `off`."
        ) { $0.retention.eventsMs = try Parse.retentionMs($1) }.shared,
        .value(
            "ledger-retention", "duration", default: "`off`",
            "When financial rows are [exported and deleted](../operating/DataLifecycle.md#the-ledger), or `off`."
        ) { $0.retention.ledgerMs = try Parse.retentionMs($1) }.shared,
        .value(
            "ledger-exports", "directory", default: "with `--insecure`, `exports` in `--data`",
            "Where the export files are written."
        ) {
            guard !$1.isEmpty else { throw Complaint("expected a directory") }
            $0.retention.exportDirectory = $1
        },
        .value(
            "closing-interval", "duration", default: "`1d`",
            "How often the wallets' books are [closed](../operating/DataLifecycle.md#closings), 1s to 31d."
        ) { $0.retention.closingIntervalMs = try Parse.closingIntervalMs($1) }.shared,
        .value(
            "timer-retention", "duration", default: "`30d`",
            "How long the store keeps a one-time timer after it has fired, or `off`."
        ) { $0.retention.timersMs = try Parse.retentionMs($1) }.shared,
        .toggle(
            "book-order-payments",
            "Put the money of signed callbacks for orders into the wallet `platform:orders`."
        ) { $0.payments.booksOrders = try Parse.flag($1) }.shared,
        .value(
            "wallet-retention", "duration", default: "`24h`",
            "How long wallets keep request ids and ended holds in memory, 1s to 365d."
        ) { $0.wallets.retentionMs = try Parse.durationMs($1, from: "1s", to: "365d") }.shared,
        .value(
            "wallet-requests", "n",
            default: "what fits in a quarter of `--max-memory`, at least 50000000",
            "The most request ids of wallets on one event loop; each takes about 28 bytes, later 4."
        ) { $0.wallets.requestLimit = try Parse.integer($1, 1...1_000_000_000) },
        .value(
            "external-wallets", "list", default: "any",
            "The only `external` wallets that transfers, holds, orders and rains may name, with commas. With `any`, only `external:bank` and `external:ad-budgets` may pay."
        ) { if $1 != "any" { $0.wallets.externalWallets = try Parse.externalWallets($1) } }.shared,
        .value(
            "largest-transfer", "fen", default: "none",
            "The most that one transfer, hold or payout may move, in fen or as `¥50,000`."
        ) { if $1 != "none" { $0.wallets.largestTransferFen = try Parse.fen($1) } }.shared,
    ]
}

package enum EventSection: SettingSection {
    package static let title = "Events and caches"
    package static let settings: [Setting] = [
        .value(
            "extra-events", "events",
            "`rain.claimed`, `gift.sent`, `chat.sent` and `payout.confirmable` add an [event](Store.md#events) to `outbox` for each. Groups and sinks get wins without it."
        ) { $0.extraEvents = try Parse.extraEvents($1) }.shared,
        .value(
            "event-memory", "bytes", default: "`64MiB`",
            "The most memory for [recent events](../guides/ConsumerGroups.md#when-events-arrive), from `64KiB`. A group that is further behind reads the store."
        ) { $0.eventMemoryBytes = try Parse.bytes($1, (64 << 10)...(1 << 40)) },
        .value(
            "kafka-brokers", "addresses",
            "`HOST:PORT,…` of the [Kafka](../guides/EventSinks.md#kafka) cluster that gets the events."
        ) { $0.sinks.kafka = try KafkaOptions(brokers: $1) },
        .value("kafka-topic", "topic", default: "`downpour.events`", "The topic of the events.") {
            try $0.sinks.kafka?.setTopic($1)
        }.needs(.kafka).shared,
        .value(
            "kafka-events", "types", default: "all",
            "The types of events that Kafka gets, such as `order.*,refund.due`."
        ) { $0.sinks.kafka?.filter = try EventFilter($1) }.needs(.kafka).shared,
        .value(
            "kafka-after", "horizon", default: "`store`",
            "`commit` gives Kafka an event [without waiting for the store](../guides/ConsumerGroups.md#when-events-arrive)."
        ) { $0.sinks.kafka?.isEarly = try Parse.choice($1, ["store", "commit"]) == "commit" }
        .needs(.kafka).shared,
        .value(
            "webhook-concurrency", "n", default: "8",
            "Requests in progress to one webhook, up to 64."
        ) { $0.sinks.webhookConcurrency = try Parse.integer($1, 1...64) }.needs(.webhooks).shared,
        .value(
            "sink-timeout", "duration", default: "`10s`",
            "How long Kafka or a webhook may take to acknowledge an event, `100ms` to `5m`."
        ) { $0.sinks.timeoutMs = try Parse.durationMs($1, from: "100ms", to: "5m") }.needs(.sink)
            .shared,
        .value(
            "sink-start", "start", default: "`next`",
            "Where a [new sink](../guides/EventSinks.md#adding-and-removing-a-sink) starts: `next` or `oldest`."
        ) { $0.sinks.startsWithOldest = try Parse.choice($1, ["next", "oldest"]) == "oldest" }
        .needs(.sink).shared,
        .value(
            "event-stream", "mode", default: "`on`",
            "`off` if no service reads the [events in Redis](../operating/Redis.md#without-the-stream)."
        ) { $0.redisSettings.hasEventStream = try Parse.flag($1) }.needs(.redis).shared,
        .value(
            "event-stream-limit", "n", default: "1000000",
            "The most entries in `downpour:events`, 1,000 to 100,000,000."
        ) { $0.redisSettings.streamLimit = try Parse.integer($1, 1_000...100_000_000) }.needs(
            .redis
        ).shared,
        .value(
            "dead-letter-limit", "n", default: "100000",
            "The most dead letters of Redis, each sink and each group. Others stay pending."
        ) { $0.redisSettings.deadLimit = try Parse.integer($1, 1...10_000_000) }.shared,
        .value(
            "event-deliveries", "n", default: "3",
            "Deliveries before a dead letter, up to 16. Unless it is set, webhooks retry for days."
        ) {
            $0.redisSettings.retries.deliveries = try Parse.integer(
                $1, 1...RetryRules.mostDeliveries)
            $0.sinks.limitsDeliveries = true
        }.needs(.redisOrSink).shared,
        .value(
            "event-backoff", "first:longest", default: "`1s:60s`",
            "The first and the longest wait before a redelivery, from `10ms` to `1h`."
        ) { try $0.setBackoff($1) }.needs(.redisOrSink).shared,
        .value(
            "cache-keys", "patterns",
            "Cache keys to delete on a change, such as `stock=cache:stock:{id}`."
        ) { $0.redisSettings.cacheKeys = try CacheKey.parse($1) }.needs(.redis).shared,
        .value(
            "invalidation-delay", "duration", default: "`1s`",
            "The time between the first and the second deletion, `1ms` to `60s`."
        ) {
            $0.redisSettings.invalidationDelayMs = try Int(
                Parse.durationMs($1, from: "1ms", to: "60s"))
        }.needs(.redis).shared,
    ]
}
