import EdgeLedger
import EdgeTypes

/// Serves the senders of sinks. A sender holds whole partitions, so it leases no single event: it
/// reads a page, and then says what became of it.
extension EventDispatcher {
    func page(of queue: QueueState, for interest: ReaderInterest, _ request: SinkRequest)
        -> SinkPage
    {
        var page = SinkPage(keepsOrder: request.keepsOrder, partitions: interest.partitions)
        addRetries(of: queue, request, to: &page)
        guard let wins = queue.wins else {
            addFresh(of: queue, for: interest, count: request.count, to: &page)
            return page
        }
        addRetries(of: wins, request, to: &page)
        let kept = wins.available.isEmpty ? 0 : request.count / 2
        addFresh(of: queue, for: interest, count: request.count - kept, to: &page)
        addFresh(of: wins, for: interest, count: request.count - page.fresh.count, to: &page)
        return page
    }

    private func addFresh(
        of queue: QueueState, for interest: ReaderInterest, count: Int, to page: inout SinkPage
    ) {
        var room = min(count, queue.room(for: interest, deadLimit: settings.deadLimit))
        var bytes = 0
        for shard in queue.available.all(from: queue.nextShard) where interest.partitions.has(shard)
        {
            guard room > 0, bytes < QueueLimits.sinkPageBytes else { break }
            let cursor = queue.cursor(shard)
            page.starts[Track(shard, isOfWins: queue.terms.isOfWins)] = cursor.passed
            visitFresh(cursor, in: queue) { fresh in
                let text =
                    switch fresh.source {
                    case .store(let event): event
                    case .ring(let event): QueuedEvent(event.row(on: shard, maker))
                    }
                page.fresh.append(text)
                (room, bytes) = (room - 1, bytes + text.json.utf8.count)
                return room > 0 && bytes < QueueLimits.sinkPageBytes
            }
            queue.nextShard = shard + 1
        }
    }

    private func addRetries(of queue: QueueState, _ request: SinkRequest, to page: inout SinkPage) {
        func isDue(_ event: OpenEvent) -> Bool {
            event.dueMs <= request.dueMs || event.dueMs > request.horizonMs
        }
        var retries: [(entry: Int64, event: OpenEvent)] = []
        for shard in queue.opened.all where page.partitions.has(shard) {
            for (sequence, event) in queue.cursor(shard).open
            where event.kind != .dead && (request.keepsOrder || isDue(event)) {
                retries.append((EntryID.of(shard: shard, sequence: sequence), event))
            }
        }
        retries.sort {
            request.keepsOrder
                ? $0.entry < $1.entry : ($0.event.dueMs, $0.entry) < ($1.event.dueMs, $1.entry)
        }
        var (chosen, bytes) = (0, 0)
        for (entry, event) in retries {
            if isDue(event), chosen < request.count, bytes < QueueLimits.sinkPageBytes,
                !page.heldSubjects.contains(event.subject)
            {
                chosen += 1
                let (shard, sequence) = (EntryID.shard(of: entry), EntryID.sequence(of: entry))
                if var retry = text(of: event, at: sequence, on: shard, in: queue) {
                    (retry.isRetry, retry.isNew) = (true, event.kind == .waiting)
                    (retry.attempts, retry.rejections) = (event.attempts, event.rejections)
                    retry.dueMs = event.dueMs
                    page.retries.append(retry)
                    bytes += retry.json.utf8.count
                    continue
                }
                page.isPartial = true
            }
            if request.keepsOrder { page.heldSubjects.insert(event.subject) }
        }
    }

    /// Takes what became of a page, beyond the retries that were delivered.
    ///
    /// - Returns: false if the cursor has gone back since the page was read.
    func advance(
        _ cursor: QueueCursor, of queue: QueueState, by verdict: ShardVerdict,
        _ letters: inout DeadLetterRoom
    )
        -> Bool
    {
        for sequence in verdict.revived {
            guard var event = cursor.dead[sequence] ?? cursor.open[sequence], event.kind == .dead
            else { continue }
            (event.kind, event.attempts, event.rejections, event.dueMs) = (.usual, 0, 0, 0)
            cursor.keep(event, at: sequence)
        }
        let isOwn = verdict.track.isOfWins == queue.terms.isOfWins
        let continues = isOwn && verdict.after <= cursor.passed
        for failure in verdict.failures {
            // An operator may have discarded a retry while it was being sent.
            let applies =
                failure.isRetry
                ? cursor.open[failure.sequence].map { $0.kind != .dead } == true
                : continues && failure.sequence > cursor.passed
                    && failure.sequence <= verdict.passed
            guard applies else { continue }
            var event = failure.event
            letters.admit(&event)
            cursor.keep(event, at: failure.sequence)
        }
        if continues { cursor.pass(to: verdict.passed) }
        return continues || !isOwn
    }
}

extension ShardVerdict {
    /// Splits a sink's progress by track. The verdict on a retry applies to both tracks of its shard.
    static func all(of progress: QueueProgress, _ page: SinkPage) -> [ShardVerdict] {
        var verdicts: [Track: ShardVerdict] = [:]
        func change(_ track: Track, _ body: (inout ShardVerdict) -> Void) {
            body(&verdicts[track, default: ShardVerdict(track: track)])
        }
        for (track, position) in progress.positions {
            guard let start = page.starts[track] else { preconditionFailure("not in the page") }
            change(track) { ($0.after, $0.passed) = (start, position) }
        }
        for entry in progress.finished {
            change(Track(EntryID.shard(of: entry))) {
                $0.sequences.append(EntryID.sequence(of: entry))
            }
        }
        for entry in progress.revived {
            change(Track(EntryID.shard(of: entry))) {
                $0.revived.append(EntryID.sequence(of: entry))
            }
        }
        for failure in progress.failures {
            var row = failure.event
            (row.reason, row.dueMs) = (failure.reason, failure.dueMs)
            guard var event = OpenEvent(row: row, keepsSubject: true) else {
                preconditionFailure("a page had an event of no type")
            }
            event.newReason = failure.reason
            if failure.isFinal { event.kind = .dead }
            change(page.track(of: row)) {
                $0.failures.append(
                    Failure(sequence: row.sequence, isRetry: row.isRetry, event: event))
            }
        }
        return verdicts.values.sorted { $0.track < $1.track }
    }
}
