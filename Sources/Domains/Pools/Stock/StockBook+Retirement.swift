import EdgeMemory
import EdgeTypes

/// The slots that a book's dropped slices have left.
struct RetiredSlots: Sendable {
    /// True if the shard may have dropped a slice, so that entries may name one that is not here.
    var hasDropped = false
    /// The slots that a new slice can take.
    var free: [Int] = []
    /// How many more become free when their orders are compacted away.
    var waiting = 0
    /// The entries of `slotIndex` that belong to dropped slices.
    var staleKeys = 0
    var nextOrdinal = 0
}

/// Dropping the archived slices of retired SKUs. Replicas compact at different times, so they may
/// give a slice different slots; a snapshot numbers the slices anew.
extension StockBook {
    /// The slice number in the record of a dropped slice.
    private static let dropped = UInt32.max

    /// The number of slices that are not dropped.
    public var heldSlices: Int { slices.count - retired.free.count - retired.waiting }

    /// The slots of those slices, oldest first.
    var heldSlots: [Int] {
        (0..<slices.count).filter { slices[$0].slice != Self.dropped }
            .sorted { slices[$0].ordinal < slices[$1].ordinal }
    }

    /// The sequence that the store must reach to have every change of an archived slice's orders,
    /// and of a dropped slice's totals. O(1).
    var lastArchivedChange: UInt64 {
        guard !touches.isEmpty else { return touchedFloor }
        return max(touchedFloor, touches[(nextTouch + touches.count - 1) % touches.count].sequence)
    }

    /// Forgets an archived slice. Amortised O(1).
    public mutating func drop(slot: Int) {
        precondition(slices[slot].isArchived)
        precondition(slices[slot].slice != Self.dropped)
        touchedFloor = max(touchedFloor, slices[slot].touchedAt)
        slices[slot].slice = Self.dropped
        slices[slot].poolRaw = 0
        slices[slot].hasOffer = false
        formerPrices[slot] = nil
        for id in [slices[slot].groupID, slices[slot].productID] {
            siblings[id]?.removeAll { $0 == slot }
            if siblings[id]?.isEmpty == true { siblings[id] = nil }
        }
        retired.hasDropped = true
        if slices[slot].hasStaleOrders { retired.waiting += 1 } else { retired.free.append(slot) }
        retired.staleKeys += 1
        guard retired.staleKeys > slices.count / 2 else { return }
        // The index cannot remove keys.
        slotIndex = PositionIndex()
        retired.staleKeys = 0
        for held in 0..<slices.count where slices[held].slice != Self.dropped {
            slotIndex.insert(Self.slotHash(slices[held].pool, slices[held].slice), held)
        }
    }

    /// Frees the slots whose orders a compaction has removed. O(slices).
    mutating func freeSlots(compactedIn compacted: borrowing StockBook) {
        for slot in 0..<compacted.slices.count where compacted.slices[slot].hasStaleOrders {
            slices[slot].hasStaleOrders = false
            guard slices[slot].slice == Self.dropped else { continue }
            retired.waiting -= 1
            retired.free.append(slot)
        }
    }

    /// Applies an entry that changes a retired SKU only in the store.
    ///
    /// - Returns: false if no SKU has retired here.
    mutating func applyRetiredChange(_ header: EntryHeader) -> Bool {
        guard retired.hasDropped else { return false }
        // The return of a refund's units follows its entry, and must not outdate all other orders.
        if let refund = touches.firstIndex(where: { $0.sequence + 1 == header.sequence }) {
            touches[refund].sequence = header.sequence
        } else {
            touchedFloor = header.sequence
        }
        noteTime(header)
        return true
    }
}
