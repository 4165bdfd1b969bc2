import EdgeTypes
import Wallets

/// Books a refund or a payout. One that the cashier has started is ended by a query, and one that it
/// never started or has lost is added as reported.
struct OutgoingBooking: CashierSteps {
    private enum State {
        case reading
        case advancing
        /// The books say that it has failed, and the provider is asked once more.
        case queryingFailed
        case queryingPayout
        case addingPayout
        case capturing
        case refund(RefundBooking)
    }

    private let cashier: Cashier
    private let fact: ProviderFact
    private var state = State.reading

    init(_ cashier: Cashier, _ fact: ProviderFact) { (self.cashier, self.fact) = (cashier, fact) }

    private var kind: Trade.Kind { fact.kind == .refund ? .refund : .payout }

    mutating func begin() -> CashierMove<FactVerdict> {
        Trade.kind(ofID: fact.id) == kind ? .run(cashier.reading(fact.id)) : adopt()
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<FactVerdict> {
        let value = answer.value
        switch state {
        case .reading:
            guard let known = Trade(value) else { return adopt() }
            guard known.isOpen else { return compare(known) }
            state = .advancing
            return .run(cashier.advancing(known))
        case .advancing: return Trade(value).map { compare($0) } ?? .end(.known(fact.id))
        case .queryingFailed:
            guard ProviderResult(value)?.state == .succeeded else { return .end(.known(fact.id)) }
            return conflict("the provider has sent the money, but the \(kind) has failed here")
        case .queryingPayout: return addPayout(ProviderResult(value))
        case .addingPayout:
            guard let payout = Trade(value) else { return .end(.known(fact.id)) }
            state = .capturing
            return .run(cashier.advancing(payout))
        case .capturing: return .end(.booked(fact.id))
        case .refund(var steps):
            let move = steps.resume(with: answer)
            state = .refund(steps)
            return move
        }
    }

    private func conflict(_ reason: String) -> CashierMove<FactVerdict> {
        .end(.doubt(.conflict, reason, trade: fact.id))
    }

    /// A trade that is still open gets a case of its own if it stays so.
    private mutating func compare(_ known: Trade) -> CashierMove<FactVerdict> {
        if fact.fen > 0, known.fen != fact.fen {
            return conflict("the provider has \(fact.fen) fen, and the books have \(known.fen)")
        }
        if fact.line == .returned, known.state == .succeeded {
            return conflict("the money has come back after the \(kind) had succeeded")
        }
        guard known.state == .failed, fact.line == .listed else { return .end(.known(known.id)) }
        state = .queryingFailed
        return .run(cashier.calling(.query, known))
    }

    private mutating func adopt() -> CashierMove<FactVerdict> {
        if kind == .refund {
            let steps = RefundBooking(cashier, fact)
            state = .refund(steps)
            return steps.begin()
        }
        guard fact.trust >= .unknown else { return .end(.foreign) }
        guard Trade.kind(ofID: fact.id) == .payout, cashier.providers.contains(fact.provider) else {
            return .end(.doubt(.conflict, "the cashier cannot look this payout up"))
        }
        state = .queryingPayout
        let probe = Trade(id: fact.id, kind: .payout, provider: fact.provider, fen: fact.fen)
        return .run(cashier.calling(.query, probe))
    }

    private mutating func addPayout(_ result: ProviderResult?) -> CashierMove<FactVerdict> {
        if result?.state == .failed { return .end(.known("")) }
        guard let result, result.state == .succeeded, [0, result.fen].contains(fact.fen),
            fact.line == .listed
        else { return .end(.doubt(.conflict, "the provider's query does not confirm this payout")) }
        // A payout's id ends with the shard of its wallet.
        guard let wallet = WalletName(fact.wallet.isEmpty ? result.note : fact.wallet),
            wallet.kind != .external, wallet.kind != .escrow,
            wallet.shard(of: cashier.shards) == Trade.shard(ofID: fact.id, of: cashier.shards)
        else {
            return .end(.doubt(.noWallet, "the payout names no wallet that can have made it"))
        }
        let name = cashier.account(of: fact.provider).namesByApp[result.app] ?? fact.provider
        var payout = Trade(id: fact.id, kind: .payout, provider: name, fen: result.fen)
        (payout.wallet, payout.actor) = (wallet.description, Trade.providerActor)
        (payout.transaction, payout.paidMs) = (result.transaction, result.timeMs)
        state = .addingPayout
        return .run(cashier.adding(payout))
    }
}
