import EdgeTypes

/// How far a `STOCK.WITHDRAW` has come. The treasury stores it under the request id.
struct WithdrawalProgress: Sendable {
    let wanted: Int64
    let leavesPending: Bool
    var taken: Int64 = 0
    var isDone = false

    /// Each count takes 30 bits, which hold `Limits.unitsPerPool`.
    private static let countMask: Int64 = (1 << 30) - 1
    /// The top three bits, which tell the value from that of a refill.
    private var tag: Int64 { leavesPending ? 0b011 : 0b010 }

    /// The value of an `OperatorRequest`: the tag, `isDone`, `wanted` and `taken`.
    var value: Int64 { (tag << 61) | (isDone ? (1 << 60) : 0) | (wanted << 30) | taken }

    /// The units that the request adds to the SKU's pending ones.
    var leftPending: Int64 { leavesPending && isDone ? wanted - taken : 0 }

    init(wanted: Int64, leavesPending: Bool) {
        self.wanted = wanted
        self.leavesPending = leavesPending
    }

    /// Returns nil if the value is not that of a withdrawal of `wanted` units.
    init?(_ value: Int64, wanted: Int64) {
        self.init(wanted: wanted, leavesPending: value & (1 << 61) != 0)
        taken = value & Self.countMask
        isDone = value & (1 << 60) != 0
        guard self.value == value, taken <= wanted else { return nil }
    }
}

/// Takes unsold units out of a SKU. `PendingCommands+Withdrawals.swift` describes the protocol.
extension Treasury {
    /// The progress of a request; nil if its id was used with other values.
    func progress(ofWithdrawal requestHash: UInt64, wanted: Int64, leavesPending: Bool)
        -> WithdrawalProgress?
    {
        guard let seen = request(requestHash) else {
            return WithdrawalProgress(wanted: wanted, leavesPending: leavesPending)
        }
        let progress = WithdrawalProgress(seen.value, wanted: wanted)
        return progress?.leavesPending == leavesPending ? progress : nil
    }

    /// The progress of a step's request after the step; nil if the step does not continue it.
    private func progress(after step: StockWithdrawal) -> WithdrawalProgress? {
        guard (1...Limits.unitsPerPool).contains(step.wanted),
            var progress = progress(
                ofWithdrawal: step.requestHash, wanted: step.wanted,
                leavesPending: step.leavesPending),
            !progress.isDone, step.units <= step.wanted - progress.taken
        else { return nil }
        progress.taken += step.units
        progress.isDone = step.isDone
        return progress
    }

    /// The SKU's pending units after a step; nil if the step does not follow.
    func pendingUnits(after step: StockWithdrawal) -> Int64? {
        guard step.requestHash == 0 else {
            return progress(after: step).map { pendingUnits + $0.leftPending }
        }
        return step.units > 0 && step.units <= pendingUnits ? pendingUnits - step.units : nil
    }

    /// The step that takes pending units out of the treasury; nil if there are none to take.
    func pendingStep(_ stamp: CorrectionStamp) -> StockWithdrawal? {
        let units = min(pendingUnits, unallotted)
        guard units > 0 else { return nil }
        var step = StockWithdrawal(
            pool: pool, units: units, wanted: pendingUnits, isDone: units == pendingUnits,
            requestHash: 0, actor: Text64())
        (step.stamp, step.pendingUnits) = (stamp, pendingUnits - units)
        return step
    }

    /// True if the step continues its request and the treasury holds its units.
    public func canApply(_ step: StockWithdrawal) -> Bool {
        guard definition.kind == .stock, !isBranch, control.takesWithdrawals,
            step.units >= 0, step.units <= unallotted, let pending = pendingUnits(after: step)
        else { return false }
        guard step.stamp != nil else { return step.requestHash != 0 && !step.leavesPending }
        return step.pendingUnits == pending && pending <= Limits.unitsPerPool
    }

    /// Takes the step's units from the parts, in order.
    ///
    /// - Precondition: `canApply`.
    public mutating func apply(_ step: StockWithdrawal) {
        precondition(canApply(step), "a withdrawal does not follow")
        var left = step.units
        for part in parts.indices {
            let units = min(left, parts[part].unallotted.count)
            guard units > 0 else { continue }
            let isTaken = parts[part].unallotted.take([UnitRange(start: 0, count: units)])
            precondition(isTaken, "a withdrawal exceeds the treasury")
            stir(part)
            left -= units
        }
        funded -= step.units
        if step.stamp != nil { pendingUnits = step.pendingUnits }
        guard step.requestHash != 0, let progress = progress(after: step) else { return }
        // A request that began before the upgrade stays where it is.
        if let stamp = step.stamp,
            corrections[step.requestHash] != nil || request(step.requestHash) == nil
        {
            corrections.put(step.requestHash, value: progress.value, stamp)
        } else {
            applyDecision(step.requestHash, value: progress.value)
        }
    }

    /// Why the SKU has no room for the id of another refill or withdrawal; nil if it has.
    func correctionProblem(_ stamp: CorrectionStamp) -> String? {
        guard !corrections.hasRoom(stamp) else { return nil }
        return "SKU '\(definition.name)' has had \(Limits.correctionsPerDay) REFILL and WITHDRAW "
            + "commands within a day, which is the limit; send fewer and larger ones"
    }

    /// True if recall rounds have found the slices of every part empty.
    var areSlicesEmpty: Bool { holding.allSatisfy { parts[$0].empty != nil } }
}
