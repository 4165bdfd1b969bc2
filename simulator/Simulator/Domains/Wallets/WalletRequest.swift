import EdgeTypes

/// One request id of a wallet's client, with the replies to all of its retries and duplicates.
///
/// A node does not remember a rejection, so a late duplicate may still take effect. A request has
/// certainly had no effect only if every copy that reached a node was rejected.
final class WalletRequest: CallWatcher {
    struct Move {
        var from: String
        var to: String
        var fen: Fen
    }

    let label: String
    /// The outcomes that say that this copy took effect. At most one copy may get one.
    private let firstOutcomes: [String]
    /// The outcomes that say that the request has taken effect, now or earlier.
    private let repeatOutcomes: [String]
    /// What the request does to the balances if it takes effect.
    let moves: [Move]
    /// How often the store shows the request's effect.
    let stored: (StoredWallets) -> Int
    /// Is given each reply that is not an error.
    var inspect: (Value) -> Void = { _ in }

    private var copies = 0
    private var rejections = 0
    private var firsts = 0
    private var repeats = 0

    init(
        _ label: String, first: [String], repeated: [String] = ["repeat"], moves: [Move] = [],
        stored: @escaping (StoredWallets) -> Int
    ) {
        self.label = label
        (firstOutcomes, repeatOutcomes) = (first, repeated)
        self.moves = moves
        self.stored = stored
    }

    func delivered() { copies += 1 }

    func replied(_ result: CallResult) {
        switch result {
        case .error(let code, _): if code != .unknown { rejections += 1 }
        case .value(let value):
            inspect(value)
            let outcome = value[0].text ?? ""
            if firstOutcomes.contains(outcome) {
                firsts += 1
            } else if repeatOutcomes.contains(outcome) {
                repeats += 1
            } else {
                rejections += 1
            }
        }
    }

    /// Nil if the replies agree with the number of times that the request took effect.
    func problem(effects: Int) -> String? {
        let least = firsts + repeats > 0 ? 1 : 0
        let most = rejections == copies ? 0 : 1
        guard firsts > 1 || effects < least || effects > most else { return nil }
        return "\(label) took effect \(effects) times; of its \(copies) copies, \(firsts) were "
            + "acknowledged as new, \(repeats) as repeats, and \(rejections) were rejected"
    }
}
