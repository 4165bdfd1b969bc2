import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Transfers, and the checks that every debit passes.
extension WalletMachine {
    mutating func transfer(_ command: Command, _ step: inout ShardStep) throws {
        let given = command.arguments
        let (from, to, fen) = try Self.parties(given)
        if waitsInLine(command, payer: from) { return }
        step.sendsOnly(to: from.region, and: to.region)
        let memo = try given.text(at: 4, "MEMO", mostBytes: WalletLimits.memoBytes)
        let terms = Hash64.keyed(UInt64(fen), salt: to.key)
        let request = try given.request(
            at: 3, of: from, values: memo.withUnsafeBytes { Hash64.bytes($0, salt: terms) })
        var balance = accounts.balance(of: from)
        let wantsID = given.wantsDetails(at: 5)
        var (outcome, id): (String, TransferID?) = ("insufficient", nil)
        if let known = try earlier(request, from) {
            (outcome, id) = ("repeat", wantsID ? self.id(of: known, step) : nil)
        } else if try waitsForStore(command, request, payer: from, &step) {
            return
        } else if try mayPay(fen, from: from, to: to, balance: balance, step) {
            let type: WalletRecordType = wantsID ? .transferredWithID : .transferredWithReceipt
            let transfer = Transfer(request: request, from: from, to: to, fen: fen, memo: memo)
            commit(type, transfer, by: Attribution(request, given), debiting: from, &step)
            (outcome, balance) = ("transferred", balance - fen)
            id = TransferID(timeMs: step.timeMs, shard: step.shard, sequence: step.sequence)
            if !trades.reported.isEmpty, to.kind == .external {
                matchReportedRefund(from: from, to: to, fen: fen, &step)
            }
        }
        let details: Value? = wantsID ? id.map { .text($0.description) } ?? .null : nil
        step.reply(command.ticket, items: .text(outcome), .integer(balance), details)
    }

    func info(_ command: Command, _ step: inout ShardStep) throws {
        let wallet = try command.arguments.wallet(at: 0, "wallet", mayBeEscrow: true)
        var fields: [(String, Value)] = [
            ("balance", .integer(accounts.balance(of: wallet))),
            ("held", .integer(accounts.held(in: wallet))),
        ]
        if finance.isFrozen(wallet) {
            let isOwn = finance.frozen.find(wallet) != nil
            fields.append(("frozen", .text(isOwn ? "wallet" : Freeze.allName)))
        }
        if case let fen = debt(of: wallet), fen > 0 {
            fields.append(("debt", .integer(fen)))
            fields.append(("debt_wallet", .text(wallet.debtWallet.description)))
        }
        step.reply(command.ticket, .map(fields.map { .init($0, $1) }))
    }

    /// As `mayDebit`, for a new transfer or hold, whose values a person may have typed.
    func mayPay(
        _ fen: Fen, from: WalletName, to: WalletName, balance: Fen, _ step: borrowing ShardStep
    ) throws(WalletError) -> Bool {
        try settings.check(from: from, to: to)
        try settings.check(payer: from)
        try settings.check(fen: fen)
        if finance.debts.count > 0, to != from.debtWallet { try checkDebt(of: from) }
        return try mayDebit(fen, from, balance: balance, step)
    }

    /// The first three arguments of a transfer or a hold.
    static func parties(
        _ given: CommandArguments
    ) throws(ArgumentError) -> (from: WalletName, to: WalletName, fen: Fen) {
        let (from, to) = (try given.wallet(at: 0, "from"), try given.wallet(at: 1, "to"))
        guard from != to else { throw ArgumentError("from and to are both \(from.quoted)") }
        return (from, to, try given.fen(at: 2, "fen"))
    }

    /// The request that this one repeats; nil if it is new.
    func earlier(_ request: RequestMark, _ payer: WalletName) throws(WalletError) -> RequestLog
        .Entry?
    {
        guard let known = rememberedRequest(request.key) else { return nil }
        guard known.values == request.values else { throw Self.mismatch(payer) }
        return known
    }

    static func mismatch(_ payer: WalletName) -> WalletError {
        WalletError(
            .mismatch,
            "wallet \(payer.quoted) has used this request id with other values; use a new one")
    }

    func covers(_ fen: Fen, _ wallet: WalletName, balance: Fen, shards: Int) -> Bool {
        guard wallet.kind == .external else { return fen <= balance }
        return fen - max(0, balance) <= WalletLimits.issuedFen(shards: shards) - accounts.debtFen
    }

    /// False if the wallet does not cover the amount.
    ///
    /// - Throws: if a limit stands in the way.
    func mayDebit(
        _ fen: Fen, _ wallet: WalletName, balance: Fen, _ step: borrowing ShardStep
    ) throws(WalletError) -> Bool {
        try checkSuspension(step)
        try checkFreeze(of: wallet)
        guard covers(fen, wallet, balance: balance, shards: step.shards) else {
            guard wallet.kind == .external else { return false }
            throw WalletError(
                .full,
                "wallet \(wallet.quoted) cannot pay \(fen) fen: the external wallets of a shard may "
                    + "owe \(WalletLimits.issuedFen(shards: step.shards)) fen in all")
        }
        try checkRoom(step)
        guard step.hasMemory else {
            throw WalletError(
                .full,
                "this event loop's request ids fill the memory of \(settings.requestLimit); raise --wallet-requests, "
                    + "lower --wallet-retention, or add nodes")
        }
        return true
    }

    /// Throws unless the shard may take on more money.
    func checkRoom(_ step: borrowing ShardStep) throws(WalletError) {
        guard !step.isDiskFull else {
            throw WalletError(.full, "the journal's disk is full; free some space, then try again")
        }
        guard step.mayAddItems else {
            throw WalletError(
                .full,
                "this event loop holds \(WalletLimits.itemsPerCore) wallets, holds and payments; add nodes"
            )
        }
        guard step.maySend else {
            throw WalletError(.tryAgain, "too many credits wait for another node; try again")
        }
    }
}
