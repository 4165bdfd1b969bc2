import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeStores
import EdgeTypes

extension AuditPass {
    /// Reads all rows of a query, or those that the touched pools have in a column.
    func readPools(
        _ select: String, by column: String, _ keys: @autoclosure () -> [SQLValue],
        order: String? = nil, _ row: (any SQLRow) throws -> Void
    ) throws {
        let tail = order.map { "ORDER BY \($0)" } ?? ""
        guard isScoped else { return try engine.read("\(select) \(tail)", [], row) }
        try engine.read(select, where: column, in: keys(), row)
    }

    func comparePools() throws {
        var seen = Array(repeating: false, count: fold.pools.count)
        try readPools(LedgerTables.selectPools, by: "`key`", touchedKeys, order: "family, name") {
            found in
            let row = try LedgerTables.pool(found)
            if isScoped {
                touchedNames[row.family, default: []].append(.text(row.name.description))
                let createdMs = row.standing.createdMs
                if row.family == .stock, createdMs < recentMs ?? 0 {
                    lastingSKUs.insert(row.name.description)
                } else {
                    oldestMs[row.family] = min(oldestMs[row.family] ?? .max, createdMs)
                }
            }
            guard let index = fold.index(of: row.key),
                fold.pools[index].definition.name == row.name,
                fold.pools[index].definition.kind.family == row.family
            else {
                limits[row.key] = row.standing.highestLimit
                guard isComplete else { return report.poolsBeyondJournal += 1 }
                report.add(
                    .poolExtra, "pool \(row.name)", "row", expected: "none", found: "a row")
                return
            }
            seen[index] = true
            guard isKnown(fold.pools[index]) else {
                limits[row.key] = row.standing.highestLimit
                return report.poolsBeyondJournal += 1
            }
            limits[row.key] = fold.pools[index].standing.highestLimit
            report.pools += 1
            compare(fold.pools[index], row)
        }
        try compareRains()
        try compareStock()
        for (index, pool) in fold.pools.enumerated() where !seen[index] {
            report.add(
                .poolMissing, "pool \(pool.definition.name)", "row", expected: "a row",
                found: "none")
        }
    }

    /// Whether its home's entries are here from its creation on.
    func isKnown(_ pool: LedgerFold.Pool) -> Bool { isComplete || pool.created }

    private func compare(_ expected: LedgerFold.Pool, _ row: PoolRow) {
        let name = "pool \(row.name)"
        // These two are in the table `stock`, which `compareStock` checks.
        var expected = expected
        expected.standing.control.offer = nil
        expected.standing.control.drawClock = DrawClock()
        expected.treasury.withdrawn = 0
        if row.standing != expected.standing {
            report.add(.poolDiffers, name, expected: expected.standing, found: row.standing)
        } else if row.treasury != expected.treasury {
            report.add(.poolDiffers, name, expected: expected.treasury, found: row.treasury)
        } else if row.created != expected.created {
            report.add(
                .poolDiffers, name, "created", expected: "\(expected.created)",
                found: "\(row.created)")
        }
    }

    /// A column as it is read, and what it should be: nil for null.
    private typealias Expected = (column: String, value: String?)

    private func compareRains() throws {
        try compareTerms(.rain, table: "rains", name: "pool") { pool in
            let definition = pool.definition
            return [
                ("kind", PoolWords.word(definition.kind)),
                ("count", String(definition.units)),
                ("amount", String(definition.amountFen)),
                ("min_amount", String(definition.minFen)),
                ("max_amount", String(definition.maxFen)),
                ("commitment", definition.commitment.hex),
                ("seed", pool.standing.closed ? definition.seed.hex : nil),
            ] + terms(pool)
        }
    }

    private func compareStock() throws {
        try compareTerms(.stock, table: "stock", name: "sku") { pool in
            let units = pool.created ? pool.treasury.units : pool.definition.units
            let offer = pool.standing.control.offer ?? Offer(pool.definition)
            return [
                ("units", String(units)), ("price", String(offer.priceFen)),
                ("hold_ms", String(offer.holdMs)),
            ] + terms(pool)
        }
    }

    private func terms(_ pool: LedgerFold.Pool) -> [Expected] {
        let standing = pool.standing
        func orNull(_ value: Int64) -> String? { value == 0 ? nil : String(value) }
        return [
            ("user_limit", String(standing.control.terms.limit)),
            ("opens_at", orNull(standing.control.terms.opensMs)),
            ("closes_at", orNull(standing.control.terms.closesMs)),
            ("state", standing.word),
            ("durability", PoolWords.word(pool.definition.durability)),
            ("slices", String(pool.definition.slices)),
            ("created_at", orNull(standing.createdMs)),
            ("closed_at", orNull(standing.closedMs)),
        ]
    }

    private func compareTerms(
        _ family: PoolFamily, table: String, name column: String,
        _ expect: (LedgerFold.Pool) -> [Expected]
    ) throws {
        // Which columns there are does not depend on the pool.
        guard let any = fold.pools.first(where: { $0.definition.kind.family == family }) else {
            if isComplete { expectCount(family, try rows(of: table)) }
            return
        }
        let columns = expect(any).map { "`\($0.column)`" }.joined(separator: ", ")
        var count = 0
        try readPools(
            "SELECT \(column), \(columns) FROM \(table)", by: column, touchedNames[family] ?? [],
            order: column
        ) { row in
            let name = row.text(0)
            guard let pool = pool(family, name), isKnown(pool) else {
                if isComplete { count += 1 }
                return
            }
            count += 1
            for (index, expected) in expect(pool).enumerated() {
                let found = row.isNull(index + 1) ? nil : row.text(index + 1)
                guard found != expected.value else { continue }
                report.add(
                    .poolDiffers, "pool \(name)", expected.column,
                    expected: expected.value ?? "null", found: found ?? "null")
                return
            }
        }
        expectCount(family, count)
    }

    private func rows(of table: String) throws -> Int {
        var count = 0
        try engine.read("SELECT count(*) FROM \(table)", []) { row in
            count = Int(row.integer(0))
        }
        return count
    }

    private func pool(_ family: PoolFamily, _ name: String) -> LedgerFold.Pool? {
        guard let text = Text64(name.utf8) else { return nil }
        return fold.pool(PoolKey.of(family, text))
    }

    private func expectCount(_ family: PoolFamily, _ count: Int) {
        let expected = fold.pools.count { $0.definition.kind.family == family && isKnown($0) }
        guard count != expected else { return }
        let table = family == .rain ? "rains" : "stock"
        report.add(
            count < expected ? .poolMissing : .poolExtra, "table \(table)", "rows",
            expected: "\(expected)", found: "\(count)")
    }

    func compareSlices() throws {
        var found = 0
        func take(_ row: SliceRow) {
            let words = "slice \(row.key.slice) of pool \(fold.name(row.key.pool))"
            guard let expected = fold.slice(row.key.pool, row.key.slice) else {
                guard !begunBefore.contains(row.shard) else { return }
                report.add(.sliceExtra, words, "row", expected: "none", found: "a row")
                return
            }
            found += 1
            if row.shard != expected.shard {
                report.add(
                    .sliceDiffers, words, "shard", expected: "\(expected.shard)",
                    found: "\(row.shard)")
            } else if row.books != expected.books {
                report.add(.sliceDiffers, words, expected: expected.books, found: row.books)
            }
        }
        let select = LedgerTables.selectSlices
        try readPools(select, by: "pool_key", touchedKeys, order: "pool_key, slice") {
            take(try LedgerTables.slice($0))
        }
        let complete = isScoped ? marks.shards.filter { !begunBefore.contains($0) } : []
        try engine.read(select, where: "shard", in: complete.map { .integer(Int64($0)) }) {
            let row = try LedgerTables.slice($0)
            if !touched.contains(row.key.pool) { take(row) }
        }
        report.slices += Int64(found)
        if found < fold.slices.count {
            report.add(
                .sliceMissing, "slices", "rows", expected: "\(fold.slices.count)",
                found: "\(found)")
        }
    }

    // MARK: Users

    private struct UserKey: Hashable {
        var pool: PoolKey
        var user: UserID
        /// The bytes of a text user's id; empty for a numeric user.
        var text: [UInt8]
    }

    /// No user is above the limit, over all shards: the sketch clears nearly all of them, the rest
    /// are counted, in as many passes over the claims as memory asks for.
    func checkUsers() throws {
        if !isComplete || closing != nil { try sketchAll() }
        var parts: UInt64 = 1
        var part: UInt64 = 0
        while part < parts {
            guard let counts = try countUsers(part: part, of: parts) else {
                parts *= 2
                continue
            }
            part += 1
            for (key, count) in counts {
                let limit = limits[key.pool] ?? 0
                guard count > limit else { continue }
                let text = key.text.isEmpty ? nil : String(decoding: key.text, as: UTF8.self)
                let user = UserName.quoted(key.user, text: text)
                report.add(
                    .userAboveLimit, "pool \(fold.name(key.pool)), user \(user)", "claims",
                    expected: "at most \(limit)", found: "\(count)")
            }
        }
    }

    /// Also those whose claims are older than the journals.
    private func sketchAll() throws {
        var count = 0
        try readPools("SELECT sum(granted) FROM slices", by: "pool_key", touchedKeys) {
            count &+= Int($0.integer(0))
        }
        sketch = UserSketch(claims: max(0, count), mostBytes: options.sketchBytes)
        try readClaims { pool, user, _ in sketch.add(pool, user) }
    }

    /// Calls `body` with the rain, the user and the user's text of the claims that the audit reads.
    private func readClaims(_ body: (PoolKey, UserID, UnsafeRawBufferPointer) -> Void) throws {
        let isScoped = isScoped
        try read(.claims, "pool, user, user_text", from: beginning(of: .rain)) { row in
            let pool = PoolKey.of(.rain, bytes: row.bytes(1))
            guard let user = row.user(2), !isScoped || touched.contains(pool) else { return }
            body(pool, user, row.bytes(3))
        }
    }

    /// - Returns: nil where there are more than fit in memory.
    private func countUsers(part: UInt64, of parts: UInt64) throws -> [(UserKey, UInt32)]? {
        var index: [UserKey: Int] = [:]
        var counts: [(UserKey, UInt32)] = []
        var last = (key: PoolKey(rawValue: 0), limit: UInt32(0))
        var isTooMany = false
        try readClaims { pool, user, text in
            guard !isTooMany else { return }
            if last.key != pool { last = (pool, limits[pool] ?? 0) }
            let limit = last.limit
            guard sketch.mayExceed(limit, pool, user) else { return }
            if parts > 1, Hash64.keyed(user, salt: 0x6c69_6d69_7473) % parts != part { return }
            let key = UserKey(pool: pool, user: user, text: Array(text))
            if let known = index[key] {
                counts[known].1 += 1
            } else {
                // The first part tells: users are dealt by a hash, so the others are alike.
                if counts.count == options.usersAtOnce, part == 0 {
                    isTooMany = true
                    return
                }
                index[key] = counts.count
                counts.append((key, 1))
            }
        }
        return isTooMany ? nil : counts
    }
}
