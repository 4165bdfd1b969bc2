import EdgeMemory
import EdgeWire
import NIOCore

extension GossipSealer {
    package func envelope(
        _ datagram: ClockDatagram, to address: SocketAddress
    ) -> AddressedEnvelope<ByteBuffer> {
        var sealed = ByteSink(capacity: 256)
        datagram.bytes.withUnsafeBytes { seal($0, .datagram, into: &sealed) }
        return AddressedEnvelope(remoteAddress: address, data: ByteBuffer(bytes: sealed.bytes))
    }
}
