import EdgeMachine
import EdgeTypes
import Wallets

extension Cashier {
    /// Opens the case of what a repair has found, unless it has had one. Replies with that case.
    public func open(_ lost: LostOrder) -> CashierProcedure {
        CashierProcedure(self) { clerk in
            let parts = [
                "lost", lost.kind.rawValue, lost.about, lost.payer, lost.payee, "\(lost.fen)",
            ]
            let id = id(
                .case, ["order", lost.order] + parts, payer: OrderAccount.escrow(of: lost.order))
            let known = try clerk.add(LossCase(id: id, lost))
            // The order's shard may still wait for the repair. Each check of the case tries again.
            if known.isOpen {
                try clerk.ifPossible {
                    try clerk.fundAccount(with: lost)
                    try clerk.hold(known)
                }
            }
            return .body(try clerk.decode(CashierCase.self, known.trade).reply(nowMs: nowMs))
        }
    }
}

/// Brings an order whose records a loss has parted to a state from which it can go on.
///
/// The decision is written first. Each check of the case then goes on with it, since every move of
/// money has an id that follows from the case.
extension Clerk {
    private static let loss = WalletName.loss.description

    /// An order whose debit is lost must not be shipped or refunded before staff have decided.
    /// A purchase has no account; its shard finds the open case by itself.
    fileprivate func hold(_ known: LossCase) throws {
        if known.lost.kind == .debit { try hold([known.lost.order], for: known.id, fen: 0) }
    }

    /// Goes on with a lost payment that has reached its order, but not yet the order's account.
    fileprivate func fundAccount(with lost: LostOrder) throws {
        guard [.debit, .receipt].contains(lost.kind), !lost.about.isEmpty,
            let view = try view(of: lost.order), view.order.payment == lost.about,
            view.account?.isPaid == false
        else { return }
        _ = try fund(view, with: .init(id: lost.about, fen: lost.fen, record: nil))
    }

    func advance(lost known: LossCase) throws {
        let lost = known.lost
        try fundAccount(with: lost)
        if known.chosen.isEmpty {
            guard try mend(known) else { return try hold(known) }
        } else if lost.kind == .debit {
            try collect(known)
        } else if known.chosen != lost.payee {
            let isWrittenOff = known.chosen == Trade.writeOffWallet
            let fen = try isWrittenOff ? min(lost.fen, unclaimedFen(in: lost)) : lost.fen
            try move(fen, from: lost.payee, to: known.chosen, as: "return", for: known)
        }
        try endHolds([lost.order], for: known.id)
        try change(known) {
            if $0.isOpen { $0.state = $0.isDismissed ? .failed : .closed }
        }
    }

    func settle(lost known: LossCase, _ decision: CaseDecision) throws {
        guard known.chosen.isEmpty, try !mend(known) else { return try advance(lost: known) }
        var next = known
        next.chosen = try decision.isBooking ? booked(known.lost, decision) : known.dismissal
        if decision.isBooking {
            let isDebit = known.lost.kind == .debit
            try require(known.lost.fen, in: isDebit ? next.chosen : known.lost.payee)
        }
        if let number = decision.transaction { try claim(transaction: number, for: known.id) }
        (next.actor, next.note) = (decision.actor, decision.note)
        guard let saved = try put(next, over: known) else {
            throw Rejection(.tryAgain, "case \(known.id) has just changed; try again")
        }
        try advance(lost: saved)
    }

    /// The wallet that pays a lost debit, or that gets the money of a lost entry.
    private func booked(_ lost: LostOrder, _ decision: CaseDecision) throws -> String {
        func reject(_ text: String) -> Rejection { Rejection(.badArgument, text) }
        guard !lost.mendsItself else {
            throw reject(
                "the nodes keep trying to put this right; dismiss the case to give that up")
        }
        if lost.kind == .debit {
            let payer =
                try lost.payer.isEmpty ? "user:" + find(order: lost.order).order.user : lost.payer
            let named = decision.wallet ?? payer
            guard decision.transaction == nil,
                WalletName(named)?.at(nil) == WalletName(payer)?.at(nil)
            else { throw reject("the debit was that of \(payer); name no other wallet") }
            return named
        }
        switch (decision.wallet, decision.transaction) {
        case (nil, _?): return Trade.byHandWallet
        case (let wallet?, nil) where WalletName(wallet)?.kind != .external: return wallet
        case (nil, nil) where WalletName(lost.payer)?.kind != .external: return lost.payer
        default:
            throw reject(
                "give either the WALLET that gets the money, or the TRANSACTION that you have paid by hand"
            )
        }
    }

    // MARK: Without a decision

    /// True if nothing is left to decide.
    private func mend(_ known: LossCase) throws -> Bool {
        try once {
            let lost = known.lost
            switch lost.kind {
            case .debit:
                // A repeated `ORDER.CHARGE` cannot pay it, so only a decision adds this charge.
                return false
            case .receipt:
                guard try fetchReceipt(lost) else { return false }
                try move(
                    lost.coveredFen, from: lost.payee, to: Self.loss, as: "covered", for: known)
            case .refund: return try fetchRefunds(of: find(PaymentReceipt.self, lost.about))
            case .entry where lost.payer == Self.loss:
                try move(lost.fen, from: lost.payee, to: Self.loss, as: "return", for: known)
            case .entry where lost.mendsItself:
                let sent = try find(Outgoing.self, lost.about)
                try tell(
                    order: sent.order, ofRefund: sent.id, fen: sent.fen, payment: sent.orderPayment)
            case .entry:
                // A repeated refund takes up the share that its first attempt has collected.
                let refunds = try account(of: lost.order)?.refunds ?? []
                return refunds.contains { refund in
                    let shares = [
                        ("payee", refund.payeeFen), ("fee", refund.feeFen),
                        ("payer", refund.payeeFen + refund.feeFen),
                    ]
                    return shares.contains { role, fen in
                        fen > 0
                            && cashier.id(.charge, [refund.id, role], payer: lost.payer)
                                == lost.about
                    }
                }
            }
            return true
        }
    }

    /// Books the payment again as the provider has it, or else as the order has it.
    private func fetchReceipt(_ lost: LostOrder) throws -> Bool {
        guard PaymentReport.isID(lost.transaction) else {
            return try load(PaymentReceipt.self, lost.about)?.state == .paid
        }
        let names = cashier.account(of: lost.provider).names
        if try receipt(of: lost.transaction, under: names) == nil {
            if cashier.providers.contains(lost.provider) {
                _ = try book(
                    payment: ProviderFact(
                        .payment, provider: lost.provider, id: lost.transaction, fen: 0,
                        trust: .unknown))
            } else {
                var report = PaymentReport(
                    provider: lost.provider, transaction: lost.transaction, fen: lost.fen)
                report.order = lost.order
                _ = try receive(report)
            }
        }
        return try receipt(of: lost.transaction, under: names)?.state == .paid
    }

    /// Books again the refunds that a receipt counts. True if none is missing any more.
    private func fetchRefunds(of receipt: PaymentReceipt) throws -> Bool {
        var isWhole = true
        for mark in receipt.refunds where mark.outcome == .reserved {
            guard try load(mark.id) == nil else { continue }
            var fact = ProviderFact(
                .refund, provider: receipt.provider, id: mark.id, fen: 0, trust: .unknown)
            fact.payment = receipt.transaction
            if case .doubt = try once({ [fact] in try book(refund: fact, nil) }) { isWhole = false }
        }
        return isWhole
    }

    // MARK: Moving money

    /// The chosen wallet pays what the payee lacks, and gives the loss wallet back what that has covered.
    private func collect(_ known: LossCase) throws {
        let (lost, payer) = (known.lost, known.chosen)
        try move(lost.fen - lost.coveredFen, from: payer, to: lost.payee, as: "rest", for: known)
        try move(lost.coveredFen, from: payer, to: Self.loss, as: "covered", for: known)
        guard Trade.kind(ofID: lost.about) == .charge else { return }
        // This record stands for the lost one, and says where the order's refunds go.
        var source = OrderCharge(id: lost.about, state: .succeeded)
        (source.order, source.payer, source.actor) = (lost.order, payer, known.actor)
        try add(source)
        try changeAccount(of: lost.order) { $0.setPayer(payer) }
    }

    /// What an escrow has beyond its order's money.
    private func unclaimedFen(in lost: LostOrder) throws -> Fen {
        try max(0, wallet(lost.payee).balanceFen - (account(of: lost.order)?.waitingFen ?? 0))
    }

    private func move(
        _ fen: Fen, from payer: String, to payee: String, as role: String, for known: LossCase
    ) throws {
        guard fen > 0, payer != payee else { return }
        try once {
            var charge = OrderCharge(
                id: cashier.id(.charge, [known.id, role], payer: payer), fen: fen, state: .succeeded
            )
            (charge.order, charge.payer, charge.payee) = (known.lost.order, payer, payee)
            charge.actor = known.actor
            try add(charge)
        }
    }
}
