import EdgeMemory
import EdgeTypes

/// The draws of one core's slices, and when each needs the primary.
struct Draws: ~Copyable {
    /// The most entrants that one step draws or passes over.
    static let workPerStep = 32
    private static let pagesFreedPerStep = 16

    private(set) var items: [SliceDraw] = []
    private var byName = KeyTable()
    private var free: [Int] = []
    /// The latest first. An item is stale if its draw has another `dueMs`.
    private var schedule: [(dueMs: UnixMs, index: Int)] = []
    /// The entrants of ended rounds. Freeing them at once would stall the core.
    private var remains: [[[Entrant]]] = []
    private(set) var entryCount = 0
    var workLeft = Draws.workPerStep

    /// When there is next something to do.
    var dueMs: UnixMs { remains.isEmpty ? schedule.last?.dueMs ?? .max : 0 }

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
        (items[index].local, items[index].dueMs) = (-1, .max)
        free.append(index)
    }

    // MARK: Changes

    /// Adds an entrant to the newest round or a later one, and drops the worst if the round is full.
    ///
    /// - Returns: false, with nothing changed, if the round does not take the entrant.
    mutating func enter(
        _ entrant: Entrant, _ index: Int, round: Int64, capacity: Int, _ order: DrawOrder,
        drawMs: UnixMs
    ) -> Bool {
        let newest = items[index].rounds.last?.number ?? -1
        guard round >= max(newest, items[index].firstOpenRound) else { return false }
        if round > newest {
            items[index].rounds.append(DrawRound(number: round, drawMs: drawMs, capacity: capacity))
        }
        let last = items[index].rounds.count - 1
        guard items[index].rounds[last].admits(entrant.rank),
            !items[index].rounds[last].entrants.contains(rank: entrant.rank, user: entrant.user)
        else { return false }
        items[index].rounds[last].entrants.insert(entrant)
        let excess = items[index].rounds[last].entrants.count - items[index].rounds[last].capacity
        if excess > 0 { items[index].rounds[last].entrants.removeWorst() } else { entryCount += 1 }
        items[index].bar = nil
        if excess >= 0, let rank = items[index].rounds[last].entrants.worstRank {
            items[index].bar = SliceDraw.Bar(drawMs: drawMs, order: order, rank: rank)
        }
        return true
    }

    /// Stops the first round from taking entries.
    mutating func beginDrawing(_ index: Int) {
        if items[index].firstOpenRound <= items[index].rounds[0].number {
            items[index].hadLosers =
                items[index].rounds[0].entrants.count == items[index].rounds[0].capacity
        }
        items[index].firstOpenRound = items[index].rounds[0].number + 1
        if items[index].rounds.count == 1 { items[index].bar = nil }
    }

    /// Keeps a user from winning until a time, in each round that the user has entered.
    mutating func ban(
        _ name: UserName, number user: UserID, untilMs: UnixMs, _ index: Int, seed: Bits256
    ) {
        for place in items[index].rounds.indices {
            let order = DrawOrder(seed: seed, round: items[index].rounds[place].number)
            items[index].rounds[place].entrants.ban(
                rank: order.rank(of: name), user: user, untilMs: untilMs)
        }
    }

    mutating func removeBest(_ index: Int) {
        items[index].rounds[0].entrants.removeBest()
        entryCount -= 1
    }

    mutating func endFirstRound(_ index: Int) {
        beginDrawing(index)
        let entrants = items[index].rounds.removeFirst().entrants
        entryCount -= entrants.count
        if entrants.count > 0 { items[index].hadLosers = true }
        if entrants.pages.count > Self.pagesFreedPerStep { remains.append(entrants.pages) }
    }

    mutating func freeSome() {
        guard let count = remains.last?.count else { return }
        remains[remains.count - 1].removeLast(min(count, Self.pagesFreedPerStep))
        if count <= Self.pagesFreedPerStep { remains.removeLast() }
    }

    // MARK: Time

    /// Has a slice's draw looked at in this step, if it has one.
    @inline(__always)
    mutating func wake(_ name: SliceName) {
        if items.count > free.count, let index = find(name) { wake(index, atMs: 0) }
    }

    mutating func wake(_ index: Int, atMs dueMs: UnixMs) {
        guard dueMs < items[index].dueMs else { return }
        items[index].dueMs = dueMs
        var (low, high) = (0, schedule.count)
        while low < high {
            let middle = (low + high) >> 1
            if schedule[middle].dueMs > dueMs { low = middle + 1 } else { high = middle }
        }
        schedule.insert((dueMs, index), at: low)
        if schedule.count > 2 * items.count + 64 { dropStale() }
    }

    /// Takes a draw off the schedule, because it is being looked at.
    mutating func unschedule(_ index: Int) { items[index].dueMs = .max }

    mutating func nextDue(nowMs: UnixMs) -> Int? {
        while let (dueMs, index) = schedule.last, dueMs <= nowMs {
            schedule.removeLast()
            if items[index].dueMs == dueMs { return index }
        }
        return nil
    }

    private mutating func dropStale() {
        let items = items
        var seen = Set<Int>()
        schedule.removeAll { items[$0.index].dueMs != $0.dueMs || !seen.insert($0.index).inserted }
    }
}
