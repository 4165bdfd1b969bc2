import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// Prices and completes orders, where their shards have left that to the listener.
extension Clerk {
    func find(reference: String) throws -> OrderView {
        guard let claim = try load(NameClaim.self, id(ofReference: reference)) else {
            throw Rejection.missing(order: reference)
        }
        return try find(order: claim.order)
    }

    private func id(ofReference reference: String) -> String {
        cashier.id(.claim, ["reference", reference, ""])
    }

    @discardableResult
    func changeAccount(of order: String, _ edit: (inout OrderAccount) -> Void) throws
        -> OrderAccount
    {
        try once { try change(OrderAccount.self, cashier.accountID(of: order), edit) }
    }

    /// Writes the account that a rule returns. If the account has changed, the rule decides again.
    func changeAccount(in view: OrderView, by rule: (OrderView) throws -> OrderAccount?) throws
        -> OrderView
    {
        guard let known = view.account else { return view }
        var latest = view
        latest.know(
            account: try change(known) {
                var seen = view
                seen.know(account: $0)
                if let next = try? rule(seen) { $0 = next }
            })
        return latest
    }

    /// `ORDER.PRICE`: gives an unpaid order its account, and makes its reference lead to it.
    func price(_ id: String, _ terms: OrderAccount.Terms, goodsFen: Fen?) throws -> OrderView {
        // A reference is claimed before its account is written.
        let step = terms.reference.isEmpty ? terms.step(goodsFen: goodsFen) : nil
        var view = try (step.map { try self.view(of: id, after: $0) } ?? self.view(of: id))
            .existing(id)
        func account() throws -> OrderAccount {
            let accountID = view.account?.id ?? cashier.accountID(of: view.order.id)
            return try decide {
                try OrderRules.price(terms, goodsFen: goodsFen, as: accountID, view)
            }
        }
        let new = try account()
        guard view.account == nil else { return view }
        if !terms.reference.isEmpty {
            var claim = NameClaim(id: self.id(ofReference: terms.reference), state: .closed)
            claim.order = new.order
            // A shop whose database was restored uses its numbers again.
            try change(add(claim)) { $0.order = new.order }
            view = try self.view(of: id, after: .add(record: new.bytes)).existing(id)
        }
        if view.account == nil { view.know(account: try add(account())) }
        _ = try account()
        return view
    }

    /// `ORDER.COMPLETE`.
    func complete(_ id: String) throws -> OrderView {
        var view = try self.view(of: id, after: .complete).existing(id)
        if let known = view.account, known.isHeld {
            try reviewHolds(of: known)
            view.know(account: try find(OrderAccount.self, known.id))
        }
        view = try changeAccount(in: view) { try OrderRules.complete($0, nowMs: cashier.nowMs) }
        _ = try decide(&view) { try OrderRules.complete($0, nowMs: cashier.nowMs) }
        return view
    }
}

extension OrderAccount.Terms {
    fileprivate func step(goodsFen: Fen?) -> OrderStep? {
        let fee = WalletName(feeWallet).map { WalletFee(wallet: $0, basisPoints: feeBasisPoints) }
        return WalletName(payee).map {
            .price(
                payee: $0, fee: fee, goodsFen: goodsFen, shippingFen: shippingFen,
                discountFen: discountFen)
        }
    }
}
