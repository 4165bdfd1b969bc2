extension RESPRequests {
    /// An argument as an error message shows it: in quotes, and cut after 80 bytes.
    public static func quoted(_ bytes: RawSpan, _ range: Range<Int>) -> String {
        let shown = range.prefix(80)
        let text = bytes.extracting(shown).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
        return shown.count < range.count ? "'\(text)...'" : "'\(text)'"
    }
}
