// Every setting of `downpour node`. A row here makes the flag, its help, the variable and the key
// of the configuration file; `NodeSettings` reads the value. Mark a setting `.shared` if all nodes
// must have the same value. After a change, run
// `downpour manual-settings --update Sources/Manual/reference/Settings.md`.

enum GeneralSection: SettingSection {
    static let title = "Node"
    static let settings: [Setting] = [
        .value(
            "name", "name", default: "`node-1`",
            "The node's name. In a cluster, its name in the topology file."),
        .value(
            "data", "directory", default: "`downpour-data`",
            "The [data directory](FileFormats.md#data-directory)."),
        .value(
            "cores", "n", default: "1",
            """
            Event loops, 1 to 64, and no more than there are shards. `auto` takes the cgroup's CPU \
            quota, rounded down, or else the cores that the process may use. \
            If the topology file gives `cores`, `auto` takes no more, and is the default.
            """),
        .value(
            "shards", "n", default: "64",
            """
            A power of two, fixed when the data directory is created. A cluster takes it from \
            the topology file.
            """),
        .value(
            "durability", "durability", default: "`journal`",
            "The [durability](../concepts/Durability.md) of pools that do not name one."
        ).shared,
        .toggle(
            "strict",
            """
            The level of the [strict rules](StrictRules.md), `0.8` for a new deployment. The flag \
            means the level `true`.
            """
        ).shared,
        .value(
            "drain", "duration", default: "`10s`",
            "How long the node keeps serving after SIGTERM, up to `1h`."),
        .value(
            "log-level", "level", default: "`info`",
            "`trace`, `debug`, `info`, `notice`, `warning`, `error` or `critical`."),
        .value(
            "log-format", "format", default: "`text`",
            "`text` or `json`."),
        .value(
            "ready-file", "file",
            "A [file](FileFormats.md#ready-file) that the node writes once it serves."),
        .value(
            "config", "file",
            "The YAML file of settings."),
        .toggle(
            "check-config",
            "Only check the settings."),
    ]
}

enum ListenerSection: SettingSection {
    static let title = "Listeners"
    static let settings: [Setting] = [
        .value(
            "http", "host:port", default: "`127.0.0.1:7600`",
            "HTTP and WebSocket, for phones and browsers."),
        .value(
            "resp", "host:port", default: "`127.0.0.1:7601`",
            "RESP, for back ends."),
        .value(
            "bus", "host:port", default: "port 7602",
            "TCP and UDP, for other nodes. A single node does not open it."),
        .value(
            "admin", "host:port", default: "`127.0.0.1:7603`",
            "The admin API and metrics."),
        .value(
            "tls-cert", "file",
            """
            A PEM certificate chain, which turns on TLS for HTTP and RESP. Reread on SIGHUP.
            """),
        .value(
            "tls-key", "file",
            "The PEM private key of that certificate."),
        .value(
            "secret-overlap", "duration", default: "`10m`",
            "How long a secret stays valid after it was [replaced](../operating/Secrets.md), up to `30d`."
        ),
        .value(
            "cors-origins", "origins",
            "Origins of web pages that may call the node, separated by commas, or `*`."),
        .value(
            "trusted-proxies", "networks",
            "Networks (`10.0.0.0/8,fd00::/8`) whose `X-Forwarded-For` is trusted."),
        .value(
            "proxy-protocol", "networks",
            "Networks of TCP balancers, whose HTTP connections must begin with a PROXY header."),
        .toggle(
            "insecure",
            """
            For development: allow any address without secrets, and accept [users without \
            tokens](../guides/SigningIn.md#without-tokens).
            """),
    ]
}

enum SecretSection: SettingSection {
    static let title = "Secrets"
    static let settings: [Setting] = [
        .secret(
            "token-key", for: "HTTP and WebSocket",
            """
            The shared secret of [users' tokens](../guides/SigningIn.md#shared-secrets), as text or \
            `base64:…`, or up to 8 as `kid:key,kid:key`.
            """),
        .secret(
            "resp-users", for: "RESP",
            """
            `name:password:role,…`, with the [roles](../operating/Roles.md#back-ends) `events`, `app`, \
            `pay` and `operator`.
            """),
        .secret(
            "payment-secrets", for: "payment callbacks",
            "`provider:whsec_…,…`; see [callbacks](../guides/Wallets.md#payment-callbacks)."),
        .secret(
            "payment-providers", for: "WeChat Pay and Alipay",
            "JSON with each provider's format and keys; see [providers](../guides/Payments.md#providers)."
        ),
        .secret(
            "webhooks", for: "webhooks",
            "One `NAME URL whsec_… [events=TYPE,…]` a line; see [webhooks](../guides/EventSinks.md#webhooks)."
        ),
        .secret(
            "chat-review-url", for: "review of chat",
            "The URL of your [content service](../guides/ChatReview.md)."),
        .secret(
            "chat-review-secret", for: "review of chat",
            "`whsec_…`, which signs the requests to that service."),
        .secret(
            "kafka-properties", for: "Kafka",
            "One `name=value` of librdkafka a line, for [SASL and TLS](../guides/EventSinks.md#kafka)."
        ),
        .secret(
            "admin-token", for: "admin API",
            "A bearer token that allows everything on the admin API."),
        .secret(
            "admin-read-token", for: "admin API",
            "A bearer token that allows reading on the admin API."),
        .secret(
            "admin-erase-token", for: "admin API",
            "A bearer token that allows nothing but erasing a user. The shop needs it."),
        .secret(
            "admin-accounts", for: "admin API",
            "People with [roles](../operating/Roles.md#staff-accounts), one a line."),
        .secret(
            "cluster-key", for: "bus",
            """
            64 hexadecimal digits, or up to 8 such keys separated by commas; the first encrypts. \
            A cluster always needs it.
            """),
        .secret(
            "otlp-headers", for: "traces",
            "`name=value,…`, sent to the [collector](../operating/Monitoring.md#traces) with each request."
        ),
        .secret(
            "store-url", for: "the store",
            """
            `sqlite:PATH`, [`mysql://…`](../operating/Database.md) or `none`. The \
            default is `store.sqlite` in the data directory.
            """),
        .secret(
            "store-read-url", for: "replicas of the store",
            "`mysql://…`, used for queries about history."),
        .secret(
            "etcd-urls", for: "`arbiter: etcd`",
            "[`https://USER:PASSWORD@HOST:2379,…`](../operating/Etcd.md#connecting), the nearest member first."
        ),
        .secret(
            "redis-url", for: "Redis",
            "[`redis://…`, `rediss://…`, `redis+cluster://…` or `redis+sentinel://…`]"
                + "(../operating/Redis.md)."),
    ]
}

enum TokenSection: SettingSection {
    static let title = "Users' tokens"
    static let settings: [Setting] = [
        .value(
            "token-public-keys", "source",
            """
            The [issuer's keys](../guides/SigningIn.md#public-keys) for RSA, ECDSA and EdDSA: a PEM file, a \
            JWKS file or a JWKS URL.
            """),
        .value(
            "token-audience", "names", default: "not checked",
            "A token's `aud` must contain one of these, separated by commas."
        ).shared,
        .value(
            "token-audience-claim", "name", default: "`aud`",
            "The claim that holds the audience, such as `client_id` in Cognito's access tokens."
        ).shared,
        .value(
            "token-issuer", "name", default: "not checked", "A token's `iss` must be exactly this."
        ).shared,
        .toggle(
            "strict-revocations",
            """
            Stop all spending by viewers while the node cannot read \
            [revocations](../guides/Access.md#how-nodes-learn-of-them).
            """
        ).shared,
    ]
}

enum ClusterSection: SettingSection {
    static let title = "Cluster"
    static let settings: [Setting] = [
        .value(
            "topology", "file",
            """
            The [topology file](FileFormats.md#topology-file). Without one, the node runs alone.
            """),
        .value(
            "advertise", "host", default: "its host in the file",
            "The host at which other nodes reach this one."),
        .value(
            "join", "addresses", default: "all nodes in the file",
            "Bus addresses to contact first, as `HOST:PORT,…`."),
        .value(
            "protocol", "version", default: "the newest",
            """
            The highest cluster protocol to use during an [upgrade](../operating/Upgrading.md#the-way-back). \
            It cannot undo a finished one.
            """),
        .toggle(
            "accept-loss",
            """
            Give up entries that were lost with a disk, and continue the shards that wait for \
            them. Use it for one start.
            """),
        .toggle(
            "accept-switchover",
            """
            Accept the new server after a \
            [switchover](../operating/Database.md#switchovers) of the database, \
            once all nodes agree.
            """
        ).shared,
        .toggle(
            "sideline-slow-nodes",
            """
            Move the shards off a [slow or unsteady](../operating/Cluster.md#a-node-is-slow-or-unsteady) \
            node, and call it unfit.
            """
        ).shared,
    ]
}

enum LimitSection: SettingSection {
    static let title = "Limits and rates"
    static let settings: [Setting] = [
        .value(
            "max-memory", "bytes", default: "80 % of the cgroup's or the machine's memory",
            "Above this, such as `8GiB`, the node [rejects new work](Limits.md#memory). `off` sets no limit."
        ),
        .value(
            "max-connections", "n", default: "100000",
            "Client connections of all kinds together. Back ends and payments have [some more](../concepts/Overload.md#other-shared-limits)."
        ),
        .value(
            "max-buffered-bytes", "n", default: "268435456",
            "Unfinished requests and unread replies of all client connections together."),
        .value(
            "request-timeout", "duration", default: "`5s`",
            "The time within which a request gets a reply, with [a few exceptions](Errors.md#deadlines), `2s` to `1h`."
        ),
        .value(
            "max-wait", "duration", default: "two fifths of `--request-timeout`",
            "How long a request may wait for its turn before it is [shed](../concepts/Overload.md), `50ms` to half of `--request-timeout`."
        ),
        .value(
            "io-uring", "auto|off", default: "auto",
            "With `auto`, replies to many clients are written with one system call if the kernel allows it."
        ),
        .value(
            "http-rate", "rate", default: "off",
            """
            Requests on one HTTP connection, or of one client address behind a trusted proxy.
            """),
        .value(
            "http-user-rate", "rate", default: "off",
            """
            HTTP requests of one user, and the user's grabs, reservations and cancellations by \
            rpc.
            """),
        .value(
            "resp-rate", "rate", default: "off",
            "Commands on one RESP connection."),
        .value(
            "resp-user-rate", "rate", default: "off",
            "Grabs and reservations for one user over RESP."),
    ]
}

enum ViewerSection: SettingSection {
    static let title = "Rooms"
    static let settings: [Setting] = [
        .toggle(
            "room-guests",
            "Let clients without a token watch rooms."
        ).shared,
        .value(
            "banned-words", "file",
            "A file of [banned words](../guides/BannedWords.md). Reread on SIGHUP."),
        .value(
            "banned-words-action", "action", default: "`mask`",
            "`mask` replaces a banned word with asterisks; `refuse` rejects the message."
        ).shared,
        .value(
            "room-connections-per-user", "n", default: "8",
            "One user's WebSockets in the whole cluster."
        ).shared,
        .value(
            "rooms-per-connection", "n", default: "16",
            "Rooms that one connection may be in, up to 1,024."
        ).shared,
        .value(
            "room-event-bytes", "bytes", default: "4096",
            "The longest event or notice, as compact JSON, up to 30,720."
        ).shared,
        .value(
            "room-chat-rate", "rate", default: "`1:3`",
            "Chat messages of one user in one room."
        ).shared,
        .value(
            "room-dm-rate", "rate", default: "`1:3`",
            "Direct messages of one user."
        ).shared,
        .value(
            "room-call-rate", "rate", default: "`10:20`",
            "Other calls of one user on each event loop. Likes and refreshes each count apart."
        ).shared,
        .toggle(
            "strict-rooms",
            "Reject blank messages, and [clean](../guides/Community.md#moderation) the others."
        ).shared,
        .value(
            "room-compression", "mode", default: "`deflate`",
            "`deflate` [compresses](../guides/Phones.md#compression) for clients that ask; `off` does not."
        ).shared,
        .value(
            "chat-review", "mode", default: "`after`",
            "Whether chat is [reviewed](../guides/ChatReview.md) `before` or `after` it is delivered."
        ).shared,
        .value(
            "chat-review-timeout", "duration", default: "`1s`",
            "The wait for a verdict: up to `3s` before delivery, and `30s` after it."
        ).shared,
        .value(
            "chat-review-fallback", "action", default: "`deliver`",
            "`deliver` or `reject` a message that has waited for a verdict and got none."
        ).shared,
        .value(
            "room-sample-rate", "rate", default: "`100`",
            "Chat messages of one room that reach everyone. Only their senders see the rest."
        ).shared,
        .value(
            "room-viewer-bytes", "bytes", default: "`off`",
            "The bytes that a room [may send each viewer](../concepts/Overload.md#a-rooms-budget-of-bytes) in a second, from 512. Chat is sampled to fit."
        ).shared,
        .value(
            "room-ping-interval", "duration", default: "`25s`",
            "The time between pings, `100ms` to `1h`."
        ).shared,
        .value(
            "room-pong-timeout", "duration", default: "`8s`",
            "How long a viewer has to reply to a ping."
        ).shared,
        .value(
            "room-queue-bytes", "bytes", default: "262144",
            "Events that may wait for a slow viewer, 1 KiB to 64 MiB."
        ).shared,
        .value(
            "message-retention", "duration", default: "`30d`",
            "How long the store keeps chat, direct messages, notices and room events."
        ).shared,
    ]
}

enum JournalSection: SettingSection {
    static let title = "Journal and memory"
    static let settings: [Setting] = [
        .value(
            "segment-bytes", "bytes", default: "67108864",
            "The size of a journal file: 128 KiB to 1 GiB, a multiple of 4096."),
        .value(
            "retention", "duration", default: "`7d`",
            "How long journal files are kept at least."),
        .value(
            "checkpoint-interval", "duration", default: "`1h`",
            "The least time between a shard's [checkpoints](Store.md#the-copy-of-the-log), 100ms to 365d."
        ),
        .value(
            "archive-after", "duration", default: "`10m`",
            "When a closed rain's claims [leave memory](Store.md#archiving), or `off`."),
        .value(
            "archive-orders-after", "duration", default: "`30d`",
            "When a closed SKU's orders leave memory, or `off`."),
        .value(
            "open-red-packets", "n", default: "`off`",
            "The most red packets of one user that are not sold out, on one event loop, or `off`."
        ).shared,
        .value(
            "event-retention", "duration",
            default: "`off`; with `--event-stream off`, `7d` for events only",
            "How long the store keeps [events and dead letters](../operating/DataLifecycle.md#events), or `off`."
        ).shared,
        .value(
            "ledger-retention", "duration", default: "`off`",
            "When financial rows are [exported and deleted](../operating/DataLifecycle.md#the-ledger), or `off`."
        ).shared,
        .value(
            "ledger-exports", "directory", default: "with `--insecure`, `exports` in `--data`",
            "Where the export files are written."),
        .value(
            "closing-interval", "duration", default: "`1d`",
            "How often the wallets' books are [closed](../operating/DataLifecycle.md#closings), 1s to 31d."
        ).shared,
        .value(
            "timer-retention", "duration", default: "`30d`",
            "How long the store keeps a one-time timer after it has fired, or `off`."
        ).shared,
        .toggle(
            "strict-payments",
            "Ignore a signed callback whose `status` is neither a known success nor a failure."
        ).shared,
        .toggle(
            "book-order-payments",
            "Put the money of signed callbacks for orders into the wallet `platform:orders`."
        ).shared,
        .value(
            "wallet-retention", "duration", default: "`24h`",
            "How long wallets remember request ids and ended holds, 1s to 365d."
        ).shared,
        .value(
            "wallet-requests", "n",
            default: "what fits in a quarter of `--max-memory`, at least 50000000",
            "The most request ids of wallets on one event loop; each takes about 28 bytes."),
        .value(
            "external-wallets", "list", default: "any",
            "The only `external` wallets that transfers, holds and orders may name, with commas."
        ).shared,
        .value(
            "largest-transfer", "fen", default: "none",
            "The most that one transfer, hold or payout may move, in fen or as `¥50,000`."
        ).shared,
        .toggle("strict-wallets", "Reject an order that is paid into its buyer's own wallet.")
            .shared,
        .toggle(
            "strict-cron",
            "Reject a new timer whose weekday is a number that Spring and Quartz read differently."
        ).shared,
    ]
}

enum EventSection: SettingSection {
    static let title = "Events and caches"
    static let settings: [Setting] = [
        .value(
            "extra-events", "events",
            "`rain.claimed`, `gift.sent`, `chat.sent` and `payout.confirmable` add an [event](Store.md#events) for each."
        ).shared,
        .value(
            "kafka-brokers", "addresses",
            "`HOST:PORT,…` of the [Kafka](../guides/EventSinks.md#kafka) cluster that gets the events."
        ),
        .value("kafka-topic", "topic", default: "`downpour.events`", "The topic of the events.")
            .shared,
        .value(
            "kafka-events", "types", default: "all",
            "The types of events that Kafka gets, such as `order.*,refund.due`."
        ).shared,
        .value(
            "webhook-concurrency", "n", default: "8",
            "Requests in progress to one webhook, up to 64."
        ).shared,
        .value(
            "sink-timeout", "duration", default: "`10s`",
            "How long Kafka or a webhook may take to acknowledge an event, `100ms` to `5m`."
        ).shared,
        .value(
            "sink-start", "start", default: "`next`",
            "Where a [new sink](../guides/EventSinks.md#adding-and-removing-a-sink) starts: `next` or `oldest`."
        ).shared,
        .value(
            "event-stream", "mode", default: "`on`",
            "`off` if no service reads the [events in Redis](../operating/Redis.md#without-the-stream)."
        ).shared,
        .value(
            "event-stream-limit", "n", default: "1000000",
            "The most entries in `downpour:events`, 1,000 to 100,000,000."
        ).shared,
        .value(
            "dead-letter-limit", "n", default: "100000",
            "The most dead letters of Redis, each sink and each group. Others stay pending."
        ).shared,
        .value(
            "event-deliveries", "n", default: "3",
            "Deliveries before a dead letter, up to 16. Unless it is set, webhooks retry for days."
        ).shared,
        .value(
            "event-backoff", "first:longest", default: "`1s:60s`",
            "The first and the longest wait before a redelivery, from `10ms` to `1h`."
        ).shared,
        .value(
            "cache-keys", "patterns",
            "Cache keys to delete on a change, such as `stock=cache:stock:{id}`."
        ).shared,
        .value(
            "invalidation-delay", "duration", default: "`1s`",
            "The time between the first and the second deletion, `1ms` to `60s`."
        ).shared,
    ]
}
