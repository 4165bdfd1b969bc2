import EdgeCore
import EdgeMemory
import EdgeTypes

/// The copies of shards that one core is sending to learners. They go in pieces, so that entries and
/// replies do not wait behind them, and each piece is made when it is sent.
struct OutgoingCopies {
    private struct Outgoing {
        let copy: ShardCopy
        var next: BusCopy
        let learner: ReplicaID
        let link: LinkID

        var isSent: Bool { next.offset == next.totalBytes }
    }

    /// Copies may fill this much of a link's output.
    private static let backlogBytes = 512 << 10

    private unowned let host: any CoreHost
    private let pieceBytes: Int
    /// The smallest comes first, because entries wait at the learner until its copy is complete.
    private var copies: [Outgoing] = []
    /// 0 for no limit.
    var bytesPerMs: Int64 = 0
    /// The bytes that may be sent before the next turn; negative if more were sent.
    private var allowance: Int64 = 0
    private var lastTurnMs: Int64 = 0

    init(_ host: any CoreHost, pieceBytes: Int) {
        precondition(pieceBytes > 0)
        self.host = host
        self.pieceBytes = pieceBytes
    }

    var isEmpty: Bool { copies.isEmpty }

    /// Announces a copy. From then on the learner buffers the shard's new entries.
    mutating func begin(_ copy: ShardCopy, epoch: UInt32, to learner: ReplicaID) {
        guard let link = host.link(to: learner) else { return }
        cancel(copy.shard, to: learner)
        let total = copy.snapshot.totalBytes
        let first = BusCopy(
            epoch: epoch, last: copy.snapshot.header.sequence, offset: 0, totalBytes: UInt64(total))
        host.send(piece: first, .init(start: nil, count: 0), of: copy.shard, to: learner)
        let place = copies.firstIndex { $0.copy.snapshot.totalBytes > total } ?? copies.count
        copies.insert(Outgoing(copy: copy, next: first, learner: learner, link: link), at: place)
    }

    mutating func end(_ link: LinkID) { remove { $0.link == link } }

    mutating func cancel(_ shard: ShardID, to learner: ReplicaID) {
        remove { $0.copy.shard == shard && $0.learner == learner }
    }

    private mutating func remove(where isOver: (Outgoing) -> Bool) {
        let over = copies.filter(isOver)
        copies.removeAll(where: isOver)
        for outgoing in over { host.release(outgoing.copy) }
    }

    /// Sends a piece, or as many small copies as make one, as far as the links and the rate allow.
    ///
    /// - Returns: the core's inputs about copies that have broken.
    mutating func sendSome(nowNs: UInt64) -> [ReplicaInput] {
        let nowMs = Int64(nowNs / 1_000_000)
        allowance = min(allowance + bytesPerMs * min(nowMs - lastTurnMs, 100), bytesPerMs * 10)
        lastTurnMs = nowMs
        var room = pieceBytes
        var broken: [ReplicaInput] = []
        let host = host
        func isWanted(_ outgoing: Outgoing) -> Bool {
            host.link(to: outgoing.learner) == outgoing.link
                && host.withCore { $0.holds(outgoing.copy) }
        }
        for index in copies.indices where room > 0 && (bytesPerMs == 0 || allowance > 0) {
            let outgoing = copies[index]
            guard isWanted(outgoing), host.backlogBytes(to: outgoing.learner) < Self.backlogBytes
            else { continue }
            let bytes = sendPiece(at: index)
            room -= bytes ?? room
            if bytesPerMs > 0 { allowance -= Int64(bytes ?? 0) }
            if outgoing.copy.snapshot.isBroken {
                broken.append(
                    .copyBroke(
                        outgoing.copy.shard, epoch: outgoing.next.epoch, to: outgoing.learner))
            }
        }
        remove { $0.isSent || !isWanted($0) }
        return broken
    }

    /// - Returns: the bytes sent; nil if a piece's worth of work has not made a piece, because
    ///   archived orders were passed over or the copy broke.
    private mutating func sendPiece(at index: Int) -> Int? {
        let (copy, next, size) = (copies[index].copy, copies[index].next, pieceBytes)
        precondition(next.offset < next.totalBytes)
        let start = Int(next.offset)
        let end = min(start + size, copy.snapshot.totalBytes)
        if copy.snapshot.content.count < end {
            _ = host.withCore { $0.continueSnapshot(&copy.snapshot, bytes: size) }
        }
        guard copy.snapshot.content.count >= end else { return nil }
        let bytes = UnsafeRawBufferPointer(rebasing: copy.snapshot.content.bytes[start..<end])
        host.send(piece: next, bytes, of: copy.shard, to: copies[index].learner)
        copies[index].next.offset = UInt64(end)
        return end - start
    }
}
