import EdgeTypes
import JSON
import RoomTypes
import ViewerProtocol

/// `connect` and `refresh`: who a viewer is.
extension RoomHub {
    mutating func connect(_ command: ClientCommand, _ slot: Int, _ context: inout RoomContext) {
        self[slot].repeatsOffsets = JSONSlice(validating: command.data)?["offsets"]?.boolean == true
        if !command.token.isEmpty { return verify(command, slot, &context) }
        if self[slot].mayNameUser, let named = JSONSlice(validating: command.data)?["user"] {
            guard let id = named.idBytes, let user = RoomUser(id),
                id.withUnsafeBytes({ UserName.paddingProblem($0) }) == nil
            else {
                return close(slot, .badToken, &context)
            }
            return signIn(ViewerIdentity(user: user), command.id, slot, &context)
        }
        guard context.settings.admitsGuests else { return close(slot, .badToken, &context) }
        welcome(command.id, slot, &context)
    }

    /// Asks the shell to check the token of a `connect` or a `refresh`.
    mutating func verify(_ command: ClientCommand, _ slot: Int, _ context: inout RoomContext) {
        self[slot].wait = .token(commandID: command.id)
        context.effects.outputs.append(
            .verify(slot: UInt32(slot), token: command.token.bytes ?? []))
    }

    mutating func verified(_ slot: Int, _ verdict: TokenVerdict, _ context: inout RoomContext) {
        guard isOpen(slot), case .token(let id) = self[slot].wait else { return }
        self[slot].wait = nil
        var verdict = verdict
        if case .valid(var identity) = verdict,
            let masked = context.settings.bannedWords?.masking(json: identity.info)
        {
            identity.info = masked
            verdict = .valid(identity)
        }
        switch (verdict, self[slot].phase == .connected) {
        case (.invalid, _): return close(slot, .badToken, &context)
        case (.expired, true): return close(slot, .tokenExpired, &context)
        case (.expired, false): reject(id, .tokenExpired, slot, &context)
        case (.valid(let identity), false): signIn(identity, id, slot, &context)
        case (.valid(let identity), true):
            guard identity.user == self[slot].identity?.user else {
                return close(slot, .badToken, &context)
            }
            refresh(identity, id, slot, &context)
        }
        resume(slot, &context)
    }

    /// The connect reply waits for the user's directory, so that a message that is sent right after
    /// it finds the user, and so that the limit of connections holds for the whole cluster.
    ///
    /// A user with a wallet region does not wait, because the directory may be in another region.
    private mutating func signIn(
        _ identity: ViewerIdentity, _ id: UInt32, _ slot: Int, _ context: inout RoomContext
    ) {
        self[slot].identity = identity
        if identity.walletRegion == nil {
            self[slot].wait = .admission
        } else {
            welcome(id, slot, &context)
        }
        let ref = self[slot].ref
        let caller = calls.add(
            .viewer(ref, commandID: id, .connect, sinceNs: context.nowNs),
            timeoutMs: RoomTimes.admissionMs, context)
        context.send(
            .connected(identity.user, ref, caller), to: context.connections(of: identity.user))
    }

    mutating func signOut(_ slot: Int, _ context: inout RoomContext) {
        guard let user = self[slot].identity.take()?.user else { return }
        context.send(.disconnected(user, self[slot].ref), to: context.connections(of: user))
    }

    mutating func reject(
        _ id: UInt32, _ error: ReplyError, _ slot: Int, _ context: inout RoomContext
    ) {
        self[slot].phase = .rejected
        self[slot].fail(id, error, &context)
    }

    mutating func welcome(_ id: UInt32, _ slot: Int, _ context: inout RoomContext) {
        let (place, wallMs, pingMs) = (
            context.place, context.wallMs, context.settings.pingIntervalMs
        )
        let (identity, client) = (self[slot].identity, self[slot].ref.clientID)
        self[slot].phase = .connected
        self[slot].heartbeatMs = context.nowMs + pingMs
        self[slot].write(&context) {
            $0.connected(
                id: id, client: client, version: place.version, node: place.nodeName,
                ttlSeconds: identity?.ttlSeconds(nowMs: wallMs),
                pingSeconds: UInt32(clamping: (pingMs + 999) / 1_000),
                channels: identity == nil ? [] : ["inbox"], timeMs: wallMs)
        }
        if self[slot].hasMissedInbox { reportInboxGap(slot, &context) }
    }

    /// The new token's claims replace the old ones, so it can also take rooms away.
    private mutating func refresh(
        _ identity: ViewerIdentity, _ id: UInt32, _ slot: Int, _ context: inout RoomContext
    ) {
        self[slot].identity = identity
        let (client, version) = (self[slot].ref.clientID, context.place.version)
        let ttlSeconds = identity.ttlSeconds(nowMs: context.wallMs)
        self[slot].write(&context) {
            $0.refreshed(id: id, client: client, version: version, ttlSeconds: ttlSeconds)
        }
        for room in self[slot].subscriptions.map({ Int($0.room) })
        where !identity.mayEnter(rooms.key(at: room)) {
            evict(room, slot, .kicked, &context)
        }
    }
}
