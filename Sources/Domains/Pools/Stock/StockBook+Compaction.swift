import EdgeMemory
import EdgeTypes

/// Rebuilds a book's tables without the archived orders, while the book keeps serving.
///
/// The book's logs are append-only, so they are read from the start until the reader catches up. An
/// order that changes after it was read is read again.
@usableFromInline
final class Compaction {
    /// The new tables. The slice records are copied before any of their orders, so a slice's orders
    /// are either all dropped or all kept until the next compaction.
    var fresh: StockBook
    /// For each order read so far, its position in `fresh`, or `OrderRecord.none` if it is dropped.
    var places = RecordLog<UInt32>(chunkBits: 12)
    private var ledgerRead = 0
    /// The positions of orders that changed after they were read. Each entry since the last step
    /// adds at most one.
    var changed: [UInt32] = []
    /// The book's `recordCount` at the last step.
    private var recordCount: Int

    init(of book: borrowing StockBook) {
        fresh = book.empty()
        recordCount = book.recordCount
    }

    /// Copies the records that changed or were added since the last step, and `records` more.
    ///
    /// - Returns: true once `fresh` is complete.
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

    /// See `StockBook.release`.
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
        if let line = old.line { fresh.addLine(line, dueFen: book.dueFen(ofLine: places.count)) }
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

    /// Copies the fields of an order that an entry can change: its state, its expiry, its payment's
    /// sums, and the units that count against its user's limit. Unread records are copied later.
    private func update(_ position: Int, _ book: borrowing StockBook) {
        let (old, place) = (book.orders[position], Int(places[position]))
        if old.state == .reserved { return fresh.moveHold(place, toMs: old.expiresMs) }
        if fresh.orders[place].state == .reserved { fresh.endHold(UInt32(place)) }
        fresh.orders[place].expiresMs = old.expiresMs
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

/// Compaction frees the memory of archived orders. It changes only the memory layout: a snapshot is
/// byte for byte the same before and after, and replicas may compact at different times.
extension StockBook {
    /// True if a compaction is under way, or at least half of the orders or of all records are
    /// archived. With this threshold, compaction costs amortised O(1) per order.
    public var needsCompaction: Bool {
        let gone = archivedCount + archivedLedger
        let isSparse = archivedCount * 2 >= orders.count || gone * 2 >= orders.count + ledger.count
        return compaction != nil || (archivedCount > 0 && isSparse)
    }

    /// Runs one step of a compaction, starting one if needed. Entries may be applied between steps.
    ///
    /// The last step changes positions in the log, which breaks any snapshot copy in progress.
    ///
    /// Complexity: O(records + entries since the last step), at 0.2 to 0.4 µs each.
    ///
    /// - Parameter records: how many orders, payments and refunds to advance by; at least 1.
    /// - Returns: after the last step, the old tables for the caller to release; otherwise nil.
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
        swap(&dues, &other.dues)
        swap(&cartIndex, &other.cartIndex)
        swap(&numbers, &other.numbers)
        swap(&base, &other.base)
        swap(&userIndex, &other.userIndex)
        swap(&requestIndex, &other.requestIndex)
        swap(&ledgerIndex, &other.ledgerIndex)
        swap(&refusedIndex, &other.refusedIndex)
        swap(&holds, &other.holds)
        swap(&compaction, &other.compaction)
        copies = []
        freeSlots(compactedIn: other)
        return other
    }

    /// Returns about `bytes` bytes of each order table to the system; later calls free the rest.
    /// The book must not be used for anything else afterwards. O(bytes).
    ///
    /// - Returns: true if all memory is freed.
    public mutating func release(bytes: Int) -> Bool {
        orders.release(bytes: bytes) && ledger.release(bytes: bytes) && texts.release(bytes: bytes)
            && userTexts.release(bytes: bytes) && dues.release(bytes: bytes)
            && cartIndex.release(bytes: bytes)
            && numbers.release(bytes: bytes) && userIndex.release(bytes: bytes)
            && requestIndex.release(bytes: bytes) && ledgerIndex.release(bytes: bytes)
            && refusedIndex.release(bytes: bytes)
            && holds.release(bytes: bytes) && compaction?.release(bytes: bytes) != false
    }

    fileprivate var recordCount: Int { slices.count + orders.count + ledger.count }

    /// An incremental `leaveGap` after the last order, which handles one order per call. O(1).
    ///
    /// - Returns: true once `next` is the number of the next order.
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
