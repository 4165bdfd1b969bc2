public import EdgeTypes

/// What a `ShardOutbox` logs of its own numbers.
///
/// A record holds one of these. From protocol 27 on, it may hold several acknowledgements.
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

    /// The bytes of a peer and its number.
    private static let bytes = 16
    /// The most acknowledgements that fit into a record.
    static let mostPerRecord = DomainRecord.byteLimit / bytes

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
    public static func all(in record: DomainRecord) -> [OutboxProgress]? {
        guard record.domain == ShardOutbox.domain, let kind = Kind(rawValue: record.type) else {
            return nil
        }
        var reader = FieldReader(record.bytes)
        var all: [OutboxProgress] = []
        all.reserveCapacity(record.bytes.count / bytes)
        repeat {
            let peer = ShardID(reader.integer(in: 0...Int64(Limits.shards - 1)))
            var progress = OutboxProgress(kind, peer: peer, number: UInt64(reader.integer()))
            if kind == .runBegan { progress.run = OutboxRun(reading: &reader) }
            all.append(progress)
        } while kind == .acknowledged && reader.hasMore
        return reader.isComplete ? all : nil
    }

    public var record: DomainRecord { Self.record(of: [self]) }

    /// - Precondition: `all` is one item, or at most `mostPerRecord` acknowledgements.
    static func record(of all: ArraySlice<OutboxProgress>) -> DomainRecord {
        let kind = all[all.startIndex].kind
        precondition(all.count == 1 || all.allSatisfy { $0.kind == .acknowledged })
        precondition(all.count <= mostPerRecord)
        var fields = FieldWriter(capacity: all.count * bytes)
        for progress in all {
            fields.put(Int64(progress.peer))
            fields.put(Int64(clamping: progress.number))
            progress.run?.write(to: &fields)
        }
        return DomainRecord(domain: ShardOutbox.domain, type: kind.rawValue, bytes: fields.bytes)
    }
}
