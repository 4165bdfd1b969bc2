import EdgeDomain
public import EdgeMemory
public import EdgeTypes

/// A shard's snapshot on its way out of the core: treasuries and totals were copied when it began,
/// claims and orders follow piece by piece.
public struct ShardSnapshot: ~Copyable, Sendable {
    /// What it stands for: everything up to this entry and nothing after it.
    public let header: EntryHeader
    /// What is copied so far; the snapshot once `EdgeNode.continueSnapshot` says so.
    public internal(set) var content: ByteSink
    /// Of the whole snapshot.
    public let totalBytes: Int
    let parts: [Part]
    private let fixed: ByteSink
    private var book: StockCopy
    /// The part being copied, and how far.
    var part = 0
    var offset = 0
    /// Claims were archived, or orders compacted, before they were copied: the snapshot is of no use.
    public internal(set) var isBroken = false
    private(set) var fixedDone = 0

    enum Part: Sendable {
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

    init(header: EntryHeader, fixed: consuming ByteSink, parts: [Part], book: consuming StockCopy) {
        self.header = header
        totalBytes = parts.reduce(fixed.count + book.totalBytes) { $0 + $1.logBytes }
        content = ByteSink(capacity: max(1, totalBytes))
        self.parts = parts
        self.fixed = fixed
        self.book = book
    }

    /// - Parameter isLate: only for a built-in bug (see `Mutant`).
    mutating func copyBook(_ source: borrowing StockBook, bytes: Int, isLate: Bool) {
        if isLate { book.forgetBeforeImages() }
        switch source.continueCopy(&book, bytes: bytes, into: &content) {
        case .partial: break
        case .whole: part += 1
        case .broken: isBroken = true
        }
    }

    mutating func copyFixed(_ count: Int) {
        content.append(UnsafeRawBufferPointer(rebasing: fixed.bytes[fixedDone..<fixedDone + count]))
        fixedDone += count
    }
}

/// A shard's snapshot on its way to a file or to another node, while its core serves.
public final class ShardCopy: ShardContent, @unchecked Sendable {
    // SAFETY: only its core's thread changes it, until it is whole and somebody else's.
    public var snapshot: ShardSnapshot
    /// The lane's position that the journal must hold before the copy counts.
    public let position: UInt64
    /// Of what the core holds of the shard: see `EdgeNode.incarnation`.
    let incarnation: UInt32

    public var shard: ShardID { snapshot.header.shard }

    /// Gives its bytes back to the system, 0.1 ms a megabyte. On any thread, once nobody needs them.
    public func release() {
        snapshot.content.bytes.discardPages()
        snapshot.content = ByteSink(capacity: 1)
    }

    init(_ snapshot: consuming ShardSnapshot, position: UInt64, incarnation: UInt32) {
        self.snapshot = snapshot
        self.position = position
        self.incarnation = incarnation
    }
}
