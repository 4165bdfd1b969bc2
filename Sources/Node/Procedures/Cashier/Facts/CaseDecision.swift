import EdgeMachine
import EdgeTypes
import Wallets

/// `PAYMENT.DECIDE`: an operator has a case booked, or closes it without moving money.
struct CaseDecision: CashierSteps {
    private enum State {
        case reading
        case addingBill
        case acting
        case confirming
    }

    private let cashier: Cashier
    private let id: String
    private let isBooking: Bool
    private let wallet: String
    private let decision: (actor: String, note: String)
    private var state = State.reading
    private var problem: TradeCase?

    init(_ cashier: Cashier, _ given: CommandArguments, note: String) throws(ArgumentError) {
        (self.cashier, id) = (cashier, given.text("id") ?? "")
        isBooking = given.text("decision") == "book"
        wallet = given["wallet"] == nil ? "" : try given.wallet(at: 3, "WALLET").description
        decision = (given.actor.description, note)
    }

    func begin() -> CashierMove<Flow> { .run(cashier.reading(id)) }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<Flow> {
        let value = answer.value
        switch state {
        case .reading:
            guard let row = Trade(value), let problem = row.problem else {
                return .end(.fail(.noOrder, "there is no case \(id)"))
            }
            guard row.isOpen else { return reply(row) }
            (self.problem, state) = (problem, .acting)
            return isBooking ? book(row, problem) : dismiss(row, problem)
        case .addingBill:
            state = .acting
            return close(as: .closed)
        case .acting:
            state = .confirming
            return begin()
        case .confirming:
            guard let row = Trade(value) else { return .end(Cashier.missing(id)) }
            guard row.isOpen, problem != .paused else { return reply(row) }
            return .end(.fail(.mismatch, "case \(id) is still open: \(row.reason)"))
        }
    }

    private mutating func book(_ row: Trade, _ problem: TradeCase) -> CashierMove<Flow> {
        if var fact = ProviderFact(case: row) {
            (fact.trust, fact.wallet) = (.decided, wallet)
            // To say whose payment it is does not say that its refund was never recorded.
            if problem == .unknownPayment { fact.trust = .unknown }
            return .run(cashier.run(FactBooking(cashier, fact, decision: decision)))
        }
        if problem == .paused {
            return .run(
                cashier.editing(id) { [decision] in
                    guard $0.isOpen, Pause(row: $0).stage == .asking else { return }
                    $0.reference = Pause.Stage.reconciling.rawValue
                    $0.reason += "; the bills are being reconciled"
                    ($0.actor, $0.refunds) = decision
                })
        }
        guard problem == .bill else { return reject(row) }
        var bill = Trade(id: cashier.id(.bill, [id]), kind: .bill, provider: row.provider, fen: 0)
        (bill.state, bill.reference, bill.paidMs) = (.open, BillRound.once, row.paidMs)
        state = .addingBill
        return .run(cashier.adding(bill))
    }

    private func dismiss(_ row: Trade, _ problem: TradeCase) -> CashierMove<Flow> {
        guard problem.followsTrade else { return close(as: .failed) }
        guard Trade.kind(ofID: row.receipt) == .bill else { return reject(row) }
        // The nodes skip a bill that they cannot get.
        return .run(
            cashier.editing(row.receipt) { [decision] in
                guard $0.waiting == row.reason else { return }
                $0.actor = decision.actor
                BillRound.finish(BillDay(atMs: $0.paidMs), of: &$0)
            })
    }

    private func close(as end: Trade.State) -> CashierMove<Flow> {
        .run(
            cashier.editing(id) { [decision] in
                if $0.isOpen {
                    ($0.state, $0.actor, $0.refunds) = (end, decision.actor, decision.note)
                }
            })
    }

    private func reject(_ row: Trade) -> CashierMove<Flow> {
        let action = row.problem?.action ?? ""
        let why =
            row.problem == .maybeTwice ? "has nothing to book" : "closes with trade \(row.receipt)"
        return .end(.fail(.badArgument, "case \(id) \(why); \(action)"))
    }

    private func reply(_ row: Trade) -> CashierMove<Flow> {
        .end(.reply(.body(row.caseReply(nowMs: cashier.nowMs))))
    }
}

extension Cashier {
    /// `PAYMENT.CASES`.
    func listCases(_ given: CommandArguments) -> Flow {
        let count = Int(given.number("count") ?? 100)
        let query = TradeCase.query(from: given.text("cursor") ?? "", count: count)
        let read = ProcedureStep.read(query) { [nowMs] rows in
            let cases = rows.prefix(count).compactMap { Trade(row: $0)?.caseReply(nowMs: nowMs) }
            return .body(
                .array([.text(rows.dropFirst(count).first?[0].text ?? "0"), .array(cases)]))
        }
        return Flow(read, next: { .reply($0) })
    }

    /// The fact of `PAYMENT.BOOK`.
    func fact(_ given: CommandArguments) throws(ArgumentError) -> ProviderFact {
        let (provider, id) = (given.text("provider") ?? "", given.text("number") ?? "")
        guard provider.utf8.count <= 32, !provider.contains(":"),
            !["suspense", "loss"].contains(provider)
        else { throw ArgumentError("'\(provider)' is not the name of a provider") }
        var fact = ProviderFact(
            ProviderFact.Kind(rawValue: given.text("kind") ?? "") ?? .payment, provider: provider,
            id: id, fen: try given.fen(at: 3, "fen"), trust: .unknown)
        fact.payment = given.text("payment") ?? ""
        fact.line = ProviderFact.Line(rawValue: given.text("line") ?? "") ?? .listed
        guard PaymentReport.isID(id), fact.payment.isEmpty || PaymentReport.isID(fact.payment)
        else {
            throw ArgumentError("number and PAYMENT have 1 to 255 printable ASCII characters")
        }
        guard fact.line != .returned || fact.kind == .payout || fact.kind == .fee else {
            throw ArgumentError("only the money of a payout or of fees can be returned")
        }
        guard fact.kind != .refund || fact.line == .missing || !fact.payment.isEmpty else {
            throw ArgumentError("a refund needs PAYMENT, the provider's id of its payment")
        }
        if let text = given.text("day") {
            guard let day = BillDay(text) else {
                throw ArgumentError("DAY must be a day such as 2026-12-31")
            }
            fact.timeMs = day.startMs
        }
        return fact
    }
}
