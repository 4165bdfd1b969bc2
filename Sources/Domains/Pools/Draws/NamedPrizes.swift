import EdgeLedger
import EdgeTypes

/// Finds the named prizes of a closed rain, whose claims only the store has.
struct NamedPrizes {
    private let tiers: [Tier]
    private let packets: Int64
    private let seed: Bits256

    /// Nil if the rain names no prize.
    init?(_ definition: PoolDefinition) {
        guard definition.tiers.hasNamedPrizes else { return nil }
        (tiers, packets, seed) = (definition.tiers, definition.units, definition.seed)
    }

    var value: Value { .array([.text(tiers.spelled), .integer(packets), .text(seed.hex)]) }

    init?(_ value: Value) {
        guard case .array(let items) = value, items.count == 3, case .text(let list) = items[0],
            case .integer(let packets) = items[1], case .text(let hex) = items[2],
            let tiers = Tier.list(list), let seed = Bits256(hex: hex),
            (1...Limits.unitsPerPool).contains(packets), tiers.prizeCount <= packets
        else { return nil }
        (self.tiers, self.packets, self.seed) = (tiers, packets, seed)
    }

    /// O(prizes).
    func prize(of packet: Int64) -> String? {
        let place = TieredAmounts.places(packets: packets, seed: seed)
        var first: Int64 = 0
        for tier in tiers {
            let numbers = first..<(first + tier.count)
            if !tier.prize.isEmpty, numbers.contains(where: { place($0) == packet }) {
                return tier.prize
            }
            first = numbers.upperBound
        }
        return nil
    }
}

extension ArchivedQuestion {
    /// `answer`, with the names of the packets' prizes.
    public func answerWithPrizes(_ reply: Reply, _ claims: [ArchivedClaim]) -> (Reply, Value?) {
        let (answer, body) = self.answer(reply, claims)
        guard let value = prizes, let named = NamedPrizes(value) else { return (answer, body) }
        if case .array(let rows)? = body {
            let extended = zip(rows, claims).map { row, claim -> Value in
                guard case .array(let items) = row, let prize = named.prize(of: claim.packet) else {
                    return row
                }
                return .array(items + [.text(prize)])
            }
            return (answer, .array(extended))
        }
        guard answer.outcome == .repeat, let prize = named.prize(of: answer.packet) else {
            return (answer, body)
        }
        return (
            Reply(ticket: answer.ticket, shape: .body, waitsForJournal: false),
            PrizeReply(answer, prize: prize).value
        )
    }
}
