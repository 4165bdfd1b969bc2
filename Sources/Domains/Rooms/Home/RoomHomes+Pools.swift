public import EdgeTypes
import RoomTypes

/// What a pool's INFO says, as far as rooms care.
public enum PoolReport: Sendable {
    /// A paused pool has no state: viewers keep the one that they were told last.
    case found(
        PoolAnnouncement.State?, opensAtMs: UnixMs, PoolAnnouncement.Terms = .init(),
        round: PoolAnnouncement.Round? = nil)
    case failed(ErrorCode, String)

    /// Reads the reply to `RAIN.INFO` or `STOCK.INFO`.
    public init(_ answer: CoreAnswer) {
        switch answer {
        case .body(.map(let fields)): self.init(info: fields)
        case .error(let code, let text): self = .failed(code, text)
        default: self = .failed(.tryAgain, "the pool's state cannot be read; try again")
        }
    }

    /// Reads the map of `RAIN.INFO` or `STOCK.INFO`.
    public init(info fields: [Value.Field]) {
        func number(_ key: String) -> Int64 {
            guard case .integer(let value)? = fields.first(where: { $0.key == key })?.value else {
                return 0
            }
            return value
        }
        // Units in transit between slices are in no count, so "nothing remains" could be premature.
        let taken = ["granted", "sold", "pending", "quarantined", "returned"].map(number)
        let isSoldOut = taken.reduce(0, +) >= number("count") + number("units")
        let state: PoolAnnouncement.State? =
            switch fields.first(where: { $0.key == "state" })?.value {
            case .text("scheduled")?: .early
            case .text("open")?: isSoldOut ? .soldout : .open
            case .text("closing")?, .text("closed")?: .closed
            default: nil
            }
        var terms = PoolAnnouncement.Terms()
        (terms.fen, terms.drawSeconds) = (number("amount"), number("draw"))
        terms.rounds = number("rounds")
        // Viewers count a draw's rounds from its opening. No round begins before the pool exists.
        let opensAtMs = max(number("opens"), terms.rounds > 0 ? number("created") : 0)
        // During a pause the time of the draw keeps moving, so viewers are told none.
        let round = PoolAnnouncement.Round(
            number: number("round"), drawsAtMs: state == nil ? 0 : number("draws_at"),
            isPaused: state == nil)
        self = .found(state, opensAtMs: opensAtMs, terms, round: round.number > 0 ? round : nil)
    }
}

/// A pool whose state is read again and again, once for all rooms of this event loop.
struct PoolWatch {
    var rooms: [RoomID] = []
    /// `ROOM.ATTACH` calls that wait for the next report.
    var attaching: [(room: RoomID, caller: Caller)] = []
    /// When the next query is due; nil while one is under way.
    var dueMs: Int64? = .max
    /// True for a viewer's red packet that is sold out. Only its closing is left to announce.
    var isSpent = false
}

/// Rains and sales that are attached to rooms.
extension RoomHomes {
    /// The reply waits for the pool's state, which also shows that the pool exists.
    mutating func attach(
        _ slot: Int, _ pool: PoolName, _ caller: Caller, _ context: inout RoomContext
    ) -> RoomResult? {
        let index = watches.slot(of: pool)
        guard index != nil || watches.count < RoomLimits.watchedPoolsPerCore || dropWatch(for: pool)
        else {
            let limit = RoomLimits.watchedPoolsPerCore
            return .failure(.full, "\(limit) pools are attached on one core; close some")
        }
        let watch = poll(pool, atMs: context.nowMs)
        watches[watch].attaching.append((rooms[slot].id, caller))
        return nil
    }

    /// Makes room for another watch. O(watches).
    ///
    /// A sold-out red packet makes way for any pool, and every red packet for a merchant's.
    private mutating func dropWatch(for pool: PoolName) -> Bool {
        let packets = watches.slots.filter {
            watches.isUsed($0) && watches.key(at: $0).isViewers && watches[$0].attaching.isEmpty
        }
        let spent = packets.first { watches[$0].isSpent }
        guard let slot = spent ?? (pool.isViewers ? nil : packets.first) else { return false }
        watches.remove(at: slot)
        return true
    }

    mutating func watch(_ pool: PoolName, for room: RoomID, _ context: inout RoomContext) {
        let watch = poll(pool, atMs: context.nowMs)
        if !watches[watch].rooms.contains(room) { watches[watch].rooms.append(room) }
    }

    /// Makes sure that the pool is queried at this time or sooner.
    private mutating func poll(_ pool: PoolName, atMs: Int64) -> Int {
        let watch = watches.slot(of: pool) { PoolWatch() }
        if let dueMs = watches[watch].dueMs, atMs < dueMs {
            watches[watch].dueMs = atMs
            polls.push(pool, dueMs: atMs)
        }
        return watch
    }

    mutating func pollDuePools(_ context: inout RoomContext) {
        while let pool = polls.pop(nowMs: context.nowMs) {
            guard let watch = watches.slot(of: pool), let dueMs = watches[watch].dueMs,
                dueMs <= context.nowMs
            else { continue }
            watches[watch].dueMs = nil
            context.effects.poolQueries.append(pool)
        }
    }

    mutating func take(_ report: PoolReport, of pool: PoolName, _ context: inout RoomContext) {
        guard let index = watches.slot(of: pool) else { return }
        var watch = watches[index]
        for (room, caller) in watch.attaching {
            switch report {
            case .failed(let code, let text):
                context.reply(.failure(code == .unknown ? .tryAgain : code, text), to: caller)
            case .found(let state, let opensAtMs, let terms, let round):
                var first = PoolAnnouncement(
                    pool: pool, state: state ?? .early, opensAtMs: opensAtMs, terms: terms)
                if !pool.isViewers { first.terms.fen = 0 }
                if context.speaksSealedDraws { first.round = round }
                request(.attach(caller, first), room, &context)
            }
        }
        watch.rooms.removeAll { !update($0, pool, report, &context) }
        guard !watch.rooms.isEmpty else { return watches.remove(at: index) }
        watches[index] = PoolWatch(rooms: watch.rooms)
        if case .found(.soldout, _, _, _) = report {
            watches[index].isSpent = pool.isViewers
        }
        let isWatched = watch.rooms.contains { id in
            rooms.slot(of: id).map { rooms[$0].hasMembers } ?? false
        }
        var delayMs = isWatched ? RoomTimes.poolPollMs : RoomTimes.idlePoolPollMs
        if case .found(.early, let opensAtMs, _, _) = report {
            // The pool's clock may be a little behind this node's.
            delayMs = min(delayMs, max(opensAtMs - context.wallMs, 10))
        }
        _ = poll(pool, atMs: context.nowMs + delayMs)
    }

    /// Announces a change of state.
    ///
    /// - Returns: false if the room does not have the pool any more.
    private func update(
        _ room: RoomID, _ pool: PoolName, _ report: PoolReport, _ context: inout RoomContext
    ) -> Bool {
        guard let slot = rooms.slot(of: room),
            let told = rooms[slot].state.pools.first(where: { $0.pool == pool })
        else { return false }
        var latest = told
        switch report {
        case .found(let state, let opensAtMs, _, let round):
            latest.state = state ?? told.state
            latest.opensAtMs = opensAtMs
            if context.speaksSealedDraws { latest.round = round }
        case .failed(let code, _): if code == .noRain || code == .noStock { latest.state = .closed }
        }
        if latest != told { request(.announce(latest), room, &context) }
        return true
    }
}
