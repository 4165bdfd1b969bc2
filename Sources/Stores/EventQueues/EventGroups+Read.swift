import EdgeTypes
import EventDelivery

extension EventGroups {
    package struct Page: Sendable {
        package private(set) var deliveries: [DeliveredEvent] = []
        /// True if another read may find events at once, even if this one has none.
        package fileprivate(set) var hasMore = false
        private var bytes = 0

        fileprivate func hasRoom(within count: Int) -> Bool {
            deliveries.count < count && bytes < QueueLimits.pageBytes
        }

        fileprivate mutating func add(_ event: QueuedEvent, number: Int) {
            deliveries.append(DeliveredEvent(entry: event.entry, json: event.json, number: number))
            bytes += event.json.utf8.count
        }
    }

    /// What a reader expects of its group. A restored store may lack the group, or its newer types.
    package struct Reader: Sendable {
        /// The types that it takes; nil for all of the group's.
        package var filter: EventFilter?
        package var attemptLimit: Int?
        /// True for `AFTER commit`.
        package var isEarly: Bool?
        /// A new group skips exactly the events before this time.
        package var sinceMs: UnixMs?

        package init() {}
    }

    /// The fewest new events that a read looks at while it sets some aside.
    private static let asideCount = 200

    /// What a group has to deliver, as it was found without a lock.
    private struct Work {
        let filter: EventFilter
        /// The types that the group gets and this reader does not take.
        let otherTypes: [String]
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
        _ group: String, count: Int, leaseMs: Int64, skipsHistory: Bool, reader: Reader = Reader(),
        nowMs: UnixMs
    ) throws -> Page {
        let (queue, reader) = (queue(group), isUpgraded ? reader : Reader())
        var found = try findWork(queue, reader, count: count, nowMs: nowMs)
        if found == nil {
            try prepare(group, for: reader, skipsHistory: skipsHistory, nowMs: nowMs)
            found = try findWork(queue, reader, count: count, nowMs: nowMs)
        }
        guard let work = found else { return Page() }
        func scan(_ backlog: [OutboxRange]) throws -> OutboxScanner.Page {
            let page = OutboxScanner.Page(
                count: work.room, bytes: QueueLimits.pageBytes, filter: work.filter)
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
                EventQueue.positions(work.backlog), backlog, on: Set(fresh.events.map(\.shard)))
            var page = Self.page(
                due: lapsed
                    + retries.sorted { ($0.dueMs ?? 0, $0.entry) < ($1.dueMs ?? 0, $1.entry) },
                fresh: try (isFirst ? fresh : scan(backlog)).events, count: count, leaseMs: leaseMs,
                otherTypes: work.otherTypes, &turn)
            page.hasMore = fresh.hasMore || !work.lapsed.isEmpty || !work.retries.isEmpty
            return page
        } ?? Page()
    }

    /// Creates the group with the reader's options, or adds the reader's types to it.
    package func prepare(_ group: String, for reader: Reader, skipsHistory: Bool, nowMs: UnixMs)
        throws
    {
        let queue = queue(group)
        let hasOptions = reader.filter != nil || reader.attemptLimit != nil || reader.isEarly != nil
        let first = Options(
            filter: reader.filter ?? EventFilter(), attemptLimit: reader.attemptLimit,
            isEarly: reader.isEarly ?? false)
        let isNew = try prepare(
            queue, options: hasOptions ? first : nil,
            startMs: reader.sinceMs ?? (skipsHistory ? .max : 0), nowMs: nowMs)
        guard !isNew, let filter = reader.filter else { return }
        try changeOptions(of: queue, winsSinceMs: reader.sinceMs ?? .max, nowMs: nowMs) {
            let addsWins = $0.isEarly && filter.namesWins && !$0.filter.namesWins
            guard addsWins || !filter.types(missingFrom: $0.filter).isEmpty else { return $0 }
            return Options(
                filter: $0.filter.union(filter),
                attemptLimit: reader.attemptLimit ?? $0.attemptLimit,
                isEarly: $0.isEarly || reader.isEarly == true)
        }
    }

    /// Nil if the group has to be created, split or given the reader's types first.
    private func findWork(_ queue: EventQueue, _ reader: Reader, count: Int, nowMs: UnixMs) throws
        -> Work?
    {
        let (options, stored, backlog, retryCount, retries) = try connection.fetch {
            try (
                queue.options(), StoredLeases(queue, needsUnsplit: !isUpgraded),
                queue.backlog(), queue.retryCount(),
                queue.retries(dueMs: nowMs, horizonMs: nowMs + QueueLimits.horizonMs, limit: count)
            )
        }
        guard let options = options.all.first, stored.isSplit || !isUpgraded else { return nil }
        var otherTypes: [String] = []
        if let filter = reader.filter, filter.text != options.filter.text {
            guard filter.types(missingFrom: options.filter).isEmpty else { return nil }
            otherTypes = options.filter.types(missingFrom: filter)
        }
        let (ownCount, ownRetries) =
            try otherTypes.isEmpty || retryCount.all[0] == 0
            ? (retryCount, retries)
            : connection.fetch {
                try (
                    queue.retryCount(except: otherTypes),
                    queue.retries(
                        dueMs: nowMs, horizonMs: nowMs + QueueLimits.horizonMs, limit: count,
                        except: otherTypes)
                )
            }
        let leases = try stored.leases()
        let lapsed = leases.runs.filter { GroupTurn.isOver($0.endMs, nowMs: nowMs) }
            .sorted { ($0.endMs, $0.first) < ($1.endMs, $1.first) }.flatMap(\.entries).prefix(count)
        var room = count - lapsed.count
        if !otherTypes.isEmpty {
            let asideLimit = max(deadLimit, QueueLimits.open)
            room = min(max(room, Self.asideCount), asideLimit - retryCount.all[0])
        }
        return Work(
            filter: options.filter, otherTypes: otherTypes, backlog: backlog.all,
            lapsed: Array(lapsed), retries: ownRetries.all.map(\.entry),
            room: min(room, QueueLimits.open - leases.count - ownCount.all[0]))
    }

    /// Events whose lease has ended come first. Those that a reader has failed on take turns with new
    /// ones, or one that is always given back at once could keep all others out.
    private static func page(
        due: [QueuedEvent], fresh: [QueuedEvent], count: Int, leaseMs: Int64,
        otherTypes: [String], _ turn: inout GroupTurn
    ) -> Page {
        var (page, count) = (Page(), count)
        for event in due where otherTypes.contains(event.type) { turn.setAside(lapsed: event) }
        let due = due.filter { !otherTypes.contains($0.type) }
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
            } else if otherTypes.contains(event.type) {
                turn.setAside(event)
            } else {
                turn.deliver(event, leaseMs: leaseMs)
                page.add(event, number: 1)
            }
        }
        if !failedGoFirst { redeliver(due.filter(hasFailed)) }
        return page
    }
}
