/// Decides whose input an overloaded event loop decodes next, and whom it rejects.
///
/// A short burst waits, for at most `maxWaitNs`. If the phones' queue stays long for that time, it is
/// a standing queue, and phones wait only an eighth as long until it is short again (CoDel, RFC 8289).
/// Rejections are turns too, with a small weight, so that they cannot crowd out useful work.
///
/// It does no I/O and reads no clock: the server and the capacity simulator both use it. The caller
/// adds a client at most once, so its limit on connections also limits this queue.
public struct AdmissionQueue {
    /// What reading a request and writing its reply cost, which a turn's own time does not show.
    static let socketCostNs: UInt64 = 8_000
    /// Joins that may wait before no further handshake is begun.
    static let joinsUnderWay = 16
    /// The latest time to come back that a rejection names.
    static let longestRetryMs: UInt64 = 10_000

    public let maxWaitNs: UInt64
    /// By `Lane`, and then the rejections of all lanes.
    private var lines = [TurnLine](repeating: TurnLine(), count: Lane.allCases.count + 1)
    private static let rejections = Lane.allCases.count
    /// The `usedNs` of the line that was served last. An idle line saves up no time.
    private var servedNs: UInt64 = 0
    public private(set) var count = 0

    /// Since when phones have waited longer than `shortWaitNs`.
    private var longSinceNs: UInt64?
    /// The work that was turned away, less the time that has passed since.
    private var backlog: (ns: UInt64, atNs: UInt64) = (0, 0)

    private var shortWaitNs: UInt64 { maxWaitNs / 8 }

    public init(maxWaitNs: UInt64) {
        precondition(maxWaitNs > 0)
        self.maxWaitNs = maxWaitNs
    }

    public var isEmpty: Bool { count == 0 }

    /// The clients that wait to be served in a lane.
    public func count(in lane: Lane) -> Int { lines[lane.rawValue].count }

    /// How long the oldest client of a lane has waited; 0 if none waits.
    public func waitNs(in lane: Lane, nowNs: UInt64) -> UInt64 {
        lines[lane.rawValue].waitNs(nowNs: nowNs)
    }

    /// True while phones wait noticeably.
    public func arePhonesBehind(nowNs: UInt64) -> Bool {
        waitNs(in: .phones, nowNs: nowNs) > shortWaitNs / 2
    }

    /// Queues a client. One that could not be served in time is queued for its rejection.
    public mutating func add(_ client: UInt64, to lane: Lane, nowNs: UInt64) {
        let turn = Turn(client: client, lane: lane, queuedNs: nowNs)
        let line = lane.rawValue
        let isHopeless =
            switch lane {
            case .phones, .callbacks: UInt64(lines[line].count) * lines[line].meanCostNs > maxWaitNs
            case .backEnds, .backEndPipelines, .phonePipelines, .joins, .handshakes: false
            }
        count += 1
        if isHopeless { shed(turn, .queueFull, nowNs: nowNs) } else { append(turn, to: line) }
    }

    /// Removes the next turn. The caller takes it, and then calls `charge`, unless the client has gone.
    public mutating func next(nowNs: UInt64) -> Turn? {
        guard count > 0 else { return nil }
        shedOverdue(nowNs: nowNs)
        var line = -1
        let held = count(in: .joins) >= Self.joinsUnderWay ? Lane.handshakes.rawValue : -1
        for index in lines.indices where !lines[index].isEmpty && index != held {
            if line < 0 || lines[index].usedNs < lines[line].usedNs { line = index }
        }
        precondition(line >= 0)
        count -= 1
        servedNs = lines[line].usedNs
        let waitNs = lines[line].waitNs(nowNs: nowNs)
        // The oldest handshakes are the closest to giving up, so the newest are the ones to finish.
        if line == Lane.handshakes.rawValue, waitNs > maxWaitNs / 2 {
            return lines[line].removeNewest()
        }
        var turn = lines[line].removeOldest()
        if turn.lane.isShedInPlace, waitNs > maxWaitNs { turn.shedCause = .overdue }
        if lines[Lane.phones.rawValue].isEmpty { longSinceNs = nil }
        return turn
    }

    /// Records the time that a turn has taken.
    public mutating func charge(_ turn: Turn, costNs: UInt64, nowNs: UInt64) {
        let costNs = costNs + Self.socketCostNs
        guard turn.shedCause != nil, !turn.lane.isShedInPlace else {
            return lines[turn.lane.rawValue].charge(costNs, weight: turn.lane.weight)
        }
        // A rejection, too, must arrive before the client gives up.
        let isUrgent = nowNs - min(nowNs, turn.queuedNs) > maxWaitNs / 2
        lines[Self.rejections].charge(costNs, weight: isUrgent ? Lane.phones.weight : 1)
    }

    /// When a rejected client should come back: at least 1 s from now, and spread over the time
    /// that the waiting and rejected work needs.
    public func retryAfterMs(nowNs: UInt64, random: UInt64) -> Int64 {
        let spreadMs = (backlogNs(nowNs: nowNs) + maxWaitNs) / 1_000_000
        return Int64(1_000 + random % min(max(1_000, spreadMs), Self.longestRetryMs - 1_000))
    }

    private mutating func shedOverdue(nowNs: UInt64) {
        let waitNs = waitNs(in: .phones, nowNs: nowNs)
        // Shedding holds the wait just below `shortWaitNs`, so the queue is short only well below that.
        if waitNs <= shortWaitNs / 2 {
            longSinceNs = nil
        } else if waitNs > shortWaitNs, longSinceNs == nil {
            longSinceNs = nowNs
        }
        let isStanding = longSinceNs.map { nowNs - min(nowNs, $0) >= maxWaitNs } ?? false
        shed(.phones, .overdue, afterNs: maxWaitNs, nowNs: nowNs)
        if isStanding { shed(.phones, .standingQueue, afterNs: shortWaitNs, nowNs: nowNs) }
        shed(.joins, .overdue, afterNs: maxWaitNs, nowNs: nowNs)
        // Nothing has been spent on these, and their clients wait about 5 s.
        shed(.handshakes, .overdue, afterNs: 2 * maxWaitNs, nowNs: nowNs)
        shed(.callbacks, .overdue, afterNs: 2 * maxWaitNs, nowNs: nowNs)
    }

    private mutating func shed(_ lane: Lane, _ cause: ShedCause, afterNs: UInt64, nowNs: UInt64) {
        while lines[lane.rawValue].waitNs(nowNs: nowNs) > afterNs {
            shed(lines[lane.rawValue].removeOldest(), cause, nowNs: nowNs)
        }
    }

    private mutating func shed(_ turn: Turn, _ cause: ShedCause, nowNs: UInt64) {
        var turn = turn
        turn.shedCause = cause
        append(turn, to: Self.rejections)
        let ns = backlogNs(nowNs: nowNs) + lines[turn.lane.rawValue].meanCostNs
        backlog = (min(ns, Self.longestRetryMs * 1_000_000), nowNs)
    }

    private func backlogNs(nowNs: UInt64) -> UInt64 {
        backlog.ns - min(backlog.ns, nowNs - min(nowNs, backlog.atNs))
    }

    private mutating func append(_ turn: Turn, to line: Int) {
        if lines[line].isEmpty { lines[line].usedNs = max(lines[line].usedNs, servedNs) }
        lines[line].append(turn)
    }
}
