import EdgeMachine
import EdgeTypes
import Wallets

/// Lets each `TRANSACTION` that staff name pay one refund.
///
/// A decision claims its number before it is recorded. If another decision overtakes it, the number
/// is free again once that refund has ended.
extension Clerk {
    /// - Parameter booked: the refund with this number, if the books have it already.
    func claim(transaction number: String, bookedAs booked: Trade? = nil, for owner: String) throws
    {
        try once {
            var new = TransactionClaim(id: claimID(number, booked), state: .closed)
            new.owner = owner
            let known = try add(new)
            guard known.owner != owner else { return }
            guard try !isInUse(known, number) else {
                throw Rejection(
                    .mismatch,
                    "TRANSACTION \(number) was given for another refund, \(known.owner); if one bank "
                        + "transfer has paid both, add a suffix such as /2")
            }
            let saved = try change(known) { if $0.owner == known.owner { $0.owner = owner } }
            guard saved.owner == owner else {
                throw Rejection(.tryAgain, "TRANSACTION \(number) has just been used; try again")
            }
        }
    }

    /// Frees the number of a repayment that will never be made, by giving it to its dismissed case.
    func handOver(transaction number: String, from owner: String, to dismissed: String) throws {
        try change(TransactionClaim.self, claimID(number, nil)) {
            if $0.owner == owner { $0.owner = dismissed }
        }
    }

    /// The id of the repayment or case for which staff have named a booked refund.
    func owner(of booked: Trade) throws -> String? {
        try load(TransactionClaim.self, claimID(booked.transaction, booked)).flatMap {
            try isInUse($0, booked.transaction) ? $0.owner : nil
        }
    }

    /// A cart's refund is divided among its orders, and each part can pay a refund of its own.
    private func claimID(_ number: String, _ booked: Trade?) -> String {
        let part = booked.flatMap { Repayment($0)?.plan.way == .cleared ? $0.id : nil }
        return cashier.id(.claim, ["transaction", number, part ?? ""])
    }

    private func isInUse(_ claim: TransactionClaim, _ number: String) throws -> Bool {
        // The decision may still be under way.
        guard let owner = try load(claim.owner), !owner.isOpen else { return true }
        let paid = try CashierCase(owner).flatMap { try load($0.about) } ?? owner
        return paid.state != .failed && paid.transaction == number
    }
}
