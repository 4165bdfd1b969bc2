import EdgeTypes
import Testing

@testable import Arbiters

@Suite struct TargetTextTests {
    @Test("a shard with fewer nodes is stored as wide as the others, and read back as it was")
    func fewerNodes() {
        let members: [[UInt16]] = [[2], [3, 4, 5], [1, 0]]
        #expect(PlacementTarget.text(members) == "2;3 4 5;1 0")
        #expect(PlacementTarget.members("2 2 2;3 4 5;1 0 0") == members, "as 0.9.0 has stored it")
        #expect(PlacementTarget.members(PlacementTarget.text(members)) == members)
    }
}
