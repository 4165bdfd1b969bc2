/// The state of an order.
///
/// The transitions are `reserved → paid | cancelled | expired` and `paid → refunded`. An expired
/// order becomes `paid` if a late payment finds units, or `cancelled` if its user cancels first.
public enum OrderState: UInt8, Sendable, CaseIterable, BitwiseCopyable {
    case reserved = 0
    case paid = 1
    case cancelled = 2
    case expired = 3
    /// The full payment was refunded.
    case refunded = 4

    /// The word that replies and stores have.
    public var word: String {
        switch self {
        case .reserved: "reserved"
        case .paid: "paid"
        case .cancelled: "cancelled"
        case .expired: "expired"
        case .refunded: "refunded"
        }
    }

    public init?(word: String) {
        guard let state = Self.allCases.first(where: { $0.word == word }) else { return nil }
        self = state
    }
}
