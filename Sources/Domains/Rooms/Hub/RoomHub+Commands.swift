import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON
import RoomTypes
import ViewerProtocol
import WordFilter

/// The commands of the client protocol, from a frame to a reply or a call.
extension RoomHub {
    /// Runs the commands of one message in order. Most of those behind an unfinished one wait.
    mutating func receive(
        _ frame: UnsafeRawBufferPointer, _ slot: Int, shed: RoomCore.Shedding,
        _ context: inout RoomContext
    ) {
        var reader = CommandReader(frame, format: self[slot].format)
        do {
            while self[slot].wait == nil {
                guard let command = try reader.next() else { return }
                run(command, slot, shed: shed, &context)
                guard isOpen(slot) else { return }
            }
        } catch {
            return close(slot, .badRequest, &context)
        }
        let end = passSubscribe(frame, &reader, slot, &context)
        let rest = frame[end...]
        guard isOpen(slot), !rest.isEmpty else { return }
        guard self[slot].backlog.count + rest.count <= RoomLimits.backlogBytes else {
            return close(slot, .tooManyRequests, &context)
        }
        self[slot].backlog.append(contentsOf: rest)
    }

    /// While a `subscribe` waits for the room's home, runs grabs, reservations and cancellations, and
    /// adds the other commands to the backlog. The shell holds back a call whose pool turns out to
    /// require a room.
    ///
    /// - Returns: where the rest of the frame begins, which must wait as a whole.
    private mutating func passSubscribe(
        _ frame: UnsafeRawBufferPointer, _ reader: inout CommandReader, _ slot: Int,
        _ context: inout RoomContext
    ) -> Int {
        while true {
            let start = reader.offset
            guard isJoining(slot), self[slot].mayPassBacklog else { return start }
            let next: ClientCommand?
            do {
                next = try reader.next()
            } catch {
                // A malformed command closes the connection in its turn.
                self[slot].mayPassBacklog = false
                return start
            }
            guard let command = next else { return frame.count }
            switch method(of: command)?.method {
            case .rainGrab?, .stockReserve?, .orderCancel?:
                run(command, slot, shed: { _ in nil }, &context)
            default:
                // These two change what the viewer may win.
                guard command.kind != .refresh, command.kind != .unsubscribe,
                    self[slot].backlog.count + reader.offset - start <= RoomLimits.passedBytes
                else {
                    self[slot].mayPassBacklog = false
                    return start
                }
                self[slot].backlog.append(contentsOf: frame[start..<reader.offset])
            }
        }
    }

    /// True while a `subscribe` of the viewer waits for the room's home.
    func isJoining(_ slot: Int) -> Bool {
        guard isOpen(slot), case .join = self[slot].wait else { return false }
        return true
    }

    /// Runs the commands that have waited.
    mutating func resume(_ slot: Int, _ context: inout RoomContext) {
        guard isOpen(slot), self[slot].wait == nil, !self[slot].backlog.isEmpty else { return }
        let backlog = self[slot].backlog
        (self[slot].backlog, self[slot].mayPassBacklog) = ([], true)
        backlog.withUnsafeBytes { receive($0, slot, shed: { _ in nil }, &context) }
    }

    private mutating func run(
        _ command: ClientCommand, _ slot: Int, shed: RoomCore.Shedding, _ context: inout RoomContext
    ) {
        guard command.id != 0 else {
            // Without an id there is no reply: it is a pong, or a `send`, which has no use here.
            if command.kind == .none { return pong(slot, &context) }
            if command.kind != .send { close(slot, .badRequest, &context) }
            return
        }
        switch (self[slot].phase, command.kind) {
        case (.new, .connect), (.rejected, .connect): connect(command, slot, &context)
        case (.rejected, _): break
        case (.new, _), (.connected, .connect): close(slot, .badRequest, &context)
        case (.connected, _):
            do {
                try serve(command, slot, shed: shed, &context)
            } catch {
                self[slot].fail(command.id, error, &context)
            }
        }
    }

    private mutating func serve(
        _ command: ClientCommand, _ slot: Int, shed: RoomCore.Shedding, _ context: inout RoomContext
    ) throws(ReplyError) {
        let entry = method(of: command)
        let importance = importance(of: command, entry, slot)
        if importance != .critical, command.kind.mayBeShed, let text = shed(importance) {
            // After a 503, released clients hold back their grabs too. A like must not cause that.
            throw command.kind == .rpc
                ? .http(importance == .low ? 429 : 503, text) : .tooFast(text)
        }
        switch command.kind {
        case .rpc: try rpc(command, entry, slot, &context)
        case .publish: try publish(command, slot, &context)
        case .unsubscribe:
            if let id = RoomID(channel: command.channel), let room = subscription(id, of: slot) {
                leave(room, slot, &context)
            }
            self[slot].write(&context) { $0.done(id: command.id, .unsubscribe) }
        case .subscribe, .presence, .presenceStats, .history, .refresh:
            if let text = throttle(slot, command.kind == .refresh ? .refresh : .other, context) {
                throw .tooFast(text)
            }
            if command.kind == .refresh { return verify(command, slot, &context) }
            guard let room = RoomID(channel: command.channel) else {
                throw command.channel.equals("inbox") && command.kind == .subscribe
                    && self[slot].identity != nil ? .alreadySubscribed : .unknownChannel
            }
            guard self[slot].identity?.mayEnter(room) ?? true else {
                throw .notAllowed("the token's rooms claim does not list \(room.name)")
            }
            if command.kind == .subscribe { return try subscribe(command, room, slot, &context) }
            try query(command, room, slot, &context)
        case .ping: self[slot].write(&context) { $0.done(id: command.id, .ping) }
        case .none, .send, .connect: throw .unknownCommand
        }
    }

    /// Each kind of call has a rate of its own, so that likes cannot use up that of grabs.
    enum CallKind: UInt64 { case other, like, refresh }

    /// Counts a call against the user's rate on this event loop.
    ///
    /// - Returns: the error text if the call is one too many.
    mutating func throttle(_ slot: Int, _ kind: CallKind, _ context: borrowing RoomContext)
        -> String?
    {
        let key = self[slot].identity?.user.key ?? self[slot].ref.serial
        let waitMs = callRates.take(key &+ kind.rawValue, nowMs: context.nowMs)
        return waitMs == 0 ? nil : "too many calls; wait \(waitMs) ms"
    }

    private mutating func subscribe(
        _ command: ClientCommand, _ room: RoomID, _ slot: Int, _ context: inout RoomContext
    ) throws(ReplyError) {
        guard subscription(room, of: slot) == nil else { throw .alreadySubscribed }
        let limit = context.settings.roomsPerConnection
        guard self[slot].subscriptions.count < limit else {
            throw .overLimit("a connection may be in \(limit) rooms; leave one first")
        }
        if let rejection = context.regions.rejection(of: room.region) {
            throw rejection.code == .tryAgain
                ? .unavailable(rejection.text) : .badRequest(rejection.text)
        }
        let (ref, identity) = (self[slot].ref, self[slot].identity)
        let caller = calls.add(
            .viewer(
                ref, commandID: command.id,
                .subscribe(
                    room, recoverFrom: command.position, mustRecover: command.rejectsUnrecovered),
                sinceNs: context.nowNs),
            timeoutMs: RoomTimes.callMs, context)
        self[slot].wait = .join(room)
        let joiner = Joiner(
            viewer: ref, user: identity?.user, info: identity?.info ?? [], callID: caller.id,
            recoverFrom: command.position)
        context.send(.join(room, joiner), to: context.roster(of: room))
    }

    private mutating func query(
        _ command: ClientCommand, _ room: RoomID, _ slot: Int, _ context: inout RoomContext
    ) throws(ReplyError) {
        var request = RoomCall.info(room)
        if command.kind == .presence {
            guard let identity = self[slot].identity else {
                throw .notAllowed("guests cannot list members; connect with a token")
            }
            request = Self.listing(.presence, of: room, for: identity.participant(in: room))
        } else if command.kind == .history {
            request = .history(
                room, since: command.position, limit: command.limit, isReversed: command.isReversed)
            if let user = self[slot].identity?.user { request = .asViewer(user, request) }
        }
        call(
            request, .viewer(self[slot].ref, commandID: command.id, .query, sinceNs: context.nowNs),
            &context)
    }

    /// The call for a room's members. Only the room's home knows who its host is.
    static func listing(_ task: RosterTask, of room: RoomID, for viewer: Participant) -> RoomCall {
        viewer.isModerator
            ? .asViewer(viewer.user, .visit(room, task)) : .query(room, .roster(viewer.user, task))
    }

    private mutating func publish(
        _ command: ClientCommand, _ slot: Int, _ context: inout RoomContext
    ) throws(ReplyError) {
        guard let identity = self[slot].identity else {
            throw .notAllowed("guests cannot chat; connect with a token")
        }
        guard let room = RoomID(channel: command.channel), let place = subscription(room, of: slot)
        else { throw .notAllowed("subscribe to the room before you publish to it") }
        let data = JSONSlice(validating: command.data)
        guard let text = Self.chatText(data).flatMap(ChatText.cleaned) else {
            throw .badRequest(Self.textRule)
        }
        guard let extra = Self.extra(data?["extra"]) else { throw .badRequest(Self.extraRule) }
        let request = MethodArguments.chatKey(data)
        let rate = identity.user.key &+ UInt64(place)
        let waitMs = chatRates.take(rate, nowMs: context.nowMs)
        guard waitMs == 0 else { throw .tooFast("too many chat messages; wait \(waitMs) ms") }
        if let text = chatLimit?.take(CrowdLimit.target(room, for: identity), &context) {
            throw .tooFast(text)
        }
        let ref = self[slot].ref
        call(
            .chat(
                room, ref, identity.participant(in: room), text: try Self.filtered(text, &context),
                details: try details(of: slot, extra: extra, &context), request: request),
            .viewer(
                ref, commandID: command.id, .publish(rate: request == 0 ? nil : rate),
                sinceNs: context.nowNs), &context)
    }

    static let textRule =
        "data must be a JSON object whose text has 1 to \(RoomLimits.chatCharacters) characters, "
        + "and is not blank"
    static let extraRule = "extra must be at most \(RoomLimits.extraBytes) bytes of JSON"

    /// The field `text`, if it has the right length in Unicode scalars.
    static func chatText(_ data: JSONSlice?) -> [UInt8]? {
        guard let text = data?["text"]?.text?.bytes else { return nil }
        let characters = text.count { $0 & 0xc0 != 0x80 }
        return (1...RoomLimits.chatCharacters).contains(characters) ? text : nil
    }

    /// Nil if it is too long.
    static func extra(_ value: JSONSlice?) -> [UInt8]? {
        let json = value?.compacted() ?? []
        return json.count <= RoomLimits.extraBytes ? json : nil
    }

    func details(of slot: Int, extra: [UInt8], _ context: inout RoomContext) throws(ReplyError)
        -> MessageDetails
    {
        MessageDetails(
            info: self[slot].identity?.info ?? [],
            extra: try Self.filtered(extra, isJSON: true, &context))
    }

    static func filtered(
        _ text: [UInt8], isJSON: Bool = false, _ context: inout RoomContext
    ) throws(ReplyError) -> [UInt8] {
        guard let filter = context.settings.bannedWords,
            let masked = isJSON ? filter.masking(json: text) : filter.masking(text)
        else { return text }
        context.counters.bannedMessages += 1
        guard context.settings.bannedWordAction == .mask else { throw .bannedWord }
        return masked
    }
}

extension ClientCommand {
    /// An empty epoch reads as 0, and one that no home can have drawn as 2: drawn epochs are odd.
    fileprivate var position: StreamPosition? {
        guard hasPosition else { return nil }
        let number = epoch.withBytes { UInt64(String(decoding: $0, as: UTF8.self), radix: 16) }
        return StreamPosition(epoch: epoch.isEmpty ? 0 : number ?? 2, offset: offset)
    }
}
