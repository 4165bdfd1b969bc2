import EdgeMachine
public import EdgeTypes

/// A pool that has left a room, but still matters to the pausing and resuming of its show.
public struct DepartedPool: Hashable, Sendable {
    /// A stream may drop and begin again within one evening.
    static let eveningMs: Int64 = 6 * 3_600_000

    public var pool: PoolName
    public var atMs: UnixMs
    /// True if it closed during a pause. Otherwise it was taken out, and may still be open.
    public var isClosed: Bool

    var encodedBytes: Int { 12 + pool.id.utf8.count }

    func write(to fields: inout FieldWriter) {
        fields.put(flag: pool.family == .rain)
        fields.put(blob: Array(pool.id.utf8))
        fields.put(atMs)
        fields.put(flag: isClosed)
    }

    /// An item of the reply to `GiftCommand.departed`.
    var value: Value {
        .array([.boolean(pool.family == .rain), .text(pool.id), .integer(atMs), .boolean(isClosed)])
    }
}

extension DepartedPool {
    init(reading reader: inout FieldReader) {
        let pool = PoolName(reader.flag() ? .rain : .stock, reader.string())
        self.init(pool: pool, atMs: reader.integer(), isClosed: reader.flag())
    }

    /// Reads an item of the reply to `GiftCommand.departed`.
    public init?(_ value: Value) {
        guard case .array(let parts) = value, parts.count == 4, case .text(let id) = parts[1],
            case .integer(let atMs) = parts[2]
        else { return nil }
        self.init(
            pool: PoolName(parts[0].isTrue ? .rain : .stock, id), atMs: atMs,
            isClosed: parts[3].isTrue)
    }
}
