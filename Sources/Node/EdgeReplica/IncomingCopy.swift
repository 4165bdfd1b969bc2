import EdgeTypes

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
