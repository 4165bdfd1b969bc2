import Backups
import EdgeMachine
import EdgeServer
import Pools
import Rooms
import TopologyFiles

/// The endpoints of the admin API that the command line calls.
package enum AdminAPI {
    /// Names the node that a request is meant for. See `AdminRelay`.
    package static let relayHeader = "Downpour-Relay"

    // MARK: Status

    package static let health = Endpoint<Never, RawReply>(
        "GET", "/healthz", "The process runs.", reply: .plain)
    package static let readiness = Endpoint<Never, RawReply>(
        "GET", "/readyz", "The node may get traffic; otherwise 503.", reply: .plain)
    package static let metrics = Endpoint<Never, RawReply>(
        "GET", "/metrics", "The metrics, for Prometheus.", reply: .plain)
    package static let status = Endpoint<Never, NodeStatus>(
        "GET", "/v1/status", "This node's counters, lags, breakers and clock.")
    package static let cluster = Endpoint<Never, ClusterReply>(
        "GET", "/v1/cluster", "The nodes of the cluster as this one sees them.",
        query: [.optional("probe", .boolean, "First probe the arbiter.")])
    package static let verdict = Endpoint<Never, Verdict>(
        "GET", "/v1/verdict", "The problems of the whole cluster, the worst first.")
    package static let shards = Endpoint<Never, ShardHolders>(
        "GET", "/v1/shards", "The nodes that hold each shard, the primary first.")
    package static let providers = Endpoint<Never, ProviderProbes>(
        "GET", "/v1/providers/probe",
        "Sends each payment provider signed queries about trades that do not exist.")
    package static let retryPayouts = Endpoint<Never, RetriedPayouts>(
        "POST", "/v1/providers/retry",
        "Lets this node try one payout of each account whose payouts have stopped after failures.")
    package static let day = Endpoint<Never, DayReport>(
        "GET", "/v1/days/{day}",
        "The balances of a day in Beijing, and how each provider's wallet ties to its bill.",
        timeoutSeconds: 660)
    package static let clock = Endpoint<Never, ClockReply>(
        "GET", "/v1/clock", "This node's time, its witnesses, and its shards that are ahead.")
    package static let acceptClock = Endpoint<ClockAcceptance, ClockReply>(
        "POST", "/v1/clock/accept", "Declares this node's wall clock right. It cannot be undone.",
        body: [
            .optional("now", .integer, "The caller's time, within a minute of the node's."),
            .optional(
                "force", .boolean, "Needs no now, and ignores witnesses short of a majority."),
        ])

    // MARK: The cluster

    package static let topology = Endpoint<Never, TopologyReply>(
        "GET", "/v1/topology", "Where shards are, where they should be, and the progress of moves.",
        query: [
            .optional(
                "pools", .count(0...1),
                "1 adds the largest open pools, the layouts of groups, and the database's limits.")
        ])
    package static let topologyDocument = Endpoint<Never, TopologyDocument>(
        "GET", "/v1/topology/document", "The applied file, its history, and what nodes run with.")
    package static let applyTopology = Endpoint<TopologyDecision, TopologyReply>(
        "POST", "/v1/topology", "Sets where shards should be; 409 if the version is stale.",
        body: [
            .required("version", .integer), .required("members", .list(.list(.text))),
            .optional("shardsAtOnce", .count(1...1_024)), .optional("bytesPerSecond", .integer),
            .optional("ignoreFreeze", .boolean), .optional("nodes", .list(.text)),
            .optional("file"),
        ])
    package static let controlMoves = Endpoint<Never, TopologyReply>(
        "POST", "/v1/topology/{action}", "Controls the moves.",
        pathParameters: [.required("action", .choice(AdminTopology.actions.map(\.0)))])
    package static let stopCluster = Endpoint<StopOrder, StopReply>(
        "POST", "/v1/cluster/stop", "Stops all nodes without moving a shard.",
        body: AdminClusterStop.fields)
    package static let balance = Endpoint<ViewerBalance.Order, BalanceReply>(
        "POST", "/v1/cluster/balance", "Makes viewers reconnect over 5 s.",
        body: AdminBalance.fields)

    // MARK: Losses

    package static let losses = Endpoint<Never, LossReport>(
        "GET", "/v1/losses", "This node's shards that wait, or may have lost entries.")
    package static let acceptLoss = Endpoint<LossAcceptance, AcceptedLoss>(
        "POST", "/v1/losses/accept",
        "Gives up what this node's waiting shards lack, and rebuilds them from the store.",
        body: AdminLosses.fields, timeoutSeconds: 60)
    package static let dismissLosses = Endpoint<Never, Dismissal>(
        "POST", "/v1/losses/dismiss",
        "Removes this node's reports of losses. Debits still wait for a repair.",
        query: [
            .optional("report"),
            .optional(
                "copy", .text, "moved or older: settles only a copied directory."),
        ])
    /// A plan reads every posting if the books have no closing.
    package static let repairPlan = Endpoint<Never, RepairReply>(
        "GET", "/v1/losses/repair", "The plan that makes the books of all wallets add up.",
        timeoutSeconds: 3_600)
    package static let repair = Endpoint<RepairOrder, RepairReply>(
        "POST", "/v1/losses/repair",
        "Journals that plan, and lets debits go on. Fails if it has changed.",
        body: [.required("plan", .text, "The id of the plan that was shown.")],
        timeoutSeconds: 3_600)
    package static let forgetPlan = Endpoint<Never, ForgetReply>(
        "GET", "/v1/nodes/forget", "What would be lost with these nodes.",
        query: AdminForget.fields + [AdminForget.short])
    package static let forget = Endpoint<ForgetOrder, ForgetReply>(
        "POST", "/v1/nodes/forget", "Forgets stopped nodes. The others rebuild their shards.",
        body: AdminForget.fields)

    // MARK: Stored data

    package static let audit = Endpoint<Never, RawReply>(
        "POST", "/v1/audit", "Compares the journal with the store.",
        query: [.optional("full", .boolean), .optional("cluster", .boolean)],
        reply: .json(AuditReply.schema), timeoutSeconds: 600)
    package static let journal = Endpoint<Never, JournalListing>(
        "GET", "/v1/journal", "The files of the node's journal, for an audit elsewhere.")
    package static let journalFile = Endpoint<Never, RawReply>(
        "GET", "/v1/journal/{id}", "Up to 4 MiB of one of these files, without zeros at the end.",
        query: [from], reply: .bytes)
    package static let store = Endpoint<Never, StorePath>(
        "GET", "/v1/store", "The path of the node's SQLite store; null for another store.")
    package static let noteDump = Endpoint<Never, Done>(
        "POST", "/v1/store/dumped",
        "Records that the database was dumped after the last removal of nodes.",
        query: [.optional("version", .integer, "The topology's version when the dump began.")],
        timeoutSeconds: 40)
    /// This and an erasure read most of the store.
    package static let exportUser = Endpoint<UserOrder, RawReply>(
        "POST", "/v1/user-data/export", "All that the cluster holds about a user.",
        body: [.required("user")], reply: .json(AdminUserData.Export.schema),
        timeoutSeconds: 86_400)
    package static let eraseUser = Endpoint<UserOrder, ErasureReply>(
        "POST", "/v1/user-data/erase",
        "Erases a user, and names the copies that still hold the id.",
        body: [.required("user"), .optional("merchant")], timeoutSeconds: 86_400)

    private static let from = Schema.Field.optional("from", .integer(atLeast: 0))

    // MARK: Backups

    package static let beginBackup = Endpoint<BackupOrder, BackupSource>(
        "POST", "/v1/backup", "Begins a backup, and pins the node's files.",
        query: [.optional("store", .choice(["with", "without"]))],
        body: [
            .required("id", .text(upTo: 32), "Hexadecimal digits."),
            .optional("lease", .count(1...600), "Seconds."),
        ])
    package static let endBackup = Endpoint<Never, Done>(
        "DELETE", "/v1/backup/{id}", "Ends the backup.")
    package static let renewBackup = Endpoint<Never, Done>(
        "GET", "/v1/backup/{id}", "Renews the backup's lease, as each of its requests does.")
    package static let pauseForBackup = Endpoint<Never, Done>(
        "POST", "/v1/backup/{id}/pause", "Stops the node for at most 500 ms.")
    package static let freezeStore = Endpoint<Never, BackupMembers>(
        "POST", "/v1/backup/{id}/freeze", "Fixes the store's state, during the pause.")
    package static let resumeAfterBackup = Endpoint<Never, Done>(
        "POST", "/v1/backup/{id}/resume", "Ends the pause. Fails if it has expired.")
    package static let backupFiles = Endpoint<Never, BackupListing>(
        "GET", "/v1/backup/{id}/files",
        "Lists the data directory as of the pause, and the ledger's export files.")
    package static let backupFile = Endpoint<Never, RawReply>(
        "GET", "/v1/backup/{id}/files/{index}", "Up to 4 MiB of a listed file; nothing at its end.",
        pathParameters: [.required("index", .count(0...Int32.max))], query: [from], reply: .bytes)
    package static let backupRows = Endpoint<Never, RawReply>(
        "GET", "/v1/backup/{id}/rows", "The next rows of the store.", query: [from], reply: .bytes)

    // MARK: Commands

    /// `ShowControls` and `SearchRoutes` describe these two.
    package static let changeShow = CommandEndpoint(.post("/v1/shows/{id}/{action}"))
    package static let stockOrders = CommandEndpoint(.get("/v1/stock/{id}/orders"))

    package static func pool(_ command: PoolCommand) -> CommandEndpoint {
        CommandEndpoint(command.spec.route)
    }

    package static func room(_ command: RoomCommand) -> CommandEndpoint {
        CommandEndpoint(command.spec.route)
    }

    /// A command of a domain, by its words on the command line.
    package static func command(_ group: String, _ verb: String) -> CommandEndpoint {
        let specs = DomainCommands.all.lazy.map { $0.spec }
        guard let spec = specs.first(where: { $0.group == group && $0.verb == verb }) else {
            preconditionFailure("no domain declares \(group).\(verb)")
        }
        return CommandEndpoint(spec.route)
    }
}
