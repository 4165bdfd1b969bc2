import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Procedures
import RoomTypes
import Rooms
import ViewerProtocol

/// The shell around the `RoomCore` of one event loop, for one life of its process. It does with
/// virtual time what the server's `RoomLoop` does with sockets and timers.
final class RoomHost {
    unowned let rooms: RoomSimulation
    unowned let node: SimulatedNode
    let core: Int
    private let boot: Int
    private let machine: RoomMachine
    private var effects = RoomEffects()
    /// By slot.
    private var sockets: [RoomSocket?] = []
    private var waiters: [UInt64: (RoomResult) -> Void] = [:]
    private var tokens = DrawCounter()
    /// When the core runs next.
    private var turnNs = UInt64.max

    /// Short heartbeats and small limits, so that a run of seconds reaches them.
    static let settings = {
        var settings = RoomSettings()
        settings.pingIntervalMs = 4_000
        settings.pongTimeoutMs = 3_000
        settings.queueBytes = 400
        settings.sampleRate = RateLimit(perSecond: 3, burst: 3)
        return settings
    }()

    init(_ rooms: RoomSimulation, _ node: SimulatedNode, core: Int) {
        self.rooms = rooms
        self.node = node
        self.core = core
        boot = node.boot
        let place = RoomPlace(
            node: UInt16(node.index), core: UInt16(core), cores: UInt16(node.coreCount),
            shards: node.world.scenario.shards,
            boot: node.world.random.word(.rooms, UInt64(node.index) + 1, UInt64(node.boot)))
        var settings = Self.settings
        settings.crowdScale = rooms.crowdScale
        machine =
            node.world.roomDefect.map {
                FaultyRoomMachine($0, place: place, settings: settings)
            }
            ?? RoomMachine(place: place, settings: settings)
        machine.core.regions = KnownRegions(node.world.scenario.clusterRegions?.homes ?? [])
    }

    private var world: World { rooms.world }

    func leader(of shard: ShardID) -> ShardLeader? {
        node.cores[core].node.leader(of: shard, now: node.now)
    }

    /// Runs `action` on this loop. It waits while the process is paused, and dies with it.
    func post(_ name: StaticString, atNs: UInt64, _ action: @escaping () -> Void) {
        rooms.schedule(name, node.index, atNs: atNs) { [self] in perform(name, action) }
    }

    func perform(_ name: StaticString, _ action: @escaping () -> Void) {
        guard world.alive(node.index, boot) != nil, !node.isHalted, !rooms.isFinished else {
            return
        }
        if node.isRunning { return action() }
        let step = RoomStep(name: name, subject: node.index) { [self] in perform(name, action) }
        node.backlog.append(.rooms(step))
    }

    // MARK: Inputs

    func open(_ socket: RoomSocket) {
        guard !socket.isBroken else { return }
        // Effects for the slot's last holder must not reach this one.
        execute()
        let slot = sockets.firstIndex { $0 == nil } ?? sockets.count
        if slot == sockets.count { sockets.append(nil) }
        sockets[slot] = socket
        socket.slot = UInt32(slot)
        if let room = socket.room { rooms.counts.opened(room: room, node: node.index) }
        machine.core.open(slot: UInt32(slot), format: .json, mayNameUser: true, now: node.now)
        wake()
    }

    func receive(_ message: [UInt8], from socket: RoomSocket) {
        guard let slot = socket.slot else { return }
        if let method = ViewerCommand.method(of: message) { world.received.insert(.method(method)) }
        message.withUnsafeBytes { machine.core.receive($0, slot: slot, now: node.now) }
        wake()
    }

    func setBlocked(_ isBlocked: Bool, _ socket: RoomSocket) {
        if let slot = socket.slot { machine.core.setBlocked(isBlocked, slot: slot) }
    }

    func remove(_ socket: RoomSocket) {
        guard let slot = socket.slot.take() else { return }
        sockets[Int(slot)] = nil
        if let room = socket.room {
            rooms.counts.closed(room: room, node: node.index, nowNs: world.nowNs)
        }
        machine.core.closed(slot: slot)
        wake()
    }

    /// Both ends of every connection learn that it is gone.
    func breakConnections() {
        for case let socket? in sockets {
            socket.closeFromServer(nil)
            post("a viewer's socket breaks", atNs: world.nowNs) { [self] in remove(socket) }
        }
    }

    /// Lets go of the connections, which refer to this host.
    func release() { sockets = [] }

    func submit(_ call: RoomCall, then reply: @escaping (RoomResult) -> Void) {
        let token = tokens.next()
        waiters[token] = reply
        if let name = rooms.commandNames[call] { world.received.insert(.command(name)) }
        machine.submit(call, token: token, now: node.now)
        wake()
    }

    func receive(fromBus bytes: [UInt8]) {
        guard let message = bytes.withUnsafeBytes({ try? RoomMessage(decoding: $0) }) else {
            return world.fail("bus", "a room message cannot be decoded: \(bytes)")
        }
        machine.receive(message, now: node.now)
        wake()
    }

    func signalled(_ signal: Signal) {
        machine.core.signalled(signal)
        wake()
    }

    private func read(_ query: RowQuery, id: UInt64) {
        post("the store answers rooms", atNs: world.nowNs + rooms.below(20_000_000)) { [self] in
            var reply = StoreReply.failed("the store is down or behind")
            if let rows = node.store.read(query) {
                reply = .rows(rows)
                rooms.report.storeReads += 1
            }
            machine.core.storeReplied(id, reply, now: node.now)
            wake()
        }
    }

    // MARK: Pools

    private func send(_ call: RoomEffects.PoolCall) {
        guard case .request(var request) = call.task, let user = UserID(call.user.description)
        else { preconditionFailure("these viewers call only the pools, and as numbered users") }
        request.user = user
        let socket = sockets[Int(call.slot)]
        rooms.pools.ask(request, nil, at: node, core: core) { [self] answer in
            post("the pools reply to a viewer", atNs: world.nowNs) {
                socket?.sendToViewer(pools: CallResult(answer))
            }
        }
    }

    private func query(_ pool: PoolName) {
        let request = Request(
            ticket: .unassigned, operation: .poolInfo, family: pool.family,
            pool: .of(pool.family, Text64(pool.id)), quantity: machine.core.poolWatcher.quantity)
        rooms.pools.ask(request, nil, at: node, core: core) { [self] answer in
            post("a pool replies to rooms", atNs: world.nowNs) { [self] in
                machine.core.poolReplied(pool, answer, now: node.now)
                wake()
            }
        }
    }

    private func command(for attachment: PoolAttachment) {
        let (request, payload) = attachment.command.request(spoken: node.spoken)
        rooms.pools.ask(request, payload, at: node, core: core) { [self] answer in
            post("a pool replies to rooms", atNs: world.nowNs) { [self] in
                machine.core.poolAnswered(attachment, answer, now: node.now)
                wake()
            }
        }
    }

    // MARK: Running

    private func wake() { scheduleTurn(atNs: world.nowNs + world.stepNs(node)) }

    private func scheduleTurn(atNs: UInt64) {
        guard atNs < turnNs else { return }
        turnNs = atNs
        post("turn of rooms", atNs: atNs) { [self] in
            if turnNs == atNs { run() }
        }
    }

    /// A simulated token is a user's id. The host of a story may open its room.
    private func verify(_ token: [UInt8], slot: UInt32) {
        guard let user = RoomUser(token) else { preconditionFailure("a token names no user") }
        var identity = ViewerIdentity(user: user)
        let room = "story-" + user.description.dropFirst("host-".count)
        let claims = #"{"info":{"name":"\#(user)"},"host":["\#(room)"]}"#
        let isValid = Array(claims.utf8).withUnsafeBytes { identity.readClaims($0) }
        machine.core.verified(slot: slot, isValid ? .valid(identity) : .invalid)
        wake()
    }

    private func run() {
        turnNs = .max
        let now = node.now
        machine.run(now: now, leader: leader)
        execute()
        let (dueMs, nowMs) = (machine.core.nextDueMs, Int64(now.monotonicNs / 1_000_000))
        guard dueMs < .max else { return }
        scheduleTurn(atNs: world.nowNs + 20_000 + UInt64(max(dueMs, nowMs) - nowMs) * 1_000_000)
    }

    private func execute() {
        machine.core.takeEffects(into: &effects)
        for outbound in effects.outbound { send(outbound) }
        if !effects.logCalls.isEmpty {
            node.cores[core].batch.localCalls += effects.logCalls
            node.scheduleTick(core)
        }
        for call in effects.poolCalls { send(call) }
        for pool in effects.poolQueries { query(pool) }
        for attachment in effects.attachments { command(for: attachment) }
        for (id, query, _) in effects.storeQueries { read(query, id: id) }
        for (token, result) in effects.results { waiters.removeValue(forKey: token)?(result) }
        for output in effects.outputs {
            switch output {
            case .message(let slot, let range): write(effects.bytes(range), slot)
            case .fanOut(let payload, _, let slots):
                for index in slots { write(payload, effects.recipients[index]) }
            case .close(let slot, let code):
                guard let socket = sockets[Int(slot)] else { continue }
                if ![.slow, .noPong, .stale, .disconnected].contains(code) {
                    world.fail("room-protocol", "\(socket.name) is closed: \(code)")
                }
                socket.closeFromServer(code)
                remove(socket)
            case .verify(let slot, let token): verify(token, slot: slot)
            }
        }
        effects.removeAll()
    }

    private func write(_ message: [UInt8], _ slot: UInt32) {
        sockets[Int(slot)]?.sendToViewer(machine.written(message, slot: slot))
    }

    private func send(_ outbound: RoomEffects.Outbound) {
        let peer = Int(outbound.node)
        let target = Int(outbound.key) % world.nodes[peer].coreCount
        if peer == node.index {
            let host = rooms.hosts[peer][target]
            return host.post("mail of rooms", atNs: world.nowNs + 10_000) {
                host.machine.core.receive(outbound.message)
                host.wake()
            }
        }
        guard world.bus.isUp(node.index, peer) else {
            machine.core.undeliverable(outbound.message)
            if machine.core.hasWork { wake() }
            return
        }
        var sink = ByteSink(capacity: 256)
        BusCodec.encodeRooms(key: outbound.key, into: &sink) { outbound.message.encode(into: &$0) }
        world.send(Array(sink.bytes), from: node, core, to: peer, target)
    }
}
