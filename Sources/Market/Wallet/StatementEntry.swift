import DownpourClient

/// A movement of money as the wallet's owner knows it.
///
/// The books split a gift into the host's share and the platform's. Its giver has paid one price,
/// so those two postings are one entry.
struct StatementEntry: Sendable {
    private static let giftKind = "gift"
    private static let platformShareKind = "gift_share"

    let kind: String
    let memo: String?
    let timeMs: Int64
    /// Negative if the wallet paid.
    private(set) var fen: Int64

    private init(_ posting: Posting) {
        kind = posting.kind == Self.platformShareKind ? Self.giftKind : posting.kind
        (memo, timeMs, fen) = (posting.memo, posting.timeMs, posting.fen)
    }

    /// - Parameter postings: newest first.
    static func entries(of postings: [Posting]) -> [StatementEntry] {
        var entries: [StatementEntry] = []
        for (index, posting) in postings.enumerated() {
            if index > 0, areOneGift(postings[index - 1], posting) {
                entries[entries.count - 1].fen += posting.fen
            } else {
                entries.append(StatementEntry(posting))
            }
        }
        return entries
    }

    /// True if the next older posting may belong to the same entry.
    static func mayContinue(after posting: Posting) -> Bool { posting.kind == platformShareKind }

    /// A share of 0 has no posting, so either of the two can stand alone.
    static func areOneGift(_ newer: Posting, _ older: Posting) -> Bool {
        mayContinue(after: newer) && older.kind == giftKind && older.fen < 0
            && (older.timeMs, older.memo) == (newer.timeMs, newer.memo)
    }

    /// Read from a gift's memo, such as "3 × rose in show".
    var gift: (id: String, count: Int64)? {
        guard kind == Self.giftKind, let words = memo?.split(separator: " "), words.count >= 3,
            let count = Int64(words[0])
        else { return nil }
        return (String(words[2]), count)
    }
}
