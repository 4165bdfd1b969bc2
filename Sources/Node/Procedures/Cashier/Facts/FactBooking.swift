import EdgeTypes
import Wallets

/// The one path of every fact: its own machine books it, and a doubt opens a case. The case runs
/// this machine again from time to time, and closes once the fact is in the books.
struct FactBooking: CashierSteps {
    private enum State {
        case readingCase
        case booking(any CashierSteps<FactVerdict>)
        case openingCase(Trade)
        case writingCase(outcome: String, id: String)
    }

    private let cashier: Cashier
    private var fact: ProviderFact
    private let caseID: String
    /// The operator who has decided the case, and the reason.
    private let decision: (actor: String, note: String)?
    private var state = State.readingCase
    private var hasOpenCase = false

    init(_ cashier: Cashier, _ fact: ProviderFact, decision: (actor: String, note: String)? = nil) {
        (self.cashier, self.fact, self.decision) = (cashier, fact, decision)
        let account = cashier.account(of: fact.provider).key
        caseID = cashier.id(.case, [account, "\(fact.kind) \(fact.line)", fact.id, fact.payment])
    }

    func begin() -> CashierMove<Flow> { .run(cashier.reading(caseID)) }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<Flow> {
        let value = answer.value
        switch state {
        case .readingCase:
            let known = Trade(value)
            // The operator may have corrected the books by hand.
            if known?.isDismissed == true { return reply("dismissed", caseID) }
            hasOpenCase = known?.isOpen == true
            if let earlier = known.flatMap(ProviderFact.init(case:)), hasOpenCase {
                fact.trust = max(fact.trust, earlier.trust)
                if fact.fen == 0 { fact.fen = earlier.fen }
            }
            guard fact.line != .repeated else {
                return conclude(.doubt(.conflict, "the bill has several lines with these ids"))
            }
            var steps = machine
            let move = steps.begin()
            return follow(steps, move)
        case .booking(var steps):
            let move = steps.resume(with: answer)
            return follow(steps, move)
        case .openingCase(let new):
            state = .writingCase(outcome: "case", id: caseID)
            let fact = fact
            return .run(
                cashier.editing(caseID) {
                    guard !$0.isDismissed else { return }
                    ($0.state, $0.orderPayment) = (.open, new.orderPayment)
                    ($0.reason, $0.receipt) = (new.reason, new.receipt)
                    fact.write(toCase: &$0)
                })
        case .writingCase(let outcome, let id): return reply(outcome, id)
        }
    }

    /// An error that no retry can mend must not hold up the rest of a bill.
    mutating func recover(from code: ErrorCode, _ text: String) -> CashierMove<Flow>? {
        guard case .booking = state, [.badArgument, .mismatch, .noOrder].contains(code) else {
            return nil
        }
        return conclude(.doubt(.conflict, text))
    }

    private var machine: any CashierSteps<FactVerdict> {
        if fact.line == .missing { return MissingLineCheck(cashier, fact) }
        switch fact.kind {
        case .payment: return PaymentBooking(cashier, fact)
        case .refund, .payout: return OutgoingBooking(cashier, fact)
        case .fee: return FeeBooking(cashier, fact)
        }
    }

    private mutating func follow(
        _ steps: any CashierSteps<FactVerdict>, _ move: CashierMove<FactVerdict>
    ) -> CashierMove<Flow> {
        switch move {
        case .perform(let action):
            state = .booking(steps)
            return .perform(action)
        case .fail(let error): return .fail(error)
        case .end(let verdict): return conclude(verdict)
        }
    }

    private mutating func conclude(_ verdict: FactVerdict) -> CashierMove<Flow> {
        switch verdict {
        case .booked(let id): return close("booked", id)
        case .known(let id): return close("repeat", id)
        case .foreign: return hasOpenCase ? reply("case", caseID) : reply("foreign", "")
        case .doubt(let problem, let reason, let trade):
            var new = Trade(
                case: problem, id: caseID, provider: fact.provider, fen: fact.fen, reason: reason)
            new.receipt = trade
            fact.write(toCase: &new)
            state = .openingCase(new)
            return .run(cashier.adding(new))
        }
    }

    private mutating func close(_ outcome: String, _ id: String) -> CashierMove<Flow> {
        guard hasOpenCase else { return reply(outcome, id) }
        state = .writingCase(outcome: outcome, id: id)
        return .run(
            cashier.editing(caseID) { [decision] in
                guard $0.isOpen else { return }
                ($0.state, $0.receipt) = (.closed, id)
                if let decision { ($0.actor, $0.refunds) = decision }
            })
    }

    private func reply(_ outcome: String, _ id: String) -> CashierMove<Flow> {
        let fields: [Value.Field] = [
            .init("outcome", .text(outcome)), .init("id", id.isEmpty ? .null : .text(id)),
        ]
        return .end(.reply(.body(.map(fields))))
    }
}
