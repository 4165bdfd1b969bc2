import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Finds the orders whose records disagree after a loss.
///
/// An order's records are on several shards, and the steps that write them follow each other closely.
/// So only orders with a change near the time of a loss are compared. Pending trades are left out,
/// since the cashier takes those to their end by itself.
struct LostOrders<Store: RepairStore> {
    private let cut: BooksCut
    private let store: Store
    private var orders: Set<String> = []
    /// The paid receipts and payments, and the refunds at providers, of those orders.
    private var changed: [String: Trade] = [:]
    /// By order: the payments that bought it, and the amounts of its refunds, as its log has them.
    private var payments: [String: [String]] = [:]
    private var refunds: [String: [Fen]] = [:]
    /// By shard: since when its log shows all that it has not lost; nil if it has lost nothing.
    private var knownMs: [UnixMs?] = []

    init(_ cut: BooksCut, _ store: Store) throws {
        (self.cut, self.store) = (cut, store)
        guard let sinceMs = cut.lostSinceMs else { return }
        let untilMs = cut.at.compactMap { $0.loss.period?.upperBound }.max() ?? sinceMs
        for shard in cut.at.indices.map({ ShardID($0) }) {
            let first = try store.sequence(of: shard, beforeMs: sinceMs - RepairEvidence.skewMs)
            var firstMs = first == 0 ? 0 : UnixMs.max
            try store.scanEntries(shard, after: first) { stored in
                firstMs = min(firstMs, stored.header.timeMs)
                take(stored, isNear: stored.header.timeMs <= untilMs + RepairEvidence.skewMs)
            }
            knownMs.append(cut.at[Int(shard)].loss.period.map { min($0.lowerBound, firstMs) })
        }
    }

    private mutating func take(_ stored: StoredEntry, isNear: Bool) {
        switch stored.entry {
        case .orderPaid(let paid):
            payments[paid.order.text, default: []].append(paid.payment.description)
            if isNear, Trade.namesFunds(paid.payment.description) { orders.insert(paid.order.text) }
        case .orderRefunded(let refund):
            refunds[refund.order.text, default: []].append(refund.amountFen)
        default:
            guard isNear, let record = stored.walletRecord,
                record.type == WalletRecordType.tradeChanged.rawValue,
                let trade = TradeChange(record)?.after, !trade.isOpen, !trade.order.isEmpty,
                trade.kind != .case, trade.kind != .claim
            else { return }
            orders.formUnion(trade.orders)
            if !trade.kind.isOfOrder { changed[trade.id] = trade }
        }
    }

    /// All findings, in the order of their orders.
    ///
    /// - Parameter purchases: those about `ORDER.PAY … WALLET`.
    /// - Parameter corrections: they show which credits have arrived without their debits.
    func all(with purchases: [LostOrder], _ corrections: [Correction]) throws -> [LostOrder] {
        var byOrder: [String: [Trade]] = [:]
        for trade in changed.values.sorted(by: { $0.id < $1.id }) {
            for order in trade.orders { byOrder[order, default: []].append(trade) }
        }
        var found = try orders.sorted().flatMap { try findings(of: $0, near: byOrder[$0] ?? []) }
        found += purchases
        var unbacked: [String: Fen] = [:]
        for one in corrections where one.reason == .unbackedCredit {
            unbacked[one.wallet.description] = one.lossFen
        }
        for index in found.indices where [.debit, .receipt].contains(found[index].kind) {
            found[index].coveredFen = min(found[index].fen, unbacked[found[index].payee] ?? 0)
            unbacked[found[index].payee]? -= found[index].coveredFen
        }
        // No order counts these credits, so nothing else would take them out of their escrows.
        for (wallet, fen) in unbacked.sorted(by: <)
        where fen > 0 && wallet.hasPrefix(OrderAccount.escrowPrefix) {
            let order = String(wallet.dropFirst(OrderAccount.escrowPrefix.count))
            found.append(
                LostOrder(order: order, payer: WalletName.loss.description, payee: wallet, fen: fen)
            )
        }
        return found.sorted { $0.order < $1.order }
    }

    private func findings(of order: String, near: [Trade]) throws -> [LostOrder] {
        guard let id = OrderID(text: order) else { return [] }
        let own = try trades(where: "order_id", order)
        let account = own.compactMap { OrderAccount($0) }.first
        let escrow = OrderAccount.escrow(of: order)
        var found = try account.flatMap { try lostSource(of: $0, near: near) }.map { [$0] } ?? []
        func add(_ trade: Trade, from payer: String, to payee: String, _ fen: Fen) {
            guard fen > 0 else { return }
            found.append(
                LostOrder(order: order, about: trade.id, payer: payer, payee: payee, fen: fen))
        }
        // Only a buyer's charge has been pending.
        for charge in own.compactMap({ OrderCharge($0) })
        where charge.state == .succeeded && charge.stored.version > 1
            && charge.id != account?.source
        {
            add(charge.stored, from: charge.payer, to: escrow, charge.fen)
        }
        let returned = own.compactMap { Repayment($0) }.filter { $0.plan.way == .surplus }
        var recorded = refunds[order] ?? []
        for trade in near {
            let provider = "external:" + trade.provider
            let mayBeLost =
                knownMs[Int(id.shard) % knownMs.count].map { trade.createdMs >= $0 } == true
            if let receipt = PaymentReceipt(trade), receipt.state == .paid {
                if let share = zip(receipt.orders, receipt.shares).first(where: { $0.0 == order })?
                    .1
                {
                    let isKnown =
                        share > 0
                        ? account?.source == receipt.id
                        : returned.contains { $0.plan.receipt == receipt.id }
                    let lostFen = try lostRefunds(of: receipt, near: id, own)
                    if lostFen > 0 {
                        found.append(
                            LostOrder(
                                kind: .refund, order: order, about: receipt.id, payer: provider,
                                payee: escrow, fen: lostFen))
                    }
                    if !isKnown { add(trade, from: provider, to: escrow, abs(share) - lostFen) }
                } else if mayBeLost, !receipt.wallet.isEmpty,
                    payments[order]?.contains(receipt.orderPayment) != true
                {
                    add(trade, from: provider, to: receipt.wallet, receipt.restFen)
                }
            } else if let payment = Payment(trade), payment.state == .paid, !payment.wallet.isEmpty,
                try trades(where: "id", payment.receipt).isEmpty
            {
                found.append(
                    LostOrder(
                        kind: .receipt, order: order, about: payment.id, payer: provider,
                        payee: payment.wallet, fen: payment.fen, provider: payment.provider,
                        transaction: payment.transaction))
            } else if trade.kind == .refund, trade.state == .succeeded, !trade.orderPayment.isEmpty,
                mayBeLost
            {
                if let place = recorded.firstIndex(of: trade.fen) {
                    recorded.remove(at: place)
                } else {
                    add(trade, from: trade.wallet, to: provider, trade.fen)
                }
            }
        }
        return found + lostShares(of: order, account, own)
    }

    /// What a receipt counts of refunds whose own trades were on this order's shard, and are gone.
    private func lostRefunds(of receipt: PaymentReceipt, near order: OrderID, _ own: [Trade]) throws
        -> Fen
    {
        guard !own.contains(where: { $0.kind == .repayment && $0.isOpen }) else { return 0 }
        var (lostFen, isOfOrder) = (receipt.refundedFen, false)
        for mark in receipt.refunds where mark.counts {
            let known = try trades(where: "id", mark.id).first
            lostFen -= known?.fen ?? mark.fen
            if known == nil, !mark.isReported {
                isOfOrder =
                    isOfOrder || receipt.orders.count == 1
                    || ShardID(mark.id.suffix(4), radix: 16) == order.shard
            }
        }
        return isOfOrder ? lostFen : 0
    }

    private func lostSource(of account: OrderAccount, near: [Trade]) throws -> LostOrder? {
        // A late payment, and that of an earlier order, reaches the account a step after the order.
        let arriving = payments[account.order]?.first(where: Trade.namesFunds)
        guard let source = account.isPaid ? account.source : arriving,
            try trades(where: "id", source).isEmpty
        else { return nil }
        var lost = LostOrder(
            kind: .debit, order: account.order, about: source, payer: account.fields.payer,
            payee: OrderAccount.escrow(of: account.order), fen: account.fen)
        guard Trade.kind(ofID: source) == .receipt else { return lost }
        let payment = near.first { $0.kind == .payment && $0.receipt == source }
        (lost.kind, lost.about) = (.receipt, payment?.id ?? source)
        lost.provider = payment?.provider ?? account.receiptSummary?.provider ?? lost.provider
        (lost.payer, lost.transaction) = (
            "external:" + lost.provider, payment?.transaction ?? account.fields.transaction
        )
        return lost
    }

    /// Compares what the refunds of a completed order have taken from each wallet with what they count.
    private func lostShares(of order: String, _ account: OrderAccount?, _ own: [Trade])
        -> [LostOrder]
    {
        let escrow = OrderAccount.escrow(of: order)
        // What a wallet has paid beyond the refunds that have ended, and what pending ones still take.
        var (paid, pending) = ([String: Fen](), [String: Fen]())
        var last: [String: String] = [:]
        for charge in own.compactMap({ OrderCharge($0) })
        where charge.state == .succeeded && charge.stored.version == 1 && charge.payee.isEmpty {
            paid[charge.payer, default: 0] += charge.fen
            if charge.createdMs >= own.first(where: { $0.id == last[charge.payer] })?.createdMs ?? 0
            {
                last[charge.payer] = charge.id
            }
        }
        for repayment in own.compactMap({ Repayment($0) }) {
            let shares: [(String, Fen)]
            if let account, let taken = account.refund(repayment.id) {
                // Releases up to 0.8.0 forgot the shares of a refund that failed.
                guard repayment.state != .failed || taken.fen > 0 else { return [] }
                shares =
                    repayment.plan.payer.isEmpty
                    ? [
                        (account.terms.payee, taken.payeeFen),
                        (account.terms.feeWallet, taken.feeFen),
                    ]
                    : [(repayment.plan.payer, taken.payeeFen + taken.feeFen)]
            } else if account?.isPaid != true || repayment.isOpen {
                // It may take its money from any wallet.
                return []
            } else {
                continue
            }
            for (wallet, fen) in shares {
                if repayment.isOpen {
                    pending[wallet, default: 0] += fen
                } else {
                    paid[wallet, default: 0] -= fen
                }
            }
        }
        return paid.sorted(by: <).compactMap { wallet, fen in
            let surplusFen = fen - pending[wallet, default: 0]
            guard fen < 0 || surplusFen > 0 else { return nil }
            return LostOrder(
                kind: fen < 0 ? .debit : .entry, order: order,
                about: fen < 0 ? "" : last[wallet] ?? "",
                payer: wallet, payee: escrow, fen: fen < 0 ? -fen : surplusFen)
        }
    }

    private func trades(where column: String, _ value: String) throws -> [Trade] {
        let query = RowQuery(
            Trade.table, where: [(column, .equal, .text(value))], order: "id", isDescending: false,
            limit: 16 * Trade.refundLimit)
        return try store.rows(query).compactMap { Trade(row: $0) }
    }
}
