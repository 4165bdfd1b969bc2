import EdgeTypes
import NIOCore

/// A query for a peer's raw wall clock, or its reply. It travels sealed like gossip, on gossip's
/// port.
///
///     0 kind   1 the asker's monotonic clock (u64)   9 wall clock (i64)   17 the sender's name
///
/// Integers are little-endian. The kinds start at 64, apart from those of `GossipDatagram`.
package struct ClockDatagram: Equatable {
    package enum Kind: UInt8 {
        case query = 64
        /// The query of a starting node. The receiver replies, and sends a query of its own.
        case greeting
        case reply
    }

    var kind: Kind
    /// When the query was sent. The reply repeats it, so the asker keeps no list of open queries.
    var sentNs: UInt64
    var wallMs: UnixMs
    var sender: String

    var bytes: [UInt8] {
        var buffer = ByteBuffer()
        buffer.writeInteger(kind.rawValue)
        buffer.writeInteger(sentNs, endianness: .little)
        buffer.writeInteger(wallMs, endianness: .little)
        buffer.writeString(sender)
        return Array(buffer.readableBytesView)
    }
}

extension ClockDatagram {
    /// Nil if the bytes are something else.
    package init?(_ bytes: UnsafeRawBufferPointer) {
        guard let kind = bytes.first.flatMap({ Kind(rawValue: $0) }),
            (18...81).contains(bytes.count)
        else { return nil }
        // SAFETY: both integers end before byte 17.
        self.init(
            kind: kind,
            sentNs: UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: 1, as: UInt64.self)),
            wallMs: Int64(littleEndian: bytes.loadUnaligned(fromByteOffset: 9, as: Int64.self)),
            sender: String(decoding: bytes[17...], as: UTF8.self))
    }
}
