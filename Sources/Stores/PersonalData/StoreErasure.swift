import EdgeLedger
public import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeStores
public import EdgeTypes
import EdgeWire
import StoreRetention
import Wallets

/// The store's part of erasing one user. Every step is safe to repeat, and every transaction leaves
/// the books balanced.
///
/// Used from one thread at a time. Its methods block.
public final class StoreErasure {
    /// What the store says before an erasure.
    public struct Findings: Sendable {
        public var obstacles: [String] = []
        /// The user's closed pools that have not left the nodes' memory yet.
        public var poolsInMemory: [(key: PoolKey, name: String)] = []
        public var wallets: [String] = []
    }

    /// Money has reached the wallet since it was checked.
    public struct WalletInUse: Error, CustomStringConvertible {
        let wallet: String

        public var description: String { "money has reached wallet \(wallet.debugDescription)" }
    }

    static let table = FeatureTables.erasures
    private static let retired = UserRows.part("retired_rains", "entry_id record", texts: "record")
    private static let rowsPerTransaction = 200

    private let engine: any SQLEngine
    var source: UserRows
    private var id: SQLValue { .text(source.user.description) }

    public init(_ user: UserName, in store: StoreURL) throws {
        engine = try store.openForWriting()
        source = UserRows(engine: engine, user: user)
    }

    deinit { engine.close() }

    // MARK: Before

    /// - Precondition: the store has caught up, and the credits that were in transit have arrived.
    public func inspect() throws -> Findings {
        var found = Findings()
        var rains = Set(try source.claims().compactMap { $0[1].text })
        for row in try source.wallets() {
            let (wallet, balance, held) = (
                row[0].text ?? "", row[1].number ?? 0, row[2].number ?? 0
            )
            let name = "wallet \(wallet.debugDescription)"
            found.wallets.append(wallet)
            if balance != 0 { found.obstacles.append("\(name) has \(balance) fen") }
            if held != 0 { found.obstacles.append("\(name) has \(held) fen on hold") }
            if try posted(to: wallet).fen != balance + held {
                found.obstacles.append("\(name) has a credit in transit")
            }
            try engine.read(
                "SELECT peer FROM postings WHERE wallet = ? AND kind = 'rain_funding'",
                [.text(wallet)]
            ) { rains.insert(String($0.text(0).dropFirst("escrow:".count))) }
        }
        let orders = try source.orders()
        for order in orders where order[4] == .text("reserved") {
            found.obstacles.append("order \(order[0].text ?? "") is open")
        }
        for payment in try source.ofOrders(UserRows.payments)
        where payment[4] == .text("refund_due") && payment[3] != payment[6] {
            found.obstacles.append("order \(payment[1].text ?? "") has a refund due")
        }
        let skus = Set(orders.compactMap { $0[1].text })
        for (family, word, names) in [(PoolFamily.rain, "rain", rains), (.stock, "SKU", skus)] {
            for name in names.sorted() {
                switch try state(family, name) {
                case .open: found.obstacles.append("\(word) \(name) is not closed")
                case .closed:
                    let key = PoolKey.of(family, Text64(name.utf8) ?? Text64())
                    found.poolsInMemory.append((key, "\(word) \(name)"))
                case .gone: break
                }
            }
        }
        found.obstacles += try openDraws().map { "the draw of \($0) is not closed" }
        found.obstacles += try unsettledOrders().filter { !found.obstacles.contains($0) }
        return found
    }

    /// The priced orders whose money may still reach the user: as their payee, or as a buyer who has
    /// paid from a wallet. After an erasure it would go to the pseudonym, which has no known owner.
    private func unsettledOrders() throws -> [String] {
        var (ids, found) = (Set<String>(), [String]())
        let names = Pseudonyms(finding: source.user)
        try source.scan(.trades) { rows in
            for trade in rows.compactMap({ Trade(row: $0) }) where trade.kind.isOfOrder {
                ids.insert(trade.order)
                // The shards report the open trades that have the user in `wallet`.
                guard trade.isOpen, names.wallet(text: Array(trade.wallet.utf8)) == nil else {
                    continue
                }
                found.append("\(trade.kind.rawValue) \(trade.id) is \(trade.state.rawValue)")
            }
        }
        try engine.read(
            "SELECT order_id FROM orders", where: "order_id", in: ids.map(SQLValue.text),
            tail: "AND state = 'reserved'"
        ) { found.append("order \($0.text(0)) is open") }
        try engine.read(
            "SELECT wallet, balance FROM wallets", where: "wallet",
            in: ids.map { .text(OrderAccount.escrow(of: $0)) }, tail: "AND balance <> 0"
        ) { row in
            let order = row.text(0).dropFirst(OrderAccount.escrowPrefix.count)
            found.append("order \(order) has \(row.integer(1)) fen in escrow")
        }
        return found.sorted()
    }

    /// A wallet's payouts that still name their payee's account at the provider.
    package func payouts(of wallet: WalletName) throws -> [Trade] {
        try source.rows(
            Trade.table, where: "wallet = ? AND kind = 'payout'", [.text(wallet.description)]
        )
        .compactMap { Trade(row: $0) }.filter { !$0.account.isEmpty }
    }

    /// The pools that the user has entered and may still win in, which would store the id again.
    private func openDraws() throws -> [String] {
        var keys = Set<Int64>()
        for table in [PersonalTable.drawEntries, .drawPacks] {
            try source.scan(table) { keys.formUnion($0.compactMap { $0[0].number }) }
        }
        var names: [String] = []
        for key in keys {
            try engine.read(
                "SELECT name FROM pools WHERE `key` = ? AND closed = 0", [.integer(key)]
            ) { names.append($0.text(0)) }
        }
        return names.sorted()
    }

    private enum PoolStage { case open, closed, gone }

    private func state(_ family: PoolFamily, _ name: String) throws -> PoolStage {
        let key = PoolKey.of(family, Text64(name.utf8) ?? Text64())
        let values = [SQLValue.integer(Int64(bitPattern: key.rawValue))]
        let closed = try engine.integers("SELECT closed FROM pools WHERE `key` = ?", values).first
        guard closed != 0 else { return .open }
        let records = try engine.integers("SELECT 1 FROM retired_rains WHERE pool_key = ?", values)
        return closed != nil && records.isEmpty ? .closed : .gone
    }

    private func posted(to wallet: String) throws -> (rows: Int, fen: Fen) {
        var total: (rows: Int, fen: Fen) = (0, 0)
        try engine.read("SELECT fen FROM postings WHERE wallet = ?", [.text(wallet)]) {
            total = (total.rows + 1, total.fen &+ $0.integer(0))
        }
        return total
    }

    /// Returns the user's unfinished erasure, or records a new one with this pseudonym.
    public func begin(pseudonym: String) throws -> Erasure {
        try engine.transaction(.write) {
            let known = try source.rows(Self.table, where: "user_id = ?", [id]).first?[1].text
            if known == nil {
                try engine.run(
                    "INSERT INTO erasures (user_id, pseudonym) VALUES (?, ?)",
                    [id, .text(pseudonym)])
            }
            let name = Array((known ?? pseudonym).utf8)
            guard let erasure = Erasure(user: source.user.idBytes, pseudonym: name) else {
                throw StoreError.badRow("erasures")
            }
            return erasure
        }
    }

    /// Has the nodes replace the store's copy of the log, which holds the id, by new checkpoints.
    public func requestCheckpoints() throws {
        _ = try engine.transaction(.write) { try LogCuts.request(engine) }
    }

    public func shardsWithoutCheckpoint() throws -> [ShardID] { try LogCuts.pending(engine) }

    // MARK: Rewriting

    /// Deletes or renames the user's rows. O(the user's rows + messages + recent events and pools).
    ///
    /// - Precondition: every shard has a checkpoint after its record of the erasure. A rebuild from an
    ///   earlier one would replay the renamed claims.
    /// - Returns: the number of changed rows, by table.
    public func rewrite(_ erasure: Erasure) throws -> [String: Int] {
        let names = Pseudonyms(erasure)
        var counts: [String: Int] = [:]
        source.pseudonym = erasure.pseudonym
        let wallets = try source.wallets().compactMap { $0[0].text }
        for wallet in wallets {
            counts["postings", default: 0] += try movePostings(of: wallet, names)
        }
        counts["claims"] = try renameOwner(of: source.claims(), .rain, to: erasure.pseudonym)
        if !engine.indexesUsers,
            try !UserRows(engine: engine, user: erasure.pseudonym).claims().isEmpty
        {
            try followArchivedClaims()
        }
        counts["orders"] = try renameOwner(of: source.orders(), .stock, to: erasure.pseudonym)
        try source.scan(Self.retired, through: RainFunderIndex.index, ("1 = 1", [])) { rows in
            counts[Self.retired.name, default: 0] += try renameFunders(rows, names)
        }
        for personal in PersonalTable.all {
            try source.scan(personal) { rows in
                counts[personal.table.name, default: 0] += try change(rows) {
                    try rewrite($0, personal, names)
                }
            }
        }
        try engine.transaction(.write) {
            for index in [EventUserIndex.index, RainFunderIndex.index] {
                try index.forget(source.user, engine)
            }
        }
        return counts.filter { $0.value > 0 }
    }

    /// Forgets whose pseudonym it was.
    public func finish() throws {
        _ = try engine.transaction(.write) {
            try engine.run("DELETE FROM erasures WHERE user_id = ?", [id])
        }
    }

    /// Runs `body` for each item in short transactions, and adds up the rows that it has changed.
    ///
    /// - Parameter lockingShards: keeps the reconcilers out, which read an order and write it back.
    private func change<Item>(
        _ items: [Item], lockingShards: Bool = false, _ body: (Item) throws -> Int
    ) throws -> Int {
        var count = 0
        for start in stride(from: 0, to: items.count, by: Self.rowsPerTransaction) {
            try engine.yieldingTransaction {
                if lockingShards {
                    try engine.lockAllShards()
                }
                for item in items[start...].prefix(Self.rowsPerTransaction) {
                    count += try body(item)
                }
            }
        }
        return count
    }

    /// A wallet's postings move together, and only if they add up to zero. Both wallets then still
    /// equal their postings, whatever the user has done meanwhile.
    private func movePostings(of wallet: String, _ names: Pseudonyms) throws -> Int {
        guard let bytes = names.wallet(text: Array(wallet.utf8)) else { return 0 }
        let (old, new) = (SQLValue.text(wallet), SQLValue(Projection.Cell(utf8: bytes)))
        return try engine.transaction(.write) {
            // The ledger's export holds this lock while it turns postings into opening balances.
            try Closing.lock(engine)
            let before = try posted(to: wallet)
            guard before.fen == 0 else { throw WalletInUse(wallet: wallet) }
            guard before.rows > 0 else { return 0 }
            let isMerge = try !engine.integers(
                "SELECT 1 FROM postings WHERE wallet = ? LIMIT 1", [new]
            ).isEmpty
            let moved =
                try mergeOpening(of: old, into: new)
                + engine.run("UPDATE postings SET wallet = ? WHERE wallet = ?", [new, old])
            guard moved == before.rows else { throw WalletInUse(wallet: wallet) }
            try Closing.rename(old, to: new, isMerge: isMerge, engine)
            return moved
        }
    }

    /// If an erasure is finished long after it began, both wallets may have an opening balance, and
    /// those have the same key. Returns the number of rows that it has removed.
    private func mergeOpening(of old: SQLValue, into new: SQLValue) throws -> Int {
        let opening = "WHERE wallet = ? AND kind = 'opening'"
        let amounts = try [old, new].flatMap {
            try engine.integers("SELECT fen FROM postings \(opening)", [$0])
        }
        guard amounts.count == 2 else { return 0 }
        try engine.run("UPDATE postings SET fen = fen + ? \(opening)", [.integer(amounts[0]), new])
        return try engine.run("DELETE FROM postings \(opening)", [old])
    }

    /// Rows of open pools keep the id, because it enforces the pool's limit after a rebuild.
    private func renameOwner(of rows: [UserRows.Row], _ family: PoolFamily, to pseudonym: UserName)
        throws -> Int
    {
        let table = family == .rain ? UserRows.claims : UserRows.orders
        let open = try Set(rows.map { $0[1] }).filter { try state(family, $0.text ?? "") == .open }
        let emptied = family == .rain ? "" : ", note = NULL"
        let closed = rows.filter { !open.contains($0[1]) }
        return try change(closed, lockingShards: family == .stock) { row in
            if let grant = row[0].number {
                try ClaimUserIndex(engine).move(
                    grant, from: source.user.storedNumber, to: pseudonym.storedNumber)
            }
            return try engine.run(
                "UPDATE \(table.name) SET user = ?, user_text = ?\(emptied) "
                    + "WHERE \(table.columns[0].name) = ?",
                [.user(pseudonym.storedNumber), .text(pseudonym.description), SQLValue(row[0])])
        }
    }

    /// Gives each of the user's rows in SQLite's `archived_claims` the user that its claim has now.
    private func followArchivedClaims() throws {
        let old = SQLValue.user(source.user.storedNumber)
        var rows: [[SQLValue]] = []
        try engine.read(
            "SELECT c.user, a.first_id, a.grant_id FROM archived_slices s "
                + "CROSS JOIN archived_claims a ON a.first_id = s.first_id AND a.user = ? "
                + "CROSS JOIN claims c ON c.grant_id = a.grant_id WHERE c.user <> a.user", [old]
        ) { row in rows.append((0..<3).map { .integer(row.integer($0)) } + [old]) }
        _ = try change(rows) {
            try engine.run(
                "UPDATE OR REPLACE archived_claims SET user = ? "
                    + "WHERE first_id = ? AND grant_id = ? AND user = ?", $0)
        }
    }

    private func renameFunders(_ rows: [UserRows.Row], _ names: Pseudonyms) throws -> Int {
        let changed = rows.compactMap { row -> [SQLValue]? in
            guard
                case .retirement(let key, .recorded(var pool))? = JournalCodec.entry(
                    text: row[1].text ?? ""),
                let funder = pool.definition.funder.flatMap({ names.wallet($0) })
            else { return nil }
            pool.definition.funder = funder
            return [
                .text(JournalCodec.text(of: .retirement(key, .recorded(pool)))), SQLValue(row[0]),
            ]
        }
        return try change(changed) {
            try engine.run("UPDATE retired_rains SET record = ? WHERE entry_id = ?", $0)
        }
    }

    private func rewrite(_ row: UserRows.Row, _ personal: PersonalTable, _ names: Pseudonyms) throws
        -> Int
    {
        let (table, new) = (personal.table, personal.renamed(row, names) ?? row)
        func terms(_ places: [Int]) -> [String] { places.map { "`\(table.columns[$0].name)` = ?" } }
        let changed = row.indices.dropFirst(table.keyColumns).filter { row[$0] != new[$0] }
        // The old values are compared too, so that a row that was replaced meanwhile stays as it is.
        let renamed = changed.filter { personal.places.contains($0) && new[$0] != .text("") }
        let compared = Array(0..<table.keyColumns) + renamed
        let condition = (terms(compared) + [personal.condition ?? "1 = 1"]).joined(
            separator: " AND ")
        let old = compared.map { SQLValue(row[$0]) }
        if personal.fate == .deleted {
            return try engine.run("DELETE FROM `\(table.name)` WHERE \(condition)", old)
        }
        guard !changed.isEmpty else { return 0 }
        let count = try engine.run(
            "UPDATE `\(table.name)` SET \(terms(changed).joined(separator: ", ")) WHERE \(condition)",
            changed.map { SQLValue(new[$0]) } + old)
        guard count == 0, [.event, .userList].contains(personal.form) else { return count }
        // Another user's erasure may have rewritten the same event or list.
        let key = Array(0..<table.keyColumns)
        let current = try source.rows(
            table, where: terms(key).joined(separator: " AND ") + engine.forUpdate,
            key.map { SQLValue(row[$0]) })
        return try current.first { $0 != row }.map { try rewrite($0, personal, names) } ?? 0
    }
}
