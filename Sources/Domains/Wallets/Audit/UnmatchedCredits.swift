import EdgeTypes

/// The credits of one wallet that have no counterpart in a cut, and what repairs have done about them.
struct UnmatchedCredits {
    struct Item {
        let sender: ShardID
        let outcome: CreditChannel.Outcome
        /// What the wallet lacks.
        var fen: Fen
    }

    /// At most one for each sender and outcome.
    private(set) var items: [Item] = []
    /// What repairs have added to what the wallet lacks; nil if none has touched it.
    let correctedFen: Fen?

    init(correctedFen: Fen? = nil) { self.correctedFen = correctedFen }

    /// The wallet's postings, less its balance and holds.
    var totalFen: Fen { items.reduce(correctedFen ?? 0) { $0 &+ $1.fen } }

    mutating func add(_ item: Item) {
        guard
            let index = items.lastIndex(where: {
                $0.sender == item.sender && $0.outcome == item.outcome
            })
        else { return items.append(item) }
        items[index].fen &+= item.fen
    }

    /// The items that remain after the repairs. A repair corrects a wallet and names no sender, so the
    /// senders of a wallet that is wrong again after one may not be the true ones.
    ///
    /// - Parameter awaitsRepair: true if a loss of this shard has not been repaired. Until then, the
    ///   errors of different senders are all listed, even if they add up to zero.
    func remaining(receiver: ShardID, awaitsRepair: (ShardID) -> Bool) -> [Item] {
        let sorted = items.sorted { ($0.outcome, $0.sender) < ($1.outcome, $1.sender) }
        let wrong = sorted.filter { $0.outcome == .wrong }
        var others = sorted.filter { $0.outcome != .wrong }
        var leftFen = wrong.reduce(correctedFen ?? 0) { $0 &+ $1.fen }
        if correctedFen == nil,
            leftFen != 0 || awaitsRepair(receiver)
                || wrong.contains(where: { awaitsRepair($0.sender) })
        {
            return sorted
        }
        // A repair asks the nodes, so it may know that a credit is lost before the cut shows it.
        var excessFen = Self.common(leftFen, correctedFen ?? 0)
        for index in others.indices {
            let fen = Self.common(excessFen, 0 &- others[index].fen)
            others[index].fen += fen
            (excessFen, leftFen) = (excessFen - fen, leftFen - fen)
        }
        for var item in wrong {
            item.fen = Self.common(leftFen, item.fen)
            leftFen -= item.fen
            others.append(item)
        }
        return others + [Item(sender: receiver, outcome: .wrong, fen: leftFen)]
    }

    /// The amount that is nearer to zero if both have the same sign, and otherwise 0.
    private static func common(_ one: Fen, _ other: Fen) -> Fen {
        one > 0 ? max(0, min(one, other)) : min(0, max(one, other))
    }
}
