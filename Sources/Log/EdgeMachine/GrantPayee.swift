public import EdgeTypes

/// A record of the wallets that the pools append right before a grant: it is paid into this wallet.
///
/// A claim has no field for a wallet, so without the record its money goes to `user:ID`.
public struct GrantPayee: Sendable {
    public let escrow: WalletName
    public let wallet: WalletName

    public static let domain = DomainID(rawValue: 6)
    public static let recordType: UInt8 = 40

    public init(escrow: WalletName, wallet: WalletName) {
        self.escrow = escrow
        self.wallet = wallet
    }

    /// Nil if the record is malformed.
    public init?(_ record: DomainRecord) {
        var reader = FieldReader(record.bytes)
        guard let escrow = reader.blob().withUnsafeBytes({ WalletName($0) }),
            let wallet = reader.blob().withUnsafeBytes({ WalletName($0) }), reader.isComplete
        else { return nil }
        self.init(escrow: escrow, wallet: wallet)
    }

    public var record: DomainRecord {
        var fields = FieldWriter()
        for name in [escrow, wallet] { fields.put(blob: Array(name.description.utf8)) }
        return DomainRecord(domain: Self.domain, type: Self.recordType, bytes: fields.bytes)
    }
}
