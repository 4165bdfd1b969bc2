import Testing

@testable import EdgeServer

@Suite("Links on demand")
struct LinkDemandTests {
    private typealias Demand = LinkDemand<Int>

    @Test("items wait in order for the first dial, and for no later one")
    func waits() {
        var demand = Demand()
        demand.grow(nodes: 2)
        let steps = [
            demand.hold(0, for: 1), demand.use(1), demand.hold(1, for: 1), demand.use(1),
            demand.hold(2, for: 1),
        ]
        #expect(steps == [false, true, true, false, true])
        let (items, isHeld) = (demand.open(1), demand.hold(3, for: 1))
        #expect(items == [1, 2] && !isHeld && demand.waitingCount == 0)
    }

    @Test("the wait has a limit and an end, and so has an unused link")
    func ends() {
        var demand = Demand()
        demand.grow(nodes: 1)
        demand.use(0)
        let held = (0...Demand.waitingLimit).count { demand.hold($0, for: 0) }
        let overdue = (0...Demand.dialTicks).map { _ in demand.tick().count }
        #expect(held == Demand.waitingLimit && overdue == [0, 0, 0, 0, held] && !demand.isIdle(0))
        for _ in 0..<Demand.idleTicks { _ = demand.tick() }
        #expect(demand.isIdle(0))
    }
}
