import EdgeMemory
import EdgeTypes
import Pools
import Testing

@Suite struct RainCopyTests {
    @Test(
        "a copy of a large rain that has just begun takes the memory of its claims, not of the rain"
    )
    func smallCopy() throws {
        let units: Int64 = 10_000_000
        let definition = PoolDefinition(
            name: "a", kind: .equal, units: units, amountFen: units, minFen: 1, maxFen: 1,
            holdMs: 0,
            slices: 1, regions: [], seed: .zero, seedWasGiven: false, commitment: .zero,
            durability: .journal, initial: PoolTerms())
        let pool = PoolKey.of(.rain, "a")
        func opened() -> RainSlice {
            RainSlice(
                definition: definition, pool: pool, slice: 0, shard: 0, poolIndex: 0, localShard: 0,
                control: PoolControl(version: 1, terms: PoolTerms()), openedAt: 1)
        }
        var slice = opened()
        let all = [UnitRange(start: 0, count: units)]
        slice.credit(
            UnitTransfer(pool: pool, slice: 0, number: 1, final: false, ranges: all), amountFen: 0)
        for user in 0..<1_000 as Range<UserID> {
            slice.apply(
                user, hash: slice.hash(user), requestHash: 0, packet: Int64(user), amountFen: 1,
                timeMs: 1)
        }
        var sink = ByteSink()
        slice.writeHead(into: &sink)
        for log in RainSlice.Log.allCases {
            slice.write(log, 0..<slice.count(of: log), into: &sink)
        }
        var copy = opened()
        try Array(sink.bytes).withUnsafeBytes { bytes in
            var reader = SnapshotReader(bytes)
            try copy.restore(from: &reader, units: units)
        }
        let (bytes, claims) = (copy.heldBytes, copy.claims(of: 999))
        #expect(bytes < 1 << 20 && claims == [999])
    }
}
