import EdgeBus
import EdgeTypes
import EdgeWire

/// Sends replication messages to other processes. A message is dropped if the link leads to another
/// process of that node, or if it cannot be sent. The next link starts with a new handshake, which
/// makes up for the loss.
extension LoopBus {
    /// The data link to a process; nil if there is none now.
    func connection(to other: ReplicaID) -> BusConnection? {
        dataLink(to: Int(clamping: other.node)).flatMap { $0.peer?.boot == other.boot ? $0 : nil }
    }

    private static func connection(
        to other: ReplicaID, of links: [BusLink?]
    ) -> BusConnection? {
        guard let place = Int(exactly: other.node), place < links.count,
            let connection = links[place]?.connection, connection.peer?.boot == other.boot
        else { return nil }
        return connection
    }

    func send(_ message: ReplicaMessage, _ shard: ShardID, _ to: ReplicaID) {
        guard let connection = connection(to: to) else { return }
        connection.append { BusCodec.encode(message, for: shard, into: &$0) }
        mark(connection)
    }

    func send(positions: [ShardPosition], _ to: ReplicaID) {
        guard let connection = connection(to: to) else { return }
        connection.append { BusCodec.encode(positions, into: &$0) }
        mark(connection)
    }

    /// A new partner gets its heartbeats over the data link until their own link is up.
    private func heartbeatConnection(to other: ReplicaID) -> BusConnection? {
        let own = Self.connection(to: other, of: beaconLinks)
        guard opensOnDemand else { return own }
        openHeartbeatLink(to: Int(other.node))
        return own ?? connection(to: other)
    }

    func sendBeacon(_ number: UInt64, _ to: ReplicaID) {
        guard let connection = heartbeatConnection(to: to) else { return }
        connection.append { BusCodec.encodeBeacon(number, into: &$0) }
        mark(connection)
    }

    func answerBeacon(_ number: UInt64, _ to: ReplicaID) {
        guard let connection = heartbeatConnection(to: to) else { return }
        connection.append { BusCodec.encodeBeaconAnswer(number, into: &$0) }
        mark(connection)
    }

    /// Sends journal entries, split between units into as many messages as they need.
    ///
    /// - Parameter epoch: 0 for the new entries of one step, which may belong to any shards.
    func send(entries: [UInt8], of shard: ShardID, epoch: UInt32, _ to: ReplicaID) {
        guard let connection = connection(to: to) else { return }
        entries.withUnsafeBytes { bytes in
            var start = 0
            while start < bytes.count {
                guard let first = EntryFrames.next(bytes, start) else {
                    preconditionFailure("a core's entries are whole")
                }
                var end = EntryFrames.endOfUnit(bytes, start) ?? start + first.length
                if bytes.count - start <= BusLimits.attachedBytes {
                    end = bytes.count
                } else {
                    while let next = EntryFrames.endOfUnit(bytes, end),
                        next - start <= BusLimits.attachedBytes
                    {
                        end = next
                    }
                }
                let part = UnsafeRawBufferPointer(rebasing: bytes[start..<end])
                connection.append {
                    BusCodec.encode(
                        entries: part, of: shard, epoch: epoch,
                        first: epoch == 0 ? 0 : first.sequence, into: &$0)
                }
                start = end
            }
        }
        mark(connection)
    }
}
