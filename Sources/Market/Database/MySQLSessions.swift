import Synchronization

/// The idle connections to one address.
///
/// A managed database moves its address, and leaves open connections at the previous server, which
/// may go on taking writes. So every two seconds one caller gets a new connection, and the older ones
/// are dropped unless they lead to the same server. If that connection fails, they all stay.
/// Any other new connection can show the move first, so that requests do not alternate between servers.
final class MySQLSessions: Sendable {
    private struct State {
        var idle: [MySQLSession] = []
        /// When the last attempt to connect has ended.
        var checkedAt = ContinuousClock.now
        /// When the check that is under way began.
        var checkingSince: ContinuousClock.Instant?
        /// Where the address has last led, and when that connection began.
        var found: (server: String, at: ContinuousClock.Instant)?
        /// When a connection outside a check has last led to another server.
        var noticedAt: ContinuousClock.Instant?

        /// True if the caller must connect. Others go on during a check, however long it hangs,
        /// unless it began after a pause in which the address may have moved long ago.
        mutating func beginCheck() -> Bool {
            if let checkingSince { return checkingSince > checkedAt + MySQLSessions.interval * 2 }
            guard .now > checkedAt + MySQLSessions.interval else { return false }
            checkingSince = .now
            return true
        }

        mutating func follow(_ session: MySQLSession) {
            if let found, found.at > session.openedAt { return }
            found = (session.server, session.openedAt)
            idle = idle.filter { !isAstray($0) }
        }

        /// Behind a balancer, each connection may lead to another server. Following each would close
        /// the others without end, so this follows one in an interval.
        mutating func notice(_ session: MySQLSession) {
            guard let found else { return follow(session) }
            guard session.server != found.server else { return }
            if let noticedAt, .now < noticedAt + MySQLSessions.interval { return }
            noticedAt = .now
            follow(session)
        }

        func isAstray(_ session: MySQLSession) -> Bool {
            found.map { session.openedAt < $0.at && session.server != $0.server } ?? false
        }
    }

    private static let interval = Duration.seconds(2)

    private let address: MySQLSession.Address
    private let state = Mutex(State())

    init(_ address: MySQLSession.Address) { self.address = address }

    /// Blocks while it connects. The server may have closed a connection that `wasKept`.
    func take() throws -> (session: MySQLSession, wasKept: Bool) {
        guard state.withLock({ $0.beginCheck() }) else {
            if let kept = state.withLock({ $0.idle.popLast() }) { return (kept, true) }
            let session = try MySQLSession(address)
            state.withLock { $0.notice(session) }
            return (session, false)
        }
        let made = Result { try MySQLSession(address) }
        let kept = state.withLock { state in
            (state.checkedAt, state.checkingSince) = (.now, nil)
            if case .success(let session) = made { state.follow(session) }
            // A new connection replaces this one.
            return state.idle.popLast()
        }
        if case .failure = made, let kept { return (kept, true) }
        return (try made.get(), false)
    }

    /// A lost connection suggests that the server has closed the others too.
    func keep(_ session: MySQLSession) {
        state.withLock { state in
            if session.isLost { return state.idle.removeAll() }
            if !state.isAstray(session) { state.idle.append(session) }
        }
    }
}
