import EdgeLedger
import EdgeMemory
import EdgeStores
import EdgeTypes

/// Finds a rain's largest wins in the store, a bounded number of rows at a time.
///
/// Claims have no index by rain. A scan reads each shard's claims from the rain's creation until it
/// has seen all that the rain's slices have granted, and continues there the next time.
public struct WinnerScan: Sendable {
    public struct Win: Sendable {
        public let user: String
        public let fen: Fen
        public let packet: Int64
        public let timeMs: UnixMs
        /// JSON.
        public fileprivate(set) var info: String?
        /// The name of a prize that is not only money.
        public fileprivate(set) var prize: String?
    }

    private struct Position: Sendable {
        var next: Int64
        var seen: Int64 = 0
        var isFromStart = false
    }

    private static let rowsPerCall: Int64 = 500_000
    /// Allows for the difference between the clocks of the rain's home and of its slices.
    private static let marginMs: Int64 = 2_000

    private let rain: Text64
    private let limit: Int
    private var positions: [ShardID: Position] = [:]
    private var best: [(fen: Fen, timeMs: UnixMs, id: Int64)] = []

    /// The largest first, and of equal ones the earliest; nil while stored claims are left to read.
    public private(set) var wins: [Win]?
    /// The rain's slices and claims that the store has.
    public private(set) var stored: (slices: Int, claims: Int64) = (0, 0)

    /// True if an export has taken some or all of the rain's claims.
    public private(set) var isExported = false
    /// True if the rain has named prizes, which are then looked up.
    public var hasNamedPrizes = false

    public init(rain: Text64, limit: Int) {
        self.rain = rain
        self.limit = limit
    }

    private var poolKey: SQLValue { .integer(Int64(bitPattern: PoolKey.of(.rain, rain).rawValue)) }

    public mutating func advance(createdMs: UnixMs, in store: StoreHistory) throws {
        let slices = try store.fetch(
            "SELECT s.shard, s.granted, w.sequence FROM slices s "
                + "JOIN watermarks w ON w.shard = s.shard WHERE s.pool_key = ?", [poolKey]
        ) {
            (
                shard: ShardID(truncatingIfNeeded: $0.integer(0)), granted: $0.integer(1),
                last: $0.integer(2)
            )
        }
        (wins, stored) = (nil, (slices.count, slices.reduce(0) { $0 + $1.granted }))
        let mayBeExported = try store.mayHaveExported(rain: rain, createdMs: createdMs)
        isExported = mayBeExported && slices.isEmpty
        var rowsLeft = Self.rowsPerCall
        for (shard, own) in Dictionary(grouping: slices, by: \.shard) {
            let granted = own.reduce(0) { $0 + $1.granted }
            guard granted > 0 else { continue }
            let end = EntryID.of(shard: shard, sequence: UInt64(own[0].last)) + 1
            var position =
                try positions[shard]
                ?? Position(next: store.firstClaim(of: shard, at: createdMs - Self.marginMs))
            defer { positions[shard] = position }
            var window = max(1_000, granted - position.seen)
            while position.seen < granted {
                guard rowsLeft > 0 else { return }
                if position.next >= end {
                    // Either a clock was wrong, or the retention has deleted the other claims.
                    if position.isFromStart {
                        isExported = mayBeExported
                        break
                    }
                    position = Position(
                        next: EntryID.of(shard: shard, sequence: 0), isFromStart: true)
                }
                window = min(window, rowsLeft)
                try read(window, from: &position, before: end, store)
                rowsLeft -= window
                window *= 2
            }
        }
        wins = try describeBest(store)
    }

    private mutating func read(
        _ rows: Int64, from position: inout Position, before end: Int64, _ store: StoreHistory
    ) throws {
        let ids = "FROM claims WHERE grant_id >= ? AND grant_id < ?"
        let first =
            try store.fetch(
                "SELECT grant_id \(ids) ORDER BY grant_id LIMIT 1",
                [.integer(position.next), .integer(end)]
            ) { $0.integer(0) }.first ?? end
        position.next = min(end, first + rows)
        let values: [SQLValue] = [
            .integer(first), .integer(position.next), .text(rain.description),
        ]
        let count =
            try store.fetch("SELECT count(*) \(ids) AND pool = ?", values) { $0.integer(0) }.first
            ?? 0
        guard count > 0 else { return }
        position.seen += count
        let leastFen = best.count < limit ? 0 : best[limit - 1].fen
        let found = try store.fetch(
            "SELECT amount, granted_at, grant_id \(ids) AND pool = ? AND amount >= ? "
                + "ORDER BY amount DESC, grant_id LIMIT ?",
            values + [.integer(leastFen), .integer(Int64(limit))]
        ) { (fen: $0.integer(0), timeMs: $0.integer(1), id: $0.integer(2)) }
        let known = Set(best.map(\.id))
        best += found.filter { !known.contains($0.id) }
        best.sort { ($1.fen, $0.timeMs, $0.id) < ($0.fen, $1.timeMs, $1.id) }
        best = Array(best.prefix(limit))
    }

    /// Users and names are read each time, since an erasure changes them.
    private func describeBest(_ store: StoreHistory) throws -> [Win] {
        // Lists are padded to one length, so that each query is one prepared statement.
        let marks = repeatElement("?", count: limit).joined(separator: ",")
        func padded(_ values: [SQLValue]) -> [SQLValue] {
            values + repeatElement(values[0], count: limit - values.count)
        }
        guard !best.isEmpty else { return [] }
        var wins = try store.fetch(
            "SELECT user, user_text, amount, packet, granted_at FROM claims "
                + "WHERE grant_id IN (\(marks)) ORDER BY amount DESC, granted_at, grant_id",
            padded(best.map { .integer($0.id) })
        ) {
            Win(
                user: $0.textOrNil(1) ?? String($0.user(0) ?? 0), fen: $0.integer(2),
                packet: $0.integer(3), timeMs: $0.integer(4))
        }
        guard !wins.isEmpty else { return [] }
        let names = try store.fetch(
            "SELECT winner, info FROM winner_names WHERE pool_key = ? AND winner IN (\(marks))",
            [poolKey] + padded(wins.map { .text($0.user) })
        ) { (Array($0.text(0).utf8), $0.text(1)) }
        let infos = Dictionary(names) { first, _ in first }
        for index in wins.indices { wins[index].info = infos[Array(wins[index].user.utf8)] }
        guard hasNamedPrizes else { return wins }
        let prizes = try store.fetch(
            "SELECT packet, prize FROM rain_prizes WHERE rain = ? AND packet IN (\(marks))",
            [.text(rain.description)] + padded(wins.map { .integer($0.packet) })
        ) { ($0.integer(0), $0.text(1)) }
        let byPacket = Dictionary(prizes) { first, _ in first }
        for index in wins.indices { wins[index].prize = byPacket[wins[index].packet] }
        return wins
    }
}

extension StoreHistory {
    /// True for a retired rain that is older than the last export.
    func mayHaveExported(rain: Text64, createdMs: UnixMs) throws -> Bool {
        guard let beforeMs = try exportedBeforeMs(), createdMs < beforeMs else { return false }
        return try record(of: .of(.rain, rain)) != nil
    }
}
