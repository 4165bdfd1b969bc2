/// A user's text that goes with a reservation to the store and into its event: 1 to 256 bytes of
/// UTF-8.
public struct OrderNote: Hashable, Sendable {
    public static let mostBytes = 256
    public static let rule = "up to \(mostBytes) bytes of UTF-8"

    public let text: String

    /// - Returns: nil if the bytes are empty, too long, or not UTF-8.
    public init?(_ bytes: some Collection<UInt8>) {
        guard (1...Self.mostBytes).contains(bytes.count),
            let text = String(validating: bytes, as: UTF8.self)
        else { return nil }
        self.text = text
    }
}

extension Request {
    /// For a payment from outside: what the buyer really paid, or nil if that is the order's total.
    ///
    /// It is stored in `quantity` as a negative number, so it cannot be mistaken for
    /// `walletRegion`.
    @inlinable public var chargedFen: Fen? {
        get { quantity < 0 ? ~quantity : nil }
        set { quantity = newValue.map { ~$0 } ?? 0 }
    }

    /// For a payment: true if it comes as `ORDER.PAY`, whose sender can be told to do otherwise, and
    /// not from a provider. It is stored in `region`.
    @inlinable public var isCommand: Bool {
        get { region == 1 }
        set { region = newValue ? 1 : 0 }
    }

    /// For a payment or a refund: true if the cashier sees to the money that must go back. It is
    /// stored in `region`.
    @inlinable public var isCashiers: Bool {
        get { region == 2 }
        set { region = newValue ? 2 : 0 }
    }

    /// For `claims` and `orders`: true to get what the user's limits still allow, in place of the rows.
    /// It is stored in `quantity`, which a node of 0.9.0 ignores.
    @inlinable public var asksLimits: Bool {
        get { quantity == -1 }
        set { quantity = newValue ? -1 : 0 }
    }

    /// For a cancellation: true if it does not count as `UNPAID`. It is stored in `quantity`.
    @inlinable public var isExcused: Bool {
        get { quantity == 1 }
        set { quantity = newValue ? 1 : 0 }
    }

    /// For a withdrawal: true if the units that it cannot take now stay pending. It is stored in
    /// `amountFen`.
    @inlinable public var leavesPending: Bool {
        get { amountFen == 1 }
        set { amountFen = newValue ? 1 : -1 }
    }
}
