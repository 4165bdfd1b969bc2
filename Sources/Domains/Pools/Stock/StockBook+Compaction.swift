import EdgeMemory
import EdgeTypes

/// A book's tables being built anew, without the orders that are archived, while the book goes on.
///
/// Its logs only grow: they are read from their beginning until the reader has caught up. An order that
/// changes after it was read is read again.
@usableFromInline
final class Compaction {
    /// Only its tables are wanted. Its slices are the book's as they were before any of their orders was
    /// read: a slice leaves whole, or with the next compaction.
    var fresh: StockBook
    /// By position in the book, as far as it was read: the position in `fresh`, or `OrderRecord.none`.
    var places = RecordLog<UInt32>(chunkBits: 12)
    private var ledgerRead = 0
    /// Positions of orders that were read and have changed, at most one for each entry since the last step.
    var changed: [UInt32] = []
    /// The book's `recordCount` at the last step.
    private var recordCount: Int

    init(of book: borrowing StockBook) {
        fresh = book.empty()
        recordCount = book.recordCount
    }

    /// Reads what has changed or come since the last step, and so many records more.
    ///
    /// - Returns: whether `fresh` has all that stays.
    func step(_ book: borrowing StockBook, records: Int) -> Bool {
        fresh.timeMs = book.timeMs
        for position in changed { update(Int(position), book) }
        changed.removeAll(keepingCapacity: true)
        let added = book.recordCount - recordCount
        recordCount += added
        for _ in 0..<min(records, .max - added) + added {
            if fresh.slices.count < book.slices.count {
                fresh.slices.append(book.slices[fresh.slices.count])
            } else if places.count < book.orders.count {
                readOrder(book)
            } else if ledgerRead < book.ledger.count {
                readLedger(book)
            } else if fresh.skipNumbers(to: book.nextNumber) {
                return true
            }
        }
        return false
    }

    /// As `StockBook.release`.
    func release(bytes: Int) -> Bool { fresh.release(bytes: bytes) && places.release(bytes: bytes) }

    private func readOrder(_ book: borrowing StockBook) {
        let old = book.orders[places.count]
        if fresh.slices[Int(old.slot)].isArchived { return places.append(OrderRecord.none) }
        guard fresh.skipNumbers(to: book.number(places.count)) else { return }
        let place = fresh.orders.count
        let record = OrderRecord(
            user: old.user, expiresMs: old.expiresMs, requestHash: old.requestHash,
            slot: old.slot, previous: OrderRecord.none, quantity: old.quantity, state: old.state)
        let isAdded = fresh.addOrder(record, units: 0)
        precondition(isAdded)
        if let text = book.userText(places.count) { fresh.addUserText(text) }
        fresh.orders[place].userUnits = old.userUnits
        fresh.holds.makeRoom(for: UInt32(place))
        if old.state == .reserved { fresh.openHold(place) }
        places.append(UInt32(place))
    }

    private func readLedger(_ book: borrowing StockBook) {
        let record = book.ledger[ledgerRead]
        ledgerRead += 1
        guard places[Int(record.order)] != OrderRecord.none else { return }
        let (order, place) = (Int(places[Int(record.order)]), fresh.ledger.count)
        let text = book.text(record)
        let key = fresh.ledgerKey(order, text, isRefund: record.kind.isRefund)
        if record.kind == .settlement {
            let payment = book.text(book.ledger[Int(record.link)])
            guard let refused = fresh.refusedRecord(order, payment) else {
                preconditionFailure("a settlement precedes its payment")
            }
            return fresh.addSettlement(of: refused, text, record.amountFen, key)
        }
        fresh.addToLedger(record.kind, order, text, record.amountFen, record.restocked, key)
        guard record.kind == .payment else { return }
        fresh.orders[order].payment = UInt32(place)
        fresh.ledger[place].refundedFen = record.refundedFen
    }

    /// Takes over all that an entry can change of an order: its state, its payment's sums, and what counts
    /// against its user's limit. What is yet to be read will be as it is then.
    private func update(_ position: Int, _ book: borrowing StockBook) {
        let (old, place) = (book.orders[position], Int(places[position]))
        if fresh.orders[place].state == .reserved { fresh.endHold(UInt32(place)) }
        fresh.orders[place].state = old.state
        if Int(old.payment) < ledgerRead {
            let payment = Int(fresh.orders[place].payment)
            fresh.ledger[payment].refundedFen = book.ledger[Int(old.payment)].refundedFen
            fresh.ledger[payment].restocked = book.ledger[Int(old.payment)].restocked
        }
        let newest = Int(book.newestOrder(Int(old.slot), old.user))
        if newest < places.count {
            fresh.orders[Int(places[newest])].userUnits = book.orders[newest].userUnits
        }
    }
}

/// Giving back what archived orders took. That changes how a book lies in memory and nothing else: a
/// snapshot is the same before and after, byte for byte, and replicas may do it at different times.
extension StockBook {
    /// Whether a compaction is under way, or at least half of the orders, or of all records, are of archived
    /// slices. Compacting only then costs O(1) for each order that ever was.
    public var needsCompaction: Bool {
        let gone = archivedCount + archivedLedger
        let isSparse = archivedCount * 2 >= orders.count || gone * 2 >= orders.count + ledger.count
        return compaction != nil || (archivedCount > 0 && isSparse)
    }

    /// Does a step of a compaction, the first where none is under way. Entries may be applied between steps.
    ///
    /// The last step changes positions in the log: copies that are under way break.
    ///
    /// Complexity: O(records, and entries since the step before): 0.2 to 0.4 µs each (`bench/engine`).
    ///
    /// - Parameter records: how many orders, payments and refunds it gets nearer to its end; at least 1.
    /// - Returns: after the last step the former tables, which are of no use but to be released.
    public mutating func compact(records: Int) -> StockBook? {
        precondition(records > 0)
        let work = compaction ?? Compaction(of: self)
        compaction = work
        guard work.step(self, records: records) else { return nil }
        var other = empty()
        swap(&other, &work.fresh)
        archivedCount -= orders.count - other.orders.count
        archivedLedger -= ledger.count - other.ledger.count
        swap(&orders, &other.orders)
        swap(&ledger, &other.ledger)
        swap(&texts, &other.texts)
        swap(&userTexts, &other.userTexts)
        swap(&numbers, &other.numbers)
        swap(&base, &other.base)
        swap(&userIndex, &other.userIndex)
        swap(&requestIndex, &other.requestIndex)
        swap(&ledgerIndex, &other.ledgerIndex)
        swap(&refusedIndex, &other.refusedIndex)
        swap(&holds, &other.holds)
        swap(&compaction, &other.compaction)
        copies = []
        return other
    }

    /// Gives about so many bytes of each table that grows with orders back to the system; the rest
    /// with the next calls. The book is of no other use from then on. O(bytes).
    ///
    /// - Returns: whether nothing is left.
    public mutating func release(bytes: Int) -> Bool {
        orders.release(bytes: bytes) && ledger.release(bytes: bytes) && texts.release(bytes: bytes)
            && userTexts.release(bytes: bytes)
            && numbers.release(bytes: bytes) && userIndex.release(bytes: bytes)
            && requestIndex.release(bytes: bytes) && ledgerIndex.release(bytes: bytes)
            && refusedIndex.release(bytes: bytes)
            && holds.release(bytes: bytes) && compaction?.release(bytes: bytes) != false
    }

    fileprivate var recordCount: Int { slices.count + orders.count + ledger.count }

    /// As `leaveGap` behind the last order, for one order a call. O(1).
    ///
    /// - Returns: whether `next` is the number of the next order.
    fileprivate mutating func skipNumbers(to next: UInt64) -> Bool {
        if nextNumber == next { return true }
        if numbers.count < orders.count {
            numbers.append(base)
            base += 1
        }
        guard numbers.count == orders.count else { return false }
        base = next
        return true
    }
}
