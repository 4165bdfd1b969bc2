/// Checks UTF-8 that may arrive in pieces, and reports an error at the first byte that shows it.
///
/// The ranges are those of table 3-7 of the Unicode Standard.
public struct UTF8Validator: Sendable {
    private var missingBytes: UInt8 = 0
    private var lowest: UInt8 = 0x80
    private var highest: UInt8 = 0xbf

    public init() {}

    public static func isValid(_ bytes: UnsafeRawBufferPointer) -> Bool {
        var validator = UTF8Validator()
        return validator.accepts(bytes) && validator.isComplete
    }

    /// False in the middle of a character.
    public var isComplete: Bool { missingBytes == 0 }

    /// Takes the next piece. After false, the validator must not be used again.
    public mutating func accepts(_ bytes: UnsafeRawBufferPointer) -> Bool {
        for byte in bytes {
            if missingBytes > 0 {
                guard byte >= lowest, byte <= highest else { return false }
                (missingBytes, lowest, highest) = (missingBytes - 1, 0x80, 0xbf)
                continue
            }
            if byte < 0x80 { continue }
            switch byte {
            case 0xc2...0xdf: missingBytes = 1
            case 0xe0: (missingBytes, lowest) = (2, 0xa0)
            case 0xed: (missingBytes, highest) = (2, 0x9f)
            case 0xe1...0xef: missingBytes = 2
            case 0xf0: (missingBytes, lowest) = (3, 0x90)
            case 0xf1...0xf3: missingBytes = 3
            case 0xf4: (missingBytes, highest) = (3, 0x8f)
            default: return false
            }
        }
        return true
    }
}
