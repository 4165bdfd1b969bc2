/// The rules of `downpour cluster balance`: which viewers are asked to reconnect, and how many.
///
/// A node can only close a connection. The app and the balancer decide where the viewer returns.
public enum ViewerBalance {
    public enum Goal: String, Codable, CaseIterable, Sendable {
        /// Moves users who are not on their own node.
        case own
        /// Moves viewers without a route hint off the nodes that have more than their share.
        case even
    }

    /// One node's part of a round.
    public struct Order: Codable, Sendable {
        public var goal: Goal
        /// The most viewers to move; 0 only counts them.
        public var count: Int
        /// Younger connections stay, so that a viewer who has just returned is not moved again.
        public var olderThanMs: Int64
        /// True if viewers move even during their room's rush.
        public var force: Bool
        /// True if viewers with a hint count as having none.
        public var ignoresHints = false

        public init(goal: Goal, count: Int, olderThanMs: Int64, force: Bool) {
            self.goal = goal
            self.count = count
            self.olderThanMs = olderThanMs
            self.force = force
        }
    }

    /// The viewers of one node.
    public struct Census: Codable, Sendable {
        public var region = ""
        /// The shards that the node leads, which decide its share.
        public var shards = 0
        public var viewers = 0
        /// Users of another node who came here in spite of a hint.
        public var misrouted = 0
        /// Guests, and users of another node, who came without a hint.
        public var unrouted = 0
        /// The viewers that the order is about: free to move, held by a rush, and moved.
        public var movable = 0
        public var held = 0
        public var moved = 0
        /// The viewers with a hint whose connections are too young for the order, and the misrouted
        /// ones among them.
        public var arrived = 0
        public var strayed = 0

        public init() {}
    }

    /// Where a viewer is connected, compared with the user's own node.
    public enum Place: Sendable {
        case own, other
        /// A guest, or a user whose node is down or in another region.
        case anywhere
    }

    /// A round spreads its moves over this time.
    public static let roundMs: Int64 = 5_000

    /// What the balancers do with the viewers who reconnect.
    public enum Routing: String, Encodable, Sendable {
        /// They follow the hints, or too few viewers have returned to tell.
        case hinted
        /// They spread viewers without regard to hints, as a layer-4 balancer does.
        case blind
        /// They miss the hinted nodes, and not by chance, as with a map that is out of date.
        case stale
    }

    /// How many viewers move first, to try the balancers. Every node should get some of them.
    public static func trialSize(nodes: Int) -> Int { max(20, 6 * nodes) }

    public static func routing(_ nodes: [String: Census]) -> Routing {
        let arrived = nodes.values.map(\.arrived).reduce(0, +)
        let strayed = nodes.values.map(\.strayed).reduce(0, +)
        // By chance alone, at least half would reach another node.
        guard 2 * arrived >= trialSize(nodes: nodes.count),
            3 * strayed > arrived
        else { return .hinted }
        let shares = shares(nodes)
        let lacking = nodes.filter { 2 * $0.value.viewers < shares[$0.key, default: 0] }.values
        if !lacking.isEmpty, lacking.allSatisfy({ $0.arrived == 0 }) { return .stale }
        // An old map repeats each of its mistakes, and is still right for many other users.
        return strayed == arrived || isBetterThanChance(nodes) ? .stale : .blind
    }

    /// True if far more viewers are on their own nodes than a blind balancer would put there.
    private static func isBetterThanChance(_ nodes: [String: Census]) -> Bool {
        let own = nodes.values.reduce(0) { $0 + $1.viewers - $1.misrouted - $1.unrouted }
        var byChance = 0
        for region in Dictionary(grouping: nodes.values, by: \.region).values {
            let shards = region.reduce(0) { $0 + $1.shards }
            byChance += region.reduce(0) { $0 + $1.viewers * $1.shards } / max(1, shards)
        }
        return own > byChance * 3 / 2 + 10
    }

    /// By node: its part of its region's viewers, rounded up.
    public static func shares(_ nodes: [String: Census]) -> [String: Int] {
        let regions = Dictionary(grouping: nodes.values, by: \.region).mapValues { region in
            (
                viewers: region.reduce(0) { $0 + $1.viewers },
                shards: region.reduce(0) { $0 + $1.shards }
            )
        }
        return nodes.mapValues { node in
            guard let all = regions[node.region], all.shards > 0 else { return node.viewers }
            return (all.viewers * node.shards + all.shards - 1) / all.shards
        }
    }

    /// The viewers that nodes have beyond their shares.
    public static func excess(_ nodes: [String: Census]) -> Int {
        shares(nodes).reduce(0) { $0 + max(0, (nodes[$1.key]?.viewers ?? 0) - $1.value) }
    }

    /// By node: how many of its viewers should still move, now or after their rush.
    public static func surplus(_ nodes: [String: Census], for goal: Goal) -> [String: Int] {
        var surplus = nodes.mapValues { $0.movable + $0.held }
        guard goal == .even else { return surplus }
        // If all viewers find their own nodes, they would only come back.
        let canHelp = nodes.values.contains { $0.unrouted > 0 }
        let shares = shares(nodes)
        for (name, node) in nodes {
            let share = shares[name, default: 0]
            let isOverfull = canHelp && node.viewers * 10 > share * 11
            surplus[name] = isOverfull ? min(node.movable + node.held, node.viewers - share) : 0
        }
        return surplus
    }

    /// By node: how many viewers move in a round of at most `limit`.
    public static func quotas(_ nodes: [String: Census], for goal: Goal, limit: Int) -> [String:
        Int]
    {
        precondition(limit >= 0)
        let wanted = surplus(nodes, for: goal).merging(
            nodes.mapValues(\.movable), uniquingKeysWith: min)
        var rest = wanted.values.reduce(0, +)
        var left = min(limit, rest)
        var quotas: [String: Int] = [:]
        for (name, count) in wanted.sorted(by: { $0.key < $1.key }) where count > 0 {
            let quota = left * count / rest
            quotas[name] = quota
            (left, rest) = (left - quota, rest - count)
        }
        precondition(left == 0)
        return quotas
    }
}
