import EdgeMemory
import EdgeTypes

/// Archiving a closed slice: its claims leave memory once the store has them, while its totals,
/// transfer numbers and terms stay. From then on, queries for claims go to the store.
extension RainSlice {
    /// True if the slice is sealed, not yet archived, and has no held or quarantined units. O(1).
    ///
    /// The caller must also check that the home has acknowledged the final return, and that the
    /// store has all claims.
    public var canArchive: Bool {
        isSealed && !isArchived && totals.held == 0 && totals.quarantined == 0
    }

    /// True if the slice has no units and no runs of claims, as an archived slice must.
    var isEmptied: Bool { totals.held == 0 && totals.quarantined == 0 && runs.isEmpty }

    /// Detaches the slice's claims. O(1): the caller frees the returned tables.
    public mutating func archive() -> ClaimTables {
        isArchived = true
        forgetReturn()
        return takeTables()
    }

    mutating func takeTables() -> ClaimTables {
        var tables = ClaimTables()
        swap(&tables.users, &users)
        swap(&tables.index, &index)
        swap(&tables.times, &times)
        swap(&tables.repeats, &repeats)
        runs = []
        runEnd = -1
        return tables
    }
}

/// The claim tables that were detached from a slice and wait to be freed.
public struct ClaimTables: ~Copyable {
    var users = ChunkedLog<UInt64>()
    var index = ClaimIndex()
    var times = TimeMarks()
    var repeats = RepeatLog()

    init() {}

    /// Returns about `bytes` bytes to the system; later calls free the rest. O(bytes).
    ///
    /// - Returns: true if all memory is freed.
    public mutating func release(bytes: Int) -> Bool {
        index.release(bytes: bytes) && users.release(bytes: bytes)
            && times.firstClaims.release(bytes: bytes) && times.timesMs.release(bytes: bytes)
            && repeats.links.release(bytes: bytes) && repeats.requests.release(bytes: bytes)
    }
}
