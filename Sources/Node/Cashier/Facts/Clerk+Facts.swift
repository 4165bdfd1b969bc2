import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// What has become of a fact.
enum FactVerdict: Sendable {
    case booked(String)
    /// The books have it already, or it has moved no money. The id may be empty.
    case known(String)
    /// It is not in the books, and its `Trust` does not allow booking it.
    case foreign
    /// It is booked against the clearing wallet, and this `ClearingCase` is open.
    case unassigned(String)
    /// `fen` is an amount that a query has found.
    case doubt(TradeCase, String, trade: String = "", fen: Fen = 0)
}

extension Cashier {
    /// Takes the notification of a refund or payout, which may also report the refund's payment.
    public func notified(_ reported: ProviderFact, of payment: PaymentReport?) -> CashierProcedure {
        CashierProcedure(self) { clerk in
            // A payment without a receipt may have been reversed, and a new receipt would not know that.
            if let payment, try !clerk.isCounted(payment.transaction, under: [payment.provider]) {
                try clerk.take(payment)
            }
            var fact = reported
            // The cashier gives its own address with each trade, so no other cluster's comes here.
            let isOwn = Trade.kind(ofID: fact.id) != nil
            let isExclusive = account(of: fact.provider).isExclusive(on: BillDay(atMs: nowMs))
            fact.trust = isOwn || isExclusive ? .unknown : .known
            return try clerk.book(fact)
        }
    }

    /// Takes any other notification about a refund or payout, which a query has to confirm.
    ///
    /// It replies with an error until one has, so that the provider repeats the notification. The
    /// next poll of a payout may be hours away.
    public func notified(ofChange id: String) -> CashierProcedure {
        CashierProcedure(self) { clerk in
            if Trade.kind(ofID: id) != nil, let held = try clerk.load(Outgoing.self, id) {
                try clerk.send(held)
            }
            return .ok
        }
    }

    func caseID(of fact: ProviderFact) -> String {
        let what = "\(fact.kind.rawValue) \(fact.line.rawValue)"
        return id(.case, [account(of: fact.provider).key, what, fact.id, fact.payment])
    }

    /// Books a fact once, or keeps it as a case. It replies with `outcome` and `id`.
    public func book(_ fact: ProviderFact) -> CashierProcedure {
        CashierProcedure(self) { try $0.book(fact) }
    }
}

/// The one path of every fact: it is booked, or a doubt opens a case. The case tries again from time
/// to time, and closes once the fact is in the books.
extension Clerk {
    @discardableResult
    func book(_ reported: ProviderFact, _ decision: CaseDecision? = nil) throws -> CoreAnswer {
        func reply(_ outcome: String, _ id: String) -> CoreAnswer {
            .body(.map([.init("outcome", .text(outcome)), .init("id", Value(unlessEmpty: id))]))
        }
        var fact = reported
        let caseID = try once { cashier.caseID(of: fact) }
        let known = try load(CashierCase.self, caseID)
        // The operator may have corrected the books by hand.
        if known?.isDismissed == true { return reply("dismissed", caseID) }
        let open = known?.isOpen == true ? known : nil
        if let earlier = open?.fact {
            fact.trust = max(fact.trust, earlier.trust)
            if fact.fen == 0 { fact.fen = earlier.fen }
        }
        func end(_ outcome: String, _ id: String) throws -> CoreAnswer {
            if let open { try close(open, by: decision, bookedAs: id) }
            return reply(outcome, id)
        }
        switch try once({ try verdict(on: fact, decision) }) {
        case .booked(let id): return try end("booked", id)
        case .known(let id): return try end("repeat", id)
        case .unassigned(let id): return try end("case", id)
        case .foreign: return open == nil ? reply("foreign", "") : reply("case", caseID)
        case .doubt(let problem, let reason, let trade, let fen):
            if fact.fen == 0 { fact.fen = fen }
            var new = CashierCase(
                problem, id: caseID, provider: fact.provider, fen: fact.fen, reason: reason)
            new.about = trade
            try keep(fact, in: new)
            return reply("case", caseID)
        }
    }

    /// Opens or updates a fact's case. That of a refund holds the priced orders of its payment, or
    /// the money of a plain order's payee.
    private func keep(_ fact: ProviderFact, in doubt: CashierCase) throws {
        var (new, estimatedFen, payee) = (doubt, Fen(0), "")
        if fact.kind == .refund, PaymentReport.isID(fact.payment) {
            let receipt = try receipt(
                of: fact.payment, under: cashier.account(of: fact.provider).names)
            let unbookedFen = fact.totalRefundedFen - (receipt?.refundedFen ?? 0)
            estimatedFen = unbookedFen > 0 ? unbookedFen : fact.totalRefundedFen
            new.orders = receipt?.boughtOrders ?? []
            if let receipt, receipt.state == .paid, !receipt.orders.isEmpty {
                payee = receipt.wallet
            }
        }
        new.keep(fact, estimatedFen: estimatedFen)
        let saved = try change(add(new)) {
            guard !$0.isDismissed else { return }
            ($0.state, $0.problem, $0.reason, $0.about) = (
                .open, new.problem, new.reason, new.about
            )
            if !new.orders.isEmpty { $0.orders = new.orders }
            $0.keep(fact, estimatedFen: estimatedFen)
        }
        guard saved.isOpen else { return }
        try hold(saved.orders, for: saved.id, fen: saved.fen)
        try holdPayouts(of: payee, fen: max(1, saved.fen), for: saved.id)
    }

    private func verdict(on fact: ProviderFact, _ decision: CaseDecision?) throws -> FactVerdict {
        guard fact.line != .repeated else {
            return .doubt(.conflict, "the bill has several lines with these ids")
        }
        do {
            if fact.line == .missing { return try check(missing: fact) }
            switch fact.kind {
            case .payment: return try book(payment: fact)
            case .refund: return try compare(fact, withOwn: .refund) ?? book(refund: fact, decision)
            case .payout:
                return try compare(fact, withOwn: .payout)
                    ?? book(payout: fact, from: decision?.wallet)
            case .fee, .coupon: return try book(deduction: fact)
            }
        } catch let rejection as Rejection where rejection.isFinal {
            // An error that no retry can mend must not hold up the rest of a bill.
            return .doubt(.conflict, rejection.text)
        }
    }

    /// Asks the provider about money that the books have on a day whose bill lacks it. Usually it is
    /// on the bill of another day.
    private func check(missing fact: ProviderFact) throws -> FactVerdict {
        func verdict(_ probe: (some TradeRecord)?, _ id: String?) throws -> FactVerdict {
            if let probe, cashier.providers.contains(probe.provider),
                try ask(.query, probe).confirms(fact)
            {
                return .known(id ?? "")
            }
            return .doubt(
                .conflict, "the books have this \(fact.kind), and the bill lacks it",
                trade: id ?? "")
        }
        if fact.kind == .payment {
            let known = try receipt(of: fact.id, under: cashier.account(of: fact.provider).names)
            let report = PaymentReport(provider: fact.provider, transaction: fact.id, fen: fact.fen)
            return try verdict(known ?? cashier.receipt(for: report), known?.id)
        }
        let known = try load(Outgoing.self, fact.id)
        let probe = known.map {
            $0.kind == .refund && $0.actor == Trade.providerActor ? $0.numbered($0.transaction) : $0
        }
        return try verdict(probe, known?.id)
    }

    /// Books a payment of which only the provider's id is known. The provider says what it was for,
    /// and from there on it takes the way of a notification.
    func book(payment fact: ProviderFact) throws -> FactVerdict {
        let account = cashier.account(of: fact.provider)
        func conflict(_ receipt: PaymentReceipt) -> FactVerdict? {
            guard fact.fen > 0, receipt.fen != fact.fen else { return nil }
            let reason = "the provider has taken \(fact.fen) fen, and the books have \(receipt.fen)"
            return .doubt(.conflict, reason, trade: receipt.id)
        }
        if let known = try receipt(of: fact.id, under: account.names) {
            return conflict(known) ?? .known(known.id)
        }
        // An earlier release has counted it, and kept no receipt.
        if try isCounted(fact.id, under: account.names) { return .known("") }
        guard fact.trust > .none else { return .foreign }
        var report = PaymentReport(provider: fact.provider, transaction: fact.id, fen: fact.fen)
        report.paidMs = fact.timeMs
        if cashier.providers.contains(fact.provider) {
            let result = try ask(.query, cashier.receipt(for: report))
            guard result.confirms(fact) else {
                return .doubt(.conflict, "the provider's query does not confirm this payment")
            }
            report.provider = account.namesByApp[result.app] ?? fact.provider
            (report.fen, report.reference, report.paidMs) = (
                result.fen, result.reference, result.timeMs
            )
            // The purpose of an app that is not in the settings may name another system's wallet.
            if result.app.isEmpty || account.namesByApp[result.app] != nil {
                report.read(note: result.note)
            }
        }
        if Trade.kind(ofID: report.reference) == .payment,
            let payment = try load(Payment.self, report.reference),
            account.names.contains(payment.provider)
        {
            report.provider = payment.provider
        } else if fact.trust < .unknown || report.fen <= 0 {
            return .foreign
        }
        try take(report)
        guard let booked = try receipt(of: fact.id, under: account.names) else {
            throw Rejection(.tryAgain, "payment \(fact.id) is not booked yet; try again")
        }
        return conflict(booked) ?? .booked(booked.id)
    }

    /// Ends a refund or payout that the cashier has started by a query. Nil if it has no such trade.
    private func compare(_ fact: ProviderFact, withOwn kind: Trade.Kind) throws -> FactVerdict? {
        guard Trade.kind(ofID: fact.id) == kind, let found = try load(Outgoing.self, fact.id) else {
            return nil
        }
        let known = try send(found, after: fact)
        let reason: String
        if fact.fen > 0, known.fen != fact.fen {
            reason = "the provider has \(fact.fen) fen, and the books have \(known.fen)"
        } else if fact.line == .returned, known.state == .succeeded {
            reason = "the money has come back after the \(kind) had succeeded"
        } else if fact.line == .listed, known.state == .failed,
            try ask(.query, known).state == .succeeded
        {
            reason = "the provider has sent the money, but the \(kind) has failed here"
        } else {
            // One that is still open gets a case of its own if it stays so.
            return .known(known.id)
        }
        return .doubt(.conflict, reason, trade: known.id, fen: known.fen)
    }

    /// Books a payout that the cashier has lost.
    private func book(payout fact: ProviderFact, from named: String?) throws -> FactVerdict {
        guard fact.trust >= .unknown else { return .foreign }
        guard Trade.kind(ofID: fact.id) == .payout, cashier.providers.contains(fact.provider) else {
            return .doubt(.conflict, "the cashier cannot look this payout up")
        }
        var payout = Outgoing(id: fact.id, provider: fact.provider, fen: fact.fen)
        let result = try ask(.query, payout)
        if result.state == .failed { return .known("") }
        guard result.confirms(fact), fact.line == .listed else {
            return .doubt(.conflict, "the provider's query does not confirm this payout")
        }
        // A payout's id ends with the shard of its wallet.
        guard let wallet = WalletName(named ?? result.note), wallet.kind != .external,
            wallet.kind != .escrow,
            wallet.shard(of: cashier.shards) == Trade.shard(ofID: fact.id, of: cashier.shards)
        else {
            return .doubt(
                .noWallet, "the payout names no wallet that can have made it", fen: result.fen)
        }
        payout.provider = cashier.account(of: fact.provider).namesByApp[result.app] ?? fact.provider
        (payout.fen, payout.wallet) = (result.fen, wallet.description)
        payout.setReported(as: result.transaction, atMs: result.timeMs)
        return try .booked(send(add(payout)).id)
    }

    private func book(deduction fact: ProviderFact) throws -> FactVerdict {
        let account = cashier.account(of: fact.provider)
        let new = Deduction(
            id: cashier.id(.fee, [account.key, fact.id]), provider: account.names[0], for: fact)
        let known = try load(Deduction.self, new.id)
        guard known != nil || fact.trust >= .unknown else { return .foreign }
        let saved = try known ?? add(new)
        guard saved.fen == new.fen, saved.isReturned == new.isReturned else {
            return .doubt(
                .conflict, "an earlier bill of this day had \(fact.kind)s of \(saved.fen) fen",
                trade: saved.id)
        }
        return known == nil ? .booked(new.id) : .known(new.id)
    }
}

extension ProviderResult {
    func confirms(_ fact: ProviderFact) -> Bool {
        state == .succeeded && [0, fen].contains(fact.fen)
    }
}
