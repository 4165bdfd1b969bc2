import EdgeMemory

/// Finds the first use of each socket in a turn, since one read or write carries all of a turn's
/// messages on that socket.
struct SocketTally: ~Copyable {
    /// For each socket, the last round that used it.
    private var rounds: PlainList<UInt64>
    private var round: UInt64 = 1

    init(sockets: Int) {
        rounds = PlainList(capacity: sockets)
        for _ in 0..<sockets { rounds.append(0) }
    }

    /// Begins the reads or the writes of a turn.
    @inline(__always)
    mutating func reset() { round &+= 1 }

    @inline(__always)
    mutating func isFirstUse(of socket: Int) -> Bool {
        if rounds[socket] == round { return false }
        rounds[socket] = round
        return true
    }
}
