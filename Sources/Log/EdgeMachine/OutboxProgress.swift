public import EdgeTypes

/// One of the records that a `ShardOutbox` keeps of its own numbers.
public struct OutboxProgress: Hashable, Sendable {
    public enum Kind: UInt8, Sendable {
        case acknowledged = 0
        /// This shard has lost records of the peer up to the number, and the peer has them no more.
        case skipped
        /// This shard may have lost records that the peer has. Its queue continues after the number.
        case renumbered
        /// This shard may have lost entries. It names itself, and its queues hold the survivors.
        /// The number is the name of the loss, or 0 before protocol 22.
        case lost
        /// The survivors for the peer end earlier than its queue, at the number.
        case survived
        /// A heading has come from the peer. The records after it, up to the number, had come before.
        case runBegan
    }

    public let kind: Kind
    public let peer: ShardID
    public let number: UInt64
    /// Only with `runBegan`: the run, as far as it had come before.
    var run: OutboxRun?

    /// True if records are left out because they have arrived under other numbers.
    public var hasRepeats: Bool { run?.count ?? 0 > 0 }

    public init(_ kind: Kind, peer: ShardID, number: UInt64) {
        self.kind = kind
        self.peer = peer
        self.number = number
    }

    /// Nil for a record of a domain, and for a malformed one.
    public init?(_ record: DomainRecord) {
        guard record.domain == ShardOutbox.domain, let kind = Kind(rawValue: record.type) else {
            return nil
        }
        var reader = FieldReader(record.bytes)
        let peer = ShardID(reader.integer(in: 0...Int64(Limits.shards - 1)))
        self.init(kind, peer: peer, number: UInt64(reader.integer()))
        if kind == .runBegan { run = OutboxRun(reading: &reader) }
        guard reader.isComplete else { return nil }
    }

    public var record: DomainRecord {
        var fields = FieldWriter(capacity: 16)
        fields.put(Int64(peer))
        fields.put(Int64(clamping: number))
        run?.write(to: &fields)
        return DomainRecord(domain: ShardOutbox.domain, type: kind.rawValue, bytes: fields.bytes)
    }
}
