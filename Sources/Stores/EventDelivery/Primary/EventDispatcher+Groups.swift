import EdgeLedger
import EdgeTypes

/// Leases events to the readers of consumer groups.
extension EventDispatcher {
    private struct Page {
        let count: Int
        let untilMs: UnixMs
        /// True while half of the page is kept for the other queue.
        var isHalved = false
        /// True if it has an event that must come alone.
        var isClosed = false
        var events: [DeliveredEvent] = []
        var bytes = 0

        var hasRoom: Bool {
            let scale = isHalved ? 2 : 1
            return !isClosed && scale * events.count < count
                && scale * bytes < QueueLimits.pageBytes
        }

        mutating func add(_ event: DeliveredEvent) {
            bytes += event.bytes
            events.append(event)
        }
    }

    private typealias Due = (cursor: QueueCursor, sequence: UInt64, event: OpenEvent)

    /// The most events that one page sets aside.
    private static let asideCount = 5_000

    /// Wins and other events each have half of a page, and what the others leave of theirs.
    func page(of queue: QueueState, for interest: ReaderInterest, count: Int, leaseMs: Int64)
        -> [DeliveredEvent]
    {
        var page = Page(count: count, untilMs: post.host.wallMs + leaseMs)
        var parts = queue.parts.filter { $0.serves(interest) }
        if queue.winsGoFirst { parts.reverse() }
        let isShared = parts.count > 1 && supply(ofPart: parts[1], for: interest) == .ready
        page.isHalved = isShared
        for part in parts {
            fill(&page, from: part, for: interest)
            page.isHalved = false
        }
        if isShared { deliverFresh(of: parts[0], for: interest, into: &page) }
        if !page.events.isEmpty { queue.winsGoFirst.toggle() }
        return page.events
    }

    /// Events whose lease has ended come first. Those that a reader has failed on take turns with new
    /// ones, or one that is always given back at once could keep all others out.
    private func fill(_ page: inout Page, from queue: QueueState, for interest: ReaderInterest) {
        guard page.hasRoom else { return }
        let (others, wallMs) = (queue.otherTypes(interest), post.host.wallMs)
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
    }

    private func redeliver(_ due: [Due], of queue: QueueState, into page: inout Page) {
        var letters = DeadLetterRoom(queue, limit: settings.deadLimit)
        var (changed, lastDelivered) = (ShardSet(), [ShardID: UInt64]())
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
                // An event that was given back untried is no first delivery behind a later one.
                let last = lastDelivered[cursor.shard] ?? cursor.lastDelivered
                lastDelivered[cursor.shard] = max(last, sequence)
                let isLate = event.kind == .usual && !event.isReplayed && sequence < last
                event.lease(untilMs: page.untilMs)
                let number = max(event.attempts, isLate ? 2 : 1)
                page.add(DeliveredEvent(entry: text.entry, json: text.json, number: number))
                page.isClosed = isAlone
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
        let (others, nowMs, before) = (queue.otherTypes(interest), nowMs, page.events.count)
        var room = min(queue.room(for: interest, deadLimit: settings.deadLimit), Self.asideCount)
        for shard in queue.available.all(from: queue.nextShard) where page.hasRoom && room > 0 {
            let cursor = queue.cursor(shard)
            var passed = cursor.passed
            visitFresh(cursor, in: queue) { fresh in
                precondition(fresh.sequence > passed, "a shard's events are delivered in order")
                var event = OpenEvent(type: fresh.type, timeMs: fresh.timeMs)
                if others.has(fresh.type) {
                    (event.kind, event.newReason) = (.aside, QueuedEvent.asideReason)
                } else {
                    event.lease(untilMs: page.untilMs)
                    event.firstLeasedMs = nowMs
                    page.add(firstDelivery(of: fresh, cursor))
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
        queue.rate.note(page.events.count - before, nowMs: nowMs)
        if queue.terms.isEarly, queue.rate.perSecond >= settings.busyRate, queue.available.isEmpty,
            queue.behind.isEmpty
        {
            queue.gathersUntilMs = nowMs + EventPace.gatherMs
        }
    }

    private func firstDelivery(of fresh: FreshEvent, _ cursor: QueueCursor) -> DeliveredEvent {
        let text: DeliveredEvent.Text =
            switch fresh.source {
            case .store(let event): .made(event.json)
            case .ring(let event): .unmade(event, maker)
            }
        return DeliveredEvent(
            entry: EntryID.of(shard: cursor.shard, sequence: fresh.sequence), text: text,
            number: cursor.mayRepeat(fresh.sequence) ? 2 : 1)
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
