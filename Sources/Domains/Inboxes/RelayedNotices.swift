import EdgeMachine
import EdgeTypes
import RoomTypes

/// Notices that arise on one shard, for users whose inboxes may be on any other. The record that
/// holds them puts each into the shard's outbox, so each arrives once.
public struct RelayedNotices: Sendable {
    /// So many notices of up to 350 bytes fit into a record.
    public static let limit = 64

    private var items: [(user: RoomUser, json: [UInt8])] = []

    public init(_ notices: [(user: UserName, json: [UInt8])]) {
        precondition(notices.count <= Self.limit)
        items = notices.map { (RoomUser(name: $0.user), $0.json) }
    }

    /// Nil if the record is malformed.
    init?(_ record: DomainRecord) {
        var reader = FieldReader(record.bytes)
        while reader.hasMore {
            guard let user = reader.user() else { return nil }
            items.append((user, reader.blob()))
        }
        guard reader.isComplete else { return nil }
    }

    public func call(on shard: ShardID) -> LocalCall {
        LocalCall(shard: shard, domain: InboxDomain.id, body: self)
    }

    func write(to fields: inout FieldWriter) {
        for (user, json) in items {
            fields.put(user)
            fields.put(blob: json)
        }
    }

    /// Applies the record.
    func send(_ step: inout ShardStep) {
        for (user, json) in items {
            let message = SentMessage(
                recipient: user, sender: nil, requestKey: 0, payloadHash: 0, spills: false,
                body: json, details: MessageDetails())
            step.send(InboxRecord.sent.make(message.write), to: user.shard(of: step.shards))
        }
    }
}
