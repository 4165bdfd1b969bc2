import EdgeLedger
import EdgeTypes

/// What the readers of groups and sinks have in common: watching, and finding events and texts.
extension EventDispatcher {
    /// Notes that a node has readers, and says what there is for them.
    ///
    /// - Parameter passesOver: true if a read is in progress. Unwanted events are passed only then, so
    ///   a type that the next reader adds is not lost while no reader runs.
    func watch(_ queue: QueueState, _ interest: ReaderInterest, by node: Int, passesOver: Bool)
        -> Supply
    {
        if passesOver, nowMs - queue.passedOverMs >= EventPace.renewalMs / 2 {
            queue.parts.forEach(passOver)
        }
        let watcher = QueueState.Watcher(
            node: node, interest: interest, untilMs: nowMs + EventPace.watcherMs,
            told: supply(of: queue, for: interest))
        queue.watchers.removeAll { $0.node == node && $0.interest == interest }
        queue.watchers.append(watcher)
        needsTurn(queue)
        return watcher.told
    }

    private func passOver(in queue: QueueState) {
        queue.passedOverMs = nowMs
        for shard in led.all where !queue.unusable[shard] {
            let cursor = queue.cursor(shard)
            guard case .nothing(let through) = next(after: cursor, in: queue),
                through > cursor.passed
            else { continue }
            cursor.pass(to: through)
            didSkim(cursor, in: queue)
        }
    }

    func supply(of queue: QueueState, for interest: ReaderInterest) -> Supply {
        guard isListening else { return .loading }
        return queue.parts.filter { $0.serves(interest) }.map { supply(ofPart: $0, for: interest) }
            .max() ?? .empty
    }

    func supply(ofPart queue: QueueState, for interest: ReaderInterest) -> Supply {
        func has(_ set: ShardSet) -> Bool {
            !set.isEmpty
                && (interest.partitions == .all || set.all.contains(where: interest.partitions.has))
        }
        func awaiting(_ job: QueueState.Job) -> Supply {
            job.isStuck(nowMs: nowMs) ? .blocked : .loading
        }
        var supply = Supply.empty
        if has(queue.available) || has(queue.behind),
            queue.room(for: interest, deadLimit: settings.deadLimit) > 0
        {
            if has(queue.available) {
                return queue.gathersUntilMs != nil || awaitsFullPage(queue) ? .loading : .ready
            }
            supply = awaiting(queue.fetching)
        }
        if queue.terms.name.isSink {
            return max(supply, has(queue.opened) ? .retrying : .empty)
        }
        let (others, wallMs) = (queue.otherTypes(interest), post.host.wallMs)
        for shard in queue.opened.all {
            let cursor = queue.cursor(shard)
            guard cursor.mayHaveDue(except: others, nowMs: wallMs) else { continue }
            guard cursor.lacksTexts else { return .ready }
            supply = max(supply, awaiting(queue.fetching))
        }
        // A load may bring retries, such as those that an operator has replayed.
        let isLoading = !queue.unloaded.isEmpty && !queue.syncing.isStuck(nowMs: nowMs)
        if isLoading || has(queue.unusable) { supply = max(supply, awaiting(queue.syncing)) }
        return supply
    }

    /// A group that waits for the store anyway gets its older events in the same page, and when it is
    /// new here, those of all shards.
    private func awaitsFullPage(_ queue: QueueState) -> Bool {
        guard !queue.terms.isEarly, !queue.terms.name.isSink, !queue.fetching.isStuck(nowMs: nowMs)
        else { return false }
        guard nowMs < queue.addedMs + EventPace.openingMs else {
            return !queue.behind.isEmpty && queue.buffered.isEmpty
        }
        return !(queue.behind.isEmpty && queue.unusable.isEmpty)
            && queue.bufferedCount < EventFetch.count
    }

    /// An event that a cursor has not passed.
    struct FreshEvent {
        enum Source {
            case store(QueuedEvent)
            case ring(RecentEvent)
        }

        let sequence: UInt64
        let type: EventTypes.Number
        let timeMs: UnixMs
        let source: Source
    }

    /// Visits the cursor's next events that are at hand, in order, until `body` returns false.
    func visitFresh(_ cursor: QueueCursor, in queue: QueueState, _ body: (FreshEvent) -> Bool) {
        guard next(after: cursor, in: queue) == .event else { return }
        if let events = cursor.fetched?.events {
            for event in events {
                guard let type = EventTypes.number(named: event.type) else {
                    preconditionFailure("the store gave an event that was not asked for")
                }
                let fresh = FreshEvent(
                    sequence: event.sequence, type: type, timeMs: event.timeMs,
                    source: .store(event))
                guard body(fresh) else { return }
            }
            return
        }
        let horizon = horizon(of: cursor.shard, for: queue)
        ring[cursor.shard].visit(queue.ringTypes, after: cursor.passed) { event in
            guard event.sequence <= horizon, !event.isOnlyStored else { return false }
            return body(
                FreshEvent(
                    sequence: event.sequence, type: event.type, timeMs: event.timeMs,
                    source: .ring(event)))
        }
    }

    func ringText(of event: OpenEvent, at sequence: UInt64, on shard: ShardID) -> QueuedEvent? {
        guard let recent = ring[shard].event(at: sequence, of: event.type), !recent.isOnlyStored
        else { return nil }
        return QueuedEvent(recent.row(on: shard, maker))
    }

    /// An open event's text. If it is not at hand, the store is asked for it.
    func text(of event: OpenEvent, at sequence: UInt64, on shard: ShardID, in queue: QueueState)
        -> QueuedEvent?
    {
        let entry = EntryID.of(shard: shard, sequence: sequence)
        if let text = ringText(of: event, at: sequence, on: shard) ?? queue.texts[entry]?.event {
            return text
        }
        if sequence <= shards[Int(shard)].stored, queue.wantedTexts.count < EventFetch.count {
            queue.wantedTexts.insert(entry)
            needsTurn(queue)
        }
        return nil
    }

    /// Applies a reader's verdict to the shards that this node can change now.
    func settle(_ verdict: ReaderVerdict, _ shards: [ShardVerdict], in queue: QueueState)
        -> (result: SettledEvents, unserved: [ShardID])
    {
        var (result, unserved) = (SettledEvents(), [ShardID]())
        var letters = DeadLetterRoom(queue, limit: settings.deadLimit)
        let parts = queue.parts
        for given in shards {
            guard led[given.shard], !parts.contains(where: { $0.unusable[given.shard] }) else {
                unserved.append(given.shard)
                continue
            }
            // An event's id does not say which queue has it.
            for part in parts {
                let (cursor, buried) = (part.cursor(given.shard), letters.taken)
                let count = given.sequences.count {
                    apply(verdict, to: $0, cursor, part.terms, &letters)
                }
                result.count += count
                let passed = cursor.passed
                if queue.terms.name.isSink, !advance(cursor, of: part, by: given, &letters) {
                    result.isRefused = true
                }
                guard
                    count + given.failures.count + given.revived.count > 0 || cursor.passed > passed
                else { continue }
                // Operators look for dead letters in the store.
                didChange(
                    cursor, in: part, saveWithinMs: letters.taken > buried ? 0 : EventPace.saveMs)
            }
        }
        result.newDeadLetters = letters.taken
        return (result, unserved)
    }
}

/// Counts new dead letters against a queue's limit. Beyond it, failing events stay retries.
struct DeadLetterRoom {
    private let queue: QueueState
    private let limit: Int
    private var left: Int?
    private(set) var taken = 0

    init(_ queue: QueueState, limit: Int) {
        self.queue = queue
        self.limit = limit
    }

    /// Makes a dead letter a retry again if there is no room for it.
    mutating func admit(_ event: inout OpenEvent) {
        guard event.kind == .dead else { return }
        let room = left ?? queue.main.parts.reduce(limit) { $0 - $1.deadCount }
        left = max(0, room - 1)
        if room > 0 { taken += 1 } else { event.kind = .usual }
    }
}
