import EdgeCore
import EdgeMemory
import EdgeStores
import EdgeTypes
import EdgeWire
import NIOCore
import NIOPosix

/// Copies of shards on their way to learners: in pieces, so that entries and answers are not held
/// up behind them. Each piece is copied when it is sent.
struct OutgoingCopies {
    private struct Outgoing {
        var copy: ShardCopy
        var next: BusCopy
        var learner: ReplicaID
        var connection: BusConnection

        var isSent: Bool { next.offset == next.totalBytes }

        /// Announces it: entries that follow wait at the other side until it is whole.
        init(_ copy: ShardCopy, epoch: UInt32, to learner: ReplicaID, _ connection: BusConnection) {
            self.copy = copy
            self.learner = learner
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

    /// The smallest first: entries wait at the learner until a copy is whole.
    private var copies: [Outgoing] = []

    /// 0: no limit.
    var bytesPerMs: Int64 = 0
    /// Bytes that may be sent before the next turn; below 0 where more was.
    private var allowance: Int64 = 0
    private var lastTurnMs: Int64 = 0

    var isEmpty: Bool { copies.isEmpty }

    /// So much of a link's output copies may fill.
    static let outputBytes = 512 << 10

    mutating func begin(
        _ copy: ShardCopy, epoch: UInt32, to learner: ReplicaID, _ connection: BusConnection
    ) {
        cancel(copy.shard, to: learner)
        let place = copies.firstIndex { $0.copy.snapshot.totalBytes > copy.snapshot.totalBytes }
        copies.insert(
            Outgoing(copy, epoch: epoch, to: learner, connection), at: place ?? copies.count)
    }

    mutating func end(_ connection: BusConnection) {
        remove { $0.connection === connection }
    }

    mutating func cancel(_ shard: ShardID, to learner: ReplicaID) {
        remove { $0.copy.shard == shard && $0.learner == learner }
    }

    private mutating func remove(where isOver: (Outgoing) -> Bool) {
        let over = copies.filter(isOver).map(\.copy)
        copies.removeAll(where: isOver)
        for copy in over { CopyThreads.submit { copy.release() } }
    }

    /// Sends a piece, or as many small copies as make one, where the links and the rate allow.
    ///
    /// - Parameter sent: called with a connection that has something to write.
    /// - Returns: what the core is to hear of copies that broke.
    mutating func sendSome(
        _ core: borrowing EdgeNode, now: NIODeadline, _ sent: (BusConnection) -> Void
    ) -> [ReplicaInput] {
        let nowMs = Int64(now.uptimeNanoseconds / 1_000_000)
        allowance = min(allowance + bytesPerMs * min(nowMs - lastTurnMs, 100), bytesPerMs * 10)
        lastTurnMs = nowMs
        var room = CopyPacer.pieceBytes
        var broken: [ReplicaInput] = []
        for index in copies.indices where room > 0 && (bytesPerMs == 0 || allowance > 0) {
            let outgoing = copies[index]
            guard core.holds(outgoing.copy), outgoing.connection.outputBytes < Self.outputBytes
            else { continue }
            let bytes = Self.sendPiece(of: &copies[index], core)
            room -= bytes ?? room
            if bytesPerMs > 0 { allowance -= Int64(bytes ?? 0) }
            sent(outgoing.connection)
            if outgoing.copy.snapshot.isBroken {
                broken.append(
                    .copyBroke(
                        outgoing.copy.shard, epoch: outgoing.next.epoch, to: outgoing.learner))
            }
        }
        remove { $0.isSent || !core.holds($0.copy) }
        return broken
    }

    /// - Returns: the bytes sent; nil where a piece's worth of work has not made a piece: archived orders
    ///   were passed over, or the copy broke.
    private static func sendPiece(of outgoing: inout Outgoing, _ core: borrowing EdgeNode) -> Int? {
        let start = Int(outgoing.next.offset)
        let end = min(start + CopyPacer.pieceBytes, outgoing.copy.snapshot.totalBytes)
        if outgoing.copy.snapshot.content.count < end {
            _ = core.continueSnapshot(&outgoing.copy.snapshot, bytes: CopyPacer.pieceBytes)
        }
        guard outgoing.copy.snapshot.content.count >= end else { return nil }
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
final class IncomingCopy {
    enum Stage {
        case arriving
        /// It was whole, and another thread reads it.
        case reading
        /// Its core has it, and is being given the entries.
        case catchingUp
    }

    private let first: BusCopy
    private var bytes: [UInt8] = []
    /// Entries that wait, oldest first, in runs of about `runBytes`.
    private var waiting: [[UInt8]] = []
    /// How many runs `nextEntries` left when it was called last.
    private var runsLeft = Int.max
    /// More entries came than may wait: nothing is kept of what still comes.
    private(set) var isGivenUp = false
    var stage = Stage.arriving
    private var taken: UInt64 = 0

    var epoch: UInt32 { first.epoch }
    var hasEntries: Bool { !waiting.isEmpty }

    /// Entries that wait for a copy.
    static let liveBytes = 64 << 20
    /// A millisecond of a core's time.
    static let runBytes = 64 << 10
    /// What is reserved at once, so that bytes that came are not copied again and again. It takes
    /// memory only as they come.
    private static let reservedBytes: UInt64 = 1 << 30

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
    func takeWhole() -> [UInt8]? {
        guard taken == first.totalBytes, stage == .arriving else { return nil }
        stage = .reading
        defer { bytes = [] }
        return bytes
    }

    /// - Returns: whether the piece was the next; one of another copy is not.
    func take(_ piece: BusCopy, _ more: UnsafeRawBufferPointer) -> Bool {
        guard isOf(piece), piece.offset == taken,
            UInt64(more.count) <= first.totalBytes - piece.offset
        else { return false }
        taken += UInt64(more.count)
        if !isGivenUp { bytes.append(contentsOf: more) }
        return true
    }

    /// - Returns: false where that is too much, once.
    func wait(_ entries: UnsafeRawBufferPointer) -> Bool {
        if isGivenUp { return true }
        if waiting.last?.count ?? .max < Self.runBytes {
            waiting[waiting.count - 1].append(contentsOf: entries)
        } else if waiting.count < Self.liveBytes / Self.runBytes {
            waiting.append(Array(entries))
        } else {
            (isGivenUp, bytes, waiting) = (true, [], [])
        }
        return !isGivenUp
    }

    /// The oldest entries: one run more than have come since the last call, so that it catches up
    /// however fast they come.
    func nextEntries() -> [[UInt8]] {
        runsLeft = max(0, min(runsLeft, waiting.count) - 1)
        defer { waiting.removeFirst(waiting.count - runsLeft) }
        return waiting.dropLast(runsLeft)
    }
}

/// Threads that read copies, which takes 40 ms for a million claims, and free them. They yield to those who
/// answer clients.
enum CopyThreads {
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
