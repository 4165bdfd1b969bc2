import EdgeTypes
import Wallets

/// The work that waits for one `CallLane`. See `ProviderQueue`.
struct LaneQueue<Listener, Waiter> {
    typealias Action = ProviderQueue<Listener, Waiter>.Action

    /// A running procedure that waits for a turn.
    struct Call {
        let id: String
        let provider: String
        let listener: Listener
        let waiter: Waiter
        /// True if the turn is kept for a call that follows.
        let keepsTurn: Bool
        /// True if, without a turn now, the trade is checked when its turn comes.
        let isDeferrable: Bool
        let sinceMs: Int64
        /// See `TradeWait.retry`.
        var isRetry = false
    }

    private enum Rank: Int, CaseIterable { case call, check, payout, last }

    private static var patienceMs: Int64 { 1_500 }
    /// A procedure that hangs loses its turn and its place after this time.
    private static var leaseMs: Int64 { 30_000 }

    let lane: CallLane
    /// The most calls under way, and the most checks.
    private var places: (calls: Int, checks: Int) {
        (256 * loops, (lane == .payout ? 64 : 32) * loops)
    }
    var loops = 1
    var pacer = CallPacer()
    var payouts = ShardPayouts<Listener>()
    var pause = LanePause()
    private var calls: ArraySlice<Call> = []
    private var checks = DueList<Listener>()
    /// Polls and retries.
    private var last = DueList<Listener>()
    /// Since when each trade is being checked, and since when each has an unused turn.
    private var checking: [String: Int64] = [:]
    private var turns: [String: Int64] = [:]
    private var grantCount = 0

    init(_ lane: CallLane) { self.lane = lane }

    var dueCount: Int { checks.count + checking.count }
    private var hasRecords: Bool {
        checks.count + last.count + payouts.namedCount > 0
            || shortages.contains {
                payouts.oldest(of: $0.key, upToFen: $0.value.passingFen) != nil
            }
    }

    private var shortages: [String: Shortages.Shortage] { pause.shortages.byName }
    private var isFunded: (_ provider: String) -> Bool { { [shortages] in shortages[$0] == nil } }

    func isChecking(_ id: String) -> Bool { checking[id] != nil }

    mutating func add(_ due: TradeDue, from listener: Listener) {
        guard !isChecking(due.id) else { return }
        if due.isPoll {
            last.add(due.id, of: due.provider, listener)
        } else {
            checks.add(due.id, of: due.provider, listener)
        }
    }

    mutating func add(_ waiting: WaitingPayouts, from listener: Listener, nowMs: Int64) {
        var rest = waiting
        rest.next.removeAll { isChecking($0.id) }
        rest.bySize.removeAll { isChecking($0.id) }
        payouts.replace(rest, from: listener, nowMs: nowMs)
        for id in waiting.retries where !isChecking(id) {
            last.add(id, of: waiting.provider, listener)
        }
    }

    /// - Parameter isInLine: true for a payout that must not overtake those that wait.
    mutating func add(_ call: Call, isInLine: Bool, into actions: inout [Action]) {
        if turns[call.id] != nil {
            if !call.keepsTurn { turns[call.id] = nil }
            return actions.append(.proceed(call.waiter))
        }
        let servedInTime = Int(pacer.perSecond * Double(Self.patienceMs) / 1_000) + 1
        guard calls.count < min(places.calls, pacer.isPacing ? servedInTime : .max),
            !lane.sends || pause.isInDoubt || call.sinceMs >= pause.probeMs ?? .min,
            call.sinceMs >= shortages[call.provider]?.probeMs ?? .min,
            !isInLine || !payouts.namesAny(where: { $0 == call.provider || shortages[$0] == nil })
        else { return reject(call, into: &actions) }
        calls.append(call)
    }

    private mutating func reject(_ call: Call, into actions: inout [Action]) {
        if call.isDeferrable, call.isRetry {
            last.add(call.id, of: call.provider, call.listener)
        } else if call.isDeferrable {
            checks.add(call.id, of: call.provider, call.listener)
        }
        actions.append(.reject(call.waiter))
    }

    mutating func returnTurn(of id: String, nowMs: Int64) {
        if turns.removeValue(forKey: id) != nil { pacer.end(.unused, nowMs: nowMs) }
    }

    mutating func endCheck(of id: String, nowMs: Int64) {
        checking[id] = nil
        pause.shortages.end(id)
        returnTurn(of: id, nowMs: nowMs)
    }

    mutating func removeStale(nowMs: Int64) {
        payouts.removeStale(nowMs: nowMs)
        for (id, sinceMs) in checking where nowMs - sinceMs > Self.leaseMs {
            checking[id] = nil
            pause.shortages.end(id)
        }
        for (id, sinceMs) in turns where nowMs - sinceMs > Self.leaseMs {
            returnTurn(of: id, nowMs: nowMs)
        }
    }

    /// Gives out the turns that are due, and returns when to call this again.
    mutating func advance(nowMs: Int64, into actions: inout [Action]) -> Int64 {
        while let call = calls.first, nowMs - call.sinceMs >= Self.patienceMs {
            reject(calls.removeFirst(), into: &actions)
        }
        if pause.isInDoubt {
            for call in calls where call.isRetry { reject(call, into: &actions) }
            calls.removeAll(where: \.isRetry)
        }
        while !calls.isEmpty || hasRecords {
            let pausedMs = (pause.probeMs ?? nowMs) - nowMs
            // An operator's or a notification's query does not wait for the end of a pause.
            let mayAsk = pause.probeMs != nil && !lane.sends && !calls.isEmpty
            let untried =
                pause.isInDoubt ? [Rank.call, .check, .payout].first { isWaiting($0) } : nil
            let mayPass = mayAsk || untried != nil
            var waitMs = max(pacer.waitMs(nowMs: nowMs), mayPass ? 0 : pausedMs)
            if waitMs == 0 {
                if pacer.running < min(places.calls, mayAsk ? .max : pause.places) {
                    if tryUnfunded(nowMs: nowMs, into: &actions) { continue }
                    if let rank = mayAsk ? .call : untried ?? nextRank {
                        grant(rank, nowMs: nowMs, into: &actions)
                        continue
                    }
                }
                // The end of a call or a check usually comes first.
                waitMs = shortages.values.map { $0.probeMs - nowMs }.filter { $0 > 0 }
                    .reduce(1_000, min)
            }
            return min(nowMs + waitMs, calls.first.map { $0.sinceMs + Self.patienceMs } ?? .max)
        }
        return .max
    }

    /// Takes a payout of a name that lacks funds, if one may go now.
    private mutating func tryUnfunded(nowMs: Int64, into actions: inout [Action]) -> Bool {
        for (name, shortage) in shortages.sorted(by: { $0.key < $1.key })
        where shortage.tried == nil {
            let (overtakes, isOwn) = (
                nowMs < shortage.probeMs, { (other: String) in other == name }
            )
            guard
                let next =
                    overtakes
                    ? payouts.oldest(of: name, upToFen: shortage.passingFen)
                    : checks.removeFirst(where: isOwn) ?? payouts.removeOldest(where: isOwn)
                        ?? last.removeFirst(where: isOwn)
            else { continue }
            payouts.remove(next.id)
            beginCheck(next, nowMs: nowMs, into: &actions)
            if isChecking(next.id) {
                pause.shortages.begin(next.id, of: name, overtakes: overtakes)
            }
            return true
        }
        return false
    }

    private func isWaiting(_ rank: Rank) -> Bool {
        let (mayCheck, isFunded) = (checking.count < places.checks, isFunded)
        return switch rank {
        case .call: !calls.isEmpty
        case .check: mayCheck && checks.hasAny(where: isFunded)
        case .payout: mayCheck && payouts.namesAny(where: isFunded)
        case .last: mayCheck && last.hasAny(where: isFunded)
        }
    }

    /// Every fourth turn is offered to one of the lower ranks first, so that none starves.
    private var nextRank: Rank? {
        let favoured = Rank.allCases[grantCount % 4 == 3 ? 1 + grantCount / 4 % 3 : 0]
        return isWaiting(favoured) ? favoured : Rank.allCases.first(where: isWaiting)
    }

    private mutating func grant(_ rank: Rank, nowMs: Int64, into actions: inout [Action]) {
        grantCount += 1
        let isFunded = isFunded
        let next: (id: String, listener: Listener)?
        switch rank {
        case .call:
            let call = calls.removeFirst()
            if call.keepsTurn { keepTurn(for: call.id, nowMs: nowMs) } else { pacer.begin() }
            return actions.append(.proceed(call.waiter))
        case .check: next = checks.removeFirst(where: isFunded)
        case .payout: next = payouts.removeOldest(where: isFunded)
        case .last: next = last.removeFirst(where: isFunded)
        }
        guard let next else { preconditionFailure("a turn was given to an empty rank") }
        beginCheck(next, nowMs: nowMs, into: &actions)
    }

    private mutating func beginCheck(
        _ next: (id: String, listener: Listener), nowMs: Int64, into actions: inout [Action]
    ) {
        guard !isChecking(next.id), turns[next.id] == nil else { return }
        checking[next.id] = nowMs
        keepTurn(for: next.id, nowMs: nowMs)
        actions.append(.check(id: next.id, lane, next.listener))
    }

    private mutating func keepTurn(for id: String, nowMs: Int64) {
        if turns.updateValue(nowMs, forKey: id) == nil { pacer.begin() }
        precondition(turns.count <= pacer.running, "a turn is not counted")
    }
}
