/// Where no single move helps: a replica goes from A to B so that one of B's can go to C.
extension Layout {
    /// What a chain may cost.
    enum Price {
        /// Only replicas that this plan has moved already: wherever they end up, they are copied
        /// once.
        case nothing
        /// As long as the plan copies no more than this.
        case upTo(copies: Int)

        var isNothing: Bool { if case .nothing = self { true } else { false } }
    }

    /// A way to even out, and what it costs.
    private struct Path {
        var hops: [Hop]
        var copies: Int
    }

    /// Brings nodes to their share, give or take `tolerance`, by the cheapest chains of moves.
    ///
    /// - Complexity: O(chains · groups · partners · shards of a group).
    mutating func chain(_ price: Price, tolerance: (Node) -> Int) {
        for region in serving.indices {
            for down in [true, false] {
                var isStuck = Array(repeating: false, count: nodes.count)
                while isAffordable(price) {
                    let ends = serving[region].filter { node in
                        let state = nodes[node]
                        let off = down ? state.load - state.high : state.low - state.load
                        return !isStuck[node] && off > tolerance(state)
                    }
                    guard !ends.isEmpty else { break }
                    let paths = down ? paths(from: ends, price) : paths(to: ends, price)
                    guard !paths.isEmpty else { break }
                    if follow(paths, price, down: down) { continue }
                    for path in paths {
                        isStuck[down ? path.hops[0].from : path.hops[path.hops.count - 1].to] = true
                    }
                }
            }
        }
    }

    private func isAffordable(_ price: Price) -> Bool {
        switch price {
        case .nothing: true
        case .upTo(let copies): copied < copies
        }
    }

    /// A hop, if a shard of its group can make it for the price: rather one that costs no copy.
    private func step(_ hop: Hop, _ price: Price) -> (shard: Int, copies: Int)? {
        if let shard = free(hop.group, from: hop.from, to: hop.to) { return (shard, 0) }
        if price.isNothing { return nil }
        return groups[hop.group].shards.first.map { ($0, 1) }
    }

    /// How often a chain can be followed until one of its ends is where it should be.
    private func turns(_ path: [Hop], down: Bool) -> Int {
        let (from, to) = (nodes[path[0].from], nodes[path[path.count - 1].to])
        return down
            ? min(from.load - from.high, to.high - to.load)
            : min(from.load - from.low, to.low - to.load)
    }

    /// Carries out chains as often as their ends need it: searching costs more than moving.
    ///
    /// - Returns: whether any could be.
    private mutating func follow(_ paths: [Path], _ price: Price, down: Bool) -> Bool {
        var isAny = false
        for path in paths {
            for _ in 0..<max(0, turns(path.hops, down: down)) where isAffordable(price) {
                guard follow(path, price) else { break }
                isAny = true
            }
        }
        return isAny
    }

    /// Carries out a chain, last hop first: so every node on the way has made room before it is
    /// given more. All of it and for what it costs, or nothing.
    private mutating func follow(_ path: Path, _ price: Price) -> Bool {
        var undo: [(shard: Int, members: NodeSet, region: Int)] = []
        func giveUp() -> Bool {
            for step in undo.reversed() {
                put(step.shard, region: step.region, members: step.members)
            }
            return false
        }
        let limit = copied + path.copies
        for hop in path.hops.reversed() {
            let members = groups[hop.group].members
            let (others, region) = (members.removing(hop.from), groups[hop.group].region)
            guard members.contains(hop.from), let shard = step(hop, price)?.shard,
                newPartners(hop.to, with: others, region: region, leaving: hop.from) != nil
            else { return giveUp() }
            undo.append((shard, members, region))
            put(shard, region: region, members: others.adding(hop.to))
        }
        if case .upTo(let copies) = price, copied > copies { return giveUp() }
        return copied > limit ? giveUp() : true
    }

    /// The cheapest chains from these nodes to those that have room.
    private func paths(from starts: [Int], _ price: Price) -> [Path] {
        search(from: starts, price, goal: { $0.load < $0.high }) { node, reach in
            let region = nodes[node].region
            for group in groupsOf[node] where groups[group].region == region {
                let isBound = price.isNothing && !isGuest(node, in: group)
                let others = groups[group].members.removing(node)
                for to in isBound ? homes(of: group) : companions(of: others, region: region) {
                    reach(Hop(group: group, from: node, to: to), to)
                }
            }
        }
    }

    /// The cheapest chains to these nodes from those that can spare a replica.
    private func paths(to ends: [Int], _ price: Price) -> [Path] {
        let paths = search(from: ends, price, goal: { $0.load > $0.low }) { node, reach in
            for group in groupsNear(node) {
                let members = groups[group].members
                for index in 0..<members.count
                where !price.isNothing || groups[group].guests[index] > 0 {
                    reach(Hop(group: group, from: members[index], to: node), members[index])
                }
            }
            // What began with the node may come back for nothing.
            for shard in begun[node] where region(of: shard) == nodes[node].region {
                for from in members(of: shard).numbers {
                    reach(Hop(group: groupOf[shard], from: from, to: node), from)
                }
            }
        }
        return paths.map { Path(hops: $0.hops.reversed(), copies: $0.copies) }
    }

    /// Whether this plan gave a member some shards of a group: those may go on for nothing, all
    /// others only home.
    private func isGuest(_ node: Int, in group: Int) -> Bool {
        let members = groups[group].members
        for index in 0..<members.count where members[index] == node {
            return groups[group].guests[index] > 0
        }
        return false
    }

    /// Nodes that shards of a group began with and are not on now.
    private func homes(of group: Int) -> [Int] {
        let members = groups[group].members
        return groups[group].shards.flatMap { origin[$0].subtracting(members).numbers }
    }

    /// Nodes that might join `others`: partners of one that has no room for more; else any.
    private func companions(of others: NodeSet, region: Int) -> [Int] {
        for index in 0..<others.count
        where lasting[others[index]] >= nodes[others[index]].partnerLimit {
            return partners[others[index]].map(\.node).sorted()
        }
        return serving[region]
    }

    /// Groups that a node might get shards of.
    private func groupsNear(_ node: Int) -> [Int] {
        if lasting[node] < nodes[node].partnerLimit || replicas == 1 {
            return groupsIn[nodes[node].region]
        }
        return partners[node].flatMap { partner in
            groupsOf[partner.node].filter { groups[$0].region == nodes[node].region }
        }
    }

    /// Breadth-first search over nodes, those first that cost the fewest copies.
    ///
    /// - Parameter hops: calls `reach` with each hop that might lead on from a node, and where to.
    ///   Whether it may be made, and for what, is asked only where that is not reached as cheaply.
    /// - Returns: all of the least price that are found at once.
    private func search(
        from starts: [Int], _ price: Price, goal: (Node) -> Bool,
        hops: (Int, _ reach: (Hop, Int) -> Void) -> Void
    ) -> [Path] {
        var cameFrom = Array(repeating: -1, count: nodes.count)
        var cameBy = [Hop?](repeating: nil, count: nodes.count)
        var cost = Array(repeating: Int.max, count: nodes.count)
        var isDone = Array(repeating: false, count: nodes.count)
        for start in starts { cost[start] = 0 }
        let isGoal = nodes.map(goal)
        var (copies, queue) = (0, starts)
        var ends: [Int] = []
        while !queue.isEmpty {
            // Nodes that cost as much as these, and those that cost a copy more.
            var (later, next) = ([Int](), [Int]())
            while !queue.isEmpty, ends.isEmpty {
                for node in queue where !isDone[node] {
                    isDone[node] = true
                    hops(node) { hop, other in
                        guard copies < cost[other], isAllowed(hop),
                            let more = step(hop, price)?.copies, copies + more < cost[other]
                        else { return }
                        cost[other] = copies + more
                        cameFrom[other] = node
                        cameBy[other] = hop
                        if more == 0 { next.append(other) } else { later.append(other) }
                        if more == 0, isGoal[other] { ends.append(other) }
                    }
                }
                (queue, next) = (next, [])
            }
            copies += 1
            if ends.isEmpty { ends = later.filter { cost[$0] == copies && isGoal[$0] } }
            guard ends.isEmpty else { break }
            queue = later
        }
        return ends.map { end in
            var path = Path(hops: [], copies: cost[end])
            var step = end
            while let hop = cameBy[step] {
                path.hops.append(hop)
                step = cameFrom[step]
            }
            path.hops.reverse()
            return path
        }
    }

    private func isAllowed(_ hop: Hop) -> Bool {
        let (members, region) = (groups[hop.group].members, groups[hop.group].region)
        return newPartners(
            hop.to, with: members.removing(hop.from), region: region, leaving: hop.from) != nil
    }
}
