import Cashier
import EdgeTypes
import Wallets

/// A shop that prices orders, alone and in pairs. One payment at the provider races for them with a
/// charge, a cancellation or their expiry. Then refunds, also the provider's own, race with the completion.
///
/// It works out from the replies alone where the money must be, for `WalletOracle`, and it waits
/// until each order's escrow is empty.
final class SimulatedShop {
    private struct Order {
        let id: String
        let fen: Fen

        var escrow: String { OrderAccount.escrow(of: id) }
    }

    static let (sku, briefSKU) = ("priced-sku", "priced-brief")
    private static let briefSeconds: UInt64 = 8
    private static let buyer = "shopper"
    static let (wallet, payee, fees) = (
        "user:shopper", "merchant:priced", "platform:priced"
    )
    private static let (priceFen, feePoints): (Fen, Fen) = (200, 700)
    private static let external = SimulatedProvider.external

    private unowned let clients: WalletWorkload
    private unowned let provider: SimulatedProvider
    private var driver: DomainDriver { clients.driver }
    let refunds: SimulatedRefunds
    private var repaidSurpluses: Set<String> = []

    init(_ clients: WalletWorkload, _ provider: SimulatedProvider) {
        (self.clients, self.provider) = (clients, provider)
        refunds = SimulatedRefunds(clients, provider, buyerWallet: Self.wallet)
        clients.wallets += [
            Self.wallet, Self.payee, Self.fees, Trade.clearingWallet, Trade.writeOffWallet,
            Trade.byHandWallet,
        ]
        let terms = ["UNITS", "100", "PRICE", "\(Self.priceFen)", "LIMIT", "100", "SLICES", "1"]
        clients.later(ms: 400) { [unowned self] in
            clients.insist(["STOCK.CREATE", Self.sku, "HOLD", "3600"] + terms) { [unowned self] _ in
                sell()
            }
            clients.insist(["STOCK.CREATE", Self.briefSKU, "HOLD", "\(Self.briefSeconds)"] + terms)
            { [unowned self] _ in
                order(Self.briefSKU) { [unowned self] in payAtExpiry($0) }
            }
        }
    }

    private func sell() {
        guard driver.isBusy else { return }
        clients.topUp(Self.wallet)
        order(Self.sku) { [unowned self] first in
            guard driver.below(3) != 0 else { return pay([first]) }
            order(Self.sku) { [unowned self] second in pay([first, second]) }
        }
        clients.later(ms: 2_000 + driver.below(4_000)) { [unowned self] in sell() }
    }

    private func order(_ sku: String, then: @escaping (Order) -> Void) {
        let serial = clients.nextSerial()
        clients.insist(["STOCK.RESERVE", sku, Self.buyer, "1", "priced-\(serial)"]) {
            [unowned self] reply in
            guard let id = reply[1].text else { return clients.fail("no order: \(reply)") }
            let (shipping, discount) = (Fen(driver.below(40)), Fen(driver.below(40)))
            let order = Order(id: id, fen: Self.priceFen + shipping - discount)
            clients.wallets.append(order.escrow)
            let words = [
                "order.price", id, "to", Self.payee, "shipping", "\(shipping)", "discount",
                "\(discount)", "fee", Self.fees, "\(Self.feePoints)", "reference", "shop-\(serial)",
            ]
            clients.insist(words, finalErrors: sku == Self.briefSKU ? [.mismatch] : []) {
                [unowned self] in
                guard $0 != .null else { return }
                bypass(["ORDER.PAY", id, "plain", "WALLET", Self.payee], .mismatch)
                then(order)
            }
        }
    }

    /// Sometimes sends a command of the pools that ignores the cashier's books, and must be rejected.
    private func bypass(_ words: [String], _ rejection: ErrorCode) {
        guard driver.below(2) == 0 else { return }
        clients.insist(words, finalErrors: [rejection]) { [unowned self] in
            if $0 != .null { clients.fail("\(words[0]) has bypassed the cashier: \($0)") }
        }
    }

    // MARK: Paying

    private func checkout(_ orders: [Order]) -> [String] {
        [
            "payment.create", SimulatedProvider.name, "orders-\(clients.nextSerial())",
            "\(orders.reduce(0) { $0 + $1.fen })", "orders",
            orders.map(\.id).joined(separator: ","),
        ]
    }

    private func pay(_ orders: [Order]) {
        clients.insist(checkout(orders)) { [unowned self] reply in
            let payment = reply["id"].text ?? ""
            if orders.count > 1, driver.below(2) == 0 {
                return pay(payment, for: orders) { [unowned self] in
                    refundInConsole(cart: orders, "t" + payment)
                }
            }
            let done = after(3) { [unowned self] in
                for order in orders { afterSale(order, isAlone: orders.count == 1) }
            }
            clients.later(ms: driver.below(60)) { [unowned self] in
                pay(payment, for: orders, then: done)
            }
            clients.later(ms: driver.below(120)) { [unowned self] in
                driver.below(3) == 0 ? done() : charge(orders[0], then: done)
            }
            clients.later(ms: driver.below(120)) { [unowned self] in
                guard driver.below(3) == 0 else { return done() }
                clients.insist(["ORDER.CANCEL", clients.pick(orders).id]) { _ in done() }
            }
        }
    }

    /// The payer pays shortly before or after the order's end, unless the payment is closed by then.
    private func payAtExpiry(_ order: Order) {
        clients.insist(checkout([order]), finalErrors: [.mismatch]) { [unowned self] reply in
            guard let payment = reply["id"].text, reply["state"] == .text("pending") else { return }
            clients.later(ms: (Self.briefSeconds - 3) * 1_000 + driver.below(7_000)) {
                [unowned self] in
                pay(payment, for: [order]) { [unowned self] in afterSale(order, isAlone: true) }
            }
        }
    }

    /// During a pause the money may go into suspense, from where staff give it to the buyer.
    ///
    /// - Parameter then: is called once the payment has ended.
    private func pay(_ payment: String, for orders: [Order], then: @escaping () -> Void) {
        guard provider.state(of: payment) == .pending else {
            return clients.follow(payment) { _ in then() }
        }
        let line = provider.move(.payment, payment, orders.reduce(0) { $0 + $1.fen })
        clients.notify(line, order: orders.count == 1 ? orders[0].id : "")
        clients.follow(payment) { [unowned self] ended in
            guard let receipt = ended["receipt"].text else {

                return clients.fail("payment \(payment) was paid, and has ended without a receipt")
            }
            clients.insist(["payment.info", receipt]) { [unowned self] in
                if $0["state"] == .text("suspense") {
                    clients.moved(line.fen, from: Self.external, to: Self.wallet)
                    clients.insist(["payment.settle", payment, Self.wallet])
                } else {
                    for order in orders {
                        clients.moved(order.fen, from: Self.external, to: order.escrow)
                    }
                }
                then()
            }
        }
    }

    private func charge(_ order: Order, then: @escaping () -> Void) {
        clients.repeating(
            ["order.charge", order.id, "charge"], until: { $0[0] != .text("insufficient") }
        ) { [unowned self] reply in
            if reply[0] == .text("paid") {
                clients.moved(order.fen, from: Self.wallet, to: order.escrow)
            }
            then()
        }
    }

    // MARK: Refunding and completing

    private func afterSale(_ order: Order, isAlone: Bool, refundedFen: Fen = 0) {
        clients.repeating(["order.details", order.id], until: { $0["state"] != .text("paying") }) {
            [unowned self] details in
            guard ["paid", "completed"].contains(details["state"].text) else { return drain(order) }
            bypass(["ORDER.REFUND", order.id, "recorded", "1"], .badArgument)
            var reportedFen = refundedFen
            let done = after(4) { [unowned self] in release(order, reportedFen: reportedFen) }
            if isAlone, details["way"] == .text("cashier"), let payment = details["payment"].text {
                let line = provider.refund(order.fen / 5, of: payment, as: "staff-" + order.id)
                reportedFen += line.fen
                clients.moved(line.fen, from: order.escrow, to: Self.external)
                // Beside a rejected refund it is a case, until staff say that it is another refund.
                clients.insist(line.bookingWords, mayGiveUp: true)
                clients.repeating(line.bookingWords, until: { $0["outcome"] != .text("case") }) {
                    [unowned self] in
                    clients.follow($0["id"].text ?? "") { _ in done() }
                }
            } else {
                done()
            }
            // Two refunds of the same amount are still two.
            for part: Fen in [4, clients.pick([3, 4])] {
                clients.later(ms: driver.below(clients.pick([80, 80, 3_000]))) { [unowned self] in
                    refunds.grant(
                        order.fen / part, of: order.id, payment: details["payment"].text ?? "",
                        then: done)
                }
            }
            clients.later(ms: driver.below(80)) { [unowned self] in
                clients.repeating(["order.complete", order.id]) { _ in done() }
            }
        }
    }

    /// The money of a refund that has failed is in escrow again, so the order is completed once more.
    ///
    /// - Parameter reportedFen: what staff have refunded in the provider's console.
    private func release(_ order: Order, reportedFen: Fen) {
        // The details come from several shards, so only two equal replies are consistent.
        var last = Value.null
        func isSettled(_ details: Value) -> Bool {
            exchange(&last, with: details) == details && details["case"] == .null
                && details["refunding"].number == 0 && details["waiting"].number == 0
        }
        clients.repeating(["order.complete", order.id], until: isSettled) {
            [unowned self] details in
            let fen = ["refunded", "recorded", "waived"].reduce(order.fen) {
                $0 - (details[$1].number ?? 0)
            }
            let feeFen = fen * Self.feePoints / 10_000
            guard fen == details["refundable"].number, fen <= order.fen - reportedFen,
                details["fee"].number == feeFen
            else {
                return clients.fail("order \(order.id) should have \(fen) fen left: \(details)")
            }
            refunds.record(details)
            clients.moved(fen - feeFen, from: order.escrow, to: Self.payee)
            clients.moved(feeFen, from: order.escrow, to: Self.fees)
            drain(order)
        }
    }

    /// Waits until the payments that have bought nothing have gone back.
    private func drain(_ order: Order) {
        clients.repeating(["ORDER.INFO", order.id], until: { $0["due"] == .array([]) }) {
            [unowned self] _ in
            clients.repeating(["wallet.info", order.escrow]) { [unowned self] info in
                guard info["balance"].number != 0 || info["held"].number != 0 else { return }
                clients.later(ms: 1_000) { [unowned self] in drain(order) }
            }
        }
    }

    /// Returns a function whose last of `count` calls runs `then`.
    private func after(_ count: Int, then: @escaping () -> Void) -> () -> Void {
        var left = count
        return {
            left -= 1
            if left == 0 { then() }
        }
    }

    // MARK: Cases

    /// The refund of a whole cart must book itself, and that of a part must hold the cart's orders.
    private func refundInConsole(cart: [Order], _ payment: String) {
        let isWhole = driver.below(3) == 0
        let parts = cart.map { isWhole ? $0.fen : Fen(1 + driver.below(30)) }
        let line = provider.refund(parts.reduce(0, +), of: payment, as: "staff-" + cart[0].id)
        clients.notify(line)
        if !provider.hasBillsToCome || driver.below(3) != 0 { clients.insist(line.bookingWords) }
        if isWhole {
            for order in cart {
                clients.moved(order.fen, from: order.escrow, to: Self.external)
                clients.repeating(
                    ["order.details", order.id], until: { $0["state"] == .text("refunded") }
                ) { [unowned self] _ in drain(order) }
            }
            return
        }
        let held = clients.pick(cart).id
        clients.repeating(["order.details", held], until: { $0["problem"] == .text("unassigned") })
        { [unowned self] details in
            clients.insist(["order.complete", held], finalErrors: [.frozen]) { [unowned self] in
                if $0 != .null { clients.fail("order \(held) was completed during its case") }
                assign(parts, to: cart, case: details["case"].text ?? "")
            }
        }
    }

    /// One person names the orders, while another may write the refund off.
    private func assign(_ parts: [Fen], to cart: [Order], case id: String) {
        let names = zip(cart, parts).map { "\($0.id):\($1)" }.joined(separator: ",")
        decide(id, ["orders", names], mayBeDismissed: true) { [unowned self] isBooked in
            for (order, fen) in zip(cart, parts) {
                clients.moved(
                    fen, from: isBooked ? order.escrow : Trade.writeOffWallet, to: Self.external)
                afterSale(order, isAlone: false, refundedFen: isBooked ? fen : 0)
            }
        }
    }

    /// Gives back a payment that has bought nothing, and whose refund the provider has rejected.
    func repay(surplus item: Value) {
        let (id, order, fen) = (
            item["id"].text ?? "", item["orders"].text ?? "", item["fen"].number ?? 0
        )
        guard repaidSurpluses.insert(id).inserted else { return }
        let (options, payee) = clients.pick([
            (["wallet", Self.wallet], Self.wallet),
            (["transaction", "bank-" + id], Trade.byHandWallet),
        ])
        decide(id, options, mayBeDismissed: false) { [unowned self] isBooked in
            if isBooked { clients.moved(fen, from: OrderAccount.escrow(of: order), to: payee) }
        }
    }

    /// Books a case. `then` gets false if a dismissal has come first.
    private func decide(
        _ id: String, _ options: [String], mayBeDismissed: Bool, then: @escaping (Bool) -> Void
    ) {
        if mayBeDismissed, driver.below(2) == 0 {
            driver.call(["payment.decide", id, "dismiss", "ours"]) { _ in }
        }
        let words = ["payment.decide", id, "book", "checked"] + options
        clients.insist(words, finalErrors: [.frozen, .insufficient, .mismatch]) {
            [unowned self] _ in
            clients.insist(["payment.info", id]) { [unowned self] in
                guard ["open", "pending"].contains($0["state"].text) else {
                    return then($0["state"] == .text("closed"))
                }
                clients.later(ms: 700) { [unowned self] in
                    decide(id, options, mayBeDismissed: false, then: then)
                }
            }
        }
    }
}
