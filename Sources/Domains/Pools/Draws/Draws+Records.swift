import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Applies the records of slices' draws, alike on the primary, on backups and at a restart.
extension Draws {
    /// Journals and applies a record.
    mutating func commit(
        _ record: PoolRecord, _ local: Int, _ pools: borrowing PoolTable, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let header = log.append(.record(record.record), to: log.shards[local].id, into: &effects)
        let isApplied = apply(record, local, sequence: header.sequence, pools)
        precondition(isApplied, "a record that was just decided does not apply")
    }

    /// - Precondition: the record is about the draws of slices.
    /// - Returns: false if the record cannot follow the present state.
    mutating func apply(
        _ record: PoolRecord, _ local: Int, sequence: UInt64, _ pools: borrowing PoolTable
    ) -> Bool {
        switch record {
        case .entered(let round, let startMs, let drawMs, let capacity, var entrant):
            guard let (pool, _) = pools.find(round.pool, slice: round.slice),
                pools[pool].draw?.keepsEveryEntry == false
            else { return false }
            let order = DrawOrder(seed: pools[pool].definition.seed, round: round.number)
            (entrant.rank, entrant.sequence) = (order.rank(of: entrant.name), sequence)
            let index =
                find(round.sliceName)
                ?? add(SliceDraw(name: round.sliceName, local: local, startMs: startMs))
            return enter(
                entrant, index, round: round.number, capacity: capacity, drawMs: drawMs)
        case .entries(let round, let pack):
            guard let index = draw(taking: round, local, pools) else { return false }
            return enter(pack, index)
        case .shortlisted(let round, let entrants, let throughRank):
            guard let index = draw(beginningWith: round), let order = order(of: index, pools) else {
                return false
            }
            return list(entrants, throughRank: throughRank, index, order)
        case .sliceAdvanced(let pool, let slice, let progress):
            guard let index = sealedDraw(SliceName(pool: pool, slice: slice), local, pools),
                let known = items[index].progress, progress.isAfter(known)
            else { return false }
            advance(index, to: progress)
        case .drawn(let round, let entrant, let hasWon):
            guard let index = draw(beginningWith: round),
                items[index].rounds[0].shortlist.best?.user == entrant.user
            else { return false }
            beginDrawing(index)
            if !hasWon { removeBest(index, hasWon: false) }
        case .roundEnded(let round):
            guard let index = draw(beginningWith: round) else { return false }
            endFirstRound(index)
        case .drawClosed(let pool, let slice):
            guard let index = find(SliceName(pool: pool, slice: slice)) else { return false }
            remove(index)
        case .roomBan(let ban): apply(ban, local, pools)
        case .treasuryAdvanced, .shared, .offerSeen, .prize, .groupSet, .groupDropped, .periodSet,
            .released, .created, .totalsOwed, .settled, .doubted, .pausedByShow:
            preconditionFailure("not a record of a slice's draw")
        }
        return true
    }

    /// O(draws of the core).
    private mutating func apply(_ ban: RoomBan, _ local: Int, _ pools: borrowing PoolTable) {
        let room = ban.room.description
        for index in items.indices where items[index].local == local {
            let name = items[index].name
            guard let (pool, _) = pools.find(name.pool, slice: name.slice),
                pools[pool].definition.eligibility.room == room
            else { continue }
            self.ban(
                ban.user, number: pools[pool].number(of: ban.user), untilMs: ban.untilMs, index,
                seed: pools[pool].definition.seed)
        }
    }

    /// The draw of a slice, which is added if needed; nil unless its pool keeps every entry.
    private mutating func sealedDraw(_ name: SliceName, _ local: Int, _ pools: borrowing PoolTable)
        -> Int?
    {
        guard let (pool, _) = pools.find(name.pool, slice: name.slice), pools[pool].keepsEveryEntry
        else { return nil }
        return find(name)
            ?? add(SliceDraw(name: name, local: local, progress: DrawProgress()))
    }

    /// The draw whose newest round is this one. Either is added if needed. Nil if the round is not open.
    mutating func draw(taking round: RoundName, _ local: Int, _ pools: borrowing PoolTable) -> Int?
    {
        guard let index = sealedDraw(round.sliceName, local, pools),
            let (pool, _) = pools.find(round.pool, slice: round.slice),
            let rule = pools[pool].draw,
            items[index].progress?.openRound(rule) == round.number
        else { return nil }
        if items[index].rounds.last?.number != round.number {
            beginRound(round.number, index, salt: pools[pool].userKey.key(0))
        }
        return index
    }

    /// The ranks of a draw's current round; nil while they are not decided.
    func order(of index: Int, _ pools: borrowing PoolTable) -> DrawOrder? {
        let name = items[index].name
        guard let progress = items[index].progress, progress.awardsUnits,
            let (pool, _) = pools.find(name.pool, slice: name.slice)
        else { return nil }
        return DrawOrder(
            seed: pools[pool].definition.seed, salt: progress.salt, round: progress.round)
    }

    private func draw(beginningWith round: RoundName) -> Int? {
        guard let index = find(round.sliceName) else { return nil }
        return items[index].rounds.first?.number == round.number ? index : nil
    }

    /// - Returns: true if the win comes from a draw.
    @discardableResult
    mutating func observeWin(of user: UserID, _ name: SliceName) -> Bool {
        guard let index = find(name),
            items[index].rounds.first?.shortlist.best?.user == user
        else { return false }
        removeBest(index, hasWon: true)
        return true
    }
}
