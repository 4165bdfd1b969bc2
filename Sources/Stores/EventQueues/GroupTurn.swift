import EdgeTypes
import EventDelivery

/// The rules for a group's events, during one command.
///
/// An event's first delivery is only a lease. If that delivery fails, the event becomes a retry, which
/// counts its deliveries in `attempts` and its failed ones in `rejections`. So a reader has a retry
/// while its `attempts` are ahead, and its due time is then the end of that reader's lease.
struct GroupTurn {
    /// The ends of the first deliveries' leases.
    private(set) var leases: EventLeases
    private(set) var progress = QueueProgress()
    private let attemptLimit: Int?
    private let keepsRetries: Bool
    private let nowMs: UnixMs

    /// - Parameter keepsRetries: false while older nodes serve the group, which know only leases.
    init(leases: EventLeases, attemptLimit: Int?, keepsRetries: Bool, nowMs: UnixMs) {
        self.leases = leases
        self.attemptLimit = attemptLimit
        self.keepsRetries = keepsRetries
        self.nowMs = nowMs
    }

    static func isOver(_ endMs: UnixMs, nowMs: UnixMs) -> Bool {
        endMs <= nowMs || endMs > nowMs + QueueLimits.horizonMs
    }

    mutating func skip(_ event: QueuedEvent) { progress.positions[event.shard] = event.sequence }

    /// Keeps a new event for a reader that takes its type. That uses none of its attempts.
    mutating func setAside(_ event: QueuedEvent) {
        precondition(!event.isRetry)
        var event = event
        event.reason = QueuedEvent.asideReason
        skip(event)
        keep(event, forMs: 0)
    }

    /// The same for an event whose lease has ended. Only that delivery counts as failed.
    mutating func setAside(lapsed event: QueuedEvent) {
        guard let dueMs = current(event)?.dueMs, Self.isOver(dueMs, nowMs: nowMs) else { return }
        _ = giveBack(event, delayMs: 0, failure: QueuedEvent.lapseReason)
    }

    mutating func deliver(_ event: QueuedEvent, leaseMs: Int64) {
        let before = progress.positions.updateValue(event.sequence, forKey: event.shard)
        precondition(before ?? 0 < event.sequence, "a shard's events are delivered in order")
        leases[event.entry] = nowMs + leaseMs
    }

    /// - Returns: the number of this delivery; nil if the event is not due, or has become a dead letter.
    mutating func redeliver(_ event: QueuedEvent, leaseMs: Int64) -> Int? {
        guard var event = current(event), let dueMs = event.dueMs, Self.isOver(dueMs, nowMs: nowMs)
        else { return nil }
        if event.isWithReader, fail(&event, reason: QueuedEvent.lapseReason) {
            keep(event, forMs: 0, isFinal: true)
            return nil
        }
        event.attempts += 1
        keep(event, forMs: leaseMs)
        return event.attempts
    }

    /// True if the event's lease has ended and one attempt is left. A neighbour in its page may have
    /// crashed the reader, so it gets that attempt alone.
    func needsOwnPage(_ event: QueuedEvent) -> Bool {
        current(event).map { $0.isWithReader && $0.attempts + 1 == attemptLimit } ?? false
    }

    /// Moves the end of a first delivery's lease, or with nil acknowledges the event.
    ///
    /// - Returns: false if the entry has no such lease.
    mutating func setLease(of entry: Int64, toMs leaseMs: Int64?) -> Bool {
        guard leases[entry] != nil else { return false }
        leases[entry] = leaseMs.map { nowMs + $0 }
        return true
    }

    /// The same for a retry. A late acknowledgement also removes a dead letter.
    mutating func setLease(of retry: QueuedEvent, toMs leaseMs: Int64?) -> Bool {
        precondition(retry.isRetry)
        guard let leaseMs else {
            progress.finished.append(retry.entry)
            return true
        }
        if retry.isWithReader { keep(retry, forMs: leaseMs) }
        return retry.isWithReader
    }

    /// - Parameter failure: the reason; nil if the reader has not tried the event.
    /// - Returns: false if no reader has the event.
    mutating func giveBack(_ event: QueuedEvent, delayMs: Int64, failure: String?) -> Bool {
        guard var event = current(event), event.isWithReader else { return false }
        var isFinal = false
        if let failure { isFinal = fail(&event, reason: failure) } else { event.attempts -= 1 }
        keep(event, forMs: delayMs, isFinal: isFinal)
        return true
    }

    /// Adds its lease to an event of the outbox; nil if it has none.
    private func current(_ event: QueuedEvent) -> QueuedEvent? {
        if event.isRetry { return event }
        var event = event
        (event.attempts, event.dueMs) = (1, leases[event.entry])
        return event.dueMs == nil ? nil : event
    }

    /// - Returns: true if that was the event's last attempt.
    private func fail(_ event: inout QueuedEvent, reason: String) -> Bool {
        (event.rejections, event.reason) = (event.attempts, reason)
        return event.attempts >= attemptLimit ?? .max
    }

    private mutating func keep(_ event: QueuedEvent, forMs waitMs: Int64, isFinal: Bool = false) {
        leases[event.entry] = keepsRetries ? nil : nowMs + waitMs
        guard keepsRetries else { return }
        progress.failures.append(
            .init(event, reason: event.reason, dueMs: nowMs + waitMs, isFinal: isFinal))
    }
}

extension QueuedEvent {
    var isWithReader: Bool { attempts > rejections }
}
