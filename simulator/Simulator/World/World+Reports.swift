import EdgeCore
import EdgeMemory
import EdgeTypes
import EdgeWire

/// What nodes tell the world, and ask of it.
extension World {
    /// Takes a step's entries, and the shards that it has begun to serve.
    func submitted(_ node: SimulatedNode, _ core: Int, _ bytes: UnsafeRawBufferPointer) {
        if scenario.replicas > 1 {
            func take(_ part: Slice<UnsafeRawBufferPointer>) {
                shortLogs.submitted(node, core, UnsafeRawBufferPointer(rebasing: part))
                histories[0].submitReplicated(node, UnsafeRawBufferPointer(rebasing: part))
            }
            for case .serves(let shard, let epoch, _, true, _) in node.cores[core].effects.replicas
            {
                histories[0].resumes(node.index, shard, epoch: epoch)
            }
            let early = histories[0].bytesAtKnownEpochs(node.index, bytes)
            take(bytes[..<early])
            node.noteServed(core)
            return take(bytes[early...])
        }
        guard bytes.count > 0 else { return }
        histories[node.index].submit(node.index, core, bytes, end: node.cores[core].submitted)
    }

    func committed(_ node: SimulatedNode, _ core: Int, upTo position: UInt64) {
        if scenario.replicas > 1 { return shortLogs.flushed(node, core, upTo: position) }
        histories[node.index].commit(node.index, core, upTo: position)
    }

    func committed(
        _ node: SimulatedNode, _ shard: ShardID, _ epoch: UInt32, upTo sequence: UInt64
    ) {
        // A forgotten node that was a shard's only member still commits, but no client hears of it.
        if node.isCutOff, histories[0].isDeposed(node.index, shard) { return }
        histories[0].commitReplicated(node.index, shard, epoch: epoch, upTo: sequence)
    }

    func serves(
        _ node: SimulatedNode, _ shard: ShardID, epoch: UInt32, last: UInt64, isNew: Bool,
        isSealed: Bool
    ) {
        note("node \(node.index) serves shard \(shard) at epoch \(epoch) from \(last)")
        if isNew { domains?.takeovers += 1 }
        if epoch > 1 { probe(.tookOver) }
        shortLogs.serves(self, node, shard, epoch: epoch, last: last, isNew: isNew)
        histories[0].serves(
            node.index, shard, epoch: epoch, last: last, isNew: isNew, isSealed: isSealed)
    }

    /// Whether every shard has all its replicas, and is served.
    var isWhole: Bool {
        arbiter.rows.allSatisfy { row in
            guard let row, row.members.count >= wantedReplicas else { return false }
            let areAlive = row.members.allSatisfy { member in
                let node = nodes[Int(member.node)]
                return node.isRunning && node.replicaID == member
            }
            let leader = nodes[Int(row.primary.node)]
            return areAlive
                && leader.cores[Int(row.shard) % leader.coreCount].node.isServing(row.shard)
        }
    }

    func bytes(of operation: Int) -> [UInt8] { clients.bytes(of: operation) }
}
