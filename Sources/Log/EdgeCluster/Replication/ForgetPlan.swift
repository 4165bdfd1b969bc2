public import EdgeTypes

/// The placement that results when an operator declares some nodes permanently lost.
///
/// The other nodes keep their shards. A missing copy goes to the node of the shard's region with the
/// fewest copies, in another zone if possible. If the region has too few nodes, the shard has fewer
/// copies. If it has none running, its lost shards all go to the region with the most nodes, so that a
/// regional name stays in one place.
public struct ForgetPlan: Sendable {
    /// The shards that have no complete copy on another node, in ascending order.
    public let lostShards: [ShardID]
    /// The argument of `ClusterFacts.Change.forget`.
    public let lastBoots: [UInt16: UInt64]
    /// The target that replaces the one from which this plan was made.
    public let target: PlacementTarget

    /// Returns nil if no running node would be left.
    ///
    /// - Parameters:
    ///   - nodes: all nodes, by number.
    ///   - short: true if a node's disk lacks entries of a shard of which it is a member.
    ///   - latestBoot: an upper bound on the boot numbers of all processes so far, except those
    ///     that `rows` names.
    /// - Complexity: O(shards · nodes).
    public init?(
        forgetting gone: Set<UInt16>, nodes: [ClusterNode], running: Set<UInt16>,
        rows: [ShardConfiguration], short: (UInt16, ShardID) -> Bool = { _, _ in false },
        target current: PlacementTarget, latestBoot: UInt64
    ) {
        precondition(gone.allSatisfy { Int($0) < nodes.count })
        let staying = running.subtracting(gone).subtracting(current.retired)
        // A node without planned shards is new or being drained, so it is used only as a last
        // resort.
        let planned = Set(current.members.joined()).subtracting(gone)
        let working = staying.intersection(planned)
        var filler = Filler(
            nodes: nodes, takers: (working.isEmpty ? staying : working).sorted(),
            stopped: planned.subtracting(staying).sorted())
        guard !filler.takers.isEmpty else { return nil }

        var boots = Dictionary(uniqueKeysWithValues: gone.map { ($0, latestBoot) })
        var holders = Array(repeating: [UInt16](), count: current.members.count)
        for row in rows {
            for member in row.members {
                let node = UInt16(member.node)
                boots[node] = boots[node].map { max($0, member.boot) }
                if !gone.contains(node) { holders[Int(row.shard)].append(node) }
            }
        }
        lastBoots = boots
        lostShards = rows.map(\.shard).filter { shard in
            holders[Int(shard)].allSatisfy { short($0, shard) }
        }.sorted()

        var next = current
        next.members = filler.fill(current, without: gone, holders: holders)
        // Aborting the change must not bring the forgotten nodes back.
        next.previous = next.members
        next.retired = Set(current.retired).union(gone).sorted()
        (next.isPaused, next.ignoresFreeze) = (false, true)
        precondition(gone.isDisjoint(with: next.members.joined()))
        target = next
    }

    private struct Filler {
        let nodes: [ClusterNode]
        let takers: [UInt16]
        /// They get a copy only if no running node of the region can.
        let stopped: [UInt16]
        var copies: [UInt16: Int] = [:]
        var leads: [UInt16: Int] = [:]

        /// - Parameter holders: by shard, the other nodes that have a copy now.
        mutating func fill(
            _ target: PlacementTarget, without gone: Set<UInt16>, holders: [[UInt16]]
        ) -> [[UInt16]] {
            let (planned, count) = (target.members, target.replicas)
            let kept = planned.map { $0.filter { !gone.contains($0) } }
            for members in kept {
                for node in members { copies[node, default: 0] += 1 }
                if let first = members.first { leads[first, default: 0] += 1 }
            }
            let largest = largestRegion
            return planned.indices.map { shard in
                var members = kept[shard]
                var region = self.region(members.first ?? planned[shard][0])
                if members.isEmpty, !takers.contains(where: { self.region($0) == region }) {
                    region = largest
                }
                while members.count < count,
                    let node = pick(beside: members, in: region, holders: holders[shard])
                {
                    members.append(node)
                }
                return members
            }
        }

        private func region(_ node: UInt16) -> String { nodes[Int(node)].region }

        private var largestRegion: String {
            let sizes = Dictionary(grouping: takers, by: region).mapValues(\.count)
            return takers.map(region).max { (sizes[$0] ?? 0, $1) < (sizes[$1] ?? 0, $0) } ?? ""
        }

        private mutating func pick(
            beside members: [UInt16], in wanted: String, holders: [UInt16]
        ) -> UInt16? {
            let zones = members.map { nodes[Int($0)].zone }
            func cost(_ node: UInt16) -> (Int, Int, Int, Int, Int) {
                (
                    stopped.contains(node) ? 1 : 0, zones.contains(nodes[Int(node)].zone) ? 1 : 0,
                    holders.contains(node) ? 0 : 1, members.isEmpty ? leads[node] ?? 0 : 0,
                    copies[node] ?? 0
                )
            }
            let free = (takers + stopped).filter { region($0) == wanted && !members.contains($0) }
            guard let best = free.min(by: { cost($0) < cost($1) }) else { return nil }
            copies[best, default: 0] += 1
            if members.isEmpty { leads[best, default: 0] += 1 }
            return best
        }
    }
}
