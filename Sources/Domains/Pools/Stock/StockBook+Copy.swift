import EdgeMemory
import EdgeTypes

/// All that a snapshot holds of an order and that can change.
struct OrderStatus {
    var state: OrderState
    var restocked: UInt16
}

/// What orders were when a copy began, of those that have changed since: copy-on-write, by pages.
///
/// At most 4 bytes an order.
@usableFromInline
final class BeforeImages: @unchecked Sendable {
    // SAFETY: only the thread of the book reads and writes it; any may let it go.
    /// Positions of the orders that the copy has yet to read.
    var unread: Range<Int>
    /// Empty where nothing has changed.
    var pages: [[OrderStatus]]

    static let pageOrders = 128

    init(orders: Int) {
        unread = 0..<orders
        pages = Array(repeating: [], count: (orders + Self.pageOrders - 1) / Self.pageOrders)
    }

    subscript(position: Int) -> OrderStatus? {
        let (page, offset) = position.quotientAndRemainder(dividingBy: Self.pageOrders)
        return pages[page].isEmpty ? nil : pages[page][offset]
    }
}

/// A book's hold on a copy of it. Whoever gives a copy up just lets it go.
@usableFromInline
struct OpenCopy {
    weak var before: BeforeImages?
}

/// A book's snapshot on its way out, while the book goes on changing.
public struct StockCopy: ~Copyable, Sendable {
    public enum Progress: Sendable {
        case partial
        case whole
        /// The book was compacted or replaced: the copy is of no use.
        case broken
    }

    /// Of the whole snapshot.
    public let totalBytes: Int
    let isPlain: Bool
    /// All that comes before the orders.
    let head: ByteSink
    let before: BeforeImages
    /// Positions of the ledger that are yet to be read.
    var unreadLedger: Range<Int>
    /// By slot, when it began. Empty: no order of the log was archived.
    let wasArchived: [Bool]
    /// By position: the place among the orders that are copied. Empty as `wasArchived` is.
    var places = RecordLog<UInt32>(chunkBits: 12)
    var nextPlace: UInt32 = 0
    var writtenBytes = 0
    var hash: Hash64.Running
}

/// Snapshots in pieces. Orders and the ledger are logs that only grow, but for `OrderStatus`: a copy
/// reads as far as they went when it began, and the book keeps for it what a status was.
extension StockBook {
    /// Begins a snapshot of what the book holds now. The same entries give the same bytes.
    ///
    /// Complexity: O(slices), and a word for 128 orders.
    ///
    /// - Parameters:
    ///   - isPlain: as the releases before orders could be archived write it: an earlier one can read
    ///     it, and since when a slice has been closed is forgotten.
    ///   - forgetsArchive: only a built-in bug does (see `Mutant`).
    /// - Precondition: `isPlain` only of a book without archived orders, text users and settlements.
    public mutating func beginCopy(
        isPlain: Bool = false, forgetsArchive: Bool = false
    ) -> StockCopy {
        precondition(!isPlain || !hasArchived)
        precondition(!isPlain || !hasTextUsers)
        precondition(!isPlain || !hasSettlements)
        var head = ByteSink()
        writeHead(isPlain: isPlain, forgetsArchive: forgetsArchive, into: &head)
        var bodyBytes = head.count + liveOrders * StockSnapshot.orderBytes(isPlain: isPlain)
        bodyBytes += (ledger.count - archivedLedger) * StockSnapshot.ledgerBytes
        var wasArchived: [Bool] = []
        for slot in 0..<slices.count {
            bodyBytes += slices[slot].idBytes
            if archivedCount > 0 { wasArchived.append(slices[slot].isArchived) }
        }
        let before = BeforeImages(orders: orders.count)
        copies.removeAll { $0.before == nil }
        copies.append(OpenCopy(before: before))
        return StockCopy(
            totalBytes: bodyBytes + MemoryLayout<UInt64>.size, isPlain: isPlain, head: head,
            before: before, unreadLedger: 0..<ledger.count, wasArchived: wasArchived,
            hash: Hash64.Running(count: bodyBytes, salt: StockSnapshot.salt))
    }

    /// Appends some more of a snapshot. No entry that was applied since it began is in it.
    ///
    /// - Parameters:
    ///   - bytes: about how many to read; archived orders are read and not written.
    ///   - sink: ends with the pieces before.
    /// - Precondition: the copy is not whole yet.
    public func continueCopy(
        _ copy: inout StockCopy, bytes: Int, into sink: inout ByteSink
    ) -> StockCopy.Progress {
        let before = copy.before
        guard copies.contains(where: { $0.before === before }) else { return .broken }
        let start = sink.count - copy.writtenBytes
        if copy.writtenBytes == 0 { sink.append(copy.head.bytes) }
        var room = max(1, bytes)
        while room > 0, let position = before.unread.popFirst() {
            room -= StockSnapshot.orderBytes(isPlain: copy.isPlain)
            guard copy.placeOrder(of: orders[position].slot) else { continue }
            let end = sink.count + StockSnapshot.orderBytes(isPlain: copy.isPlain)
            write(
                order: position, before[position] ?? status(position), isPlain: copy.isPlain,
                into: &sink)
            // The text of a user comes on top.
            room -= sink.count - end
        }
        while room > 0, let position = copy.unreadLedger.popFirst() {
            let record = ledger[position]
            room -= StockSnapshot.ledgerBytes + Int(record.textCount)
            let place = copy.wasArchived.isEmpty ? record.order : copy.places[Int(record.order)]
            if place != OrderRecord.none { write(record, ofOrder: place, into: &sink) }
        }
        let written = UnsafeRawBufferPointer(rebasing: sink.bytes[start...])
        copy.writtenBytes = written.count
        copy.hash.advance(over: written)
        guard before.unread.isEmpty, copy.unreadLedger.isEmpty else { return .partial }
        sink.append(integer: copy.hash.finish(written))
        return .whole
    }

    /// Appends a whole snapshot at once. O(book).
    public mutating func writeSnapshot(into sink: inout ByteSink, isPlain: Bool = false) {
        var copy = beginCopy(isPlain: isPlain)
        let progress = continueCopy(&copy, bytes: .max, into: &sink)
        precondition(progress == .whole)
    }

    /// To be called before an order's status changes. O(1); a page's orders where it is the first
    /// of them to change under a copy.
    @inlinable @inline(__always)
    mutating func willChange(_ position: Int) {
        if !copies.isEmpty || compaction != nil { noteChange(position) }
    }

    @usableFromInline
    mutating func noteChange(_ position: Int) {
        if let compaction, position < compaction.places.count {
            compaction.changed.append(UInt32(position))
        }
        copies.removeAll { $0.before == nil }
        let page = position / BeforeImages.pageOrders
        for copy in copies {
            guard let before = copy.before, before.unread.contains(position),
                before.pages[page].isEmpty
            else { continue }
            let first = page * BeforeImages.pageOrders
            let end = min(first + BeforeImages.pageOrders, before.unread.upperBound)
            before.pages[page] = (first..<end).map { status($0) }
        }
    }

    private func status(_ position: Int) -> OrderStatus {
        let record = orders[position]
        let isBought = record.payment != OrderRecord.none
        return OrderStatus(
            state: record.state, restocked: isBought ? ledger[Int(record.payment)].restocked : 0)
    }
}

extension StockCopy {
    /// Gives the next order of the log its place.
    ///
    /// - Returns: false where it has none: its slice was archived.
    fileprivate mutating func placeOrder(of slot: UInt32) -> Bool {
        if wasArchived.isEmpty { return true }
        let isKept = !wasArchived[Int(slot)]
        places.append(isKept ? nextPlace : OrderRecord.none)
        if isKept { nextPlace += 1 }
        return isKept
    }
}
