import Authentication
import EdgeMachine
import EdgeTypes
import JSON
import Pools
import RoomTypes
import Rooms
import Strictness
import Synchronization
import ViewerProtocol

/// Applies revocations, bans and pools' restrictions to this loop's clients.
extension ServerLoop {
    package final var needsAccessList: Bool { shared.settings.tokens != nil || !access.isEmpty }

    /// False if the list is too old to let a viewer spend. A node without a key has no tokens that
    /// could be revoked.
    final func maySpend(fromRegionalWallet isRegional: Bool) -> Bool {
        guard shared.settings.tokens != nil else { return true }
        let standing = accessStanding.aged(ms: shared.accessAgeMs)
        return standing.allowsSpending(isRegional: isRegional, isEmpty: access.isEmpty) {
            shared.settings.rules.rejects(
                .staleRevocations,
                "a token has spent money while this node cannot read revocations")
        }
    }

    /// Why a verified token is not accepted now; nil if it is.
    final func rejection(of claims: TokenClaims) -> TokenFailure? {
        if accessStanding == .missing { return .noAccessList }
        if access.isEmpty { return nil }
        return rejection(of: claims.accessKey, issuedMs: claims.issuedMs)
    }

    final func rejection(of user: AccessKey, issuedMs: UnixMs) -> TokenFailure? {
        switch access.verdict(user, issuedMs: issuedMs, nowMs: now.wallMs) {
        case .allowed: nil
        case .revoked: .revoked
        case .banned: .banned
        }
    }

    final func isBanned(_ user: [UInt8]?) -> Bool {
        guard !access.isEmpty, let name = user?.withUnsafeBytes({ UserName($0) }) else {
            return false
        }
        return access.isBanned(AccessKey(name), nowMs: now.wallMs)
    }

    /// Closes the WebSockets that the update shuts out. O(connections).
    package final func apply(_ update: AccessUpdate) {
        access.apply(update)
        if update.changesVerdicts { accessChanges += 1 }
        guard update.changesVerdicts, !access.isEmpty, !isHalted else { return }
        now = shared.settings.clock()
        for case let viewer? in startedRooms?.viewers ?? [] {
            guard let pass = viewer.pass,
                let failure = rejection(of: pass.user, issuedMs: pass.issuedMs)
            else { continue }
            viewer.close(for: failure)
        }
    }

    /// Sends a grab or a reserve again, with the verdict on its user.
    final func decide(_ check: EligibilityCheck, _ ticket: Ticket) {
        let slot = Int(ticket.connection)
        // After a timeout, another request may have taken the place of this one.
        guard slot < table.count, let connection = table[slot],
            connection.generation == ticket.generation,
            ticket.position &- connection.nextOut < connection.outstanding
        else { return }
        let viewer = connection as? ViewerConnection
        // The call may have overtaken the `subscribe` that makes its user eligible.
        if let viewer, let room = RoomID(check.room.utf8),
            rooms.core.isJoining(slot: ticket.connection),
            !rooms.core.isSubscribed(slot: ticket.connection, to: room)
        {
            return viewer.heldChecks.append((check, ticket))
        }
        let (request, payload) = check.decide(
            hasTag: { tag in
                let tags =
                    viewer?.pass?.tags
                    ?? (connection as? HTTPConnection)?.token(at: ticket.position)?.tags
                return tags?.contains(tag) ?? false
            },
            isSubscribed: { name in
                guard viewer != nil, let room = RoomID(name.utf8) else { return false }
                return rooms.core.isSubscribed(slot: ticket.connection, to: room)
            })
        askAgain(request, payload)
    }

    /// Has the store keep a winner's `info`, if the win may be among the rain's largest.
    final func nameWinner(
        _ reply: Reply, _ body: Value?, of rain: PoolKey,
        winner: () -> (user: [UInt8], info: [UInt8])?
    ) {
        let reply = PrizeReply(body, reply.ticket)?.reply ?? reply
        guard reply.shape == .grab, reply.outcome == .granted || reply.mayBeNews,
            shared.settings.archive != nil,
            largestWins.admit(reply.fen, id: UInt64(truncatingIfNeeded: reply.packet), of: rain),
            let (user, info) = winner(), !info.isEmpty
        else { return }
        let given = [
            "pool": Array(String(rain.rawValue).utf8), "user": user,
            "fen": Array(String(reply.fen).utf8), "info": info,
        ]
        run(WinnerCommand.name.declared, given) { _ in }
    }
}

/// What a WebSocket keeps of its token, to be judged again later.
struct ViewerPass {
    let user: AccessKey
    let issuedMs: UnixMs
    let tags: [String]
    let hasInfo: Bool
}

extension ViewerConnection {
    /// Decides on the calls that have waited for a `subscribe`, unless one is still pending.
    func decideHeldChecks() {
        let held = heldChecks
        heldChecks = []
        for (check, ticket) in held { loop.decide(check, ticket) }
    }

    func close(for failure: TokenFailure) {
        let code: CloseCode =
            switch failure {
            case .noKeys, .throttled, .noAccessList: .tooManyRequests
            // SDKs then ask the app for a new token.
            case .revoked: .tokenExpired
            case .banned: .disconnected
            default: .badToken
            }
        close(
            code.rawValue, reason: (code == .badToken ? code.reason + ": " : "") + failure.rawValue)
    }
}
