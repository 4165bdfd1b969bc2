/// The CPU time that a show adds to the other costs of a calibration. `bench/show-model` fits it.
/// In a scenario without a show, every cost is 0.
struct ShowCosts {
    struct CallCosts {
        /// On the viewer's loop, for each call.
        var ownNs: UInt64 = 0
        /// On the home's loop and on the store's threads, for each call or shared read.
        var homeNs: UInt64 = 0
        var storeNs: UInt64 = 0
    }

    /// From `bench/results/show-model.json`, by the keys of a calibration's `showNs`.
    static let builtInNs: [String: UInt64] = [
        "sleep": 163_300, "link": 54_600, "push": 8_300, "standing": 11_685_300, "tap": 0,
        "sync": 59_600, "batch": 3_981_100,
        "subscribe": 1_532_000, "ping": 30_900, "wallet.info": 167_300, "room.like": 88_400,
        "gift.list": 130_900,
        "presence_stats": 73_400,
        "chat": 71_854, "chat/home": 29_467, "chat/store": 17_062, "gift.send": 173_861,
        "gift.send/home": 45_922,
        "gift.send/store": 48_892,
        "gift.top": 25_600, "gift.top/home": 286_400, "stock.info": 342_500,
        "stock.info/home": 423_500,
        "rain.top": 92_300, "rain.top/home": 1_079_600, "rain.top/store": 432_800,
        "room.messages": 16_500, "room.messages/home": 646_600, "room.messages/store": 0,
    ]

    /// After a sleep of this length, a turn pays half of `sleepNs`. That fits the three probes of pings.
    private static let coolingNs: UInt64 = 2_000_000

    /// What a turn takes more after a long sleep, when the caches are cold.
    let sleepNs: UInt64
    /// What is added to a read or write between nodes, to a write of events, and to a tap.
    let linkNs: UInt64
    let pushNs: UInt64
    let tapNs: UInt64
    /// A second of the room's timers on one loop.
    let standingNs: UInt64
    /// The journal's thread for one sync, and the store's for one batch of rows.
    let syncNs: UInt64
    let batchNs: UInt64
    private var calls: [Audience.Call: CallCosts] = [:]

    init(_ costs: NodeCosts, hasShow: Bool) {
        func ns(_ key: String) -> UInt64 {
            hasShow ? costs.showNs?[key] ?? Self.builtInNs[key] ?? 0 : 0
        }
        (sleepNs, linkNs, pushNs, tapNs) = (ns("sleep"), ns("link"), ns("push"), ns("tap"))
        (standingNs, syncNs, batchNs) = (ns("standing"), ns("sync"), ns("batch"))
        for call in Audience.Call.allCases {
            // These two are not measured. Like a balance, each is a lookup on one shard.
            let key = (call == .drawResult || call == .order ? .balance : call).rawValue
            calls[call] = CallCosts(
                ownNs: ns(key), homeNs: ns(key + "/home"), storeNs: ns(key + "/store"))
        }
    }

    subscript(call: Audience.Call) -> CallCosts { calls[call] ?? CallCosts() }

    @inline(__always)
    func wakeNs(afterSleepNs ns: UInt64) -> UInt64 {
        sleepNs == 0 ? 0 : UInt64(Double(sleepNs) * Double(ns) / Double(ns + Self.coolingNs))
    }
}
