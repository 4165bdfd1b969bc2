import EdgeMemory
public import EdgeTypes

/// The id that a client gives a request, so that a retry is recognised. The same at every entrance.
public enum RequestID {
    public static let maximumBytes = 255
    /// What a valid id is, for error messages.
    public static let rule = "1 to 255 printable ASCII characters"

    /// True for 1 to 255 bytes from space to `~`.
    public static func isValid(_ bytes: UnsafeRawBufferPointer) -> Bool {
        (1...maximumBytes).contains(bytes.count) && bytes.allSatisfy { $0 >= 0x20 && $0 < 0x7f }
    }

    /// The hash that claims, orders and pool changes keep of their request; nil if the id is invalid.
    public static func hash(_ bytes: UnsafeRawBufferPointer) -> UInt64? {
        isValid(bytes) ? Hash64.bytes(bytes) : nil
    }

    /// The id as a refund keeps it, in 64 bytes. A longer id becomes its first 31 bytes, `#`, and
    /// 32 hexadecimal digits of a hash of all its bytes.
    ///
    /// Journals and stores hold the result, so it must never change.
    public static func shortened(_ bytes: UnsafeRawBufferPointer) -> Text64 {
        if bytes.count <= Text64.capacity, let text = Text64(bytes) { return text }
        var short = Array(bytes.prefix(31)) + [UInt8(ascii: "#")]
        for salt: UInt64 in [1, 2] {
            let digits = Array(String(Hash64.bytes(bytes, salt: salt), radix: 16).utf8)
            short += [UInt8](repeating: UInt8(ascii: "0"), count: 16 - digits.count) + digits
        }
        guard let text = Text64(short) else { preconditionFailure("64 bytes fit") }
        return text
    }
}
