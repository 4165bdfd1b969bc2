import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Undoing a transfer.
///
/// The shard that journaled the transfer decides that it is reversed, and asks each payee's shard.
/// That message follows the credit through the same outbox, so money that is still in transit is
/// never taken for spent.
///
/// An old reversal leaves the payee's shard first, and then the transfer's shard. A listener reads
/// the sequence of the transfer's shard, and then looks on the payee's shard and in the store. So it
/// finds every reversal that the transfer's shard had forgotten by that sequence.
extension WalletMachine {
    /// Replies with the outcome, followed by the shard of each leg.
    mutating func beginReversal(_ command: Command, _ step: inout ShardStep) throws {
        let given = command.arguments
        let request = given["request"] ?? []
        let key = request.withUnsafeBytes { Hash64.bytes($0) }
        var order = ReversalOrder(
            attribution: Attribution(key: key, request: request[...], actor: given.actor))
        var reader = FieldReader(given["legs"] ?? [])
        order.readLegs(&reader)
        guard reader.isComplete else { throw ArgumentError("the legs are malformed") }
        var outcome = "reversed"
        if let known = order.legs.compactMap({ begun($0) }).first {
            outcome = known.key == key ? "repeat" : "already"
        } else {
            guard given.number("checked") ?? 0 >= UInt64(finance.forgottenAt) else {
                throw WalletError(
                    .tryAgain, "older reversals have just moved to the store; try again")
            }
            try checkSuspension(step)
            try checkRoom(step)
            let mostFen = WalletLimits.reversedFen(shards: step.shards)
            guard order.fen <= mostFen - finance.begunFen else {
                throw WalletError(.full, "the reversals of one shard may add up to \(mostFen) fen")
            }
            commit(.reversalBegun, order, &step)
        }
        let shards = order.legs.compactMap({ begun($0) }).map { Value.integer(Int64($0.shard)) }
        step.reply(
            whenDelivered: Reply(ticket: command.ticket, shape: .body),
            body: .array([.text(outcome)] + shards))
    }

    private func begun(_ leg: ReversalLeg) -> FinanceState.LegRow? {
        finance.begun.find(leg.transfer).map { finance.begun[$0] }
    }

    /// Replies with a `ReversalReport`.
    mutating func reportReversal(_ command: Command, _ step: inout ShardStep) {
        decideReversals(&step)
        let slot = finance.done.find(command.arguments.name("transfer"))
        let done = slot.map { finance.done[$0] }
        let report = ReversalReport(
            shard: step.shard, sequence: step.sequence, forgottenAt: UInt64(finance.forgottenAt),
            debtFen: done?.debtFen, requestKey: done?.key ?? 0, reversedFen: done?.fen ?? 0)
        step.reply(command.ticket, report.value)
    }

    mutating func decideReversals(_ step: inout ShardStep) {
        for _ in 0..<Self.workPerTick {
            guard !loss.isSuspended, var reversal = finance.asks.first else { return }
            let payee = reversal.leg.payee
            reversal.debtFen = shortfall(of: reversal.leg.fen, in: payee)
            commit(.reversed, reversal, debiting: payee, &step)
            noteDebt(reversal.debtFen, of: payee, &step)
        }
    }

    /// How much of an amount that is taken back from a wallet becomes its debt.
    func shortfall(of fen: Fen, in wallet: WalletName) -> Fen {
        wallet.kind == .external ? 0 : fen - min(fen, max(0, accounts.balance(of: wallet)))
    }

    mutating func watchReversal(_ slot: Int, _ step: ShardStep) {
        guard isPrimary, hasStore else { return }
        let dueMs = step.origin(ofStampMs: finance.done[slot].timeMs) + settings.retentionMs
        finance.doneTimes.set(slot, to: dueMs, nowMs: step.timeMs)
    }

    mutating func forgetReversals(_ step: inout ShardStep) {
        for _ in 0..<Self.workPerTick {
            guard let slot = finance.doneTimes.nextExpired(nowMs: step.timeMs) else { return }
            guard step.maySend else {
                finance.doneTimes.set(Int(slot), to: step.timeMs + 1_000, nowMs: step.timeMs)
                continue
            }
            let transfer = finance.done[Int(slot)].name
            commit(WalletRecordType.reversalForgotten.rawValue, &step) { $0.put(transfer) }
        }
    }

    // MARK: Records

    mutating func applyForgetting(
        _ type: WalletRecordType, _ record: DomainRecord, _ step: inout ShardStep
    ) -> Bool {
        var reader = FieldReader(record.bytes)
        let transfer = reader.text()
        guard reader.isComplete else { return false }
        finance.isUsed = true
        finance.forgottenAt = Int64(step.sequence)
        guard type == .reversalForgotten else {
            // A shard that has lost the end of its log may not have the row.
            if let slot = finance.begun.find(transfer) { finance.begun.remove(slot) }
            return true
        }
        guard let slot = finance.done.find(transfer) else { return false }
        finance.doneTimes.remove(UInt32(slot))
        finance.done.remove(slot)
        let original = ReversalLeg.original(of: transfer)
        if let id = TransferID(original.description), Int(id.shard) < step.shards {
            step.send(WalletRecordType.reversalOrderForgotten.record(record.bytes), to: id.shard)
        }
        return true
    }

    mutating func apply(_ order: ReversalOrder, _ step: inout ShardStep) {
        finance.isUsed = true
        finance.begunFen += order.fen
        accounts.transit.flush(&step)
        for leg in order.legs {
            let shard = leg.payee.shard(of: step.shards)
            finance.begun.put(.init(name: leg.transfer, key: order.attribution.key, shard: shard))
            let ask = Reversal(attribution: order.attribution, leg: leg)
            step.send(WalletRecordType.reversalAsked.record(ask), to: shard)
        }
    }

    mutating func apply(asked reversal: Reversal) {
        finance.isUsed = true
        // A shard that has lost the end of its log may ask a second time.
        let transfer = reversal.leg.transfer
        guard finance.done.find(transfer) == nil,
            !finance.asks.contains(where: { $0.leg.transfer == transfer })
        else { return }
        finance.asks.append(reversal)
    }

    mutating func apply(decided reversal: Reversal, _ step: inout ShardStep) -> Bool {
        guard finance.asks.first?.leg.transfer == reversal.leg.transfer else { return false }
        finance.asks.removeFirst()
        if finance.asks.isEmpty { finance.asks = [] }
        let slot = finance.done.put(
            .init(
                name: reversal.leg.transfer, key: reversal.attribution.key, shard: step.shard,
                debtFen: reversal.debtFen, timeMs: step.timeMs, fen: reversal.leg.fen))
        watchReversal(slot, step)
        accounts.enter { reversal.enter(in: &$0) }
        accounts.transit.flush(&step)
        return true
    }
}
