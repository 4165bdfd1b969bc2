/// A new rule for zones: shards whose members stand too close together get one elsewhere.
///
/// Where few nodes can be that one, their room for partners is what is scarce. So each of them takes
/// all that it should hold in one go, beside as few partners as it can.
extension Layout {
    mutating func spread() {
        for region in serving.indices where groupsIn[region].contains(where: isTooClose) {
            let needy = serving[region].filter { need(of: $0) > 0 }.sorted { a, b in
                need(of: a) == need(of: b) ? a < b : need(of: a) > need(of: b)
            }
            for node in needy {
                while need(of: node) > 0, let hop = offer(to: node) {
                    let count = take(hop, most: need(of: node))
                    nodes[hop.from].base -= count
                }
            }
        }
    }

    private func need(of node: Int) -> Int { nodes[node].low - nodes[node].load }

    /// Whether all members of a group may stay, but for the zones they are in.
    private func isTooClose(_ group: Int) -> Bool {
        let members = groups[group].members
        guard members.count == replicas else { return false }
        var isCrowded = false
        for index in 0..<members.count {
            guard nodes[members[index]].serves else { return false }
            if self.isCrowded(members, at: members[index]) { isCrowded = true }
        }
        return isCrowded
    }

    /// Whose place on which shards a node should take: where it needs the fewest new partners, and those
    /// that bring it the most.
    private func offer(to node: Int) -> Hop? {
        let region = nodes[node].region
        var best: Hop?
        var bestRank = (Int.max, Int.max, Int.max, UInt64.max)
        var gains: [NodeSet: Int] = [:]
        for group in groupsIn[region] where isTooClose(group) {
            let members = groups[group].members
            for index in 0..<members.count where isCrowded(members, at: members[index]) {
                let from = members[index]
                let others = members.removing(from)
                guard let new = newPartners(node, with: others, region: region, leaving: from),
                    new <= bestRank.0
                else { continue }
                let gain = gains[others] ?? (new > 0 ? gain(of: node, beside: others) / new : 0)
                gains[others] = gain
                let room = nodes[from].high - nodes[from].load
                let rank = (new, -gain, room, lot(from, others))
                if rank < bestRank {
                    bestRank = rank
                    best = Hop(group: group, from: from, to: node)
                }
            }
        }
        return best
    }

    /// What others bring a node as partners: shards that it can then join without any more of them.
    private func gain(of node: Int, beside others: NodeSet) -> Int {
        let most = replicas - 1
        var gain = 0
        for index in 0..<others.count where shared(node, others[index]) == 0 {
            for group in groupsOf[others[index]] where isTooClose(group) {
                let members = groups[group].members
                var (known, new) = (0, 0)
                for place in 0..<members.count {
                    if shared(node, members[place]) > 0 {
                        known += 1
                    } else if others.contains(members[place]) {
                        new += 1
                    }
                }
                // A group that has two new ones is met twice, and counts half each time.
                gain += 2 * (min(most, known + new) / most) * groups[group].shards.count / new
            }
        }
        return gain
    }
}
