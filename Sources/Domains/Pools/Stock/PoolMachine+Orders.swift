import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

extension PoolMachine {
    /// Executes one reservation: decides, journals, applies and replies.
    mutating func reserve(
        _ request: Request, _ payload: Payload?, isFull: Bool,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let place = stockPlace(request, payload, &log, into: &effects) else { return }
        let (local, slot) = place
        if request.deadline.hasPassed(nowMs: log.now.wallMs),
            rejectsExpired(request, stock: slot, local, &log, into: &effects)
        {
            return
        }
        if pools.hasRules, reserveUnderRules(request, payload, local, slot, &log, into: &effects) {
            return
        }
        let nowMs = max(log.now.wallMs, log.shards[local].timeMs)
        let decision = books[local].decideReserve(
            slot: slot, user: request.user, quantity: request.quantity,
            requestHash: storedKey(of: request, stock: slot, local, log), nowMs: nowMs)
        if request.mayWin == false, denies(request, decision, &log, into: &effects) { return }
        if let seenFen = payload?.options?.priceFen,
            rejects(request, seenFen: seenFen, decision, local, &log, into: &effects)
        {
            return
        }
        switch decision {
        case .reserve
        where queues.isHeld(stock: slot, local, pools, books, nowNs: log.now.monotonicNs):
            queue(
                request, payload, units: request.quantity, stock: slot, local, &log, into: &effects)
        case .reserve(var entry):
            if isFull { return refuseFull(request.ticket, true, &log, into: &effects) }
            renumber(&entry.order, local, nowMs: nowMs, log)
            entry.trace = payload?.trace
            entry.userText = payload?.userText
            winners.forget(local, slot)
            apply(.orderReserved(entry, note: payload?.options?.note), local, &log, into: &effects)
            log.counters.orders[Int(Outcome.reserved.rawValue)] &+= 1
            effects.replies.append(
                Reply(
                    ticket: request.ticket, shape: .reserve, outcome: .reserved,
                    timeMs: entry.expiresMs, order: entry.order))
            ranLow(stock: slot, local, &log, into: &effects)
        case .answer(.soldOut, _, _)
        where mayGetMore(stock: slot, local, units: request.quantity, log):
            queue(
                request, payload, units: request.quantity, stock: slot, local, &log, into: &effects)
        case .answer(var outcome, let order, let timeMs):
            if outcome == .repeat, let state = books[local].state(of: order),
                state == .cancelled || state == .expired
            {
                outcome = .ended
            }
            log.counters.orders[Int(outcome.rawValue)] &+= 1
            effects.replies.append(
                Reply(
                    ticket: request.ticket, shape: .reserve, outcome: outcome, timeMs: timeMs,
                    order: order))
            if outcome == .soldOut { seekCertificate(stock: slot, local, &log, into: &effects) }
        case .archived: askArchive(request, payload, stock: slot, local, &log, into: &effects)
        case .error(let code): fail(request, code, &log, into: &effects)
        }
    }

    /// Changes the id of a shard's first order, and of its first that `hasOwnBooks`. Replicas learn
    /// it from the entry, and later orders count on from it.
    @inline(__always)
    func renumber(_ order: inout OrderID, _ local: Int, nowMs: UnixMs, _ log: borrowing ShardLog) {
        guard !order.hasOwnBooks else { return }
        if books[local].awaitsFirstOrder {
            let ofShard = Hash64.keyed(UInt64(log.shards[local].id), salt: configuration.orderSalt)
            let random = Hash64.keyed(UInt64(bitPattern: nowMs), salt: ofShard)
            order = books[local].firstOrder(random: random)
        }
        if configuration.givesOrdersOwnBooks { order.rawValue |= OrderID.ownBooksBit }
    }

    /// Rejects a reservation whose order has, or would get, another price than its user has seen.
    @inline(never)
    private mutating func rejects(
        _ request: Request, seenFen: Fen, _ decision: ReserveDecision, _ local: Int,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        switch decision {
        case .reserve(let entry) where entry.priceFen != seenFen:
            log.counters.orders[Int(Outcome.price.rawValue)] &+= 1
            effects.replies.append(
                Reply(ticket: request.ticket, shape: .reserve, outcome: .price, fen: entry.priceFen)
            )
        case .answer(.repeat, let order, _) where books[local].info(order)?.priceFen != seenFen:
            fail(request, .mismatch, &log, into: &effects)
        default: return false
        }
        return true
    }

    /// Finds a request's SKU slice. If this core cannot serve the slice, this replies to the
    /// request or forwards it, and returns nil.
    mutating func stockPlace(
        _ request: Request, _ payload: Payload?,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> (local: Int, slot: Int)? {
        guard let pool = pools.find(request.pool) else {
            if isElsewhere(homeOf: request.pool, log) {
                log.forward(request, payload, to: placement.home(of: request.pool), into: &effects)
            } else if !log.isLeased(placement.home(of: request.pool)) {
                log.refuseUnleased(request.ticket, into: &effects)
            } else if !retired.ask(request, payload, books, &log, into: &effects) {
                let item = payload?.options?.items.first { $0.pool == request.pool }
                effects.fail(
                    request.ticket, .noStock,
                    item.map { "SKU '\($0.sku)' does not exist; check the id, or use STOCK.CREATE" }
                        ?? "no such SKU")
            }
            return nil
        }
        if request.operation == .reserve, pools[pool].awaitsVerdict(on: request) {
            if request.ownOnly {
                askListener(request, payload, pool: pool, into: &effects)
            } else {
                judgeReservation(request, payload, pool: pool, &log, into: &effects)
            }
            return nil
        }
        guard let slice = pools[pool].slice(of: request, payload) else {
            let subject = request.operation == .cartReserve ? "the cart's group: " : ""
            effects.fail(
                request.ticket, .badArgument, subject + PoolTexts.badRegion(request.region))
            return nil
        }
        let shard = placement.shard(of: request.pool, slice: slice, pools)
        guard log.isLocal(shard) else {
            if isRejectedLocally(request, payload, &log, into: &effects) { return nil }
            if asksAtHome(request, payload, &log, into: &effects) { return nil }
            log.forward(request, payload, to: shard, into: &effects)
            return nil
        }
        guard log.isLeased(shard) else {
            log.refuseUnleased(request.ticket, into: &effects)
            return nil
        }
        let slot = Int(pools[pool].slots[Int(slice)])
        guard slot >= 0 else {
            if asksAtSlice(request, payload, on: shard, &log, into: &effects) { return nil }
            effects.fail(request.ticket, .tryAgain, "the SKU is being set up")
            return nil
        }
        return (placement.localIndex(of: shard), slot)
    }

    /// Executes a payment, cancellation, extension, refund or look-up of one order or cart.
    mutating func order(
        _ request: Request, _ payload: Payload?, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let shard = request.order.shard
        guard request.order.isWellFormed, Int(shard) < placement.shards else {
            return fail(request, .noOrder, &log, into: &effects)
        }
        guard log.isLocal(shard) else {
            return log.forward(request, payload, to: shard, into: &effects)
        }
        guard log.isLeased(shard) else { return log.refuseUnleased(request.ticket, into: &effects) }
        let local = placement.localIndex(of: shard)
        if request.operation.isOfCart { return cart(request, payload, local, &log, into: &effects) }
        if case .orderStep(let step) = payload {
            return take(step, request, local, &log, into: &effects)
        }
        if !request.ownOnly, rejectsLine(request, local, &log, into: &effects) { return }
        if case .walletPayment(let payment, let payee, let fee) = payload {
            return pay(request, payment, into: payee, fee: fee, local, &log, into: &effects)
        }
        if books[local].place(of: request.order) == .archived {
            return archivedOrder(request, payload, local, &log, into: &effects)
        }
        guard let owner = books[local].userName(of: request.order),
            !request.ownOnly
                || owner == (payload?.userText.map(UserName.text) ?? .number(request.user))
        else { return fail(request, .noOrder, &log, into: &effects) }
        var text = Text64()
        if case .text(let given) = payload { text = given }
        if case .recalled(let given, _) = payload { text = given }
        if case .namedRefund(let named) = payload {
            return refund(request, named.request, named.payment, local, &log, into: &effects)
        }
        switch request.operation {
        case .orderPay: pay(request, text, local, &log, into: &effects)
        case .orderCancel
        where request.ownOnly && rejectsLine(request, local, &log, into: &effects): break
        case .orderCancel: cancel(request, local, &log, into: &effects)
        case .orderExtend: extend(request, local, &log, into: &effects)
        case .orderRefund: refund(request, text, nil, local, &log, into: &effects)
        default:
            if request.ownOnly { noteSeen(request.order, local, &log, into: &effects) }
            info(request, payload, local, &log, into: &effects)
        }
    }

    private mutating func pay(
        _ request: Request, _ payment: Text64, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let nowMs = max(log.now.wallMs, log.shards[local].timeMs)
        let isDry = !mayGetMore(of: request.order, local, log)
        let mayBeLate = mayPayLate(request.order, local, &log, into: &effects)
        let decision = books[local].decidePay(
            order: request.order, payment: payment,
            amountFen: request.amountFen, chargedFen: request.chargedFen, nowMs: nowMs,
            treasuryIsDry: isDry, mayBeLate: mayBeLate)
        if asksTotal(request, payment, decision, local, &log) { return }
        switch decision {
        case .pay(let entry):
            apply(.orderPaid(entry), local, &log, into: &effects)
            answer(request, entry.late ? .late : .paid, &log, into: &effects)
            sealIfDone(local, request.order, &log, into: &effects)
        case .refuse where mayBeLate && books[local].hasUncountedUnits(for: request.order):
            fail(request, .tryAgain, &log, into: &effects)
            if let slot = books[local].slot(of: request.order) {
                returnWithheld(local, slot, &log, into: &effects)
            }
        case .refuse(let entry):
            apply(stated(entry, request, log), local, &log, into: &effects)
            answer(request, .refund, &log, into: &effects)
        case .answer(.repeat):
            guard isRepeat(request, payment, .text(payment), &log, into: &effects) else { return }
            answer(request, .repeat, &log, into: &effects)
        case .answer(.refund) where books[local].isReturned(payment, order: request.order):
            answer(request, .refunded, &log, into: &effects)
        case .answer(let outcome): answer(request, outcome, &log, into: &effects)
        case .needsUnits(let units):
            guard let slot = books[local].slot(of: request.order) else {
                preconditionFailure("an order without its slice")
            }
            queue(
                request, .text(payment), units: books[local].holdings(slot: slot) + units,
                stock: slot, local, &log, into: &effects)
        case .error(let code):
            let errors = OrderErrors(request, books[local].info(request.order))
            fail(request, code, errors?.ofPayment(code), &log, into: &effects)
        }
    }

    /// True if the order has expired and its slice may still get units for a late payment.
    func mayGetMore(of order: OrderID, _ local: Int, _ log: borrowing ShardLog) -> Bool {
        guard let info = books[local].info(order), info.state == .expired,
            let slot = books[local].slot(of: order)
        else { return false }
        return mayGetMore(stock: slot, local, units: Int64(info.quantity), log)
    }

    private mutating func cancel(
        _ request: Request, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let nowMs = max(log.now.wallMs, log.shards[local].timeMs)
        switch books[local].decideCancel(order: request.order, nowMs: nowMs) {
        case .cancel(let order):
            answer(request, .cancelled, &log, into: &effects)
            end(order, local, &log, into: &effects) {
                .orderCancelled($0, isExcused: request.isExcused)
            }
        case .withdraw(let order):
            apply(.orderWithdrawn(order), local, &log, into: &effects)
            answer(request, .cancelled, &log, into: &effects)
        case .answer(let outcome):
            answer(request, outcome, &log, into: &effects)
        case .error(let code): fail(request, code, &log, into: &effects)
        }
    }

    private mutating func refund(
        _ request: Request, _ id: Text64, _ payment: Text64?, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        var request = request
        if payment == nil, isReported(request, id, local) {
            guard request.quantity > 0 else {
                return answer(request, .refunded, &log, into: &effects)
            }
            request.amountFen = 0
        }
        let decision =
            if let payment {
                books[local].decideRefund(
                    order: request.order, request: id, payment: payment,
                    amountFen: request.amountFen, restock: request.quantity)
            } else {
                books[local].decideRefund(
                    order: request.order, request: id, amountFen: request.amountFen,
                    restock: request.quantity)
            }
        switch decision {
        case .refund(let entry):
            guard isCleared(entry, request, .refund(id, payment: payment), &log, into: &effects)
            else { return }
            commit(stated(entry, request, log), local, &log, into: &effects)
            answer(request, .refunded, &log, into: &effects)
            freed(request.order, local, &log, into: &effects)
        case .answer(let outcome): answer(request, outcome, &log, into: &effects)
        case .error(let code):
            let info = books[local].info(request.order)
            var named = NamedRefund(request: id, payment: payment ?? Text64())
            named.dueFen = books[local].dueFen(of: named.payment, order: request.order)
            let isPlain = payment == nil || payment == info?.payment
            let detail = OrderErrors(request, info)?.ofRefund(code, id, isPlain ? nil : named)
            fail(request, code, detail, &log, into: &effects)
        }
    }

    /// True if a program records a refund that its provider has reported first, so that only its
    /// units are new. A second refund of this amount is recorded when the provider reports that.
    private func isReported(_ request: Request, _ id: Text64, _ local: Int) -> Bool {
        func isRepeat(_ id: Text64, restock: Int64) -> Bool {
            let decision = books[local].decideRefund(
                order: request.order, request: id, amountFen: request.amountFen, restock: restock)
            return if case .answer(.repeat) = decision { true } else { false }
        }
        return isRepeat(NamedRefund.reportedID(fen: request.amountFen), restock: 0)
            && !isRepeat(id, restock: request.quantity)
    }

    /// Nil if the order is not in memory.
    func summary(of order: OrderID, _ local: Int) -> OrderSummary? {
        guard let info = books[local].info(order), let owner = books[local].userName(of: order)
        else { return nil }
        var summary = OrderSummary(order)
        (summary.state, summary.expiresMs) = (info.state, info.expiresMs)
        (summary.sku, summary.user) = (info.sku.description, owner.description)
        (summary.quantity, summary.priceFen) = (Int64(info.quantity), info.priceFen)
        (summary.payment, summary.paidFen) = (info.payment?.description ?? "", info.paidFen)
        (summary.refundedFen, summary.restocked) = (info.refundedFen, Int64(info.restocked))
        (summary.due, summary.cart) = (
            books[local].duePayments(of: order), info.line?.cart(of: order).id
        )
        summary.payableFen = info.dueFen
        return summary
    }

    /// Replies with a user's orders of a SKU.
    mutating func orders(
        _ request: Request, _ payload: Payload?, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        if let visit = SliceVisit(request) {
            return serve(visit, request, payload, &log, into: &effects)
        }
        guard let (local, slot) = stockPlace(request, payload, &log, into: &effects) else { return }
        if books[local].isArchived(slot: slot) {
            return askArchive(request, payload, stock: slot, local, &log, into: &effects)
        }
        let rows = books[local].orders(slot: slot, user: request.user)
        for row in rows { noteSeen(row.order, local, &log, into: &effects) }
        effects.answer(
            request.ticket,
            .array(
                rows.map { row in
                    OrderAnswers.row(row.order, "\(row.state)", row.quantity, row.expiresMs)
                }))
    }

    mutating func expireOrders(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard outages.mayExpire(local, isLeased: log.isLeased(log.shards[local].id), at: log.now)
        else { return }
        let (nowMs, outageEndMs) = (log.now.wallMs, outages.endMs(local))
        for _ in 0..<Self.expiriesPerStep {
            guard let order = books[local].nextExpired(nowMs: nowMs) else { return }
            if books[local].postpone(
                order, outageEndMs: outageEndMs, graceMs: configuration.outageGraceMs, nowMs: nowMs)
            {
                continue
            }
            log.counters.expiredOrders &+= UInt64(books[local].cart(of: order)?.count ?? 1)
            end(order, local, &log, into: &effects) { .orderExpired($0) }
        }
    }

    /// Ends a reserved order, with the rest of its cart if it has one, and passes the units on.
    mutating func end(
        _ order: OrderID, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer,
        with entry: (OrderID) -> Entry
    ) {
        let orders = books[local].cart(of: order) ?? Cart(id: order, lines: 1)
        log.beginUnit(of: orders.count, local, into: &effects)
        for order in orders { apply(entry(order), local, &log, into: &effects) }
        passUnitsOn(of: orders, local, &log, into: &effects)
    }

    /// Call it once reserved orders have ended.
    mutating func passUnitsOn(
        of orders: Cart, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        for order in orders {
            sealIfDone(local, order, &log, into: &effects)
            freed(order, local, &log, into: &effects)
        }
    }

    /// Offers the units that an order has freed to the slice's wait queue.
    mutating func freed(
        _ order: OrderID, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let slot = books[local].slot(of: order) else { return }
        freed(local, slot, &log, into: &effects)
    }

    package mutating func apply(
        _ entry: Entry, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let header = log.append(entry, to: log.shards[local].id, into: &effects)
        let applied = books[local].apply(entry, header)
        holdsChanged = true
        precondition(applied, "an entry that was just decided does not apply")
        if pools.hasRules { observe(entry, local) }
        if log.hasWallets { notify(of: entry, &log) }
    }

    /// Seals a closing slice once its last reservation has ended, which returns its units.
    mutating func sealIfDone(
        _ local: Int, _ order: OrderID, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let slot = books[local].slot(of: order),
            books[local].canSeal(slot: slot) || books[local].isDrained(slot: slot)
        else { return }
        sealStock(local, slot, &log, into: &effects)
    }

    mutating func answer(
        _ request: Request, _ outcome: Outcome, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        log.counters.orders[Int(outcome.rawValue)] &+= 1
        if let resumed, resumed.ticket == request.ticket, resumed.verdict == .secured {
            self.resumed?.outcome = outcome
            return
        }
        effects.replies.append(
            Reply(ticket: request.ticket, shape: .outcome, outcome: outcome))
    }

    mutating func fail(
        _ request: Request, _ code: ErrorCode, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        log.counters.errors &+= 1
        let detail: String
        switch code {
        case .noRain: detail = "no such rain"
        case .noStock: detail = "no such SKU"
        case .noOrder: detail = "no such order"
        case .exists: detail = "it exists with other values"
        case .badArgument: detail = Self.badArgument(request.operation)
        case .mismatch: detail = "the same request id came with other values before"
        case .noPermission: detail = "not permitted"
        case .tryAgain: detail = "nothing was applied; retry the same"
        case .unknown: detail = "perhaps applied; retry with the same request id"
        case .throttled: detail = "too many requests"
        case .full: detail = "a limit was reached; nothing was applied"
        case .insufficient, .noHold, .noGift, .frozen, .noTransfer, .used: detail = code.detail
        }
        effects.fail(request.ticket, code, detail)
    }

    private static func badArgument(_ operation: Operation) -> String {
        switch operation {
        case .reserve: "qty must be 1 to \(Limits.unitsPerOrder)"
        default: "bad argument"
        }
    }
}
