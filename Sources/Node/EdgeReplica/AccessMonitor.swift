import EdgeMachine
import EdgeTypes
import Pools

/// Decides when a node reads the revocations and bans, and how far it can trust its copy. No I/O.
///
/// Times are in milliseconds of the monotonic clock.
package struct AccessMonitor: Sendable {
    /// What the node does after a `tick`.
    package struct Turn {
        /// Send `follower.arguments` as `AccessCommand.changes`, and pass the reply to `take`.
        package var query: AccessFollower?
        /// The list has not been read for a long time. It comes once for each outage.
        package var warns = false
        package var pauseMs: Int64
    }

    private static let warningMs: Int64 = 30_000
    /// The pause between queries while tokens wait for the first list.
    private static let eagerPollMs: Int64 = 20
    /// After this many pauses, a query without a reply stops holding back the next one.
    private static let timeoutPolls: Int64 = 5
    /// The pause between queries while changes are announced. It covers a lost announcement.
    private static let quietPollMs: Int64 = 1_000

    /// It does not age; see `AccessStanding.aged`.
    package private(set) var standing: AccessStanding
    /// When the copy was last known to have all changes.
    package private(set) var readMs: Int64
    private var follower = AccessFollower()
    private var askedMs: Int64?
    private var heardMs: Int64
    private var hasWarned = false
    /// True if the list may have changed since the last query that succeeded was sent.
    package var hasNews = false

    /// - Parameters:
    ///   - saved: the copy from the disk, if there is one.
    ///   - verifiesTokens: false for a node without a key, which has no tokens to revoke.
    package init(saved: AccessList?, verifiesTokens: Bool, nowMs: Int64) {
        let isNeeded = verifiesTokens || saved?.isEmpty == false
        standing = !isNeeded ? .current : saved == nil ? .missing : .saved
        (readMs, heardMs) = (nowMs, nowMs)
    }

    /// - Parameter hearsNews: true if another node announces changes, for which the caller sets `hasNews`.
    package mutating func tick(nowMs: Int64, hearsNews: Bool = false) -> Turn {
        let isEager = standing != .current && !hasWarned
        var turn = Turn(pauseMs: isEager ? Self.eagerPollMs : AccessFollower.pollMs)
        let isQuiet = hearsNews && !hasNews && !isBehind && nowMs - readMs < Self.quietPollMs
        if !isQuiet, askedMs.map({ nowMs - $0 >= Self.timeoutPolls * turn.pauseMs }) ?? true {
            askedMs = nil
            turn.query = nextQuery(nowMs: nowMs)
        }
        if !hasWarned, nowMs - heardMs >= Self.warningMs { (hasWarned, turn.warns) = (true, true) }
        return turn
    }

    /// True after a reply that has left changes to fetch: call `nextQuery` without waiting for a tick.
    package var isBehind: Bool { follower.isBehind }

    /// Nil while a query is under way.
    package mutating func nextQuery(nowMs: Int64) -> AccessFollower? {
        guard askedMs == nil else { return nil }
        (askedMs, hasNews) = (nowMs, false)
        return follower
    }

    /// - Returns: what every core's list must apply; nil for an error or an outdated reply.
    package mutating func take(
        _ answer: CoreAnswer, to query: AccessFollower, nowMs: Int64
    ) -> AccessUpdate? {
        guard query == follower else { return nil }
        askedMs = nil
        guard let update = follower.take(answer) else {
            hasNews = true
            return nil
        }
        (heardMs, hasWarned) = (nowMs, false)
        if follower.isLoaded { standing = .current }
        if follower.hasAllChanges { readMs = nowMs }
        return update
    }
}
