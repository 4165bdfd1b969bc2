import EdgeMemory
import EdgeTypes
import Testing

@testable import EdgeCore
@testable import EdgeMachine
@testable import Pools

/// On what frames wait in a cluster with replicas, before they leave.
@Suite struct FrameStreamTests {
    private func made() -> EdgeNode {
        EdgeNode(NodeConfiguration(shards: 1, nodes: 1, replica: ReplicaID(node: 0, boot: 1)))
    }

    @Test("who asks for more tells that its last lease has come: the disk has that")
    func asks() {
        let node = made()
        let asked = UnitsAsked(pool: .of(.rain, "r"), slice: 0, after: 3, wanted: 1, least: 1)
        #expect(node.pools.stream(of: 0, .ask(asked), node.log) & CommitStream.andDisk != 0)
        let recall = Recall(pool: .of(.rain, "r"), part: 0, round: 1, after: 0)
        #expect(node.pools.stream(of: 0, .recall(recall), node.log) & CommitStream.andDisk == 0)
    }

    @Test(
        "a repeated payment or refund waits for the disk once wallets are in use",
        arguments: [false, true])
    func repeats(hasWallets: Bool) {
        var node = made()
        node.log.hasWallets = hasWallets
        node.log.shards[0].stream = CommitStream.all
        let ticket = Ticket(core: 0, generation: 0, connection: 0, position: 0)
        for request in [
            Request(ticket: ticket, operation: .orderPay),
            Request(ticket: ticket, operation: .orderRefund),
        ] {
            var effects = EffectBuffer(capacity: 1)
            effects.replies.append(Reply(ticket: ticket, shape: .outcome, outcome: .repeat))
            node.pools.mark(0, request, nil, &effects, node.log)
            let needsDisk = CommitStream.needsDisk(effects.replies[0].stream)
            #expect(needsDisk == hasWallets)
        }
    }

    @Test("a sweep waits for all replicas, and for the disk where a slice is over for good")
    func sweeps() {
        let node = made()
        func stream(isFinal: Bool) -> UInt8 {
            let slices = [false, isFinal].enumerated().map { slice, isFinal in
                SweptSlice(
                    slice: UInt32(slice), returnNumber: 0, isQuiet: true, isFinal: isFinal)
            }
            return node.pools.stream(
                of: nil,
                .swept(Sweep(pool: .of(.rain, "r"), part: 0, round: 1, slices: slices)), node.log)
        }
        for isFinal in [false, true] {
            #expect(CommitStream.isAll(stream(isFinal: isFinal)))
            #expect(CommitStream.needsDisk(stream(isFinal: isFinal)) == isFinal)
        }
    }

    @Test("a late word that all is gone is no news; one that something has come back always is")
    func news() {
        let pool = PoolKey.of(.rain, "r")
        let limitNs = PoolMachine.certificateNs
        let soldOut = ShardMessage.soldOut(pool, SoldOut(part: 0, epoch: 1, generation: 1, left: 0))
        let withdrawn = ShardMessage.soldOut(
            pool, SoldOut(part: 0, epoch: 1, generation: 2, left: -1))
        #expect(PoolMachine.isNews(soldOut, afterNs: limitNs - 1))
        #expect(!PoolMachine.isNews(soldOut, afterNs: limitNs))
        #expect(PoolMachine.isNews(withdrawn, afterNs: .max))
        #expect(PoolMachine.isNews(.renew(pool, part: 0), afterNs: .max))
    }

    @Test("operators are answered when all replicas and the disk have it")
    func operators() {
        let node = made()
        #expect(CommitStream.isAll(node.pools.commands.stream))
        #expect(CommitStream.needsDisk(node.pools.commands.stream))
    }
}
