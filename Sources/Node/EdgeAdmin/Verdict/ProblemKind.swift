/// The kinds of problems in a `Verdict`, the worst first. The console has each in Chinese.
package enum ProblemKind: String, CaseIterable, Sendable {
    case entriesLost = "entries_lost"
    case directoryCopied = "directory_copied"
    case shardsWaiting = "shards_waiting"
    case shardsUnserved = "shards_unserved"
    case shardsFull = "shards_full"
    case usersLeftOut = "users_left_out"
    case walletsUnrepaired = "wallets_unrepaired"
    case certificateInvalid = "certificate_invalid"
    case storeUnproved = "store_unproved"
    case storeIncomplete = "store_incomplete"
    case storeBlocked = "store_blocked"
    case failoverSuspended = "failover_suspended"
    case clockWrong = "clock_wrong"
    case revocationsStale = "revocations_stale"
    // The rest are warnings.
    case nodeRejected = "node_rejected"
    case nodeDown = "node_down"
    case nodeUnfit = "node_unfit"
    case linkBroken = "link_broken"
    case shardsShort = "shards_short"
    case storeDown = "store_down"
    case unitsQuarantined = "units_quarantined"
    case nodeNotReady = "node_not_ready"
    case hostDiffers = "host_differs"
    case nodeUnplaced = "node_unplaced"
    case tokenRejected = "token_rejected"
    case nodeUnasked = "node_unasked"
    case stopPrepared = "stop_prepared"
    case certificateEnding = "certificate_ending"

    var severity: String {
        Self.allCases.prefix { $0 != .nodeRejected }.contains(self) ? "critical" : "warning"
    }

    /// What users notice.
    var effect: String {
        switch self {
        case .entriesLost: "recent wins, orders or transfers may be gone, and wallets pay nothing"
        case .directoryCopied: "its pools are paused, and its wallets may have earlier balances"
        case .shardsWaiting, .shardsUnserved: "requests for these shards get TRYAGAIN"
        case .shardsFull: "new grabs and orders on these shards get FULL"
        case .usersLeftOut: "they get `lost`, or `closed` for a SKU, although the pool is open"
        case .walletsUnrepaired: "balances may be wrong"
        case .storeUnproved, .storeIncomplete, .storeBlocked, .storeDown:
            "history and events are late or missing"
        case .failoverSuspended: "nothing yet, but a node that fails is not replaced"
        case .clockWrong: "pools, holds and timers may begin or end at the wrong time"
        case .revocationsStale: "new bans have no effect, and gifts or all tokens may be rejected"
        case .nodeRejected, .nodeDown, .nodeNotReady: "their connections go to other nodes"
        case .nodeUnfit, .linkBroken: "some requests may be slow, or be rejected"
        case .shardsShort: "nothing yet, but one more failure may stop these shards"
        case .unitsQuarantined: "these units cannot be won or bought"
        case .certificateInvalid: "new connections that need this certificate fail"
        case .certificateEnding: "nothing yet, but new connections fail once it has ended"
        case .hostDiffers: "balancers with an exported list send requests to the wrong machine"
        case .nodeUnplaced: "nothing, but these nodes take no share of the load"
        case .nodeUnasked, .tokenRejected: "unknown"
        case .stopPrepared: "nothing yet, but for two minutes a node that stops is not replaced"
        }
    }

    /// The section of the manual's runbook that has the remedy. The alerts link to it.
    var section: String {
        switch self {
        case .entriesLost, .shardsWaiting: "a-disk-is-lost-or-damaged"
        case .directoryCopied: "a-data-directory-is-a-copy"
        case .shardsUnserved, .revocationsStale, .stopPrepared: "shards-do-not-serve"
        case .shardsFull, .nodeUnfit, .linkBroken: "a-node-is-unfit"
        case .usersLeftOut, .unitsQuarantined: "units-are-quarantined"
        case .walletsUnrepaired: "the-books-do-not-add-up"
        case .storeUnproved, .storeIncomplete: "the-database-was-restored-or-replaced"
        case .storeBlocked, .storeDown: "the-database-is-down-or-behind"
        case .failoverSuspended: "failover-is-suspended"
        case .clockWrong: "a-clock-is-wrong"
        case .certificateInvalid, .certificateEnding: "a-certificate-ends"
        case .hostDiffers, .nodeUnplaced: "the-topology-is-not-applied"
        case .nodeRejected, .nodeDown, .shardsShort, .nodeNotReady, .nodeUnasked, .tokenRejected:
            "a-node-is-down"
        }
    }
}
