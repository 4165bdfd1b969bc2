import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// From a command's arguments to its flow.
extension Cashier {
    /// - Parameter user: the signed-in user, if a phone asks. It sees only its own payments.
    public func run(_ command: TradeCommand, _ given: CommandArguments, user: UserName? = nil)
        throws(ArgumentError) -> Flow
    {
        let id = given.text("id") ?? ""
        switch command {
        case .create: return create(try payment(given, user), user)
        case .info: return find(id) { show($0, to: user) }.then { .reply($0.ofRead) }
        case .check: return check(id)
        case .close:
            return find(id) {
                guard $0.kind == .payment else {
                    return .fail(
                        .badArgument, "\(id) is a \($0.kind); only a payment can be closed")
                }
                return $0.isOpen ? poll($0, isClosing: true) : show($0)
            }
        case .refund:
            let (request, fen) = (try Self.request(given), try given.fen(at: 2, "fen"))
            return findReceipt(id) {
                refund($0, request: request, fen: fen, actor: given.actor.description)
            }
        case .settle:
            let wallet = try given.wallet(at: 1, "wallet").description
            guard wallet != Trade.suspenseWallet else {
                throw ArgumentError("the money is in \(wallet) already")
            }
            return findReceipt(id) { settle($0, into: wallet, actor: given.actor.description) }
        case .payout: return run(PayoutStart(self, try payout(given)))
        case .resolve:
            let outcome: Trade.State = given.text("outcome") == "succeeded" ? .succeeded : .failed
            return find(id) {
                resolve(
                    $0, as: outcome, transaction: given.text("transaction") ?? id,
                    actor: given.actor.description)
            }
        case .list: return Self.list(given)
        case .cases: return listCases(given)
        case .decide:
            guard let note = try Self.text(given, "reason", mostBytes: 200) else {
                throw ArgumentError("reason is required; say why in a few words")
            }
            return run(try CaseDecision(self, given, note: note))
        case .book: return book(try fact(given))
        }
    }

    private func payment(_ given: CommandArguments, _ user: UserName?) throws(ArgumentError)
        -> Trade
    {
        let provider = try provider(given)
        let id = id(.payment, [provider, user?.description ?? "", try Self.request(given)])
        var trade = Trade(
            id: id, kind: .payment, provider: provider, fen: try given.fen(at: 2, "fen"))
        guard given["order"] == nil || given["orders"] == nil else {
            throw ArgumentError("give either ORDER or ORDERS")
        }
        let orders = try Self.orders(given)
        switch (given["wallet"], orders ?? given.text("order"), given["to"]) {
        case (_?, nil, nil): trade.wallet = try Self.wallet(given, at: 3, "WALLET")
        case (nil, let order?, let payee):
            trade.order = Self.order(order)?.text ?? order
            trade.wallet = payee == nil ? Trade.ordersWallet : try Self.wallet(given, at: 5, "TO")
        default: throw ArgumentError("give either WALLET or ORDER; TO goes with ORDER")
        }
        (trade.method, trade.account) = (given.text("method") ?? "qr", given.text("payer") ?? "")
        guard trade.method != "mini" || !trade.account.isEmpty else {
            throw ArgumentError("the method mini needs PAYER")
        }
        trade.subject =
            try Self.text(given, "subject", mostBytes: 120)
            ?? (trade.order.isEmpty
                ? "账户充值" : "订单 \(trade.orders.prefix(3).joined(separator: " "))")
        trade.returnURL = try Self.text(given, "return", mostBytes: 256) ?? ""
        guard
            trade.returnURL.isEmpty
                || ["https://", "http://"].contains(where: trade.returnURL.hasPrefix)
        else {
            throw ArgumentError("RETURN must begin with https:// or http://")
        }
        trade.payerIP = given.text("ip") ?? ""
        trade.expiresMs = nowMs + 1_000 * Int64(given.number("ttl") ?? 900)
        trade.actor = given.actor.description
        return trade
    }

    /// The value of ORDERS, as a trade holds it.
    private static func orders(_ given: CommandArguments) throws(ArgumentError) -> String? {
        guard let texts = given.text("orders")?.split(separator: ",") else { return nil }
        let orders = texts.compactMap { order(String($0))?.text }
        guard orders.count == texts.count, (1...Trade.orderLimit).contains(orders.count) else {
            throw ArgumentError("ORDERS must be 1 to \(Trade.orderLimit) order ids, with commas")
        }
        return orders.joined(separator: ",")
    }

    private func payout(_ given: CommandArguments) throws(ArgumentError) -> Trade {
        let (provider, wallet) = (try provider(given), try Self.wallet(given, at: 3, "WALLET"))
        let id = id(.payout, [wallet, try Self.request(given)], payer: wallet)
        var trade = Trade(
            id: id, kind: .payout, provider: provider, fen: try given.fen(at: 2, "fen"))
        (trade.wallet, trade.account) = (wallet, given.text("account") ?? "")
        trade.holder = try Self.text(given, "name", mostBytes: 120) ?? ""
        trade.subject = try Self.text(given, "subject", mostBytes: 120) ?? "提现"
        trade.actor = given.actor.description
        return trade
    }

    private func show(_ trade: Trade, to user: UserName?) -> Flow {
        guard let user else { return show(trade) }
        guard !trade.kind.isOfOrder else { return Self.missing(trade.id) }
        if WalletName(trade.wallet)?.at(nil) == WalletName(user: user) { return show(trade) }
        return inspect(order: trade.orders.first ?? "", fen: trade.fen) { fields, _ in
            Self.isBuyer(user, fields) ? show(trade) : Self.missing(trade.id)
        }
    }

    static func isBuyer(_ user: UserName, _ order: [String: Value]) -> Bool {
        if case .integer(let number)? = order["user"] { return "\(number)" == user.description }
        guard case .text(let text)? = order["user"] else { return false }
        return text.utf8.elementsEqual(user.idBytes)
    }

    private func findReceipt(_ id: String, then: @escaping Next) -> Flow {
        find(id) { trade in
            if trade.kind == .receipt { return then(trade) }
            guard trade.kind == .payment, !trade.receipt.isEmpty else {
                return .fail(
                    .badArgument, "\(trade.kind) \(id) is \(trade.state), and has brought no money")
            }
            return find(trade.receipt, then: then)
        }
    }

    private static func list(_ given: CommandArguments) -> Flow {
        let count = Int(given.number("count") ?? 100)
        // The ids of claims sort before all others.
        let first = max(given.text("cursor") ?? "", "d")
        let query = RowQuery(
            Trade.table,
            where: [
                ("state", .equal, .text(given.text("state") ?? "suspense")),
                ("id", .atLeast, .text(first)),
            ], order: "id", isDescending: false, limit: count + 1)
        let read = ProcedureStep.read(query) { rows in
            let trades = rows.prefix(count).compactMap { Trade(row: $0)?.reply }
            return .body(
                .array([.text(rows.dropFirst(count).first?[0].text ?? "0"), .array(trades)]))
        }
        return Flow(read, next: { .reply($0) })
    }

    // MARK: Arguments

    private func provider(_ given: CommandArguments) throws(ArgumentError) -> String {
        let name = given.text("provider") ?? ""
        guard providers.contains(name) else {
            throw ArgumentError("provider '\(name)' is not in DOWNPOUR_PAYMENT_PROVIDERS")
        }
        return name
    }

    static func request(_ given: CommandArguments) throws(ArgumentError) -> String {
        guard let request = given.text("request") else {
            throw ArgumentError("request is required, so that a retry does not pay twice")
        }
        return request
    }

    static func wallet(_ given: CommandArguments, at place: Int, _ what: StaticString)
        throws(ArgumentError) -> String
    {
        let wallet = try given.wallet(at: place, what)
        guard wallet.kind != .external else {
            throw ArgumentError("\(what) must be the wallet of a user, merchant or platform")
        }
        return wallet.description
    }

    private static func text(_ given: CommandArguments, _ name: String, mostBytes: Int)
        throws(ArgumentError) -> String?
    {
        guard let bytes = given[name], !bytes.isEmpty else { return nil }
        guard bytes.count <= mostBytes, bytes.allSatisfy({ $0 >= 0x20 }),
            let text = String(validating: bytes, as: UTF8.self)
        else {
            throw ArgumentError("\(name) must be one line of at most \(mostBytes) bytes of UTF-8")
        }
        return text
    }

    /// The error for a request id that was used with other values; nil for a true retry.
    static func mismatch(_ known: Trade, _ new: Trade) -> Flow? {
        let isSame =
            (known.provider, known.fen, known.order) == (new.provider, new.fen, new.order)
            && (known.mayBeOf(wallet: new.wallet)
                || (known.kind == .payment && known.wallet.isEmpty))
            && (known.account.isEmpty || known.account == new.account)
            && (known.method.isEmpty || known.method == new.method)
        return isSame
            ? nil
            : .fail(
                .mismatch,
                "\(known.kind) \(known.id) has this request id and other values; use a new one")
    }
}
