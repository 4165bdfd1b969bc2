import EdgeMemory
import EdgeTypes
import Pools
import Testing

@testable import CoreTestSupport
@testable import EdgeCore

private let hourMs = DomainCore.hourMs

@Suite("Pools after a wrong clock")
struct PoolSetBackTests {
    private let core = DomainCore()

    private func create(_ kind: PoolKind, _ name: Text64, terms: PoolTerms = PoolTerms()) throws {
        let definition = PoolDefinition(
            name: name, kind: kind, units: 1_000, amountFen: 1_000, minFen: kind == .stock ? 0 : 1,
            maxFen: 0, holdMs: kind == .stock ? 60_000 : 0, slices: 1, regions: [],
            seed: Bits256(1, 2, 3, 4), seedWasGiven: true, commitment: .zero, durability: .journal,
            initial: terms)
        let request = DomainCore.request(.poolCreate, kind.family, name)
        _ = try core.settled(request, .definition(definition, actor: "test"))
    }

    private func grab(user: UserID) -> Outcome? {
        let number = core.send(DomainCore.request(.grab, .rain, "r", user: user))
        guard case .grab(let outcome, _, _, _)? = core.answers[number] else { return nil }
        return outcome
    }

    private var expiredCount: Int {
        core.journal.count { if case .orderExpired = $0.entry { true } else { false } }
    }

    /// Whole snapshots would differ, because a treasury does not journal its slices' confirmations.
    private func ordersAgreeWithReplica() throws -> Bool {
        var replica = EdgeNode(core.configuration)
        for (header, entry) in core.journal { try replica.replay(entry, header) }
        var own = ByteSink()
        var other = ByteSink()
        core.node.pools.books[0].writeSnapshot(into: &own)
        replica.pools.books[0].writeSnapshot(into: &other)
        let isLevel = core.node.standing(of: 0) == replica.standing(of: 0)
        let isSame = Array(own.bytes) == Array(other.bytes)
        return isLevel && isSame
    }

    @Test("a new rain opens and closes on time", arguments: Interruption.allCases)
    func rain(interruption: Interruption) throws {
        core.jump(byMs: 8 * hourMs)
        try create(.stock, "sku")
        try core.undergo(interruption)
        core.correct(byMs: 8 * hourMs)
        let nowMs = core.now.wallMs
        try create(.luck, "r", terms: PoolTerms(opensMs: nowMs + 10_000, closesMs: nowMs + 20_000))
        #expect(grab(user: 1) == .early)
        core.pass(ms: 10_000, strideMs: 1_000)
        #expect(grab(user: 1) == .granted)
        core.pass(ms: 10_000, strideMs: 1_000)
        #expect(grab(user: 2) == .closed)
        #expect(try ordersAgreeWithReplica())
    }

    @Test("a rain that the wrong clock has closed stays closed")
    func closedRain() throws {
        try create(.luck, "r", terms: PoolTerms(closesMs: core.now.wallMs + hourMs))
        core.jump(byMs: 8 * hourMs)
        core.settle()
        core.correct(byMs: 8 * hourMs)
        #expect(core.setBackCount == 1 && grab(user: 1) == .closed)
    }

    @Test(
        "holds end their whole length after the correction, even if a restart cuts the work",
        arguments: Interruption.allCases)
    func holds(interruption: Interruption) throws {
        core.jump(byMs: 8 * hourMs)
        try create(.stock, "sku")
        for user in 1...600 as ClosedRange<UserID> {
            _ = core.send(DomainCore.request(.reserve, .stock, "sku", user: user))
        }
        var extend = try core.order(of: 601, then: .orderExtend)
        (extend.quantity, extend.requestHash) = (30_000, 7)
        _ = try core.settled(extend)
        let before = core.journal.count
        core.correct(byMs: 8 * hourMs)
        #expect((2...300).contains(core.journal.count - before))
        try core.undergo(interruption)
        core.pass(ms: 500)
        _ = core.send(DomainCore.request(.reserve, .stock, "sku", user: 602))
        core.pass(ms: 59_000, strideMs: 1_000)
        #expect(expiredCount == 0)
        core.pass(ms: 3_000)
        #expect(expiredCount == 601)
        core.pass(ms: 30_000, strideMs: 1_000)
        #expect(expiredCount == 602)
        #expect(try ordersAgreeWithReplica())
    }

    @Test("a hold from before the jump keeps its end")
    func earlierHold() throws {
        try create(.stock, "sku")
        let info = try core.order(of: 1, then: .orderInfo)
        let before = try core.settled(info)
        core.jump(byMs: 30_000)
        _ = try core.order(of: 2, then: .orderInfo)
        core.correct(byMs: 30_000)
        #expect(try core.settled(info) == before && core.setBackCount == 1)
    }
}
