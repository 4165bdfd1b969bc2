import NIOCore

/// A loop's replies on their way to the sockets, and the connections that wait for their turn.
struct LoopOutput {
    /// The connection whose replies are in `ServerLoop.sink`, and the commit that they wait for.
    var run: ClientConnection?
    var runNeeds = Release.now
    /// The connections with output to write at the end of the tick.
    var dirty: [ClientConnection] = []
    /// The connections with output that waits for a commit.
    var waiting: [ClientConnection] = []
    /// The connections that may decode again in the next tick.
    var resumable: [ClientConnection] = []
    let writeBatch: WriteBatch?
    private var spareBuffers: [ByteBuffer] = []

    init(usesIOUring: Bool) { writeBatch = usesIOUring ? WriteBatch() : nil }

    mutating func takeBuffer() -> ByteBuffer {
        spareBuffers.popLast() ?? ByteBufferAllocator().buffer(capacity: 4_096)
    }

    /// Keeps a buffer for the next connection, so that idle connections need hold none.
    mutating func giveBack(_ buffer: consuming ByteBuffer) {
        guard spareBuffers.count < 256, buffer.capacity <= 64 * 1_024 else { return }
        buffer.clear()
        spareBuffers.append(buffer)
    }
}
