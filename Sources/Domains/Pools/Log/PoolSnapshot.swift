import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The pools' part of a shard's snapshot. Treasuries and totals are copied when it begins; claims
/// and orders follow piece by piece.
package struct PoolSnapshot: ~Copyable, Sendable {
    let local: Int
    package let totalBytes: Int
    let parts: [Part]
    private let fixed: ByteSink
    private var book: StockCopy
    private var rules: (any SnapshotSection)?
    /// The index of the part being copied. `offset` is the progress within it.
    var part = 0
    var offset = 0
    /// True if claims were archived, or orders compacted, before they were copied. The snapshot is
    /// then unusable.
    package internal(set) var isBroken = false
    private(set) var fixedDone = 0

    enum Part: Sendable {
        /// The state of draws and groups, which comes first.
        case rules
        /// Bytes of `fixed` up to `end`.
        case fixed(end: Int)
        /// The first `count` elements of a rain slice's log.
        case log(slot: Int, PoolKey, RainSlice.Log, count: Int)
        /// The stock book, which comes last.
        case book

        var logBytes: Int {
            guard case .log(_, _, let log, let count) = self else { return 0 }
            return count * log.elementBytes
        }
    }

    init(
        local: Int, fixed: consuming ByteSink, parts: [Part],
        book: consuming StockCopy, rules: any SnapshotSection
    ) {
        self.local = local
        self.rules = rules
        totalBytes = parts.reduce(fixed.count + book.totalBytes + rules.totalBytes) {
            $0 + $1.logBytes
        }
        self.parts = parts
        self.fixed = fixed
        self.book = book
    }

    mutating func copyBook(
        _ source: borrowing StockBook, bytes: Int, into content: inout ByteSink
    ) {
        switch source.continueCopy(&book, bytes: bytes, into: &content) {
        case .partial: break
        case .whole: part += 1
        case .broken: isBroken = true
        }
    }

    /// - Returns: the number of bytes that it has appended.
    mutating func copyRules(bytes: Int, into content: inout ByteSink) -> Int {
        let start = content.count
        if rules?.copy(bytes: bytes, into: &content) != false { (rules, part) = (nil, part + 1) }
        return content.count - start
    }

    mutating func copyFixed(_ count: Int, into content: inout ByteSink) {
        content.append(UnsafeRawBufferPointer(rebasing: fixed.bytes[fixedDone..<fixedDone + count]))
        fixedDone += count
    }
}
