import EdgeTypes
import Foundation
import Pools

/// Checks the entries of a closed draw against the ranks that its revealed seed gives.
struct DrawCheck {
    private struct Round: Hashable {
        let slice: Int64
        let number: Int64
    }

    private struct Ranked {
        let rank: UInt64
        let user: String
    }

    private(set) var entries = 0
    /// How often each user has won.
    private(set) var wins: [String: Int] = [:]
    private var worstWinners: [Round: Ranked] = [:]
    private var bestLosers: [Round: Ranked] = [:]
    private var isMalformed = false

    var winners: Int { wins.values.reduce(0, +) }

    /// Reads all entries of the pool at `path`.
    init(_ path: String, seed: Bits256, _ client: AdminClient) async throws {
        var cursor = "0"
        repeat {
            let page = try await client.require(
                "GET", path + "/entries?count=1000&cursor=\(cursor)")
            for row in page["entries"] as? [[String: Any]] ?? [] { take(row, seed) }
            cursor = page.string("cursor") ?? "0"
        } while cursor != "0"
    }

    private mutating func take(_ row: [String: Any], _ seed: Bits256) {
        guard let user = row["user"] as? String, let name = UserName(user),
            let number = (row["round"] as? NSNumber)?.int64Value, number >= 1,
            let slice = (row["slice"] as? NSNumber)?.int64Value
        else { return isMalformed = true }
        entries += 1
        let round = Round(slice: slice, number: number)
        let rank = DrawOrder(seed: seed, round: number - 1).rank(of: name)
        switch row["outcome"] as? String {
        case "won":
            wins[user, default: 0] += 1
            if rank >= worstWinners[round]?.rank ?? 0 {
                worstWinners[round] = Ranked(rank: rank, user: user)
            }
        case "entered":
            if rank <= bestLosers[round]?.rank ?? .max {
                bestLosers[round] = Ranked(rank: rank, user: user)
            }
        case "passed": break
        default: isMalformed = true
        }
    }

    /// Nil if, in every round of every slice, no loser ranks before a winner.
    var problem: String? {
        if isMalformed { return "an entry of the draw is malformed" }
        for round in worstWinners.keys.sorted(by: { ($0.number, $0.slice) < ($1.number, $1.slice) })
        {
            guard let winner = worstWinners[round], let loser = bestLosers[round],
                loser.rank < winner.rank
            else { continue }
            return "in round \(round.number), user \(winner.user.debugDescription) won, although "
                + "user \(loser.user.debugDescription) ranks before"
        }
        return nil
    }

    var summary: String {
        "the \(winners) winners of the draw rank first among the \(entries) entries that it kept"
    }

    /// The time of a pool's last draw, from its `INFO`; nil if it has no draw.
    static func lastDrawMs(_ info: AdminClient.Answer) -> UnixMs? {
        guard let seconds = info.integer("draw"), let rounds = info.integer("rounds") else {
            return nil
        }
        let startMs = max(info.integer("opensAt") ?? 0, info.integer("created") ?? 0)
        return DrawRule(roundMs: seconds * 1_000, rounds: rounds).lastDrawMs(startMs: startMs)
    }
}
