import EdgeCluster
import EdgeCore
import EdgeTypes

/// One core's part in replication. It carries out the core's `ReplicaOutput`s, and routes what its
/// links deliver to the node's cores and to the `ReplicaNode`.
///
/// It performs no I/O. The server and the simulator run it with their own `CoreHost`.
package final class CoreReplicas {
    /// The reconciler learns of commits at most this often.
    private static let publishNs: UInt64 = 20_000_000

    unowned let host: any CoreHost
    let me: ReplicaID
    let index: Int
    let cores: Int
    var disk = PendingWrites()
    var outgoing: OutgoingCopies
    /// The copies that are arriving.
    var incoming: [LinkID: [ShardID: IncomingCopy]] = [:]
    var acknowledgement = Acknowledgement()
    var isPumping = false
    private var publishedNs: UInt64 = 0
    private var publishedInputs: [UInt32] = []

    package init(
        _ me: ReplicaID, core: Int, of cores: Int, pieceBytes: Int = CopyPacer.pieceBytes,
        host: any CoreHost
    ) {
        precondition((0..<cores).contains(core))
        self.me = me
        self.cores = cores
        self.host = host
        index = core
        outgoing = OutgoingCopies(host, pieceBytes: pieceBytes)
    }

    func tell(_ input: ReplicaInput, _ shard: ShardID) {
        host.tell(input, core: Int(shard) % cores)
    }

    /// Carries out the outputs of a step, in their order.
    package func execute(_ outputs: [ReplicaOutput]) {
        var forNode: [ReplicaOutput] = []
        for output in outputs {
            if case .send(let shard, .position(let epoch, let last, let greeting), let to) = output
            {
                acknowledge(
                    ShardPosition(shard: shard, epoch: epoch, last: last, greeting: greeting),
                    to: to)
                continue
            }
            sendAcknowledgement()
            switch output {
            case .send(let shard, let message, let peer):
                if case .begin = message { outgoing.cancel(shard, to: peer) }
                host.send(message, shard, to: peer)
            case .live(let bytes, let peer): host.send(entries: bytes, of: 0, epoch: 0, to: peer)
            case .tail(let shard, let epoch, _, let bytes, let peer):
                precondition(epoch > 0, "epoch 0 marks the entries of a step")
                host.send(entries: bytes, of: shard, epoch: epoch, to: peer)
            case .copy(_, let epoch, _, let content, let peer):
                guard let copy = content as? ShardCopy else {
                    preconditionFailure("a core sends only its own copies")
                }
                outgoing.begin(copy, epoch: epoch, to: peer)
                pump()
            case .propose, .read, .depose, .noted, .handedOver, .kept, .awaitsStore, .withdrawn:
                forNode.append(output)
            case .secure(let shard, let epoch, let born, let last, let incarnation):
                let record = SoleRecord(
                    shard: shard, epoch: epoch, boot: me.boot, born: born,
                    least: UInt32(clamping: last))
                secure(record, last: last, incarnation: incarnation)
            case .learned(let shard, let incarnation):
                saveLearned(shard, incarnation)
                forNode.append(output)
            case .discarded(let shard):
                cancelWrites(of: shard)
                publish(shard)
                forNode.append(output)
            case .serves(let shard, _, _, let isNew, _):
                publish(shard)
                if isNew { forNode.append(output) }
            case .stops(let shard, _): publish(shard)
            }
        }
        sendAcknowledgement()
        if !forNode.isEmpty { host.report(.outputs(forNode)) }
        if host.stepNs >= publishedNs + Self.publishNs { publishAll() }
        // A record may have waited for this step.
        diskHolds()
    }

    // MARK: The store

    private func publish(_ shard: ShardID) {
        let (isServing, born, committed) = host.withCore {
            ($0.isServing(shard), $0.born(shard), $0.committed(of: shard))
        }
        host.publish(shard, isServing: isServing, born: born, committed: committed)
    }

    /// Tells the reconciler how far each shard that is served here is committed.
    package func publishAll() {
        publishedNs = host.stepNs
        let served = host.withCore { $0.servedShards(changedSince: &publishedInputs) }
        for shard in served { publish(shard) }
    }

    // MARK: Sending copies

    /// - Parameter bytesPerSecond: 0 for as much as the `CopyPacer` allows.
    package func setCopyRate(bytesPerSecond: Int64) {
        precondition(bytesPerSecond >= 0)
        outgoing.bytesPerMs = bytesPerSecond == 0 ? 0 : max(1, bytesPerSecond / 1_000)
    }

    /// Sends piece after piece until no copy is left.
    private func pump() {
        guard !isPumping, !outgoing.isEmpty else { return }
        isPumping = true
        host.pacer.submit { [weak self] in
            guard let self else { return }
            let broken = outgoing.sendSome(nowNs: host.pacer.nowNs())
            for input in broken { host.tell(input, core: index) }
            host.flush()
            isPumping = false
            pump()
        }
    }
}
