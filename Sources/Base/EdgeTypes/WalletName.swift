/// A wallet's name, `kind:id` or `kind@region:id`. Two names are equal only if all parts are.
///
/// A numeric user and an id of up to 14 bytes are held inline, so they cost no allocation,
/// unless the name has a region.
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

    /// The error message for a user whose id is too long for a wallet with a region.
    public static let regionalRule =
        "a wallet's region and id may have \(Limits.userBytes - 1) bytes together"

    /// The bit of `high` that is set if `long` holds `region:id`.
    private static let regional: UInt64 = 1 << 63
    private static let inlineBytes = 14
    private static let numeric: UInt64 = 0xff

    /// A user's number, or the first eight bytes of an inline id.
    public private(set) var low: UInt64 = 0
    /// From the highest byte down: the kind, the id's length (or `numeric`), and six more bytes of
    /// an inline id.
    public private(set) var high: UInt64
    /// The id, if it is not held inline.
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

    /// Reads `kind:id` or `kind@region:id`.
    public init?(_ text: UnsafeRawBufferPointer) {
        for raw in Kind.user.rawValue...Kind.external.rawValue {
            guard let kind = Kind(rawValue: raw), case let size = kind.prefix.utf8CodeUnitCount,
                text.count > size, (0..<size).allSatisfy({ text[$0] == kind.prefix.utf8Start[$0] })
            else { continue }
            self.init(kind, id: UnsafeRawBufferPointer(rebasing: text[size...]))
            return
        }
        guard let colon = text.firstIndex(of: UInt8(ascii: ":")),
            let region = HomeRegion(inID: text[..<colon])
        else { return nil }
        let plain = Array(text.prefix { $0 != UInt8(ascii: "@") }) + text[colon...]
        guard let name = plain.withUnsafeBytes({ Self($0) })?.at(region) else { return nil }
        self = name
    }

    /// The wallet of the same kind and id in a region, or without one.
    ///
    /// - Returns: nil if `regionalRule` is broken, and for an escrow, which lives with its rain.
    public func at(_ region: HomeRegion?) -> WalletName? {
        guard let region else {
            return isRegional ? id.withUnsafeBytes { Self(kind, id: $0) } : self
        }
        let bytes = region.bytes + [UInt8(ascii: ":")] + id
        guard kind != .escrow, bytes.count <= Limits.userBytes else { return nil }
        let high = Self.regional | (UInt64(kind.rawValue) << 56) | (UInt64(bytes.count) << 48)
        return Self(low: 0, high: high, long: bytes)
    }

    public init?(_ text: String) {
        var text = text
        guard let name = text.withUTF8({ Self(UnsafeRawBufferPointer($0)) }) else { return nil }
        self = name
    }

    /// `UserName.paddingProblem` for the text of a user's wallet; nil for any other text.
    public static func paddingProblem(_ text: UnsafeRawBufferPointer) -> String? {
        guard text.count > 6, text[0] == UInt8(ascii: "u"),
            let colon = text.firstIndex(of: UInt8(ascii: ":")),
            let problem = UserName.paddingProblem(.init(rebasing: text[(colon + 1)...])),
            Self(text)?.kind == .user
        else { return nil }
        return problem
    }

    public static func paddingProblem(_ text: String) -> String? {
        var text = text
        return text.withUTF8 { paddingProblem(UnsafeRawBufferPointer($0)) }
    }

    /// The name of a user's wallet as a command's argument. It is not checked.
    public static func text(user: some Sequence<UInt8>, in region: HomeRegion?) -> [UInt8] {
        Array((region.map { "user@\($0):" } ?? "user:").utf8) + user
    }

    /// Rebuilds a name from its stored properties; nil if they cannot be those of a name.
    public init?(low: UInt64, high: UInt64, long: [UInt8]?) {
        guard Kind(rawValue: UInt8(high >> 56) & 0x7f) != nil,
            Self.isLong(high: high) == (long != nil),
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
        return (count > inlineBytes && count != numeric) || high & regional != 0
    }

    public var kind: Kind { Kind(rawValue: UInt8(high >> 56) & 0x7f) ?? .user }

    private var isRegional: Bool { high & Self.regional != 0 }

    public var region: HomeRegion? {
        guard isRegional, let long else { return nil }
        return HomeRegion(long.prefix { $0 != UInt8(ascii: ":") })
    }

    /// The id without the region.
    public var id: [UInt8] {
        if isRegional, let long { return Array(long.drop { $0 != UInt8(ascii: ":") }.dropFirst()) }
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
    /// The buffer size in bytes that `write(into:)` needs.
    public static var textCapacity: Int { 9 + 255 }

    public var description: String {
        withUnsafeTemporaryAllocation(byteCount: Self.textCapacity, alignment: 1) {
            let text = UnsafeRawBufferPointer(rebasing: $0[..<write(into: $0)])
            return String(decoding: text, as: UTF8.self)
        }
    }

    /// Writes the description as UTF-8, and returns its size.
    public func write(into text: UnsafeMutableRawBufferPointer) -> Int {
        precondition(text.count >= Self.textCapacity)
        let prefix = kind.prefix
        let start = prefix.utf8CodeUnitCount
        text.copyMemory(from: UnsafeRawBufferPointer(start: prefix.utf8Start, count: start))
        if isRegional { text[start - 1] = UInt8(ascii: "@") }
        let id = UnsafeMutableRawBufferPointer(rebasing: text[start...])
        if let long {
            long.withUnsafeBytes { id.copyMemory(from: $0) }
            return start + long.count
        }
        let count = (high >> 48) & 0xff
        guard count == Self.numeric else {
            id.storeBytes(of: low.littleEndian, as: UInt64.self)
            id.storeBytes(of: high.littleEndian, toByteOffset: 8, as: UInt64.self)
            return start + Int(count)
        }
        var (digits, rest) = (1, low / 10)
        while rest > 0 { (digits, rest) = (digits + 1, rest / 10) }
        rest = low
        for index in (0..<digits).reversed() {
            id[index] = UInt8(ascii: "0") + UInt8(rest % 10)
            rest /= 10
        }
        return start + digits
    }
}
