import EdgeMemory
public import EdgeTypes
import RoomTypes

/// What a pool's INFO says, as far as rooms care.
public enum PoolReport: Sendable {
    /// What viewers are shown of a rain.
    public struct Rain: Sendable {
        let limit: Int64
        let isFunded: Bool
        /// Nil while it is unknown: viewers keep the one that they were told last.
        let title: String?
        /// For a rain that has closed by itself: its closing time, or `.max`. Viewers are told that
        /// it is sold out until then.
        var soldOutUntilMs: UnixMs?
    }

    /// A paused pool has no state: viewers keep the one that they were told last.
    case found(
        PoolAnnouncement.State?, opensAtMs: UnixMs, PoolAnnouncement.Terms = .init(),
        round: PoolAnnouncement.Round? = nil, run: PoolAnnouncement.Run = .init(),
        rain: Rain? = nil)
    /// The pool has closed before its opening. Its successor may not exist yet.
    case replaced(by: String, opensAtMs: UnixMs)
    case failed(ErrorCode, String)

    /// Reads the reply to `RAIN.INFO` or `STOCK.INFO`, which lacks a rain's `title`.
    public init(_ answer: CoreAnswer, title: String? = nil) {
        switch answer {
        case .body(.map(let fields)): self.init(info: fields, title: title)
        case .error(let code, let text): self = .failed(code, text)
        default: self = .failed(.tryAgain, "the pool's state cannot be read; try again")
        }
    }

    /// Reads the map of `RAIN.INFO` or `STOCK.INFO`.
    public init(info fields: [Value.Field], title: String? = nil) {
        func number(_ key: String) -> Int64 {
            guard case .integer(let value)? = fields.first(where: { $0.key == key })?.value else {
                return 0
            }
            return value
        }
        func value(_ key: String) -> Value? { fields.first { $0.key == key }?.value }
        if case .text(let successor)? = value("replaced_by") {
            self = .replaced(by: successor, opensAtMs: number("opens"))
            return
        }
        // Units in transit between slices are in no count, so "nothing remains" could be premature.
        let taken = ["granted", "sold", "pending", "quarantined", "returned"].map(number)
        let isSoldOut = taken.reduce(0, +) >= number("count") + number("units")
        let state: PoolAnnouncement.State? =
            switch value("state") {
            case .text("scheduled")?: .early
            case .text("open")?: isSoldOut ? .soldout : .open
            case .text("closing")?, .text("closed")?: .closed
            default: nil
            }
        var terms = PoolAnnouncement.Terms()
        func text(_ key: String) -> String {
            if case .text(let text)? = value(key) { text } else { "" }
        }
        // A pool that an earlier release created may name no maker.
        let maker = PoolMaker(word: text("maker")) ?? PoolMaker(ofEarlierPool: text("id"), .rain)
        if maker == .viewer { terms.fen = number("amount") }
        (terms.drawSeconds, terms.rounds) = (number("draw"), number("rounds"))
        // Viewers count a draw's rounds from its opening. No round begins before the pool exists.
        let opensAtMs = max(number("opens"), terms.rounds > 0 ? number("created") : 0)
        // During a pause the time of the draw keeps moving, so viewers are told none.
        let round = PoolAnnouncement.Round(
            number: number("round"), drawsAtMs: state == nil ? 0 : number("draws_at"),
            isPaused: state == nil)
        var run = PoolAnnouncement.Run()
        run.openedMs = number("opened_at")
        run.isPaused = number("paused") != 0 && state != .closed
        if run.openedMs != 0, case .text(let pauses)? = value("pauses"),
            let dash = pauses.lastIndex(of: "-"), let untilMs = UnixMs(pauses[dash...].dropFirst()),
            untilMs > run.openedMs
        {
            run.resumedMs = untilMs
        }
        var rain = Rain(limit: number("limit"), isFunded: value("from") != nil, title: title)
        if number("sold_out") != 0 {
            rain.soldOutUntilMs = number("closes") == 0 ? .max : number("closes")
        }
        self = .found(
            state, opensAtMs: opensAtMs, terms, round: round.number > 0 ? round : nil, run: run,
            rain: rain.limit > 0 ? rain : nil)
    }

    fileprivate var isViewers: Bool {
        if case .found(_, _, let terms, _, _, _) = self { terms.fen > 0 } else { false }
    }

    fileprivate var soldOutUntilMs: UnixMs? {
        if case .found(_, _, _, _, _, let rain) = self { rain?.soldOutUntilMs } else { nil }
    }

    /// How long it takes until the clock alone changes what viewers are told, or less.
    fileprivate func quietMs(wallMs: UnixMs) -> Int64 {
        // A replaced pool's reports also look for its successor.
        guard case .found(let state, _, let terms, let round, _, _) = self else { return 0 }
        if let untilMs = soldOutUntilMs { return max(untilMs, wallMs) - wallMs }
        guard let round, state != nil, round.drawsAtMs != 0 || round.number < terms.rounds else {
            return .max
        }
        return round.drawsAtMs - wallMs
    }

    fileprivate var isMissing: Bool {
        if case .failed(let code, _) = self { code == .noRain || code == .noStock } else { false }
    }

    /// What viewers are told after `told`.
    fileprivate func announcement(after told: PoolAnnouncement, _ context: borrowing RoomContext)
        -> PoolAnnouncement
    {
        var latest = told
        switch self {
        case .found(let state, let opensAtMs, _, let round, let run, let rain):
            (latest.state, latest.opensAtMs) = (state ?? told.state, opensAtMs)
            (latest.round, latest.run) = (round, run)
            if let soldOutUntilMs, context.wallMs < soldOutUntilMs { latest.state = .soldout }
            if told.pool.family == .rain, let rain {
                latest.display = .init(
                    title: rain.title ?? told.display?.title ?? "", limit: rain.limit,
                    isFunded: rain.isFunded)
            }
        case .replaced(_, let opensAtMs):
            (latest.opensAtMs, latest.run.isPaused) = (opensAtMs, true)
        case .failed: if isMissing { latest.state = .closed }
        }
        return latest
    }

    fileprivate func firstAnnouncement(of pool: PoolName, _ context: borrowing RoomContext)
        -> PoolAnnouncement
    {
        var blank = PoolAnnouncement(pool: pool, state: .early, opensAtMs: 0)
        if case .found(_, _, let terms, _, _, _) = self { blank.terms = terms }
        return announcement(after: blank, context)
    }
}

/// A pool that is read when its home reports a change, once for all rooms of this event loop.
struct PoolWatch {
    var rooms: [RoomID] = []
    /// `ROOM.ATTACH` calls that wait for the next report.
    var attaching: [(room: RoomID, caller: Caller)] = []
    /// The replaced pools whose places it takes, if the next report finds it.
    var succeeding: [(room: RoomID, old: PoolAnnouncement, replacedMs: UnixMs)] = []
    /// When a report first said that the pool was replaced.
    var replacedMs: UnixMs?
    /// When the next query is due; nil while one is under way.
    var dueMs: Int64? = .max
    /// A change causes no query before this time.
    var earliestMs: Int64 = 0
    /// True if the pool may have changed since the query under way began.
    var hasChanged = false
    /// False until a report has said so.
    var isViewers = false
    /// True for a viewer's red packet that is sold out. Only its closing is left to announce.
    var isSpent = false
}

/// Rains and sales that are attached to rooms.
extension RoomHomes {
    /// The reply waits for the pool's state, which also shows that the pool exists.
    mutating func attach(
        _ slot: Int, _ pool: PoolName, _ caller: Caller, _ context: inout RoomContext
    ) -> RoomResult? {
        // The limit is applied once the report has said whose pool it is.
        guard watches.slot(of: pool) != nil || watches.count < 2 * RoomLimits.watchedPoolsPerCore
        else { return Self.tooManyPools }
        let watch = read(pool, atMs: context.nowMs)
        watches[watch].attaching.append((rooms[slot].id, caller))
        return nil
    }

    /// Goes on with the pool's reply to `PoolAttachment.command`.
    func attach(
        _ attachment: PoolAttachment, after answer: CoreAnswer, _ context: inout RoomContext
    ) {
        var next = attachment
        if case .error(let code, let text) = answer {
            guard code == .badArgument else {
                let text = "the pool has not followed the show's pause (\(text)); attach it again"
                return context.reply(.failure(.unknown, text), to: attachment.caller)
            }
            next.stage = .rejected
        }
        request(.attach(next), attachment.room, &context)
    }

    private static let tooManyPools = RoomResult.failure(
        .full, "\(RoomLimits.watchedPoolsPerCore) pools are attached on one core; close some")

    /// Makes room for another watch. O(watches).
    ///
    /// A sold-out red packet makes way for any pool, and every red packet for a merchant's.
    private mutating func dropWatch(for report: PoolReport) -> Bool {
        let packets = watches.slots.filter {
            watches.isUsed($0) && watches[$0].isViewers && watches[$0].attaching.isEmpty
        }
        let spent = packets.first { watches[$0].isSpent }
        guard let slot = spent ?? (report.isViewers ? nil : packets.first) else { return false }
        watches.remove(at: slot)
        return true
    }

    mutating func watch(_ pool: PoolName, for room: RoomID, _ context: inout RoomContext) {
        let watch = read(pool, atMs: context.nowMs)
        if !watches[watch].rooms.contains(room) { watches[watch].rooms.append(room) }
    }

    /// Makes sure that the pool is queried at this time or sooner.
    private mutating func read(_ pool: PoolName, atMs: Int64) -> Int {
        let watch = watches.slot(of: pool) { PoolWatch() }
        if let dueMs = watches[watch].dueMs, atMs < dueMs {
            watches[watch].dueMs = atMs
            poolReads.push(pool, dueMs: atMs)
        }
        return watch
    }

    /// The pool may have changed.
    mutating func readAgain(_ pool: PoolName, atMs: Int64) {
        guard let watch = watches.slot(of: pool) else { return }
        if watches[watch].dueMs == nil { watches[watch].hasChanged = true }
        _ = read(pool, atMs: max(atMs, watches[watch].earliestMs))
    }

    /// The pools' homes or slices may have forgotten their watchers. O(watches).
    mutating func readAllPools(_ context: inout RoomContext) {
        for slot in watches.slots where watches.isUsed(slot) {
            readAgain(watches.key(at: slot), atMs: context.nowMs + Int64(slot / 32))
        }
    }

    /// Reads all pools if any shard has another leader, since a slice may be on any, or if the time
    /// has jumped, perhaps past an opening. O(shards).
    mutating func followMoves(_ leader: (ShardID) -> ShardLeader?, _ context: inout RoomContext) {
        guard !watches.isEmpty else { return }
        var leaders: UInt64 = 0
        for shard in 0..<context.place.shards {
            let word = leader(ShardID(shard)).map { (UInt64($0.epoch) << 16) | UInt64($0.node) }
            leaders = Hash64.keyed(word ?? .max, salt: leaders)
        }
        let offsetMs = context.wallMs - context.nowMs
        guard leaders != moves.leaders || abs(offsetMs - clockOffsetMs) > 250 else { return }
        clockOffsetMs = offsetMs
        moves = (leaders, context.nowMs + RoomTimes.poolMoveMs)
        readAllPools(&context)
    }

    mutating func readDuePools(_ context: inout RoomContext) {
        while let pool = poolReads.pop(nowMs: context.nowMs) {
            guard let watch = watches.slot(of: pool), let dueMs = watches[watch].dueMs,
                dueMs <= context.nowMs
            else { continue }
            watches[watch].dueMs = nil
            context.effects.poolQueries.append(pool)
        }
    }

    /// - Parameter isPromised: true if the pool's home will report the next change.
    mutating func take(
        _ report: PoolReport, of pool: PoolName, isPromised: Bool, _ context: inout RoomContext
    ) {
        guard let index = watches.slot(of: pool) else { return }
        var watch = watches[index]
        for (room, caller) in watch.attaching {
            switch report {
            case .failed(let code, let text):
                context.reply(.failure(code == .unknown ? .tryAgain : code, text), to: caller)
            case .found, .replaced:
                // A pause must reach the pool that can give.
                if case .replaced(let id, _) = report, let slot = rooms.slot(of: room),
                    rooms[slot].state.pause != nil
                {
                    let result = attach(slot, PoolName(pool.family, id), caller, &context)
                    if let result { context.reply(result, to: caller) }
                    continue
                }
                let isOverLimit =
                    watch.rooms.isEmpty && watches.count > RoomLimits.watchedPoolsPerCore
                guard !isOverLimit || dropWatch(for: report) else {
                    context.reply(Self.tooManyPools, to: caller)
                    continue
                }
                let told = report.firstAnnouncement(of: pool, context)
                request(
                    .attach(PoolAttachment(room: room, caller: caller, told: told)), room, &context)
            }
        }
        for (room, var old, replacedMs) in watch.succeeding {
            switch report {
            case .found, .replaced:
                let first = report.firstAnnouncement(of: pool, context)
                request(.replace(old.pool, by: first), room, &context)
            case .failed:
                // A paused pool can be replaced long after its opening.
                let dueMs = max(old.opensAtMs, replacedMs)
                guard report.isMissing, dueMs < context.wallMs - RoomTimes.successorMs
                else { continue }
                (old.state, old.run) = (.closed, .init())
                request(.announce(old), room, &context)
            }
        }
        if case .replaced = report { watch.replacedMs = watch.replacedMs ?? context.wallMs }
        let replacedMs = watch.replacedMs
        var isQuiet = isPromised && !watch.hasChanged && context.nowMs >= moves.untilMs
        watch.rooms.removeAll {
            !update($0, pool, report, replacedMs: replacedMs, isQuiet: &isQuiet, &context)
        }
        guard !watch.rooms.isEmpty else { return watches.remove(at: index) }
        watches[index] = PoolWatch(
            rooms: watch.rooms, replacedMs: replacedMs,
            isViewers: watch.isViewers || report.isViewers)
        if case .found(.soldout, _, _, _, _, _) = report {
            watches[index].isSpent = report.isViewers
        }
        let isWatched = watch.rooms.contains { id in
            rooms.slot(of: id).map { rooms[$0].hasMembers } ?? false
        }
        let pauseMs = isWatched ? RoomTimes.poolPauseMs : RoomTimes.idlePoolPauseMs
        watches[index].earliestMs = context.nowMs + pauseMs
        var delayMs = pauseMs
        if isQuiet {
            // Renewals fall on whole seconds, so that many share a wake-up.
            let renewalMs = RoomTimes.poolRenewalMs - context.nowMs % 1_000
            delayMs = max(pauseMs, min(renewalMs, report.quietMs(wallMs: context.wallMs)))
        }
        if case .found(.early, let opensAtMs, _, _, _, _) = report {
            // The pool's clock may be a little behind this node's.
            delayMs = min(delayMs, max(opensAtMs - context.wallMs, 10))
        }
        if let untilMs = report.soldOutUntilMs {
            // Its state cannot change before then, and may have to be read from the store.
            delayMs = max(delayMs, min(untilMs - context.wallMs, RoomTimes.idlePoolPauseMs))
        }
        _ = read(pool, atMs: context.nowMs + delayMs)
    }

    /// Announces a change of state.
    ///
    /// - Parameter isQuiet: is cleared by an announcement, which is repeated if the log loses it.
    /// - Returns: false if the room does not have the pool any more, or has its final state.
    private mutating func update(
        _ room: RoomID, _ pool: PoolName, _ report: PoolReport, replacedMs: UnixMs?,
        isQuiet: inout Bool, _ context: inout RoomContext
    ) -> Bool {
        guard let slot = rooms.slot(of: room),
            let told = rooms[slot].state.pools.first(where: { $0.pool == pool })
        else { return false }
        let latest = report.announcement(after: told, context)
        if latest != told {
            isQuiet = false
            request(.announce(latest), room, &context)
        }
        if latest == told, report.soldOutUntilMs == .max { return false }
        if case .replaced(let id, _) = report, let replacedMs {
            let watch = read(PoolName(pool.family, id), atMs: context.nowMs)
            watches[watch].succeeding.removeAll { $0.room == room }
            watches[watch].succeeding.append((room, latest, replacedMs))
        }
        return true
    }
}
