import EdgeTypes
import Testing

@Suite("What the nodes of a cluster speak")
struct SpokenVersionsTests {
    @Test("the newest that all have said to know, and unknown while one was not heard")
    func common() {
        var versions = SpokenVersions(own: 1, newest: ProtocolVersion.newest, nodes: 3)
        #expect(versions.agree() == nil)
        #expect(versions.version(of: 0) == nil)
        versions.hear(0, newest: ProtocolVersion.newest)
        versions.hear(2, newest: ProtocolVersion.oldestPeer)
        #expect(versions.agree() == ProtocolVersion.oldestPeer)
        versions.retire([2], isMember: [true, true, false])
        #expect(versions.agree() == ProtocolVersion.oldestPeer, "the floor is not durable yet")
        versions.adopt(floor: versions.dueFloor)
        #expect(versions.agree() == ProtocolVersion.newest)
        versions.retire([], isMember: [])
        versions.hear(2, newest: ProtocolVersion.newest)
        #expect(versions.agree() == ProtocolVersion.newest)
        // One that knows more than this executable does not make it write what it does not know.
        versions.hear(0, newest: ProtocolVersion.newest + 1)
        #expect(versions.agree() == ProtocolVersion.newest)
        versions.hear(0, newest: ProtocolVersion.oldestPeer)
        #expect(versions.agree() == ProtocolVersion.newest, "it never falls below the floor")
        #expect(versions.dueFloor == ProtocolVersion.newest)
    }

    @Test("only handshakes raise the floor, so a pinned node keeps the way back open")
    func pinned() {
        let (previous, newest) = (ProtocolVersion.oldestPeer, ProtocolVersion.newest)
        var versions = SpokenVersions(own: 0, newest: newest, nodes: 3, remembered: newest)
        versions.found()
        versions.adopt(recorded: newest)
        versions.hear(1, newest: newest, agreed: newest)
        #expect(versions.dueFloor == ProtocolVersion.oldest)
        versions.hear(2, newest: previous)
        #expect(versions.dueFloor == previous)
        let isAdopted = [previous, 16, newest + 1].map { versions.adopt(floor: $0) }
        #expect(isAdopted == [true, true, false])
        #expect(versions.floor == previous)
        #expect(versions.agree() == previous)
    }

    @Test(
        "an earlier release's protocol counts as the oldest peer's, and raises no floor",
        arguments: [1, 11, 20, 24] as [UInt16])
    func earlier(stored: UInt16) {
        let blank = SpokenVersions(own: 0, newest: ProtocolVersion.newest, nodes: 3)
        var remembering = SpokenVersions(
            own: 0, newest: ProtocolVersion.newest, nodes: 3, remembered: stored)
        #expect(remembering.agree() == ProtocolVersion.oldestPeer)
        var recorded = blank
        recorded.adopt(recorded: stored)
        recorded.adopt(floor: stored)
        recorded.hear(1, newest: ProtocolVersion.newest)
        #expect(recorded.agree() == ProtocolVersion.oldestPeer)
        #expect(recorded.dueFloor == stored)
    }

    @Test("a cap counts down to the floor, and an older executable does not start")
    func caps() {
        #expect(SpokenVersions.ownProtocol(cap: 25, floor: 0) == 25)
        #expect(SpokenVersions.ownProtocol(cap: 25, floor: 26) == 26)
        #expect(SpokenVersions.ownProtocol(cap: 25, floor: ProtocolVersion.newest + 1) == nil)
    }

    @Test("the arbiter's floor never falls, and its protocol is never below it")
    func recorded() {
        var facts = ClusterFacts()
        for change in [ClusterFacts.Change.raiseFloor(21), .raiseFloor(19), .agree(16)] {
            facts.apply(change)
        }
        #expect(facts.text == "protocol=21;homes=;forgotten=;called=;floor=21")
        #expect(ClusterFacts(text: facts.text) == facts)
    }

    @Test("a node that joins counts as it says, one that is gone for good does not")
    func members() {
        var versions = SpokenVersions(own: 0, newest: ProtocolVersion.newest, nodes: 1)
        #expect(versions.agree() == ProtocolVersion.newest)
        versions.grow(nodes: 2)
        #expect(versions.agree() == ProtocolVersion.newest, "it has said nothing")
        versions.hear(1, newest: ProtocolVersion.oldestPeer)
        #expect(versions.agree() == ProtocolVersion.oldestPeer)
        versions.retire([1], isMember: [true, false])
        versions.adopt(floor: versions.dueFloor)
        #expect(versions.agree() == ProtocolVersion.newest)
        versions.retire([], isMember: [])
        versions.hear(1, newest: ProtocolVersion.newest)
        #expect(versions.agree() == ProtocolVersion.newest)
        versions.hear(7, newest: ProtocolVersion.oldest)
        #expect(versions.agree() == ProtocolVersion.newest)
    }

    @Test("whoever founds a cluster does not wait for nodes that have never been there")
    func founds() {
        var versions = SpokenVersions(own: 0, newest: ProtocolVersion.newest, nodes: 3)
        #expect(versions.agree() == nil)
        versions.found()
        #expect(versions.agree() == ProtocolVersion.newest)
        versions.hear(2, newest: ProtocolVersion.oldestPeer)
        #expect(versions.agree() == ProtocolVersion.oldestPeer)
        // Told to speak no newer one itself.
        var careful = SpokenVersions(own: 0, newest: ProtocolVersion.oldestPeer, nodes: 3)
        careful.found()
        #expect(careful.agree() == ProtocolVersion.oldestPeer)
    }

    @Test(
        "a node without data learns the protocol from a peer or the arbiter while another is down")
    func learned() {
        let newest = ProtocolVersion.newest
        var versions = SpokenVersions(own: 0, newest: newest, nodes: 3)
        versions.hear(1, newest: newest)
        #expect(versions.agree() == nil)
        var told = versions
        told.hear(1, newest: newest, agreed: newest - 1)
        #expect(told.agree() == newest - 1)
        told.hear(1, newest: newest, agreed: newest)
        #expect(told.agree() == newest - 1, "a peer's word replaces no knowledge")
        versions.adopt(recorded: newest - 1)
        #expect(versions.agree() == newest - 1)
        versions.adopt(recorded: newest)
        versions.adopt(recorded: newest - 1)
        #expect(versions.agree() == newest, "the arbiter's record may be old")
        versions.hear(2, newest: newest - 1)
        #expect(versions.agree() == newest - 1)
    }

    @Test("who is silent counts as speaking what all have spoken before, until it says otherwise")
    func remembered() {
        let before = ProtocolVersion.oldestPeer
        var versions = SpokenVersions(
            own: 0, newest: ProtocolVersion.newest, nodes: 3, remembered: before)
        #expect(versions.agree() == before)
        versions.hear(1, newest: ProtocolVersion.newest)
        #expect(versions.agree() == before)
        versions.hear(2, newest: ProtocolVersion.oldestPeer)
        #expect(versions.agree() == ProtocolVersion.oldestPeer)
        // It said so itself: a silent one follows.
        versions.grow(nodes: 4)
        versions.hear(2, newest: ProtocolVersion.newest)
        #expect(versions.agree() == ProtocolVersion.oldestPeer)
        versions.hear(3, newest: ProtocolVersion.newest)
        versions.adopt(floor: versions.dueFloor)
        #expect(versions.agree() == ProtocolVersion.newest)
    }
}
