import EdgeCluster
import EdgeMemory
import EdgeTypes
import Pools
import Testing

@Suite struct TreasuryTests {
    @Test("a home that leads again asks slices anew: who answered another is not waited for")
    func roundsEndWithTheirHome() {
        let definition = PoolDefinition(
            name: "s", kind: .stock, units: 0, amountFen: 1, minFen: 1, maxFen: 1, holdMs: 1_000,
            slices: 4, regions: [], seed: .zero, seedWasGiven: false, commitment: .zero,
            durability: .journal, initial: PoolTerms())
        let pool = PoolKey.of(.stock, "s")
        let asked = UnitsAsked(pool: pool, slice: 0, after: 0, wanted: 1, least: 1)
        var treasury = Treasury(definition, pool: pool, createdMs: 1)
        #expect(treasury.note(asked) == nil)
        #expect(treasury.roundDueNs(0) == 0)
        _ = treasury.beginRound(0, id: 1, nowNs: 5)
        #expect(treasury.roundDueNs(0) == nil)
        treasury.rest()
        #expect(treasury.note(asked) == nil)
        #expect(treasury.roundDueNs(0) != nil)
    }

    @Test("an early ask yields to every other, and ends with a round that has moved units")
    func earlyAsks() throws {
        let definition = PoolDefinition(
            name: "s", kind: .stock, units: 1, amountFen: 1, minFen: 1, maxFen: 1, holdMs: 1_000,
            slices: 3, regions: [], seed: .zero, seedWasGiven: false, commitment: .zero,
            durability: .journal, initial: PoolTerms())
        let pool = PoolKey.of(.stock, "s")
        var treasury = Treasury(definition, pool: pool, createdMs: 1)
        for (slice, isEarly) in [(UInt32(0), true), (1, false), (1, true), (2, true)] {
            var asked = UnitsAsked(pool: pool, slice: slice, after: 0, wanted: 1, least: 1)
            asked.isEarly = isEarly
            _ = treasury.note(asked)
        }
        _ = treasury.beginRound(0, id: 1, nowNs: 5)
        let next = treasury.nextAllotment(0)
        let allotment = try #require(next)
        #expect(allotment.slice == 1)
        treasury.applyAllotment(allotment)
        #expect(treasury.isAsked(0))
        let slices = (0..<3).map {
            SweptSlice(slice: UInt32($0), returnNumber: 0, isQuiet: false, isFinal: false)
        }
        _ = treasury.take(Sweep(pool: pool, part: 0, round: 1, slices: slices))
        #expect(!treasury.isAsked(0))
    }

    @Test(
        "a closing treasury takes a final return whatever a loss has done to its number and units")
    func strayReturns() {
        let definition = PoolDefinition(
            name: "s", kind: .stock, units: 100, amountFen: 1, minFen: 1, maxFen: 1, holdMs: 1_000,
            slices: 2, regions: [], seed: .zero, seedWasGiven: false, commitment: .zero,
            durability: .journal, initial: PoolTerms())
        let pool = PoolKey.of(.stock, "s")
        func giving(_ units: Int64, number: UInt32, final: Bool) -> UnitTransfer {
            UnitTransfer(
                pool: pool, slice: 0, number: number, final: final,
                ranges: [UnitRange(start: 0, count: units)])
        }
        var treasury = Treasury(definition, pool: pool, createdMs: 1)
        for lease in treasury.firstAllotments() { treasury.applyAllotment(lease) }
        treasury.applyReturn(giving(1, number: 1, final: false))
        let leased = treasury[0].leased
        #expect(treasury.stray(giving(1, number: 5, final: false)) == nil, "it is not closing")

        var control = treasury.control
        (control.version, control.closing) = (2, true)
        treasury.apply(control, requestHash: 0, value: 0)
        let cases: [(UnitTransfer, Treasury.StrayReturn?)] = [
            (giving(1, number: 1, final: false), nil),
            (giving(1, number: 2, final: false), nil),
            (giving(1, number: 2, final: true), nil),
            (giving(1, number: 5, final: false), .drop),
            (giving(99, number: 2, final: false), .drop),
            (giving(3, number: 1, final: true), .replace(giving(3, number: 2, final: true))),
            (giving(99, number: 5, final: true), .replace(giving(leased, number: 2, final: true))),
        ]
        for (transfer, expected) in cases { #expect(treasury.stray(transfer) == expected) }
        treasury.applyReturn(giving(leased, number: 2, final: true))
        #expect(treasury.stray(giving(99, number: 5, final: true)) == .drop)
    }

    @Test("what is for another region than the home's is with its slices from the beginning")
    func otherRegionsHaveTheirShare() {
        var definition = PoolDefinition(
            name: "s", kind: .stock, units: 1_000, amountFen: 1, minFen: 1, maxFen: 1,
            holdMs: 1_000, slices: 6,
            regions: [
                RegionShare(name: "north", weight: 1), RegionShare(name: "south", weight: 3),
            ], seed: .zero, seedWasGiven: false, commitment: .zero, durability: .journal,
            initial: PoolTerms())
        let pool = PoolKey.of(.stock, "s")
        // Where shards know no regions, all slices are as near to the home.
        for (sliceRegions, isKept) in [
            ([0, 1, 1, 0, 1, 0], [true, false]), ([1, 1, 0, 0, 1, 0], [false, true]),
            ([], [true, true]),
        ] as [([UInt8], [Bool])] {
            definition.sliceRegions = sliceRegions
            var treasury = Treasury(definition, pool: pool, createdMs: 1)
            for lease in treasury.firstAllotments() { treasury.applyAllotment(lease) }
            #expect(treasury.parts.map { $0.unallotted.count > 0 } == isKept)
            #expect(
                treasury.holders.reduce(treasury.unallotted) { $0 + treasury[$1].leased } == 1_000)
        }
    }

    @Test(
        "a branch denies a certificate each time it has units again: the first time may have got lost"
    )
    func deniesAgain() {
        let definition = PoolDefinition(
            name: "s", kind: .stock, units: 2, amountFen: 1, minFen: 1, maxFen: 1, holdMs: 1_000,
            slices: 2, regions: ["north", "south"].map { RegionShare(name: $0, weight: 1) },
            seed: .zero, seedWasGiven: false, commitment: .zero, durability: .journal,
            initial: PoolTerms(), sliceRegions: [0, 1], hasBranches: true)
        let pool = PoolKey.of(.stock, "s")
        var branch = Treasury(definition, pool: pool, seat: Holder.branch(beside: 1), createdMs: 1)
        func unit(_ holder: UInt32) -> UnitTransfer {
            UnitTransfer(
                pool: pool, slice: holder, number: 1, final: false,
                ranges: [UnitRange(start: 0, count: 1)])
        }
        let soldOut = SoldOut(part: 1, epoch: 1, generation: 1, left: 0)
        var denials: [Bool] = []
        for entry in [.credited(unit(branch.seat)), .leased(unit(1)), .tookBack(unit(1))]
            as [BranchEntry]
        {
            branch.apply(entry)
            denials += [branch.deny(soldOut), branch.deny(soldOut)]
        }
        #expect(denials == [true, false, false, false, true, false])
    }
}
