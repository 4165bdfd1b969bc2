import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Holds: made, captured, voided, expired and forgotten.
extension WalletMachine {
    mutating func hold(_ command: Command, _ step: inout ShardStep) throws {
        let given = command.arguments
        let (from, to, fen) = try Self.parties(given)
        if waitsInLine(command, payer: from) { return }
        step.sendsOnly(to: from.region, and: to.region)
        let seconds = given.number(at: 4) ?? 0
        let request = try given.request(
            at: 3, of: from,
            values: Hash64.keyed(seconds, salt: Hash64.keyed(UInt64(fen), salt: ~to.key)))
        var (outcome, id): (String, HoldID?) = ("repeat", nil)
        if let slot = holds.find(Int64(bitPattern: request.key)) {
            // A hold can outlast the memory of its request id.
            guard holds[slot].hold.request == request else { throw Self.mismatch(from) }
            id = holds[slot].hold.id(on: step.shard)
            if let end = current(slot, &step).end, end.how.state != .captured { outcome = "ended" }
        } else if let known = try earlier(request, from) {
            id = HoldID(shard: step.shard, key: known.key, seconds: known.seconds)
        } else if try waitsForStore(command, request, payer: from, &step) {
            return
        } else if try mayPay(fen, from: from, to: to, balance: accounts.balance(of: from), step) {
            // A hold is no repayment: its capture may pay all of it to another wallet as a fee.
            try checkDebt(of: from)
            let hold = Hold(
                request: request, from: from, to: to, fen: fen, createdMs: step.timeMs,
                expiresMs: step.timeMs + 1_000 * Int64(seconds))
            commit(.held, hold, debiting: from, &step)
            (outcome, id) = ("held", hold.id(on: step.shard))
        } else {
            outcome = "insufficient"
        }
        var reply: [Value] = [.text(outcome), id.map { .text($0.description) } ?? .null]
        if given.wantsDetails(at: 5) {
            let row = holds.find(Int64(bitPattern: request.key)).map { current($0, &step) }
            reply.append(row.map { .text($0.end.map { "\($0.how.state)" } ?? "held") } ?? .null)
        }
        step.reply(command.ticket, .array(reply))
    }

    mutating func capture(_ command: Command, _ step: inout ShardStep) throws {
        let given = command.arguments
        let row = try row(of: given, &step)
        var wanted = HoldEnd(hold: row.hold, state: .captured, capturedFen: row.hold.fen)
        if given["fen"] != nil {
            wanted.capturedFen = try given.fen(at: 1, "fen", in: 1...row.hold.fen)
        }
        if given["fee"] != nil || given["points"] != nil {
            guard let points = given.number("points") else {
                throw ArgumentError("a fee needs a wallet and its basis points")
            }
            wanted.fee = (
                try given.wallet(at: 2, "FEE"), wanted.capturedFen.share(basisPoints: Int64(points))
            )
        }
        guard let end = row.end?.how else {
            try checkSuspension(step)
            precondition(wanted.capturedFen <= row.hold.fen, "a capture exceeds its hold")
            precondition(wanted.fee?.fen ?? 0 <= wanted.capturedFen, "a fee exceeds its capture")
            // Release 0.8.0 made holds on the cashier's wallets. Such a hold can only be voided.
            try row.hold.from.checkIsNotCashiers()
            try row.hold.to.checkIsNotCashiers()
            if let fee = wanted.fee { try settings.check(fee.wallet) }
            let attribution = Attribution(
                key: row.hold.request.key, request: [], actor: given.actor)
            commit(.holdEnded, wanted, by: attribution, &step)
            return step.reply(command.ticket, .array([.text("captured")]))
        }
        guard end.state == .captured else {
            return step.reply(command.ticket, .array([.text("voided")]))
        }
        guard end.capturedFen == wanted.capturedFen, end.fee?.wallet == wanted.fee?.wallet,
            end.fee?.fen == wanted.fee?.fen
        else {
            throw WalletError(
                .mismatch,
                "hold \(row.hold.id(on: step.shard)) was captured with \(end.capturedFen) fen and a "
                    + "fee of \(end.fee?.fen ?? 0) fen; a hold is captured only once")
        }
        step.reply(command.ticket, .array([.text("repeat")]))
    }

    mutating func void(_ command: Command, _ step: inout ShardStep) throws {
        let row = try row(of: command.arguments, &step)
        if row.end == nil { commit(.holdEnded, HoldEnd(hold: row.hold, state: .voided), &step) }
        let outcome =
            switch row.end?.how.state {
            case nil, .expired: "voided"
            case .voided: "repeat"
            case .captured: "captured"
            }
        step.reply(command.ticket, .array([.text(outcome)]))
    }

    /// Finds a command's hold, and expires it first if its time is over.
    mutating func row(
        of given: CommandArguments, _ step: inout ShardStep
    ) throws(WalletError) -> HoldRow {
        guard let id = given["hold"].flatMap(HoldID.init),
            let slot = holds.find(Int64(bitPattern: id.key)),
            holds[slot].hold.id(on: step.shard) == id
        else {
            throw WalletError(
                .noHold,
                "there is no hold \(given.name("hold")), or it ended more than "
                    + "\(settings.retentionMs / 1_000) s ago; the store's table holds has all")
        }
        return current(slot, &step)
    }

    private mutating func current(_ slot: Int, _ step: inout ShardStep) -> HoldRow {
        if holds[slot].end == nil, holds[slot].hold.expiresMs <= step.timeMs {
            commit(.holdEnded, HoldEnd(hold: holds[slot].hold, state: .expired), &step)
        }
        return holds[slot]
    }

    mutating func expireHolds(_ step: inout ShardStep) {
        for _ in 0..<Self.workPerTick {
            guard let slot = holdTimes.nextExpired(nowMs: step.timeMs) else { return }
            commit(.holdEnded, HoldEnd(hold: holds[Int(slot)].hold, state: .expired), &step)
        }
    }

    mutating func forgetHolds(_ step: inout ShardStep) {
        for _ in 0..<Self.workPerTick {
            guard let slot = endedHoldTimes.nextExpired(nowMs: step.timeMs) else { return }
            let name = holds[Int(slot)].name
            commit(WalletRecordType.holdForgotten.rawValue, &step) { $0.put(name) }
        }
    }

    /// Starts a hold anew if it began at a time that is still to come.
    mutating func pullHoldBack(_ slot: Int, _ step: inout ShardStep) {
        let row = holds[slot]
        guard row.end == nil else { return watchHold(slot, step) }
        let startedMs = step.origin(ofStampMs: row.startedMs)
        guard startedMs < row.startedMs else { return }
        var hold = row.hold
        hold.expiresMs -= row.startedMs - startedMs
        commit(.holdShortened, HoldRow(hold, startedMs: startedMs), &step)
    }

    mutating func watchHold(_ slot: Int, _ step: ShardStep) {
        guard isPrimary else { return }
        let row = holds[slot]
        guard let end = row.end else {
            return holdTimes.set(slot, to: row.hold.expiresMs, nowMs: step.timeMs)
        }
        holdTimes.remove(UInt32(slot))
        let dueMs = step.origin(ofStampMs: end.timeMs) + settings.retentionMs
        endedHoldTimes.set(slot, to: dueMs, nowMs: step.timeMs)
    }

    mutating func applyHold(_ type: WalletRecordType, _ record: DomainRecord, _ step: ShardStep)
        -> Bool
    {
        if type == .held {
            guard let hold = Hold(record) else { return false }
            remember(hold.request, timeMs: hold.createdMs)
            accounts.enter { hold.enter(in: &$0) }
            watchHold(holds.put(HoldRow(hold)), step)
        } else if type == .holdShortened {
            guard let row = HoldRow(record), row.end == nil, let slot = holds.find(row.name),
                holds[slot].end == nil
            else { return false }
            holds[slot] = row
            watchHold(slot, step)
        } else if type == .holdEnded {
            guard let end = HoldEnd(record), let slot = holds.find(HoldRow(end.hold).name),
                holds[slot].end == nil
            else { return false }
            holds[slot].end = (end, step.timeMs)
            accounts.enter { end.enter(in: &$0, as: .capture, memo: []) }
            watchHold(slot, step)
        } else {
            var reader = FieldReader(record.bytes)
            guard let slot = holds.find(Int64(bitPattern: reader.bits())), reader.isComplete,
                holds[slot].end != nil
            else { return false }
            endedHoldTimes.remove(UInt32(slot))
            holds.remove(slot)
        }
        return true
    }
}
