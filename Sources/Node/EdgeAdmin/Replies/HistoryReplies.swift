import EdgeTypes
import Wallets

// In these replies, rows before `exportedBefore` may be in export files, and `gaps` names the
// entries that the store has lost. `missing` is that of `StoreLag`.

struct ClaimHistory: ReplyRecord {
    struct Claim: ReplyRecord {
        var rain = ""
        var packet: Int64 = 0
        var fen: Fen = 0
        var ms: UnixMs = 0
        var entry = ""
        /// Left out unless the packet has one.
        var prize: String?
    }

    var claims: [Claim] = []
    @OrNull var exportedBefore: UnixMs?
    var gaps: [String]?
}

struct ListedOrder: ReplyRecord {
    var order = ""
    var sku = ""
    var state = ""
    var qty = 0
    var price: Fen = 0
    var reservedAt: UnixMs = 0
    var expiresAt: UnixMs = 0
    @OrNull var paidAt: UnixMs?
    @OrNull var endedAt: UnixMs?
    var paidFen: Fen = 0
    var refundedFen: Fen = 0
    @OrNull var payment: String?
    /// Left out of a user's own list.
    var user: String?
    /// Left out unless the reservation had one.
    var note: String?
}

struct OrderHistory: ReplyRecord {
    var orders: [ListedOrder] = []
    @OrNull var exportedBefore: UnixMs?
    var gaps: [String]?
}

struct OrderSearch: ReplyRecord {
    var cursor = ""
    var orders: [ListedOrder] = []
    var exportedBefore: UnixMs??
    var gaps: [String]?
    var missing: Int64??
}

struct NotedOrders: ReplyRecord {
    var orders: [ListedOrder] = []
    @OrNull var exportedBefore: UnixMs?
    var gaps: [String]?
}

struct FoundPools: ReplyRecord {
    var cursor = ""
    var ids: [String] = []
}

struct Titles: ReplyRecord {
    var titles: [String] = []
}

struct Names: ReplyRecord {
    var names: [String] = []
}

struct FoundPayments: ReplyRecord {
    struct Payment: ReplyRecord {
        @OrNull var provider: String?
        @OrNull var order: String?
        @OrNull var wallet: String?
        @OrNull var outcome: String?
        var fen: Fen = 0
        var at: UnixMs = 0
    }

    var payments: [Relayed<Payment>] = []
    var trades: [RelayedTrade] = []
    var providers: [String] = []
    @OrNull var exportedBefore: UnixMs?
    var gaps: [String]?
}

struct FoundShows: ReplyRecord {
    struct Room: ReplyRecord {
        var id = ""
        var state = ""
        var host = ""
        var title = ""
        var opened: UnixMs = 0
    }

    var rooms: [Relayed<Room>] = []
}

struct FoundMessages: ReplyRecord {
    struct Message: ReplyRecord {
        var id = ""
        var user = ""
        var text = ""
        var at: UnixMs = 0
        @OrNull var info: String?
    }

    var cursor = ""
    var messages: [Relayed<Message>] = []
}

struct MoneySum: ReplyRecord {
    /// Only postings have it.
    var kind: String?
    var count: Int64 = 0
    var fen: Fen = 0
}

struct ShowReply: ReplyRecord {
    struct Pool: ReplyRecord {
        var kind = ""
        var id = ""
        var attached = false
    }

    var complete = false
    var pools: [Pool] = []
    var earlierPools: [Pool] = []
    var placed: Int64 = 0
    var paid = MoneySum()
    var refundedFen: Fen = 0
    var gifts = MoneySum()
    var packets = MoneySum()
    var orders: [ListedOrder] = []
}

struct ShowChange: ReplyRecord {
    struct Pool: ReplyRecord {
        var kind = ""
        var id = ""
        /// `paused`, `resumed`, `closed` or `failed`.
        var outcome = ""
        var problem: String?
        /// Of resuming: a `ShowPlan.Effect`.
        var effect: String?
    }

    var complete = false
    var pools: [Pool] = []
}

struct ShowPreview: ReplyRecord {
    struct Pool: ReplyRecord {
        var kind = ""
        var id = ""
        /// A `ShowPlan.Effect`.
        var effect = ""
        var attached = false
        var draw = false
        var shifted = false
        @OrNull var opensAt: UnixMs?
        @OrNull var closesAt: UnixMs?
    }

    /// In seconds.
    var suggestedShift: Int64 = 0
    var pools: [Pool] = []
    var unread: [ShowChange.Pool] = []
    var pause: PausedShow?
}

struct ShowList: ReplyRecord {
    struct Show: ReplyRecord {
        var id = ""
        var title = ""
        var live = false
        var campaigns: Int64 = 0
        var open: Int64 = 0
        var paused: Int64 = 0
        @OrNull var nextAt: UnixMs?
    }

    /// False if a shard has not replied, or the list is cut off.
    var complete = false
    var shows: [Show] = []
}

struct GrantPage: ReplyRecord {
    struct Grant: ReplyRecord {
        /// The store's `grant_id`, which may exceed 2^53.
        var grant = ""
        var user = ""
        var packet: Int64 = 0
        var fen: Fen = 0
        var at: UnixMs = 0
        @OrNull var prize: String?
        /// As in `rain.claimed` and `v1_claims`.
        @OrNull var grantKey: String?
    }

    var cursor = ""
    var grants: [Grant] = []
    @OrNull var exportedBefore: UnixMs?
    var gaps: [String]?
    var missing: Int64??
}

struct UserStanding: ReplyRecord {
    struct Entry: ReplyRecord {
        var round: Int64 = 0
        var outcome = ""
    }

    /// What the pool's slices hold for the user. It does not wait for the store.
    struct Held: ReplyRecord {
        var units: Int64 = 0
        var fen: Fen = 0
        var prizes: [String] = []
    }

    /// A limit that rejects more than `left` further units.
    struct Limit: ReplyRecord {
        /// `limit`, `product`, `wins`, `unpaid` or `fen`.
        var name = ""
        var value: Int64 = 0
        var left: Int64 = 0
    }

    var bannedFromRoom = false
    var entries: [Entry] = []
    @OrNull var lastTakenAt: UnixMs?
    @OrNull var closedAt: UnixMs?
    /// Null if the slices could not be asked.
    @OrNull var held: Held?
    /// The same; also if the pool has left memory.
    @OrNull var limits: [Limit]?
    var missing: Int64??
}

struct TotalsReply: ReplyRecord {
    var complete = false
    var paid = MoneySum()
    var refunded = MoneySum()
    var postings: [MoneySum] = []
    @OrNull var exportedBefore: UnixMs?
}

struct RelayedTrade: ReplyPart {
    static let schema = Schema(WalletReplies.trade)
    var value = Value.null
}
