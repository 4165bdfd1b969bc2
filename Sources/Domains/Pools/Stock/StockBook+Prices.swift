import EdgeMemory
import EdgeTypes

/// The price of a slice's orders that were made before a change of price.
struct FormerPrice: Sendable {
    /// The number of the shard's next order when the price changed.
    var endNumber: UInt64
    var priceFen: Fen
}

/// Orders keep their price when a SKU's price is altered. An order record has no price: order
/// numbers only grow, so the book keeps the number at which each price ended.
extension StockBook {
    /// The unit price of the order at a log position. O(1) unless the slice's price was altered.
    @inlinable
    func priceFen(_ position: Int) -> Fen {
        let slot = Int(orders[position].slot)
        guard slices[slot].hasOffer else { return slices[slot].priceFen }
        return priceFen(slot: slot, number: number(position))
    }

    /// The unit price of a slice's order. O(log changes of the slice's price).
    @usableFromInline
    func priceFen(slot: Int, number: UInt64) -> Fen {
        let former = formerPrices[slot] ?? []
        var (low, high) = (0, former.count)
        while low < high {
            let middle = (low + high) / 2
            if former[middle].endNumber <= number { low = middle + 1 } else { high = middle }
        }
        return low < former.count ? former[low].priceFen : slices[slot].priceFen
    }

    /// True if the slice's price is 0 only because its SKU has not been given one.
    func lacksPrice(slot: Int) -> Bool {
        slices[slot].priceFen == 0 && !slices[slot].wasMadeFree && definition(slot: slot).isUnpriced
    }

    /// Keeps the slice's current price for its existing orders. Call it before the price changes.
    ///
    /// Each ALTER adds at most one record, so `Limits.operatorRequestsPerPool` bounds their number.
    mutating func endPrice(_ slot: Int) {
        guard nextNumber > formerPrices[slot]?.last?.endNumber ?? 0 else { return }
        let price = FormerPrice(endNumber: nextNumber, priceFen: slices[slot].priceFen)
        formerPrices[slot, default: []].append(price)
    }

    /// Appends a slice's offer and former prices to a snapshot.
    func writeOffer(of slot: Int, into sink: inout ByteSink) {
        sink.append(integer: UInt8(slices[slot].hasOffer ? 1 : 0))
        guard slices[slot].hasOffer else { return }
        sink.append(integer: slices[slot].priceFen)
        sink.append(integer: slices[slot].holdMs)
        let former = formerPrices[slot] ?? []
        sink.append(integer: UInt32(former.count))
        for price in former {
            sink.append(integer: price.endNumber)
            sink.append(integer: price.priceFen)
        }
    }
}
