import EdgeTypes
import EventDelivery
import EventQueues

/// Where a sink's worker finds its seat and its events: in the nodes' memory, or in SQL.
protocol SinkDesk: Sendable {
    /// All seats, in order. A sink that the store does not have is created first.
    ///
    /// - Parameter startMs: a new sink skips the events before this time.
    /// - Throws: `SinkLedger.Moved` while the nodes change from SQL to memory.
    func seats(startMs: UnixMs, nowMs: UnixMs) async throws -> [SinkRow]
    /// Gives a seat to `sender`, or frees it, unless it has changed since it was read.
    func assign(_ seen: SinkRow, to sender: String?, nowMs: UnixMs) async throws -> Bool
    /// Shares `health`, and renews or frees the seat. Returns false if this node does not have it.
    func report(_ health: SinkHealth, seat: Int, releases: Bool, nowMs: UnixMs) async throws -> Bool
    /// Nil if the figures are not known at the moment.
    func measure(nowMs: UnixMs) async throws -> QueueStanding?

    /// Takes and gives up partitions, and reads the next events of those that this node then holds.
    ///
    /// - Parameter busy: the partitions that have requests in progress.
    func page(_ request: SinkRequest, busy: Partitions) async throws -> SinkPage
    /// Returns once there may be new events, and after `ms` at the latest.
    func awaitEvents(ms: Int) async
    /// - Returns: the number of new dead letters; nil if some of the progress may not have been taken.
    func commit(_ progress: QueueProgress, of page: SinkPage, nowMs: UnixMs) async throws -> Int?

    func close() async
}

/// For a cluster that cannot deliver events from memory.
struct SQLSinkDesk: SinkDesk {
    let store: SinkStore
    /// A connection of its own, so that no page delays a renewal.
    let seatStore: SinkStore
    let filter: EventFilter
    let deadLimit: Int

    func seats(startMs: UnixMs, nowMs: UnixMs) async throws -> [SinkRow] {
        try await seatStore.run { try $0.seats(startMs: startMs) }
    }

    func assign(_ seen: SinkRow, to sender: String?, nowMs: UnixMs) async throws -> Bool {
        try await seatStore.run { try $0.assign(seen, to: sender, nowMs: nowMs) }
    }

    func report(_ health: SinkHealth, seat: Int, releases: Bool, nowMs: UnixMs) async throws -> Bool
    {
        defer { if releases { Task { await store.close() } } }
        return try await seatStore.run {
            try $0.report(health, seat: seat, releases: releases, nowMs: nowMs)
        }
    }

    func measure(nowMs: UnixMs) async throws -> QueueStanding? {
        try await store.run { try $0.measure(nowMs: nowMs) }
    }

    func page(_ request: SinkRequest, busy: Partitions) async throws -> SinkPage {
        try await store.run {
            try $0.page(
                count: request.count, filter: filter, dueMs: request.dueMs,
                horizonMs: request.horizonMs, keepsOrder: request.keepsOrder, busy: busy)
        }
    }

    func awaitEvents(ms: Int) async { try? await Task.sleep(for: .milliseconds(ms)) }

    func commit(_ progress: QueueProgress, of page: SinkPage, nowMs: UnixMs) async throws -> Int? {
        try await store.run {
            try $0.commit(progress, of: page, deadLimit: deadLimit, nowMs: nowMs)
        }
    }

    func close() async {
        await store.close()
        await seatStore.close()
    }
}
