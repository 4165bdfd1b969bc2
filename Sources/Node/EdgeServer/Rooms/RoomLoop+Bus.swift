import EdgeBus
import EdgeMachine
import EdgeMemory
import EdgeWire
import Rooms

/// What rooms have sent to other nodes and received from them.
package struct RoomBusCounters: Sendable {
    package var batchesSent: UInt64 = 0
    package var batchesReceived: UInt64 = 0
    /// Direct messages and notices from a directory to a node that holds the user.
    package var deliveriesSent: UInt64 = 0
    package var deliveriesReceived: UInt64 = 0
    /// Messages for a node that could not be reached, or whose link was full.
    package var undeliverable: UInt64 = 0
}

/// Room messages between event loops and between nodes.
extension RoomLoop {
    /// Rooms leave the rest of a link's buffer to pools and replication.
    private static let linkBytes = 2 << 20

    func send(_ outbound: RoomEffects.Outbound) {
        guard let links = loop.bus, Int(outbound.node) != links.plan.own else {
            return pass(outbound.message, key: outbound.key)
        }
        let node = Int(outbound.node)
        let link = links.dataLink(to: node)
        if link == nil, links.awaitLink(to: node, { [self] in send(outbound) }) { return }
        guard let link,
            link.outputBytes < outbound.message.importance.share(of: Self.linkBytes),
            link.append({
                BusCodec.encodeRooms(key: outbound.key, into: &$0) {
                    outbound.message.encode(into: &$0)
                }
            })
        else {
            bus.undeliverable += 1
            core.undeliverable(outbound.message)
            if core.hasWork { wake() }
            return
        }
        links.mark(link)
        if case .batch = outbound.message { bus.batchesSent += 1 }
        if case .toUser(_, .deliver) = outbound.message { bus.deliveriesSent += 1 }
    }

    /// Takes a message from another node.
    ///
    /// - Returns: false if the bytes are not a room message.
    func received(_ bytes: UnsafeRawBufferPointer, key: UInt16) -> Bool {
        guard let message = try? RoomMessage(decoding: bytes) else { return false }
        if case .batch = message { bus.batchesReceived += 1 }
        if case .toUser(_, .deliver) = message { bus.deliveriesReceived += 1 }
        pass(message, key: key)
        return true
    }

    private func pass(_ message: RoomMessage, key: UInt16) {
        let target = Int(key) % max(1, loop.peers.count)
        guard target == Int(loop.index) else {
            return loop.mail.outgoing[target].rooms.append(message)
        }
        core.receive(message)
        wake()
    }
}
