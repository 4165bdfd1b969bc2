public import EdgeMachine
import Rooms
import ViewerProtocol

/// The viewers of one live room, and what they send besides their taps on pools.
public struct Audience: Sendable, Hashable {
    /// A kind of request, named as in the report of `downpour load`.
    public enum Call: String, Sendable, CaseIterable, BitwiseCopyable {
        case like = "room.like"
        case chat
        case gift = "gift.send"
        case topFans = "gift.top"
        case winners = "rain.top"
        case stock = "stock.info"
        case history = "room.messages"
        case members = "presence_stats"
        case catalogue = "gift.list"
        case balance = "wallet.info"
        case ping, subscribe
        case drawResult = "draw.result"
        case order = "order.info"

        static let count = allCases.count

        /// Its place in `allCases`, for tables that need no hashing.
        var index: Int {
            switch self {
            case .like: 0
            case .chat: 1
            case .gift: 2
            case .topFans: 3
            case .winners: 4
            case .stock: 5
            case .history: 6
            case .members: 7
            case .catalogue: 8
            case .balance: 9
            case .ping: 10
            case .subscribe: 11
            case .drawResult: 12
            case .order: 13
            }
        }

        /// The default would compare the raw strings.
        public static func == (left: Call, right: Call) -> Bool { left.index == right.index }
        public func hash(into hasher: inout Hasher) { hasher.combine(index) }

        /// Two calls are not measured. Like a balance, each is a lookup on one shard.
        var measuredAs: Call { self == .drawResult || self == .order ? .balance : self }

        /// True if it shares a read of the room's home.
        var readsRoom: Bool {
            self == .gift || self == .topFans || self == .history || self == .members
        }

        /// The class that the node declares for it.
        public var importance: Importance {
            switch self {
            case .like: ViewerMethod.like.importance
            case .gift: ViewerMethod.giftSend.importance
            case .topFans: ViewerMethod.giftTop.importance
            case .winners: ViewerMethod.rainTop.importance
            case .history: ViewerMethod.messages.importance
            case .catalogue: ViewerMethod.giftList.importance
            case .balance: ViewerMethod.walletInfo.importance
            case .chat: ClientCommand.Kind.publish.importance
            case .members: ClientCommand.Kind.presenceStats.importance
            case .ping: ClientCommand.Kind.ping.importance
            case .subscribe: ClientCommand.Kind.subscribe.importance
            // The HTTP routes are in the server's module. A test compares these with them.
            case .stock: .low
            case .drawResult, .order: .critical
            }
        }

        /// True if a pool's home replies, after it has asked the pool's slices.
        var readsPool: Bool { self == .winners || self == .stock }

        /// True if the room's or the pool's home also lets equal reads share one.
        var isSharedAtHome: Bool {
            readsPool || self == .topFans || self == .history
        }

        /// True if a phone sends the call again after a node has shed it.
        var isRetried: Bool { self != .chat && self != .ping }

        /// True if a phone's further calls of this kind join one that waits to be sent again.
        var isMerged: Bool { isRetried && self != .gift && self != .subscribe }
    }

    /// A call that the viewers who have joined repeat.
    public struct Habit: Sendable, Hashable {
        let call: Call
        let perViewerAndSecond: Double
        let timesNs: Range<UInt64>

        public init(_ call: Call, perViewerAndSecond: Double, timesNs: Range<UInt64>) {
            (self.call, self.perViewerAndSecond, self.timesNs) = (call, perViewerAndSecond, timesNs)
        }
    }

    public let viewers: Int
    let durationNs: UInt64
    /// The viewers who are in the room beforehand.
    let present: Int
    /// The others arrive evenly over this time.
    let joinNs: UInt64
    /// True if phones also send the reads that the viewer's page sends unasked.
    let followsPage: Bool
    let habits: [Habit]

    public init(
        viewers: Int, present: Int, durationNs: UInt64, joinNs: UInt64, followsPage: Bool,
        habits: [Habit]
    ) {
        precondition((0...viewers).contains(present))
        (self.viewers, self.present) = (viewers, present)
        (self.durationNs, self.joinNs) = (durationNs, joinNs)
        (self.followsPage, self.habits) = (followsPage, habits)
    }

    /// The viewers who have arrived before a time.
    func arrived(byNs ns: UInt64) -> Int {
        guard ns <= joinNs else { return viewers }
        return present + Int(Double(viewers - present) * Double(ns) / Double(max(joinNs, 1)))
    }

    /// An upper estimate of the calls of a run, which bounds its events.
    var work: Double {
        let perSecond = habits.reduce(0.2) { $0 + $1.perViewerAndSecond }
        return Double(viewers) * perSecond * Double(durationNs) / 1e9 + 10
            * Double(viewers - present)
    }

    var text: String {
        let joining = "join within \(Text.duration(ns: joinNs))"
        let arrival =
            present == viewers
            ? " are in the room"
            : present == 0
                ? " " + joining : ", of whom \(Text.grouped(Int64(viewers - present))) \(joining)"
        return "\(Text.count(viewers, "viewer"))\(arrival); it lasts "
            + Text.duration(ns: durationNs)
    }
}
