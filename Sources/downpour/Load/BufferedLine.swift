import CapacitySimulator
import NIOCore

/// A client's socket with its unsent output, and the start of a reply whose end has not arrived.
class BufferedLine {
    /// Nil while it is closed.
    private(set) final var socket: ClientSocket?
    final var output = ByteBuffer()
    private var partial: [UInt8] = []

    /// Enough for the reply of `SHARDS` in the largest cluster.
    private static let mostReplyBytes = 16 << 20

    final func open(to address: SocketAddress, tls: ClientTLS?) throws {
        socket = try ClientSocket(to: address, tls: tls)
        socket?.resetOnClose()
    }

    final func disconnect() {
        (socket, partial) = (nil, [])
        output.clear()
    }

    /// Writes as much as the socket takes.
    final func flush() throws {
        guard let socket else { return }
        while output.readableBytes > 0 {
            let count = try output.readWithUnsafeReadableBytes(socket.write)
            guard count == 0 else { continue }
            if output.readerIndex > output.readableBytes { output.discardReadBytes() }
            return
        }
        output.clear()
    }

    /// Reads all input.
    ///
    /// - Parameters:
    ///   - untilEnd: true if the node has closed its side, so that the end must be read.
    ///   - parse: returns the number of bytes that complete replies took.
    @inline(__always)
    final func read(
        into buffer: UnsafeMutableRawBufferPointer, untilEnd: Bool, expecting via: Entrance.Via,
        parse: (UnsafeRawBufferPointer) throws -> Int
    ) throws {
        while let socket, case let count = try socket.read(into: buffer), count > 0 {
            let fresh = UnsafeRawBufferPointer(rebasing: buffer[..<count])
            if partial.isEmpty {
                partial.append(contentsOf: fresh[try parse(fresh)...])
            } else {
                let bytes = partial + fresh
                partial = Array(bytes[try bytes.withUnsafeBytes(parse)...])
            }
            guard partial.count <= Self.mostReplyBytes else {
                throw LoadFailure(description: "the reply is not \(via.rawValue)")
            }
            if count < buffer.count, socket.isDrainedByShortRead, !untilEnd { return }
        }
    }
}
