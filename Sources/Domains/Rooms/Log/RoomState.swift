import EdgeMachine
import EdgeTypes
import RoomTypes

/// What the log keeps of a room.
///
/// The shard's machine has the latest state. The room's home has a copy, to which it applies the same
/// records once they are committed.
struct RoomState: NamedRow {
    let name: RoomID
    var epoch: UInt64
    private(set) var events = EventRing()
    private(set) var pools: [PoolAnnouncement] = []
    /// The least time between two chat messages of a user; 0 for none.
    private(set) var slowMs: Int64 = 0
    /// The chat messages a second that reach everyone; 0 for the node's setting.
    private(set) var rate: Int64 = 0
    private(set) var mutes = Sanctions()
    private(set) var bans = Sanctions()
    private(set) var broadcast: Broadcast?
    private(set) var isLive = false
    /// Sequences in the shard's log: of the last record, the last change of bans, and the last deletion.
    private(set) var version: Int64 = 0
    private(set) var bansVersion: Int64 = 0
    private(set) var deletedAt: Int64 = 0

    init(_ name: RoomID, epoch: UInt64) {
        self.name = name
        self.epoch = epoch
    }

    var position: StreamPosition { StreamPosition(epoch: epoch, offset: events.lastOffset) }

    /// True if the room has something that must outlast being idle.
    var isKept: Bool { isLive || slowMs != 0 || rate != 0 || !mutes.isEmpty || !bans.isEmpty }

    func isHost(_ user: RoomUser) -> Bool { isLive && broadcast?.host == user }

    mutating func apply(_ record: RoomRecord, timeMs: UnixMs, sequence: Int64) {
        version = sequence
        let bytesBefore = events.bytes
        if !record.event.isEmpty { events.append(record.event, nowMs: timeMs) }
        switch record.change {
        case .created, .giftsShown: break
        case .published(_, _, let keepsSize):
            if keepsSize { events.trim(toBytes: bytesBefore, nowMs: timeMs) }
        case .announced(let told):
            let index = pools.firstIndex { $0.pool == told.pool }
            if let index { pools[index] = told } else { pools.append(told) }
            pools.removeAll { $0.state == .closed }
        case .detached(let told): pools.removeAll { $0.pool == told.pool }
        case .configured(let slowMs, let rate): (self.slowMs, self.rate) = (slowMs, rate)
        case .muted(let user, let untilMs):
            mutes.set(user, untilMs: untilMs, sinceMs: record.sinceMs, nowMs: timeMs)
        case .banned(let user, let untilMs):
            bans.set(user, untilMs: untilMs, sinceMs: record.sinceMs, nowMs: timeMs)
            bansVersion = bans.isEmpty ? 0 : sequence
        case .deleted: deletedAt = sequence
        case .opened(let broadcast), .retitled(let broadcast):
            (self.broadcast, isLive) = (broadcast, true)
        case .closed: isLive = false
        case .idled:
            events.trim(toBytes: 0, nowMs: timeMs)
            pools = []
            mutes.removeEnded(nowMs: timeMs)
            bans.removeEnded(nowMs: timeMs)
        }
    }

    /// Takes an erased user out of the events, and out of a broadcast that has ended.
    mutating func rename(_ names: Pseudonyms) {
        events.rewrite(names.event)
        guard !isLive, var past = broadcast,
            let host = names.user(past.host.bytes).flatMap({ RoomUser($0) })
        else { return }
        (past.host, past.title, past.cover) = (host, "", "")
        broadcast = past
    }

    // MARK: Snapshots

    var encodedBytes: Int {
        name.encodedBytes + 58 + events.encodedBytes + pools.reduce(0) { $0 + $1.encodedBytes }
            + mutes.encodedBytes + bans.encodedBytes + (broadcast?.encodedBytes ?? 0)
    }

    func write(to fields: inout FieldWriter) {
        fields.put(name)
        fields.put(bits: epoch)
        for number in [slowMs, rate, version, bansVersion, deletedAt] { fields.put(number) }
        events.write(to: &fields)
        fields.put(Int64(pools.count))
        for pool in pools { pool.write(to: &fields) }
        mutes.write(to: &fields)
        bans.write(to: &fields)
        fields.put(flag: isLive)
        fields.put(flag: broadcast != nil)
        broadcast?.write(to: &fields)
    }

    init?(reading reader: inout FieldReader) {
        guard let name = reader.room() else { return nil }
        self.init(name, epoch: reader.bits())
        (slowMs, rate) = (reader.integer(), reader.integer(in: 0...1_000_000))
        (version, bansVersion, deletedAt) = (reader.integer(), reader.integer(), reader.integer())
        events = EventRing(reading: &reader)
        for _ in 0..<reader.integer(in: 0...Int64(RoomLimits.poolsPerRoom)) {
            guard let pool = PoolAnnouncement(reading: &reader) else { return nil }
            pools.append(pool)
        }
        guard let mutes = Sanctions(reading: &reader), let bans = Sanctions(reading: &reader) else {
            return nil
        }
        (self.mutes, self.bans, isLive) = (mutes, bans, reader.flag())
        guard reader.flag() else { return }
        guard let broadcast = Broadcast(reading: &reader) else { return nil }
        self.broadcast = broadcast
    }
}

/// The users that are muted, or banned, in one room.
public struct Sanctions: Hashable, Sendable {
    struct Entry: Hashable, Sendable {
        var user: RoomUser
        /// `UnixMs.max` for ever.
        var untilMs: UnixMs
        /// As `RoomRecord.sinceMs`. Other nodes' copies of the bans lack it.
        var sinceMs: UnixMs = 0
    }

    /// Sorted by user.
    private(set) var entries: [Entry] = []
    private(set) var encodedBytes = 8

    init() {}

    init(_ entries: [Entry]) {
        self.entries = entries.sorted { $0.user < $1.user }
        recount()
    }

    var isEmpty: Bool { entries.isEmpty }
    /// When the last one ends that does end.
    var lastEndMs: UnixMs? { entries.lazy.map(\.untilMs).filter { $0 != .max }.max() }

    /// When the user's sanction ends; nil if there is none now. O(log count).
    func end(for user: RoomUser, nowMs: UnixMs) -> UnixMs? {
        let index = place(of: user)
        guard index < entries.count, entries[index].user == user, entries[index].untilMs > nowMs
        else { return nil }
        return entries[index].untilMs
    }

    func isFull(nowMs: UnixMs) -> Bool {
        entries.count { $0.untilMs > nowMs } >= RoomLimits.sanctionsPerRoom
    }

    /// Those that were counted from a time that has been undone, each with its new end.
    ///
    /// One that had ended by that time is lifted, with an end of 0. One whose beginning is unknown
    /// keeps the length that it had left.
    func pulledBack(_ setBack: TimeSetBack, nowMs: UnixMs) -> [Entry] {
        entries.compactMap { entry -> Entry? in
            guard entry.untilMs != .max, entry.untilMs > nowMs,
                entry.sinceMs == 0 || entry.sinceMs > nowMs
            else { return nil }
            let lengthMs = entry.untilMs - (entry.sinceMs == 0 ? setBack.fromMs : entry.sinceMs)
            let untilMs = entry.untilMs <= setBack.fromMs ? 0 : setBack.toMs + lengthMs
            return Entry(user: entry.user, untilMs: untilMs)
        }
    }

    mutating func set(_ user: RoomUser, untilMs: UnixMs, sinceMs: UnixMs, nowMs: UnixMs) {
        entries.removeAll { $0.user == user }
        entries.insert(Entry(user: user, untilMs: untilMs, sinceMs: sinceMs), at: place(of: user))
        removeEnded(nowMs: nowMs)
    }

    mutating func removeEnded(nowMs: UnixMs) {
        entries.removeAll { $0.untilMs <= nowMs }
        recount()
    }

    private mutating func recount() {
        encodedBytes = entries.reduce(8) { $0 + $1.user.encodedBytes + ($1.sinceMs == 0 ? 8 : 16) }
    }

    private func place(of user: RoomUser) -> Int {
        var (low, high) = (0, entries.count)
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].user < user { low = middle + 1 } else { high = middle }
        }
        return low
    }

    func write(to fields: inout FieldWriter) {
        fields.put(Int64(entries.count))
        for entry in entries {
            fields.put(entry.user)
            // A beginning is negative, which no end is.
            if entry.sinceMs != 0 { fields.put(-entry.sinceMs) }
            fields.put(entry.untilMs)
        }
    }

    init?(reading reader: inout FieldReader) {
        var entries: [Entry] = []
        for _ in 0..<reader.integer(in: 0...Int64(RoomLimits.sanctionsPerRoom)) {
            guard let user = reader.user() else { return nil }
            let first = reader.integer(in: (-EntryHeader.latestMs)...Int64.max)
            let untilMs = first < 0 ? reader.integer(in: 0 ... .max) : first
            entries.append(Entry(user: user, untilMs: untilMs, sinceMs: max(0, -first)))
        }
        self.init(entries)
    }
}
