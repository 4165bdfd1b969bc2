import EdgeStores
import EdgeTypes
import EventDelivery

/// A sink's queue in SQL, as one of its senders reads it where events are not delivered from memory.
///
/// A sender holds whole partitions, so it leases no single event: a crash repeats its last page. Used
/// from one thread at a time. Its methods block.
package final class SinkLedger {
    let queue: EventQueue
    let node: String
    private let scanner: OutboxScanner
    private var held: Partitions = []

    var connection: QueueConnection { queue.connection }

    package init(_ store: StoreURL, sink name: String, node: String) throws {
        queue = EventQueue(
            connection: QueueConnection(try store.openForWriting()), tables: .sinks, name: name)
        scanner = OutboxScanner(queue.connection)
        self.node = node
    }

    package func measure(nowMs: UnixMs) throws -> QueueStanding {
        try QueueStanding.measure([queue], areGroups: false, nowMs: nowMs)[0]
    }

    /// Takes and gives up partitions, and reads the next events of those that this node then holds.
    ///
    /// - Parameters:
    ///   - count: the most fresh events, and the most retries.
    ///   - dueMs: retries that are due by this time are included.
    ///   - horizonMs: so are those that are due after this one, which a wrong clock has scheduled.
    ///   - keepsOrder: a retry that is not due holds up the later events of its subject.
    ///   - busy: the partitions that have requests in progress.
    package func page(
        count: Int, filter: EventFilter, dueMs: UnixMs, horizonMs: UnixMs, keepsOrder: Bool,
        busy: Partitions
    ) throws -> SinkPage {
        let (holders, seats, backlog, retryCount, retries) = try connection.fetch {
            try (
                queue.partitions(), seatRows(), queue.backlog(held), queue.retryCount(),
                queue.retries(
                    held, dueMs: keepsOrder ? .max : dueMs, horizonMs: horizonMs,
                    limit: keepsOrder ? .max : count)
            )
        }
        var page = SinkPage(keepsOrder: keepsOrder, partitions: held)
        page.starts = EventQueue.positions(backlog.all)
        guard plan(holders.all, seats.all, busy: busy) == (held, held) else {
            try trade(busy: busy)
            page.isSkipped = true
            return page
        }
        var due: [Int64] = []
        for retry in retries.all.sorted(by: { $0.entry < $1.entry }) {
            let isDue = retry.dueMs.map { $0 <= dueMs || $0 > horizonMs } ?? false
            if isDue, due.count < count, !page.heldSubjects.contains(retry.subject) {
                due.append(retry.entry)
            } else {
                page.heldSubjects.insert(retry.subject)
            }
        }
        if !due.isEmpty {
            page.retries = try connection.fetch { try queue.copies(of: due) }.all.sorted {
                keepsOrder
                    ? $0.entry < $1.entry : ($0.dueMs ?? 0, $0.entry) < ($1.dueMs ?? 0, $1.entry)
            }
        }
        let fresh = OutboxScanner.Page(
            count: min(count, QueueLimits.open - retryCount.all[0]),
            bytes: QueueLimits.sinkPageBytes,
            filter: filter)
        try scanner.fill(fresh, from: backlog.all, reader: queue.name)
        page.fresh = fresh.events
        return page
    }

    /// Stores what became of `page`, in one transaction.
    ///
    /// - Parameter deadLimit: with this many dead letters, further events stay retries.
    /// - Returns: the number of new dead letters. Nil, and nothing is stored, if a partition is lost
    ///   or the positions have changed, as they do when the store is restored.
    package func commit(_ progress: QueueProgress, of page: SinkPage, deadLimit: Int, nowMs: UnixMs)
        throws -> Int?
    {
        let retried = progress.failures.filter(\.event.isRetry).map(\.event.entry)
        return try connection.change { () throws -> Int? in
            let (holders, backlog, copies) = try connection.fetch {
                try (
                    queue.partitions(page.partitions, locking: true),
                    queue.backlog(page.partitions),
                    queue.copies(of: retried + progress.finished + progress.revived)
                )
            }
            guard own(holders.all) == page.partitions,
                EventQueue.agree(page.starts, backlog.all, on: Set(progress.positions.keys))
            else { return nil }
            // An operator may have discarded a retry while it was being sent.
            let known = Set(copies.all.map(\.entry))
            let dead = Set(copies.all.filter { $0.dueMs == nil }.map(\.entry))
            var progress = progress
            progress.failures.removeAll { $0.event.isRetry && !known.contains($0.event.entry) }
            progress.finished.removeAll { !known.contains($0) }
            progress.revived.removeAll { !dead.contains($0) }
            return try queue.store(progress, deadLimit: deadLimit, nowMs: nowMs)
        }
    }

    private typealias Holders = [(number: Int, lease: String)]

    private func own(_ holders: Holders) -> Partitions {
        Partitions(numbers: holders.filter { $0.lease == node }.map(\.number))
    }

    private func plan(_ holders: Holders, _ seats: [SinkRow], busy: Partitions) -> (
        now: Partitions, next: Partitions
    ) {
        let next = Partitions.next(
            for: node, senders: Set(seats.compactMap(\.sender)),
            holders: holders.reduce(into: [:]) { $0[$1.number] = $1.lease }, busy: busy)
        return (own(holders), next)
    }

    private func trade(busy: Partitions) throws {
        held = try connection.change {
            let (holders, seats) = try connection.fetch {
                try (queue.partitions(locking: true), seatRows())
            }
            let (now, next) = plan(holders.all, seats.all, busy: busy)
            try queue.store(partitions: now.subtracting(next).numbers.map { ($0, "") })
            try queue.store(partitions: next.subtracting(now).numbers.map { ($0, node) })
            return next
        }
    }
}
