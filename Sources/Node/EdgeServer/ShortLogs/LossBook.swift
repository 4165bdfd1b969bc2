import EdgeJournal
import EdgeLedger
import EdgeTypes
import Foundation
import Logging
import Synchronization

/// What a running node knows about its short logs: the shards that wait, and the reports of possible
/// losses. Safe to use from any thread; only `save` touches the disk.
package final class LossBook: Sendable {
    private struct State {
        var waiting: [ShardID: ShortShard] = [:]
        var diverged: [ShardID: ShortShard] = [:]
        var reports: [ShardID: ShortShard] = [:]
        /// Shards that a core was told to stop serving. Their entries are not shipped.
        var fenced: Set<ShardID> = []
        /// Shards that are served although the store has not confirmed their log: where it ended.
        var unverified: [ShardID: LossFile.Opening] = [:]
        /// Those of them that must still be compared after a restart.
        var unconfirmed: [ShardID: LossFile.Opening] = [:]
        var isSaved = true
    }

    private let state: Mutex<State>
    private let hasFenced = Atomic(false)
    /// Held while the file is written.
    private let writing = Mutex(())
    private let directory: JournalDirectory
    private let log: Logger
    /// The file as the last process left it.
    let atStart: LossFile

    init(_ directory: JournalDirectory, _ log: Logger) throws {
        self.directory = directory
        self.log = log
        atStart = try LossFile(in: directory.path)
        func byShard(_ list: [ShortShard]) -> [ShardID: ShortShard] {
            Dictionary(list.map { ($0.shard, $0) }) { first, _ in first }
        }
        state = Mutex(
            State(
                diverged: byShard(atStart.diverged), reports: byShard(atStart.reports),
                unconfirmed: Dictionary((atStart.unconfirmed ?? []).map { ($0.shard, $0) }) {
                    first, _ in first
                },
                isSaved: atStart.waiting.isEmpty))
    }

    package var file: LossFile { state.withLock { Self.file($0) } }

    private static func file(_ state: State) -> LossFile {
        var file = LossFile()
        file.waiting = state.waiting.values.sorted { $0.shard < $1.shard }
        file.diverged = state.diverged.values.sorted { $0.shard < $1.shard }
        file.reports = state.reports.values.sorted { $0.shard < $1.shard }
        if !state.unconfirmed.isEmpty {
            file.unconfirmed = state.unconfirmed.values.sorted { $0.shard < $1.shard }
        }
        return file
    }

    /// How many shards wait, and how many have a report.
    package var counts: (waiting: Int, reported: Int) {
        state.withLock { ($0.waiting.count, $0.reports.count) }
    }

    var needsSaving: Bool { state.withLock { !$0.isSaved } }

    /// Writes the file if it has changed. Blocks.
    package func save() throws {
        try writing.withLock { _ in
            let file = state.withLock { state -> LossFile? in
                defer { state.isSaved = true }
                return state.isSaved ? nil : Self.file(state)
            }
            guard let file else { return }
            do {
                try directory.replace(LossFile.name, with: Array(try JSONEncoder().encode(file)))
            } catch {
                state.withLock { $0.isSaved = false }
                throw error
            }
        }
    }

    private func change<Result: Sendable>(_ body: (inout State) -> Result) -> Result {
        state.withLock { state in
            state.isSaved = false
            let result = body(&state)
            hasFenced.store(!state.fenced.isEmpty, ordering: .relaxed)
            return result
        }
    }

    // MARK: Shards that wait

    func isFenced(_ shard: ShardID) -> Bool {
        hasFenced.load(ordering: .relaxed) && state.withLock { $0.fenced.contains(shard) }
    }

    /// A core is told to stop serving these shards.
    func fence(_ shards: [ShortShard], haveDiverged: Bool) {
        guard !shards.isEmpty else { return }
        change { state in
            for one in shards {
                state.fenced.insert(one.shard)
                state.waiting[one.shard] = one
                if haveDiverged { state.diverged[one.shard] = one }
            }
        }
        logWaiting(shards)
    }

    /// These shards wait, beside the fenced ones; all others no longer do.
    func setWaiting(_ shards: [ShortShard]) {
        let known = state.withLock { Set($0.waiting.keys).subtracting($0.fenced) }
        guard known != Set(shards.map(\.shard)) else { return }
        change { state in
            for shard in known { state.waiting[shard] = nil }
            for one in shards { state.waiting[one.shard] = one }
        }
        logWaiting(shards.filter { !known.contains($0.shard) })
    }

    private func logWaiting(_ shards: [ShortShard]) {
        guard let first = shards.first else { return }
        log.error(
            """
            shards are not served because their log is short; bring this node's data directory \
            back, or see `downpour loss show` and restart it once with --accept-loss
            """,
            metadata: [
                "shards": "\(shards.map { "\($0.shard)" }.joined(separator: " "))",
                "cause": "\(first.cause)",
            ])
    }

    /// The store no longer contradicts a shard, or its log was given up.
    func forgetDiverged(_ shard: ShardID) { change { $0.diverged[shard] = nil } }

    // MARK: Logs that the store has not confirmed

    /// - Parameter isKept: true if the file is to remember it. What the log gains from now on may hide
    ///   the gap from a later start.
    func serveUnverified(_ end: EntryHeader, isKept: Bool = false) {
        state.withLock { state in
            let opening =
                state.unconfirmed[end.shard]
                ?? LossFile.Opening(shard: end.shard, epoch: end.epoch, last: end.sequence)
            state.unverified[end.shard] = opening
            if isKept { (state.unconfirmed[end.shard], state.isSaved) = (opening, false) }
        }
    }

    /// The last sequence of a log when it was opened; nil once the store has confirmed it.
    func unverifiedEnd(of shard: ShardID) -> UInt64? {
        state.withLock { $0.unverified[shard]?.last }
    }

    /// Compares the unverified logs with the store, once.
    ///
    /// - Returns: the shards of which the store has more entries from the same epochs.
    func verify(_ marks: WatermarkTable) -> [ShardID] {
        state.withLock { state in
            defer { state.unverified = [:] }
            for opening in state.unverified.values where !opening.isContradicted(by: marks) {
                if state.unconfirmed.removeValue(forKey: opening.shard) != nil {
                    state.isSaved = false
                }
            }
            return state.unverified.values.filter { $0.isContradicted(by: marks) }.map(\.shard)
        }
    }

    /// At a start with the store: the logs that an earlier process continued without it, and that the
    /// store contradicts, count as diverged.
    func judgeUnconfirmed(_ marks: WatermarkTable) {
        guard atStart.unconfirmed != nil else { return }
        change { state in
            for opening in state.unconfirmed.values where opening.isContradicted(by: marks) {
                let mark = marks[opening.shard]
                state.diverged[opening.shard] = ShortShard(
                    shard: opening.shard, reason: .storeAhead, entries: opening.last,
                    stored: mark.sequence, sinceMs: mark.timeMs)
            }
            state.unconfirmed = [:]
        }
    }

    // MARK: Reports

    /// A shard continues although entries may be missing. Merged with an earlier report of it.
    func report(_ shard: ShortShard) {
        log.error(
            shard.isAccepted
                ? "accepting a loss: entries that neither the store nor a copy has are given up, and the shard's pools are quarantined"
                : "a shard continues, but may have lost acknowledged entries; see `downpour loss show`",
            metadata: [
                "shard": "\(shard.shard)", "cause": "\(shard.cause)", "since": "\(shard.since)",
                "journal": "\(shard.entries)", "store": "\(shard.stored)",
            ])
        change { state in
            var merged = shard
            if let earlier = state.reports[shard.shard] {
                merged.sinceMs = min(merged.sinceMs, earlier.sinceMs)
                merged.isAccepted = merged.isAccepted || earlier.isAccepted
                merged.isPending = merged.isPending || earlier.isPending
                merged.add(pools: earlier.pools)
            }
            state.reports[shard.shard] = merged
            state.diverged[shard.shard] = nil
            state.waiting[shard.shard] = nil
        }
    }

    /// Adds to a shard's report what its core holds.
    ///
    /// - Parameter endMs: the time of the log's last entry, if the store has no more to give.
    func describe(_ shard: ShardID, pools: [String], endMs: UnixMs?) {
        change { state in
            guard var report = state.reports[shard] else { return }
            report.add(pools: pools)
            report.sinceMs = min(report.sinceMs, endMs ?? .max)
            state.reports[shard] = report
        }
    }

    /// The accepted losses whose quarantine is not durable yet.
    var pending: [ShortShard] { state.withLock { $0.reports.values.filter(\.isPending) } }

    func quarantined(_ shard: ShardID) { change { $0.reports[shard]?.isPending = false } }

    /// Removes the reports, apart from pending ones.
    ///
    /// - Returns: how many were removed.
    package func dismiss() -> Int {
        change { state in
            let before = state.reports.count
            state.reports = state.reports.filter(\.value.isPending)
            return before - state.reports.count
        }
    }
}
