import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// What the faulty wrappers do with the real pools.
extension PoolMachine {
    mutating func execute(
        _ request: Request, _ payload: Payload?, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        var single = RequestBatch(capacity: 1)
        single.storageIsFull = log.isStorageFull
        if let payload {
            single.append(request, payload: payload)
        } else {
            single.requests.append(request)
        }
        _ = execute(single, from: 0, &log, into: &effects)
    }

    /// The slots of the slices of rains that this core holds.
    var rainSlots: [Int] { (0..<slices.count).filter { slices[$0].localShard >= 0 } }

    func slot(ofRain pool: PoolKey, slice: UInt32) -> Int? {
        rainSlots.first { slices[$0].pool == pool && slices[$0].slice == slice }
    }
}

extension StockBook {
    /// Adds units that no treasury has allotted, without an entry. They take the number of the
    /// slice's next allotment.
    mutating func invent(_ units: Int64, slot: Int, _ header: EntryHeader) {
        guard units > 0, !isSealed(slot: slot) else { return }
        let transfer = UnitTransfer(
            pool: poolKey(slot: slot), slice: sliceNumber(slot: slot),
            number: creditNumber(slot: slot) + 1, final: false,
            ranges: [UnitRange(start: 0, count: units)])
        let isApplied = apply(.sliceCredited(transfer), header)
        precondition(isApplied)
    }
}
