import CapacitySimulator
import NIOCore

/// One of the load generator's connections, and the requests whose replies come next on it.
final class LoadLine: BufferedLine {
    enum Role {
        /// Many users' requests go over it.
        case shared
        /// It is opened for one request.
        case single
        /// A user's WebSocket. `signIn` writes its first commands, and returns their number.
        case viewer(signIn: (inout ByteBuffer) throws -> Int)
    }

    let via: Entrance.Via
    let role: Role
    /// Which node it leads to. A viewer moves on to the next node when its connection breaks.
    var node: Int
    var waiting = CircularBuffer<LoadJob>(initialCapacity: 2)
    /// True while it is in the driver's list of lines to flush, or of idle lines.
    var isDirty = false
    var isIdle = false
    /// Replies to the greeting that are still to come.
    private var greetings = 0
    private var isUpgraded = false

    /// True once the node has accepted the greeting.
    var isOpen: Bool { socket != nil && greetings == 0 }

    init(via: Entrance.Via, role: Role, node: Int) {
        self.via = via
        self.role = role
        self.node = node
    }

    func connect(to address: SocketAddress, of target: LoadTarget) throws {
        try open(to: address, tls: target.tls(for: via))
        let isShared = if case .shared = role { true } else { false }
        switch via {
        case .resp: greetings = target.greetRESP(isShared: isShared, to: &output)
        case .http:
            if isShared { output.writeStaticString(LoadRequests.healthCheck) }
            greetings = isShared ? 1 : 0
        case .websocket:
            output.writeString(LoadRequests.upgrade())
            greetings = 1
        }
    }

    /// Closes the socket, and returns the requests that got no reply.
    func close() -> CircularBuffer<LoadJob> {
        defer { waiting = CircularBuffer(initialCapacity: 2) }
        isUpgraded = false
        disconnect()
        return waiting
    }

    enum Input {
        case reply(LoadJob, LoadReply)
        case roomEvent
    }

    /// Reads all input, and passes on what it holds.
    ///
    /// - Parameter untilEnd: true if the node has closed its side, so that the end must be read.
    func read(
        into buffer: UnsafeMutableRawBufferPointer, untilEnd: Bool, readsFields: Bool,
        _ take: (Input) -> Void
    ) throws {
        try read(into: buffer, untilEnd: untilEnd, expecting: via) {
            try parse($0, readsFields, take)
        }
    }

    /// - Returns: the number of bytes that complete replies took.
    private func parse(
        _ bytes: UnsafeRawBufferPointer, _ readsFields: Bool, _ take: (Input) -> Void
    ) throws -> Int {
        var reader = ReplyReader(bytes)
        while !isUpgraded,
            let reply = via == .resp ? reader.resp(readsFields: readsFields) : reader.http()
        {
            try accept(reply, take)
            guard case .viewer(let signIn) = role else { continue }
            isUpgraded = true
            greetings = try signIn(&output)
        }
        while isUpgraded, let frame = reader.frame() {
            var payload = frame.payload
            guard frame.opcode != 8 else {
                let code = bytes[payload].prefix(2).reduce(0) { ($0 << 8) | Int($1) }
                throw LoadFailure(
                    description: "the node closed the WebSocket with code \(code)",
                    isRefusal: code == 3_500)
            }
            while frame.opcode == 1, !payload.isEmpty {
                switch reader.message(from: &payload) {
                case .ping: LoadRequests.frame("{}", to: &output)
                case .reply(let reply): try accept(reply, take)
                case .event: take(.roomEvent)
                case .other: break
                }
            }
        }
        return reader.position
    }

    @inline(__always)
    private func accept(_ reply: LoadReply, _ take: (Input) -> Void) throws {
        if greetings > 0 {
            guard !reply.isError else {
                throw LoadFailure(
                    description: via == .resp
                        ? reply.explanation : "the node replied \(reply.text)",
                    isRefusal: !reply.isTemporary)
            }
            greetings -= 1
        } else if let job = waiting.popFirst() {
            take(.reply(job, reply))
        }
    }
}
