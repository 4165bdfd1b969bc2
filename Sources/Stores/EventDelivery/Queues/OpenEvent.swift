import EdgeTypes

/// An event that a queue has passed and not finished. Its text is in the ring or in the store.
///
/// `attempts` counts its deliveries and `rejections` the failed ones. So a group's reader has the
/// event while its `attempts` are ahead, and `dueMs` is then the end of that reader's lease.
package struct OpenEvent: Equatable, Sendable {
    package enum Kind: UInt8, Sendable {
        case usual
        /// It waits for a reader that takes its type.
        case aside
        /// A sink has not tried it, or waits for its reply.
        case waiting
        case dead
    }

    package var type: EventTypes.Number
    package var timeMs: UnixMs
    package var kind = Kind.usual
    package var attempts = 0
    package var rejections = 0
    package var dueMs: UnixMs = 0
    /// Empty for a group, which keeps no order by subject.
    package var subject = ""
    /// The reason that the event's row lacks; nil if the row has the current one.
    package var newReason: String?
    /// True while the event's row in the store says all of this.
    var isSaved = false
    /// When its first delivery began, by the primary's monotonic clock; nil after any other change.
    var firstLeasedMs: Int64?

    init(type: EventTypes.Number, timeMs: UnixMs) {
        self.type = type
        self.timeMs = timeMs
    }

    /// A row of the retries; nil if this release does not know its type.
    package init?(row: QueuedEvent, keepsSubject: Bool) {
        guard let type = EventTypes.number(named: row.type) else { return nil }
        self.init(type: type, timeMs: row.timeMs)
        (attempts, rejections, dueMs, isSaved) = (
            row.attempts, row.rejections, row.dueMs ?? 0, true
        )
        if keepsSubject { subject = row.subject }
        if row.dueMs == nil {
            kind = .dead
        } else if row.reason == QueuedEvent.waitingReason {
            kind = .waiting
        } else if row.reason == QueuedEvent.asideReason, attempts == 0 {
            kind = .aside
        }
    }

    var isWithReader: Bool { attempts > rejections }
    var hasFailed: Bool { rejections > 0 && !isWithReader }
    var isInFirstDelivery: Bool { attempts == 1 && rejections == 0 }
    /// True for a row as an operator's replay leaves it.
    var isReplayed: Bool { kind == .usual && attempts == 0 && dueMs == 0 }

    mutating func lease(untilMs: UnixMs) {
        attempts += 1
        (kind, dueMs) = (.usual, untilMs)
        if isInFirstDelivery { newReason = QueuedEvent.leasedReason }
    }

    /// Ends a delivery that has failed.
    ///
    /// - Parameter limit: the failures that make a dead letter; nil if none may be made.
    mutating func fail(_ reason: String, limit: Int?) {
        precondition(isWithReader)
        (rejections, newReason) = (attempts, reason)
        if attempts >= limit ?? .max { kind = .dead }
    }

    /// Takes back a delivery that its reader has not begun.
    mutating func takeBack() {
        precondition(isWithReader)
        if isInFirstDelivery { newReason = "" }
        attempts -= 1
    }
}
