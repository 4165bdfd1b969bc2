import EdgeTypes
import Testing

@Suite struct ClusterFactsTests {
    @Test("the stored form keeps every fact, and skips those of later releases")
    func text() throws {
        var facts = ClusterFacts()
        #expect(ClusterFacts(text: "") == facts && ClusterFacts(text: facts.text) == facts)
        let homes = Set(try ["west", "east"].map { try #require(HomeRegion($0.utf8)) })
        facts.apply(.agree(20))
        facts.apply(.add(homes: homes, forgotten: [4: 95, 3: 81]))
        facts.apply(.call([7], id: .max))
        #expect(
            facts.text == "protocol=20;homes=east west;forgotten=3:81 4:95;called=7:\(UInt64.max)")
        #expect(ClusterFacts(text: facts.text + ";later=a b") == facts)
    }

    @Test(arguments: [
        "protocol", "protocol=0", "protocol=x", "homes=a@b", "forgotten=1", "called=1:-2",
    ])
    func damaged(text: String) { #expect(ClusterFacts(text: text) == nil) }

    @Test("a directory from before the forgetting is fenced, whatever ran on it later")
    func fence() {
        var facts = ClusterFacts()
        facts.apply(.add(homes: [], forgotten: [2: 100]))
        facts.apply(.add(homes: [], forgotten: [2: 50]))
        #expect(facts.fences(DirectoryLives(boots: [100, 300]), of: 2))
        #expect(facts.fences(DirectoryLives(trustedUpTo: 9, boots: [300]), of: 2))
        #expect(!facts.fences(DirectoryLives(boots: [101]), of: 2))
        #expect(!facts.fences(DirectoryLives(), of: 2))
        #expect(!facts.fences(DirectoryLives(boots: [1]), of: 1))
    }

    @Test("another operator's roll call does not count")
    func rollCall() {
        var facts = ClusterFacts()
        for change in [.call([1], id: 1), .reply(1), .call([1], id: 2)] as [ClusterFacts.Change] {
            facts.apply(change)
        }
        facts.apply(.forget([1: 9], call: 1))
        #expect(facts.forgotten.isEmpty)
        facts.apply(.forget([1: 9], call: 2))
        #expect(facts.forgotten == [1: 9] && facts.called.isEmpty)
    }
}
