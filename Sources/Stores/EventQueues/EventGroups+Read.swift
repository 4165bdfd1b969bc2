import EdgeTypes

extension EventGroups {
    package struct Delivery: Sendable {
        package let id: String
        /// The CloudEvent.
        package let json: String
        /// 1 for the event's first delivery to the group.
        package let number: Int
    }

    package struct Page: Sendable {
        /// A page ends with the event that reaches this size.
        fileprivate static let byteLimit = 256 << 10

        package private(set) var deliveries: [Delivery] = []
        /// True if another read may find events at once, even if this one has none.
        package fileprivate(set) var hasMore = false
        private var bytes = 0

        fileprivate func hasRoom(within count: Int) -> Bool {
            deliveries.count < count && bytes < Self.byteLimit
        }

        fileprivate mutating func add(_ event: QueuedEvent, number: Int) {
            deliveries.append(Delivery(id: event.id, json: event.json, number: number))
            bytes += event.json.utf8.count
        }
    }

    /// What a group has to deliver, as it was found without a lock.
    private struct Work {
        let filter: EventFilter
        let backlog: [OutboxRange]
        /// Entries whose first lease has ended, and those of due retries.
        let lapsed: [Int64]
        let retries: [Int64]
        /// The most new events.
        let room: Int
    }

    /// Delivers events that are due again, and new ones. Creates the group if necessary.
    ///
    /// - Parameter skipsHistory: a new group starts behind the events that the store has.
    package func read(
        _ group: String, count: Int, leaseMs: Int64, skipsHistory: Bool, nowMs: UnixMs
    ) throws -> Page {
        let queue = queue(group)
        var found = try findWork(queue, count: count, nowMs: nowMs)
        if found == nil {
            try prepare(queue, skipsHistory: skipsHistory, nowMs: nowMs)
            found = try findWork(queue, count: count, nowMs: nowMs)
        }
        guard let work = found else { return Page() }
        func scan(_ backlog: [OutboxRange]) throws -> OutboxScanner.Page {
            let page = OutboxScanner.Page(
                count: work.room, bytes: Page.byteLimit, filter: work.filter)
            try scanner.fill(page, from: backlog, reader: group)
            return page
        }
        let fresh = try scan(work.backlog)
        let partitions = Partitions(entries: work.lapsed + work.retries + fresh.events.map(\.entry))
        // An idle reader takes no write lock, which would delay the reconciler.
        if partitions.isEmpty { return Page() }

        return try takeTurn(queue, partitions, nowMs: nowMs) {
            try (
                queue.backlog(partitions), scanner.events(work.lapsed),
                queue.copies(of: work.retries)
            )
        } then: { turn, fetched in
            let (backlog, lapsed, retries) = (fetched.0.all, fetched.1.all, fetched.2.all)
            // Another program has deleted these from the outbox.
            for entry in Set(work.lapsed).subtracting(lapsed.map(\.entry)) {
                _ = turn.setLease(of: entry, toMs: nil)
            }
            let isFirst = EventQueue.agree(
                work.backlog, backlog, on: Set(fresh.events.map(\.shard)))
            var page = Self.page(
                due: lapsed
                    + retries.sorted { ($0.dueMs ?? 0, $0.entry) < ($1.dueMs ?? 0, $1.entry) },
                fresh: try (isFirst ? fresh : scan(backlog)).events, count: count, leaseMs: leaseMs,
                &turn)
            page.hasMore = fresh.hasMore || !work.lapsed.isEmpty || !work.retries.isEmpty
            return page
        } ?? Page()
    }

    /// Nil if the group has to be created or split first.
    private func findWork(_ queue: EventQueue, count: Int, nowMs: UnixMs) throws -> Work? {
        let (options, stored, backlog, retryCount, retries) = try connection.fetch {
            try (
                queue.options(), StoredLeases(queue), queue.backlog(), queue.retryCount(),
                queue.retries(dueMs: nowMs, horizonMs: nowMs + GroupTurn.horizonMs, limit: count)
            )
        }
        guard let options = options.all.first, stored.isSplit || !isUpgraded else { return nil }
        let leases = try stored.leases()
        let lapsed = leases.runs.filter { GroupTurn.isOver($0.endMs, nowMs: nowMs) }
            .sorted { ($0.endMs, $0.first) < ($1.endMs, $1.first) }.flatMap(\.entries).prefix(count)
        return Work(
            filter: options.filter, backlog: backlog.all, lapsed: Array(lapsed),
            retries: retries.all.map(\.entry),
            room: min(count - lapsed.count, EventQueue.openLimit - leases.count - retryCount.all[0])
        )
    }

    /// Events whose lease has ended come first. Those that a reader has failed on take turns with new
    /// ones, or one that is always given back at once could keep all others out.
    private static func page(
        due: [QueuedEvent], fresh: [QueuedEvent], count: Int, leaseMs: Int64,
        _ turn: inout GroupTurn
    ) -> Page {
        var (page, count) = (Page(), count)
        func redeliver(_ events: [QueuedEvent]) {
            for event in events where page.hasRoom(within: count) {
                let isAlone = turn.needsOwnPage(event)
                guard page.deliveries.isEmpty || !isAlone,
                    let number = turn.redeliver(event, leaseMs: leaseMs)
                else { continue }
                page.add(event, number: number)
                if isAlone { count = 1 }
            }
        }
        func hasFailed(_ event: QueuedEvent) -> Bool { event.rejections > 0 && !event.isWithReader }
        let failedGoFirst = Bool.random()
        redeliver(due.filter { !hasFailed($0) })
        if failedGoFirst { redeliver(due.filter(hasFailed)) }
        for event in fresh where page.hasRoom(within: count) {
            if event.json.isEmpty {
                turn.skip(event)
            } else {
                turn.deliver(event, leaseMs: leaseMs)
                page.add(event, number: 1)
            }
        }
        if !failedGoFirst { redeliver(due.filter(hasFailed)) }
        return page
    }
}
