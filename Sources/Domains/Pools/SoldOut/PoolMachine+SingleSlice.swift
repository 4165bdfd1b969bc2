import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Pools that have a single slice.
extension PoolMachine {
    /// Asks the home for a certificate when a pool's only slice is empty, so that other cores can
    /// reject requests locally. The ask is repeated at a limited rate until a certificate stands.
    @inline(never)
    mutating func seekCertificate(
        rain slot: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard slices[slot].books.held == 0, !slices[slot].isSealed, hasDoors(log),
            noteRefusal(slices[slot].poolIndex, &log, into: &effects)
        else { return }
        seekCertificate(
            SliceName(pool: slices[slot].pool, slice: slices[slot].slice),
            SlicePlace(
                pool: slices[slot].poolIndex, local: slices[slot].localShard, slot: slot,
                isStock: false),
            after: slices[slot].creditedNumber, &log, into: &effects)
    }

    mutating func seekCertificate(
        stock slot: Int, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let key = books[local].poolKey(slot: slot)
        guard books[local].holdings(slot: slot) == 0, !books[local].isSealed(slot: slot),
            let pool = pool(ofStock: slot, local)
        else { return }
        seekCertificate(
            SliceName(pool: key, slice: books[local].sliceNumber(slot: slot)),
            SlicePlace(pool: pool, local: local, slot: slot, isStock: true),
            after: books[local].creditNumber(slot: slot), &log, into: &effects)
    }

    private mutating func seekCertificate(
        _ name: SliceName, _ place: SlicePlace, after: UInt32, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let part = pools[place.pool].part(of: name.slice)
        guard hasDoors(log), !pools[place.pool].soldOut[part].stands,
            pools[place.pool].definition.slices == 1
        else { return }
        let tail = tail(name, place)
        let nowNs = log.now.monotonicNs
        guard tails[tail].soughtNs == 0 || nowNs &- tails[tail].soughtNs >= Treasury.roundNs else {
            return
        }
        tails[tail].soughtNs = max(1, nowNs)
        log.counters.asks &+= 1
        send(
            .ask(
                UnitsAsked(
                    pool: name.pool, slice: name.slice, after: after, wanted: 1, least: 1)),
            to: placement.home(of: name.pool), log, into: &effects)
        if !localFrames.isEmpty, !isServing { settle(&log, into: &effects) }
    }
}
