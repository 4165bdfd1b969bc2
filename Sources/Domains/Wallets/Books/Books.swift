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
