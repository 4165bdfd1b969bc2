import EdgeLedger
import EdgeTypes
import Foundation
import Testing

@testable import EdgeRecovery

@Suite("Short logs of a node without replicas")
struct OwnerShortLogTests {
    @Test(
        "one log that the store contradicts makes all shards wait",
        arguments: [
            ([5, 5], []), ([0, 3], []), ([6, 5], [.storeAhead, .otherDirectory]),
            ([0, 9], [.otherDirectory, .storeAhead]),
        ] as [([UInt64], [ShortLogReason])])
    func storeAhead(store: [UInt64], reasons: [ShortLogReason]) {
        var state = ShortLogState(LossFile())
        let opening = state.open(facts(logs: [5, 5], store: store), wasClean: true)
        #expect(state.file.waiting.map(\.reason) == reasons)
        #expect(opening == ShardOpening(fenced: reasons.isEmpty ? [] : [0, 1], isClean: true))
        #expect(state.takeEvents().count == (reasons.isEmpty ? 0 : 1))
    }

    @Test("a log as long as the store's, but with another last entry, waits")
    func otherHistory() {
        var found = facts(logs: [5], store: [5])
        found.ends[0].timeMs += 1
        var state = ShortLogState(LossFile())
        #expect(state.open(found, wasClean: true).fenced == [0])
    }

    @Test("the shards of other nodes are not compared")
    func otherOwner() {
        var state = ShortLogState(LossFile())
        let found = facts(logs: [5, 0], store: [5, 9], role: .owner(of: [0]))
        #expect(state.open(found, wasClean: true).fenced.isEmpty)
    }

    @Test("a shard that waited still waits at a start without the store, and not once it is back")
    func remembersWaiting() {
        var first = ShortLogState(LossFile())
        _ = first.open(facts(logs: [2], store: [5]), wasClean: true)
        var blind = ShortLogState(first.file)
        #expect(blind.open(facts(logs: [2], store: nil), wasClean: true).fenced == [0])
        var healed = ShortLogState(first.file)
        let opening = healed.open(facts(logs: [5], store: nil), wasClean: true)
        #expect(opening == ShardOpening(isClean: false))
        #expect(healed.takeUnsaved() == LossFile())
    }

    @Test("an acceptance holds across restarts until its quarantine is durable")
    func acceptance() {
        var first = ShortLogState(LossFile())
        let found = facts(logs: [2, 0], store: [5, 0], acceptsLoss: true)
        #expect(
            first.open(found, wasClean: true)
                == ShardOpening(fenced: [0, 1], isClean: true, restored: [0], accepted: [0, 1]))
        #expect(first.dismiss() == [])

        var blind = ShortLogState(first.file)
        #expect(blind.open(facts(logs: [5, 0], store: nil), wasClean: false).accepted.isEmpty)
        #expect(blind.counts.waiting == 2)

        let restored = facts(logs: [5, 0], store: [5, 0])
        var second = ShortLogState(first.file)
        #expect(second.open(restored, wasClean: false).accepted == [0, 1])
        second.quarantined([0, 1])
        var third = ShortLogState(second.file)
        #expect(third.open(restored, wasClean: false).fenced.isEmpty)
        let reports = third.file.reports
        #expect(third.dismiss(shown: ShortShard.id(of: [reports[0]])) == nil)
        #expect(third.dismiss(shown: ShortShard.id(of: reports))?.count == 2)
    }

    @Test("a cut journal is reported for the shards with pools, unless the store has replied")
    func cutJournal() {
        for store in [nil, [5, 5]] as [[UInt64]?] {
            var found = facts(logs: [5, 5], store: store)
            found.poolsAtCut = [0: [], 1: ["rain"]]
            var state = ShortLogState(LossFile())
            #expect(state.open(found, wasClean: false).fenced.isEmpty)
            #expect(state.file.reports.map(\.shard) == (store == nil ? [1] : []))
        }
    }

    @Test("shards wait if a cut has taken entries that the store can no longer get")
    func unstorable() {
        var found = facts(logs: [5, 5], store: [5, 3])
        (found.poolsAtCut, found.unstorable) = ([:], [1])
        var state = ShortLogState(LossFile())
        #expect(state.open(found, wasClean: false).fenced == [0, 1])
        #expect(state.file.waiting.map(\.reason) == [.journalCut, .journalCut])
    }

    @Test("a store that returns fences a log that has outgrown its gap, and all others")
    func storeReturns() {
        let node = RunningNode()
        _ = node.state.open(facts(logs: [2, 2], store: nil), wasClean: true)
        node.logs = [0: 9, 1: 9]
        node.storeReplies(watermarks([5, 2]), isReplicated: false)
        #expect(node.logs.isEmpty)
        #expect(node.saved.waiting.map(\.reason) == [.storeAhead, .otherDirectory])
        #expect(node.saved.diverged.map(\.shard) == [0])

        for (store, fenced) in [([5, 2], [0, 1]), ([1, 1], [])] as [([UInt64], [ShardID])] {
            var next = ShortLogState(node.saved)
            next.compareAtStart(watermarks(store))
            #expect(next.open(facts(logs: [9, 9], store: store), wasClean: true).fenced == fenced)
        }
    }

    @Test("a file that could not be written is offered again")
    func saveFails() {
        var state = ShortLogState(LossFile())
        #expect(state.takeUnsaved() == nil)
        _ = state.open(facts(logs: [2], store: [5]), wasClean: true)
        let file = state.takeUnsaved()
        #expect(file?.waiting.count == 1)
        #expect(state.takeUnsaved() == nil)
        state.saveFailed()
        #expect(state.takeUnsaved() == file)
    }

    @Test("the loss file keeps its keys")
    func fileFormat() throws {
        let text = """
            {"diverged":[],"reports":[{"entries":2,"epoch":3,"isAccepted":true,"isPending":false,\
            "pools":["rain"],"reason":"storeAhead","shard":1,"sinceMs":500,"stored":5}],\
            "unconfirmed":[{"epoch":3,"last":2,"shard":0}],"version":1,"waiting":[]}
            """
        let file = try JSONDecoder().decode(LossFile.self, from: Data(text.utf8))
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        #expect(try encoder.encode(ShortLogState(file).file) == Data(text.utf8))
    }
}
