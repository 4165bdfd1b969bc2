import EdgeTypes

/// Wallets whose money an account may spend: one name, or a name's beginning and `*`.
package struct WalletPattern: Sendable {
    package static let rule =
        "merchant or platform wallets with commas between them, such as merchant:7,merchant:tea-*"

    package let text: String
    /// The whole name, or its beginning.
    private let bytes: [UInt8]
    private let isPrefix: Bool

    /// Nil unless the text is as `rule` says, and can stand in a line of the accounts file.
    init?(_ text: String) {
        guard let name = WalletName(text), name.kind == .merchant || name.kind == .platform,
            !text.dropLast().contains("*"),
            !text.contains(where: { $0 == "#" || $0.isWhitespace })
        else { return nil }
        self.text = text
        isPrefix = text.utf8.last == UInt8(ascii: "*")
        bytes = Array(name.description.utf8.dropLast(isPrefix ? 1 : 0))
    }

    /// Compares bytes, as wallets do.
    package func matches(_ wallet: String) -> Bool {
        isPrefix ? wallet.utf8.starts(with: bytes) : wallet.utf8.elementsEqual(bytes)
    }
}
