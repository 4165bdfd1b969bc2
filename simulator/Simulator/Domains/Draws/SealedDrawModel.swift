import EdgeCluster
import EdgeMemory
import EdgeTypes
import Pools

/// What `DrawsOracle` knows of one draw that keeps every entry. A method that returns a text has found a fault.
///
/// It ranks all committed entries itself, and takes nothing from shortlists or tallies.
struct SealedDrawModel {
    private struct Round {
        /// When each user's entry and win were committed.
        var enteredNs: [String: UInt64] = [:]
        var wonNs: [String: UInt64] = [:]
        var waiting: Set<String> = []
        var endedNs = UInt64.max
    }

    private struct Slice {
        var progress = DrawProgress()
        var rounds: [Int64: Round] = [:]
        var isClosing = false
    }

    private let definition: PoolDefinition
    private let rule: DrawRule
    private let parts: [PartSlices]
    private var slices: [Slice]
    private var treasuries: [DrawProgress]
    private var winners: [String] = []
    private var shares: [LotCheck.Share] = []
    /// The home's.
    var control: PoolControl
    /// The slices that were ever quarantined, which count as empty.
    var lostSlices: Set<UInt32> = []

    init?(_ definition: PoolDefinition) {
        guard let rule = definition.draw, rule.keepsEveryEntry else { return nil }
        (self.definition, self.rule) = (definition, rule)
        parts = SliceMap(definition, pool: .of(definition.kind.family, definition.name)).parts
        slices = Array(repeating: Slice(), count: Int(definition.slices))
        treasuries = parts.map { _ in DrawProgress() }
        control = PoolControl(version: 1, terms: definition.initial)
    }

    mutating func noteClosing(_ slice: UInt32) { slices[Int(slice)].isClosing = true }

    mutating func enter(_ users: [String], _ round: RoundName, nowNs: UInt64) -> String? {
        let slice = Int(round.slice)
        let progress = slices[slice].progress
        guard (round.number, .entering) >= (progress.round, progress.phase) else {
            return "\(users) enter after the seal"
        }
        for user in users {
            guard slices[slice].rounds[round.number]?.enteredNs[user] == nil else {
                return "\(user) enters a round twice"
            }
            slices[slice].rounds[round.number, default: Round()].enteredNs[user] = nowNs
            slices[slice].rounds[round.number]?.waiting.insert(user)
        }
        return nil
    }

    /// - Parameter round: nil for a user who is served in order of arrival.
    mutating func decide(
        _ user: String, hasWon: Bool, slice number: UInt32, round: Int64?, nowNs: UInt64
    ) -> String? {
        let slice = Int(number)
        let progress = slices[slice].progress
        guard let round else {
            return progress.phase == .inOrderOfArrival
                ? nil : "\(user) is served before the draw is over"
        }
        let order = DrawOrder(seed: definition.seed, salt: progress.salt, round: round)
        let best = slices[slice].rounds[round]?.waiting.map {
            (UserName($0).map(order.rank) ?? 0, $0)
        }.min(by: <)?.1
        guard progress.awardsUnits, progress.round == round, best == user else {
            return "\(user) is drawn, and \(best ?? "nobody") should have won"
        }
        slices[slice].rounds[round]?.waiting.remove(user)
        guard hasWon else { return nil }
        slices[slice].rounds[round]?.wonNs[user] = nowNs
        winners.append(user)
        let isTooMany =
            definition.kind != .stock && parts.count == 1 && winners.count > due(by: round)
        return isTooMany ? "round \(round) draws more than its share" : nil
    }

    private func due(by round: Int64) -> Int64 {
        definition.units * min(round + 1, rule.rounds) / rule.rounds
    }

    mutating func advance(slice number: UInt32, to next: DrawProgress, nowNs: UInt64) {
        let (slice, last) = (Int(number), slices[Int(number)].progress)
        if last.phase <= .drawn, next.round > last.round || next.phase > .drawn {
            slices[slice].rounds[last.round]?.endedNs = nowNs
        }
        slices[slice].progress = next
    }

    /// - Parameter mayBeBarred: true for a user whom a ban or a group may have kept from winning.
    mutating func advance(
        part: Int, isAtHome: Bool, to next: DrawProgress, mayBeBarred: (String) -> Bool
    ) -> String? {
        let last = exchange(&treasuries[part], with: next)
        switch next.phase {
        case .sealed:
            return isAtHome && control.paused && !control.closing
                ? "a round is sealed during a pause" : nil
        case .drawing:
            let open = parts[part].first {
                !slices[Int($0)].isClosing && slices[Int($0)].progress != last
            }
            return open.map { "the salt is known before slice \($0) is sealed" }
        case .ended:
            let endMs = rule.drawMs(of: last.round, control, nowMs: 0) + last.delayMs
            let isDue =
                last.phase == .entering
                ? endMs <= control.terms.closesMs && !control.paused : last.phase < .drawn
            return isDue
                ? "round \(last.round) ended before the closing, and is not drawn" : nil
        case .entering, .drawn, .awaitingExtraRound, .inOrderOfArrival:
            let losers = parts[part].filter { !lostSlices.contains($0) }.flatMap {
                slices[Int($0)].rounds[last.round]?.waiting ?? []
            }
            guard let loser = losers.filter({ !winners.contains($0) && !mayBeBarred($0) }).min()
            else { return nil }
            let hasUnitsLeft =
                next.phase > .drawn
                || (parts.count == 1 && lostSlices.isEmpty && winners.count < due(by: last.round))
            return hasUnitsLeft
                ? "round \(last.round) leaves units, and \(loser) should have won" : nil
        }
    }

    /// Keeps a share as the store does.
    mutating func share(_ round: RoundName, eligible: Int64, units: Int64, _ lot: DrawLot?)
        -> String?
    {
        let salt = parts.firstIndex { $0.contains(round.slice) }.map { treasuries[$0].salt }
        guard
            let share = LotCheck.Share(
                round: round.number + 1, slice: Int64(round.slice), eligible: eligible,
                units: units, lot: lot, salt: salt)
        else { return "\(eligible) entrants get \(units) units" }
        shares.removeAll { lot != nil && $0.lot == lot && $0.slice == share.slice }
        shares.append(share)
        return nil
    }

    /// An honest draw must pass `downpour verify`, whatever has failed during it.
    func checkLots() -> String? {
        LotCheck(shares, seed: definition.seed, family: definition.kind.family).problem
    }

    func checkEmptyRound(part: Int, _ next: DrawProgress) -> String? {
        let isEmpty = parts[part].allSatisfy { slices[Int($0)].rounds[next.round] == nil }
        return next.phase == .inOrderOfArrival && isEmpty
            ? "a round without entries does not begin again" : nil
    }

    func check(_ reply: DrawsOracle.Reply) -> String? {
        let (user, rounds) = (reply.user, slices.flatMap(\.rounds.values))
        if reply.hasEntered {
            let isKept = rounds.contains { $0.enteredNs[user] != nil && $0.endedNs >= reply.sentNs }
            return isKept ? nil : "\(user) got `entered`, and is in no round"
        }
        let winsLater = rounds.contains {
            $0.enteredNs[user] ?? .max < reply.sentNs && $0.wonNs[user] ?? 0 > reply.receivedNs
        }
        return winsLater && lostSlices.isEmpty ? "\(user) was told of a loss, and then wins" : nil
    }
}
