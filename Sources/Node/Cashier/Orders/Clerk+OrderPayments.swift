import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

enum ChargeOutcome: String { case paid, insufficient, returned }

/// Pays priced orders, with a provider's money or from the buyer's wallet.
extension Clerk {
    /// Reads the orders of a pending receipt. The shard of a single one takes the payment in that step.
    func views(paidBy receipt: PaymentReceipt) throws -> [OrderView] {
        guard receipt.orders.count == 1 else { return try views(of: receipt.orders) }
        let found = try view(
            of: receipt.orders[0],
            after: .pay(source: Text64(receipt.id), receipt.fen, record: receipt.bytes))
        return found.map { [$0] } ?? []
    }

    /// The reason why an amount cannot pay the orders `wanted`, of which these were found.
    func problem(paying fen: Fen, for wanted: [String], _ found: [OrderView]) throws -> Rejection? {
        if let text = wanted.dropFirst(found.count).first {
            return Cashier.order(text) == nil
                ? Rejection(.noOrder, "an order id has 13 letters and digits")
                : .missing(order: text)
        }
        var first = found[0]
        do {
            try decide(&first) {
                try OrderRules.check(reported: fen, for: [$0] + found.dropFirst())
            }
        } catch let problem as Rejection where problem.isFinal {
            return problem
        }
        return nil
    }

    /// Gives a pending receipt's money to the escrows of the priced orders that it fits.
    func apply(_ pending: PaymentReceipt, to views: [OrderView]) throws -> Received {
        var receipt = pending
        if !views.allSatisfy({ $0.account?.source == pending.id }) {
            if let ended = views.map(\.order).first(where: {
                !$0.isReserved && $0.payment != pending.id
            }),
                try !mayRefundUnasked(pending)
            {
                let reason =
                    "order \(ended.id.text) is \(ended.state.word); after a restore or a loss, check whether it was delivered"
                receipt = try change(receipt) {
                    if !$0.isSplitting { $0.suspend(reason, forGood: true) }
                }
            }
            receipt = try change(receipt) { $0.beginSplit() }
        }
        if receipt.state == .pending {
            // Another report may have replaced it while it was in suspense.
            guard receipt.agrees(with: pending) else {
                throw Rejection(.tryAgain, "receipt \(pending.id) has just changed; try again")
            }
            receipt = try split(receipt, among: views)
        }
        return Received(
            receipt: receipt, answer: .outcome(receipt.hasBought ? .paid : .refund),
            payment: views[0].payment)
    }

    /// An order's shard decides whether a share buys the order. A share that does not gets a
    /// repayment, which is written before the receipt ends and waits for that.
    private func split(_ receipt: PaymentReceipt, among views: [OrderView]) throws -> PaymentReceipt
    {
        precondition(views.reduce(0) { $0 + $1.costFen } == receipt.fen, "the amounts differ")
        let unbought = " was paid already, or can no longer be paid"
        var (shares, returns) = ([Fen](), [Repayment]())
        for view in views {
            guard let account = view.account else { preconditionFailure("an order has no account") }
            let hasBought = try buy(view, with: receipt)
            shares.append(hasBought ? account.fen : -account.fen)
            if hasBought { continue }
            guard cashier.providers.contains(receipt.provider) || views.count > 1 else {
                // The cashier cannot send this money back.
                return try change(receipt) {
                    $0.suspend("order " + account.order + unbought, forGood: true)
                }
            }
            returns.append(
                try once {
                    let id = cashier.id(.repayment, of: account.order, "surplus", receipt.id)
                    return try add(OrderRules.surplus(of: receipt, for: account, as: id))
                })
        }
        let names = returns.filter { $0.fen > 0 }.map { "order \($0.order)" }.joined(
            separator: ", ")
        func end(_ known: PaymentReceipt) throws -> PaymentReceipt {
            try change(known) {
                if $0.agrees(with: receipt) {
                    $0.split(into: shares, reason: names.isEmpty ? "" : names + unbought)
                }
            }
        }
        var ended = try end(receipt)
        // A run that has read an order just before its price has suspended the money that bought it.
        if ended.isReplaceable, ended.agrees(with: receipt) {
            ended = try end(change(ended) { $0.replace(by: receipt) })
        }
        for repayment in returns { try repay(repayment) }
        return ended
    }

    /// True if a receipt or a charge has bought the order, now or before.
    private func buy(_ known: OrderView, with source: some TradeRecord) throws -> Bool {
        try once {
            var view = known
            let funds = OrderRules.Funds(id: source.id, fen: known.costFen, record: source.trade)
            let order = view.order.id
            if view.order.isReserved, Cashier.takesSteps(order) {
                let step = OrderStep.pay(source: Text64(source.id), funds.fen, record: source.bytes)
                view = try self.view(of: order.text, after: step).existing(order.text)
            }
            while true {
                switch try decide({ try OrderRules.pay(with: funds, view, nowMs: cashier.nowMs) }) {
                case .bought: return true
                case .surplus: return false
                case .record(let fen):
                    guard try pay(order, fen: fen, with: source.id) else { return false }
                    view.know(payment: source.id)
                case .fund: view = try fund(view, with: funds)
                }
            }
        }
    }

    /// Enters the payment that has bought an order in its account, unless that has one.
    func fund(_ view: OrderView, with funds: OrderRules.Funds) throws -> OrderView {
        try changeAccount(in: view) {
            let paying = try OrderRules.pay(with: funds, $0, nowMs: cashier.nowMs)
            return if case .fund(let account) = paying { account } else { nil }
        }
    }

    // MARK: From a wallet

    /// `ORDER.CHARGE`.
    func charge(_ order: String, request: String, region: HomeRegion?, actor: String) throws
        -> ChargeOutcome
    {
        let view = try find(order: order)
        let dueFen = try decide { try OrderRules.charge(view) }
        let buyer = String(
            decoding: WalletName.text(user: view.order.user.utf8, in: region), as: UTF8.self)
        guard WalletName(buyer) != nil else {
            throw Rejection(.badArgument, WalletName.regionalRule)
        }
        let text = view.order.id.text
        var new = OrderCharge(
            id: cashier.id(.charge, ["charge", text, request], payer: buyer), fen: dueFen ?? 0)
        (new.order, new.payer, new.actor) = (text, buyer, actor)
        let charge: OrderCharge?
        do {
            charge = try dueFen != nil ? add(new) : load(OrderCharge.self, new.id)
        } catch let rejection as Rejection where rejection.code == .insufficient {
            return .insufficient
        }
        guard let charge, charge.isOpen else {
            let hasPaid = charge?.state == .succeeded
            // A copy of the request may have paid since the order was read.
            let latest = hasPaid && view.funded == nil ? try find(order: order) : view
            try decide { try OrderRules.check(charge: new.id, hasPaid: hasPaid, latest) }
            return hasPaid ? .paid : .returned
        }
        do {
            return try apply(charge, to: view).state == .failed ? .returned : .paid
        } catch let rejection as Rejection {
            // The money has left the wallet, whatever the error says.
            throw Rejection(.unknown, rejection.text)
        }
    }

    func resume(_ charge: OrderCharge) throws -> OrderCharge {
        guard let view = try view(of: charge.order), view.account?.fen == charge.fen else {
            // A loss has taken the order or its price, so the buyer gets the money back.
            return try change(charge) { $0.end(as: .failed) }
        }
        return try apply(charge, to: view)
    }

    /// Pays the order with a pending charge's money, or gives that back.
    private func apply(_ charge: OrderCharge, to view: OrderView) throws -> OrderCharge {
        precondition(charge.order == view.order.id.text, "the charge is for another order")
        let hasBought = try charge.fen == view.costFen && buy(view, with: charge)
        if !hasBought, let account = view.account {
            // The order lists the payment as due until this is recorded.
            try tell(
                order: charge.order, ofRefund: charge.id, fen: account.enteredFen,
                payment: charge.id)
        }
        return try change(charge) { $0.end(as: hasBought ? .succeeded : .failed) }
    }
}
