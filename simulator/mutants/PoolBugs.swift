import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

// `patch` adds this file to the module Pools of its copy. The edits call these functions.

extension PoolMachine {

    func mutated(_ decision: PayDecision, isPaid: Bool) -> PayDecision {
        switch decision {
        case .answer(.repeat) where mutant("paymentForgotten"): return .answer(.refund)
        case .refuse where isPaid && mutant("secondPaymentPaid"): return .answer(.paid)
        case .pay(let entry) where entry.late && mutant("latePaymentRefused"):
            return .refuse(
                PaymentRefused(
                    order: entry.order, payment: entry.payment, amountFen: entry.amountFen))
        case .refuse where mutant("refundDueDropped"): return .answer(.refund)
        case .pay(let entry) where entry.late && mutant("latePaymentNotJournaled"):
            return .answer(.late)
        default: return decision
        }
    }

    /// Applies a repeated refund again under another id.
    func mutated(
        _ decision: RefundDecision, _ request: Request, _ local: Int, _ log: borrowing ShardLog
    ) -> RefundDecision {
        guard mutant("refundTwice"), case .answer(.repeat) = decision else { return decision }
        return books[local].decideRefund(
            order: request.order, request: Text64("again-\(log.shards[local].sequence)"),
            amountFen: request.amountFen, restock: request.quantity)
    }

    /// A rain's slice ignores part of a control change, although the journal records it.
    func mutated(_ control: PoolControl, _ known: PoolControl) -> PoolControl {
        var control = control
        if mutant("limitNeverLowered") {
            control.terms.limit = max(control.terms.limit, known.terms.limit)
        }
        if mutant("pausedForGood") { control.paused = control.paused || known.paused }
        return control
    }

    /// Adds an order's units to its slice a second time.
    mutating func conjureUnits(of order: OrderID, _ local: Int) {
        guard let info = books[local].info(order), let slot = books[local].slot(of: order) else {
            return
        }
        books[local].conjure(Int64(info.quantity), slot: slot)
    }

    /// True if this core holds a treasury or slice of another definition of the name.
    func clashes(_ definition: PoolDefinition, _ key: PoolKey) -> Bool {
        guard mutant("definitionsClash"), let known = pools.find(key) else { return false }
        return pools[known].definition != definition
            && (pools[known].treasury >= 0 || pools[known].hasSlices)
    }
}

extension StockBook {
    /// Adds units that no treasury allotted.
    public mutating func conjure(_ units: Int64, slot: Int) {
        slices[slot].credited += units
        slices[slot].held += units
    }

    /// Archives a slice even if it has open orders.
    public mutating func archiveAnyway(slot: Int) { archive(slot) }

    /// Erases the next entry to be evicted from `touches`, so that it does not raise the floor.
    public mutating func forgetOldestTouch() {
        if touches.count == touchLimit { touches[nextTouch].sequence = 0 }
    }

    /// Makes a compaction forget which orders have changed since it read them.
    public mutating func forgetChanges() { compaction?.changed = [] }

    /// Reissues the numbers of orders that have left the log.
    public mutating func reuseNumbers() { base = UInt64(numbers.count) }

    /// Removes every hold's deadline, so that no order expires.
    public mutating func forgetHolds() {
        for number in 0..<orders.count where orders[number].state == .reserved {
            holds.remove(UInt32(number))
        }
    }

    /// Makes a reservation without checking the limit or the stock, and invents missing units.
    public mutating func reserveAnyway(
        slot: Int, user: UserID, quantity: Int64, requestHash: UInt64, nowMs: UnixMs
    ) -> OrderReserved {
        if mutant("oversell") { conjure(quantity, slot: slot) }
        return OrderReserved(
            order: OrderID(shard: shard, number: nextNumber),
            pool: slices[slot].pool, slice: slices[slot].slice, user: user,
            quantity: UInt32(quantity), priceFen: slices[slot].priceFen,
            expiresMs: nowMs + slices[slot].holdMs, requestHash: requestHash)
    }
}

extension StockCopy {
    /// Forgets the statuses that orders had when the copy began.
    public mutating func forgetBeforeImages() {
        for page in before.pages.indices { before.pages[page] = [] }
    }
}
