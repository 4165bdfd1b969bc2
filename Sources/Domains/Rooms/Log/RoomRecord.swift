import EdgeMachine
import EdgeTypes
import RoomTypes

/// The types of the records of rooms. Numbers are never reused.
enum RoomRecordType: UInt8 {
    /// A `RoomRecord`.
    case changed = 1
    /// A `ChatRecord`, which only the store reads. It is empty if it was restored from the store.
    case chat
    /// After a loss, all rooms of the shard get new epochs: a salt.
    case renewed
    /// From a room's shard to that of the live list: a room and its `Broadcast`.
    case listed
    /// Likewise: a room.
    case unlisted
    /// From the givers' shards: `GiftNote`s. It is `GiftNote.recordType`.
    case gifts
    /// Empty: the request ids that are past their time are forgotten.
    case requestsForgotten
    /// A room whose leaderboard keeps only its top.
    case leaderboardTrimmed = 20
    /// An `Erasure`.
    case userErased
    /// From protocol 27 on: a `ChatRecord` after the name of its key. See `WrittenChatKeys`.
    case keyedChat
    /// Empty: the older generation of those keys is forgotten.
    case chatKeysTurned

    static let domain = GiftNote.domain

    /// A record for another shard.
    func make(_ write: (inout FieldWriter) -> Void) -> DomainRecord {
        var fields = FieldWriter()
        write(&fields)
        return DomainRecord(domain: Self.domain, type: rawValue, bytes: fields.bytes)
    }
}

/// Who is live in a room, or was last.
public struct Broadcast: Hashable, Sendable {
    public var host: RoomUser
    public var title: String
    public var cover: String
    public var openedMs: UnixMs
    /// The region of the host's wallet. Replies to other nodes leave it out.
    var walletRegion: HomeRegion?

    var encodedBytes: Int {
        let regionBytes = walletRegion.map { 4 + $0.description.utf8.count } ?? 0
        return regionBytes + host.encodedBytes + 12 + title.utf8.count + cover.utf8.count
    }

    func write(to fields: inout FieldWriter) {
        if let walletRegion {
            // No host is empty, so this marks the region.
            fields.put(blob: [])
            fields.put(blob: walletRegion.bytes)
        }
        fields.put(host)
        fields.put(blob: Array(title.utf8))
        fields.put(blob: Array(cover.utf8))
        fields.put(openedMs)
    }
}

extension Broadcast {
    init?(reading reader: inout FieldReader) {
        var (host, region) = (reader.user(), HomeRegion?.none)
        if host == nil, let named = HomeRegion(reader.blob()) {
            (host, region) = (reader.user(), named)
        }
        guard let host else { return nil }
        self.init(
            host: host, title: reader.string(), cover: reader.string(), openedMs: reader.integer(),
            walletRegion: region)
    }
}

extension PoolAnnouncement {
    var encodedBytes: Int {
        let displayBytes: Int = display.map { 11 + $0.title.utf8.count } ?? 0
        return (terms.isEmpty ? 19 : 43) + (round == nil ? 0 : 17) + (run.isEmpty ? 0 : 17)
            + displayBytes + pool.id.utf8.count
    }

    func write(to fields: inout FieldWriter) {
        fields.put(flag: pool.family == .rain)
        fields.put(blob: Array(pool.id.utf8))
        fields.put(Int64(encodedState))
        fields.put(opensAtMs)
        if !terms.isEmpty {
            for number in [terms.fen, terms.drawSeconds, terms.rounds] { fields.put(number) }
        }
        if !run.isEmpty {
            for timeMs in [run.openedMs, run.resumedMs] { fields.put(timeMs) }
            fields.put(flag: run.isPaused)
        }
        if let display {
            fields.put(blob: Array(display.title.utf8))
            fields.put(display.limit)
            fields.put(flag: display.isFunded)
        }
        guard let round else { return }
        fields.put(round.number)
        fields.put(round.drawsAtMs)
        fields.put(flag: round.isPaused)
    }

    init?(reading reader: inout FieldReader) {
        let pool = PoolName(reader.flag() ? .rain : .stock, reader.string())
        let flagged = UInt8(reader.integer(in: 0...255))
        guard let state = Self.state(encoded: flagged) else { return nil }
        self.init(pool: pool, state: state, opensAtMs: reader.integer(in: .min ... .max))
        if flagged & Self.termsFlag != 0 {
            (terms.fen, terms.drawSeconds) = (reader.integer(), reader.integer())
            terms.rounds = reader.integer()
        }
        if flagged & Self.runFlag != 0 {
            (run.openedMs, run.resumedMs) = (
                reader.integer(in: 0 ... .max), reader.integer(in: 0 ... .max)
            )
            run.isPaused = reader.flag()
        }
        if flagged & Self.displayFlag != 0 {
            display = Display(
                title: reader.string(), limit: reader.integer(), isFunded: reader.flag())
        }
        guard flagged & Self.roundFlag != 0 else { return }
        round = Round(
            number: reader.integer(), drawsAtMs: reader.integer(), isPaused: reader.flag())
    }
}

extension FieldReader {
    mutating func string() -> String { String(decoding: blob(), as: UTF8.self) }
}

/// One change of one room.
struct RoomRecord: Sendable {
    enum Change: Sendable {
        case created
        /// With `keepsSize`, old events make room for the new one, because memory is short.
        case published(requestKey: UInt64, payloadHash: UInt64, keepsSize: Bool)
        case announced(PoolAnnouncement)
        case detached(PoolAnnouncement)
        case configured(slowMs: Int64, rate: Int64)
        /// A time of 0 lifts it.
        case muted(RoomUser, untilMs: UnixMs, isByOperator: Bool = false)
        case banned(RoomUser, untilMs: UnixMs, isByOperator: Bool = false)
        case deleted(id: String)
        case opened(Broadcast)
        /// A live room has another title or cover.
        case retitled(Broadcast)
        case closed(Broadcast)
        /// The room has not been used for a while.
        case idled
        /// The event counts all gifts that were waiting.
        case giftsShown
        // For these, see `RoomDisplay`.
        case pinned(id: String, message: [UInt8])
        case adjusted(entries: Int64, leastSlowMs: Int64)
        case named(Profile, replacing: RoomUser?)
        /// A time that has passed lifts the lock.
        case locked(untilMs: UnixMs)
        case shielded(isOn: Bool)
        /// It comes just before the record that takes the pool out.
        case departed(DepartedPool)
        /// Nil ends the pause.
        case showPaused(ShowPause?)

        var isSanction: Bool {
            switch self {
            case .muted, .banned: true
            default: false
            }
        }
    }

    var room: RoomID
    var epoch: UInt64
    /// The room's offset after the record.
    var offset: UInt64
    /// What subscribers get in the event lane, or empty.
    var event: [UInt8]
    var change: Change
    /// For a mute or a ban: the time from which its length counts. It is 0 in records from before
    /// protocol 17.
    var sinceMs: UnixMs = 0

    func write(to fields: inout FieldWriter) {
        fields.put(room)
        fields.put(bits: epoch)
        fields.put(Int64(offset))
        fields.put(blob: event)
        fields.put(tag)
        switch change {
        case .created, .idled, .giftsShown: break
        case .published(let requestKey, let payloadHash, let keepsSize):
            fields.put(bits: requestKey)
            fields.put(bits: payloadHash)
            fields.put(flag: keepsSize)
        case .announced(let pool), .detached(let pool): pool.write(to: &fields)
        case .configured(let slowMs, let rate):
            fields.put(slowMs)
            fields.put(rate)
        case .muted(let user, let untilMs, _), .banned(let user, let untilMs, _):
            fields.put(user)
            fields.put(untilMs)
            if sinceMs != 0 { fields.put(sinceMs) }
        case .pinned(let id, let message):
            fields.put(blob: Array(id.utf8))
            fields.put(blob: message)
        case .adjusted(let entries, let leastSlowMs):
            fields.put(entries)
            fields.put(leastSlowMs)
        case .named(let profile, let replaced):
            fields.put(profile.user)
            fields.put(blob: profile.info)
            fields.put(replaced)
        case .locked(let untilMs): fields.put(untilMs)
        case .shielded(let isOn): fields.put(flag: isOn)
        case .departed(let pool): pool.write(to: &fields)
        case .showPaused(let pause):
            fields.put(flag: pause != nil)
            pause?.write(to: &fields)
        case .deleted(let id): fields.put(blob: Array(id.utf8))
        case .opened(let broadcast), .retitled(let broadcast), .closed(let broadcast):
            broadcast.write(to: &fields)
        }
    }

    private var tag: Int64 {
        switch change {
        case .created: 1
        case .published: 2
        case .announced: 3
        case .detached: 4
        case .configured: 5
        case .muted(_, _, let isByOperator): isByOperator ? 32 : 6
        case .banned(_, _, let isByOperator): isByOperator ? 33 : 7
        case .deleted: 8
        case .opened: 9
        case .closed: 10
        case .idled: 11
        case .retitled: 12
        case .giftsShown: 13
        case .pinned: 34
        case .adjusted: 35
        case .named: 36
        case .locked: 37
        case .shielded: 64
        case .departed: 96
        case .showPaused: 97
        }
    }
}

extension RoomRecord {
    init?(_ record: DomainRecord) {
        var reader = FieldReader(record.bytes)
        let (room, epoch) = (reader.room(), reader.bits())
        let (offset, event) = (UInt64(reader.integer()), reader.blob())
        guard let room, let change = Self.change(&reader) else { return nil }
        self.init(room: room, epoch: epoch, offset: offset, event: event, change: change)
        if change.isSanction, reader.hasMore { sinceMs = reader.integer() }
        guard reader.isComplete else { return nil }
    }

    private static func change(_ reader: inout FieldReader) -> Change? {
        switch reader.integer() {
        case 1: .created
        case 2:
            .published(
                requestKey: reader.bits(), payloadHash: reader.bits(), keepsSize: reader.flag())
        case 3: PoolAnnouncement(reading: &reader).map(Change.announced)
        case 4: PoolAnnouncement(reading: &reader).map(Change.detached)
        case 5: .configured(slowMs: reader.integer(), rate: reader.integer(in: 0...1_000_000))
        case 6: reader.user().map { .muted($0, untilMs: reader.integer(in: 0 ... .max)) }
        case 7: reader.user().map { .banned($0, untilMs: reader.integer(in: 0 ... .max)) }
        case 8: .deleted(id: reader.string())
        case 9: Broadcast(reading: &reader).map(Change.opened)
        case 10: Broadcast(reading: &reader).map(Change.closed)
        case 11: .idled
        case 12: Broadcast(reading: &reader).map(Change.retitled)
        case 13: .giftsShown
        case 32:
            reader.user().map {
                .muted($0, untilMs: reader.integer(in: 0 ... .max), isByOperator: true)
            }
        case 33:
            reader.user().map {
                .banned($0, untilMs: reader.integer(in: 0 ... .max), isByOperator: true)
            }
        case 34: .pinned(id: reader.string(), message: reader.blob())
        case 35:
            .adjusted(
                entries: reader.integer(in: 0...Int64(RoomLimits.entriesPerSecond)),
                leastSlowMs: reader.integer())
        case 36:
            reader.user().map {
                .named(Profile(user: $0, info: reader.blob()), replacing: reader.user())
            }
        case 37: .locked(untilMs: reader.integer())
        case 64: .shielded(isOn: reader.flag())
        case 96: .departed(DepartedPool(reading: &reader))
        case 97: .showPaused(reader.flag() ? ShowPause(reading: &reader) : nil)
        default: nil
        }
    }
}
