public import EdgeJournal
public import EdgeLedger
public import EdgeTypes
import EdgeWire

/// The journals of a cluster's nodes as one, where shards have several replicas: each entry that the
/// store has applied is offered once, in the order of its shard, whichever journals hold it.
///
/// Journals also hold entries that were never committed: a primary appended them, died, and its
/// successor went on without them, at a later epoch. Two entries of one sequence and one epoch are
/// the same, and of all that precede a committed entry those of the latest epoch were: a primary
/// that knows less than a member appends nothing before that member has dropped what it has more.
/// So from the store's watermark down, of each sequence the entry with the greatest epoch that is
/// not above its successor's is the committed one. Where sequences were left out after a loss, what
/// precedes them is the end of whoever held most.
///
/// An audit is also offered what the store is still to take: what follows the watermark, of each
/// sequence the latest epoch. The very end of it may never have been committed.
///
/// For audits, also of nodes that run: what their stores have is durable in some journal. Reads every
/// journal once to choose, and once to offer: a lane waits where a shard's next entry is in another.
/// Memory: the runs of epochs, and a reader's buffer for each lane.
public final class ReplicatedJournals: EntrySource {
    public let lane = "replicas"
    public let generation: UInt32 = 0
    public var cursor: SourceCursor { SourceCursor(segment: 0, offset: 0) }

    private var sources: [JournalSource] = []
    private let chosen: ChosenEntries
    private var current = 0
    /// What was offered when this pass began.
    private var offeredBefore: UInt64 = 0

    /// - Parameters:
    ///   - directories: of all nodes.
    ///   - marks: how far the store has applied each shard.
    ///   - andLater: whether entries above are offered.
    public init(
        _ directories: [JournalDirectory], marks: WatermarkTable, andLater: Bool = true
    ) throws(JournalError) {
        var runs = EpochRuns()
        var lanes: [(directory: JournalDirectory, lane: JournalLane, end: UInt64)] = []
        for directory in directories {
            for lane in try directory.lanes() {
                guard var reader = try directory.reader(of: lane) else { continue }
                runs.beginLane()
                _ = try reader.read(upTo: nil) { frame in runs.add(frame.header) }
                lanes.append((directory, lane, reader.cursor.position))
            }
        }
        let chosen = ChosenEntries(runs, marks, andLater: andLater)
        self.chosen = chosen
        // With a known end, a reader does not search the space that its last segment has reserved.
        sources = lanes.map { directory, lane, end in
            JournalSource(
                directory: directory, lane: lane, committed: { end },
                verdict: { chosen.verdict($0) })
        }
        sources.sort { ($0.generation, $0.lane) < ($1.generation, $1.lane) }
    }

    /// For a store that lacks entries of shards that have moved.
    ///
    /// - Parameters:
    ///   - directories: of all nodes, copied after `committed` was told.
    ///   - committed: how far each shard is committed and on the disk of whoever leads it: no journal
    ///     has an entry of a later epoch in that place.
    public convenience init(
        _ directories: [JournalDirectory], committed: [ShardID: UInt64]
    ) throws(JournalError) {
        var marks = WatermarkTable()
        for (shard, sequence) in committed {
            marks[shard] = Watermark(epoch: .max, sequence: sequence, timeMs: 0)
        }
        try self.init(directories, marks: marks, andLater: false)
    }

    public func seek(_ cursor: SourceCursor?, stored: WatermarkTable) throws(SourceError) {
        chosen.restart()
        chosen.waits = true
        try beginPass()
    }

    private func beginPass() throws(SourceError) {
        current = 0
        offeredBefore = chosen.count
        // Which entries count is told from each shard's first run on.
        for source in sources { try source.seek(nil, stored: WatermarkTable()) }
    }

    public func read(into batch: inout EntryBatch) throws(SourceError) -> Bool {
        while true {
            while current < sources.count {
                if try sources[current].read(into: &batch) { return true }
                current += 1
            }
            let hasAdvanced = chosen.count > offeredBefore
            if chosen.isComplete || !(hasAdvanced || chosen.waits) { return false }
            if hasAdvanced, chosen.waits {
                (current, offeredBefore) = (0, chosen.count)
                continue
            }
            // The lanes wait for each other, which the removal of old segments can bring about.
            // From here on, each pass skips what is not next, and another finds what has followed.
            chosen.waits = false
            try beginPass()
        }
    }

    public func backlog() -> UInt64 { 0 }

    /// Where the offered sequences jump after a loss, in order for each shard. `last` is 0 if no
    /// entry comes before.
    package var jumps: [(shard: ShardID, last: UInt64, next: UInt64)] {
        chosen.runs.flatMap { shard, runs in
            zip([0] + runs.map(\.last), runs)
                .filter { $0.1.first == EntryHeader.afterLoss(epoch: $0.1.epoch) }
                .map { (shard: shard, last: $0.0, next: $0.1.first) }
        }
    }

    /// The watermark for a store that goes on from a snapshot; nil if the journals lack some of the
    /// entries after it. A snapshot has its shard's epoch, which may be above its last entry's.
    public func watermark(at snapshot: EntryHeader, committed: UInt64) -> Watermark? {
        var mark = Watermark(
            epoch: snapshot.epoch, sequence: snapshot.sequence, timeMs: snapshot.timeMs)
        let run = chosen.runs[snapshot.shard]?.first { $0.last >= snapshot.sequence }
        guard let run else { return snapshot.sequence == committed ? mark : nil }
        mark.epoch = min(mark.epoch, run.epoch)
        let followsLoss = run.first == EntryHeader.afterLoss(epoch: run.epoch)
        return run.first <= snapshot.sequence + 1 || followsLoss ? mark : nil
    }
}

/// Which sequences of which epoch the lanes hold, by shard.
struct EpochRuns {
    struct Run {
        var epoch: UInt32
        var first: UInt64
        var last: UInt64
    }

    private(set) var shards: [ShardID: [Run]] = [:]
    /// By shard: the run that the lane which is read now goes on with.
    private var open: [ShardID: Int] = [:]

    mutating func beginLane() { open = [:] }

    mutating func add(_ header: EntryHeader) {
        if let place = open[header.shard], let run = shards[header.shard]?[place],
            run.epoch == header.epoch, run.last + 1 == header.sequence
        {
            shards[header.shard]?[place].last = header.sequence
            return
        }
        open[header.shard] = shards[header.shard]?.count ?? 0
        shards[header.shard, default: []].append(
            Run(epoch: header.epoch, first: header.sequence, last: header.sequence))
    }
}

/// The entries that were committed, and how far they were offered.
final class ChosenEntries {
    /// By shard, ascending: each sequence has one epoch.
    let runs: [ShardID: [EpochRuns.Run]]
    private var offered: [ShardID: UInt64] = [:]
    /// Entries offered since the restart.
    private(set) var count: UInt64 = 0
    /// True if an entry that is not its shard's next one holds up its lane, instead of being skipped.
    var waits = false

    /// True once every chosen entry has been offered.
    var isComplete: Bool { runs.allSatisfy { offered[$0.key] ?? 0 >= $0.value.last?.last ?? 0 } }

    init(_ found: EpochRuns, _ marks: WatermarkTable, andLater: Bool) {
        var runs: [ShardID: [EpochRuns.Run]] = [:]
        for (shard, all) in found.shards {
            runs[shard] = Self.choose(all, upTo: marks[shard])
            if andLater { runs[shard]? += Self.following(marks[shard], in: all) }
        }
        self.runs = runs
    }

    /// What goes on from the watermark, as far as there is no gap: the journals of nodes that run are read
    /// one after the other, and an entry may be on its way to the first while the last has those after it.
    private static func following(
        _ mark: Watermark, in all: [EpochRuns.Run]
    ) -> [EpochRuns.Run] {
        var found: [EpochRuns.Run] = []
        var epoch = mark.epoch
        var next = mark.sequence + 1
        while true {
            let holding = all.filter { $0.first <= next && $0.last >= next && $0.epoch >= epoch }
            guard let best = holding.max(by: { $0.epoch < $1.epoch }) else {
                // Sequences were left out after a loss.
                let anew = all.filter {
                    $0.epoch >= epoch && $0.first > next
                        && $0.first == EntryHeader.afterLoss(epoch: $0.epoch)
                }
                guard let first = anew.min(by: { $0.epoch < $1.epoch }) else { return found }
                next = first.first
                continue
            }
            // Until others went on at a later epoch.
            let end = all.filter { $0.epoch > best.epoch && $0.first > next }.map { $0.first - 1 }
                .reduce(best.last, min)
            found.append(EpochRuns.Run(epoch: best.epoch, first: next, last: end))
            (epoch, next) = (best.epoch, end + 1)
        }
    }

    private static func choose(
        _ all: [EpochRuns.Run], upTo mark: Watermark
    ) -> [EpochRuns.Run] {
        var chosen: [EpochRuns.Run] = []
        var epoch = mark.epoch
        var sequence = mark.sequence
        while sequence > 0 {
            let holding = all.filter {
                $0.first <= sequence && $0.last >= sequence && $0.epoch <= epoch
            }
            guard let best = holding.max(by: { $0.epoch < $1.epoch }) else { break }
            epoch = best.epoch
            chosen.append(EpochRuns.Run(epoch: epoch, first: best.first, last: sequence))
            sequence = best.first - 1
            guard best.first == EntryHeader.afterLoss(epoch: epoch) else { continue }
            // The longest log was continued. A claim that was restored from the store has no epoch of its
            // own, and may have been given this one.
            let before = all.filter { ($0.epoch, $0.last) < (epoch, best.first) }
                .max { ($0.epoch, $0.last) < ($1.epoch, $1.last) }
            sequence = before?.last ?? 0
        }
        return chosen.reversed()
    }

    func restart() {
        offered = [:]
        count = 0
    }

    /// Asked again for the same entry it answers the same.
    func verdict(_ header: EntryHeader) -> ShippingVerdict {
        guard let runs = runs[header.shard],
            let run = runs.last(where: { $0.first <= header.sequence }),
            run.last >= header.sequence, run.epoch == header.epoch
        else { return .skip }
        let known = offered[header.shard] ?? 0
        let next = runs.first { $0.last > known }.map { max($0.first, known + 1) }
        guard header.sequence <= next ?? known else { return waits ? .wait : .skip }
        if header.sequence == next {
            offered[header.shard] = header.sequence
            count += 1
        }
        return .ship
    }
}
