import EdgeLedger
import EdgeStores
import EdgeTypes
import Wallets

/// Adds up each wallet's rows, for an audit or a repair. Use it inside a snapshot.
///
/// O(wallets + open holds + the postings since the closing). Sums wrap, so that a damaged row cannot
/// stop it.
package struct WalletSums {
    package struct Sum {
        package var stored = StoredWallet()
        /// The postings that were read, without opening balances of 0.
        package var postings: Int64 = 0
        /// False if `wallets` has no row for it.
        package var hasRow = false
        /// The closing's sum, and that of the postings before the closing if they were read.
        package var closedFen: Fen = 0
        package var earlierFen: Fen = 0
        /// True once `closedFen` is known from a later closing's row.
        fileprivate var isChanged = false
    }

    package let engine: any SQLEngine
    /// Nil to read all postings.
    package let closing: Closing?
    /// Reads the postings before the closing too, and uses their sum instead of the closing's.
    package var isFull = false
    /// With `isFull`: periods whose postings are known to add up to what their closings say.
    package var checked: Range<UnixMs>?
    /// Changed wallets that are held at a time. More take further passes.
    package var walletsAtOnce = 2_000_000
    var pageRows = 10_000

    package init(
        engine: any SQLEngine, closing: Closing?, isFull: Bool = false,
        checked: Range<UnixMs>? = nil, walletsAtOnce: Int = 2_000_000, pageRows: Int = 10_000
    ) {
        self.engine = engine
        self.closing = closing
        self.isFull = isFull
        self.checked = checked
        self.walletsAtOnce = walletsAtOnce
        self.pageRows = pageRows
    }

    /// Calls `body` once for each wallet that has any row. It may use the engine.
    ///
    /// - Parameter unbalanced: is given each transfer whose postings do not add up to zero.
    package func run(
        unbalanced: (PostingScan.Transfer) -> Void = { _ in },
        _ body: ([UInt8], Sum) throws -> Void
    ) throws {
        var (parts, isChecked) = ([(index: UInt(0), count: UInt(1))], false)
        var reported: [UInt8]?
        while let part = parts.popLast() {
            func contains(_ wallet: [UInt8]) -> Bool {
                part.count == 1 || wallet.hashValue.magnitude % part.count == part.index
            }
            let sums = try changes(where: contains) { transfer in
                // A pass that was given up has reported the first ones.
                guard !isChecked, reported?.lexicographicallyPrecedes(transfer.idBytes) ?? true
                else { return }
                reported = transfer.idBytes
                unbalanced(transfer)
            }
            guard let sums else {
                parts += [part.index, part.index + part.count].map { ($0, 2 * part.count) }
                continue
            }
            isChecked = true
            try join(sums, where: contains, body)
        }
    }

    /// The wallets with postings to read, later closings or open holds; nil if they are too many.
    private func changes(
        where contains: ([UInt8]) -> Bool, unbalanced: (PostingScan.Transfer) -> Void
    ) throws -> [[UInt8]: Sum]? {
        var sums: [[UInt8]: Sum] = [:]
        func change(_ wallet: UnsafeRawBufferPointer, _ body: (inout Sum) -> Void) {
            let name = Array(wallet)
            if contains(name) { body(&sums[name, default: Sum()]) }
        }
        func fits() -> Bool { sums.count <= walletsAtOnce }
        let bound = Array((closing?.bound ?? "").utf8)
        let horizonMs = try ClosedPeriod.read(engine)?.horizonMs
        func scan(fromMs: UnixMs, beforeMs: UnixMs? = nil) throws {
            try PostingScan(
                engine: engine, fromMs: fromMs, beforeMs: beforeMs, exportedBeforeMs: horizonMs,
                pageRows: pageRows
            ).run(
                posting: { id, wallet, fen in
                    change(wallet) {
                        if fen != 0 { $0.postings += 1 }
                        $0.stored.postedFen &+= fen
                        if isFull, id.lexicographicallyPrecedes(bound) { $0.earlierFen &+= fen }
                    }
                }, unbalanced: unbalanced, afterPage: fits)
        }
        if let checked {
            try scan(fromMs: 0, beforeMs: checked.lowerBound)
            try Closing.readChanges(in: checked, engine, afterPage: fits) { wallet, fen in
                change(wallet) {
                    $0.stored.postedFen &+= fen
                    $0.earlierFen &+= fen
                }
            }
            // The caller takes transfers in order, so none may be skipped before a later one.
            guard fits() else { return nil }
        }
        try scan(fromMs: checked?.upperBound ?? (isFull ? 0 : closing?.beforeMs ?? 0))
        if let closing, fits() {
            var later = PagedQuery(Closing.balances)
            (later.from, later.pageRows) = (
                ("closed_before > ?", [.integer(closing.beforeMs)]), pageRows
            )
            try engine.read(
                later,
                { row in
                    change(row.bytes(1)) {
                        if !$0.isChanged { ($0.closedFen, $0.isChanged) = (row.integer(2), true) }
                    }
                }, afterPage: fits)
        }
        guard fits() else { return nil }
        let holds = PagedQuery(
            select: "SELECT hold, wallet, fen FROM holds" + engine.using(index: "holds_by_state"),
            key: [("hold", true)], condition: ("state = 'held'", []), pageRows: pageRows)
        try engine.read(
            holds, { row in change(row.bytes(1)) { $0.stored.openHoldsFen &+= row.integer(2) } },
            afterPage: fits)
        return fits() ? sums : nil
    }

    /// Completes the sums with the rows of `wallets` and `closed_wallets`.
    private func join(
        _ changed: [[UInt8]: Sum], where contains: ([UInt8]) -> Bool,
        _ body: ([UInt8], Sum) throws -> Void
    ) throws {
        var changed = changed
        var page: [(wallet: [UInt8], sum: Sum)] = []
        func finishPage() throws -> Bool {
            for var item in page {
                if !isFull { item.sum.stored.postedFen &+= item.sum.closedFen }
                try body(item.wallet, item.sum)
            }
            page = []
            return true
        }
        func take(_ row: any SQLRow, hasRow: Bool) {
            let wallet = Array(row.bytes(0))
            guard contains(wallet) else { return }
            var sum = changed.removeValue(forKey: wallet) ?? Sum()
            if closing != nil, !sum.isChanged { sum.closedFen = row.integer(3) }
            (sum.stored.balanceFen, sum.stored.heldFen) = (row.integer(1), row.integer(2))
            sum.hasRow = hasRow
            page.append((wallet, sum))
        }
        func query(_ first: String, _ tables: String) -> PagedQuery {
            PagedQuery(
                select: "SELECT \(first).wallet, w.balance, w.held, c.fen, w.wallet FROM \(tables) "
                    + "ON c.wallet = w.wallet", key: [("\(first).wallet", true)], pageRows: pageRows
            )
        }
        try engine.read(
            query("w", "wallets w\(engine.byKey) LEFT JOIN closed_wallets c"),
            { take($0, hasRow: true) }, afterPage: finishPage)
        if closing != nil {
            try engine.read(
                query("c", "closed_wallets c\(engine.byKey) LEFT JOIN wallets w"),
                { if $0.isNull(4) { take($0, hasRow: false) } }, afterPage: finishPage)
        }
        page = changed.map { ($0.key, $0.value) }
            .sorted { $0.wallet.lexicographicallyPrecedes($1.wallet) }
        _ = try finishPage()
    }
}
