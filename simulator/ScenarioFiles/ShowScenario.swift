public import CapacitySimulator
public import Simulator

/// A live show that `downpour load` plays: one room, its viewers' habits, and its rains and sales.
/// Times count from the show's beginning.
public struct ShowScenario: Sendable {
    /// A request that viewers can repeat throughout a show.
    public enum Activity: String, Sendable, CaseIterable {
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
        case ping
    }

    /// A share of the viewers repeats an activity, each starting at a random point of the period.
    public struct Habit: Sendable, Equatable {
        public var share: Double
        public var everyNs: UInt64
        public var fromNs: UInt64 = 0
        public var untilNs = UInt64.max
    }

    public struct Payments: Sendable {
        public enum Way: String, Sendable, CaseIterable {
            /// A back end reports the payment with `ORDER.PAY`.
            case backEnd = "back-end"
            /// The phone pays through the cashier's provider `demo`.
            case cashier
        }

        public var share = 0.8
        public var afterNs: UInt64 = 3_000_000_000
        public var via = Way.backEnd
    }

    public struct Pool: Sendable {
        public enum Kind: String, Sendable, CaseIterable { case rain, sale }

        public var name: String
        public var kind: Kind
        public var opensNs: UInt64
        /// A rain's packets, or a sale's units.
        public var units: Int64
        /// A rain's total, or the price of a unit.
        public var fen: Int64
        /// The share of the viewers who take part.
        public var share = 1.0
        /// From seeing the pool open to the first tap, and from a reply to the next tap.
        public var reaction = Distribution.logNormal(medianNs: 1_000_000_000, sigma: 0.5)
        public var taps = 1
        public var limit = 1
        public var isFunded = false
        /// True if each region serves its own viewers. Only simulated viewers have regions.
        public var isRegional = false
        public var drawSeconds: UInt64?
        /// Nil leaves these to the cluster.
        public var slices: Int?
        public var durability: String?
        public var payments = Payments()
    }

    public static let mostViewers = 100_000_000

    /// The periods of the two lists are the page's. All else is an assumption about people.
    public static let defaultMix: [Activity: Habit] = [
        .like: Habit(share: 0.3, everyNs: 2_000_000_000),
        .chat: Habit(share: 0.05, everyNs: 20_000_000_000),
        .gift: Habit(share: 0.03, everyNs: 10_000_000_000),
        .topFans: Habit(share: 0.02, everyNs: 1_000_000_000),
        .winners: Habit(share: 0.1, everyNs: 2_000_000_000),
    ]

    public var name: String
    public var viewers: Int
    public var durationNs: UInt64
    /// The share of the viewers who are in the room when the show begins.
    public var presentShare = 0.0
    /// The others arrive evenly over this time.
    public var joinNs: UInt64
    public var seed: UInt64 = 1
    /// True if phones also send the reads and pings that the page and its client send unasked.
    public var followsPage = true
    public var mix = defaultMix
    public var pools: [Pool] = []
    /// Bounds on the latency of grabs and reservations.
    public var objectives: [CapacityScenario.Objective] = []
    /// The largest share of any kind of request that may end without a result.
    public var mostUnserved: Double?

    public init(name: String, viewers: Int, durationNs: UInt64) {
        (self.name, self.viewers) = (name, viewers)
        (self.durationNs, joinNs) = (durationNs, durationNs / 4)
    }

    public var present: Int { Int(Double(viewers) * presentShare) }

    public var hasGifts: Bool { mix[.gift]?.share ?? 0 > 0 }

    /// True if the show creates money in the cluster's wallets, or paid orders.
    public var movesMoney: Bool {
        hasGifts || pools.contains { $0.isFunded || ($0.kind == .sale && $0.payments.share > 0) }
    }

    /// The same show without gifts, funding and payments.
    public var withoutMoney: ShowScenario {
        var show = self
        show.mix[.gift]?.share = 0
        for index in pools.indices {
            (show.pools[index].isFunded, show.pools[index].payments.share) = (false, 0)
        }
        return show
    }

    /// When a viewer who is not present arrives; 0 for the others.
    ///
    /// - Parameter place: the viewer's place among all, from 0 to 1.
    public func arrivalNs(place: Double) -> UInt64 {
        place <= presentShare
            ? 0 : UInt64(Double(joinNs) * (place - presentShare) / (1 - presentShare))
    }

    /// The same show after a lead-in, in which habits that begin with the show are already kept.
    public func delayed(byNs ns: UInt64) -> ShowScenario {
        var show = self
        show.durationNs += ns
        for index in pools.indices { show.pools[index].opensNs += ns }
        show.mix = mix.mapValues { habit in
            var habit = habit
            if habit.fromNs > 0 { habit.fromNs += ns }
            if habit.untilNs < .max { habit.untilNs += ns }
            return habit
        }
        return show
    }

    /// The same show for another number of viewers, with units and rains' totals in proportion.
    public func scaled(toViewers count: Int) -> ShowScenario {
        precondition((1...Self.mostViewers).contains(count))
        var show = self
        show.viewers = count
        for (index, pool) in pools.enumerated() {
            let units = max(
                1, Int64(clamping: Int128(pool.units) * Int128(count) / Int128(viewers)))
            show.pools[index].units = units
            guard pool.kind == .rain else { continue }
            show.pools[index].fen = Int64(
                clamping: Int128(pool.fen) * Int128(units) / Int128(pool.units))
        }
        return show
    }
}
