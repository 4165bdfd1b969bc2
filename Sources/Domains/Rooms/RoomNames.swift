import EdgeMemory
public import EdgeTypes
import EdgeWire
import ViewerProtocol

/// A room's id: 1 to 64 of `A-Z a-z 0-9 . _ : -`.
public struct RoomID: Hashable, Sendable {
    public let name: String

    public init?(_ bytes: some Sequence<UInt8>) {
        guard let text = Text64(bytes), PoolDraft.isName(text) else { return nil }
        name = text.description
    }

    /// Reads the channel name `room:ID`.
    init?(channel: WireText) {
        guard let bytes = channel.bytes, bytes.starts(with: "room:".utf8) else { return nil }
        self.init(bytes.dropFirst(5))
    }

    public var channel: String { "room:" + name }

    /// The shard whose primary is the room's home.
    public func shard(of shards: Int) -> ShardID {
        var name = name
        let hash = name.withUTF8 { Hash64.bytes(UnsafeRawBufferPointer($0), salt: 0x726f_6f6d) }
        return ShardID(Hash64.reduce(hash, below: UInt64(shards)))
    }
}

/// A user in rooms: the canonical text of a `UserName`, compared byte by byte.
///
/// The bytes are on the heap, so that a connection's entries in all tables share one copy.
public struct RoomUser: Hashable, Sendable, CustomStringConvertible {
    public let bytes: [UInt8]
    /// The same on every node. It places the user and keys rate limits, but is not an identity.
    let key: UInt64

    public init?(_ text: [UInt8]) {
        guard let name = text.withUnsafeBytes({ UserName($0) }) else { return nil }
        bytes = name.text == nil ? Array(name.description.utf8) : text
        key = bytes.withUnsafeBytes { Hash64.bytes($0, salt: 0x7573_6572) }
    }

    public var description: String { String(decoding: bytes, as: UTF8.self) }

    /// The shard whose primary knows which nodes hold the user's connections.
    public func shard(of shards: Int) -> ShardID {
        ShardID(Hash64.reduce(key, below: UInt64(shards)))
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
    /// Epochs, client ids and message ids are shown in this form.
    var hexText: String { String(self, radix: 16) }
}

extension JSONSlice {
    /// The text of an id, which clients write as a string or as a whole number.
    var idBytes: [UInt8]? { text?.bytes ?? (unsigned == nil ? nil : Array(bytes)) }
}
