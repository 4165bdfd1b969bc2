/// A wallet's name, `kind:id`. Two names are equal only if kind and id are.
///
/// A numeric user and an id of up to 14 bytes are held inline, so they cost no allocation.
public struct WalletName: Hashable, Sendable {
    public enum Kind: UInt8, CaseIterable, Sendable {
        case user = 1
        case merchant
        case platform
        /// The money of one rain. Only Downpour moves it.
        case escrow
        /// Money at a payment provider. Only these wallets may be negative.
        case external

        var prefix: StaticString {
            switch self {
            case .user: "user:"
            case .merchant: "merchant:"
            case .platform: "platform:"
            case .escrow: "escrow:"
            case .external: "external:"
            }
        }
    }

    /// The error message for bytes that are not a name.
    public static let rule =
        "a wallet such as user:42: user, merchant, platform or external, a colon, and an id of 1 to "
        + "\(Limits.userBytes) bytes"

    private static let inlineBytes = 14
    private static let numeric: UInt64 = 0xff

    /// A user's number, or the first eight bytes of an inline id.
    public private(set) var low: UInt64 = 0
    /// From the top: the kind, the id's length (or `numeric`), and six more bytes of an inline id.
    public private(set) var high: UInt64
    /// An id that is not inline.
    public private(set) var long: [UInt8]?

    public init(user: UserID) {
        low = user
        high = (UInt64(Kind.user.rawValue) << 56) | (Self.numeric << 48)
    }

    public init(user: UserName) {
        switch user {
        case .number(let number): self.init(user: number)
        case .text(let text): self = text.withBytes { Self(.user, checked: $0) }
        }
    }

    /// - Precondition: the name is not empty.
    public init(escrowOf rain: Text64) {
        self = rain.bytes.withUnsafeBytes { Self(.escrow, checked: $0) }
    }

    /// - Returns: nil unless the id is 1 to 128 bytes of UTF-8 (64 for `escrow`).
    public init?(_ kind: Kind, id: UnsafeRawBufferPointer) {
        if kind == .user, let number = UserName.number(id) {
            self.init(user: number)
            return
        }
        let most = kind == .escrow ? Text64.capacity : Limits.userBytes
        guard (1...most).contains(id.count), UserText.isUTF8(id) else { return nil }
        self.init(kind, checked: id)
    }

    /// Reads `kind:id`.
    public init?(_ text: UnsafeRawBufferPointer) {
        for raw in Kind.user.rawValue...Kind.external.rawValue {
            guard let kind = Kind(rawValue: raw), case let size = kind.prefix.utf8CodeUnitCount,
                text.count > size, (0..<size).allSatisfy({ text[$0] == kind.prefix.utf8Start[$0] })
            else { continue }
            self.init(kind, id: UnsafeRawBufferPointer(rebasing: text[size...]))
            return
        }
        return nil
    }

    public init?(_ text: String) {
        var text = text
        guard let name = text.withUTF8({ Self(UnsafeRawBufferPointer($0)) }) else { return nil }
        self = name
    }

    /// Rebuilds a name from its stored properties; nil if they cannot be those of a name.
    public init?(low: UInt64, high: UInt64, long: [UInt8]?) {
        guard Kind(rawValue: UInt8(high >> 56)) != nil, Self.isLong(high: high) == (long != nil),
            long.map({ $0.count == Int((high >> 48) & 0xff) }) ?? true
        else { return nil }
        (self.low, self.high, self.long) = (low, high, long)
    }

    private init(_ kind: Kind, checked id: UnsafeRawBufferPointer) {
        high = (UInt64(kind.rawValue) << 56) | (UInt64(id.count) << 48)
        guard id.count <= Self.inlineBytes else {
            long = Array(id)
            return
        }
        for (index, byte) in id.enumerated() {
            let bits = UInt64(byte) << UInt64(8 * (index & 7))
            if index < 8 { low |= bits } else { high |= bits }
        }
    }

    /// True if a name with this `high` word has a `long` id.
    public static func isLong(high: UInt64) -> Bool {
        let count = (high >> 48) & 0xff
        return count > inlineBytes && count != numeric
    }

    public var kind: Kind { Kind(rawValue: UInt8(high >> 56)) ?? .user }

    public var id: [UInt8] {
        let count = (high >> 48) & 0xff
        if count == Self.numeric { return Array(String(low).utf8) }
        return long
            ?? (0..<count).map {
                UInt8(truncatingIfNeeded: ($0 < 8 ? low : high) >> (8 * ($0 & 7)))
            }
    }

    @inlinable
    public static func == (left: Self, right: Self) -> Bool {
        left.low == right.low && left.high == right.high && left.long == right.long
    }
}

extension WalletName: CustomStringConvertible {
    public var description: String {
        kind.prefix.description + String(decoding: id, as: UTF8.self)
    }
}
