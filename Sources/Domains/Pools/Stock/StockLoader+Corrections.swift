import EdgeMemory
import EdgeTypes

/// Reads what `writeOffer` and `writeExtensions` wrote.
extension StockLoader {
    mutating func readOffer(_ slot: Int, nextNumber: UInt64) throws(StockSnapshotError) {
        guard try flag() else { return }
        let offer = Offer(priceFen: try integer(Int64.self), holdMs: try integer(Int64.self))
        guard offer.isValid else { throw .inconsistent("offer") }
        book.slices[slot].take(offer)
        var lastEnd: UInt64 = 0
        for _ in 0..<(try integer(UInt32.self)) {
            let price = FormerPrice(
                endNumber: try integer(UInt64.self), priceFen: try integer(Int64.self))
            guard price.endNumber > lastEnd, price.endNumber <= nextNumber,
                (0...Limits.amountFen).contains(price.priceFen)
            else { throw .inconsistent("former price") }
            book.formerPrices[slot, default: []].append(price)
            lastEnd = price.endNumber
        }
    }

    mutating func readExtensions() throws(StockSnapshotError) {
        for _ in 0..<(try integer(UInt32.self)) {
            let number = try integer(UInt64.self)
            let request = HoldExtension(
                requestHash: try integer(UInt64.self), addedMs: try integer(Int64.self))
            guard number < StockBook.numberLimit, book.hasRoom(toExtend: number),
                Offer.holdsMs.contains(request.addedMs)
            else { throw .inconsistent("extension") }
            book.extensions[number, default: []].append(request)
        }
    }

    /// Checks that every extension is of an open order. Call it once the orders are read.
    func checkExtensions() throws(StockSnapshotError) {
        for number in book.extensions.keys
        where book.state(of: OrderID(shard: book.shard, number: number)) != .reserved {
            throw .inconsistent("extension of an order that is not open")
        }
    }
}
