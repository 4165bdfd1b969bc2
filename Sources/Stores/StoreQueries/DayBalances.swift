import EdgeLedger
import EdgeStores
import EdgeTypes
import StoreRetention
import Wallets

/// The balances of each kind of wallet before and after a period, and what has moved in between.
///
/// A balance is a sum of postings, so it includes held money. The sums begin at the last closing
/// before the period: O(wallets + the postings from there until the period's end + later closings).
package struct DayBalances: Sendable {
    package struct Group: Sendable {
        package var openingFen: Fen = 0
        package var receivedFen: Fen = 0
        package var paidFen: Fen = 0
        /// The net of each kind of posting.
        package var movements: [String: Fen] = [:]
        /// Only of a wallet that is shown by itself: the net of each memo, which names the trade.
        package var byMemo: [String: Fen] = [:]

        package var closingFen: Fen { openingFen &+ receivedFen &- paidFen }
    }

    /// By the kind of the wallets, such as `user`, or by the name of one that is shown by itself.
    package private(set) var groups: [String: Group] = [:]

    /// Call it inside a snapshot, for a period that has not been exported.
    ///
    /// - Parameter named: the wallets that are shown by themselves.
    package init(_ period: Range<UnixMs>, named: Set<String>, in history: StoreHistory) throws {
        let engine = history.engine
        var groups: [String: Group] = [:]
        func key(_ wallet: UnsafeRawBufferPointer) -> String {
            let name = String(decoding: wallet, as: UTF8.self)
            return named.contains(name) ? name : String(name.prefix { $0 != ":" && $0 != "@" })
        }
        func open(_ wallet: UnsafeRawBufferPointer, _ fen: Fen) {
            groups[key(wallet), default: Group()].openingFen &+= fen
        }
        let closing = try Closing.verified(atOrBeforeMs: period.lowerBound, engine)
        if let closing {
            try engine.read(PagedQuery(Closing.wallets), { open($0.bytes(0), $0.integer(1)) })
            try Closing.readChanges(in: closing.beforeMs..<UnixMs.max, engine) { open($0, 0 &- $1) }
        }
        try PostingScan(engine: engine, fromMs: closing?.beforeMs ?? 0, beforeMs: period.lowerBound)
            .run(posting: { _, wallet, fen in open(wallet, fen) }, unbalanced: { _ in })
        var postings = PagedQuery(
            select: "SELECT transfer, wallet, fen, kind, coalesce(memo, '') FROM postings"
                + engine.using(index: HistoryIndexes.postingsByTransfer),
            key: [("transfer", true), ("wallet", true)],
            from: ("transfer >= ?", [.text(TransferID.bound(atMs: period.lowerBound))]))
        postings.condition = ("transfer < ?", [.text(TransferID.bound(atMs: period.upperBound))])
        try engine.read(
            postings,
            { row in
                let name = key(row.bytes(1))
                groups[name, default: Group()].add(
                    row.integer(2), kind: row.text(3),
                    memo: named.contains(name) ? row.text(4) : nil)
            })
        self.groups = groups
    }
}

extension DayBalances.Group {
    fileprivate mutating func add(_ fen: Fen, kind: String, memo: String?) {
        if fen > 0 { receivedFen &+= fen } else { paidFen &-= fen }
        movements[kind, default: 0] &+= fen
        if let memo { byMemo[memo, default: 0] &+= fen }
    }
}
