import EdgeMachine

/// The changes that the journals' records make to the tables of domains, in their order.
///
/// They cannot be compared while the journals are read, because a later erasure renames rows.
struct JournaledChanges {
    private let spool: Spool
    private let sumsAtOnce: Int
    /// The changes of additive rows are added up first, as most records change the same few rows.
    private var sums: [ExpectedRows.Key: [Projection.Cell]] = [:]
    private var spooled = 0

    init(in space: Spool.Space, sumsAtOnce: Int) {
        spool = Spool(in: space)
        self.sumsAtOnce = sumsAtOnce
    }

    /// At least the number of rows that are changed.
    var count: Int { spooled + sums.count }

    mutating func add(_ change: Projection.Change) throws {
        guard ExpectedRows.additive.contains(change.table) else { return try putAside(change) }
        let key = ExpectedRows.Key(change)
        guard let cells = change.cells else {
            sums[key] = nil
            return try putAside(change)
        }
        sums[key] = sums[key].map { Projection.Cell.sum($0, cells) } ?? cells
        guard sums.count >= sumsAtOnce else { return }
        for (key, cells) in exchange(&sums, with: [:]) {
            try putAside((key.table, key.cells, cells))
        }
    }

    mutating func drain(_ body: (Projection.Change) throws -> Void) throws {
        try spool.drainChanges(body)
        for (key, cells) in exchange(&sums, with: [:]) { try body((key.table, key.cells, cells)) }
    }

    private mutating func putAside(_ change: Projection.Change) throws {
        try spool.append(change)
        spooled += 1
    }
}
