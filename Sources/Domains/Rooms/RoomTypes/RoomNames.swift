import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// A room's id: 1 to 64 of `A-Z a-z 0-9 . _ : -`, of which the end may be `@` and a region.
public struct RoomID: Hashable, Sendable, TableKey {
    public let name: String
    private let key: UInt64
    private let group: ShardGroup?

    @inlinable
    public init?(_ bytes: some Sequence<UInt8>) {
        guard let text = Text64(bytes) else { return nil }
        self.init(text: text)
    }

    @usableFromInline
    init?(text: Text64) {
        guard PoolDraft.isID(text) else { return nil }
        var name = text.description
        key = name.withUTF8 { Hash64.bytes(UnsafeRawBufferPointer($0), salt: 0x726f_6f6d) }
        group = HomeRegion(inID: name.utf8)?.group
        self.name = name
    }

    public var region: HomeRegion? { group == nil ? nil : HomeRegion(inID: name.utf8) }

    public static func == (left: RoomID, right: RoomID) -> Bool {
        left.key == right.key && left.name == right.name
    }

    public func hash(into hasher: inout Hasher) { hasher.combine(key) }

    public var channel: String { "room:" + name }
    public var tableHash: UInt32 { UInt32(truncatingIfNeeded: key) }
    public var encodedBytes: Int { 2 + name.utf8.count }

    /// The shard whose primary is the room's home.
    public func shard(of shards: Int) -> ShardID {
        let shard = ShardID(Hash64.reduce(key, below: UInt64(shards)))
        return group?.shard(for: shard, of: shards) ?? shard
    }

    /// The hash by which a request id of this room is remembered.
    public func requestKey(_ request: UInt64) -> UInt64 { Hash64.keyed(request, salt: key) }
}

/// A user in rooms: the canonical text of a `UserName`, compared byte by byte.
///
/// The bytes are on the heap, so that a connection's entries in all tables share one copy.
public struct RoomUser: Hashable, Comparable, Sendable, CustomStringConvertible, TableKey {
    /// The same on every node. It places the user and keys rate limits, but is not an identity.
    public let key: UInt64
    public let bytes: [UInt8]

    public init?(_ text: [UInt8]) {
        guard let name = text.withUnsafeBytes({ UserName($0) }) else { return nil }
        let isPadded = text[0] == UInt8(ascii: "0") && name.text == nil
        bytes = isPadded ? Array(name.description.utf8) : text
        key = bytes.withUnsafeBytes { Hash64.bytes($0, salt: 0x7573_6572) }
    }

    public init(name: UserName) {
        guard let user = RoomUser(name.idBytes) else { preconditionFailure("a name is a valid id") }
        self = user
    }

    public func hash(into hasher: inout Hasher) { hasher.combine(key) }

    public var description: String { String(decoding: bytes, as: UTF8.self) }
    @inlinable public var tableHash: UInt32 { UInt32(truncatingIfNeeded: key) }
    @inlinable public var encodedBytes: Int { 2 + bytes.count }

    /// The shard that has the user's inbox, and whose primary knows the user's connections.
    public func shard(of shards: Int) -> ShardID {
        ShardID(Hash64.reduce(key, below: UInt64(shards)))
    }

    /// Nil if the name would break `WalletName.regionalRule`.
    public func wallet(in region: HomeRegion?) -> WalletName? {
        bytes.withUnsafeBytes { WalletName(.user, id: $0) }?.at(region)
    }

    /// An order that is the same on every node, and quick to compare.
    @inlinable
    public static func < (left: RoomUser, right: RoomUser) -> Bool {
        left.key != right.key
            ? left.key < right.key : left.bytes.lexicographicallyPrecedes(right.bytes)
    }
}

extension FieldWriter {
    public mutating func put(_ room: RoomID) { put(blob: room.name) }
    public mutating func put(_ user: RoomUser?) { put(blob: user?.bytes ?? []) }
}

extension FieldReader {
    public mutating func room() -> RoomID? { RoomID(blobSlice()) }

    public mutating func user() -> RoomUser? {
        let bytes = blob()
        return bytes.isEmpty ? nil : RoomUser(bytes)
    }
}

/// Where the result of a call goes: an event loop, and its number for the call.
public struct Caller: Hashable, Sendable {
    public var node: UInt16
    public var core: UInt16
    public var id: UInt64

    public init(node: UInt16, core: UInt16, id: UInt64) {
        self.node = node
        self.core = core
        self.id = id
    }
}

/// Writes numbers as hexadecimal text of fixed widths, so that the texts sort as the numbers do.
public func sortableID(_ parts: (value: UInt64, digits: Int)...) -> String {
    String(unsafeUninitializedCapacity: parts.reduce(0) { $0 + $1.digits }) { buffer in
        var count = 0
        for (value, digits) in parts {
            for place in (0..<digits).reversed() {
                let digit = UInt8((value >> UInt64(4 * place)) & 15)
                buffer[count] = digit + (digit < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10)
                count += 1
            }
        }
        return count
    }
}
