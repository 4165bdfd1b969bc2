import Authentication
import Cashier
import Coordinator
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWebSocket
import NIOCore
import Pools
import Procedures
import RoomTypes
import Rooms
import Synchronization
import ViewerProtocol
import Wallets

/// The shell around one event loop's `RoomCore`: it carries out the core's effects with sockets,
/// mail, the bus and timers. Everything here runs on that event loop.
package final class RoomLoop {
    /// Who gets the result of a back end's command.
    enum Waiter {
        /// `allowed` limits the live list to the rooms of a token.
        case connection(Ticket, isHTTP: Bool, allowed: [RoomID]? = nil)
        case procedure((CoreAnswer) -> Void)
        case result((RoomResult) -> Void)
    }

    unowned let loop: ServerLoop
    package var core: RoomCore
    let frameRate: RateLimit
    package var bus = RoomBusCounters()
    var sentBytes: UInt64 = 0
    /// Scratch space for the replies of pools.
    var replies = ReplyEncoder()
    private(set) lazy var frames = FanOutFrames()
    /// Viewers' reads of the catalogue of gifts, by the region whose copy is read.
    private(set) lazy var catalogue = LoopReads<HomeRegion?>(loop.coordinator) {
        [unowned loop] region, then in
        loop.coordinator.run(
            WalletCommand.giftList.declared, region.map { ["region": $0.bytes] } ?? [:], then: then)
    }
    /// What the log's machines have said, until it is committed.
    var signals = SignalQueue()
    /// True if the core has been given something since it last ran.
    private(set) var needsRun = false
    private(set) var isDraining = false

    private var effects = RoomEffects()
    /// Kept for its capacity.
    private var poolCalls: [RoomEffects.PoolCall] = []
    /// By the connection's slot.
    private(set) var viewers: [ViewerConnection?] = []
    /// The viewers that have gathered messages.
    private var gathering: [ViewerConnection] = []
    private var waiters: [UInt64: Waiter] = [:]
    private var nextToken: UInt64 = 0
    private var poolQueries: [UInt32: PoolName] = [:]
    private var nextQuery: UInt32 = 0
    private lazy var titles = AnnouncedTitles(loop)
    private var timer: (dueMs: Int64, task: Scheduled<Void>)?

    /// With `Coordinator.askSlot`, this generation marks the tickets of queries about pools.
    static let queryGeneration: UInt16 = 1

    init(_ loop: ServerLoop) {
        self.loop = loop
        let settings = loop.shared.settings
        var place = RoomPlace(
            node: UInt16(loop.bus?.plan.own ?? 0), core: loop.index,
            cores: UInt16(max(1, loop.peers.count)), shards: settings.profile.shards,
            boot: loop.shared.roomBoot)
        place.nodeName = settings.profile.name
        place.version = settings.profile.version
        frameRate = settings.rooms.frameRate
        core = RoomCore(place: place, settings: settings.rooms)
        core.isBanned = { [unowned loop] in loop.host.isBanned($0.bytes) }
    }

    /// Has the core run at the end of this tick.
    func wake() {
        needsRun = true
        loop.scheduleTick()
    }

    /// The time for an input. The loop's own is as old as its last tick.
    var now: Instant { loop.shared.settings.clock() }

    package var counters: RoomCounters {
        var counters = core.counters
        counters.sentBytes = sentBytes
        return counters
    }

    var readSharing: [(kind: String, counts: ReadCounts)] {
        [("room", core.readCounts), ("gifts", catalogue.counts)]
    }

    // MARK: Viewers

    func open(_ viewer: ViewerConnection, mayNameUser: Bool) {
        // Effects for the slot's last holder must not reach this one.
        execute()
        while viewers.count <= viewer.slot { viewers.append(nil) }
        viewers[Int(viewer.slot)] = viewer
        core.open(slot: viewer.slot, format: viewer.format, mayNameUser: mayNameUser, now: now)
        wake()
    }

    func receive(_ message: UnsafeRawBufferPointer, from viewer: ViewerConnection) {
        core.regions = loop.knownRegions
        core.receive(message, slot: viewer.slot, now: now) {
            viewer.shedIfBehind($0).map(TurnQueue.overloadText)
        }
        // Grabs join this tick's batch, and need no run of the core.
        core.takePoolCalls(into: &poolCalls)
        for call in poolCalls { viewer.send(call) }
        if !poolCalls.isEmpty { poolCalls.removeAll(keepingCapacity: true) }
        loop.stepIfFull()
        if core.hasWork { wake() }
    }

    func remove(_ viewer: ViewerConnection) {
        guard self.viewer(viewer.slot) === viewer else { return }
        viewers[Int(viewer.slot)] = nil
        core.closed(slot: viewer.slot)
        wake()
    }

    private func viewer(_ slot: UInt32) -> ViewerConnection? {
        slot < viewers.count ? viewers[Int(slot)] : nil
    }

    /// Accepts no more viewers, and closes the present ones over `withinMs`.
    package func drain(withinMs: Int64) {
        isDraining = true
        core.drain(withinMs: withinMs, now: now)
        wake()
    }

    // MARK: Back ends and pools

    func tookOver(_ shard: ShardID) {
        core.tookOver(shard, now: now)
        wake()
    }

    func stoppedServing(_ shard: ShardID) {
        core.stoppedServing(shard, now: now)
        wake()
    }

    func linkChanged() {
        core.linkChanged(now: now)
        wake()
    }

    func submit(_ call: RoomCall, for waiter: Waiter) {
        nextToken += 1
        waiters[nextToken] = waiter
        core.regions = loop.knownRegions
        let isForPhone = if case .connection(_, true, _) = waiter { true } else { false }
        core.submit(call, token: nextToken, isForPhone: isForPhone, now: now)
        wake()
    }

    private func finish(_ token: UInt64, _ result: RoomResult) {
        guard let waiter = waiters.removeValue(forKey: token) else { return }
        var (result, isForHTTP) = (result, true)
        if case .connection(_, let isHTTP, let allowed) = waiter {
            (result, isForHTTP) = (result.limited(to: allowed), isHTTP)
        }
        let (shape, error, body) = result.reply(isForHTTP: isForHTTP)
        var reply = Reply(ticket: queryTicket(0), shape: shape, error: error)
        switch waiter {
        case .connection(let ticket, _, _):
            reply.ticket = ticket
            loop.deliver(reply, body: body, needs: .now)
        case .procedure(let resume): resume(CoreAnswer(reply, body))
        case .result(let resume): resume(result)
        }
    }

    private func queryTicket(_ position: UInt32) -> Ticket {
        Ticket(
            core: loop.index, generation: Self.queryGeneration, connection: Coordinator.askSlot,
            position: position)
    }

    private func query(_ pool: PoolName) {
        nextQuery &+= 1
        poolQueries[nextQuery] = pool
        loop.batch.requests.append(
            Request(
                ticket: queryTicket(nextQuery), operation: .poolInfo, family: pool.family,
                pool: .of(pool.family, Text64(pool.id)), quantity: core.poolWatcher.quantity,
                ownOnly: true))
        loop.scheduleTick()
    }

    private func command(for attachment: PoolAttachment) {
        let (request, payload) = attachment.command.request(spoken: loop.spoken)
        loop.coordinator.ask(request, payload) { [self] answer in
            core.poolAnswered(attachment, answer, now: now)
            wake()
        }
    }

    /// The reply to a query. An announcement promises nothing, so it does not wait for the disk.
    func poolReplied(_ reply: Reply, _ body: Value?) {
        guard let pool = poolQueries.removeValue(forKey: reply.ticket.position) else { return }
        if let body { loop.coordinator.prizes.observe(pool, body) { core.rooms(watching: pool) } }
        let title = body != nil && pool.family == .rain ? titles.title(ofRain: pool.id) : nil
        core.poolReplied(pool, CoreAnswer(reply, body), title: title, now: now)
        wake()
    }

    // MARK: Running

    func releaseSignals(_ gate: CommitGate) {
        signals.release(gate) {
            if loop.coordinator.take($0) { return }
            if let lost = $0.body as? TradesLost {
                return loop.shared.historyGaps.withLock { $0[.loss(lost.period)] = [] }
            }
            core.signalled($0)
            wake()
        }
    }

    func run() {
        needsRun = false
        let now = now
        core.regions = loop.knownRegions
        core.run(now: now, givesWay: loop.turns.hasCriticalWork) { [loop] in
            loop.leader(of: $0, now: now)
        }
        execute()
        setTimer(nowMs: Int64(now.monotonicNs / 1_000_000))
    }

    /// Writing to a socket can call back into the core, which then has a fresh buffer.
    private func execute() {
        core.takeEffects(into: &effects)
        for call in effects.poolCalls { viewer(call.slot)?.send(call) }
        for outbound in effects.outbound { send(outbound) }
        for pool in effects.poolQueries { query(pool) }
        for attachment in effects.attachments { command(for: attachment) }
        if !effects.logCalls.isEmpty {
            loop.batch.localCalls += effects.logCalls
            loop.scheduleTick()
        }
        for (id, query, importance) in effects.storeQueries { read(query, id: id, importance) }
        for (id, body, isPatient) in effects.reviews { review(body, id: id, isPatient: isPatient) }
        for (token, result) in effects.results { finish(token, result) }
        loop.closeRun()
        if !effects.finishedCalls.isEmpty { recordFinishedCalls() }
        for output in effects.outputs { perform(output) }
        effects.removeAll()
        let batch = gathering.count > 1 ? loop.writeBatch : nil
        while let viewer = gathering.popLast() { viewer.writeGathered(in: batch) }
        batch?.submitFrames()
        if core.hasWork { wake() }
    }

    private func fanOut(_ payload: [UInt8], _ kind: ServerFrame, to slots: Range<Int>) {
        let plain = payload.withUnsafeBytes(kind.encode)
        var compressed = payload.count < FanOutFrames.leastBytes ? plain : nil
        for index in slots {
            guard let viewer = viewer(effects.recipients[index]) else { continue }
            if viewer.compresses, compressed == nil {
                compressed = frames.compressed(payload, as: kind)
            }
            let frame = viewer.compresses ? compressed ?? plain : plain
            didSend(bytes: frame.readableBytes, to: viewer.slot)
            if let batch = loop.writeBatch {
                batch.add(frame, for: viewer, isShared: true)
            } else {
                viewer.write(frame)
            }
        }
        loop.writeBatch?.submitFrames()
    }

    func didSend(bytes count: Int, to slot: UInt32) {
        sentBytes &+= UInt64(count)
        core.didSend(bytes: count, slot: slot)
    }

    private func recordFinishedCalls() {
        let nowNs = now.monotonicNs
        for (call, sinceNs) in effects.finishedCalls {
            loop.telemetry.durations.record(
                CommandLabel(call: call), count: 1, durationNs: nowNs - min(nowNs, sinceNs))
        }
    }

    private func perform(_ output: RoomEffects.Output) {
        switch output {
        case .message(let slot, let range):
            guard let viewer = viewer(slot) else { return }
            let payload = UnsafeRawBufferPointer(rebasing: effects.encoder.sink.bytes[range])
            if viewer.gather(payload, replay: effects.replays[range.lowerBound]) {
                gathering.append(viewer)
            }
            if !viewer.heldChecks.isEmpty { viewer.decideHeldChecks() }
        case .fanOut(let payload, let format, let slots):
            fanOut(payload, ServerFrame(format), to: slots)
        case .close(let slot, let code): viewer(slot)?.close(code.rawValue, reason: code.reason)
        case .verify(let slot, let token):
            guard let viewer = viewer(slot) else { return }
            // A public-key signature costs too much to be checked outside the loop's budget.
            if loop.shared.settings.tokens?.issuerKeys == nil {
                verify(token, of: viewer, mayWait: true)
            } else {
                viewer.verifyInTurn(token, mayWait: true)
            }
        }
    }

    /// - Parameter mayWait: false once the token has waited for the issuer's keys to be refreshed.
    func verify(_ token: [UInt8], of viewer: ViewerConnection, mayWait: Bool) {
        let slot = viewer.slot
        guard self.viewer(slot) === viewer else { return }
        defer { wake() }
        guard let tokens = loop.shared.settings.tokens else {
            return core.verified(slot: slot, .invalid)
        }
        let generation = tokens.issuerKeys?.generation
        let isOverdue = !mayWait && tokens.issuerKeys?.isRefreshing == true
        // A quick refresh may have ended since the token was checked.
        func mayBeNew() -> Bool {
            tokens.issuerKeys.map { $0.isRefreshing || $0.generation != generation } ?? false
        }
        switch tokens.viewer(token, nowMs: now.wallMs, gate: loop.access.signatures) {
        case .success(let (identity, tags)): admit(identity, tags: tags, viewer)
        case .failure(.expired): core.verified(slot: slot, .expired)
        case .failure(.unknownKey) where mayWait && mayBeNew():
            // SDKs do not reconnect after a bad token, so a key that is merely new must not fail.
            verifyAfterRefresh(token, of: viewer, checksLeft: 30)
        case .failure(.unknownKey) where isOverdue || tokens.issuerKeys?.isStale == true:
            viewer.close(for: .noKeys)
        case .failure(let failure): viewer.close(for: failure)
        }
    }

    private func admit(_ identity: ViewerIdentity, tags: [String], _ viewer: ViewerConnection) {
        guard loop.access.standing != .missing else { return viewer.close(for: .noAccessList) }
        guard let user = UserName(identity.user.description).map(AccessKey.init) else {
            return viewer.close(for: .subject)
        }
        // Grabs that are under way must not be judged by the tags of another user's token.
        if viewer.outstanding > 0, let pass = viewer.pass, pass.user != user {
            return core.verified(slot: viewer.slot, .invalid)
        }
        switch loop.access.rejection(of: user, issuedMs: identity.issuedMs, nowMs: loop.now.wallMs)
        {
        case .revoked: core.verified(slot: viewer.slot, .expired)
        case let failure?: viewer.close(for: failure)
        case nil:
            viewer.pass = ViewerPass(
                user: user, issuedMs: identity.issuedMs,
                tags: tags, hasInfo: !identity.info.isEmpty)
            loop.noteWalletRegion(identity.walletRegion)
            core.verified(slot: viewer.slot, .valid(identity))
        }
    }

    private func verifyAfterRefresh(_ token: [UInt8], of viewer: ViewerConnection, checksLeft: Int)
    {
        _ = loop.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(200)) { [self] in
            guard self.viewer(viewer.slot) === viewer else { return }
            if checksLeft > 1, loop.shared.settings.tokens?.issuerKeys?.isRefreshing == true {
                return verifyAfterRefresh(token, of: viewer, checksLeft: checksLeft - 1)
            }
            viewer.verifyInTurn(token, mayWait: false)
        }
    }

    private func setTimer(nowMs: Int64) {
        let dueMs = core.nextDueMs
        // The next slice of a fan-out. `LoopBudget` lets NIO poll in between.
        if dueMs <= nowMs { return wake() }
        guard dueMs < timer?.dueMs ?? .max else { return }
        timer?.task.cancel()
        let wait = TimeAmount.milliseconds(dueMs - nowMs)
        let task = loop.eventLoop.assumeIsolated().scheduleTask(in: wait) { [self] in
            // NIO also runs a task that was cancelled in the turn in which it came due.
            guard timer?.dueMs == dueMs else { return }
            timer = nil
            wake()
        }
        timer = (dueMs, task)
    }
}

extension ServerFrame {
    init(_ format: WireFormat) { self = format == .json ? .text : .binary }
}
