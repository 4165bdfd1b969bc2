/// A time for each of a fixed number of items, in a tournament tree.
struct DueTimes {
    /// Node 1 is the root, each node is the earlier of its children, and the second half is the items.
    private var tree: [Int64]

    init(count: Int) {
        var leaves = 1
        while leaves < count { leaves *= 2 }
        tree = Array(repeating: .max, count: 2 * leaves)
    }

    /// `Int64.max` if no item has a time.
    var earliest: Int64 { tree[1] }

    /// O(log items), and O(1) if the time is unchanged.
    mutating func set(_ item: Int, to time: Int64) {
        var (node, time) = (tree.count / 2 + item, time)
        while node > 0, tree[node] != time {
            tree[node] = time
            (time, node) = (min(time, tree[node ^ 1]), node / 2)
        }
    }

    /// The first item from `start` on that is due at `now`; `Int.max` if there is none. O(log items).
    func firstDue(at now: Int64, from start: Int) -> Int {
        let leaves = tree.count / 2
        guard earliest <= now, start < leaves else { return .max }
        var node = leaves + start
        while tree[node] > now {
            node += 1
            node >>= node.trailingZeroBitCount
            if node == 1 { return .max }
        }
        while node < leaves { node = tree[2 * node] <= now ? 2 * node : 2 * node + 1 }
        return node - leaves
    }
}
