import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON
import RoomTypes

/// One room's gifts: those that no event has counted yet, and the leaderboard of its broadcast.
struct RoomGifts: NamedRow {
    /// The least time between two `gifts` events of a room.
    static let eventMs: Int64 = 250
    /// How many merged gifts an event names.
    static let named = 20
    static let topLimit = 100
    /// Users who begin to give after this many others are not ranked.
    static let giverLimit = 1_000_000

    struct Giver: NamedRow {
        let name: RoomUser
        var fen: Fen

        var encodedBytes: Int { name.encodedBytes + 8 }

        func write(to fields: inout FieldWriter) {
            fields.put(name)
            fields.put(fen)
        }

        /// Equal amounts are ordered by user, so that every replica has the same order.
        func outranks(_ other: Giver) -> Bool {
            fen != other.fen ? fen > other.fen : name < other.name
        }
    }

    let name: RoomID
    private(set) var lastEventMs: UnixMs = 0
    private(set) var waiting: [GiftNote] = []
    private var waitingBytes = 0
    private var givers = NamedTable<Giver>()
    /// The most generous first. Totals only grow, so it is exact.
    private(set) var top: [Giver] = []

    init(_ name: RoomID) { self.name = name }

    mutating func add(_ note: GiftNote, isRanked: Bool) {
        waiting.append(note)
        waitingBytes += note.encodedBytes
        let known = givers.find(note.user).map { givers[$0].fen }
        guard isRanked, known != nil || givers.count < Self.giverLimit else { return }
        rank(Giver(name: note.user, fen: Self.sum(known ?? 0, note.fen)))
    }

    private mutating func rank(_ giver: Giver) {
        givers.put(giver)
        if top.count == Self.topLimit, let last = top.last, last.outranks(giver) { return }
        top.removeAll { $0.name == giver.name }
        top.insert(giver, at: top.firstIndex(where: giver.outranks) ?? top.count)
        if top.count > Self.topLimit { top.removeLast() }
    }

    mutating func resetLeaderboard() { (givers, top) = (NamedTable(), []) }

    mutating func didShow(atMs timeMs: UnixMs) {
        (waiting, waitingBytes, lastEventMs) = ([], 0, timeMs)
    }

    /// The same money can be given again and again, so a sum stops at its limit.
    private static func sum(_ left: Fen, _ right: Fen) -> Fen {
        left + min(right, (1 << 62) - left)
    }

    /// The event that counts all waiting gifts. O(n log n).
    var event: [UInt8] {
        struct Key: Hashable {
            var user: RoomUser
            var gift: Text64
        }
        var (merged, places) = ([GiftNote](), [Key: Int]())
        for note in waiting {
            let key = Key(user: note.user, gift: note.gift)
            guard let place = places[key] else {
                places[key] = merged.count
                merged.append(note)
                continue
            }
            merged[place].count += note.count
            merged[place].fen = Self.sum(merged[place].fen, note.fen)
        }
        merged.sort { $0.fen > $1.fen }
        let others = merged.dropFirst(Self.named)
        return JSONObject.make {
            $0.add("type", "gifts")
            $0.add("gifts", Array(merged.prefix(Self.named))) { note, sink in
                let json = JSONObject.make {
                    $0.add("user", text: note.user.bytes)
                    $0.add("gift", text: note.gift.bytes)
                    $0.add("count", note.count)
                    $0.add("fen", note.fen)
                }
                sink.append(contentsOf: json)
            }
            let rest = JSONObject.make {
                $0.add("count", others.reduce(0) { $0 + $1.count })
                $0.add("fen", others.reduce(0) { Self.sum($0, $1.fen) })
            }
            $0.add("others", json: rest)
        }
    }

    // MARK: Snapshots

    var encodedBytes: Int { name.encodedBytes + 24 + waitingBytes + givers.bytes }

    func write(to fields: inout FieldWriter) {
        fields.put(name)
        fields.put(lastEventMs)
        fields.put(Int64(waiting.count))
        for note in waiting { note.write(to: &fields) }
        fields.put(Int64(givers.count))
        for slot in givers.slots { givers[slot].write(to: &fields) }
    }

    init?(reading reader: inout FieldReader) {
        guard let name = reader.room() else { return nil }
        self.init(name)
        lastEventMs = reader.integer()
        for _ in 0..<reader.integer() {
            guard let note = GiftNote(reading: &reader) else { return nil }
            add(note, isRanked: false)
        }
        for _ in 0..<reader.integer() {
            guard let user = reader.user() else { return nil }
            rank(Giver(name: user, fen: reader.integer()))
        }
    }
}

/// The gifts of one shard's rooms.
struct GiftBook: ~Copyable {
    var rooms = NamedTable<RoomGifts>()
    /// Only on the primary: when each room's next event is due.
    private(set) var due = TimingWheel()

    mutating func add(_ note: GiftNote, isRanked: Bool, _ step: ShardStep) {
        let slot = rooms.find(note.room) ?? rooms.put(RoomGifts(note.room))
        rooms.update(slot) { $0.add(note, isRanked: isRanked) }
        watch(slot, step)
    }

    private mutating func watch(_ slot: Int, _ step: ShardStep) {
        guard step.isPrimary, !due.contains(UInt32(slot)), !rooms[slot].waiting.isEmpty else {
            return
        }
        if due.isEmpty { due.start(atMs: step.timeMs) }
        let lastMs = step.origin(ofStampMs: rooms[slot].lastEventMs)
        due.insert(UInt32(slot), deadlineMs: lastMs + RoomGifts.eventMs)
    }

    mutating func roleChanged(isPrimary: Bool, _ step: ShardStep) {
        due = TimingWheel()
        for slot in rooms.slots where isPrimary { watch(slot, step) }
    }

    /// A room whose event is due, with that event.
    mutating func nextEvent(nowMs: UnixMs) -> (room: RoomID, event: [UInt8])? {
        due.popExpired(nowMs: nowMs).map { (rooms[Int($0)].name, rooms[Int($0)].event) }
    }

    /// Follows a record of a room.
    ///
    /// - Parameter isRemoved: true if the room has left memory with it.
    mutating func apply(_ record: RoomRecord, isRemoved: Bool, timeMs: UnixMs) {
        guard rooms.count > 0, let slot = rooms.find(record.room) else { return }
        switch record.change {
        case .giftsShown: rooms.update(slot) { $0.didShow(atMs: timeMs) }
        case .opened: rooms.update(slot) { $0.resetLeaderboard() }
        default: if isRemoved, rooms[slot].waiting.isEmpty { rooms.remove(slot) }
        }
    }

    /// The reply to `GIFT.TOP`.
    func top(of room: RoomID, count: Int) -> Value {
        let top = rooms.find(room).map { rooms[$0].top.prefix(count) } ?? []
        return .array(top.map { .array([.text($0.name.description), .integer($0.fen)]) })
    }
}
