import EdgeMemory
public import EdgeTypes

extension UserText {
    /// The number in the store's `user` column beside this text, from 2^62 to 2^63 − 1.
    ///
    /// It is the same in every pool, so the indexes on `user` also find a text user's rows. It is
    /// not secret and does not identify the user: a query compares `user_text` too. Stores hold
    /// it, so the function must never change.
    public var storedNumber: UserID {
        (withBytes { Hash64.bytes($0, salt: 0x7573_6572) } >> 2) | (1 << 62)
    }
}

extension UserName {
    /// The number in the store's `user` column.
    public var storedNumber: UserID {
        switch self {
        case .number(let number): number
        case .text(let text): text.storedNumber
        }
    }

    /// The user in a query to the store, as it travels between nodes.
    public static func value(_ number: UserID, _ text: UserText?) -> Value {
        text.map { .text($0.description) } ?? .integer(Int64(bitPattern: number))
    }

    /// Reads what `value` made; nil if it is not a user.
    public init?(value: Value) {
        if case .integer(let bits) = value {
            self = .number(UserID(bitPattern: bits))
        } else if case .text(let given) = value, let text = UserText(given) {
            self = .text(text)
        } else {
            return nil
        }
    }
}
