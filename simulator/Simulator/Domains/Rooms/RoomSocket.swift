/// One WebSocket connection. Messages arrive in order in each direction.
///
/// After a partition has dropped a message, nothing more passes, and each end has to notice the
/// silence by its heartbeat.
final class RoomSocket {
    unowned let viewer: RoomViewer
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

    init(_ viewer: RoomViewer, _ host: RoomHost) {
        self.viewer = viewer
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
        toViewer("a message for a viewer") { [self] in viewer.receive(message) }
    }

    func closeFromServer() { toViewer("a viewer is closed") { [self] in viewer.disconnect() } }

    func stall(forNs: UInt64) {
        if !isBlocked { stalledUntilNs = rooms.world.nowNs + forNs }
    }

    private func toServer(_ name: StaticString, _ action: @escaping () -> Void) {
        lastUpNs = max(lastUpNs, arrivalNs())
        rooms.schedule(name, viewer.index, atNs: lastUpNs) { [self] in
            if link.cutsRequests > 0 { isBroken = true }
            if !isBroken { host.perform(name, action) }
        }
    }

    private func toViewer(_ name: StaticString, _ action: @escaping () -> Void) {
        lastDownNs = max(lastDownNs, stalledUntilNs, arrivalNs())
        rooms.schedule(name, viewer.index, atNs: lastDownNs) { [self] in
            if link.cutsReplies > 0 { isBroken = true }
            if !isBroken, viewer.socket === self { action() }
        }
    }
}
