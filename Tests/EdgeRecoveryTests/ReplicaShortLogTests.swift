import EdgeCluster
import EdgeLedger
import EdgeTypes
import Testing

@testable import EdgeRecovery

@Suite("Short logs of a node with replicas")
struct ReplicaShortLogTests {
    private static let me = ReplicaID(node: 0, boot: 2)
    private let row = ShardConfiguration(
        shard: 0, epoch: 1, primary: ReplicaID(node: 0, boot: 1),
        members: [ReplicaID(node: 0, boot: 1)])
    private let blind = facts(logs: [0, 4], store: nil, role: .replica)

    @Test("an empty log gets no backup until the store has confirmed it")
    func emptyLog() {
        let node = RunningNode()
        node.state.opened(row, last: nil, blind)
        node.logs = [0: 0]
        #expect(!node.state.mayCopy(0, blind))
        #expect(node.state.mayCopy(1, blind))
        // Entries of a later epoch are this log's own.
        node.logs = [0: 3]
        node.storeReplies(watermarks([3], epoch: 2), isReplicated: true)
        #expect(node.state.mayCopy(0, blind))
        #expect(node.saved == LossFile())
    }

    @Test("a successor's entries fence a log only if it has just been opened from the disk")
    func successor() {
        let node = RunningNode()
        node.state.opened(row, last: nil, blind)
        node.logs = [0: 1, 1: 4]
        node.storeReplies(watermarks([9, 9], epoch: 3), isReplicated: true)
        #expect(node.logs == [1: 4])
    }

    @Test("a store that returns fences only the shard that it contradicts")
    func storeReturns() {
        let node = RunningNode()
        node.state.opened(row, last: nil, blind)
        node.logs = [0: 9, 1: 4]
        node.storeReplies(watermarks([5, 4]), isReplicated: true)
        #expect(node.logs == [1: 4])
        #expect(node.saved.diverged.map(\.pools) == [["rain"]])
    }

    @Test("a log that was continued without the store is still compared after a restart")
    func restart() {
        var first = ShortLogState(LossFile())
        first.opened(row, last: nil, blind)
        var second = ShortLogState(first.file)
        second.compareAtStart(watermarks([5, 4]))
        let evidence = second.evidence(
            facts(logs: [9, 4], store: [5, 4], role: .replica), DirectoryLives(),
            HeldAtStart([nil, nil], records: [], unreadable: [:], acceptsLoss: false))
        #expect(evidence.short == [0: .storeAhead])
        #expect(second.file.unconfirmed == nil)
    }

    @Test("a cut journal is remembered across restarts while shards wait because of it")
    func cutJournal() {
        let sealed = facts(logs: [4], store: [4], role: .replica)
        var cut = sealed
        cut.poolsAtCut = [:]
        let held = HeldAtStart([nil], records: [], unreadable: [:], acceptsLoss: false)
        var state = ShortLogState(LossFile())
        #expect(!state.evidence(sealed, DirectoryLives(), held).isCut)
        for found in [cut, sealed] {
            state.wait([(0, .otherDirectory)], found)
            state = ShortLogState(state.file)
            #expect(state.evidence(sealed, DirectoryLives(), held).isCut)
        }
        #expect(!ShortLogState(state.file).evidence(sealed, DirectoryLives(), held).isCut)
    }

    @Test("a log that is shorter than the disk's record says is of no use")
    func shorterThanRecorded() {
        let log = ReplicaAgent.Held(logEpoch: 1, last: 4)
        let records = [4, 5].enumerated().map {
            SoleRecord(shard: ShardID($0.offset), epoch: 1, boot: 1, born: 0, least: $0.element)
        }
        let held = HeldAtStart([log, log], records: records, unreadable: [:], acceptsLoss: true)
        #expect(held.logs == [log, nil])
        #expect(held.records.map(\.shard) == [0])
    }

    @Test("an accepted loss is pending until an entry beyond the store's is committed")
    func pending() {
        let found = facts(logs: [2], store: [5], role: .replica, acceptsLoss: true)
        let agent = ReplicaAgent(
            Self.me, plan: ReplicaPlan(replicas: 1, candidates: [[0]]), nodes: 1, nowNs: 0)
        var state = ShortLogState(LossFile())
        state.mayHaveLost(row, .storeAhead, isAccepted: true, found)
        #expect(state.follow(agent, found, committed: { [(0, 5)] }).isEmpty)
        #expect(state.pending.count == 1)
        #expect(state.follow(agent, found, committed: { [(0, 6)] }) == [0])
        #expect(state.pending.isEmpty)
    }
}
