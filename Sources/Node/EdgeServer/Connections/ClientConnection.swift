import Admission
import EdgeMachine
import EdgeMemory
import EdgeTypes
import NIOCore

/// One client's connection: the order of its answers, and its output.
///
/// Requests are numbered in the order of their arrival. Answers leave in that order whatever the
/// order they come in: the next one due goes straight to the output, others wait in a ring.
/// Output that has to wait for the journal is marked with the position it waits for. If its commit
/// fails or takes too long, it is replaced with errors.
class ClientConnection {
    /// A cycle until the connection closes: a weak or unowned reference costs at every use.
    final let loop: ServerLoop
    final var slot: UInt32 = 0
    final var generation: UInt16 = 0
    final let id: UInt64
    final var context: ChannelHandlerContext?
    final var gate: InputGate?
    /// Nil without TLS, and once its handshake is complete.
    final var handshake: HandshakeGate?
    /// The socket, if the loop's `WriteBatch` may write to it while `context` is set; otherwise -1.
    final var descriptor: Int32 = -1

    /// The number of the next request, and of the next answer.
    final var nextIn: UInt32 = 0
    final var nextOut: UInt32 = 0
    /// Answers that came before their turn, by number modulo the ring's size (a power of two).
    private final var ring: [Parked] = []
    private final var parked = 0
    /// The number of the first answer that may not leave yet.
    final private(set) var released: UInt32 = 0
    final var times = RequestTimes()
    private final var deadlines = RequestDeadlines()
    /// In the order of their positions. Empty for most connections.
    final var watched: [WatchedRequest] = []

    private final var out = ByteBuffer()
    /// Bytes at the front of `out` that may leave.
    private final var releasable = 0
    private final var marks: [Mark] = []
    private final var isDirty = false
    private final var isWaiting = false
    final var isWritable = true
    /// The size of a write that the socket has not taken completely; 0 if there is none.
    private final var stuckBytes = 0
    private final var blockedSinceMs: Int64 = 0
    /// The output exceeded its limit, and the next flush closes the connection.
    private final var hasOverflowed = false

    final var pauses: Pauses = []
    private final var isReadingSocket = true
    private final var isResumable = false
    /// Its lane while it is in the loop's `TurnQueue`.
    final var queuedLane: Lane?
    /// Tells its latest turn from one that it has left behind in a lower lane.
    final var turnNumber: UInt16 = 0
    final var place = ConnectionPlace.regular
    /// The turn in which the input that is being decoded was admitted; nil if it did not wait.
    final var turn: Turn? { didSet { turnChanged() } }
    /// Nothing more is decoded; it closes after the last answer.
    final var isFinishing = false
    private final var lingerUntilMs: Int64 = 0
    final var lastRequestMs: Int64
    /// When the first byte of a request came whose end has not; 0: none has begun.
    final var partialSinceMs: Int64 = 0
    /// Input that the gate has passed on, until the protocol resets it at the end of a request.
    final var unparsedBytes = 0
    final var bucket: TokenBucket

    /// Consecutive replies in `out`. Unless `needs` is `.now`, they all come from a core and wait
    /// for that commit, so they can be replaced without touching any other reply.
    private struct Mark {
        var end: Int
        /// The number of the first answer after `end`.
        var next: UInt32
        var needs: Release
    }

    private enum Parked {
        case nothing
        case reply(Reply, Value?, needs: Release)
        case bytes([UInt8])
    }

    /// Why nothing is read from the socket.
    struct Pauses: OptionSet {
        let rawValue: UInt8
        /// As many requests wait as may.
        static let depth = Pauses(rawValue: 1)
        /// A command that must be alone waits for those before it.
        static let barrier = Pauses(rawValue: 2)
        /// The client does not read its answers.
        static let output = Pauses(rawValue: 4)
        /// The journal has too much to write.
        static let backlog = Pauses(rawValue: 8)
        /// Input waits for the connection's turn. Reading stops only once enough of it does.
        static let turn = Pauses(rawValue: 64)
        /// The client has sent too many wrong passwords. Replies wait too.
        static let penalty = Pauses(rawValue: 128)
        static let decoding: Pauses = [.depth, .barrier, .output, .penalty]
    }

    init(loop: ServerLoop, rate: RateLimit) {
        self.loop = loop
        id = loop.shared.makeConnectionID()
        lastRequestMs = loop.nowMs
        bucket = TokenBucket(rate, nowMs: loop.nowMs)
    }

    @inline(__always) final var outstanding: UInt32 { nextIn &- nextOut }

    /// True while output waits for the journal or for a full socket.
    final var hasUnsentOutput: Bool { !marks.isEmpty || isBlocked }

    @inline(__always) final var isBlocked: Bool { !isWritable || stuckBytes > 0 }

    /// What the node holds because the client sends too much, or reads too little. Replies that
    /// wait for the journal are not the client's fault, and do not count.
    final var bufferedBytes: Int {
        let unsent = max(stuckBytes, isWritable ? 0 : unwritableBytes)
        let held = (gate?.heldBytes ?? 0) + (handshake?.heldBytes ?? 0)
        return held + releasable + unsent + protocolBytes
    }

    @inline(__always) final var ticket: Ticket {
        Ticket(core: loop.index, generation: generation, connection: slot, position: nextIn)
    }

    // MARK: what each protocol does

    /// Writes an answer, whose turn it is.
    func encode(_ reply: Reply, body: Value?, to sink: inout ByteSink) {
        preconditionFailure("no protocol")
    }

    /// Writes an error in place of a reply that `encode` has written, and that has not left.
    func encodeAgain(_ reply: Reply, body: Value?, to sink: inout ByteSink) {
        encode(reply, body: body, to: &sink)
    }

    /// Takes input from the gate, whose `context` leads to this connection's decoder.
    func receive(_ input: ByteBuffer, through context: ChannelHandlerContext) {
        context.fireChannelRead(NIOAny(input))
    }

    /// The lane in which this input waits, if it has to.
    func lane(for input: ByteBuffer?) -> Lane { .phones }

    /// The same for a connection that waits already, once the gate holds this input too.
    func lane(afterAdding input: ByteBuffer) -> Lane { lane(for: gate?.held) }

    func turnChanged() {}

    /// True for a WebSocket that has not signed in yet. Nothing is done for it once it has hung up.
    var isJoiningViewer: Bool { false }

    /// Decodes what has been read and not decoded. Nothing pauses decoding when it is called.
    func decodeMore() {}

    /// What the protocol holds of requests that it cannot serve yet.
    var protocolBytes: Int { 0 }

    /// What NIO holds for this connection alone while its channel is not writable.
    var unwritableBytes: Int { ClientListeners.highWaterBytes }

    /// The node ends: finishes where it is idle. Asked again and again.
    func finishAnswers(nowMs: Int64) {}

    func sweepProtocol(nowMs: Int64) {}

    // MARK: answers

    /// Hands over the answer to one of this connection's requests.
    @inline(__always)
    final func deliver(_ reply: Reply, body: Value?, needs: Release) {
        if !watched.isEmpty { noteResult(of: reply) }
        let offset = reply.ticket.position &- nextOut
        if offset == 0 {
            loop.openRun(self, needs: needs)
            encode(reply, body: body, to: &loop.sink)
            answered()
            if parked > 0 { unpark() }
        } else if offset < outstanding {
            park(.reply(reply, body, needs: needs), at: reply.ticket.position)
        }
    }

    @inline(__always)
    private final func answered() {
        nextOut &+= 1
        if !pauses.isEmpty { mayResume() }
    }

    /// Answers the request that was just read without asking the core.
    final func answer(_ write: (inout ByteSink) -> Void) {
        let position = nextIn
        nextIn &+= 1
        if position == nextOut {
            loop.openRun(self, needs: .now)
            write(&loop.sink)
            answered()
            loop.scheduleTick()
            // Short commands can have long replies, which must be able to pause the decoder.
            if loop.sink.count > loop.limits.writeBytes { loop.closeRun() }
        } else {
            var bytes = ByteSink(capacity: 256)
            write(&bytes)
            park(.bytes(Array(bytes.bytes)), at: position)
        }
    }

    private final func park(_ answer: Parked, at position: UInt32) {
        let offset = Int(position &- nextOut)
        if offset >= ring.count { growRing(to: offset + 1) }
        let index = Int(position) & (ring.count - 1)
        guard case .nothing = ring[index] else { preconditionFailure("answered twice") }
        ring[index] = answer
        parked += 1
    }

    private final func growRing(to count: Int) {
        var size = 16
        while size < count { size *= 2 }
        var larger = [Parked](repeating: .nothing, count: size)
        for offset in 0..<ring.count {
            let position = Int(nextOut &+ UInt32(offset))
            larger[position & (size - 1)] = ring[position & (ring.count - 1)]
        }
        ring = larger
    }

    private final func unpark() {
        while parked > 0 {
            let index = Int(nextOut) & (ring.count - 1)
            switch ring[index] {
            case .nothing: return
            case .reply(let reply, let body, let needs):
                loop.openRun(self, needs: needs)
                encode(reply, body: body, to: &loop.sink)
            case .bytes(let bytes):
                loop.openRun(self, needs: .now)
                bytes.withUnsafeBytes { loop.sink.append($0) }
            }
            ring[index] = .nothing
            parked -= 1
            answered()
        }
        if ring.count > 64 { ring = [] }
    }

    // MARK: output

    /// Appends a run of answers to the output.
    ///
    /// - Parameter needs: what they wait for.
    final func accept(_ bytes: UnsafeRawBufferPointer, needs: Release) {
        guard context != nil, !bytes.isEmpty, !hasOverflowed else { return }
        if out.capacity == 0 { out = loop.output.takeBuffer() }
        out.writeBytes(bytes)
        let isFree = needs.position == 0 || loop.mayLeave(needs)
        if let last = marks.last {
            let isCovered =
                isFree
                ? last.needs.position == 0
                : needs.stream == last.needs.stream && needs.position <= last.needs.position
            if isCovered {
                marks[marks.count - 1] = Mark(
                    end: out.readableBytes, next: nextOut, needs: last.needs)
            } else {
                marks.append(
                    Mark(end: out.readableBytes, next: nextOut, needs: isFree ? .now : needs))
            }
        } else if isFree {
            (releasable, released) = (out.readableBytes, nextOut)
        } else {
            marks.append(Mark(end: out.readableBytes, next: nextOut, needs: needs))
        }
        // Not closed here: its decoder may be running.
        if out.readableBytes > loop.limits.outputBytes { hasOverflowed = true }
        if out.readableBytes > loop.limits.outputLowWaterBytes
            || releasable > loop.limits.writeBytes
        {
            pause(.output)
        }
        scheduleFlush()
    }

    @inline(__always)
    final func scheduleFlush() {
        if isDirty { return }
        isDirty = true
        loop.output.dirty.append(self)
        loop.scheduleTick()
    }

    /// Writes what may leave, with one call.
    final func flush() {
        isDirty = false
        guard context != nil else { return }
        if hasOverflowed { return cutOff() }
        if !marks.isEmpty, !isWaiting {
            // The commit may have come between a step and this flush, and be the last one.
            passCommitted()
            if !marks.isEmpty {
                isWaiting = true
                loop.output.waiting.append(self)
            }
        }
        if released != times.recorded { recordReleased() }
        if descriptor >= 0, let batch = loop.writeBatch, batch.isGathering, mayWrite {
            return batch.add(self)
        }
        if var bytes = takeWritable() { return didWrite(&bytes, count: 0) }
        if isFinishing { finishIfDone() }
    }

    @inline(__always) private final var mayWrite: Bool {
        releasable > 0 && !isBlocked && !pauses.contains(.penalty) && context != nil
    }

    /// Removes the bytes that may leave from the output. `didWrite` must follow.
    @inline(__always)
    final func takeWritable() -> ByteBuffer? {
        guard mayWrite else { return nil }
        let size = releasable
        releasable = 0
        if size == out.readableBytes {
            defer { out = ByteBuffer() }
            return out
        }
        for index in marks.indices { marks[index].end -= size }
        // A copy, because `transmit` needs a buffer of its own.
        var bytes = loop.output.takeBuffer()
        out.readWithUnsafeReadableBytes {
            bytes.writeBytes(UnsafeRawBufferPointer(rebasing: $0[..<size]))
        }
        if out.readerIndex > out.readableBytes { out.discardReadBytes() }
        return bytes
    }

    /// Has NIO write what follows the first `count` bytes, which the socket has taken already.
    final func didWrite(_ bytes: inout ByteBuffer, count: Int) {
        bytes.moveReaderIndex(forwardBy: count)
        if bytes.readableBytes == 0 || transmit(&bytes) {
            var spare = ByteBuffer()
            swap(&spare, &bytes)
            loop.output.giveBack(spare)
        }
        if pauses.contains(.output) { mayResume() }
        if isFinishing { finishIfDone() }
    }

    /// Writes a buffer that has no other owner. If the socket does not take all of it, the
    /// connection pauses until it has: NIO's water marks count bytes, and would let a client that
    /// does not read pin thousands of nearly empty buffers.
    ///
    /// - Returns: true if the buffer can be used again.
    @inline(__always) @discardableResult
    final func transmit(_ buffer: inout ByteBuffer) -> Bool {
        context?.writeAndFlush(NIOAny(buffer), promise: nil)
        // NIO keeps a reference for as long as it has some of the bytes to write.
        if buffer.modifyIfUniquelyOwned({ _ in true }) != nil { return true }
        waitForSocket(holding: buffer.readableBytes)
        return false
    }

    private final func waitForSocket(holding size: Int) {
        guard let context, size > 0 else { return }
        loop.turns.didBuffer(size)
        stuckBytes += size
        guard stuckBytes == size else { return }
        blockingChanged()
        context.writeAndFlush(NIOAny(ByteBuffer())).assumeIsolated().whenComplete { [self] _ in
            stuckBytes = 0
            if self.context != nil { blockingChanged() }
        }
    }

    /// The journal has committed more.
    final func release() {
        isWaiting = false
        guard context != nil else { return }
        passCommitted()
        flush()
    }

    /// Lets go what the journal has committed.
    private final func passCommitted() {
        var covered = 0
        while covered < marks.count, loop.mayLeave(marks[covered].needs) {
            (releasable, released) = (marks[covered].end, marks[covered].next)
            covered += 1
        }
        if covered == marks.count {
            marks.removeAll(keepingCapacity: true)
        } else {
            marks.removeFirst(covered)
        }
    }

    final func writabilityChanged(_ context: ChannelHandlerContext) {
        isWritable = context.channel.isWritable
        blockingChanged()
    }

    private final func blockingChanged() {
        if isBlocked {
            blockedSinceMs = max(1, loop.nowMs)
            return pause(.output)
        }
        blockedSinceMs = 0
        if releasable > 0 || pauses.contains(.output) {
            scheduleFlush()
            mayResume()
        }
    }

    // MARK: replies without a result

    /// Lengthens the deadline of the request that is about to take the position `nextIn`.
    final func allow(waitMs: Int64) {
        guard waitMs > 0 else { return }
        deadlines.allow(waitMs: waitMs, for: nextIn, replied: released, loop.limits.requestTimeout)
    }

    /// Makes the deadlines of the requests that have just begun count from their arrival.
    final func backdate(byMs waitedMs: Int64) {
        guard waitedMs >= RequestTimeout.sweepMs / 2 else { return }
        deadlines.backdate(
            byMs: waitedMs, before: nextIn, replied: released, loop.limits.requestTimeout)
    }

    /// Gives `UNKNOWN` to the requests that have run out of time. Call it once in each sweep, and
    /// then `ServerLoop.releaseHeld`.
    ///
    /// - Returns: the number of those requests.
    final func expireRequests() -> Int {
        let timeout = loop.limits.requestTimeout
        guard let end = deadlines.sweep(replied: released, next: nextIn, timeout) else { return 0 }
        func isDue(_ position: UInt32) -> Bool { Int32(bitPattern: position &- end) < 0 }
        let text = Value.text(timeout.detail)
        var count = 0
        // A reply that comes later is behind `nextOut`, where `deliver` drops it.
        while isDue(nextOut), context != nil {
            deliver(unknown(at: nextOut), body: text, needs: .now)
            count += 1
        }
        loop.closeRun()
        return count + replaceHeld(with: text) { isDue($0) && !loop.mayLeave($1) }
    }

    /// Gives `UNKNOWN` to the requests whose replies wait on one of these streams. The loop's run
    /// must be closed, and `ServerLoop.releaseHeld` must follow.
    final func fail(on streams: UInt64, _ text: Value) {
        _ = replaceHeld(with: text) { $1.isAmong(streams) }
        guard parked > 0 else { return }
        for index in ring.indices {
            guard case .reply(let lost, _, let needs) = ring[index], needs.position > 0,
                needs.isAmong(streams)
            else { continue }
            let reply = unknown(at: lost.ticket.position)
            noteResult(of: reply)
            ring[index] = .reply(reply, text, needs: .now)
        }
    }

    private final func unknown(at position: UInt32) -> Reply {
        var ticket = ticket
        ticket.position = position
        return Reply(ticket: ticket, shape: .error, error: .unknown)
    }

    /// Replaces held replies with `UNKNOWN`, and keeps all others. Complexity: O(output).
    ///
    /// - Parameter isLost: is given the first position of a mark, and what the mark waits for.
    /// - Returns: the number of replies replaced.
    private final func replaceHeld(with text: Value, where isLost: (UInt32, Release) -> Bool) -> Int
    {
        guard !marks.isEmpty, !hasOverflowed else { return 0 }
        var rebuilt = ByteSink(capacity: 256)
        var (copied, start, position, count) = (0, releasable, released, 0)
        func keep(upTo end: Int) {
            out.withUnsafeReadableBytes {
                rebuilt.append(UnsafeRawBufferPointer(rebasing: $0[copied..<end]))
            }
        }
        for index in marks.indices {
            let mark = marks[index]
            if mark.needs.position > 0, isLost(position, mark.needs) {
                keep(upTo: start)
                copied = mark.end
                while position != mark.next {
                    noteResult(of: unknown(at: position))
                    encodeAgain(unknown(at: position), body: text, to: &rebuilt)
                    position &+= 1
                    count += 1
                }
                marks[index].needs = .now
            }
            marks[index].end = rebuilt.count + mark.end - copied
            (start, position) = (mark.end, mark.next)
        }
        guard count > 0 else { return 0 }
        keep(upTo: out.readableBytes)
        out.clear()
        out.writeBytes(rebuilt.bytes)
        scheduleFlush()
        return count
    }

    // MARK: reading

    final func pause(_ reason: Pauses) {
        setReading(false)
        pauses.insert(reason)
    }

    final func setReading(_ reading: Bool) {
        guard reading != isReadingSocket, let context else { return }
        isReadingSocket = reading
        // Fails only on a closed channel, which reads nothing anyway.
        try? context.channel.syncOptions?.setOption(.autoRead, value: reading)
    }

    final func mayResume() {
        guard !isResumable else { return }
        isResumable = true
        loop.output.resumable.append(self)
        loop.scheduleTick()
    }

    final func resume() {
        isResumable = false
        guard context != nil, !pauses.isEmpty else { return }
        if outstanding <= UInt32(loop.limits.pipelineDepth / 2) { pauses.remove(.depth) }
        if outstanding == 0 { pauses.remove(.barrier) }
        if pauses.contains(.output), !isBlocked, releasable <= loop.limits.writeBytes,
            out.readableBytes <= loop.limits.outputLowWaterBytes / 2
        {
            pauses.remove(.output)
            // It has had a share of the loop's time, so others come first.
            pauses.insert(.turn)
        }
        guard pauses.isDisjoint(with: .decoding) else { return }
        // Any number of connections may resume in one tick, each with a transaction to decode.
        let isOutOfTime = protocolBytes > 0 && !loop.budget.hasTime(nowNs: monotonicNowNs())
        if pauses.contains(.turn) || (isOutOfTime && !isFinishing) { return waitForTurn() }
        if !isFinishing { decodeMore() }
        if pauses.isEmpty { setReading(true) }
    }

    final func hold() { pause(.backlog) }

    final func endHold() {
        guard pauses.contains(.backlog) else { return }
        pauses.remove(.backlog)
        if pauses.isEmpty { setReading(true) }
        if pauses == .turn { waitForTurn() }
    }

    // MARK: the end

    final func opened(_ context: ChannelHandlerContext, in place: ConnectionPlace) {
        self.place = place
        self.context = context
        loop.add(self)
    }

    final func closed() {
        guard context != nil else { return }
        loop.remove(self)
        if !watched.isEmpty { abandonWatched() }
        context = nil
        gate?.detach()
        ring = []
        parked = 0
        marks = []
        out = ByteBuffer()
        loop.shared.leave(place)
    }

    /// Reads nothing more, and closes once every answer has left.
    final func finish() {
        guard !isFinishing else { return }
        isFinishing = true
        gate?.dropInput()
        scheduleFlush()
    }

    private final func finishIfDone() {
        guard outstanding == 0, out.readableBytes == 0, stuckBytes == 0, lingerUntilMs == 0,
            let context
        else { return }
        // A close with unread input would reset the connection and destroy the last answer:
        // so the output ends first, and the rest of the input is read and dropped.
        lingerUntilMs = loop.nowMs + loop.limits.lingerMs
        context.close(mode: .output, promise: nil)
        if !pauses.isEmpty {
            pauses = []
            setReading(true)
        }
    }

    final func closeNow() { context?.close(promise: nil) }

    final func cutOff() {
        loop.telemetry.statistics.cutOff &+= 1
        closeNow()
    }

    /// Closes what has been silent, stuck or closing for too long.
    final func sweep(nowMs: Int64) {
        handshake?.sweep(nowMs: nowMs)
        if lingerUntilMs != 0 {
            if nowMs >= lingerUntilMs { closeNow() }
            return
        }
        if blockedSinceMs != 0, nowMs - blockedSinceMs >= loop.limits.stallMs {
            return cutOff()
        }
        sweepProtocol(nowMs: nowMs)
    }
}
