import EdgeTypes
import Testing

@testable import EdgeReplica

@Suite struct RollCallTests {
    private static let second: UInt64 = 1_000_000_000

    /// The nodes that seem to run after nodes 1 and 2 were called, and these changes followed.
    private func running(after changes: [ClusterFacts.Change]) throws -> Set<Int> {
        var (roll, facts) = (RollCall(), ClusterFacts())
        facts.apply(try #require(roll.call([1, 2], facts, nowNs: Self.second)))
        let before = facts
        for change in changes { facts.apply(change) }
        roll.noteReplies(from: before, to: facts, nowNs: 2 * Self.second)
        #expect(roll.call([1, 2], before, nowNs: 9 * Self.second) == nil, "the calls are open")
        #expect(roll.running(nowNs: 9 * Self.second).isEmpty, "a reply expires")
        return roll.running(nowNs: 3 * Self.second)
    }

    @Test("a reply counts, also if another node has called again since")
    func replies() throws {
        #expect(try running(after: [.reply(1)]) == [1])
        #expect(try running(after: [.reply(1), .ask([1, 2], id: 7)]) == [1])
    }

    @Test("an operator's call is no reply, and no node's call disturbs it")
    func forgetting() throws {
        let call = ClusterFacts.Change.call([1], id: .max)
        #expect(try running(after: [call]).isEmpty)
        var facts = ClusterFacts()
        let all = [call, .ask([1], id: 7), .forget([1: 5], call: .max)]
        for change in all { facts.apply(change) }
        #expect(facts.forgotten == [1: 5])
        #expect(try running(after: all).isEmpty)
    }
}
