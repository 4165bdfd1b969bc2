import EdgeTypes
import NIOCore

/// A loop's connections by slot. A slot's generation tells its holders apart.
struct ConnectionTable {
    private(set) var slots: [ClientConnection?] = []
    private var generations: [UInt16] = []
    private var freeSlots: [UInt32] = []
    /// Succeeds when the last connection of a stopping node has closed.
    var emptied: EventLoopPromise<Void>?

    var count: Int { slots.count - freeSlots.count }

    /// The connection of a ticket; nil if it has closed, or if the ticket is not a connection's.
    subscript(ticket: Ticket) -> ClientConnection? {
        @inline(__always) get {
            let slot = Int(ticket.connection)
            guard slot < slots.count, let connection = slots[slot],
                connection.generation == ticket.generation
            else { return nil }
            return connection
        }
    }

    /// Gives a connection its slot and generation.
    mutating func add(_ connection: ClientConnection) {
        if freeSlots.isEmpty {
            connection.slot = UInt32(slots.count)
            slots.append(connection)
            generations.append(0)
        } else {
            connection.slot = freeSlots.removeLast()
            slots[Int(connection.slot)] = connection
            generations[Int(connection.slot)] &+= 1
        }
        connection.generation = generations[Int(connection.slot)]
    }

    mutating func remove(_ connection: ClientConnection) {
        precondition(slots[Int(connection.slot)] === connection)
        slots[Int(connection.slot)] = nil
        freeSlots.append(connection.slot)
    }

    /// Chooses the connections to close if all together buffer more than `share`: those that hold most,
    /// until a quarter of it is free. Back ends are spared while they hold at most half of it together.
    ///
    /// - Complexity: O(connections), and a sort if the share is exceeded.
    func overBudget(_ share: Int) -> (toClose: [ClientConnection], remainingBytes: Int) {
        var total = 0
        for connection in slots { total += connection?.bufferedBytes ?? 0 }
        guard total > share else { return ([], total) }
        let holders = slots.compactMap { $0 }.map { (connection: $0, bytes: $0.bufferedBytes) }
        var ofBackEnds = holders.reduce(0) { $0 + ($1.connection is RESPConnection ? $1.bytes : 0) }
        var chosen: [ClientConnection] = []
        for holder in holders.sorted(by: { $0.bytes > $1.bytes }) {
            guard total > share - share / 4 else { break }
            if holder.connection is RESPConnection {
                guard ofBackEnds > share / 2 else { continue }
                ofBackEnds -= holder.bytes
            }
            total -= holder.bytes
            chosen.append(holder.connection)
        }
        return (chosen, total)
    }
}
