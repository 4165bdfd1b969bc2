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
    /// The oldest first. They last until a broadcast of another evening, or until the room is idle.
    private(set) var departed: [DepartedPool] = []
    private(set) var pause: ShowPause?
    /// The least time between two chat messages of a user; 0 for none.
    private(set) var slowMs: Int64 = 0
    /// The chat messages a second that reach everyone; 0 for the node's setting.
    private(set) var rate: Int64 = 0
    private(set) var mutes = Sanctions()
    private(set) var bans = Sanctions()
    private(set) var broadcast: Broadcast?
    private(set) var isLive = false
    private(set) var display = RoomDisplay()
    /// See `RoomEdit.shield`.
    private(set) var isShielded = false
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
    var isKept: Bool {
        isLive || slowMs != 0 || rate != 0 || !mutes.isEmpty || !bans.isEmpty
            || display.entries != 0 || display.lock != nil || isShielded
    }

    /// When the last mute, ban or lock ends that does end; 0 if there is none.
    var lastEndMs: UnixMs {
        max(mutes.lastEndMs ?? 0, bans.lastEndMs ?? 0, display.lock?.upperBound ?? 0)
    }

    /// True while a pool with a draw is attached.
    var hasDraw: Bool { pools.contains { $0.terms.rounds > 0 && $0.state != .closed } }

    var remembersPools: Bool { !pools.isEmpty || !departed.isEmpty }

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
            if told.state != .closed { departed.removeAll { $0.pool == told.pool } }
        case .departed(let new):
            departed.removeAll { $0.pool == new.pool }
            if departed.count >= RoomLimits.poolsPerRoom {
                departed.remove(at: departed.firstIndex(where: \.isClosed) ?? 0)
            }
            departed.append(new)
        case .showPaused(let new): pause = new
        case .detached(let told): pools.removeAll { $0.pool == told.pool }
        case .configured(let slowMs, let rate): (self.slowMs, self.rate) = (slowMs, rate)
        case .muted(let user, let untilMs, let isByOperator):
            mutes.set(
                .init(
                    user: user, untilMs: untilMs, sinceMs: record.sinceMs,
                    isByOperator: isByOperator), nowMs: timeMs)
        case .banned(let user, let untilMs, let isByOperator):
            bans.set(
                .init(
                    user: user, untilMs: untilMs, sinceMs: record.sinceMs,
                    isByOperator: isByOperator), nowMs: timeMs)
            bansVersion = bans.isEmpty ? 0 : sequence
        case .deleted: deletedAt = sequence
        case .opened(let broadcast), .retitled(let broadcast):
            (self.broadcast, isLive) = (broadcast, true)
            guard case .opened = record.change else { break }
            (display.givers, display.lock) = ([], nil)
            departed.removeAll { $0.atMs < timeMs - DepartedPool.eveningMs }
        case .pinned(let id, let message): (display.pinID, display.pin) = (id, message)
        case .adjusted(let entries, let leastSlowMs):
            (display.entries, display.leastSlowMs) = (entries, leastSlowMs)
        case .named(let profile, let replaced):
            display.givers.removeAll { $0.user == profile.user || $0.user == replaced }
            if display.givers.count < Leaderboard.topLimit { display.givers.append(profile) }
        case .closed: (isLive, pause) = (false, nil)
        case .shielded(let isOn): isShielded = isOn
        case .locked(let untilMs): display.lock = timeMs < untilMs ? timeMs..<untilMs : nil
        case .idled:
            events.trim(toBytes: 0, nowMs: timeMs)
            (pools, departed, pause) = ([], [], nil)
            mutes.removeEnded(nowMs: timeMs)
            bans.removeEnded(nowMs: timeMs)
            if display.lockLeftMs(nowMs: timeMs) == 0 { display.lock = nil }
        }
    }

    /// Takes an erased user out of the events, and out of a broadcast that has ended.
    mutating func rename(_ names: Pseudonyms) {
        events.rewrite(names.event)
        display.givers.removeAll { names.user($0.user.bytes) != nil }
        if names.event(display.pin) != nil { (display.pinID, display.pin) = ("", []) }
        guard !isLive, var past = broadcast,
            let host = names.user(past.host.bytes).flatMap({ RoomUser($0) })
        else { return }
        (past.host, past.title, past.cover) = (host, "", "")
        broadcast = past
    }

    // MARK: Snapshots

    var encodedBytes: Int {
        let shownBytes = pools.reduce(display.isEmpty ? 0 : display.encodedBytes) {
            $0 + $1.encodedBytes
        }
        let departedBytes = departed.reduce(departed.isEmpty ? 0 : 8) { $0 + $1.encodedBytes }
        return name.encodedBytes + 58 + events.encodedBytes + shownBytes + departedBytes
            + mutes.encodedBytes + bans.encodedBytes + (broadcast?.encodedBytes ?? 0)
            + (pause?.encodedBytes ?? 0)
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
        let flags: UInt8 = (isLive ? 1 : 0) | (display.isEmpty ? 0 : 2) | (isShielded ? 4 : 0)
        fields.put(byte: flags | (departed.isEmpty ? 0 : 8) | (pause == nil ? 0 : 128))
        pause?.write(to: &fields)
        if !departed.isEmpty { fields.put(Int64(departed.count)) }
        for pool in departed { pool.write(to: &fields) }
        if !display.isEmpty { display.write(to: &fields) }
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
        let flags = reader.byte()
        (self.mutes, self.bans, isLive) = (mutes, bans, flags & 1 != 0)
        isShielded = flags & 4 != 0
        if flags & 128 != 0 { pause = ShowPause(reading: &reader) }
        if flags & 8 != 0 {
            for _ in 0..<reader.integer(in: 0...Int64(RoomLimits.poolsPerRoom)) {
                departed.append(DepartedPool(reading: &reader))
            }
        }
        if flags & 2 != 0 {
            guard let display = RoomDisplay(reading: &reader) else { return nil }
            self.display = display
        }
        guard reader.flag() else { return }
        guard let broadcast = Broadcast(reading: &reader) else { return nil }
        self.broadcast = broadcast
    }
}
