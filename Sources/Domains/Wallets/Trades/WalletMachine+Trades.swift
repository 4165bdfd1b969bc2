import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Keeps trades, changes them by compare-and-set, and says when an open one is due.
extension WalletMachine {
    func getTrade(_ command: Command, _ step: inout ShardStep) {
        let found = lookUpTrade(command.arguments.name("id"), step)
        step.reply(command.ticket, found)
    }

    /// The trade, null, or `[shard, sequence]` if a store with this entry may have it.
    func lookUpTrade(_ id: Text64, _ step: ShardStep) -> Value {
        if let slot = trades.rows.find(id) { return trades.rows[slot].trade.value }
        if TradeSalt.isSurvey(id) { return surveyTrades(step) }
        let mayBeStored = trades.forgotten.contains(Hash64.text(id))
        return mayBeStored ? Self.place(trades.forgottenThrough, step) : .null
    }

    /// The same for any payment, payout or bill, with 1 in place of the trade. O(trades).
    private func surveyTrades(_ step: ShardStep) -> Value {
        for slot in trades.rows.slots {
            let kind = trades.rows[slot].trade.kind
            if kind == .payment || kind == .payout || kind == .bill { return .integer(1) }
        }
        return trades.forgottenThrough > 0 ? Self.place(trades.forgottenThrough, step) : .null
    }

    /// The same for a provider's payment, with 1 in place of the trade.
    func findPayment(_ command: Command, _ step: inout ShardStep) {
        let name = command.arguments.paymentName
        if payments.rows.find(name) != nil { return step.reply(command.ticket, .integer(1)) }
        let mayBeStored = payments.forgotten.contains(name.key)
        step.reply(
            command.ticket, mayBeStored ? Self.place(payments.forgottenThrough, step) : .null)
    }

    private static func place(_ sequence: Int64, _ step: ShardStep) -> Value {
        .array([.integer(Int64(step.shard)), .integer(sequence)])
    }

    /// Replies with the changed trade, or with null if the listener has to read it again.
    mutating func putTrade(_ command: Command, _ step: inout ShardStep) throws {
        let given = command.arguments
        let id = given.name("id")
        guard var change = TradeChange(WalletRecordType.tradeChanged.record(given["change"] ?? [])),
            Text64(change.after.id) == id, change.isSound
        else { throw ArgumentError("the change of trade \(id) is malformed") }
        let isCurrent =
            if let slot = trades.rows.find(id) {
                trades.rows[slot].trade.withoutPendingFields == change.before?.withoutPendingFields
            } else if trades.forgotten.contains(Hash64.text(id)) {
                given.number("checked") ?? 0 >= UInt64(trades.forgottenThrough)
            } else {
                change.before == nil
            }
        guard isCurrent else { return step.reply(command.ticket, .null) }
        let hasSent = try save(&change, keeping: given.number("keep").map { Fen($0) }, &step)
        reply(command.ticket, change.after.value, afterCredits: hasSent, &step)
    }

    /// Stamps and commits a change of a trade's current version. True if that has sent credits.
    mutating func save(
        _ change: inout TradeChange, keeping keptFen: Fen? = nil, _ step: inout ShardStep
    )
        throws -> Bool
    {
        change.after.version += 1
        if change.before == nil || (change.after.state == .open && change.before?.state != .open) {
            (change.after.createdMs, change.after.endedMs) = (step.timeMs, 0)
        }
        if !change.after.isOpen || change.after.state == .due, change.after.endedMs == 0 {
            change.after.endedMs = step.timeMs
        }
        if change.isReported, let from = WalletName(change.after.wallet) {
            change.after.debtFen = shortfall(of: change.after.fen, in: from)
        }
        if change.after.kind == .payment, !change.after.isOpen { change.after.account = "" }
        if let charge = OrderCharge(change.after) {
            step.sendsOnly(
                to: WalletName(charge.payer)?.region, and: WalletName(charge.payee)?.region)
        }
        try admit(change, step)
        if let keptFen { try checkLeaving(change.after, keptFen) }
        let credits = accounts.transit.count
        commit(.tradeChanged, change, &step)
        if change.repaidDebtFen > 0, let payer = WalletName(change.after.wallet) {
            // This lets the payout go out at once, and keeps a second one from repaying again.
            commit(.debtNoted, Debt(name: payer.debtWallet, fen: 0), &step)
        }
        followWithCase(change.after, &step)
        guard accounts.transit.count > credits else { return false }
        commit(WalletRecordType.flushed.rawValue, &step) { _ in }
        return true
    }

    func reply(_ ticket: Ticket, _ body: Value, afterCredits: Bool, _ step: inout ShardStep) {
        guard afterCredits else { return step.reply(ticket, body) }
        step.reply(whenDelivered: Reply(ticket: ticket, shape: .body), body: body)
    }

    private func admit(_ change: TradeChange, _ step: ShardStep) throws {
        try checkRoom(step)
        let (trade, mostFen) = (change.after, WalletLimits.issuedFen(shards: step.shards))
        let isNew = change.before == nil
        if trade.kind.isOfOrder { return try admitOrder(change, step) }
        guard
            (isNew && trade.kind == .receipt ? trade.fen : change.issuedFen) <= mostFen
                - payments.issuedFen
        else {
            throw WalletError(.full, "the payments of one shard may add up to \(mostFen) fen")
        }
        if isNew, trade.kind == .payment, trades.dueTimes.count >= TradeBook.openLimit {
            throw WalletError(
                .full,
                "shard \(step.shard) has \(TradeBook.openLimit) pending payments; try again later")
        }
        // A shard that has lost entries may have settled or refunded this money already.
        if change.before?.wasSuspended == true { try checkSuspension(step) }
        if trade.wasSuspended, trade.settledFen > change.before?.settledFen ?? 0,
            let payee = WalletName(trade.wallet)
        {
            try checkFreeze(of: .named(Trade.suspenseWallet))
            if trade.wallet != "external:" + trade.provider { try settings.check(payee) }
        }
        // A refund or payout is sent only after its attempt is recorded.
        if trade.attempts > 0, let slot = trades.rows.find(Text64(trade.id)),
            trade.attempts > trades.rows[slot].trade.attempts, let from = WalletName(trade.wallet)
        {
            try checkFreeze(of: from)
            if trade.kind == .payout { try checkDebt(of: from) }
        }
        guard isNew, let from = change.hold?.hold.from else { return }
        guard from.shard(of: step.shards) == step.shard else {
            throw ArgumentError("trade \(trade.id) is not on the shard of its wallet")
        }
        // A refund has collected its order's money first. A debt would leave that in the escrow.
        if change.isReported, trade.debtFen > 0, trade.wallet.hasPrefix(OrderAccount.escrowPrefix) {
            throw WalletError.moneyOnItsWay(order: trade.order)
        }
        // A balance that may be wrong must not decide a debt.
        guard !change.isReported else { return try checkSuspension(step) }
        try checkFreeze(of: from)
        if trade.kind == .payout { try settings.check(fen: trade.fen) }
        guard change.repaidDebtFen == 0 || change.repaidDebtFen == debt(of: from) else {
            throw WalletError(
                .tryAgain, "the debt of wallet \(from.quoted) has just changed; try again")
        }
        let balance = accounts.balance(of: from) - change.repaidDebtFen
        // The receipt decides what may leave suspense.
        if trade.wallet != Trade.suspenseWallet,
            try !mayDebit(trade.fen, from, balance: balance, step)
        {
            guard from.kind != .escrow else { throw WalletError.moneyOnItsWay(order: trade.order) }
            throw WalletError(
                .insufficient,
                "wallet \(from.quoted) has \(balance) fen, and cannot pay \(trade.fen)")
        }
    }

    // MARK: Time

    mutating func tickTrades(_ step: inout ShardStep) {
        for slot in trades.scan.take(from: trades.rows, step) { watchTrade(slot, step) }
        signalWaitingPayouts(&step)
        for _ in 0..<Self.workPerTick {
            guard let slot = trades.dueTimes.nextExpired(nowMs: step.monotonicMs) else { return }
            let trade = trades.rows[Int(slot)].trade
            step.signal(
                TradeDue(
                    id: trade.id, provider: trade.provider, isUnsent: trade.isUnsent,
                    isPoll: isPoll(trade)))
            watchTrade(Int(slot), step)
            followWithCase(trade, &step)
        }
    }

    private mutating func signalWaitingPayouts(_ step: inout ShardStep) {
        for index in trades.lines.indices where trades.lines[index].dueMs <= step.monotonicMs {
            let slots = trades.lines[index].signal(nowMs: step.monotonicMs)
            var payouts = WaitingPayouts(shard: step.shard, provider: trades.lines[index].provider)
            (payouts.count, payouts.fen) = (trades.lines[index].count, trades.lines[index].fen)
            // Each would only get a case of its own.
            payouts.isFrozen = finance.isAllFrozen
            for slot in slots.oldest where !payouts.isFrozen {
                payouts.next.append((trades.rows[slot].waitingSinceMs, trades.rows[slot].trade.id))
            }
            for slot in slots.retries where !payouts.isFrozen {
                payouts.retries.append(trades.rows[slot].trade.id)
            }
            for slot in slots.bySize where !payouts.isFrozen {
                let row = trades.rows[slot]
                payouts.bySize.append((row.waitingSinceMs, row.trade.id, row.trade.fen))
            }
            step.signal(payouts)
        }
    }

    /// False for a payout that a freeze or a debt has to cancel.
    private func isPoll(_ trade: Trade) -> Bool {
        guard trade.awaitsPayee, let payer = WalletName(trade.wallet) else { return false }
        return !finance.isFrozen(payer) && debt(of: payer) == 0
    }

    mutating func forgetTrades(_ step: inout ShardStep) {
        for _ in 0..<Self.workPerTick {
            guard let slot = trades.endTimes.nextExpired(nowMs: step.timeMs) else { return }
            let id = trades.rows[Int(slot)].name
            commit(WalletRecordType.tradeForgotten.rawValue, &step) { $0.put(id) }
        }
    }

    /// For a new primary. Waiting payouts keep their order.
    mutating func watchAllTrades(_ step: ShardStep) {
        var waiting: [(sequence: Int64, slot: Int)] = []
        for slot in trades.rows.slots {
            if trades.rows[slot].trade.isInLine {
                waiting.append((trades.rows[slot].sequence, slot))
            } else {
                watchTrade(slot, isSoon: true, step)
            }
        }
        for (_, slot) in waiting.sorted(by: <) { watchTrade(slot, step) }
    }

    /// Arranges a trade's next signal, or when it leaves memory.
    mutating func watchTrade(_ slot: Int, isSoon: Bool = false, _ step: ShardStep) {
        guard isPrimary else { return }
        let row = trades.rows[slot]
        trades.dueTimes.remove(UInt32(slot))
        trades.endTimes.remove(UInt32(slot))
        trades.outgoing.remove(slot)
        trades.stuck.remove(slot)
        trades.removeCase(slot)
        if row.trade.kind == .payout {
            trades.unconfirmed.remove(slot)
            trades.updateLine(slot, nowMs: step.monotonicMs)
            if row.trade.isInLine { return }
        }
        if row.trade.state == .open, let known = CashierCase(row.trade) {
            trades.addCase(slot)
            if known.followsTrade { return }
        }
        if row.trade.isOpen, row.trade.isOutgoing { trades.outgoing.insert(slot) }
        let handRecordKey = row.trade.handRecordKey
        if let handRecordKey { trades.reported[handRecordKey, default: []].insert(row.trade.id) }
        if row.trade.state == .stuck { trades.stuck.insert(slot) }
        if row.trade.isOpen {
            var pauseMs = isSoon ? 0 : row.trade.pauseMs(nowMs: step.timeMs)
            if isPoll(row.trade) {
                let others = trades.unconfirmed.count * step.shards
                pauseMs = max(pauseMs, row.trade.pollPauseMs(others: others, nowMs: step.timeMs))
                trades.unconfirmed.insert(slot)
            }
            let dueMs = step.monotonicMs + max(Trade.leastPauseMs, pauseMs)
            trades.dueTimes.set(slot, to: dueMs, nowMs: step.monotonicMs)
        } else if hasStore, row.trade.id != TradeSalt.id {
            let keptMs = max(settings.retentionMs, handRecordKey == nil ? 0 : Self.handRecordMs)
            let dueMs = step.origin(ofStampMs: row.timeMs) + keptMs
            trades.endTimes.set(slot, to: dueMs, nowMs: step.timeMs)
        }
    }

    /// Makes the open refunds and payouts of a wallet due at once; with nil, those of all wallets.
    /// A payout in a line keeps its place.
    mutating func wakeOutgoingTrades(of wallet: WalletName?, _ step: ShardStep) {
        let name = wallet?.description
        for slot in trades.outgoing.sorted()
        where name == nil || trades.rows[slot].trade.wallet == name {
            trades.dueTimes.set(slot, to: step.monotonicMs, nowMs: step.monotonicMs)
        }
    }

    // MARK: Records

    mutating func applyTrade(_ type: WalletRecordType, _ record: DomainRecord, _ step: ShardStep)
        -> Bool
    {
        guard type == .tradeChanged else {
            var reader = FieldReader(record.bytes)
            guard let slot = trades.rows.find(reader.text()), reader.isComplete else {
                return false
            }
            let key = Hash64.text(trades.rows[slot].name)
            if !trades.forgotten.contains(key) { trades.forgotten.insert(key) }
            trades.forgottenThrough = max(trades.forgottenThrough, trades.rows[slot].sequence)
            let trade = trades.rows[slot].trade
            if let key = trade.handRecordKey { trades.removeReported(trade.id, key) }
            trades.endTimes.remove(UInt32(slot))
            trades.rows.remove(slot)
            return true
        }
        guard let change = TradeChange(record) else { return false }
        payments.issuedFen += change.issuedFen
        accounts.enter { change.enter(in: &$0) }
        let row = TradeBook.Row(
            trade: change.after, sequence: Int64(step.sequence), timeMs: step.timeMs)
        watchTrade(trades.rows.put(row), step)
        return true
    }

    // MARK: Erasure

    func openTrades(of isOwn: (WalletName) -> Bool) -> [String] {
        trades.rows.slots.map { trades.rows[$0].trade }
            .filter { $0.isOpen && WalletName($0.wallet).map(isOwn) == true }
            .map { "\($0.kind.rawValue) \($0.id) is \($0.state.rawValue)" }
    }

    mutating func renameTrades(_ names: Pseudonyms) {
        func renamed(_ wallet: String) -> String? {
            names.wallet(text: Array(wallet.utf8)).map { String(decoding: $0, as: UTF8.self) }
        }
        for slot in trades.rows.slots {
            let old = trades.rows[slot].trade
            var new = old
            if let own = old.accountFields, case let terms = own.terms {
                new.accountFields?.payer = renamed(own.payer) ?? own.payer
                new.accountFields?.terms.payee = renamed(terms.payee) ?? terms.payee
                new.accountFields?.terms.feeWallet = renamed(terms.feeWallet) ?? terms.feeWallet
            }
            // A refund or a charge has a further wallet.
            if old.kind.isOfOrder { new.account = renamed(old.account) ?? old.account }
            if let wallet = renamed(old.wallet) { (new.wallet, new.account) = (wallet, "") }
            if new != old { trades.rows.update(slot) { $0.trade = new } }
        }
    }
}
