import Coordinator
import EdgeBus
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import EventDelivery
public import NIOCore
import Pools
import Rooms
import Synchronization

/// One event loop's share of a node. It runs the tick, and its parts own the rest of its state.
///
/// A tick gathers the requests of every readable connection, steps the core once, gives the journal
/// its entries, writes each connection's replies with one call, and posts the mail for other loops.
/// Everything runs on `eventLoop`, unless its comment says otherwise.
///
/// The parts on a grab's path are structs, stored inline. Such a part never calls a connection or
/// the loop, since those would use the part again while it is being changed.
public class ServerLoop: @unchecked Sendable {
    // SAFETY: all mutable state is confined to `eventLoop`; `mailbox` and `disk` guard themselves.
    public let index: UInt16
    public let eventLoop: any EventLoop
    public let shared: ServerShared
    final let limits: ServerLimits
    final let mailbox = Mailbox()
    final let disk: DiskSignals
    package final var peers: [ServerLoop] = []

    package final var batch = RequestBatch()
    package final var effects = EffectBuffer()
    package final var now = Instant(wallMs: 0)
    /// Commands are decoded into it, one at a time.
    final var arguments = RESPArguments()
    private final var ticks: TickState
    /// True once the node stops. The core is not stepped after that.
    final private(set) var isHalted = false

    package final var telemetry: LoopTelemetry
    package final var access: LoopAccess
    final var connections = ConnectionTable()
    final var commit: LoopCommit
    final var mail: LoopMail
    final var output: LoopOutput
    /// Gathers one *run*: consecutive replies to one connection that wait for the same commit. It is
    /// not a part of `output`, which a connection may use while it encodes a reply.
    final var sink = ByteSink(capacity: 64 * 1_024)
    final var json: ReplyJSON
    final let httpTexts: HTTPTexts
    final private(set) var timers: LoopTimers!
    final private(set) var turns: TurnQueue!
    final private(set) var budget: LoopBudget!
    final private(set) var host: LoopHost!
    /// Nil on a lone node.
    package final var bus: LoopBus?
    /// Nil until something about rooms happens on this loop.
    package final private(set) var startedRooms: RoomLoop?
    /// Nil until the node knows a consumer group or a sink.
    final var eventTap: EventTap?
    /// The regions that names may carry. The bus keeps it up to date.
    final var homeRegions: [HomeRegion] = []
    /// The layout that users are routed by; nil on a lone node. The bus keeps it up to date.
    final var layout: ClusterLayout?

    private struct TickState {
        let time: NodeTime
        /// `NodeTime.verdictCount` when the core was last given the verdict.
        var verdictCount: UInt64 = 0
        /// See `readNs`; 0 if the clock has not been read since the tick was scheduled.
        var readNs: UInt64 = 0
        var isScheduled = false
        var willFlushLinks = false
        /// Made once, so that scheduling a tick allocates nothing.
        var task: (@Sendable () -> Void)!
    }

    /// - Parameter journal: nil if nothing is durable, so that no reply waits.
    public init(
        index: UInt16, eventLoop: any EventLoop, shared: ServerShared,
        journal: (any LoopJournal)?
    ) {
        let settings = shared.settings
        self.index = index
        self.eventLoop = eventLoop
        self.shared = shared
        limits = settings.limits
        ticks = TickState(time: shared.time)
        disk = DiskSignals(journal)
        commit = LoopCommit(disk, isReplicated: settings.profile.replicates)
        telemetry = LoopTelemetry(countsPools: settings.telemetry?.options.topCount ?? 0 > 0)
        access = LoopAccess(shared)
        mail = LoopMail(index: Int(index), requestsPerStep: settings.limits.requestsPerStep)
        output = LoopOutput(usesIOUring: settings.limits.usesIOUring)
        json = ReplyJSON(settings.retention)
        httpTexts = HTTPTexts(settings, variesByOrigin: !shared.cors.isEmpty)
        now = settings.clock()
        timers = LoopTimers(self)
        turns = TurnQueue(self)
        budget = LoopBudget(self)
        host = LoopHost(self)
        ticks.task = { [unowned self] in tick() }
        disk.wakeTask = { [unowned self] in takeCommit() }
    }

    // MARK: The core, which only `CoreLoop` knows

    /// Steps the core with the batch.
    func stepCore(now: Instant) { preconditionFailure("a loop without a core") }

    /// See `SteppingCore`.
    func shard(of user: UserName, in pool: PoolKey, region: UInt32) -> UserShard {
        preconditionFailure("a loop without a core")
    }

    func leader(of shard: ShardID, now: Instant) -> ShardLeader? {
        preconditionFailure("a loop without a core")
    }

    /// The cluster's protocol.
    package var spoken: UInt16 { preconditionFailure("a loop without a core") }

    final var knownRegions: KnownRegions { KnownRegions(homeRegions) }

    package final var coordinator: Coordinator { host.coordinator }

    package final var rooms: RoomLoop {
        if let startedRooms { return startedRooms }
        let rooms = RoomLoop(self)
        startedRooms = rooms
        return rooms
    }

    /// Nil while tracing is off.
    final var tracer: LoopTracer? { telemetry.tracer }

    /// Nil if io_uring is turned off or not available.
    final var writeBatch: WriteBatch? { output.writeBatch }

    /// Milliseconds of the monotonic clock, as of this tick.
    final var nowMs: Int64 { Int64(now.monotonicNs / 1_000_000) }

    // MARK: Ticks

    /// True from a tick's start until it flushes the links. A message needs no further tick then.
    final var willFlushLinks: Bool { ticks.willFlushLinks }

    /// Makes sure that a tick follows once every readable connection has been read.
    @inline(__always)
    package final func scheduleTick() {
        if ticks.isScheduled { return }
        ticks.isScheduled = true
        ticks.readNs = 0
        eventLoop.execute(ticks.task)
    }

    /// The arrival time of input that has just been read. The reads before one tick share it.
    @inline(__always)
    final func readNs() -> UInt64 {
        if ticks.readNs == 0 || !ticks.isScheduled { ticks.readNs = monotonicNowNs() }
        return ticks.readNs
    }

    final func tick() {
        ticks.isScheduled = false
        guard !isHalted, budget.beginTick() else { return }
        now = shared.settings.clock()
        telemetry.statistics.ticks &+= 1
        ticks.willFlushLinks = true
        if mail.hasWaitingForwards { mail.admitForwards(to: &batch) }
        takeMail()
        let isCutShort = turns.serve()
        if !batch.isEmpty || now.wallMs >= timers.deadlineMs { step() }
        if !output.resumable.isEmpty {
            // A connection that is blocked again meanwhile waits for the next tick.
            for connection in exchange(&output.resumable, with: []) { connection.resume() }
        }
        // Before any reply leaves, since its client may ask another loop the next moment.
        postMail()
        flushDirty()
        // After the replies have left, so that no grab waits behind a fan-out.
        if let startedRooms, startedRooms.needsRun {
            startedRooms.run()
            postMail()
        }
        ticks.willFlushLinks = false
        bus?.flush()
        if !batch.isEmpty || mail.hasWaitingForwards { scheduleTick() }
        // A deadline that has passed goes through the timer, so that the sockets are read first.
        if timers.deadlineMs <= now.wallMs { timers.armDeadline() }
        budget.endTick(isCutShort: isCutShort)
    }

    /// Runs an action on this loop later, unless the loop has halted by then.
    package final func after(_ delay: TimeAmount, _ action: @escaping () -> Void) {
        guard !isHalted else { return }
        eventLoop.assumeIsolated().scheduleTask(in: delay) { [self] in if !isHalted { action() } }
    }

    /// Steps without a request.
    package final func forceStep() {
        guard !isHalted else { return }
        now = shared.settings.clock()
        step()
        postMail()
        flushDirty()
        bus?.flush()
    }

    /// Steps early if one tick has read more than a step should hold.
    @inline(__always)
    final func stepIfFull() {
        guard batch.requests.count >= limits.requestsPerStep, !isHalted else { return }
        now = shared.settings.clock()
        step()
    }

    /// Runs the first step, so that the core can name its deadline. From any thread.
    public final func start() -> EventLoopFuture<Void> {
        eventLoop.flatSubmit { [unowned self] in
            timers.startSweeping()
            forceStep()
            return budget.start()
        }
    }

    /// The node's time has stepped, or the verdict on it has changed. From any thread.
    package final func timeChanged() {
        eventLoop.execute { [self] in
            forceStep()
            if !isHalted { timers.armDeadline() }
        }
    }

    /// Ends stepping, so that the journal can close. From any thread.
    package final func halt() -> EventLoopFuture<Void> {
        eventLoop.submit { [unowned self] in
            isHalted = true
            timers.cancelDeadline()
            coordinator.halt()
        }
    }

    // MARK: Steps

    private final func step() {
        if ticks.time.verdictCount != ticks.verdictCount {
            ticks.verdictCount = ticks.time.verdictCount
            batch.time = ticks.time.verdict
            // A verdict must not be applied to an earlier time.
            now = shared.settings.clock()
        }
        let isMemoryFull = shared.isMemoryFull.load(ordering: .relaxed)
        commit.describe(to: &batch, isMemoryFull: isMemoryFull, nowNs: now.monotonicNs)
        access.list.denyBanned(in: &batch, nowMs: now.wallMs)
        if !batch.linked.isEmpty { startedRooms?.linkChanged() }
        telemetry.statistics.steps &+= 1
        telemetry.statistics.requests &+= UInt64(batch.requests.count)
        if let tracer { tracer.step() } else { stepCore(now: now) }
        telemetry.poolActivity.count(batch, effects)
        batch.removeAll()
        execute()
    }

    /// Carries out the effects of a step.
    final func execute() {
        if let eventTap { tapStep(eventTap) }
        commit.submit(&effects, nowNs: now.monotonicNs)
        let releases = commit.gate.isReplicated && executeReplicas()
        let end = commit.gate.stepEnd
        tracer?.didSubmit(upTo: end)
        deliverReplies(end)
        routeEffects(end)
        if !effects.signals.isEmpty { rooms.signals.add(effects.signals, position: end) }
        let next = effects.nextDeadlineMs
        effects.nextDeadlineMs = .max
        if effects.awaitsFrames { timers.scheduleResend() }
        effects.removeAll()
        timers.setDeadline(next)
        if disk.beginHold(nowNs: now.monotonicNs) {
            telemetry.statistics.holds &+= 1
            if commit.holdsClients { for connection in connections.slots { connection?.hold() } }
        }
        if releases { releaseHeld() } else { releaseSignals() }
        if eventTap != nil { releaseEvents() }
    }

    private final func deliverReplies(_ position: UInt64) {
        let count = effects.replies.count
        var index = 0
        while index < count {
            let reply = effects.replies[index]
            index &+= 1
            let body = reply.body >= 0 ? effects.bodies[Int(reply.body)] : nil
            let needs =
                reply.waitsForJournal
                ? Release(position: position, stream: reply.stream) : .now
            if reply.ticket.core == self.index {
                deliver(reply, body: body, needs: needs)
            } else if needs.position == 0 || mayLeave(needs) {
                mail.sendBack(RemoteReply(reply: reply, body: body))
            } else {
                mail.hold(RemoteReply(reply: reply, body: body), needs: needs)
            }
        }
        closeRun()
    }

    /// Delivers a reply to a ticket of this loop.
    @inline(__always)
    final func deliver(_ reply: Reply, body: Value?, needs: Release) {
        if reply.ticket.connection >= LoopBus.ticketSlot {
            return deliverElsewhere(reply, body, needs)
        }
        if reply.shape == .archived, let body { return coordinator.complete(reply, body) }
        connections[reply.ticket]?.deliver(reply, body: body, needs: needs)
    }

    /// Delivers a reply that is for another node, the rooms or the coordinator.
    private final func deliverElsewhere(_ reply: Reply, _ body: Value?, _ needs: Release) {
        let ticket = reply.ticket
        guard ticket.connection == Coordinator.askSlot else {
            // A reply that needs the store is completed by the client's node.
            bus?.answer(reply, body, needs: needs)
            return
        }
        if reply.shape == .archived {
            coordinator.complete(reply, body ?? .null)
        } else if ticket.generation == RoomLoop.queryGeneration {
            rooms.poolReplied(reply, body)
        } else if needs.position == 0 || mayLeave(needs) {
            coordinator.receive(CoreAnswer(reply, body), to: ticket)
        } else {
            mail.heldAnswers.append(Held(needs: needs, item: RemoteReply(reply: reply, body: body)))
        }
    }

    // MARK: Output

    /// Makes `sink` the place for a connection's next replies.
    @inline(__always)
    final func openRun(_ connection: ClientConnection, needs: Release) {
        if output.run === connection, output.runNeeds == needs { return }
        closeRun()
        output.run = connection
        output.runNeeds = needs
    }

    /// Moves the replies in `sink` to their connection.
    final func closeRun() {
        guard let connection = output.run.take() else { return }
        let (bytes, needs) = (sink.bytes, output.runNeeds)
        connection.accept(bytes, needs: needs)
        sink.removeAll()
    }

    private final func flushDirty() {
        closeRun()
        guard !output.dirty.isEmpty else { return }
        telemetry.releaseNs = monotonicNowNs()
        writeBatch?.begin()
        var index = 0
        while index < output.dirty.count {
            let connection = output.dirty[index]
            connection.flush()
            index &+= 1
        }
        output.dirty.removeAll(keepingCapacity: true)
        writeBatch?.submit()
    }
}
