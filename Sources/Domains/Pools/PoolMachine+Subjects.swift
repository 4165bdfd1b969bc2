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

    /// `isOwed` is true if the team pays the pool's wins.
    package typealias PoolSubject = (name: Text64, family: PoolFamily, isOwed: Bool)

    /// Nil if this core does not know the pool.
    package func subject(_ key: PoolKey) -> PoolSubject? {
        let definition =
            pools.find(key).map { pools[$0].definition }
            ?? small.packed.find(key).map { small.packed.items[$0].treasury().definition }
        return definition.map { ($0.name, $0.kind.family, $0.funder == nil) }
    }

    /// The number that a local shard's next order gets.
    package func nextOrderNumber(of shard: ShardID) -> UInt64 {
        books[placement.localIndex(of: shard)].nextNumber
    }
}
