public import EdgeTypes
public import EdgeWire

/// Decides what a change of a rain by a member of staff needs.
///
/// A change that lets fewer people take the money, or one person more of it, needs what the rain
/// itself would need. That is judged by its result, against the terms that were approved or counted.
public struct RainJudge: Sendable {
    public enum Change: Sendable {
        case alter(PoolArguments)
        case replace(PoolArguments)
        case resume
        /// Ends the open round now.
        case draw
    }

    public enum Stake: Equatable, Sendable {
        case fen(Fen)
        /// It has a named prize without a value, so only an approval covers it.
        case unknown
    }

    /// A show runs early or late, so an opening this far from the approved time is free.
    public static let earlyMs: Int64 = 30 * 60_000
    public static let lateMs: Int64 = 3 * 3_600_000

    /// ¥10 million, so that no sum of prizes overflows.
    public static let mostPrizeFen: Fen = 1_000_000_000

    /// Only its opening and its limit count. It begins as the rain's present terms.
    public var approved: PoolTerms
    private let rain: PoolFacts
    private let prizeFen: [String: Fen]
    private let nowMs: UnixMs

    /// - Parameter prizeFen: the value of one prize, by its name.
    public init(_ rain: PoolFacts, prizeFen: [String: Fen], nowMs: UnixMs) {
        precondition(rain.draft.kind != .stock)
        (self.rain, self.prizeFen, self.nowMs) = (rain, prizeFen, nowMs)
        approved = rain.draft.terms
        if approved.opensMs == 0 {
            approved.opensMs = rain.openedMs ?? rain.pauses.first?.fromMs ?? nowMs
        }
    }

    /// What creating a rain needs: its total, and the value of its named prizes.
    public static func stake(of draft: PoolDraft, prizeFen: [String: Fen]) -> Stake {
        // The creation rejects such values, and they could overflow here.
        guard draft.problem == nil else { return .fen(draft.amountFen) }
        let isValued = draft.tiers.allSatisfy { $0.prize.isEmpty || prizeFen[$0.prize] != nil }
        return isValued ? .fen(draft.adding(prizeFen).amountFen) : .unknown
    }

    /// Nil if the change is free.
    public func stake(of change: Change) -> Stake? {
        let new = result(of: change)
        let isBound =
            switch change {
            case .alter: movesOpening(new) || raisesShare(new)
            // The replacement rejects an invalid draft, whose values could overflow here.
            case .replace:
                new.problem == nil
                    && (movesOpening(new) || raisesShare(new) || narrowsAudience(new))
            case .resume:
                rain.isPaused && new.terms.opensMs <= nowMs && !isOnTime(nowMs) && !isShortBreak
            case .draw: isEarlyDraw
            }
        return isBound && !rain.isClosingForGood ? Self.stake(of: new, prizeFen: prizeFen) : nil
    }

    /// The rain after the change. A replacement that names no limit gets the highest to which the old
    /// rain could be altered meanwhile.
    public func result(of change: Change) -> PoolDraft {
        var new = rain.draft
        switch change {
        case .alter(let given): new = new.applying(given)
        case .replace(let given):
            new = rain.draft(named: new.name, given)
            if given[.limit] == nil { new.terms.limit = allowedLimit }
        case .resume, .draw: break
        }
        new.terms = new.terms.resolved(from: nowMs)
        // Closing is never judged, and a closing time must not make the draft invalid.
        new.terms.closesMs = 0
        return new
    }

    /// True if the rain was open, and has been paused for at most `lateMs`. Pauses with little time
    /// between them count as one.
    private var isShortBreak: Bool {
        guard var sinceMs = rain.pauses.last?.fromMs else { return false }
        for pause in rain.pauses.dropLast().reversed() {
            guard sinceMs - (pause.untilMs ?? sinceMs) < Self.earlyMs else { break }
            sinceMs = pause.fromMs
        }
        return rain.draft.terms.opensMs <= sinceMs && nowMs - sinceMs <= Self.lateMs
    }

    private var allowedLimit: UInt32 { max(approved.limit, rain.draft.terms.limit) }

    private func isOnTime(_ timeMs: UnixMs) -> Bool {
        (-Self.earlyMs...Self.lateMs).contains(timeMs &- approved.opensMs)
    }

    private func movesOpening(_ new: PoolDraft) -> Bool {
        new.terms.opensMs != rain.draft.terms.opensMs && !isOnTime(max(new.terms.opensMs, nowMs))
    }

    private func narrowsAudience(_ new: PoolDraft) -> Bool {
        if new.isRedirected(from: rain.draft) { return true }
        guard let old = rain.draft.draw, let draw = new.draw else { return false }
        return draw.roundMs < old.roundMs || draw.rounds < old.rounds
    }

    /// True if some number of people could take more than before, or could expect more.
    private func raisesShare(_ draft: PoolDraft) -> Bool {
        let (old, new) = (rain.draft.adding(prizeFen), draft.adding(prizeFen))
        let (oldLimit, newLimit) = (Int64(allowedLimit), Int64(max(1, new.terms.limit)))
        func raisesMean(from before: Int64, to after: Int64) -> Bool {
            Int128(after) * Int128(min(newLimit, new.units)) * Int128(old.units)
                > Int128(before) * Int128(min(oldLimit, old.units)) * Int128(new.units)
        }
        if raisesMean(from: old.amountFen, to: new.amountFen) { return true }
        for name in new.tiers.map(\.prize) where !name.isEmpty {
            let (before, after) = (old.count(ofPrize: name), new.count(ofPrize: name))
            if after > before { return true }
            if prizeFen[name] == nil, raisesMean(from: before, to: after) { return true }
        }
        // The mean covers the largest crowds. For others, the difference is largest where the new
        // rain's packets change their size.
        var (packets, crowds): (Int64, [Int64]) = (0, [1])
        for tier in new.tiers.sorted(by: { $0.fen > $1.fen }) {
            packets += tier.count
            crowds += [max(1, packets / newLimit), packets / newLimit + 1]
        }
        return crowds.contains {
            new.fen(inLargest: $0 * newLimit) > old.fen(inLargest: $0 * oldLimit)
        }
    }

    /// A round that was extended has more time left, so its opening is looked at too.
    private var isEarlyDraw: Bool {
        guard let rule = rain.draft.draw, let round = rain.round else { return false }
        if round.number == 1, !rain.wasEverPaused, let openedMs = rain.openedMs,
            nowMs - openedMs >= rule.roundMs / 2
        {
            return false
        }
        return round.drawsAtMs - nowMs > rule.roundMs / 2
    }
}

extension PoolFacts {
    /// A rain that has closed for a replacement lives on in its successor, which a repeat creates.
    fileprivate var isClosingForGood: Bool { isClosing && successor == nil }
}

extension PoolDraft {
    /// The rain with the value of each named prize added to its packets. It must be valid.
    fileprivate func adding(_ prizeFen: [String: Fen]) -> PoolDraft {
        var valued = self
        for (index, tier) in tiers.enumerated() {
            let fen = prizeFen[tier.prize] ?? 0
            valued.tiers[index].fen += fen
            valued.amountFen += tier.count * fen
        }
        return valued
    }

    fileprivate func count(ofPrize name: String) -> Int64 {
        tiers.reduce(0) { $0 + ($1.prize == name ? $1.count : 0) }
    }
}
