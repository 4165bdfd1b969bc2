import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Deliberate bugs (mutants) that only a simulator turns on. Each check for one costs a comparison
/// of a cached byte.
extension PoolMachine {
    @inline(__always)
    func has(_ mutant: Mutant) -> Bool { configuration.mutant == mutant }

    @inline(never)
    func mutated(_ decision: PayDecision, isPaid: Bool) -> PayDecision {
        switch (configuration.mutant, decision) {
        case (.paymentForgotten, .answer(.repeat)): return .answer(.refund)
        case (.secondPaymentPaid, .refuse) where isPaid: return .answer(.paid)
        case (.latePaymentRefused, .pay(let entry)) where entry.late:
            return .refuse(
                PaymentRefused(
                    order: entry.order, payment: entry.payment, amountFen: entry.amountFen))
        case (.refundDueDropped, .refuse): return .answer(.refund)
        case (.latePaymentNotJournaled, .pay(let entry)) where entry.late: return .answer(.late)
        default: return decision
        }
    }

    /// Mutant: applies a repeated refund again under another id.
    @inline(never)
    func mutated(
        _ decision: RefundDecision, _ request: Request, _ local: Int, _ log: borrowing ShardLog
    ) -> RefundDecision {
        guard has(.refundTwice), case .answer(.repeat) = decision else { return decision }
        return books[local].decideRefund(
            order: request.order, request: Text64("again-\(log.shards[local].sequence)"),
            amountFen: request.amountFen, restock: request.quantity)
    }

    /// Mutant: a rain's slice ignores part of a control change, although the journal records it.
    @inline(never)
    func mutated(_ control: PoolControl, _ known: PoolControl) -> PoolControl {
        var control = control
        switch configuration.mutant {
        case .limitNeverLowered:
            control.terms.limit = max(control.terms.limit, known.terms.limit)
        case .pausedForGood: control.paused = control.paused || known.paused
        default: break
        }
        return control
    }

    /// Mutant: adds an order's units to its slice a second time.
    @inline(never)
    mutating func conjureUnits(of order: OrderID, _ local: Int) {
        guard let info = books[local].info(order), let slot = books[local].slot(of: order) else {
            return
        }
        books[local].conjure(Int64(info.quantity), slot: slot)
    }

    /// Mutant: true if this core holds a treasury or slice of another definition of the name.
    @inline(never)
    func clashes(_ definition: PoolDefinition, _ key: PoolKey) -> Bool {
        guard has(.definitionsClash), let known = pools.find(key) else { return false }
        return pools[known].definition != definition
            && (pools[known].treasury >= 0 || pools[known].hasSlices)
    }
}
