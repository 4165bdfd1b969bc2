import DownpourClient
import Hummingbird

/// What has come into and gone out of a user's wallets, from the edge's books, with the shop's orders.
struct Statements: Sendable {
    private enum Wallet: String, CaseIterable { case own, sales }

    private struct Gift: Encodable {
        let id: String
        /// Nil if the catalogue no longer has it.
        let name: String?
        let count: Int64
    }

    private struct Line: Encodable {
        let kind: String
        /// Negative if the wallet paid.
        let amount: Int64
        let at: Int64
        let order: Int64?
        let title: String?
        /// What the platform kept of a sale, beside `amount`.
        let commission: Int64?
        let gift: Gift?

        init(_ entry: StatementEntry, _ sold: Order?, giftNames: [String: String]) {
            (kind, amount, at) = (entry.kind, entry.fen, entry.timeMs)
            (order, title) = (sold?.id, sold?.title)
            commission = kind == "order_release" ? sold?.commissionFen(beside: entry.fen) : nil
            gift = entry.gift.map { Gift(id: $0.id, name: giftNames[$0.id], count: $0.count) }
        }
    }

    private struct Lines: Encodable {
        let items: [Line]
        let next: String?
    }

    let platform: Platform

    func register(in registry: inout Registry) { registry.routes.get("/v1/me/statement", list) }

    private func list(_ call: Call) async throws -> Response {
        let user = try await call.userEvenIfBanned()
        let isSales = try call.query("wallet").optional?.choice(Wallet.self) == .sales
        let cursor = try call.query("cursor").optional?.text(1...128)
        let count = Int(try call.query("limit").optional?.integer(1...100) ?? 20)
        let wallet = isSales ? Deposits.wallet(ofSeller: user.id) : user.wallet
        let (entries, next) = try await entries(of: wallet, cursor: cursor, count: count)
        let memos = entries.compactMap(\.memo)
        // A transfer's memo is any text, so it could name another user's order.
        let orders = try await platform.database.readLatest {
            memos.isEmpty ? [:] : try Order.all(edgeOrders: memos, in: $0)
        }.filter { $0.value.buyer == user.id || $0.value.seller == user.id }
        let gifts =
            entries.contains { $0.gift != nil } ? try await platform.edge.call(.giftList()) : []
        let names = Dictionary(gifts.map { ($0.id, $0.name) }) { $1 }
        let lines = entries.map { Line($0, $0.memo.flatMap { orders[$0] }, giftNames: names) }
        return try .json(Lines(items: lines, next: next))
    }

    /// Reads `count` postings, and one more if the page would otherwise end inside an entry.
    private func entries(of wallet: String, cursor: String?, count: Int) async throws
        -> ([StatementEntry], next: String?)
    {
        let page: Page<Posting>
        do {
            page = try await platform.edge.call(
                .walletHistory(wallet, cursor: cursor, count: count))
        } catch {
            guard cursor != nil, error.code == .badArgument || error.code == .syntax else {
                throw error
            }
            throw Problem.invalid("cursor", "must be the `next` of an earlier page")
        }
        if let last = page.items.last, let next = page.next, StatementEntry.mayContinue(after: last)
        {
            let rest = try await platform.edge.call(.walletHistory(wallet, cursor: next, count: 1))
            if let older = rest.items.first, StatementEntry.areOneGift(last, older) {
                return (StatementEntry.entries(of: page.items + [older]), rest.next)
            }
        }
        return (StatementEntry.entries(of: page.items), page.next)
    }
}

extension Order {
    /// The commission on the sum of which the seller got `netFen`. Refunds before the completion
    /// have lowered that sum. Nil if there were refunds both before and after it.
    fileprivate func commissionFen(beside netFen: Int64) -> Int64? {
        [deposit, deposit - refunded - max(refunding, refundRejected)]
            .first { commission.sellerShare(of: $0) == netFen }.map(commission.fee)
    }
}
