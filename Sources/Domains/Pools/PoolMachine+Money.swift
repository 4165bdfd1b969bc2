import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Requests and entries that move money in wallets. `Clearance` describes the exchange.
extension PoolMachine {
    /// Executes a request that the wallets have passed back.
    package mutating func resume(
        _ cleared: inout ClearedRequest, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        var batch = RequestBatch(capacity: 1)
        batch.storageIsFull = log.isStorageFull
        batch.append(cleared.clearance.request, payload: cleared.clearance.payload)
        resumed = (cleared.clearance.request.ticket, cleared.verdict, nil)
        dispatch(batch.requests[0], batch, &log, into: &effects)
        cleared.outcome = resumed?.outcome
        resumed = nil
        settle(&log, into: &effects)
    }

    /// True if the request's entry may be journaled now. Otherwise the request has been passed to
    /// the wallets, or rejected.
    private mutating func isCleared(
        _ clearance: Clearance, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        guard let resumed, resumed.ticket == clearance.request.ticket else {
            if clearance.request.deadline.hasPassed(nowMs: log.now.wallMs) {
                fail(clearance.request, .tryAgain, CallDeadline.expiredText, &log, into: &effects)
            } else {
                log.clearances.append(clearance)
            }
            return false
        }
        guard resumed.verdict == .insufficient else { return true }
        if case .rain(let name, let funder, let fen) = clearance.need {
            effects.fail(
                resumed.ticket, .insufficient,
                "wallet \(funder.description.debugDescription) does not cover the \(fen) fen of "
                    + "rain '\(name)'")
        } else {
            answer(clearance.request, .insufficient, &log, into: &effects)
        }
        return false
    }

    // MARK: Orders

    private static func subject(_ order: OrderID, _ id: Text64, isRefund: Bool) -> UInt64 {
        Hash64.text(id, salt: Hash64.keyed(order.rawValue, salt: isRefund ? 2 : 1))
    }

    /// Executes `ORDER.PAY … WALLET`. A payment that buys nothing leaves no entry, because no refund
    /// is due. A late one takes only units that the slice holds, so that it never waits in a queue.
    mutating func pay(
        _ request: Request, _ payment: Text64, into payee: WalletName, fee: WalletFee?,
        _ local: Int,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        func clearance(_ need: Clearance.Need) -> Clearance {
            Clearance(
                shard: request.order.shard,
                subject: Self.subject(request.order, payment, isRefund: false), need: need,
                request: request, payload: .walletPayment(payment, to: payee, fee: fee))
        }
        if books[local].place(of: request.order) == .archived {
            guard let resumed, resumed.ticket == request.ticket,
                case .stored(let sequence) = resumed.verdict
            else {
                let need = Clearance.Need.archivedPayment(request.order, payee: payee)
                return log.clearances.append(clearance(need))
            }
            let last = max(sequence, books[local].touchedAt(order: request.order))
            var question = ArchivedOrders(
                request, text: payment, last: EntryID.of(shard: request.order.shard, sequence: last)
            )
            question.payee = payee
            return effects.passToShell(request.ticket, question.value)
        }
        guard let buyer = books[local].userName(of: request.order) else {
            return fail(request, .noOrder, &log, into: &effects)
        }
        let nowMs = max(log.now.wallMs, log.shards[local].timeMs)
        let mayBeLate = mayPayLate(request.order, local, &log, into: &effects)
        switch books[local].decidePay(
            order: request.order, payment: payment, amountFen: request.amountFen, nowMs: nowMs,
            mayBeLate: mayBeLate)
        {
        case .pay(let entry):
            if entry.amountFen == 0, let slot = books[local].slot(of: request.order),
                books[local].definition(slot: slot).isUnpriced,
                !books[local].slices[slot].wasMadeFree
            {
                let text = PoolTexts.unpriced(books[local].definition(slot: slot).name)
                return fail(request, .badArgument, text, &log, into: &effects)
            }
            guard let payer = wallet(of: buyer, request, &log, into: &effects) else { return }
            let need = Clearance.Need.payment(
                request.order, buyer: payer, payee: payee, entry.amountFen)
            guard isCleared(clearance(need), &log, into: &effects) else { return }
            apply(.orderPaid(entry), local, &log, into: &effects)
            answer(request, entry.late ? .late : .paid, &log, into: &effects)
            sealIfDone(local, request.order, &log, into: &effects)
        case .answer(.repeat):
            let need = Clearance.Need.repeatedPayment(request.order, payee: payee)
            guard isCleared(clearance(need), &log, into: &effects) else { return }
            answer(request, .repeat, &log, into: &effects)
        case .answer, .refuse, .needsUnits: answer(request, .returned, &log, into: &effects)
        case .error(let code):
            let errors = OrderErrors(request, books[local].info(request.order))
            fail(request, code, errors?.ofPayment(code), &log, into: &effects)
        }
    }

    /// True if a payment from outside may be told `repeat` now. If a wallet has paid under the same id,
    /// it is a second payment and must not pass for a retry.
    mutating func isRepeat(
        _ request: Request, _ payment: Text64, _ payload: Payload, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        guard log.hasWallets else { return true }
        let clearance = Clearance(
            shard: request.order.shard,
            subject: Self.subject(request.order, payment, isRefund: false),
            need: .repeatedPayment(request.order, payee: nil), request: request, payload: payload)
        return isCleared(clearance, &log, into: &effects)
    }

    /// True if a refund that was just decided may be journaled now.
    mutating func isCleared(
        _ refund: OrderRefunded, _ request: Request, _ payload: Payload, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        guard log.hasWallets, refund.settles == nil, refund.amountFen > 0 else { return true }
        let clearance = Clearance(
            shard: refund.order.shard,
            subject: Self.subject(refund.order, refund.request, isRefund: true),
            need: .refund(refund.order, refund.amountFen), request: request, payload: payload)
        return isCleared(clearance, &log, into: &effects)
    }

    /// Takes a `RefundStep`. If the wallets decline, or if the refund is not new or does not
    /// fit, it changes nothing and replies with the order.
    mutating func refund(
        _ step: RefundStep, _ request: Request, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let verdict = resumed?.ticket == request.ticket ? resumed?.verdict : nil
        guard log.hasWallets, request.order.hasOwnBooks, verdict != .unneeded,
            books[local].place(of: request.order) == .here,
            let found = summary(of: request.order, local),
            case let fen = step.fen ?? found.paidFen - found.refundedFen, fen > 0,
            case .refund(let entry) = books[local].decideRefund(
                order: request.order, request: step.request, amountFen: fen, restock: step.restock)
        else {
            var query = request
            query.operation = .orderInfo
            return order(query, .text(step.request), &log, into: &effects)
        }
        var fixed = step
        fixed.fen = fen
        let clearance = Clearance(
            shard: request.order.shard,
            subject: Self.subject(request.order, step.request, isRefund: true),
            need: .refundStep(found), request: request,
            payload: .orderStep(.refund(fixed)))
        guard verdict != .stale else { return log.clearances.append(clearance) }
        guard isCleared(clearance, &log, into: &effects) else { return }
        commit(stated(entry, request, log), local, &log, into: &effects)
        answer(request, .refunded, &log, into: &effects)
        freed(request.order, local, &log, into: &effects)
    }

    /// True if an order of this core is archived, and the store has its shard up to `sequence`.
    package func isArchived(_ order: OrderID, stored sequence: UInt64) -> Bool {
        let local = placement.localIndex(of: order.shard)
        return books[local].place(of: order) == .archived && archive.isStored(local, upTo: sequence)
    }

    /// Tells the wallets of an order's entry that has been applied.
    func notify(of entry: Entry, _ log: inout ShardLog) {
        let (order, subject): (OrderID, UInt64)
        switch entry {
        case .orderPaid(let paid):
            (order, subject) = (paid.order, Self.subject(paid.order, paid.payment, isRefund: false))
        case .orderRefunded(let refund) where refund.settles == nil:
            order = refund.order
            subject = Self.subject(order, refund.request, isRefund: true)
        default: return
        }
        log.notify(.applied(subject: subject, slices: 0), on: order.shard)
    }

    // MARK: Rains

    /// True if a rain that passed all checks may be created now.
    mutating func isFunded(
        _ wanted: PoolDefinition, _ actor: Text64, _ request: Request, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        guard let funder = wanted.funder else { return true }
        let clearance = Clearance(
            shard: placement.home(of: request.pool), subject: request.pool.rawValue,
            need: .rain(wanted.name, funder: funder, wanted.amountFen), request: request,
            payload: .definition(wanted, actor: actor))
        return isCleared(clearance, &log, into: &effects)
    }

    func notifyCreated(_ definition: PoolDefinition, _ key: PoolKey, _ log: inout ShardLog) {
        guard definition.funder != nil else { return }
        log.notify(
            .applied(
                subject: key.rawValue, slices: definition.slices,
                hasLocalWins: definition.hasLocalWins), on: placement.home(of: key))
    }

    @inline(never)
    mutating func notifyGranted(
        _ slot: Int, _ user: UserID, _ text: UserText?, _ fen: Fen, _ log: inout ShardLog
    ) {
        guard let escrow = pools[slices[slot].poolIndex].escrow else { return }
        let user = WalletName(user: text.map(UserName.text) ?? .number(user))
        exemptIfSpent(slot)
        // A named prize may hold no money.
        guard fen > 0 else { return }
        let isLocal = hasLocalWins(slot)
        log.notify(
            .granted(escrow: escrow, user: user, fen, isLocal: isLocal), on: slices[slot].shard)
    }

    private func hasLocalWins(_ slot: Int) -> Bool {
        pools[slices[slot].poolIndex].definition.hasLocalWins
    }

    private func money(ofSlice slot: Int) -> SliceMoney {
        let books = slices[slot].books
        return SliceMoney(
            slice: slices[slot].slice, isSealed: slices[slot].isSealed, wonFen: books.grantedFen,
            quarantinedFen: books.quarantinedFen, returnedFen: books.retiredFen)
    }

    /// Call it after a slice's return has been applied.
    func notifyIfSealed(_ slot: Int, _ log: inout ShardLog) {
        guard slices[slot].isSealed, let escrow = pools[slices[slot].poolIndex].escrow else {
            return
        }
        let money = money(ofSlice: slot)
        let notice: PoolNotice =
            hasLocalWins(slot)
            ? .report(escrow: escrow, money)
            : .sealed(escrow: escrow, quarantinedFen: money.quarantinedFen)
        log.notify(notice, on: slices[slot].shard)
    }

    /// Call it before an operator's decision is applied to a slice.
    func notifyResolving(_ slot: Int, _ resolution: Resolution, _ log: inout ShardLog) {
        guard resolution == .retire, let escrow = pools[slices[slot].poolIndex].escrow else {
            return
        }
        var money = money(ofSlice: slot)
        let fen = Swift.exchange(&money.quarantinedFen, with: 0)
        money.returnedFen += fen
        let notice: PoolNotice =
            hasLocalWins(slot)
            ? .report(escrow: escrow, money)
            : .returned(escrow: escrow, fen, isSealed: money.isSealed)
        log.notify(notice, on: slices[slot].shard)
    }
}
