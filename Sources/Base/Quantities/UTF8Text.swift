/// Converts text as Windows saves it.
public enum UTF8Text {
    /// The bytes as UTF-8 without a byte order mark. They are not validated.
    ///
    /// UTF-16 is recognised by its byte order mark, or by the zero byte of a first ASCII character.
    /// If it is damaged, the result ends there in a zero byte, so that an error can name the line.
    public static func converted(_ bytes: [UInt8]) -> [UInt8] {
        let utf8 = fromUTF16(bytes) ?? bytes
        return utf8.starts(with: [0xef, 0xbb, 0xbf]) ? Array(utf8.dropFirst(3)) : utf8
    }

    private static func fromUTF16(_ bytes: [UInt8]) -> [UInt8]? {
        guard bytes.count >= 2 else { return nil }
        let isLittleEndian = bytes.starts(with: [0xff, 0xfe]) || bytes[1] == 0
        guard isLittleEndian || bytes.starts(with: [0xfe, 0xff]) || bytes[0] == 0 else {
            return nil
        }
        let units = stride(from: 0, to: bytes.count - 1, by: 2).map { (at: Int) -> UInt16 in
            let unit = (UInt16(bytes[at]) << 8) | UInt16(bytes[at + 1])
            return isLittleEndian ? unit.byteSwapped : unit
        }
        var utf8: [UInt8] = []
        let failed = transcode(
            units.makeIterator(), from: UTF16.self, to: UTF8.self, stoppingOnError: true
        ) { utf8.append($0) }
        if failed || !bytes.count.isMultiple(of: 2) { utf8.append(0) }
        return utf8
    }
}
