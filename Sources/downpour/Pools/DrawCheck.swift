import CLIShared
import EdgeAdmin
import EdgeMachine
import EdgeTypes
import Foundation
import Pools

/// Checks the entries of a closed draw against the lots and ranks that its revealed seed and its salts give.
struct DrawCheck {
    struct Round: Hashable, Comparable {
        let slice: Int64
        let number: Int64

        static func < (left: Self, right: Self) -> Bool {
            (left.number, left.slice) < (right.number, right.slice)
        }
    }

    struct Entry {
        let user: UserName
        let round: Round
        let outcome: String
        /// Nil if the round was cancelled before it had a salt.
        let rank: UInt64?
    }

    struct Ranked {
        let rank: UInt64
        let user: String
    }

    /// What the store says of the entries of one round and slice.
    struct Outcomes {
        /// The entries that have a rank.
        var ranked: Int64 = 0
        var won: Int64 = 0
        var passed: Int64 = 0
        var worstWinner: Ranked?
        var bestLoser: Ranked?
        /// An entrant of a round that has no salt.
        var unranked: String?
    }

    /// The store may still be taking the draw's rows while they are read page by page.
    private static let attempts = 3

    /// False if the ranks follow from the seed alone.
    let isSalted: Bool
    /// False for a draw of an earlier release, which kept only its best entries.
    private(set) var keepsEveryEntry: Bool
    private(set) var entries = 0
    /// How often each user has won.
    private(set) var wins: [UserName: Int] = [:]
    /// The packets or orders that no win explains.
    private(set) var undrawn = 0
    private(set) var standing: EntrantStanding?
    private let seed: Bits256
    private var outcomes: [Round: Outcomes] = [:]
    private let quotas: DrawQuotas
    /// Nil if no loser ranks before a winner of the same round and slice, and `compare` found nothing.
    private(set) var problem: String?

    var winners: Int { wins.values.reduce(0, +) }

    /// Repeats a check whose result may come from a store that is behind.
    static func settled(_ check: () async throws -> DrawCheck) async throws -> DrawCheck {
        var draw = try await check()
        for _ in 1..<attempts where draw.problem != nil || draw.winners == 0 || draw.undrawn > 0 {
            try await Task.sleep(for: .milliseconds(500))
            draw = try await check()
        }
        return draw
    }

    /// Reads all entries of a pool, and finds those of `user`.
    init(
        _ pool: DrawnPool, _ info: Answer<RawReply>, seed: Bits256, user: UserName?,
        _ client: AdminClient
    ) async throws {
        self.seed = seed
        isSalted = info.integer("salted") == 1
        keepsEveryEntry = isSalted
        standing = user.map { EntrantStanding($0) }
        quotas = try await DrawQuotas(pool, info, seed: seed, client)
        try await client.forEachRow(of: pool.entries, "entries") { take($0) }
        problem = problem ?? misorder
    }

    private mutating func take(_ row: ReplyRow) {
        guard let user = row.string("user"), let name = UserName(user),
            let number = row.integer("round"), number >= 1,
            let slice = row.integer("slice"),
            let outcome = row.string("outcome"), ["entered", "won", "passed"].contains(outcome)
        else { return problem = "an entry of the draw is malformed" }
        let (round, salt) = (Round(slice: slice, number: number), row.string("salt"))
        let rank = (isSalted ? salt.flatMap(Bits256.init(hex:)) : Bits256.zero).map {
            DrawOrder(seed: seed, salt: $0, round: number - 1).rank(of: name)
        }
        entries += 1
        if salt != nil { keepsEveryEntry = true }
        standing?.take(Entry(user: name, round: round, outcome: outcome, rank: rank))
        var found = outcomes[round] ?? Outcomes()
        defer { outcomes[round] = found }
        if rank != nil { found.ranked += 1 }
        if outcome == "won" {
            found.won += 1
            wins[name, default: 0] += 1
            guard let rank else {
                return problem = "round \(number) has a winner, but the store lacks its salt"
            }
            if rank >= found.worstWinner?.rank ?? 0 {
                found.worstWinner = Ranked(rank: rank, user: user)
            }
        } else if outcome == "passed" {
            found.passed += 1
        } else if let rank {
            if rank <= found.bestLoser?.rank ?? .max {
                found.bestLoser = Ranked(rank: rank, user: user)
            }
        } else {
            found.unranked = user
        }
    }

    private var misorder: String? {
        for round in outcomes.keys.sorted() {
            guard let winner = outcomes[round]?.worstWinner, let loser = outcomes[round]?.bestLoser,
                loser.rank < winner.rank
            else { continue }
            return "in round \(round.number), user \(winner.user.debugDescription) won, although "
                + "user \(loser.user.debugDescription) ranks before"
        }
        return nil
    }

    /// Compares the wins with the number of packets or orders that each user has.
    mutating func compare(with held: [UserName: Int], noun: String) {
        let lacking = wins.filter { held[$0.key] ?? 0 < $0.value }.map(\.key.description).min()
        problem = problem ?? lacking.map { "user \($0.debugDescription) won, but has no \(noun)" }
        for (user, count) in held where !Erasure.isPseudonym(user.idBytes) {
            undrawn += max(0, count - (wins[user] ?? 0))
        }
        guard keepsEveryEntry else { return }
        let erased = held.filter { Erasure.isPseudonym($0.key.idBytes) }.values.reduce(0, +)
        problem = problem ?? quotas.problem(outcomes, undrawn: undrawn, erased: erased)
    }

    var summary: String {
        "the \(winners) winners of the draw rank first among the \(entries) entries that it kept"
    }

    /// What rests on the store's word alone: the entries that were passed over or were in no lot,
    /// and the entrants whom a lot counted although the store has no entry of theirs.
    private var unchecked: (ruledOut: Int64, unlisted: Int64) {
        let eligible = keepsEveryEntry ? quotas.eligible : nil
        var (ruledOut, unlisted): (Int64, Int64) = (0, 0)
        for round in Set(outcomes.keys).union((eligible ?? [:]).keys) {
            let found = outcomes[round] ?? Outcomes()
            let surplus = eligible.map { found.ranked - ($0[round] ?? 0) } ?? 0
            ruledOut += max(found.passed, surplus)
            unlisted += max(0, -surplus)
        }
        return (ruledOut, unlisted)
    }

    /// The lines that follow the verdict.
    var notes: [String] {
        var lines: [String] = []
        if !isSalted { lines.append("the draw has no salt, so its creator could know the result") }
        if keepsEveryEntry, !quotas.hasAllLots {
            lines.append(
                "the lots among slices are not checked, because release 0.4.0 did not publish them")
        } else if case let count = quotas.check.lots.count, count > 0, problem == nil {
            lines.append(
                "the \(count) lots that shared the units among slices follow from seed and salt")
        }
        if undrawn > 0, problem == nil {
            lines.append(
                "\(undrawn) went to users without a stored win, as leftovers do in order of arrival"
            )
        }
        let (ruledOut, unlisted) = unchecked
        if ruledOut > 0, problem == nil {
            lines.append(
                "not checked: \(ruledOut) of the \(entries) entries were passed over or were in no lot, "
                    + "which is right only after a ban, at a limit, or with no unit to share")
        }
        if unlisted > 0, problem == nil {
            lines.append(
                "not checked: the lots counted \(unlisted) entrants without a stored entry, "
                    + "which is right only for erased users")
        }
        return lines + (standing?.lines(quotas) ?? [])
    }

    /// What the draw adds to the output of `--json`.
    var fields: [String: Any] {
        var fields: [String: Any] = [
            "entries": entries, "winners": winners, "undrawn": undrawn, "salted": isSalted,
            "lots": quotas.check.lots.count,
        ]
        let (ruledOut, unlisted) = unchecked
        fields["ruledOut"] = ruledOut
        fields["unlisted"] = unlisted
        if let standing { fields["userEntries"] = standing.documents(quotas) }
        return fields
    }

    /// The planned time of a pool's last draw, from its `INFO`; nil if it has no draw.
    static func lastDrawMs(_ info: Answer<RawReply>) -> UnixMs? {
        guard let seconds = info.integer("draw"), let rounds = info.integer("rounds") else {
            return nil
        }
        return max(info.integer("opensAt") ?? 0, info.integer("created") ?? 0) + rounds * seconds
            * 1_000
    }
}

/// The lists that a pool's draw publishes.
struct DrawnPool {
    let entries: CommandEndpoint
    let shares: CommandEndpoint

    /// - Parameter group: `rain` or `stock`.
    init(_ group: String, _ id: String) {
        entries = AdminAPI.command(group, "entries").at(id)
        shares = AdminAPI.command(group, "shares").at(id)
    }
}

extension AdminClient {
    /// Reads all pages of a list, whose rows are in the field `name`.
    ///
    /// - Returns: the time before which rows may have been exported; nil if none were.
    @discardableResult
    func forEachRow(of list: CommandEndpoint, _ name: String, _ take: (ReplyRow) -> Void)
        async throws
        -> UnixMs?
    {
        var cursor = "0"
        while true {
            let page = try await require(list.with("count", 1_000).with("cursor", cursor))
            for row in page.rows(name) ?? [] { take(row) }
            cursor = page.string("cursor") ?? "0"
            if cursor == "0" { return page.integer("exportedBefore") }
        }
    }
}
