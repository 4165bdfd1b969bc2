import Cashier
import Coordinator
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Wallets

@testable import CoreTestSupport

/// From a move to the command that a client sends, and from the reply to the model's word.
extension OrderWorld {
    private static let fee = "FEE platform:fees \(OrderTerms.feePoints)"

    /// Nil for a move that is no command.
    func command(for move: OrderMove) -> String? {
        switch move {
        case .price(let hasReference):
            "ORDER.PRICE \(order) TO merchant:1 SHIPPING \(OrderTerms.shippingFen) "
                + "DISCOUNT \(OrderTerms.discountFen) \(Self.fee)"
                + (hasReference ? " REFERENCE shop-1" : "")
        case .payOutside: "ORDER.PAY \(order) bank-1"
        case .payFromWallet(let hasFee):
            "ORDER.PAY \(order) wallet-\(hasFee) WALLET merchant:1 \(hasFee ? Self.fee : "")"
        case .charge(let id): "ORDER.CHARGE \(order) \(id)"
        case .payCart: "CART.PAY \(cart) bank-2"
        case .open(let id, true): "PAYMENT.CREATE wx \(id) \(OrderTerms.pricedFen) ORDER \(order)"
        case .open(let id, false):
            "PAYMENT.CREATE wx \(id) \(OrderTerms.listedFen) ORDER \(order) TO merchant:1"
        case .cancel: "ORDER.CANCEL \(order)"
        case .cancelCart: "CART.CANCEL \(cart)"
        case .extend: "ORDER.EXTEND \(order) 1 longer"
        case .extendCart: "ORDER.EXTEND \(cart) 1 longer"
        case .replaceCart: "CART.RESERVE 1 other sku=1 REPLACES \(cart)"
        case .refundCart: "REFUND.CREATE \(cart) whole"
        case .complete: "ORDER.COMPLETE \(order)"
        case .details: "ORDER.DETAILS \(order)"
        case .refund(let refund): "REFUND.CREATE \(order) \(Self.words(refund))"
        case .record(let refund): "ORDER.REFUND \(order) \(Self.words(refund))"
        case .refundReceipt(let fen): "PAYMENT.REFUND \(payments["a"] ?? "") whole \(fen)"
        case .decide(let decision): "PAYMENT.DECIDE \(rejectedCase) \(Self.words(decision))"
        case .callback, .reportCart, .providerRefund, .expire: nil
        }
    }

    private static func words(_ refund: OrderMove.Refund) -> String {
        "\(refund.id) \(refund.fen.map { "\($0)" } ?? "") RESTOCK \(refund.restock)"
    }

    private static func words(_ decision: OrderMove.Decision) -> String {
        switch decision {
        case .retry: "retry again"
        case .toWallet: "book credited WALLET user:1"
        case .byHand: "book sent TRANSACTION bank-3"
        case .dismiss: "dismiss waived"
        }
    }

    private var rejectedCase: String {
        let cases = store.trades.values.filter { $0.problem == .rejected }
        return cases.min { $0.createdMs < $1.createdMs }?.id ?? ""
    }

    /// - Parameter isRetry: true if the provider must not reject the move's refund once more.
    func begin(_ move: OrderMove, on host: ExplorerHost, isRetry: Bool = false) throws {
        switch move {
        case .callback(let id):
            let report = provider.pay(payments[id] ?? "")
            host.begin { $0.run($0.cashier.notified(report), then: $1) }
        case .reportCart(let isExact):
            let fen = cartFen + (isExact ? 0 : 1)
            let report = provider.take(fen, as: "cart-\(isExact)", for: cart)
            host.begin { $0.run($0.cashier.callback(report), then: $1) }
        case .providerRefund(let fen):
            let fact = provider.refund(fen, of: payments["a"] ?? "")
            host.begin { $0.run($0.cashier.notified(fact, of: nil), then: $1) }
        case .expire:
            // The steps give the expiry's grace after a restart its time.
            for _ in 0..<3 { pass(ms: Self.holdMs) }
            host.begin { $1(.ok) }
        case .refund(let refund) where refund.isRejected && !isRetry:
            provider.rejected.append(refund.fen ?? 0)
            fallthrough
        default: try begin(command(for: move) ?? "", on: host)
        }
    }

    func begin(_ line: String, on host: ExplorerHost) throws {
        let words = line.split(separator: " ")
        let name = words[0].lowercased()
        guard
            let command = (OrderCommand.all + TradeCommand.all).first(where: {
                $0.spec.name == name
            })
        else {
            let (request, payload) = try DomainCore.parse(line, isSalted: false)
            return host.begin { coordinator, done in
                guard let payload, coordinator.holdsForCheck(request, payload) else {
                    return coordinator.ask(request, payload, then: done)
                }
                coordinator.run(checking: request, payload, then: done)
            }
        }
        let given = try CommandArguments(
            command.spec, words: words.dropFirst().map { Array($0.utf8) })
        host.begin { $0.run(command, given, then: $1) }
    }

    /// Runs a command to its end.
    @discardableResult
    func run(_ line: String) throws -> CoreAnswer {
        let host = ExplorerHost(self)
        try begin(line, on: host)
        host.run()
        return host.answer ?? .error(.unknown, "no reply")
    }

    /// The reply in the words of `OrderModel`.
    func word(_ answer: CoreAnswer?, to move: OrderMove) -> String {
        var word = ""
        switch answer {
        case nil: return "no reply"
        case .error(let code, _): return "-\(code)"
        case .outcome(let outcome): word = outcome.text
        case .body(.array(let items)): word = items.first?.text ?? ""
        default: word = answer?["state"]?.text ?? answer?["outcome"]?.text ?? ""
        }
        switch move {
        case .open(let id, _):
            payments[id] = answer?["id"]?.text
            return "ok"
        case .price, .complete, .details, .expire, .decide: return "ok"
        case .cancel, .cancelCart: return word == "cancelled" ? word : "kept"
        case .replaceCart: return ["repeat", "ended"].contains(word) ? "reserved" : word
        case .extend, .extendCart:
            return ["extended", "repeat"].contains(word) ? "extended" : "kept"
        case .refund, .refundCart:
            return word == "failed" ? word : "\(word) \(answer?["fen"]?.number ?? 0)"
        case .record: return word == "repeat" ? "refunded" : word
        case .providerRefund: return word == "repeat" ? "booked" : word
        default: return ["repeat", "late"].contains(word) ? "paid" : word
        }
    }

    /// What a client, a consumer of events and the books show. The store must have caught up.
    func outcome() throws -> OrderOutcome {
        let details = try run("ORDER.DETAILS \(order)")
        var numbers: [String: Int64] = [:]
        for key in [
            "fen", "restocked", "shipping", "refundable", "waived", "owed", "waiting", "fee",
        ] {
            numbers[key] = details[key]?.number
        }
        numbers["returned"] =
            (details["refunded"]?.number ?? 0) + (details["recorded"]?.number ?? 0)
        let wallets: [OrderOutcome.Wallet: String] = [
            .buyer: "user:1", .seller: "merchant:1", .fees: "platform:fees",
            .escrow: OrderAccount.escrow(of: order), .provider: "external:wx",
            .suspense: Trade.suspenseWallet, .writeOffs: Trade.writeOffWallet,
            .byHand: Trade.byHandWallet,
        ]
        for (role, name) in wallets { numbers["\(role)"] = store.balances[name] }
        return OrderOutcome(
            numbers: numbers.filter { $0.value != 0 },
            state: details["state"]?.text ?? "\(details)",
            events: store.events.sorted())
    }
}

extension CoreAnswer {
    subscript(key: String) -> Value? {
        guard case .body(.map(let fields)) = self else { return nil }
        return fields.first { $0.key == key }?.value
    }
}

extension Value {
    var text: String? { if case .text(let text) = self { text } else { nil } }
    var number: Int64? { if case .integer(let number) = self { number } else { nil } }
}
