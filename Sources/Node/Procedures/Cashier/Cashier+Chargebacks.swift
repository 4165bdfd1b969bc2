import EdgeTypes
import Wallets

/// Keeps `WALLET.REVERSE` and the refunds of a top-up from giving the same money back twice.
extension Cashier {
    /// Sets aside what is about to be reversed, so that it can no longer be refunded. The receipt
    /// keeps the total, so a retry sets nothing more aside.
    ///
    /// - Parameters:
    ///   - reversedFen: what earlier parts have reversed.
    ///   - fen: the new part; nil for all that refunds have left. A refund that fails after that
    ///     returns its own amount to the provider.
    ///   - then: gets the most that can be reversed now.
    func chargeBack(
        _ topUp: PaymentReport, after reversedFen: Fen, fen: Fen?,
        then: @escaping @Sendable (Fen) -> Flow
    ) -> Flow {
        @Sendable func reservedFen(_ receipt: Trade) -> Fen {
            receipt.settledFen - receipt.reversedRefunds.values.reduce(0, +) - reversedFen
        }
        @Sendable func reported(in receipt: Trade) -> ReportedRefund? {
            receipt.reportedRefunds.first { $0.match == .alone && $0.fen == fen }
        }
        let edit: @Sendable (inout Trade) -> Void = { receipt in
            guard reported(in: receipt) == nil else { return }
            let missingFen = fen.map { $0 - reservedFen(receipt) } ?? receipt.restFen
            if missingFen > 0, missingFen <= receipt.restFen { receipt.settledFen += missingFen }
        }
        return load(receipt(for: topUp).id) { known, checked in
            if known?.state == .pending {
                return .fail(.tryAgain, "the top-up is still being booked; try again")
            }
            // A top-up of an earlier release has no receipt.
            guard let known, known.state == .paid else { return then(topUp.fen - reversedFen) }
            return change(known, checked: checked, edit) { saved in
                if let fen, reservedFen(saved) < fen, let booked = reported(in: saved) {
                    return .fail(
                        .mismatch,
                        "the provider's refund \(booked.id) of \(fen) fen is booked already; to "
                            + "reverse as much again, do so in two parts")
                }
                // A program may record a refund after its provider has reported it.
                let reportedFen = saved.reportedRefunds.reduce(0) { $0 + $1.fen }
                guard saved.settledFen > 0 || saved.restFen > 0 || reportedFen == saved.fen else {
                    return rejectChargeBack(of: saved, refunds: saved.refundIDs[...])
                }
                return then(reservedFen(saved) + saved.restFen)
            }
        }
    }

    /// The error for a top-up of which its refunds have left nothing. It is final only if they have
    /// all succeeded.
    private func rejectChargeBack(of receipt: Trade, refunds: ArraySlice<String>) -> Flow {
        guard let id = refunds.first(where: { receipt.counts(refund: $0) }) else {
            return .fail(.badArgument, "the top-up was refunded in full; see receipt \(receipt.id)")
        }
        return find(id) {
            $0.state == .succeeded
                ? rejectChargeBack(of: receipt, refunds: refunds.drop { $0 != id }.dropFirst())
                : .fail(
                    .tryAgain, "the top-up's refund \(id) is pending; try again once it has ended")
        }
    }
}
