import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Requests about the orders of archived SKUs.
///
/// The shell at the client's node queries the store. A payment or refund then returns to the shard
/// with the store's record (`RecalledOrder`), and is decided there if the order has not changed
/// since. See `StockBook+Archive.swift`.
extension PoolMachine {
    // MARK: Querying the store

    /// Handles a reservation, or a request for a user's orders, on an archived slice.
    @inline(never)
    mutating func askArchive(
        _ request: Request, _ payload: Payload?, stock slot: Int, _ local: Int,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        if request.operation == .reserve, request.requestHash == 0 {
            log.counters.orders[Int(Outcome.closed.rawValue)] &+= 1
            return effects.replies.append(
                Reply(ticket: request.ticket, shape: .reserve, outcome: .closed))
        }
        ask(
            ArchivedOrders(
                request, sku: books[local].definition(slot: slot).name,
                slice: books[local].sliceNumber(slot: slot), userText: payload?.userText,
                last: EntryID.of(
                    shard: log.shards[local].id, sequence: books[local].touchedAt(slot: slot))),
            request.ticket, &log, into: &effects)
    }

    /// Handles a request about an archived order.
    @inline(never)
    mutating func archivedOrder(
        _ request: Request, _ payload: Payload?, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        var text = Text64()
        if case .text(let given) = payload { text = given }
        var stored: RecalledOrder?
        var named: NamedRefund?
        if case .recalled(let given, let order) = payload { (text, stored) = (given, order) }
        if case .namedRefund(let refund) = payload {
            (text, stored, named) = (refund.request, refund.recalled, refund)
        }
        if let recalled = stored {
            if books[local].believes(recalled, request.order) {
                return decide(request, text, named, recalled, local, &log, into: &effects)
            }
            if books[local].touchedAt(order: request.order) <= recalled.asOf {
                // The record is not stale, so memory and the store contradict each other.
                return effects.fail(
                    request.ticket, .tryAgain, "the store and memory differ about the order")
            }
            // The order changed after the store was read. A retry sees the change once the store
            // has it.
            log.counters.recalledStale &+= 1
            return effects.fail(request.ticket, .tryAgain, "the order has just changed")
        }
        var question = ArchivedOrders(
            request, text: text, payment: named?.payment, userText: payload?.userText,
            last: EntryID.of(
                shard: log.shards[local].id,
                sequence: books[local].touchedAt(order: request.order)))
        question.isCommand = request.operation == .orderPay && request.isCommand
        if request.isCashiers { question.isCashiers = true }
        question.wantsSKU = request.operation == .orderRefund && request.quantity > 0
        ask(question, request.ticket, &log, into: &effects)
    }

    mutating func ask(
        _ question: ArchivedOrders, _ ticket: Ticket, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        log.counters.archivedQuestions &+= 1
        effects.passToShell(ticket, question.value)
    }

    // MARK: Deciding

    private mutating func decide(
        _ request: Request, _ text: Text64, _ named: NamedRefund?, _ recalled: RecalledOrder,
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        log.counters.recalledOrders &+= 1
        if request.operation == .orderPay {
            let decision = books[local].decidePay(
                recalled, order: request.order, payment: text, amountFen: request.amountFen,
                chargedFen: request.chargedFen)
            switch decision {
            case .refuse(let entry):
                apply(stated(entry, request, log), local, &log, into: &effects)
                answer(request, .refund, &log, into: &effects)
            case .answer(.repeat):
                guard isRepeat(request, text, .recalled(text, recalled), &log, into: &effects)
                else { return }
                answer(request, .repeat, &log, into: &effects)
            case .answer(let outcome): answer(request, outcome, &log, into: &effects)
            case .error(let code):
                fail(
                    request, code, OrderErrors(request, recalled).ofPayment(code), &log,
                    into: &effects)
            case .pay, .needsUnits: preconditionFailure("an archived order is bought")
            }
            return
        }
        let decision =
            if let named {
                books[local].decideSettlement(
                    recalled, order: request.order, named, amountFen: request.amountFen,
                    restock: request.quantity)
            } else {
                books[local].decideRefund(
                    recalled, order: request.order, request: text, amountFen: request.amountFen,
                    restock: request.quantity)
            }
        switch decision {
        case .refund(let entry):
            let payload = named.map(Payload.namedRefund) ?? .recalled(text, recalled)
            guard isCleared(entry, request, payload, &log, into: &effects) else { return }
            commit(
                stated(entry, request, log), retiredSKU: recalled.sku, local, &log, into: &effects)
            answer(request, .refunded, &log, into: &effects)
        case .answer(let outcome): answer(request, outcome, &log, into: &effects)
        case .error(let code):
            let detail = OrderErrors(request, recalled).ofRefund(code, text, named)
            fail(request, code, detail, &log, into: &effects)
        }
    }

    // MARK: For simulators

    /// The number of orders that this core holds for a SKU's slice, and whether the slice is
    /// archived; nil if the slice is not here.
    public func orders(ofSlice slice: UInt32, _ key: PoolKey) -> (held: Int, isArchived: Bool)? {
        guard let (pool, slot) = pools.find(key, slice: slice),
            pools[pool].definition.kind == .stock
        else { return nil }
        let shard = placement.shard(of: key, slice: slice, pools)
        guard placement.core(of: shard) == configuration.core else { return nil }
        let local = placement.localIndex(of: shard)
        return (books[local].orders(slot: slot), books[local].isArchived(slot: slot))
    }

    /// The number of orders in a shard's book, including archived ones that are still in memory;
    /// the bytes of its tables; and whether a compaction is queued.
    public func bookSize(of shard: ShardID) -> (orders: Int, bytes: Int, isSparse: Bool) {
        let local = placement.localIndex(of: shard)
        return (
            books[local].loggedOrders, books[local].counts.allocatedBytes,
            archive.isCompacting(local)
        )
    }
}
