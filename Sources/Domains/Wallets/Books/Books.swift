import EdgeTypes

/// What a record does to money. A record describes that once, for memory and for the store.
protocol Books {
    /// Changes a wallet of this shard.
    mutating func change(_ wallet: WalletName, balance: Fen, held: Fen)
    /// Notes that money belongs to another wallet from now on.
    mutating func post(
        _ fen: Fen, from: WalletName, to: WalletName, _ kind: PostingKind,
        memo: @autoclosure () -> [UInt8])
    /// Puts a change of any wallet's balance into transit.
    mutating func credit(_ wallet: WalletName, _ fen: Fen)
}

extension Books {
    /// Posts money that has left `from`, and sends it to `to`.
    mutating func pay(
        _ fen: Fen, from: WalletName, to: WalletName, _ kind: PostingKind,
        memo: @autoclosure () -> [UInt8] = []
    ) {
        guard fen != 0 else { return }
        post(fen, from: from, to: to, kind, memo: memo())
        credit(to, fen)
    }

    /// Gives a wallet of this shard money at once, and sends the debit to an external wallet.
    mutating func advance(
        _ fen: Fen, from: WalletName, to: WalletName, _ kind: PostingKind, memo: [UInt8]
    ) {
        precondition(from.kind == .external, "a wallet may be overdrawn")
        credit(from, -fen)
        post(fen, from: from, to: to, kind, memo: memo)
        change(to, balance: fen, held: 0)
    }

    /// Takes money from a wallet of this shard. Its debt wallet advances `debtFen` of it.
    mutating func takeBack(
        _ fen: Fen, from: WalletName, to: WalletName, debtFen: Fen, _ kind: PostingKind,
        memo: [UInt8]
    ) {
        precondition((0...fen).contains(debtFen), "a debt exceeds what is taken back")
        if debtFen > 0 {
            credit(from.debtWallet, -debtFen)
            post(debtFen, from: from.debtWallet, to: from, .debt, memo: memo)
        }
        change(from, balance: debtFen - fen, held: 0)
        pay(fen, from: from, to: to, kind, memo: memo)
    }
}

/// The `kind` of a posting in the store.
enum PostingKind: String {
    case transfer
    case capture
    case fee
    case topUp = "top_up"
    case order
    case refund
    /// From a priced order's escrow at its completion, to the payee and to the fee's wallet.
    case orderRelease = "order_release"
    case orderFee = "order_fee"
    /// What the payee or the fee's wallet returns for a refund.
    case refundShare = "refund_share"
    /// From a priced order's escrow after a dismissal, or back if the order needs the money again.
    case writeOff = "write_off"
    /// From a provider: for an order, into suspense, and from there into a wallet.
    case payment, suspense, settlement
    /// To a provider.
    case payout
    case providerRefund = "provider_refund"
    case providerFee = "provider_fee"
    case coupon
    case gift
    case giftShare = "gift_share"
    /// The undoing of another posting, and what a debt wallet has advanced for it.
    case reversal
    case debt
    case rainFunding = "rain_funding"
    case rainPayout = "rain_payout"
    case rainReturn = "rain_return"
    /// The funding of a rain that could not be created, on its way back.
    case rainCancelled = "rain_cancelled"
    /// What a loss of entries did to a wallet, and what its repair did.
    case loss
    case repair
}
