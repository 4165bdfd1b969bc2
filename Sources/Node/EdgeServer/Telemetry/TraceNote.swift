import EdgeMemory
import EdgeTypes
import EdgeWire

/// Tells another node that the request which follows on the same link is traced.
///
/// It travels as the body of a message for rooms with a key that no shard has. A node that does not
/// know notes drops it as unreadable, so it needs no new cluster protocol. Little-endian:
///
///     0 0xff, which begins no room message   1 version (1)   2 may write (0 or 1)   3 … 7 zero
///     8 the request's id on the bus   16 trace id, high   24 trace id, low   32 parent span
struct TraceNote {
    static let key = UInt16.max
    private static let head: UInt64 = 0x01ff
    private static let mayWriteFlag: UInt64 = 1 << 16

    var request: UInt64
    var leg: TraceLeg

    init(request: UInt64, leg: TraceLeg) { (self.request, self.leg) = (request, leg) }

    /// Nil if the bytes are not a note of this version.
    init?(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count == 40 else { return nil }
        let words: [UInt64] = (0..<5).map { (index: Int) in
            UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: 8 * index, as: UInt64.self))
        }
        guard words[0] & ~Self.mayWriteFlag == Self.head else { return nil }
        request = words[1]
        leg = TraceLeg(
            context: TraceContext(
                traceHigh: words[2], traceLow: words[3], parent: words[4], flags: 1),
            mayWrite: words[0] != Self.head)
    }

    func encode(into sink: inout ByteSink) {
        let words: [UInt64] = [
            leg.mayWrite ? Self.head | Self.mayWriteFlag : Self.head, request,
            leg.context.traceHigh, leg.context.traceLow, leg.context.parent,
        ]
        BusCodec.encodeRooms(key: Self.key, into: &sink) { body in
            for word in words { body.append(integer: word) }
        }
    }
}
