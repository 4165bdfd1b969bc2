import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A cart that lacks units holds nothing. It waits at the slice of its short line with the lowest
/// key, and is then decided again. Meanwhile recalls leave it the units of its lines with lower keys.
/// Like locks that are taken in order, that lets one of two carts get both of two last units.
///
/// It asks for its other short lines too, so that their treasuries look for units at the same time.
/// Those asks are early: they hold nothing back from a request that waits for those units.
extension PoolMachine {
    mutating func queue(
        cart request: Request, _ payload: Payload?, for lines: [CartUnits], _ local: Int,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let first = lines.min(by: { $0.pool.rawValue < $1.pool.rawValue }) else {
            preconditionFailure("a cart waits for nothing")
        }
        for line in lines
        where log.spoken >= ProtocolVersion.tagsAndCartTerms && line != first
            && books[local].holdings(slot: line.slot) < line.units
        {
            guard let tail = queues.tail(stock: line.slot, local, pools, books),
                let asked = queues.earlyAsk(
                    tail, units: line.units, after: books[local].creditNumber(slot: line.slot),
                    nowNs: log.now.monotonicNs)
            else { continue }
            messenger.tellTreasury(.ask(asked), pools, log, into: &effects)
        }
        queue(request, payload, units: first.units, stock: first.slot, local, &log, into: &effects)
    }

    /// The units that a SKU's slice keeps in a recall, for the carts that are first in their queues.
    /// O(queues in use).
    func unitsOfWaitingCarts(_ key: PoolKey, _ local: Int) -> Int64 {
        var units: Int64 = 0
        for tail in queues.active
        where queues[tail].local == local && key.rawValue < queues[tail].key.rawValue {
            guard let waiter = queues[tail].next else { continue }
            for item in waiter.payload?.options?.items ?? [] where item.pool == key {
                units += Int64(item.quantity)
            }
            guard waiter.request.operation == .cartPay,
                let cart = books[local].cart(of: waiter.request.order)
            else { continue }
            for order in cart where books[local].poolKey(of: order) == key {
                units += Int64(books[local].info(order)?.quantity ?? 0)
            }
        }
        return units
    }
}
