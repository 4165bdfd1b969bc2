import EdgeMachine
import EdgeTypes

/// What an operator may set about wallets.
public struct WalletSettings: Sendable {
    /// How long request ids, ended holds and providers' payments stay in memory.
    public var retentionMs: Int64 = 24 * 3_600_000
    /// The most request ids that one event loop remembers, those of its backups included.
    public var requestLimit = 50_000_000
    /// False if each node has a store of its own. Request ids then stay in memory.
    public var isStoreShared = true
    /// The external wallets that commands may name; nil allows any.
    public var externalWallets: Set<WalletName>?
    /// Without that list, the external wallets that may pay; nil allows any.
    public var defaultPayers: Set<WalletName>? = [
        .named("external:bank"), .named("external:ad-budgets"),
    ]
    /// The wallets of the cashier's providers, which report what they send back.
    public var providerWallets: Set<WalletName> = []
    /// The most that one transfer, hold or payout may move.
    public var largestTransferFen = Fen.max

    public init() {}

    /// Throws for an external wallet that a command may not name.
    @inline(__always)
    func check(_ wallet: WalletName) throws(WalletError) {
        guard wallet.kind == .external else { return }
        try wallet.checkIsNotCashiers()
        try require(wallet, in: externalWallets)
    }

    /// Request ids are the payer's, so a retry that mistypes an external payer would pay again.
    @inline(__always)
    func check(payer: WalletName) throws(WalletError) {
        guard payer.kind == .external, externalWallets == nil else { return }
        try require(payer.at(nil) ?? payer, in: defaultPayers)
    }

    private func require(_ wallet: WalletName, in list: Set<WalletName>?) throws(WalletError) {
        guard let list, !list.contains(wallet), wallet != .loss, !wallet.isDebtWallet,
            !wallet.id.starts(with: LoadTestID.prefix.utf8)
        else { return }
        throw WalletError(
            .badArgument,
            "wallet \(wallet.quoted) is not in --external-wallets; check its name, or add it on "
                + "every node")
    }

    /// Throws for a transfer that would record a provider's refund or payout a second time.
    @inline(__always)
    func check(from: WalletName, to: WalletName) throws(WalletError) {
        try check(from)
        try check(to)
        guard to.kind == .external, from.kind != .external, providerWallets.contains(to) else {
            return
        }
        throw WalletError(
            .badArgument,
            "the cashier books what goes back to wallet \(to.quoted); use PAYMENT.REFUND, "
                + "PAYOUT.CREATE, or WALLET.REVERSE for money that the provider has returned")
    }

    @inline(__always)
    func check(fen: Fen) throws(WalletError) {
        guard fen > largestTransferFen else { return }
        throw WalletError(
            .badArgument, "\(fen) fen exceed --largest-transfer, which is \(largestTransferFen) fen"
        )
    }
}

extension WalletName {
    private static let suspense = named(Trade.suspenseWallet)
    private static let clearing = named(Trade.clearingWallet)

    /// Throws for a wallet whose balance stands for the cashier's open receipts or cases. They would
    /// stay open after a transfer, and could be paid out again.
    func checkIsNotCashiers() throws(WalletError) {
        guard self == Self.suspense || self == Self.clearing else { return }
        let commands = self == Self.suspense ? "PAYMENT.SETTLE or PAYMENT.REFUND" : "PAYMENT.DECIDE"
        throw WalletError(
            .badArgument, "only the cashier moves the money of wallet \(quoted); use \(commands)")
    }
}

public enum WalletLimits {
    /// How long the request id of a transfer, a hold or a back end's gift is not paid again.
    public static let requestMs: Int64 = 90 * 86_400_000
    /// The most wallets, holds, payments and paid orders in the memory of one event loop.
    public static let itemsPerCore = 50_000_000
    public static let memoBytes = 256
    public static let holdSeconds: UInt64 = 90 * 24 * 3_600
    public static let gifts = 256
    public static let giftNameBytes = 64
    public static let giftCount: UInt64 = 100_000
    public static let giftPriceFen: Fen = 100_000_000_000
    public static let historyPage: UInt64 = 1_000

    /// The most that the external wallets of one shard may owe, and the most that its callbacks may
    /// ever have paid in. With `reversedFen`, this keeps every sum of balances from overflowing.
    public static func issuedFen(shards: Int) -> Fen { (1 << 61) / Fen(shards) }

    /// The most that may ever be reversed of one shard's transfers, since a debt issues money too.
    static func reversedFen(shards: Int) -> Fen { (1 << 59) / Fen(shards) }
}
