import EdgeTypes

/// How far a `STOCK.WITHDRAW` has come. The treasury stores it under the request id.
struct WithdrawalProgress: Sendable {
    let wanted: Int64
    var taken: Int64 = 0
    var isDone = false

    /// Each count takes 30 bits, which hold `Limits.unitsPerPool`.
    private static let countMask: Int64 = (1 << 30) - 1
    /// The top three bits, which tell the value from that of a refill.
    private static let tag: Int64 = 0b010

    /// The value of an `OperatorRequest`: the tag, `isDone`, `wanted` and `taken`.
    var value: Int64 { (Self.tag << 61) | (isDone ? (1 << 60) : 0) | (wanted << 30) | taken }

    init(wanted: Int64) { self.wanted = wanted }

    /// Returns nil if the value is not that of a withdrawal of `wanted` units.
    init?(_ value: Int64, wanted: Int64) {
        self.wanted = wanted
        taken = value & Self.countMask
        isDone = value & (1 << 60) != 0
        guard self.value == value, taken <= wanted else { return nil }
    }
}

/// Takes unsold units out of a SKU. `PendingCommands+Withdrawals.swift` describes the protocol.
extension Treasury {
    /// The progress of a request; nil if its id was used with other values.
    func progress(ofWithdrawal requestHash: UInt64, wanted: Int64) -> WithdrawalProgress? {
        guard let seen = request(requestHash) else { return WithdrawalProgress(wanted: wanted) }
        return WithdrawalProgress(seen.value, wanted: wanted)
    }

    /// True if the step continues its request and the treasury holds its units.
    public func canApply(_ step: StockWithdrawal) -> Bool {
        guard definition.kind == .stock, !isBranch, !control.closing, step.requestHash != 0,
            (1...Limits.unitsPerPool).contains(step.wanted),
            let progress = progress(ofWithdrawal: step.requestHash, wanted: step.wanted)
        else { return false }
        return !progress.isDone && step.units >= 0
            && step.units <= min(unallotted, step.wanted - progress.taken)
    }

    /// Takes the step's units from the parts, in order.
    ///
    /// - Precondition: `canApply`.
    public mutating func apply(_ step: StockWithdrawal) {
        guard canApply(step),
            var progress = progress(ofWithdrawal: step.requestHash, wanted: step.wanted)
        else { preconditionFailure("a withdrawal does not follow") }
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
        progress.taken += step.units
        progress.isDone = step.isDone
        applyDecision(step.requestHash, value: progress.value)
    }

    /// True if recall rounds have found the slices of every part empty.
    var areSlicesEmpty: Bool { holding.allSatisfy { parts[$0].empty != nil } }
}
