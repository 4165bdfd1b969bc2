import EdgeMachine
import EdgeMemory
import EdgeTypes
import Quantities
import Wallets

/// The arguments of `PAYMENT.DECIDE`.
struct CaseDecision: Sendable {
    enum Choice: String { case book, dismiss, retry }

    let choice: Choice
    let actor: String
    let note: String
    let wallet: String?
    let payer: String?
    let transaction: String?
    private(set) var orders: [(order: String, fen: Fen?)] = []

    init(_ given: CommandArguments) throws(ArgumentError) {
        guard let note = try given.line("reason", mostBytes: 200) else {
            throw ArgumentError("reason is required; say why in a few words")
        }
        (self.note, actor) = (note, given.actor.description)
        guard let choice = given.text("decision").flatMap(Choice.init) else {
            throw ArgumentError("the decision must be book, dismiss or retry")
        }
        (self.choice, transaction) = (choice, given.text("transaction"))
        wallet = given["wallet"] == nil ? nil : try given.wallet(at: 3, "WALLET").description
        payer = given["from"] == nil ? nil : try given.wallet(at: 5, "FROM").description
        if let payer, WalletName(payer)?.kind == .external, payer != Trade.writeOffWallet {
            throw ArgumentError(
                "FROM must be the wallet of a user, merchant or platform, or \(Trade.writeOffWallet)"
            )
        }
        for word in given.text("orders")?.split(separator: ",", omittingEmptySubsequences: false)
            ?? []
        {
            let parts = word.filter { $0 != " " }.split(
                separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            guard let order = Cashier.order(String(parts[0]))?.text,
                orders.count < Trade.orderLimit,
                !orders.contains(where: { $0.order == order })
            else {
                throw ArgumentError(
                    "ORDERS must be 1 to \(Trade.orderLimit) different orders as ID or ID:FEN, with commas"
                )
            }
            do {
                orders.append(
                    (
                        order,
                        parts.count == 1
                            ? nil : try Money.fen(String(parts[1]), in: 1...Limits.amountFen)
                    ))
            } catch { throw ArgumentError("ORDERS: \(error)") }
        }
    }

    var isBooking: Bool { choice == .book }
    /// Of a rejected refund: false if staff have paid it themselves, or waive it.
    var sendsMoney: Bool { choice == .retry || wallet != nil }

    /// Rejects an option that the case would ignore.
    func check(for known: CashierCase) throws {
        let owesBuyer = [.rejected, .waiting, .lost].contains(known.problem)
        let needsPayer =
            known.problem == .unassigned || (known.problem == .rejected && !known.followsTrade)
        let options = [
            ("retry", choice == .retry && known.problem != .rejected, false),
            ("ORDERS", !orders.isEmpty, !owesBuyer && !known.orders.isEmpty),
            ("FROM", payer != nil, needsPayer),
            ("TRANSACTION", transaction != nil, owesBuyer),
        ]
        for (name, isGiven, applies) in options where isGiven && !(applies && isBooking) {
            throw Rejection(
                .badArgument,
                "\(name) does not go with this decision of case \(known.id); \(known.problem.action)"
            )
        }
    }

    /// True if a repayment sends the money of a rejected refund where this decision wants it.
    func isCarriedOut(by repayment: Repayment) -> Bool {
        switch choice {
        case .retry: repayment.plan.way.usesProvider && !repayment.isReported
        case _ where repayment.state == .failed: false
        case .dismiss: repayment.isWaived
        case .book:
            wallet == nil
                ? repayment.transaction == transaction
                : repayment.plan.way == .wallet && repayment.plan.destination == wallet
        }
    }

    /// True if a case's assignment has the orders, amounts and payer that this decision names.
    func isCarriedOut(by known: ClearingCase, among accounts: [OrderAccount]) -> Bool {
        guard isBooking else {
            return choice == .dismiss && known.parts.isEmpty && known.payer == Trade.writeOffWallet
        }
        guard known.payer == payer ?? "" else { return false }
        if orders.isEmpty, payer == nil {
            let payee = accounts.first { $0.order == known.parts.first?.order }?.terms.payee
            return known.parts.count == 1 && (wallet == nil || payee == nil || payee == wallet)
        }
        var rest = known.parts
        for case (let order, let fen?) in orders {
            guard let index = rest.firstIndex(of: .init(order: order, fen: fen)) else {
                return false
            }
            rest.remove(at: index)
        }
        // The other orders bear what is left in turn. Each gives all that it has before the next one.
        let hasPayerPaid = known.round == 0 && known.parts.reduce(0) { $0 + $1.fen } < known.fen
        for case (let order, nil) in orders {
            let partFen = rest.first?.order == order ? rest.removeFirst().fen : 0
            let leftFen = accounts.first { $0.order == order }?.refundableFen ?? 0
            // The part of an open case may not have left its order yet.
            if leftFen > (known.isOpen ? partFen : 0), hasPayerPaid || !rest.isEmpty {
                return false
            }
        }
        return rest.isEmpty
    }

    /// The orders that could take all of a refund. `WALLET` names an order by its payee.
    func choose(among accounts: [OrderAccount], fen: Fen) -> [OrderAccount] {
        let fitting = accounts.filter { account in
            account.refundableFen >= fen && (wallet == nil || account.terms.payee == wallet)
                && orders.allSatisfy { $0.order == account.order && $0.fen ?? fen == fen }
        }
        let exact = fitting.filter { $0.refundableFen == fen }
        return exact.isEmpty ? fitting : exact
    }

    /// Divides a refund among the orders of its payment. What the parts leave is the `payer`'s.
    func parts(of fen: Fen, among accounts: [OrderAccount]) throws -> [ClearingCase.Part] {
        if orders.isEmpty, payer == nil {
            let fitting = choose(among: accounts, fen: fen)
            guard fitting.count == 1 else {
                let choices = accounts.map { "\($0.order) has \($0.refundableFen)" }.joined(
                    separator: ", ")
                throw Rejection(
                    .badArgument,
                    "name the ORDERS that the \(fen) fen were for (\(choices)), or a wallet with FROM"
                )
            }
            return [.init(order: fitting[0].order, fen: fen)]
        }
        guard wallet == nil else {
            throw Rejection(.badArgument, "WALLET does not go with ORDERS or FROM")
        }
        var restFen = orders.reduce(fen) { $0 - ($1.fen ?? 0) }
        var parts: [ClearingCase.Part] = []
        for (order, wantedFen) in orders {
            guard let mostFen = accounts.first(where: { $0.order == order })?.refundableFen else {
                throw Rejection(.badArgument, "order \(order) was not bought with this payment")
            }
            let partFen = wantedFen ?? min(mostFen, max(0, restFen))
            guard partFen <= mostFen else {
                throw Rejection(
                    .badArgument,
                    "\(partFen) fen exceed the \(mostFen) fen still refundable on order \(order)")
            }
            if wantedFen == nil { restFen -= partFen }
            if partFen > 0 { parts.append(.init(order: order, fen: partFen)) }
        }
        guard restFen == 0 || (restFen > 0 && payer != nil) else {
            throw Rejection(
                .badArgument,
                "the ORDERS come to \(fen - restFen) fen, and the case has \(fen); FROM can bear a rest"
            )
        }
        return parts
    }
}

extension CaseDecision {
    /// Where the money of a rejected refund goes; nil for the provider.
    func redirection(for order: OrderSummary) throws -> String? {
        switch choice {
        case .book: try destination(for: order)
        case .dismiss: Trade.writeOffWallet
        case .retry: nil
        }
    }

    /// The wallet that gets what the provider would not return to an order's buyer.
    func destination(for order: OrderSummary) throws -> String {
        let buyer = "user:" + order.user
        switch (wallet, transaction) {
        case (nil, let record?) where !record.isEmpty: return Trade.byHandWallet
        case (let name?, nil) where WalletName(name)?.at(nil) == WalletName(buyer): return name
        default:
            throw Rejection(
                .badArgument,
                "give either the buyer's WALLET, \(buyer), or the TRANSACTION that you have paid by hand"
            )
        }
    }
}
