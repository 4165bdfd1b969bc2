import EdgeCore
import EdgeMemory
import EdgeStores
import EdgeTypes
import EdgeWire
import NIOPosix

/// Copies of shards on their way to learners: in pieces, as fast as the links take them, so that
/// beacons and entries are not held up behind them. Each piece is copied when it is sent.
struct OutgoingCopies {
    private struct Outgoing {
        var copy: ShardCopy
        var next: BusCopy
        var connection: BusConnection

        /// Announces it: entries that follow wait at the other side until it is whole.
        init(_ copy: ShardCopy, epoch: UInt32, _ connection: BusConnection) {
            self.copy = copy
            self.connection = connection
            next = BusCopy(
                epoch: epoch, last: copy.snapshot.header.sequence, offset: 0,
                totalBytes: UInt64(copy.snapshot.totalBytes))
            let (shard, piece) = (copy.shard, next)
            connection.append {
                BusCodec.encode(
                    piece: UnsafeRawBufferPointer(start: nil, count: 0), of: shard, piece, into: &$0
                )
            }
        }
    }

    private var copies: [Outgoing] = []
    /// Another turn is on its way.
    var isPumping = false

    /// 0: as fast as the links take them.
    var bytesPerMs: Int64 = 0
    /// Bytes that may be sent before the next turn; below 0 where more was.
    private var allowance: Int64 = 0

    static let pieceBytes = 256 << 10
    /// So much of a link's output copies may fill.
    static let outputBytes = 512 << 10

    mutating func begin(_ copy: ShardCopy, epoch: UInt32, _ connection: BusConnection) {
        copies.removeAll { $0.copy.shard == copy.shard && $0.connection === connection }
        copies.append(Outgoing(copy, epoch: epoch, connection))
    }

    mutating func end(_ connection: BusConnection) {
        copies.removeAll { $0.connection === connection }
    }

    /// Sends what the links take now.
    ///
    /// - Parameter sent: called with a connection that has something to write.
    /// - Returns: whether to come back in a moment.
    mutating func pump(_ core: borrowing EdgeNode, _ sent: (BusConnection) -> Void) -> Bool {
        allowance = min(allowance + bytesPerMs, bytesPerMs * 10)
        copies = copies.compactMap { known in
            var copy = known
            sent(copy.connection)
            while copy.next.offset < copy.next.totalBytes,
                copy.connection.outputBytes < Self.outputBytes, bytesPerMs == 0 || allowance > 0
            {
                guard let sent = Self.sendPiece(of: &copy, core) else { return nil }
                allowance -= Int64(sent)
            }
            return copy.next.offset < copy.next.totalBytes ? copy : nil
        }
        guard !copies.isEmpty, !isPumping else { return false }
        isPumping = true
        return true
    }

    /// Where claims have left memory before they were copied, all begins anew, as of now.
    ///
    /// - Returns: the bytes sent; nil where the shard was dropped: nobody waits for it.
    private static func sendPiece(of outgoing: inout Outgoing, _ core: borrowing EdgeNode) -> Int? {
        let start = Int(outgoing.next.offset)
        let end = min(start + pieceBytes, outgoing.copy.snapshot.totalBytes)
        while outgoing.copy.snapshot.content.count < end {
            let missing = end - outgoing.copy.snapshot.content.count
            if core.holds(outgoing.copy) {
                _ = core.continueSnapshot(&outgoing.copy.snapshot, bytes: missing)
            }
            guard core.holds(outgoing.copy) else {
                let shard = outgoing.copy.shard
                guard outgoing.copy.snapshot.isBroken, core.epoch(of: shard) == outgoing.next.epoch
                else { return nil }
                outgoing = Outgoing(
                    core.beginCopy(of: shard), epoch: outgoing.next.epoch, outgoing.connection)
                return 0
            }
        }
        let (copy, next) = (outgoing.copy, outgoing.next)
        outgoing.connection.append {
            let piece = UnsafeRawBufferPointer(rebasing: copy.snapshot.content.bytes[start..<end])
            BusCodec.encode(piece: piece, of: copy.shard, next, into: &$0)
        }
        outgoing.next.offset = UInt64(end)
        return end - start
    }
}

/// A copy of a shard that comes in pieces, and the entries that came meanwhile.
struct IncomingCopy {
    private let first: BusCopy
    private var bytes: [UInt8] = []
    private(set) var live: [UInt8] = []
    /// More entries came than may wait: nothing is kept of what still comes.
    private(set) var isGivenUp = false
    /// It was whole, and is being read.
    private(set) var isTaken = false
    private var taken: UInt64 = 0

    var epoch: UInt32 { first.epoch }

    /// Entries that wait for a copy.
    static let liveBytes = 64 << 20
    /// What is reserved at once, so that bytes that came are not copied again and again.
    private static let reservedBytes: UInt64 = 64 << 20

    init(_ first: BusCopy) {
        self.first = first
        bytes.reserveCapacity(Int(min(first.totalBytes, Self.reservedBytes)))
    }

    /// Whether the first piece is what was announced, without bytes.
    func isAnnounced(_ piece: BusCopy) -> Bool { piece == first && taken == 0 }

    func isOf(_ piece: BusCopy) -> Bool {
        piece.epoch == first.epoch && piece.last == first.last
            && piece.totalBytes == first.totalBytes
    }

    /// All its bytes, once, as soon as they are there.
    mutating func takeWhole() -> [UInt8]? {
        guard taken == first.totalBytes, !isTaken else { return nil }
        isTaken = true
        defer { bytes = [] }
        return bytes
    }

    /// - Returns: whether the piece was the next; one of another copy is not.
    mutating func take(_ piece: BusCopy, _ more: UnsafeRawBufferPointer) -> Bool {
        guard isOf(piece), piece.offset == taken,
            UInt64(more.count) <= first.totalBytes - piece.offset
        else { return false }
        taken += UInt64(more.count)
        if !isGivenUp { bytes.append(contentsOf: more) }
        return true
    }

    /// - Returns: false where that is too much, once.
    mutating func wait(_ entries: UnsafeRawBufferPointer) -> Bool {
        if isGivenUp { return true }
        guard live.count + entries.count <= Self.liveBytes else {
            isGivenUp = true
            bytes = []
            live = []
            return false
        }
        live.append(contentsOf: entries)
        return true
    }
}

/// Threads that read copies, which takes 40 ms for a million claims. They yield to those who answer clients.
enum CopyReaders {
    /// As old as the process.
    private static let pool: NIOThreadPool = {
        let pool = NIOThreadPool(numberOfThreads: 2)
        pool.start()
        return pool
    }()

    static func submit(_ body: @escaping @Sendable () -> Void) {
        pool.submit { _ in
            BackgroundPriority.take()
            body()
        }
    }
}
