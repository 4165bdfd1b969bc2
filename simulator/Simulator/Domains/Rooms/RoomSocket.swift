import ViewerProtocol

/// The viewer's end of a `RoomSocket`.
protocol RoomClient: AnyObject {
    /// The connection that the client reads from.
    var socket: RoomSocket? { get }

    func receive(_ message: [UInt8])
    /// The server encodes such a reply outside the room core, so it arrives here as a value.
    func poolsReplied(_ result: CallResult)
    /// - Parameter code: nil if the connection broke.
    func closed(_ code: CloseCode?)
}

/// One WebSocket connection. Messages arrive in order in each direction.
///
/// After a partition has dropped a message, nothing more passes, and each end has to notice the
/// silence by its heartbeat.
final class RoomSocket {
    private weak var client: (any RoomClient)?
    /// For messages and traces.
    let name: String
    /// The place in `RoomSimulation.ids` of the room that the client watches, if it is one of them.
    let room: Int?
    let host: RoomHost
    /// Set while the server has the connection.
    var slot: UInt32?
    private(set) var isBroken = false
    private var lastUpNs: UInt64 = 0
    private var lastDownNs: UInt64 = 0
    /// The viewer reads nothing until then.
    private var stalledUntilNs: UInt64 = 0
    private var isBlocked = false

    private static let delays = LinkShapes().crossRegion

    init(_ client: any RoomClient, _ host: RoomHost, name: String, room: Int?) {
        self.client = client
        self.name = name
        self.room = room
        self.host = host
        toServer("a viewer connects") { [self] in host.open(self) }
    }

    private var rooms: RoomSimulation { host.rooms }
    private var link: Network.Link { rooms.world.network.links[host.node.index] }

    private func arrivalNs() -> UInt64 {
        rooms.world.nowNs + Self.delays.sampleNs(rooms.word())
    }

    func sendToServer(_ message: [UInt8]) {
        toServer("a viewer's command") { [self] in host.receive(message, from: self) }
    }

    func closeFromViewer() { toServer("a viewer leaves") { [self] in host.remove(self) } }

    func sendToViewer(_ message: [UInt8]) {
        if rooms.world.nowNs < stalledUntilNs, !isBlocked {
            isBlocked = true
            host.setBlocked(true, self)
            host.post("a viewer's socket drains", atNs: stalledUntilNs) { [self] in
                isBlocked = false
                host.setBlocked(false, self)
            }
        }
        toViewer("a message for a viewer") { $0.receive(message) }
    }

    func sendToViewer(pools result: CallResult) {
        toViewer("a reply of the pools for a viewer") { $0.poolsReplied(result) }
    }

    func closeFromServer(_ code: CloseCode?) { toViewer("a viewer is closed") { $0.closed(code) } }

    func stall(forNs: UInt64) {
        if !isBlocked { stalledUntilNs = rooms.world.nowNs + forNs }
    }

    private func toServer(_ name: StaticString, _ action: @escaping () -> Void) {
        lastUpNs = max(lastUpNs, arrivalNs())
        rooms.schedule(name, host.node.index, atNs: lastUpNs) { [self] in
            if link.cutsRequests > 0 { isBroken = true }
            if !isBroken { host.perform(name, action) }
        }
    }

    private func toViewer(_ name: StaticString, _ action: @escaping (any RoomClient) -> Void) {
        lastDownNs = max(lastDownNs, stalledUntilNs, arrivalNs())
        rooms.schedule(name, host.node.index, atNs: lastDownNs) { [self] in
            if link.cutsReplies > 0 { isBroken = true }
            if !isBroken, let client, client.socket === self { action(client) }
        }
    }
}
