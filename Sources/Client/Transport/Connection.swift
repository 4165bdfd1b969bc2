import NIOCore
import NIOPosix
import NIOSSL

/// One connection to a node. It writes jobs, and matches replies to them in order.
// SAFETY: used only on the dispatcher's event loop, which is also the channel's.
final class Connection: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer

    enum State { case connecting, ready, closed }

    let node: Node
    /// Nil for a probe, which tests a node whose breaker is half open.
    let lane: Lane?
    private let dispatcher: Dispatcher
    private(set) var state = State.connecting
    /// The number of commands that have no reply yet.
    private(set) var load = 0

    private var channel: (any Channel)?
    private var connectTimer: Scheduled<Void>?
    private var jobs = CircularBuffer<Job>()
    private var output = ByteBuffer()
    private var input = ByteBuffer()
    private var replies: [Reply] = []
    /// When the latest reply came, or the connection was begun or stopped being idle.
    private(set) var progressAt = NIODeadline.now()
    private var remoteAddress: SocketAddress?

    init(to node: Node, for lane: Lane?, dispatcher: Dispatcher) {
        self.node = node
        self.lane = lane
        self.dispatcher = dispatcher
    }

    // MARK: Sending

    /// Adds a job to the next write.
    func send(_ job: Job, now: NIODeadline) {
        precondition(state == .ready)
        if jobs.isEmpty { progressAt = now }
        job.place = .sent(self)
        job.lastNode = node
        job.write(to: &output)
        load += job.attemptSize
        jobs.append(job)
    }

    func flush() {
        guard output.readableBytes > 0 else { return }
        let bytes = output
        output = ByteBufferAllocator().buffer(capacity: min(bytes.readableBytes, 1 << 20))
        channel?.writeAndFlush(bytes, promise: nil)
    }

    var isIdle: Bool { state == .ready && jobs.isEmpty }

    func isStalled(now: NIODeadline, timeout: Duration) -> Bool {
        guard let oldest = jobs.first else { return false }
        return now - progressAt > max(timeout, oldest.lane.leastReplyTimeout).timeAmount
            + oldest.wait
    }

    // MARK: Receiving

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard state != .closed else { return }
        var bytes = unwrapInboundIn(data)
        if input.readableBytes > 0 {
            input.discardReadBytes()
            input.writeBuffer(&bytes)
        } else {
            input = bytes
        }
        var failure: (any Error)?
        do { try ReplyParser.parse(&input, into: &replies) } catch { failure = error }
        // Letting go of the channel's buffer allows the channel to reuse it.
        if input.readableBytes == 0 { input = ByteBuffer() }
        if !replies.isEmpty { progressAt = .now() }
        for reply in replies where state != .closed { receive(reply) }
        replies.removeAll(keepingCapacity: true)
        if let failure { fail("\(failure)") }
    }

    private func receive(_ reply: Reply) {
        guard state == .ready else { return finishHandshake(reply) }
        guard let job = jobs.first else { return fail("a reply came without a command") }
        load -= 1
        guard job.receive(reply) else { return }
        jobs.removeFirst()
        node.breaker.commandReplied()
        dispatcher.attemptEnded(job)
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        if let lane { dispatcher.dispatch(lane) }
    }

    func channelInactive(context: ChannelHandlerContext) { fail("the connection was closed") }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { fail("\(error)") }

    // MARK: Opening and closing

    func open(tls: NIOSSLContext?) {
        let configuration = dispatcher.configuration
        let timeout = configuration.connectTimeout.timeAmount
        connectTimer = dispatcher.loop.scheduleTask(in: timeout) {
            self.fail("not connected within \(configuration.connectTimeout)")
        }
        // TLS does not allow an IP address as a server name. NIOSSL then checks the peer's address.
        let name = configuration.tlsServerName ?? node.host
        let serverName = (try? SocketAddress(ipAddress: name, port: 0)) == nil ? name : nil
        let names = NIORandomizedDNSResolver(loop: dispatcher.loop)
        ClientBootstrap(group: dispatcher.loop)
            .resolver(AvoidingResolver(base: names, avoided: node.failedAddress))
            .connectTimeout(timeout)
            .channelOption(.socketOption(.so_keepalive), value: 1)
            .connect(host: node.host, port: node.port)
            .flatMapThrowing { try self.startHandshake(on: $0, tls: tls, serverName: serverName) }
            .whenFailure { error in
                // A later turn of the loop, because a failure changes the dispatcher's lists.
                self.dispatcher.loop.execute { self.fail("\(error)") }
            }
    }

    /// Handlers are added only now, because a host with several addresses gets several channels.
    private func startHandshake(
        on channel: any Channel, tls: NIOSSLContext?, serverName: String?
    ) throws {
        guard state == .connecting else { return channel.close(promise: nil) }
        self.channel = channel
        remoteAddress = channel.remoteAddress
        if let tls {
            try channel.pipeline.syncOperations.addHandler(
                NIOSSLClientHandler(context: tls, serverHostname: serverName))
        }
        try channel.pipeline.syncOperations.addHandler(self)
        let configuration = dispatcher.configuration
        let greeting = configuration.password.map {
            Request("AUTH", .readOnly).with(configuration.username).with($0)
        }
        (greeting ?? Request("PING", .readOnly)).write(to: &output)
        flush()
    }

    private func finishHandshake(_ reply: Reply) {
        if case .error(let error) = reply { return fail("\(error)", rejection: error) }
        connectTimer.take()?.cancel()
        state = .ready
        dispatcher.connectionOpened(self)
    }

    /// Closes the connection, and counts that against the node unless the connection was idle.
    ///
    /// - Parameter rejection: the node's reply to the handshake, if that is the reason.
    func fail(_ reason: String, rejection: DownpourError? = nil) {
        guard state != .closed else { return }
        let wasIdle = isIdle
        if !wasIdle { node.failedAddress = remoteAddress }
        let message = "\(node.address): \(reason)"
        close(message)
        if !wasIdle { dispatcher.connectionFailed(self, message, rejection: rejection) }
    }

    func close(_ reason: String) {
        guard state != .closed else { return }
        state = .closed
        connectTimer.take()?.cancel()
        node.connections.removeAll { $0 === self }
        channel.take()?.close(promise: nil)
        while let job = jobs.popFirst() {
            job.connectionLost(DownpourError(.connectionLost, reason))
            dispatcher.attemptEnded(job)
        }
    }
}
