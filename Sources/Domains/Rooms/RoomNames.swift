import EdgeTypes
import JSON
import RoomTypes

extension RoomID {
    /// Reads the channel name `room:ID`.
    init?(channel: WireText) {
        let room = channel.withBytes { bytes -> RoomID? in
            guard WireText(UnsafeRawBufferPointer(rebasing: bytes.prefix(5))).equals("room:")
            else { return nil }
            return RoomID(UnsafeRawBufferPointer(rebasing: bytes[5...]))
        }
        guard let room else { return nil }
        self = room
    }
}

/// A rain or a sale that can be attached to a room.
public struct PoolName: Hashable, Sendable {
    public var family: PoolFamily
    public var id: String

    /// - Precondition: `id` is a valid pool id.
    public init(_ family: PoolFamily, _ id: String) {
        self.family = family
        self.id = id
    }
}

/// Names one connection anywhere in the cluster.
public struct ViewerRef: Hashable, Sendable {
    public var node: UInt16
    public var core: UInt16
    public var slot: UInt32
    /// Random, so it tells the connection from others that had its slot, also in earlier processes.
    public var serial: UInt64

    /// The `client` of the protocol.
    var clientID: String { serial.hexText }
}

extension UInt64 {
    /// Epochs and client ids are shown in this form.
    package var hexText: String { String(self, radix: 16) }
}

/// The text of a message's id; nil if the bytes cannot be one.
func messageID(_ bytes: [UInt8], digits: Int) -> String? {
    let isHex = bytes.allSatisfy { (0x30...0x39).contains($0) || (0x61...0x66).contains($0) }
    return isHex && bytes.count == digits ? String(decoding: bytes, as: UTF8.self) : nil
}

extension JSONSlice {
    /// The text of an id, which clients write as a string or as a whole number.
    var idBytes: [UInt8]? { text?.bytes ?? (unsigned == nil ? nil : Array(bytes)) }
}
