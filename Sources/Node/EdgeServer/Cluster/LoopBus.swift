import EdgeBus
import EdgeCluster
import EdgeCore
import EdgeMemory
import EdgeTypes
import EdgeWire
import Logging
import NIOCore
import Pools
import Synchronization

/// One event loop's links to the other nodes, with the requests in flight in both directions.
///
/// A loop sends requests and shard messages on the links that it has dialed (see `LinkDemand`), and
/// replies come back on the same links. Other nodes' requests arrive on the links that they have
/// dialed. The core runs them together with the requests of this loop's clients, and their replies
/// are sent once they are durable.
package final class LoopBus: BusOwner, @unchecked Sendable {
    // SAFETY: all mutable state is confined to the loop's `eventLoop`.
    unowned let loop: ServerLoop
    private(set) var plan: ClusterPlan
    private let node: BusNode
    let view: ClusterView
    let monitor: LinkMonitor
    private var linkTimer: GridTimer?
    let log: Logger
    /// The data links by node number; nil for this node.
    private(set) var links: [BusLink?] = []
    /// The links for heartbeats and link reports by node number, which only the first loop has.
    /// They are separate so that queued data or a slow disk cannot make a node look dead.
    private(set) var beaconLinks: [BusLink?] = []
    var heartbeats = HeartbeatDemand()
    var demand = LinkDemand<() -> Void>()
    private(set) var hasStopped = false
    var linkTicks = 0
    var lastNews: (report: LinkReport, pace: PaceReport?, card: NodeCard)?
    /// All connections that are up, both dialed and accepted.
    private(set) var connections: [BusConnection] = []
    private var dirty: [BusConnection] = []
    /// The last failed handshake that was logged, by the dialed address. The empty key stands for
    /// all accepted connections.
    package private(set) var refusals: [String: (end: BusEnd, at: NIODeadline)] = [:]

    /// By connection: the pieces of a message about events that is not complete yet.
    var eventPieces: [ObjectIdentifier: [UInt8]] = [:]
    private var asked = SlotTable<Asked>()
    private var owed = SlotTable<Owed>()
    private var held: [Held<HeldReply>] = []
    /// The cluster protocol that was last passed to the core.
    private(set) var spoken: UInt16?
    package var statistics = LoopBusStatistics()
    /// True while the node is stopping. New requests from other nodes are rejected, and accepted
    /// ones still get their replies.
    var isClosing = false
    /// Nil unless the cluster has replicas.
    package var replicas: LoopReplicas?

    /// The `Ticket.connection` value that marks a request from another node.
    static let ticketSlot = UInt32.max - 1

    /// A request that this loop has forwarded to another node, and that awaits its reply.
    private struct Asked {
        var node: Int
        var connection: BusConnection
        var ticket: Ticket
    }

    /// A request from another node, to which this loop owes a reply.
    private struct Owed {
        var connection: BusConnection
        var id: UInt64
    }

    private struct HeldReply {
        var reply: Reply
        var body: Value?
    }

    package init(
        _ loop: ServerLoop, _ plan: ClusterPlan, _ node: BusNode, _ view: ClusterView,
        _ monitor: LinkMonitor, _ log: Logger
    ) {
        self.loop = loop
        self.plan = plan
        self.node = node
        self.view = view
        self.monitor = monitor
        self.log = log
        makeLinks()
    }

    /// Creates the missing links, and replaces those whose node has a new address.
    private func makeLinks() {
        makeLinks(&links, .work)
        demand.grow(nodes: links.count)
        if loop.index == 0 { makeLinks(&beaconLinks, .beacons) }
    }

    private func makeLinks(_ links: inout [BusLink?], _ purpose: BusPurpose) {
        while links.count < plan.nodes.count { links.append(nil) }
        for number in plan.nodes.indices where number != plan.own {
            let peer = plan.nodes[number]
            if let link = links[number] {
                guard link.host != peer.host || link.port != peer.bus else { continue }
                link.close()
            }
            let salt = UInt64(loop.index) << 32 | UInt64(purpose.rawValue) << 16 | UInt64(number)
            links[number] = BusLink(
                on: loop.eventLoop, to: peer.host, port: peer.bus, node: node, owner: self,
                jitterSeed: Hash64.mix(node.hello.boot, salt), purpose: purpose, loop: loop.index)
        }
    }

    // MARK: Links

    /// Starts dialing the links that are needed. Call it on the loop.
    package func start() {
        suspendRemovedLinks()
        for node in links.indices {
            if !dialsOnDemand { stopWaiting(for: node) }
            if !demand.isClosed(node) { links[node]?.start() }
        }
        if !opensOnDemand { for link in beaconLinks { link?.start() } }
        // The core must know of a peak before it has a layout, so that it waits for one.
        (loop as? NodeLoop)?.core.setHasPeak(view.hasPeak)
        if loop.index == 0 { renewLayout() }
        loop.batch.regions = plan.regions
        loop.homeRegions = plan.regions.homes
        speak()
        let regions = plan.regions.ofNode
        monitor.withHealth { health, _ in health.grow(regions: regions) }
        guard linkTimer == nil, !hasStopped else { return }
        let interval = TimeAmount.nanoseconds(Int64(LinkHealth.tickNs))
        // Nodes take turns in groups, so that the probes of a large cluster do not all arrive at
        // once.
        let phase = TimeAmount.milliseconds(Int64(plan.own / 32 * 50))
        // This retain cycle lasts until `stop`. A weak reference would slow down every later retain
        // of this object.
        linkTimer = GridTimer(on: loop.eventLoop, every: interval, phase: phase) { [self] in
            checkLinks()
        }
    }

    /// Adopts a plan with new nodes or changed addresses. Call it on the loop.
    func follow(_ next: ClusterPlan) {
        guard !isClosing else { return }
        let before = plan
        plan = next
        makeLinks()
        start()
        // A node that has just joined may have dialed before this loop knew of it.
        for connection in connections where !connection.isDialed {
            let name = connection.peer?.name
            guard before.number(of: name) == nil, let number = plan.number(of: name) else {
                continue
            }
            hear(connection)
            replicas?.linkUp(connection, number)
        }
    }

    /// Stops accepting requests from other nodes, and tells them that this node is stopping. Call
    /// it on the loop.
    package func beginClosing() {
        isClosing = true
        for connection in connections where !connection.isDialed { sayClosing(connection) }
    }

    /// True once every peer has confirmed that it sends no more requests to this stopping node.
    /// Their
    /// earlier requests have arrived by then, so closing the links leaves none of them in doubt.
    package var isHeard: Bool {
        connections.allSatisfy { $0.isDialed || $0.purpose != .work || $0.isQuiet }
    }

    private func sayClosing(_ connection: BusConnection) {
        guard connection.purpose == .work,
            connection.append({ BusCodec.encodeClosing(into: &$0) })
        else { return }
        mark(connection)
    }

    /// Handles `closing`: the peer is stopping, or confirms that it knows that this node is.
    private func fallSilent(_ connection: BusConnection) {
        if connection.isDialed, !connection.isQuiet { sayClosing(connection) }
        connection.isQuiet = true
    }

    /// Closes all links for good. Call it on the loop.
    package func stop() {
        isClosing = true
        hasStopped = true
        linkTimer?.cancel()
        linkTimer = nil
        for node in links.indices { stopWaiting(for: node) }
        for link in links + beaconLinks { link?.close() }
        for connection in connections { connection.close() }
    }

    func awaitsReply(from node: Int) -> Bool { asked.contains { $0.node == node } }

    /// Gives all loops the layout for new pools, if it has changed. On the first loop.
    func renewLayout() {
        guard let layout = view.changedLayout(ownLoops: loop.peers.count) else { return }
        let hasPeak = view.hasPeak
        for peer in loop.peers {
            peer.eventLoop.execute {
                (peer.layout, peer.batch.layout) = (layout, layout)
                (peer as? NodeLoop)?.core.setHasPeak(hasPeak)
                peer.scheduleTick()
            }
        }
    }

    package func linkUp(_ connection: BusConnection) {
        connections.append(connection)
        if !hasStopped {
            connection.leaveSweepsToOwner(every: .nanoseconds(Int64(LinkHealth.tickNs)))
        }
        hear(connection)
        guard connection.isDialed else {
            if isClosing { sayClosing(connection) }
            // The peer is evidently running, so the links to it can skip their backoff.
            if let number = plan.number(of: connection.peer?.name) {
                dialNow(number)
                onFirstLoop {
                    $0.dialNow(number)
                    // The link before this one may have lost an announcement.
                    if $0.accessAnnouncer == number { $0.loop.access.onNews?() }
                }
                if connection.purpose == .beacons { returnHeartbeatLink(to: number) }
                replicas?.linkUp(connection, number)
            }
            return
        }
        guard let number = number(of: connection) else { return connection.close() }
        guard connection.purpose == .work else { return }
        stopWaiting(for: number)
        if loop.index == 0 { shareLink(to: number, boot: connection.peer?.boot) }
        loop.batch.linked.append(UInt16(number))
        replicas?.linkUp(connection, number)
        loop.scheduleTick()
    }

    /// Records the node number, loops and versions in a peer's handshake. That may change the
    /// cluster's protocol.
    private func hear(_ connection: BusConnection) {
        guard let hello = connection.peer, let number = plan.number(of: hello.name) else { return }
        connection.peerNumber = number
        if hello.loops > 0 { view.hear(number, loops: Int(hello.loops), ports: hello.loopPorts) }
        let before = (view.agreedProtocol, view.protocolFloor)
        view.hear(number, hello.versions, agreed: hello.agreed)
        let announce: @Sendable () -> Void = { [peers = loop.peers] in
            for peer in peers { peer.eventLoop.execute { peer.bus?.speak() } }
        }
        let floor = view.withVersions { $0.dueFloor }
        view.floorWriter?.persist(floor) { [view] in
            if view.withVersions({ $0.adopt(floor: floor) }) { announce() }
        }
        // The floor may also have passed this peer during its handshake.
        if (view.agreedProtocol, view.protocolFloor) != before || hello.versions.newest < floor {
            announce()
        }
    }

    /// Passes the cluster's protocol to the core, and closes connections whose version is below the
    /// floor. Call it on the loop.
    func speak() {
        node.agreedProtocol = view.agreedProtocol
        let floor = view.protocolFloor
        node.require(protocol: floor)
        for connection in connections where connection.version < floor { connection.close() }
        let told = view.spoken
        guard told != spoken else { return }
        log.info("cluster protocol in use", metadata: ["protocol": "\(told)"])
        spoken = told
        loop.batch.spoken = told
        loop.scheduleTick()
    }

    /// The number of the node that a dialed link leads to; nil if a different node has the planned
    /// address.
    private func number(of connection: BusConnection) -> Int? {
        let links = connection.purpose == .work ? links : beaconLinks
        guard let number = links.firstIndex(where: { $0?.connection === connection }) else {
            return nil
        }
        if plan.number(of: connection.peer?.name) == number { return number }
        statistics.misplaced &+= 1
        log.warning(
            "a different node replies at the address given in the topology",
            metadata: [
                "wanted": "\(plan.nodes[number].name)",
                "found": "\(connection.peer.map { "\($0.name)" } ?? "nobody")",
            ])
        return nil
    }

    package func linkDown(_ connection: BusConnection, _ end: BusEnd) {
        connections.removeAll { $0 === connection }
        eventPieces[ObjectIdentifier(connection)] = nil
        replicas?.linkDown(connection)
        guard connection.isDialed, connection.purpose == .work else { return }
        if loop.index == 0 {
            let others = connections.contains {
                $0.isDialed && $0.purpose == .work && $0.peerNumber == connection.peerNumber
            }
            if !others { monitor.linkedNodes.withLock { $0[connection.peerNumber] = nil } }
        }
        loop.startedRooms?.linkChanged()
        // These requests were sent, so their outcome is unknown.
        for request in asked.takeAll(where: { $0.connection === connection }) {
            let reply = Reply(ticket: request.ticket, shape: .error, error: .unknown)
            loop.answered(reply, .text("the link to \(plan.nodes[request.node].name) broke"))
        }
    }

    package func linkFailed(_ connection: BusConnection, _ end: BusEnd) {
        switch end {
        case .refused, .rejected, .stranger: break
        default: return
        }
        // All loops see the same failure, so only the first one logs it.
        guard loop.index == 0 else { return }
        let link = connection.link
        let place = link.map { "\($0.host):\($0.port)" } ?? ""
        let now = connection.eventLoop?.now ?? .now()
        if let told = refusals[place], told.end == end, now - told.at < .minutes(1) { return }
        refusals[place] = (end, now)
        log.warning(
            link == nil ? "rejected a connection from a node" : "the handshake with a node failed",
            metadata: [
                "address": "\(link == nil ? connection.address?.hostAndPort ?? "" : place)",
                "reason": "\(end)",
            ])
    }

    /// True while the journal of any loop is far behind. The node then reads none of its data
    /// links, because entries for that loop's core arrive on all of them.
    package var isOverloaded: Bool { loop.peers.contains { $0.disk.isHeldBack } }

    /// Resumes reading the links, after the loop has caught up.
    func resume() { for connection in connections { connection.resume() } }

    // MARK: Sending

    /// Forwards a request to another node, or rejects it if that node cannot be reached.
    func ask(_ forward: Forward) {
        let node = forward.to.node
        if let connection = dataLink(to: node) {
            if ask(forward, on: connection) { return }
        } else if awaitLink(to: node, { [unowned self] in ask(forward) }) {
            return
        }
        loop.rejectUnreachable(forward.request.ticket)
    }

    /// - Returns: false if nothing was sent.
    private func ask(_ forward: Forward, on connection: BusConnection) -> Bool {
        let node = forward.to.node
        guard !connection.isOverloaded, !connection.isQuiet else { return false }
        let id = asked.add(
            Asked(node: node, connection: connection, ticket: forward.request.ticket))
        if let note = loop.tracer?.note(for: forward.request.ticket, id: id) {
            _ = connection.append { note.encode(into: &$0) }
        }
        let request = forward.request
        let isTaken = connection.append { sink in
            if let payload = forward.payload {
                BusCodec.encode(request, payload, id: id, hops: request.hops, into: &sink)
            } else {
                BusCodec.encode(request, id: id, hops: request.hops, into: &sink)
            }
        }
        if !isTaken {
            _ = asked.take(id)
            return false
        }
        statistics.asked &+= 1
        if forward.request.operation == .grab || forward.request.operation == .reserve
            || forward.request.operation == .cartReserve,
            forward.request.ticket.connection != Self.ticketSlot
        {
            statistics.forwardedGrabs &+= 1
        }
        mark(connection)
        return true
    }

    /// Sends a committed shard message if its node can be reached. Otherwise the core resends it
    /// later.
    func send(_ frame: OutboundFrame) {
        if frame.to == .everyNode {
            for link in links.indices { send(frame.frame, frame.shard, to: link) }
        } else {
            send(frame.frame, frame.shard, to: frame.to.node)
        }
    }

    private func send(_ frame: ShardMessage, _ shard: ShardID, to node: Int) {
        guard let connection = dataLink(to: node) else {
            // A sold-out certificate must not grow old in the queue. The core sends it again when
            // the link is up.
            guard PoolMachine.isNews(frame, afterNs: .max) else { return }
            _ = awaitLink(to: node) { [unowned self] in send(frame, shard, to: node) }
            return
        }
        // A slow peer gets the message later, because the core resends unconfirmed messages.
        guard !connection.isOverloaded else { return }
        if connection.append({ BusCodec.encode(frame, for: shard, into: &$0) }) {
            mark(connection)
        }
    }

    func mark(_ connection: BusConnection) {
        guard connection.mark == 0 else { return }
        connection.mark = 1
        dirty.append(connection)
        if !loop.willFlushLinks { loop.scheduleTick() }
    }

    /// Encrypts and writes the output that this tick has queued. Call it at the end of the tick.
    func flush() {
        guard !dirty.isEmpty else { return }
        // A link that closes during the flush may queue replies on other links. Those are sent with
        // the next tick.
        var connections: [BusConnection] = []
        swap(&connections, &dirty)
        for connection in connections {
            connection.mark = 0
            connection.flush()
        }
        connections.removeAll(keepingCapacity: true)
        if dirty.isEmpty { swap(&connections, &dirty) }
    }

    // MARK: Receiving

    package func received(
        _ message: BusMessage, _ attached: UnsafeRawBufferPointer, on connection: BusConnection
    ) {
        guard !loop.isHalted else { return refuse(message, on: connection) }
        if isClosing, message.isAsked { return refuse(message, on: connection) }
        switch message {
        case .request(_, _, let request) where !request.operation.takes(nil),
            .command(_, _, let request, _) where !isSound(message, request):
            // The request is malformed, because of another version or a bug. It must not reach the
            // core.
            statistics.unknown &+= 1
            return connection.close()
        case .request(let id, let hops, let request):
            if let request = owing(id, hops, request, connection) {
                loop.mail.takeForward(request, nil, to: &loop.batch)
            }
        case .command(let id, let hops, let request, let payload):
            if let request = owing(id, hops, request, connection) {
                loop.mail.takeForward(request, payload, to: &loop.batch)
            }
        case .reply(let id, var reply, let body):
            // Ignore a late reply from a link that broke: its client has had an error already.
            guard let request = asked.take(id) else { return }
            reply.ticket = request.ticket
            loop.answered(reply, body)
        case .frame(let shard, let frame):
            let delayNs = UInt64(max(0, connection.greatestDelay.nanoseconds))
            if PoolMachine.isNews(frame, afterNs: delayNs) {
                loop.received(frame, for: shard)
            } else {
                statistics.stale &+= 1
            }
        case .replica, .positions, .entries, .copy, .beacon, .beaconAnswer:
            guard let replicas else {
                statistics.unknown &+= 1
                break
            }
            replicas.received(message, attached, on: connection)
        case .rooms(let key) where key == TraceNote.key:
            loop.tracer?.receive(note: attached, on: connection)
        case .rooms(let key) where key == NodeCard.key:
            return received(card: attached, on: connection)
        case .rooms(let key) where key == Self.paceKey:
            return received(pace: attached, on: connection)
        case .rooms(let key) where key == Self.proofKey:
            return received(proof: attached, on: connection)
        case .rooms(let key) where key == Self.eventsKey:
            return received(events: attached, on: connection)
        case .rooms(let key) where key == Self.accessNewsKey:
            return onFirstLoop { $0.loop.access.onNews?() }
        case .rooms(let key):
            if !loop.rooms.received(attached, key: key) { statistics.unknown &+= 1 }
        case .closing: fallSilent(connection)
        case .links(let report): return received(report, on: connection)
        case .ping, .pong, .probe: statistics.unknown &+= 1
        }
        loop.scheduleTick()
    }

    /// Rejects a request because the node is stopping. The request was not applied.
    private func refuse(_ message: BusMessage, on connection: BusConnection) {
        let (id, ticket): (UInt64, Ticket)
        switch message {
        case .request(let number, _, let request): (id, ticket) = (number, request.ticket)
        case .command(let number, _, let request, _): (id, ticket) = (number, request.ticket)
        default: return
        }
        reply(
            Reply(ticket: ticket, shape: .error, error: .tryAgain), .text("this node stops"),
            Owed(connection: connection, id: id))
        connection.mark = 0
        connection.flush()
    }

    package func receivedAll(on connection: BusConnection) {}

    private func isSound(_ message: BusMessage, _ request: Request) -> Bool {
        guard case .command(_, _, _, let payload) = message, request.operation.takes(payload)
        else { return false }
        guard case .definition(let definition, _) = payload else { return true }
        return PoolKey.of(definition.kind.family, definition.name) == request.pool
    }

    /// Registers another node's request, and returns it with a local ticket that leads back to the
    /// link. If too many requests are open, it rejects the request and returns nil.
    private func owing(
        _ id: UInt64, _ hops: UInt8, _ request: Request, _ connection: BusConnection
    ) -> Request? {
        guard owed.count < loop.limits.forwardsPerLoop else {
            let refusal = Reply(
                ticket: request.ticket, shape: .error, error: .tryAgain)
            reply(refusal, .text("this node is too busy"), Owed(connection: connection, id: id))
            return nil
        }
        statistics.owed &+= 1
        let number = owed.add(Owed(connection: connection, id: id))
        var request = request
        request.hops = hops
        request.ticket = Ticket(
            core: loop.index, generation: UInt16(truncatingIfNeeded: number >> 32),
            connection: Self.ticketSlot, position: UInt32(truncatingIfNeeded: number))
        loop.tracer?.receive(request: id, as: request.ticket, on: connection)
        return request
    }

    // MARK: Replying

    /// Replies to another node's request, or holds the reply until `needs` is met.
    func answer(_ reply: Reply, _ body: Value?, needs: Release) {
        if needs.position == 0 || loop.mayLeave(needs) {
            finish(reply, body)
        } else {
            held.append(Held(needs: needs, item: HeldReply(reply: reply, body: body)))
        }
    }

    /// Sends the held replies that may now be sent.
    func release() {
        guard !held.isEmpty else { return }
        for answer in held.take(where: loop.mayLeave) { finish(answer.reply, answer.body) }
    }

    /// Fails the held replies that wait on any of these streams. Their writes may be lost, so the
    /// outcome is unknown.
    func fail(_ streams: UInt64) {
        for answer in held.take(where: { $0.isAmong(streams) }) {
            finish(
                Reply(ticket: answer.reply.ticket, shape: .error, error: .unknown),
                ServerLoop.movedText)
        }
    }

    private func finish(_ reply: Reply, _ body: Value?) {
        guard
            let request = owed.take(
                slot: reply.ticket.position, generation: reply.ticket.generation)
        else { preconditionFailure("another node's request was answered twice") }
        loop.tracer?.didServe(reply)
        self.reply(reply, body, request)
    }

    private func reply(_ reply: Reply, _ body: Value?, _ request: Owed) {
        let connection = request.connection
        var fits = true
        let isTaken = connection.append { sink in
            if let body {
                fits = BusCodec.encode(reply, body, id: request.id, into: &sink)
                guard !fits else { return }
                // The reply does not fit into a message, so the requester gets an error instead.
                let refusal = Reply(ticket: reply.ticket, shape: .error, error: .badArgument)
                fits = BusCodec.encode(
                    refusal, .text("the answer is too long: ask for less"), id: request.id,
                    into: &sink)
            } else {
                BusCodec.encode(reply, id: request.id, into: &sink)
            }
        }
        precondition(fits, "a short text does not fit into a message")
        if isTaken { mark(connection) }
    }
}

extension BusMessage {
    /// True for a request, whose sender waits for a reply.
    fileprivate var isAsked: Bool {
        switch self {
        case .request, .command: true
        case .reply, .frame, .replica, .entries, .copy, .beacon, .beaconAnswer, .ping, .pong,
            .closing, .rooms, .probe, .links, .positions:
            false
        }
    }
}

/// Counters of a loop's links since the loop started.
package struct LoopBusStatistics: Sendable {
    /// Requests forwarded to other nodes. `owed` counts those received from other nodes.
    package var asked: UInt64 = 0
    package var owed: UInt64 = 0
    /// The grabs and reservations of this node's clients among `asked`.
    package var forwardedGrabs: UInt64 = 0
    /// Messages that are waiting for a link to be dialed.
    package var awaitingLinks: UInt64 = 0
    /// Messages that this node could not use, such as those of later versions.
    package var unknown: UInt64 = 0
    /// Sold-out certificates that were dropped because they may have been in flight for too long.
    package var stale: UInt64 = 0
    /// Links that led to another node than the topology says.
    package var misplaced: UInt64 = 0

    package init() {}

    package mutating func add(_ other: LoopBusStatistics) {
        asked += other.asked
        owed += other.owed
        forwardedGrabs += other.forwardedGrabs
        awaitingLinks += other.awaitingLinks
        unknown += other.unknown
        stale += other.stale
        misplaced += other.misplaced
    }
}
