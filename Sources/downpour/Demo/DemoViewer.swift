import Foundation

/// One simulated viewer. It stays in a room, moves to another node when its connection breaks,
/// and grabs from the rains that are announced there.
actor DemoViewer {
    /// Where the viewers connect, and how they sign in.
    struct Venue: Sendable {
        let room: String
        let host: String
        /// The HTTP port of each node.
        let ports: [Int]
        let tokens: DemoTokens
    }

    /// What the viewer has seen so far.
    struct State: Sendable {
        /// The index of the node that the viewer is subscribed on; nil while it is not subscribed.
        var node: Int?
        var chatReceived = 0
        var chatSent = 0
        /// The id and the state of the rain that was announced last.
        var rain: String?
        var rainState: String?
        /// The results of the first grab from that rain, and of its repetition.
        var grab: ViewerMessage.Grab?
        var repeatedGrab: ViewerMessage.Grab?
        /// The last error that a node replied with, temporary or not.
        var lastError: String?
    }

    nonisolated let user: String
    /// The time from a rain's opening to the viewer's grab; nil if it waits for `grab()`.
    nonisolated let reaction: Duration?
    private(set) var state = State()

    private let venue: Venue
    private let decoder = JSONDecoder()
    private var nodeIndex: Int
    private var socket: ViewerSocket?
    private var subscribing: Task<Void, Never>?
    private var lastID = 0
    /// Commands that await their replies. Each leaves within `replyTimeout`.
    private var pending: [Int: CheckedContinuation<ViewerMessage?, Never>] = [:]
    private var grabbedRain: String?
    private var hasLeft = false

    private static let replyTimeout = Duration.seconds(15)
    private static let attempts = 300
    private var channel: String { "room:" + venue.room }

    init(user: String, firstNode: Int, reaction: Duration?, venue: Venue) {
        self.user = user
        self.reaction = reaction
        self.venue = venue
        nodeIndex = firstNode
    }

    // MARK: Connection

    /// Keeps the viewer connected until `leave()`.
    func run() async {
        while !hasLeft {
            let port = venue.ports[nodeIndex]
            var waitMs = 0
            do {
                let socket = try await ViewerSocket.open(host: venue.host, port: port)
                await read(socket)
                waitMs = socket.waitMs
            } catch {
                waitMs = (error as? ViewerSocket.Rejection)?.waitMs ?? 0
            }
            let others = venue.ports.indices.filter { $0 != nodeIndex }
            nodeIndex = others.randomElement() ?? nodeIndex
            await Self.pause(afterMs: waitMs)
        }
    }

    func leave() {
        hasLeft = true
        socket?.close()
    }

    private func read(_ socket: ViewerSocket) async {
        guard !hasLeft else { return socket.close() }
        self.socket = socket
        subscribing = Task { await signIn(on: socket) }
        for await text in socket.messages {
            for line in text.utf8.split(separator: UInt8(ascii: "\n")) { receive(Data(line)) }
        }
        self.socket = nil
        subscribing?.cancel()
        state.node = nil
        for id in Array(pending.keys) { finish(id, with: nil) }
    }

    private func signIn(on socket: ViewerSocket) async {
        guard !Task.isCancelled, let token = try? venue.tokens.token(user: user, room: venue.room),
            let reply = await call("connect", ["token": token]), reply.error == nil
        else { return socket.close() }
        await subscribe()
    }

    private func subscribe() async {
        while !Task.isCancelled {
            guard let reply = await call("subscribe", ["channel": channel]) else { return }
            guard let error = reply.error, error.isRetryable else { return }
            await Self.pause(afterMs: error.waitMs)
        }
    }

    private func receive(_ line: Data) {
        // An empty object is the node's ping, and also the pong.
        guard !line.elementsEqual("{}".utf8) else {
            socket?.send("{}")
            return
        }
        guard let message = try? decoder.decode(ViewerMessage.self, from: line) else { return }
        if let error = message.error { state.lastError = "\(error.code) \(error.message ?? "")" }
        // Applied here, not by the caller, to keep the order with the pushes that follow.
        if let subscription = message.subscribe {
            state.node = nodeIndex
            for pool in subscription.data?.pools ?? [] { see(pool) }
        }
        if let id = message.id { finish(id, with: message) }
        if let seq = message.push?.pub?.data?.seq, message.push?.channel == "inbox" {
            Task { _ = await call("rpc", ["method": "inbox.ack", "data": ["seq": seq]]) }
        }
        guard let push = message.push, push.channel == channel else { return }
        if let event = push.pub?.data { see(event) }
        guard let code = push.unsubscribe?.code else { return }
        state.node = nil
        // Codes from 2500 ask the client to subscribe again, for example after a failover.
        if code >= 2_500 {
            subscribing?.cancel()
            subscribing = Task { await subscribe() }
        }
    }

    /// Sends a command. Returns nil if the connection is down or breaks before the reply.
    private func call(_ command: String, _ fields: [String: any Sendable]) async -> ViewerMessage? {
        lastID += 1
        let id = lastID
        let object: [String: Any] = ["id": id, command: fields]
        guard let socket, let data = try? JSONSerialization.data(withJSONObject: object) else {
            return nil
        }
        let timeout = Task {
            try await Task.sleep(for: Self.replyTimeout)
            socket.close()
        }
        defer { timeout.cancel() }
        return await withCheckedContinuation { continuation in
            pending[id] = continuation
            socket.send(String(decoding: data, as: UTF8.self))
        }
    }

    private func finish(_ id: Int, with reply: ViewerMessage?) {
        pending.removeValue(forKey: id)?.resume(returning: reply)
    }

    /// Waits before a retry, for a random time so that the viewers do not retry all at once.
    ///
    /// - Parameter afterMs: the wait that the node asked for, which comes first.
    private static func pause(afterMs: Int) async {
        try? await Task.sleep(for: .milliseconds(afterMs + Int.random(in: 100...400)))
    }

    // MARK: In the room

    private func see(_ event: ViewerMessage.Event) {
        if event.type == "chat" { state.chatReceived += 1 }
        guard event.type == "rain" else { return }
        if let id = event.id, event.fromViewer == true {
            if event.state == "open" { Task { await open(redPacket: id) } }
            return
        }
        if let id = event.id, let seconds = event.draw, let rounds = event.rounds {
            if event.state == "open" { Task { await enter(id, seconds: seconds, rounds: rounds) } }
            return
        }
        if event.id != state.rain {
            (state.rain, state.grab, state.repeatedGrab) = (event.id, nil, nil)
        }
        state.rainState = event.state
        // A rain that is sold out already is grabbed too: every viewer gets an outcome.
        guard event.state != "early", event.state != "closed", let reaction else { return }
        Task { await grab(after: reaction) }
    }

    /// Grabs from the announced rain, unless the viewer has done so already.
    func grab(after delay: Duration) async {
        guard let rain = state.rain, rain != grabbedRain else { return }
        grabbedRain = rain
        try? await Task.sleep(for: delay)
        let result = await requestGrab(rain)
        if state.rain == rain { state.grab = result }
    }

    /// Enters each round of a draw, until the viewer has won.
    private func enter(_ rain: String, seconds: Int, rounds: Int) async {
        try? await Task.sleep(for: .milliseconds(Int.random(in: 0..<(500 * seconds))))
        for _ in 0..<rounds {
            guard await requestGrab(rain)?.outcome == "entered" else { return }
            try? await Task.sleep(for: .seconds(seconds))
        }
    }

    /// Grabs from a visitor's red packet, late enough for other visitors to come first.
    private func open(redPacket id: String) async {
        try? await Task.sleep(for: .milliseconds(Int.random(in: 8_000...15_000)))
        _ = await requestGrab(id)
    }

    /// Sends a winning grab again, as an app does that has lost the reply.
    func repeatGrab() async {
        guard let rain = state.rain, state.grab?.isGranted == true else { return }
        state.repeatedGrab = await requestGrab(rain)
    }

    /// Retries with the same key across temporary errors and reconnects.
    private func requestGrab(_ rain: String) async -> ViewerMessage.Grab? {
        let request: [String: any Sendable] = [
            "method": "rain.grab", "data": ["id": rain, "key": "tap-1"],
        ]
        for _ in 0..<Self.attempts where !hasLeft {
            let reply = state.node == nil ? nil : await call("rpc", request)
            if let reply, reply.error?.isRetryable != true { return reply.rpc?.data }
            await Self.pause(afterMs: reply?.error?.waitMs ?? 0)
        }
        return nil
    }

    func say(_ text: String) async {
        guard state.node != nil,
            let reply = await call("publish", ["channel": channel, "data": ["text": text]])
        else { return }
        if reply.error == nil { state.chatSent += 1 }
    }

    /// Tries once. A viewer who cannot pay sends nothing.
    func send(gift: String, priceFen: Int64, count: Int) async {
        guard state.node != nil else { return }
        let data: [String: any Sendable] = [
            "room": venue.room, "gift": gift, "price": priceFen, "count": count,
            "key": UUID().uuidString,
        ]
        _ = await call("rpc", ["method": "gift.send", "data": data])
    }

    func like(times: Int) async {
        guard state.node != nil else { return }
        let data: [String: any Sendable] = ["room": venue.room, "count": times]
        _ = await call("rpc", ["method": "room.like", "data": data])
    }
}
