import Admission
import Authentication
import Coordinator
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import EventRuntime
import Locks
import NIOCore
import Pools
import Rooms

/// A RESP client. One handler is its whole pipeline (behind TLS, where there is TLS).
final class RESPConnection: ClientConnection, ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let decoder: RESPDecoder
    /// What was read of a command whose rest has not come, or that has to wait.
    private var pending = ByteBuffer()
    var order = CommandOrder()
    var transaction = RESPTransaction()
    var subjects = RequestSubjects()
    /// True if a plain grab needs no check: one flag, so that the hot path has one branch.
    private(set) var takesPlainGrabs = false
    /// The client has shut down its output. The commands that it sent before still run.
    private var hasInputEnded = false
    var isRESP3 = false
    var role: RESPRole { didSet { updateFastPath() } }
    /// The consumer groups that the user is limited to.
    var groups: GroupPatterns?
    /// The password that it signed in with, and the generation of the accounts that last had it.
    var login: (password: [UInt8], generation: UInt32)?
    var userName: Text64 { didSet { actor = userName.bytes } }
    /// `userName`, kept as bytes so that a transfer need not convert it.
    private(set) lazy var actor = userName.bytes
    /// The requests that may still wait for a lock, oldest first.
    var lockWaits: [(position: UInt32, wait: LockWait)] = []
    var eventReads: [(position: UInt32, wait: EventWait)] = []
    var clientName = Text64()
    var library = (name: "", version: "")
    let openedMs: Int64
    private let isRated: Bool
    private let isUserRated: Bool

    init(loop: ServerLoop) {
        decoder = RESPDecoder(limits: loop.limits.resp)
        let open = loop.shared.settings.respUsers.isEmpty
        role = open ? .operator : .anyone
        userName = open ? "default" : Text64()
        openedMs = loop.nowMs
        isRated = !loop.limits.respRate.isOff
        isUserRated = !loop.limits.respUserRate.isOff
        super.init(loop: loop, rate: loop.limits.respRate)
        updateFastPath()
    }

    func updateFastPath() {
        takesPlainGrabs =
            role.includes(.app) && !isRated && !isUserRated && order.running == .take
            && !transaction.isOpen && turn?.shedCause == nil
    }

    override func lane(for input: ByteBuffer?) -> Lane {
        pending.readableBytes > 0 || transaction.state == .running ? .backEndPipelines : .backEnds
    }

    override func turnChanged() { updateFastPath() }

    // MARK: channel events

    func channelActive(context: ChannelHandlerContext) {
        guard let place = loop.shared.enter(orSpare: .spareForBackEnd) else {
            let refusal = ByteBuffer(string: "-ERR max number of clients reached\r\n")
            context.writeAndFlush(NIOAny(refusal), promise: nil)
            context.close(promise: nil)
            return
        }
        opened(context, in: place)
        if loop.shared.isClosingNow { closeNow() }
    }

    func channelInactive(context: ChannelHandlerContext) {
        abandonLockWaits()
        abandonEventReads()
        closed()
        pending = ByteBuffer()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        writabilityChanged(context)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .inputClosed? = event as? ChannelEvent {
            hasInputEnded = true
            finishAfterInput()
        }
        context.fireUserInboundEventTriggered(event)
    }

    private func finishAfterInput() {
        if hasInputEnded {
            abandonLockWaits()
            abandonEventReads()
        }
        if hasInputEnded, pauses.isDisjoint(with: .decoding) { finish() }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isFinishing, self.context != nil else { return }
        var buffer = unwrapInboundIn(data)
        guard pending.readableBytes == 0 else {
            pending.writeBuffer(&buffer)
            if pauses.isDisjoint(with: .decoding) { decodeMore() }
            return
        }
        let used = pauses.isDisjoint(with: .decoding) ? decode(buffer) : 0
        guard used < buffer.readableBytes, !isFinishing else { return }
        buffer.moveReaderIndex(forwardBy: used)
        // A copy, so that the socket's buffer can be used again.
        pending = loop.output.takeBuffer()
        pending.writeBuffer(&buffer)
        noteRest()
    }

    override func decodeMore() {
        defer { finishAfterInput() }
        guard runTransaction(), pending.readableBytes > 0 else { return }
        let used = decode(pending)
        pending.moveReaderIndex(forwardBy: used)
        guard !isFinishing, pending.readableBytes > 0 else {
            let buffer = pending
            pending = ByteBuffer()
            partialSinceMs = 0
            loop.output.giveBack(buffer)
            return
        }
        pending.discardReadBytes()
        noteRest()
    }

    /// What is left is either the beginning of a command, or waits behind a pause.
    private func noteRest() {
        guard pauses.isDisjoint(with: .decoding) else {
            partialSinceMs = 0
            return
        }
        if partialSinceMs == 0 { partialSinceMs = max(1, loop.nowMs) }
        if pending.readableBytes > loop.limits.respRequestBytes {
            refuseProtocol("too big request")
        }
    }

    // MARK: decoding

    /// Decodes every complete command into the loop's batch.
    ///
    /// - Returns: the bytes used.
    func decode(_ buffer: ByteBuffer) -> Int {
        let bytes = buffer.readableBytesSpan
        let depth = UInt32(loop.limits.pipelineDepth)
        var at = 0
        defer {
            if at > 0 { (lastRequestMs, partialSinceMs) = (loop.nowMs, 0) }
        }
        while at < bytes.byteCount {
            let inline: Bool
            let end: Int
            switch decoder.decode(bytes, from: at, into: &loop.arguments) {
            case .command(let next, let isInline):
                end = next
                inline = isInline
            case .incomplete:
                return at
            case .malformed(let error):
                refuseProtocol(error.text)
                return bytes.byteCount
            }
            let accepted: Bool
            if inline {
                let words = loop.arguments.inlineBytes
                accepted = command(words.span.bytes)
            } else {
                accepted = command(bytes)
            }
            // A command that has to wait is decoded again later.
            guard accepted else { return at }
            at = end
            if isFinishing { return bytes.byteCount }
            if outstanding >= depth { pause(.depth) }
            if !pauses.isDisjoint(with: .decoding) { return at }
        }
        return at
    }

    private func refuseProtocol(_ text: String) {
        begin(.other)
        answer { RESPEncoder.append(error: "ERR", "Protocol error: \(text)", to: &$0) }
        finish()
    }

    /// Handles one command.
    ///
    /// - Returns: false where it has to wait for the answers of those before it.
    @inline(__always)
    private func command(_ bytes: RawSpan) -> Bool {
        guard loop.arguments.count > 0 else { return true }
        if takesPlainGrabs,
            let grab = RESPRequests.plainGrab(bytes, loop.arguments, ticket: ticket)
        {
            if grab.pool != subjects.rain { noteSubject(bytes, rain: grab.pool) }
            begin(CommandLabel(.rainGrab))
            enqueue(grab)
            return true
        }
        return textGrab(bytes) || otherCommand(bytes)
    }

    /// Takes the plain grab of a text user, or a grab with tags.
    ///
    /// - Returns: false if the command is anything else.
    @inline(never)
    private func textGrab(_ bytes: RawSpan) -> Bool {
        guard takesPlainGrabs,
            RESPRequests.plainTextGrab(bytes, loop.arguments, ticket: ticket, into: &loop.batch)
                || RESPRequests.taggedGrab(bytes, loop.arguments, ticket: ticket, into: &loop.batch)
        else { return false }
        let rain = loop.batch.requests[loop.batch.requests.count - 1].pool
        if rain != subjects.rain { noteSubject(bytes, rain: rain) }
        begin(CommandLabel(.rainGrab))
        sent()
        return true
    }

    @inline(__always)
    private func enqueue(_ request: Request) {
        loop.batch.requests.append(request)
        sent()
    }

    private func enqueue(_ request: Request, _ payload: Payload) {
        loop.batch.append(request, payload: payload)
        sent()
    }

    @inline(__always)
    func sent() {
        nextIn &+= 1
        loop.scheduleTick()
        loop.stepIfFull()
    }

    @inline(never)
    private func otherCommand(_ bytes: RawSpan) -> Bool {
        if transaction.isOpen, queue(bytes) { return true }
        if let command = PoolCommand.named(bytes, loop.arguments) {
            return poolCommand(command, bytes)
        }
        guard let command = RESPCommand.byName[bytes, loop.arguments.range(0)] else {
            return declaredCommand(bytes)
        }
        begin(CommandLabel(local: command))
        let info = command.info
        guard isPermitted(info.role, info.name), !transactionCommand(command) else { return true }
        return admit(info.name, info.role, command.effect, bytes) { bytes in
            guard info.accepts(loop.arguments.count) else { return wrongArity(info.name) }
            local(command, bytes)
        }
    }

    private func poolCommand(_ command: PoolCommand, _ bytes: RawSpan) -> Bool {
        begin(CommandLabel(command))
        let needed = command.role
        if needed == .operator { noteAction(bytes) }
        guard isPermitted(needed, command.spec.name) else { return true }
        let wasFast = takesPlainGrabs
        guard mayStart(command.effect, bytes) else { return false }
        // The first grab of a run is read as the others are.
        if takesPlainGrabs, !wasFast, command == .rainGrab { return self.command(bytes) }
        // These two are the crowd's requests, passed on by a back end. Payments are never shed.
        if command == .rainGrab || command == .stockReserve, let waitMs = shedIfOverdue() {
            refuse(RESPRefusal("TRYAGAIN", TurnQueue.overloadText(waitMs: waitMs)))
            return true
        }
        let parsed = command.parse(bytes, loop.arguments, ticket: ticket, actor: userName)
        if let waitMs = throttle(parsed) {
            loop.telemetry.statistics.throttled &+= 1
            refuse(RESPRefusal("THROTTLED", String(waitMs)))
            return true
        }
        switch parsed {
        case .request(let request) where request.operation == .poolInfo:
            loop.coordinator.look(request) { [loop, ticket] in
                loop.coordinator.reply($0, to: ticket)
            }
            sent()
        case .request(let request): enqueue(request)
        case .payload(let request, let payload)
        where loop.coordinator.holdsForCheck(request, payload):
            let id =
                command == .orderRefund
                ? bytes.extracting(loop.arguments.range(2)).withUnsafeBytes {
                    String(decoding: $0, as: UTF8.self)
                } : nil
            loop.coordinator.run(checking: request, payload, refundID: id) {
                [loop, ticket] answer in
                loop.coordinator.reply(answer, to: ticket)
            }
            sent()
        case .payload(let request, let payload): enqueue(request, payload)
        case .create(let request, let draft): create(request, draft)
        case .refused(let refusal): refuse(refusal, of: command.spec, bytes)
        }
        return true
    }

    /// A command of the `CommandSpec` table, or an unknown one.
    private func declaredCommand(_ bytes: RawSpan) -> Bool {
        let name = NameKey(bytes, loop.arguments.range(0))
        begin(name.flatMap { CommandLabel.declared[$0] } ?? .other)
        if let name, let command = DomainCommands.byName[name] {
            return admit(command.spec.name, command.role, command.effect, bytes) {
                submit(command, $0)
            }
        }
        if let name, let command = RoomCommand.byName[name] {
            let spec = command.declared
            return admit(spec.name, spec.role, spec.effect, bytes) { submit(command, $0) }
        }
        refuseUnknown(bytes)
        return true
    }

    /// Checks the role, the order and the rate of a declared command, and then submits it.
    ///
    /// - Returns: false if it has to wait for the replies to earlier commands.
    @inline(__always)
    private func admit(
        _ name: @autoclosure () -> String, _ role: RESPRole, _ effect: CommandSpec.Effect,
        _ bytes: RawSpan, submit: (RawSpan) -> Void
    ) -> Bool {
        if role == .operator, effect != .read { noteAction(bytes) }
        guard isPermitted(role, name()) else { return true }
        guard mayStart(effect, bytes) else { return false }
        let waitMs = isRated ? bucket.take(loop.limits.respRate, nowMs: loop.nowMs) : 0
        if waitMs > 0 {
            loop.telemetry.statistics.throttled &+= 1
            refuse(RESPRefusal("THROTTLED", String(waitMs)))
        } else {
            submit(bytes)
        }
        return true
    }

    /// Sends the error if it is not.
    private func isPermitted(_ needed: RESPRole, _ name: @autoclosure () -> String) -> Bool {
        if role.includes(needed) { return true }
        refuse(
            role == .anyone
                ? RESPRefusal("NOAUTH", "Authentication required.")
                : RESPRefusal(
                    "NOPERM",
                    "this user has no permissions to run the '\(name())' command; "
                        + "it needs the role \(needed), and '\(userName)' has \(role)"))
        return false
    }

    private func throttle(_ parsed: RESPRequest) -> Int64? {
        if isRated {
            let waitMs = bucket.take(loop.limits.respRate, nowMs: loop.nowMs)
            if waitMs > 0 { return waitMs }
        }
        guard isUserRated else { return nil }
        let (operation, user): (Operation, UserID)
        switch parsed {
        case .request(let request): (operation, user) = (request.operation, request.user)
        case .payload(let request, .user(let text, _)):
            (operation, user) = (request.operation, text.rateKey)
        case .payload(let request, .options(_, let text, _)):
            (operation, user) = (request.operation, text?.rateKey ?? request.user)
        case .payload, .create, .refused: return nil
        }
        guard operation.takesUnits else { return nil }
        let waitMs = loop.access.respUsers.take(user, nowMs: loop.nowMs)
        return waitMs > 0 ? waitMs : nil
    }

    private func create(_ request: Request, _ draft: PoolDraft) {
        switch PoolSeed.definition(of: draft, settings: loop.shared.settings) {
        case .success(let definition):
            enqueue(request, .definition(definition, actor: userName))
        case .failure(let refusal): refuse(RESPRefusal("BADARG", refusal.text))
        }
    }

    func refuse(_ refusal: RESPRefusal) {
        noteRejection(refusal.code)
        answer { RESPEncoder.append(error: refusal.code, refusal.text, to: &$0) }
    }

    private func refuseUnknown(_ bytes: RawSpan) {
        // A browser was sent here by some page, and its form may hold commands: as Redis does.
        if ["post", "host:"].contains(word(bytes, 0).lowercased()) {
            return finish()
        }
        guard role.includes(.signedIn) else {
            return refuse(RESPRefusal("NOAUTH", "Authentication required."))
        }
        var text = "unknown command '\(word(bytes, 0))', with args beginning with: "
        for index in 1..<max(1, min(loop.arguments.count, 8)) {
            text += "'\(word(bytes, index))' "
        }
        refuse(RESPRefusal("ERR", text))
    }

    /// An argument as text, cut after 128 bytes.
    func word(_ bytes: RawSpan, _ index: Int) -> String {
        let range = loop.arguments.range(index).prefix(128)
        return bytes.extracting(range).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
    }

    // MARK: answers

    override func encode(_ reply: Reply, body: Value?, to sink: inout ByteSink) {
        if reply.shape == .error { return encodeError(reply, body: body, to: &sink) }
        RESPEncoder.append(reply, body: body, resp3: isRESP3, to: &sink)
    }

    override var protocolBytes: Int { pending.readableBytes + transaction.queuedBytes }

    override func finishAnswers(nowMs: Int64) {
        // The reply to EXEC must be complete.
        if transaction.state != .running { finish() }
    }

    override func sweepProtocol(nowMs: Int64) {
        reviewLogin()
        if partialSinceMs != 0, nowMs - partialSinceMs >= loop.limits.stallMs {
            return cutOff()
        }
        let idleMs = loop.limits.respIdleMs
        guard idleMs > 0, outstanding == 0, !hasWaitingInput else { return }
        if nowMs - lastRequestMs >= idleMs { cutOff() }
    }
}
