import EdgeMachine
import EdgeReconciler
import EdgeTypes
import Testing

@Suite struct AbridgedRecordTests {
    @Test("the store's copy of a record keeps its origin")
    func origin() {
        let origin = DomainRecord.Origin(shard: 3, number: 7)
        var shortened = 0
        for projection in Projection.all {
            for type in 0...UInt8.max {
                let record = DomainRecord(
                    domain: projection.domain, type: type, bytes: [1], origin: origin)
                guard case .record(let kept) = Projection.abridged(.record(record)) else {
                    continue
                }
                #expect(kept.origin == origin)
                if kept.bytes.isEmpty { shortened += 1 }
            }
        }
        #expect(shortened > 0)
    }
}
