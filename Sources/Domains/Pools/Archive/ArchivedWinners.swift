import EdgeMemory
import EdgeTypes

/// Filters of the winners of sold-out rains whose claims have left memory, so that the grabs of
/// other users need no store.
///
/// A sealed slice gets no more claims, so a user who is not in its filter has won nothing there.
/// The filters are in no snapshot, and the oldest make way for new ones. Without one, the store
/// gives the same reply.
struct ArchivedWinners: Sendable {
    private struct Winners {
        let local: Int
        let filter: BlockedBloom
        let userKey: UserKey
        let needsRequest: Bool
        /// True if the rain has no other slice, and takes a grab from any region.
        let takesAll: Bool
        let keptNs: UInt64
    }

    private static let mostSlices = 16_384
    private static let mostBytes = 16 << 20
    /// How long a slice with a filter keeps its rain from retiring.
    private static let holdNs: UInt64 = 86_400 * 1_000_000_000

    private var bySlice: [SliceName: Winners] = [:]
    /// The keys of `bySlice`, oldest first.
    private var order: ArraySlice<SliceName> = []
    private var sizeBytes = 0

    /// Builds the filter of a slice that is about to drop its claims. O(claims).
    mutating func keep(
        _ slice: borrowing RainSlice, of definition: PoolDefinition, _ local: Int, _ now: Instant
    ) {
        let name = SliceName(pool: slice.pool, slice: slice.slice)
        let bytes = BlockedBloom.sizeBytes(capacity: slice.claimCount)
        guard slice.control.isSoldOut, !slice.isArchived, !slice.isQuarantined,
            bytes <= Limits.winnersBytes, bySlice[name] == nil
        else { return }
        while order.count >= Self.mostSlices || sizeBytes + bytes > Self.mostBytes,
            let oldest = order.popFirst()
        {
            sizeBytes -= bySlice.removeValue(forKey: oldest)?.filter.sizeBytes ?? 0
        }
        var filter = BlockedBloom(capacity: slice.claimCount)
        slice.insertUsers(0..<slice.claimCount, of: name.pool, into: &filter)
        sizeBytes += filter.sizeBytes
        order.append(name)
        bySlice[name] = Winners(
            local: local, filter: filter, userKey: UserKey(definition),
            needsRequest: slice.control.terms.limit > 1,
            takesAll: definition.isSingleRain && !definition.needsRegionRules
                && definition.regions.isEmpty,
            keptNs: now.monotonicNs)
    }

    /// The same for a slice of the core's table.
    mutating func keep(
        slot: Int, _ slices: borrowing SlotArray<RainSlice>, _ pools: borrowing PoolTable,
        _ now: Instant
    ) {
        let definition = pools[slices[slot].poolIndex].definition
        keep(slices[slot], of: definition, slices[slot].localShard, now)
    }

    /// Drops the filters of a shard whose state is replaced.
    mutating func forget(_ local: Int) {
        bySlice = bySlice.filter { $0.value.local != local }
        order = order.filter { bySlice[$0] != nil }[...]
        sizeBytes = bySlice.values.reduce(0) { $0 + $1.filter.sizeBytes }
    }

    /// True for a valid grab of a user who has certainly won nothing in the slice.
    func excludes(_ request: Request, _ payload: Payload?, slice: UInt32) -> Bool {
        guard request.operation == .grab,
            let winners = bySlice[SliceName(pool: request.pool, slice: slice)],
            request.requestHash != 0 || !winners.needsRequest
        else { return false }
        let user = payload?.userText.map { winners.userKey.number(of: $0) } ?? request.user
        return !winners.filter.contains(RejectionFilters.key(user, request.pool))
    }

    /// The same for a rain whose definition has left memory.
    func excludesFromRetired(_ request: Request, _ payload: Payload?) -> Bool {
        bySlice[SliceName(pool: request.pool, slice: 0)]?.takesAll == true
            && excludes(request, payload, slice: 0)
    }

    /// True while a rain of several slices must stay, because grabs find this filter through it.
    func isNeeded(_ name: SliceName, _ now: Instant) -> Bool {
        bySlice[name].map { now.monotonicNs &- $0.keptNs < Self.holdNs } ?? false
    }
}
