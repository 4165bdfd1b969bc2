import EdgeLedger
import EdgeMemory
import EdgeTypes

/// Reads a snapshot for a store that goes on from it.
extension PoolImage {
    /// O(pools, slices and orders).
    ///
    /// - Parameter sequence: that of the snapshot's last entry.
    package func checkpoint(at sequence: UInt64) -> PoolCheckpoint {
        var found = PoolCheckpoint()
        found.homes = treasuries.filter { !$0.isBranch }.map(Self.home)
        for index in 0..<rains.count { found.slices.append(rainSlice(index)) }
        for slot in book.heldSlots { found.slices.append(stockSlice(slot)) }
        found.orders = orders()
        found.nextOrder = book.nextNumber
        found.lastChanges[.orders] = book.lastArchivedChange
        // A closed pool may have written its record already.
        found.lastChanges[.retiredPools] =
            found.homes.contains(where: \.isClosed) ? sequence : retired.recordedAt(.rain)
        return found
    }

    private static func home(_ treasury: Treasury) -> PoolCheckpoint.Home {
        var home = PoolCheckpoint.Home(treasury.definition, treasury.control)
        (home.createdMs, home.isClosed) = (treasury.createdMs, treasury.isClosed)
        home.books.funded = treasury.funded
        (home.books.leased, home.books.takenBack) = (treasury.returned, treasury.returned)
        for link in treasury.links {
            home.books.leased += link.leased
            home.books.leases += Int64(link.allotmentNumber)
            home.books.takeBacks += Int64(link.returnNumber)
        }
        return home
    }

    private static func books(_ totals: SliceTotals) -> SliceBooks {
        var books = SliceBooks()
        (books.credited, books.returned) = (totals.credited, totals.returned)
        (books.quarantined, books.retired) = (totals.quarantined, totals.retired)
        return books
    }

    private func rainSlice(_ index: Int) -> PoolCheckpoint.Slice {
        let key = SliceKey(pool: rains[index].pool, slice: rains[index].slice)
        let totals = rains[index].totals
        var books = Self.books(totals)
        (books.granted, books.grantedFen) = (totals.granted, totals.grantedFen)
        (books.credits, books.returns) = (rains[index].creditedNumber, rains[index].returnedNumber)
        (books.sealed, books.lost) = (rains[index].isSealed, rains[index].isQuarantined)
        precondition(books.held == totals.held)
        var slice = PoolCheckpoint.Slice(definitions[index], rains[index].control, key)
        slice.books = books
        return slice
    }

    private func stockSlice(_ slot: Int) -> PoolCheckpoint.Slice {
        let record = book.slices[slot]
        var books = Self.books(book.totals(slot: slot))
        (books.pending, books.sold) = (record.pending, record.sold)
        (books.credits, books.returns) = (record.creditNumber, record.returnNumber)
        (books.sealed, books.lost) = (record.isSealed, record.isQuarantined)
        precondition(books.held == record.held)
        let key = SliceKey(pool: record.pool, slice: record.slice)
        var slice = PoolCheckpoint.Slice(book.definition(slot: slot), record.control, key)
        (slice.books, slice.hasOrders) = (books, !record.isArchived)
        return slice
    }

    /// A loaded book has no archived orders, so their positions are those of the result.
    private func orders() -> [PoolCheckpoint.Order] {
        var orders: [PoolCheckpoint.Order] = []
        for position in 0..<book.loggedOrders { orders.append(order(position)) }
        for position in 0..<book.ledger.count {
            let record = book.ledger[position]
            let (place, id, fen) = (Int(record.order), book.text(record), record.amountFen)
            switch record.kind {
            case .payment: orders[place].payments.append((id, fen, nil))
            case .refused: orders[place].payments.append((id, fen, record.refundedFen))
            case .refund: orders[place].refunds.append((id, fen, Int64(record.restocked), Text64()))
            case .settlement:
                orders[place].refunds.append((id, fen, 0, book.text(book.ledger[Int(record.link)])))
            }
        }
        return orders
    }

    private func order(_ position: Int) -> PoolCheckpoint.Order {
        let (id, record) = (book.id(UInt32(position)), book.orders[position])
        guard let info = book.info(id) else {
            preconditionFailure("a snapshot has an archived order")
        }
        let text = book.userText(position)
        return PoolCheckpoint.Order(
            EdgeLedger.OrderRecord(
                order: id, pool: info.pool, slice: info.slice,
                user: text?.storedNumber ?? info.user, quantity: info.quantity,
                priceFen: info.priceFen, state: info.state,
                reservedMs: info.expiresMs - book.slices[Int(record.slot)].holdMs,
                expiresMs: info.expiresMs, paidMs: 0, endedMs: 0, payment: info.payment ?? Text64(),
                paidFen: info.paidFen,
                refundedFen: info.refundedFen, restocked: info.restocked,
                requestHash: record.requestHash, userText: text?.description, line: info.line,
                dueFen: info.dueFen))
    }
}
