import EdgeMemory
import EdgeTypes

/// The draws of one core's slices, and when each needs the primary.
///
/// Its extensions have the rules for entrants, tallies and records. `PoolMachine+Drawing.swift` grants
/// the winners' units, and `DrawLeader` is the treasuries' side.
struct Draws: ~Copyable {
    /// The most entrants that one step draws or passes over.
    static let workPerStep = 32
    /// How soon a draw tries again while its shard has no lease, its disk is full, or the bans are
    /// not known.
    static let retryMs: Int64 = 50
    private static let pagesFreedPerStep = 16

    private(set) var items: [SliceDraw] = []
    private var byName = KeyTable()
    private var free: [Int] = []
    /// By index in `items`.
    var sliceTimes = WakeSchedule()
    /// The draws that have a `firstUnjournaled`.
    private var unjournaled: [Int] = []
    /// The entrants of ended rounds. Freeing them at once would stall the core.
    private var remains: [[[Entrant]]] = []
    private var endedTables: [EntryTable] = []
    private(set) var entryCount = 0
    var workLeft = Draws.workPerStep
    private let passing = PassedByAddress()

    /// When there is next something to do.
    var dueMs: UnixMs {
        remains.isEmpty && endedTables.isEmpty ? sliceTimes.dueMs : 0
    }

    var hasUnjournaled: Bool { !unjournaled.isEmpty }

    subscript(work index: Int) -> SliceDraw.Work {
        _read { yield items[index].work }
        _modify { yield &items[index].work }
    }

    @inline(__always)
    private static func key(_ name: SliceName) -> UInt64 {
        Hash64.keyed(name.pool.rawValue, salt: UInt64(name.slice)) | 1
    }

    @inline(__always)
    func find(_ name: SliceName) -> Int? { byName.find(Self.key(name)) }

    mutating func add(_ draw: SliceDraw) -> Int {
        precondition(find(draw.name) == nil)
        let index = free.popLast() ?? items.count
        if index == items.count { items.append(draw) } else { items[index] = draw }
        byName.set(Self.key(draw.name), to: index)
        entryCount += draw.entryCount
        return index
    }

    mutating func remove(_ index: Int) {
        while !items[index].rounds.isEmpty { endFirstRound(index) }
        byName.remove(Self.key(items[index].name))
        items[index].local = -1
        sliceTimes.cancel(index)
        free.append(index)
    }

    /// Drops the draws of a shard whose state is discarded.
    mutating func removeAll(_ local: Int) {
        for index in items.indices where items[index].local == local { remove(index) }
    }

    /// Starts the work anew for the draws of a shard that this core has begun to serve.
    mutating func resume(_ local: Int) {
        for index in items.indices where items[index].local == local {
            items[index].work = SliceDraw.Work()
            sliceTimes.wake(index)
        }
    }

    // MARK: Changes

    /// Adds an entrant, whom the caller journals with `takeUnjournaled` before the step ends.
    mutating func enter(_ entrant: Entrant, _ index: Int) {
        let last = items[index].rounds.count - 1
        if items[index].firstUnjournaled == nil {
            items[index].firstUnjournaled = items[index].rounds[last].entries.count
            unjournaled.append(index)
        }
        items[index].rounds[last].entries.append(entrant)
        entryCount += 1
    }

    /// The records of one draw's new entries, which are applied already; nil if no draw has any.
    mutating func takeUnjournaled() -> (local: Int, records: [PoolRecord])? {
        guard let index = unjournaled.popLast() else { return nil }
        guard let first = items[index].firstUnjournaled.take(), let last = items[index].rounds.last
        else { preconditionFailure("a round has ended before its entries were journaled") }
        let round = RoundName(items[index].name, number: last.number)
        let pages = last.entries.pages[(first / EntryPack.capacity)...]
        return (
            items[index].local, pages.map { .entries(round, $0.suffix(from: max(first, $0.first))) }
        )
    }

    mutating func beginRound(_ number: Int64, _ index: Int, salt: UInt64) {
        precondition(items[index].rounds.last?.number ?? -1 < number)
        items[index].rounds.append(DrawRound(number: number, entries: EntryTable(salt: salt)))
    }

    /// Adds journaled entries to the newest round. Returns false if they do not follow.
    mutating func enter(_ pack: EntryPack, _ index: Int) -> Bool {
        let last = items[index].rounds.count - 1
        entryCount -= items[index].rounds[last].entries.count
        defer { entryCount += items[index].rounds[last].entries.count }
        return items[index].rounds[last].entries.append(pack)
    }

    /// Follows the treasury, and ends the rounds whose entrants can win no more.
    mutating func advance(_ index: Int, to progress: DrawProgress) {
        precondition(items[index].firstUnjournaled == nil)
        let firstKept =
            progress.phase == .ended
            ? Int64.max : progress.round + (progress.phase > .drawn ? 1 : 0)
        while let number = items[index].rounds.first?.number, number < firstKept {
            endFirstRound(index)
        }
        (items[index].progress, items[index].work) = (progress, SliceDraw.Work())
        guard progress.phase <= .drawn else { return }
        items[index].sealedCount =
            items[index].hasCurrentRound ? items[index].rounds[0].entries.count : 0
    }

    /// Moves entrants of the first round to its shortlist. Returns false if one is not unlisted.
    mutating func list(_ entrants: [Entrant], throughRank: UInt64, _ index: Int, _ order: DrawOrder)
        -> Bool
    {
        for var entrant in entrants {
            guard let position = entrant.position, position < items[index].rounds[0].entries.count,
                case let row = items[index].rounds[0].entries[position], row.user == entrant.user,
                row.state == .unlisted
            else { return false }
            entrant.rank = order.rank(of: entrant.name)
            items[index].rounds[0].entries.set(position, to: .shortlisted)
            items[index].rounds[0].shortlist.insert(entrant)
        }
        items[index].rounds[0].listedThrough = throughRank
        return true
    }

    /// Adds an entrant to a bounded draw's newest round or a later one, and drops the worst if it is full.
    ///
    /// - Returns: false, with nothing changed, if the round does not take the entrant.
    mutating func enter(
        _ entrant: Entrant, _ index: Int, round: Int64, capacity: Int,
        drawMs: UnixMs
    ) -> Bool {
        let newest = items[index].rounds.last?.number ?? -1
        guard round >= max(newest, items[index].firstOpenRound) else { return false }
        if round > newest {
            items[index].rounds.append(DrawRound(number: round, drawMs: drawMs, capacity: capacity))
        }
        let last = items[index].rounds.count - 1
        guard items[index].rounds[last].admits(entrant.rank),
            !items[index].rounds[last].shortlist.contains(rank: entrant.rank, user: entrant.user)
        else { return false }
        items[index].rounds[last].shortlist.insert(entrant)
        let excess = items[index].rounds[last].shortlist.count - items[index].rounds[last].capacity
        if excess > 0 { items[index].rounds[last].shortlist.removeWorst() } else { entryCount += 1 }
        return true
    }

    /// Stops the first round of a bounded draw from taking entries.
    mutating func beginDrawing(_ index: Int) {
        guard items[index].progress == nil else { return }
        if items[index].firstOpenRound <= items[index].rounds[0].number {
            items[index].hadLosers =
                items[index].rounds[0].shortlist.count == items[index].rounds[0].capacity
        }
        items[index].firstOpenRound = items[index].rounds[0].number + 1
    }

    /// Keeps a user from winning until a time, in each round that the user has entered.
    mutating func ban(
        _ name: UserName, number user: UserID, untilMs: UnixMs, _ index: Int, seed: Bits256
    ) {
        for place in items[index].rounds.indices {
            if items[index].rounds[place].entries.state(of: user) != nil {
                items[index].rounds[place].entries.bannedUntilMs[user] = untilMs
                continue
            }
            let order = DrawOrder(seed: seed, round: items[index].rounds[place].number)
            items[index].rounds[place].shortlist.ban(
                rank: order.rank(of: name), user: user, untilMs: untilMs)
        }
    }

    mutating func removeBest(_ index: Int, hasWon: Bool) {
        if let position = items[index].rounds[0].shortlist.best?.position {
            items[index].rounds[0].entries.set(position, to: hasWon ? .won : .passed)
        } else {
            entryCount -= 1
        }
        items[index].rounds[0].shortlist.removeBest()
    }

    mutating func endFirstRound(_ index: Int) {
        beginDrawing(index)
        let round = items[index].rounds.removeFirst()
        let entrants = round.shortlist
        entryCount -= round.entryCount
        if round.entries.pages.count > Self.pagesFreedPerStep { endedTables.append(round.entries) }
        if entrants.count > 0 { items[index].hadLosers = true }
        if entrants.pages.count > Self.pagesFreedPerStep { remains.append(entrants.pages) }
    }

    mutating func freeSome() {
        if !endedTables.isEmpty, endedTables[0].freeSome() { endedTables.removeFirst() }
        guard let count = remains.last?.count else { return }
        remains[remains.count - 1].removeLast(min(count, Self.pagesFreedPerStep))
        if count <= Self.pagesFreedPerStep { remains.removeLast() }
    }

    // MARK: Time

    /// Has a slice's draw looked at in this step, if it has one.
    @inline(__always)
    mutating func wake(_ name: SliceName) {
        if items.count > free.count, let index = find(name) { sliceTimes.wake(index) }
    }

    @inline(__always)
    mutating func beginStep(nowMs: UnixMs) {
        workLeft = Self.workPerStep
        sliceTimes.beginStep(nowMs: nowMs)
    }
}
