/// A user id. Digits that fit 64 bits are that number; any other 1 to 128 bytes of UTF-8 are text.
///
/// Stored ids may have leading zeros, which mean nothing. Listeners reject them: see `paddingProblem`.
public enum UserName: Hashable, Sendable {
    case number(UserID)
    case text(UserText)

    /// The error message for bytes that are not a user id.
    public static let rule = "a user is 1-\(Limits.userBytes) bytes of UTF-8 text"

    /// - Returns: nil if the bytes are not a user id.
    public init?(_ bytes: UnsafeRawBufferPointer) {
        if let number = Self.number(bytes) {
            self = .number(number)
        } else if let text = UserText(bytes) {
            self = .text(text)
        } else {
            return nil
        }
    }

    /// - Returns: nil if the text is not a user id.
    public init?(_ text: String) {
        var text = text
        guard let made = text.withUTF8({ UserName(UnsafeRawBufferPointer($0)) }) else { return nil }
        self = made
    }

    /// nil for a numeric user.
    public var text: UserText? {
        if case .text(let text) = self { text } else { nil }
    }

    /// The numeric user that the bytes spell; nil if they are not digits that fit 64 bits.
    @inlinable @inline(__always)
    public static func number(_ bytes: UnsafeRawBufferPointer) -> UserID? {
        guard !bytes.isEmpty else { return nil }
        var value: UInt64 = 0
        for byte in bytes {
            let digit = byte &- 0x30
            guard digit <= 9 else { return nil }
            let (tens, overflow) = value.multipliedReportingOverflow(by: 10)
            let (sum, carry) = tens.addingReportingOverflow(UInt64(digit))
            guard !overflow, !carry else { return nil }
            value = sum
        }
        return value
    }

    /// The error for a client's id such as `00123`, which stored data cannot tell from `123`.
    ///
    /// - Returns: nil for any other bytes.
    public static func paddingProblem(_ bytes: UnsafeRawBufferPointer) -> String? {
        guard bytes.count > 1, bytes[0] == UInt8(ascii: "0"), let number = number(bytes) else {
            return nil
        }
        let given = String(decoding: bytes.prefix(Limits.userBytes), as: UTF8.self)
        return "user \(given) begins with a zero; its existing money and bans are under \(number), "
            + "so use that id, or a text id such as u\(given) for a different user"
    }

    public static func paddingProblem(_ text: String) -> String? {
        var text = text
        return text.withUTF8 { paddingProblem(UnsafeRawBufferPointer($0)) }
    }

    /// A user in a report or a log line: the digits of a number, or the text quoted and escaped.
    public static func quoted(_ number: UserID, text: String?) -> String {
        text?.debugDescription ?? String(number)
    }
}

extension UserName: CustomStringConvertible {
    /// The canonical form: a number has no leading zeros.
    public var description: String {
        switch self {
        case .number(let number): String(number)
        case .text(let text): text.description
        }
    }
}
