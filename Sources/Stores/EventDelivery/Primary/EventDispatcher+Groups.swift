import EdgeLedger
import EdgeTypes

/// Leases events to the readers of consumer groups.
extension EventDispatcher {
    private struct Page {
        var count: Int
        let untilMs: UnixMs
        var events: [DeliveredEvent] = []
        var bytes = 0

        var hasRoom: Bool { events.count < count && bytes < QueueLimits.pageBytes }

        mutating func add(_ text: QueuedEvent, number: Int) {
            events.append(DeliveredEvent(entry: text.entry, json: text.json, number: number))
            bytes += text.json.utf8.count
        }
    }

    private typealias Due = (cursor: QueueCursor, sequence: UInt64, event: OpenEvent)

    /// The most events that one page sets aside.
    private static let asideCount = 5_000

    /// Events whose lease has ended come first. Those that a reader has failed on take turns with new
    /// ones, or one that is always given back at once could keep all others out.
    func page(of queue: QueueState, for interest: ReaderInterest, count: Int, leaseMs: Int64)
        -> [DeliveredEvent]
    {
        let (others, wallMs) = (queue.otherTypes(interest), post.host.wallMs)
        var page = Page(count: count, untilMs: wallMs + leaseMs)
        var due: [Due] = []
        for shard in queue.opened.all {
            let cursor = queue.cursor(shard)
            guard !cursor.lacksTexts, cursor.mayHaveDue(except: others, nowMs: wallMs) else {
                continue
            }
            due += cursor.due(except: others, nowMs: wallMs).map { (cursor, $0.sequence, $0.event) }
        }
        due.sort {
            ($0.event.dueMs, $0.cursor.shard, $0.sequence) < (
                $1.event.dueMs, $1.cursor.shard, $1.sequence
            )
        }
        let failed = due.filter(\.event.hasFailed)
        if !failed.isEmpty { queue.failedGoFirst.toggle() }
        redeliver(due.filter { !$0.event.hasFailed }, of: queue, into: &page)
        if queue.failedGoFirst { redeliver(failed, of: queue, into: &page) }
        deliverFresh(of: queue, for: interest, into: &page)
        if !queue.failedGoFirst { redeliver(failed, of: queue, into: &page) }
        return page.events
    }

    private func redeliver(_ due: [Due], of queue: QueueState, into page: inout Page) {
        var letters = DeadLetterRoom(queue, limit: settings.deadLimit)
        var changed = ShardSet()
        for (cursor, sequence, var event) in due where page.hasRoom {
            let limit = queue.terms.attemptLimit
            // A neighbour in its page may have crashed the reader, so it gets its last attempt alone.
            let isAlone = event.isWithReader && event.attempts + 1 == limit
            guard page.events.isEmpty || !isAlone else { continue }
            if event.isWithReader {
                event.fail(QueuedEvent.lapseReason, limit: limit)
                letters.admit(&event)
            }
            if event.kind != .dead {
                guard let text = text(of: event, at: sequence, on: cursor.shard, in: queue) else {
                    cursor.lacksTexts = true
                    continue
                }
                event.lease(untilMs: page.untilMs)
                page.add(text, number: event.attempts)
                if isAlone { page.count = 1 }
            }
            event.firstLeasedMs = nil
            cursor.keep(event, at: sequence)
            changed[cursor.shard] = true
        }
        for shard in changed.all {
            let cursor = queue.cursor(shard)
            cursor.lacksTexts = false
            didChange(cursor, in: queue, saveWithinMs: letters.taken > 0 ? 0 : EventPace.saveMs)
        }
    }

    private func deliverFresh(
        of queue: QueueState, for interest: ReaderInterest, into page: inout Page
    ) {
        guard page.hasRoom, !queue.available.isEmpty, queue.gathersUntilMs == nil else { return }
        let (others, nowMs) = (queue.otherTypes(interest), nowMs)
        var room = min(queue.room(for: interest, deadLimit: settings.deadLimit), Self.asideCount)
        for shard in queue.available.all(from: queue.nextShard) where page.hasRoom && room > 0 {
            let cursor = queue.cursor(shard)
            var passed = cursor.passed
            visitFresh(cursor, in: queue, textless: others) { fresh in
                precondition(fresh.sequence > passed, "a shard's events are delivered in order")
                var event = OpenEvent(type: fresh.type, timeMs: fresh.timeMs)
                if let text = fresh.text {
                    event.lease(untilMs: page.untilMs)
                    event.firstLeasedMs = nowMs
                    page.add(text, number: 1)
                } else {
                    (event.kind, event.newReason) = (.aside, QueuedEvent.asideReason)
                }
                cursor.keep(event, at: fresh.sequence)
                passed = fresh.sequence
                room -= 1
                return page.hasRoom && room > 0
            }
            cursor.pass(to: passed)
            queue.nextShard = shard + 1
            didChange(cursor, in: queue, saveWithinMs: EventPace.saveMs)
        }
        if queue.terms.isEarly, queue.available.isEmpty, queue.behind.isEmpty {
            queue.gathersUntilMs = nowMs + EventPace.gatherMs
        }
    }

    /// When the first queue's events have gathered.
    var gatheredMs: Int64 { queues.reduce(.max) { min($0, $1.gathersUntilMs ?? .max) } }

    func endGathering() {
        let nowMs = nowMs
        for queue in queues where queue.gathersUntilMs ?? .max <= nowMs {
            queue.gathersUntilMs = nil
            needsTurn(queue)
        }
    }

    /// - Returns: false if the verdict does not apply. A late acknowledgement also removes a dead letter.
    func apply(
        _ verdict: ReaderVerdict, to sequence: UInt64, _ cursor: QueueCursor, _ terms: QueueTerms,
        _ letters: inout DeadLetterRoom
    ) -> Bool {
        if verdict == .acknowledge { return cursor.finish(sequence) }
        guard var event = cursor.open[sequence], event.isWithReader else { return false }
        switch verdict {
        case .acknowledge: break
        case .extend(let leaseMs): event.dueMs = post.host.wallMs + leaseMs
        case .giveBack(let delayMs, let failure):
            if let failure {
                event.fail(failure, limit: terms.attemptLimit)
            } else {
                event.takeBack()
            }
            letters.admit(&event)
            (event.dueMs, event.firstLeasedMs) = (post.host.wallMs + delayMs, nil)
        }
        cursor.keep(event, at: sequence)
        cursor.lacksTexts = false
        return true
    }
}
