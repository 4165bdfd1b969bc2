import EdgeMachine
import EdgeTypes
import RoomTypes

/// The types of the records of inboxes, with their fields. Numbers are never reused.
enum InboxRecord: UInt8 {
    /// From a room's shard to its host's shard: host, room. See `InboxDomain.RoomChange`.
    case roomOpened = 1
    case roomClosed
    /// From there to each shard that has followers of the host: host, room.
    case noticeBegun
    case noticeEnded
    /// The next followers get a notice: its id, the most followers, and the flag `keepsNotices`, which
    /// records from before protocol 19 lack.
    case notified
    /// A `SentMessage`.
    case sent
    /// User, seq.
    case acknowledged
    /// User, host, flag.
    case followed
    /// User, other user, flag.
    case blocked
    /// From a follower's shard to the host's: host, registration (0 withdraws).
    case registered
    /// The answer to it: host, registration.
    case confirmed
    /// Dead messages leave the inboxes in a range of hashes: first, last.
    case swept
    /// The same, but nothing leaves because of its age.
    case noticesSwept
    /// An `Erasure`.
    case userErased = 20
    /// `RelayedNotices`.
    case relayed = 30

    /// A record for another shard.
    func make(_ write: (inout FieldWriter) -> Void) -> DomainRecord {
        var fields = FieldWriter()
        write(&fields)
        return DomainRecord(domain: InboxDomain.id, type: rawValue, bytes: fields.bytes)
    }
}

extension DomainRecord {
    /// True for the record that gives a go-live notice to followers, whom it does not name.
    public var notifiesFollowers: Bool {
        domain == InboxDomain.id && type == InboxRecord.notified.rawValue
    }
}

/// A direct message or a notice as the log has it.
struct SentMessage {
    var recipient: RoomUser
    /// Nil for a notice.
    var sender: RoomUser?
    /// The key in `RecentRequests`, or 0.
    var requestKey: UInt64
    var payloadHash: UInt64
    /// True if there is a store, so that older messages may leave memory.
    var spills: Bool
    /// Empty in a record that was restored from the store.
    var body: [UInt8]
    /// Nil in records from before protocol 19, when a full inbox dropped its oldest message of any kind.
    var details: MessageDetails?

    func write(to fields: inout FieldWriter) {
        fields.put(recipient)
        fields.put(sender)
        fields.put(bits: requestKey)
        fields.put(bits: payloadHash)
        fields.put(flag: spills)
        fields.put(blob: body)
        details?.write(to: &fields)
    }
}

extension SentMessage {
    init?(_ record: DomainRecord) {
        var reader = FieldReader(record.bytes)
        guard let recipient = reader.user() else { return nil }
        self.init(
            recipient: recipient, sender: reader.user(), requestKey: reader.bits(),
            payloadHash: reader.bits(), spills: reader.flag(), body: reader.blob())
        if reader.hasMore { details = MessageDetails(reading: &reader) }
        guard reader.isComplete else { return nil }
    }
}

/// The fields of `followed` and `blocked`.
struct Relation {
    var user: RoomUser
    var other: RoomUser
    var isOn: Bool

    func write(to fields: inout FieldWriter) {
        fields.put(user)
        fields.put(other)
        fields.put(flag: isOn)
    }
}

extension Relation {
    init?(_ record: DomainRecord) {
        var reader = FieldReader(record.bytes)
        guard let user = reader.user(), let other = reader.user() else { return nil }
        self.init(user: user, other: other, isOn: reader.flag())
        guard reader.isComplete else { return nil }
    }
}

/// The fixed limits of inboxes.
enum InboxLimits {
    /// A full inbox drops its oldest direct message, or else its oldest notice.
    static let messages = 1_000
    /// With a store, only the newest messages of an inbox keep their text in memory.
    static let bodiesInMemory = 32
    static let follows = 2_000
    static let blocks = 1_000
    static let pageMessages = 100
    static let pageBytes = 128 * 1_024
    /// The followers that one record notifies, and the inboxes that one record sweeps.
    static let batch = 512
    /// Follows of one shard that wait for the host's shard.
    static let waitingFollows = 65_536
    /// Inboxes, follows and blocks of one event loop, and their size.
    static let itemsPerCore = 32_000_000
    static let bytesPerCore = 2 << 30
}
