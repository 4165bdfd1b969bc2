import CLIShared
import EdgeAdmin
import EdgeTypes
import Foundation
import Pools

/// How many winners each slice of a closed draw must have, by its lots or by the pool's terms.
struct DrawQuotas {
    typealias Outcomes = [DrawCheck.Round: DrawCheck.Outcomes]

    let check: LotCheck
    private let shares: [LotCheck.Share]
    private let isMalformed: Bool
    private let rounds: Int64
    private let hasOneSlice: Bool
    /// Nil for a sale, whose units may be added, withdrawn and won again.
    private let packets: Int64?

    /// Reads the shares of a pool.
    init(_ pool: DrawnPool, _ info: Answer<RawReply>, seed: Bits256, _ client: AdminClient)
        async throws
    {
        var rows: [LotCheck.Share?] = []
        try await client.forEachRow(of: pool.shares, "shares") { rows.append(Self.share($0)) }
        shares = rows.compactMap { $0 }
        isMalformed = shares.count < rows.count
        (rounds, packets) = (max(1, info.integer("rounds") ?? 1), info.integer("count"))
        hasOneSlice = info.integer("slices") == 1
        check = LotCheck(shares, seed: seed, family: packets == nil ? .stock : .rain)
    }

    private static func share(_ row: ReplyRow) -> LotCheck.Share? {
        func number(_ key: String) -> Int64 { row.integer(key) ?? -1 }
        let lot = UInt32(exactly: number("lot")).map {
            DrawLot(part: UInt32(clamping: number("part")), number: $0)
        }
        return LotCheck.Share(
            round: number("round"), slice: number("slice"), eligible: number("eligible"),
            units: number("units"), lot: lot,
            salt: row.string("salt").flatMap(Bits256.init(hex:)))
    }

    /// False if an earlier release recorded some shares, without their lots.
    var hasAllLots: Bool { shares.allSatisfy { $0.lot != nil } }

    /// The most entrants that a lot counted in each round and slice; nil for a draw without lots.
    var eligible: [DrawCheck.Round: Int64]? {
        guard !hasOneSlice else { return nil }
        let counts = shares.map {
            (DrawCheck.Round(slice: $0.slice, number: $0.round), $0.eligible)
        }
        return Dictionary(counts) { max($0, $1) }
    }

    func shares(of round: DrawCheck.Round) -> [LotCheck.Share] {
        check.allotted.filter { $0.round == round.number && $0.slice == round.slice }
    }

    /// - Parameters:
    ///   - undrawn: the packets or orders that no win explains.
    ///   - erased: those of erased users, whose entries are gone.
    func problem(_ outcomes: Outcomes, undrawn: Int, erased: Int) -> String? {
        if isMalformed { return "a share of the draw is malformed" }
        if let problem = check.problem ?? miscount(outcomes, erased: Int64(erased)) {
            return problem
        }
        guard undrawn > 0, let loser = overtakenLoser(outcomes) else { return nil }
        return
            "\(undrawn) went to users who did not win, although user \(loser.debugDescription) had entered"
    }

    private func miscount(_ outcomes: Outcomes, erased: Int64) -> String? {
        let byRound = Dictionary(grouping: check.allotted) {
            DrawCheck.Round(slice: $0.slice, number: $0.round)
        }
        var (excused, wins, units) = (erased, [Int64: Int64](), [Int64: Int64]())
        for round in Set(outcomes.keys).union(byRound.keys).sorted() {
            let (found, own) = (outcomes[round] ?? .init(), byRound[round] ?? [])
            let earlier = wins[round.slice] ?? 0
            units[round.slice, default: 0] += own.reduce(0) { $0 + $1.units }
            let (least, most): (Int64, Int64)
            if let packets, hasOneSlice {
                most = packets * min(round.number, rounds) / rounds - earlier
                least = found.bestLoser == nil ? 0 : most
            } else if packets != nil {
                (least, most) = (own.first?.units ?? 0, units[round.slice, default: 0] - earlier)
            } else {
                // A late payment may take a unit of an earlier round, and an unpaid one is won again.
                least = round.number >= rounds ? own.first?.units ?? 0 : 0
                most = hasOneSlice || units[round.slice] != 0 ? .max : 0
            }
            let place = "in round \(round.number), slice \(round.slice) has \(found.won) winners"
            guard found.won <= most else { return "\(place) for \(most) units" }
            let missing = max(0, least - found.won - (found.bestLoser == nil ? found.passed : 0))
            guard missing <= excused else {
                let next = found.bestLoser.map {
                    "; user \($0.user.debugDescription) should have won"
                }
                return "\(place) for \(least) units" + (next ?? "")
            }
            excused -= missing
            wins[round.slice] = earlier + found.won + missing
        }
        return nil
    }

    /// An entrant whose claim to the leftovers came before those of latecomers; nil if none is known.
    private func overtakenLoser(_ outcomes: Outcomes) -> String? {
        // Several slices pass over ineligible entrants without a trace, but record when none is left.
        guard hasOneSlice || (hasAllLots && !shares.contains { $0.eligible == 0 }) else {
            return nil
        }
        let waiting = outcomes.filter { !hasOneSlice || $0.key.number >= rounds }
        return waiting.sorted { $0.key > $1.key }.compactMap {
            $0.value.bestLoser?.user ?? $0.value.unranked
        }.first
    }
}
