import EdgeTypes

/// What the home can prove about the total of a pool that has had a loss. INFO shows it.
package enum TotalProof: String, CaseIterable, Sendable {
    /// Each unit is in exactly one treasury or slice.
    case complete
    /// The same once a return has also taken the home's doubtful units.
    case returnable
    /// A treasury may have allotted its units in the lost end of its log, to a holder that has lost
    /// its own.
    case doubtful
    /// Units are missing or counted twice: a transfer was lost on one side, or is on its way.
    case contradicted

    init(_ home: Treasury, _ inquiry: Inquiry) {
        let (slices, branches) = (inquiry.totals, inquiry.inBranches(of: home))
        let inSlices =
            slices.held + slices.granted + slices.pending + slices.quarantined + slices.retired
        let inTreasuries = home.unallotted + home.returned + branches.held + branches.returned
        if inSlices + inTreasuries != home.funded {
            self = .contradicted
        } else {
            // A holder with a complete log would show such an allotment in the sum.
            let hasLostHolder = inquiry.lost.contains {
                home.has($0.slice) || home.has(Holder.branch(beside: $0.slice))
            }
            if inquiry.doubtedByBranches > 0 {
                self = .doubtful
            } else if hasLostHolder, home.doubtfulUnits > 0 {
                self = home.doubtfulAllotments(inquiry).isEmpty ? .doubtful : .returnable
            } else {
                self = .complete
            }
        }
    }
}

extension Treasury {
    /// The allotments that bring all doubtful units to quarantined slices. Empty if there are none,
    /// as when the home has given some of those units away since its loss.
    func doubtfulAllotments(_ inquiry: Inquiry) -> [UnitTransfer] {
        guard allots, !control.closing, definition.draw == nil else { return [] }
        var (left, transfers) = (doubtfulUnits, [UnitTransfer]())
        for part in parts {
            let units = part.unallotted.front(left, most: Limits.rangesPerSlice)
            guard let lost = inquiry.lost.first(where: { part.holders.contains($0.slice) }),
                let transfer = allotment(lost.slice, units)
            else { continue }
            transfers.append(transfer)
            left -= transfer.units
        }
        return left == 0 ? transfers : []
    }
}

/// A pool after a loss, as its INFO shows it, and the commands after which it serves all its users, or
/// is closed. `downpour recover` and the simulator's operator read INFO again after each step.
package struct QuarantinedPool: Hashable, Sendable {
    package enum Step: Sendable {
        /// `CLOSE`: the pool could grant more than its total, or keep users waiting for good.
        case close
        /// `RESOLVE … RETURN`.
        case giveBack
        /// `RESOLVE … RELEASE`. After a return, it opens the slices empty.
        case release
    }

    package let isClosing: Bool
    /// True for a rain that pays into wallets.
    package let isFunded: Bool
    package let slices: Int64
    package let quarantinedSlices: Int64
    /// With those that a return takes from the home.
    package let quarantinedUnits: Int64
    /// The value of those units: the packets' amounts, or the stock at its present price.
    package let quarantinedFen: Int64
    /// Nil if the home runs an earlier release, which proves nothing.
    package let proof: TotalProof?

    /// Takes the fields of an INFO by their names.
    package init(text: (String) -> String?, number: (String) -> Int64?) {
        isClosing = ["closing", "closed"].contains(text(PoolStatus.state.rawValue))
        isFunded = text("from") != nil
        slices = number("slices") ?? 0
        quarantinedSlices = number(PoolStatus.lost.rawValue) ?? 0
        quarantinedUnits =
            (number(PoolStatus.quarantined.rawValue) ?? 0)
            + (number(PoolStatus.doubtful.rawValue) ?? 0)
        let price = quarantinedUnits.multipliedReportingOverflow(by: number("price") ?? 0)
        quarantinedFen =
            number(PoolStatus.quarantinedFen.rawValue)
            ?? (price.overflow ? .max : price.partialValue)
        proof = text(PoolStatus.proof.rawValue).flatMap(TotalProof.init)
    }

    /// Nil if every user is served, or the pool is closed and has no quarantined units.
    ///
    /// - Parameter sellsAgain: true if units without money behind them may be granted a second time.
    package func nextStep(sellsAgain: Bool) -> Step? {
        if isClosing { return quarantinedUnits > 0 ? .giveBack : nil }
        if proof == .contradicted { return .close }
        guard quarantinedSlices > 0 else { return nil }
        if sellsAgain, !isFunded { return .release }
        guard proof == .complete || proof == .returnable else { return .close }
        return quarantinedUnits > 0 ? .giveBack : .release
    }

    /// True if the next step depends on an operator's answer.
    package var needsAnswer: Bool { nextStep(sellsAgain: true) != nextStep(sellsAgain: false) }
}
