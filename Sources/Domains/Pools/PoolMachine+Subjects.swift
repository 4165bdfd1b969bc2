import EdgeCluster
import EdgeMemory
import EdgeTypes

/// Looks up what the event of an entry says about its subject, on a primary or a backup.
extension PoolMachine {
    /// An order in memory, with the facts that never change and the total of its refunds.
    package struct OrderSubject: Sendable {
        package let sku: Text64
        package let user: String
        package var quantity: UInt32
        package let refundedFen: Fen
        package let cart: Cart?
        /// True once its slice has made its final return, so that its sale may have closed.
        package let isSealed: Bool
    }

    /// Nil if the order has left memory.
    package func subject(_ order: OrderID) -> OrderSubject? {
        let local = placement.localIndex(of: order.shard)
        guard let info = books[local].info(order), let user = books[local].userName(of: order),
            let slot = books[local].slot(of: order)
        else { return nil }
        return OrderSubject(
            sku: info.sku, user: user.description, quantity: info.quantity,
            refundedFen: info.refundedFen, cart: info.line?.cart(of: order),
            isSealed: books[local].isSealed(slot: slot))
    }

    /// Nil if this core does not know the pool.
    package func subject(_ key: PoolKey) -> (name: Text64, family: PoolFamily)? {
        if let pool = pools.find(key) {
            return (pools[pool].definition.name, pools[pool].definition.kind.family)
        }
        return small.packed.find(key).flatMap { Text64(small.packed.items[$0].name) }
            .map { ($0, .rain) }
    }

    /// The number that a local shard's next order gets.
    package func nextOrderNumber(of shard: ShardID) -> UInt64 {
        books[placement.localIndex(of: shard)].nextNumber
    }
}
