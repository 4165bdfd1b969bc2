import EdgeTypes

/// The only conversion between an `OrderAccount` and its released form, which has the columns of a
/// payment. The store has every account in that form, and `CashierViews` reads it. Journals,
/// snapshots and peers have it for the orders of releases up to 0.8.0.
extension Trade {
    /// The released form of an account; any other trade as it is. It leaves out the provider, the
    /// transaction and the payer, which the receipt or the charge has too.
    var inColumns: Trade {
        guard let own = accountFields else { return self }
        let terms = own.terms
        var flat = self
        flat.accountFields = nil
        (flat.wallet, flat.orderPayment) = (terms.payee, terms.feeWallet)
        (flat.reference, flat.receipt) = (terms.reference, own.source)
        (flat.refundedFen, flat.settledFen) = (own.refundedFen, own.releasedFen)
        (flat.paidMs, flat.expiresMs) = (own.paidMs, own.completedMs)
        flat.transaction =
            "\(terms.listedFen),\(terms.goodsFen),\(terms.shippingFen),\(terms.discountFen),"
            + "\(terms.feeBasisPoints)" + (own.writtenOffFen > 0 ? ",\(own.writtenOffFen)" : "")
        flat.refunds = own.refunds.map {
            "\($0.id):\($0.fen),\($0.payeeFen),\($0.feeFen),\($0.enteredFen)"
        }.joined(separator: " ")
        flat.reason = own.holds.joined(separator: " ")
        return flat
    }

    /// Undoes `inColumns`. A malformed account keeps its columns, and no `OrderAccount` reads it.
    mutating func leaveColumns() {
        func numbers(_ list: Substring) -> [Fen] {
            list.split(separator: ",").compactMap { Fen($0) }
        }
        guard kind == .order, case let terms = numbers(transaction[...]),
            (5...6).contains(terms.count)
        else { return }
        var own = OrderAccount.Fields()
        for word in refunds.split(separator: " ") {
            guard case let parts = numbers(word.dropFirst(33)), parts.count == 4 else { return }
            own.refunds.append(
                OrderAccount.Refund(
                    id: String(word.prefix(32)), fen: parts[0], payeeFen: parts[1],
                    feeFen: parts[2], enteredFen: parts[3]))
        }
        (own.terms.listedFen, own.terms.goodsFen) = (terms[0], terms[1])
        (own.terms.shippingFen, own.terms.discountFen) = (terms[2], terms[3])
        (own.terms.feeBasisPoints, own.writtenOffFen) = (terms[4], terms.count == 6 ? terms[5] : 0)
        (own.terms.payee, own.terms.feeWallet) = (wallet, orderPayment)
        (own.terms.reference, own.source) = (reference, receipt)
        (own.refundedFen, own.releasedFen) = (refundedFen, settledFen)
        (own.paidMs, own.completedMs) = (paidMs, expiresMs)
        own.holds = reason.split(separator: " ").map { String($0) }
        (wallet, orderPayment, reference, receipt) = ("", "", "", "")
        (transaction, refunds, reason) = ("", "", "")
        (refundedFen, settledFen, paidMs, expiresMs) = (0, 0, 0, 0)
        accountFields = own
    }
}
