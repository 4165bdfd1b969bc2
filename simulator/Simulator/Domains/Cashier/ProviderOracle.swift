import EdgeTypes
import Wallets

/// Every movement at the provider is in the books once, and the books have no other.
///
/// A movement may wait for its report or in a case, so a missing one counts only at the end, when
/// staff have closed all cases. Each check returns what does not hold, or nil.
struct ProviderOracle {
    private let movements: [ProviderFact]
    /// The trades that say that money has moved at the provider.
    private let booked: [StoredWallets.Row]

    init(_ provider: SimulatedProvider, _ store: StoredWallets) {
        movements = provider.movements
        booked = store.trades.filter {
            guard $0.text("provider") == SimulatedProvider.name else { return false }
            return switch $0.text("kind") {
            case "receipt": !["pending", "failed", "unapplied"].contains($0.text("state"))
            case "refund", "payout", "fee": $0.text("state") == "succeeded"
            default: false
            }
        }
    }

    func bookings(of line: ProviderFact) -> Int { booked.count { Self.books($0, line) } }

    private static func books(_ row: StoredWallets.Row, _ line: ProviderFact) -> Bool {
        row.number("fen") == line.fen
            && row.text("kind") == (line.kind == .payment ? "receipt" : line.kind.rawValue)
            && (row.text("id") == line.id || row.text("transaction_id") == line.id)
    }

    /// It holds at any time.
    var excess: String? {
        if let line = movements.first(where: { bookings(of: $0) > 1 }) {
            return "the provider's \(line.kind) \(line.id) is booked \(bookings(of: line)) times"
        }
        return booked.first { row in !movements.contains { Self.books(row, $0) } }.map {
            "the books have \($0.text("kind")) \($0.text("id")), and the provider does not"
        }
    }

    var finalProblem: String? {
        excess
            ?? movements.first { bookings(of: $0) == 0 }.map {
                "the provider's \($0.kind) \($0.id) of \($0.fen) fen is neither booked nor a case"
            }
    }
}
