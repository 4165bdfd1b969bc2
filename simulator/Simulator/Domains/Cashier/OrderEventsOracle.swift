import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeTypes
import Wallets

/// The amount in each event of an order is one that the postings have moved.
///
/// It holds once all work has ended. It leaves out orders from before `OrderID.hasOwnBooks`, whose
/// entries have the SKU's price.
struct OrderEventsOracle {
    private let store: StoredWallets
    private let lost: LossLedger
    /// The `fen` of each order's events, unless it is 0.
    private var amounts: [String: [EventType: [Fen]]] = [:]

    init(_ history: NodeHistory, _ store: StoredWallets, lost: LossLedger, defect: WalletDefect?) {
        (self.store, self.lost) = (store, lost)
        let maker = EventMaker(nil)
        // No amount that is compared comes from the facts.
        let facts = OrderFacts(sku: "sku", user: "user", quantity: 1, refundedFen: 0, cart: nil)
        for (header, journaled) in history.entries {
            var entry = journaled
            if defect == .scaledRefunds, case .orderRefunded(var refund) = entry {
                refund.amountFen /= 2
                entry = .orderRefunded(refund)
            }
            if case .record(let record) = entry {
                if let event = (try? Projection.output(of: record, header))?.event {
                    add(event.type, event.subject.description, event.data)
                }
            } else if case (let type, .order)? = EventMaker.outline(of: entry),
                let event = maker.event(of: entry, header, order: facts)
            {
                add(type, event.subject.description, event.data)
            }
        }
    }

    private mutating func add(_ type: EventType, _ subject: String, _ json: String) {
        let words = json.split { #"{}":,"#.contains($0) }
        guard let fen = words.drop(while: { $0 != "fen" }).dropFirst().first.flatMap({ Fen($0) }),
            fen != 0
        else { return }
        amounts[subject, default: [:]][type, default: []].append(fen)
    }

    /// What does not hold for the orders of these SKUs, or nil.
    func problem(ofSKUs skus: [String]) -> String? {
        store.fold.orders.lazy.filter { order in
            order.order.hasOwnBooks && skus.contains { store.fold.name(order.pool).hasPrefix($0) }
        }.filter { !isLostPurchase($0) }.compactMap { problem(of: $0.order.text) }.first
    }

    /// A loss may have taken a purchase's postings from its buyer's shard. Staff then get a case.
    private func isLostPurchase(_ order: EdgeLedger.OrderRecord) -> Bool {
        store.fold.name(order.pool).hasPrefix(WalletWorkload.skuPrefix)
            && WalletSubject.order(order.order.text).isDamaged(by: lost)
            && store.trades.contains {
                $0.text("kind") == "case" && $0.text("order_id") == order.order.text
            }
    }

    private func problem(of order: String) -> String? {
        let (escrow, events) = (OrderAccount.escrow(of: order), amounts[order] ?? [:])
        let payments =
            store.credits("order").filter { $0.memo == order }
            + store.credits("payment").filter { $0.wallet == escrow }
        let refunds =
            store.credits("refund").filter { $0.memo == order && $0.wallet != Trade.writeOffWallet }
            + store.credits("provider_refund").filter { $0.peer == escrow }
        let (paid, returned) = (payments.map(\.fen), refunds.map(\.fen))
        let shares = store.credits("refund_share").filter {
            $0.memo == order && $0.wallet != escrow
        }
        .map(\.fen)
        func mismatch(_ type: EventType) -> String {
            "order \(order) has events \(type.rawValue) of \(events[type] ?? []) fen, but its buyer "
                + "has paid \(paid) and got \(returned) back"
        }
        guard let surplus = Self.rest(of: paid, without: events[.orderPaid]) else {
            return mismatch(.orderPaid)
        }
        // A payment that has bought nothing goes back whole.
        guard Self.rest(of: returned, without: events[.orderRefunded], shares) == surplus else {
            return mismatch(.orderRefunded)
        }
        if Self.rest(of: returned, without: events[.orderRepaid], shares) == nil {
            return mismatch(.orderRepaid)
        }
        // A completion releases what refunds have left. A dismissal of 0.8.0 may release more later.
        let released = (store.credits("order_release") + store.credits("order_fee"))
            .filter { $0.peer == escrow }
        let firstFen = released.filter { $0.timeMs == released.map(\.timeMs).min() }.reduce(0) {
            $0 + $1.fen
        }
        guard events[.orderCompleted, default: []] == [firstFen].filter({ $0 != 0 }) else {
            return mismatch(.orderCompleted)
        }
        // All payments of an order have one amount. One in suspense has no posting of the order.
        guard let fen = paid.first else { return nil }
        return [EventType.orderFunded, .refundDue, .refundSettled].first {
            events[$0, default: []].contains { $0 != fen }
        }.map(mismatch)
    }

    /// The amounts that are left, in ascending order; nil unless each of `some` is among them.
    ///
    /// - Parameter shares: an amount may be there in two parts, of which one is a fee's share.
    private static func rest(of all: [Fen], without some: [Fen]?, _ shares: [Fen] = []) -> [Fen]? {
        var rest = all.sorted()
        for fen in some ?? [] {
            if let index = rest.firstIndex(of: fen) {
                rest.remove(at: index)
                continue
            }
            let ways = shares.compactMap { Self.rest(of: rest, without: [$0, fen - $0]) }
            guard let left = ways.first else { return nil }
            rest = left
        }
        return rest
    }
}
