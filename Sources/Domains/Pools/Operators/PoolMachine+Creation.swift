import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// Creating a pool, and placing its treasury.
extension PoolMachine {
    mutating func create(
        _ request: Request, _ wanted: PoolDefinition, _ actor: Text64, isFull: Bool,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        var definition = wanted
        if let known = pools.home(request.pool) {
            definition.initial = wanted.initial.resolved(
                from: treasuries[pools[known].treasury].createdMs)
            guard
                pools[known].definition.matches(definition, shards: placement.shards)
            else {
                log.counters.errors &+= 1
                return effects.fail(
                    request.ticket, .exists, PoolTexts.exists(definition, pools[known].definition))
            }
            return createAgain(request, pools[known].treasury, &log, into: &effects)
        }
        if retired.ask(request, .definition(wanted, actor: actor), books, &log, into: &effects) {
            return
        }
        guard !pools.isMade(request.pool) else {
            return effects.fail(
                request.ticket, .exists,
                "pool '\(wanted.name)' existed before its home was lost, and its units may still be "
                    + "on other shards; use another id")
        }
        if let problem = TermsRules.openingProblem(of: wanted, request, nowMs: log.now.wallMs) {
            return effects.fail(request.ticket, problem.code, problem.text)
        }
        if isFull { return refuseFull(request.ticket, true, &log, into: &effects) }
        let home = placement.home(of: request.pool)
        if let problem = capacityProblem(wanted, home: home) {
            return effects.fail(request.ticket, .full, problem)
        }
        // This is the time that the shard's next entry gets.
        let createdMs = max(log.now.wallMs, log.shards[placement.localIndex(of: home)].timeMs)
        definition.initial = wanted.initial.resolved(from: createdMs)
        definition.draw?.createdMs = createdMs
        definition.draw?.keepsEveryEntry = true
        do { definition = try planner.plan(definition, request.pool, &log) } catch {
            return error.reply(to: request.ticket, &log, into: &effects)
        }
        definition.hasLocalWins = definition.funder != nil && !definition.liesAtHome
        if soldOutRains.takes(definition) {
            (definition.closesWhenSoldOut, definition.hasOptionBlock) = (true, true)
        }
        // The shop checks its users by itself.
        if definition.eligibility.namesTag, definition.maker != .shop,
            log.spoken >= ProtocolVersion.tagsAndCartTerms
        {
            (definition.needsTags, definition.hasOptionBlock) = (true, true)
        }
        guard isFunded(wanted, actor, request, &log, into: &effects) else { return }
        let header = log.append(
            .poolCreated(definition, actor: actor), to: home, into: &effects)
        let treasury = addTreasury(definition, key: request.pool, createdMs: header.timeMs, log)
        notifyCreated(definition, request.pool, &log)
        if let group = definition.group, definition.layout != nil,
            let text = SliceCost.warning(
                pool: "\(definition.name)", group: group.name, units: definition.units,
                slices: Int64(definition.slices))
        {
            configuration.warn(text)
        }
        if ![0, RepeatedCreation.knownRetry].contains(request.requestHash) {
            let record = PoolRecord.created(request.pool, requestHash: request.requestHash)
            commit(record, placement.localIndex(of: home), &log, into: &effects)
        }
        let allotments = treasuries[treasury].firstAllotments()
        treasuries.record(allotments, treasury, &log, into: &effects)
        treasuries[treasury].awaitAllotments()
        drawLeader.wake(treasury, treasuries)
        announce(treasury, log, into: &effects)
        treasuries.sendUnconfirmed(treasury, pools, &messenger, log, into: &effects)
        commands.awaitSettled(request.ticket, treasury, &messenger, log)
    }

    /// Handles a creation with the values of a pool that exists.
    private mutating func createAgain(
        _ request: Request, _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let home = treasuries[treasury]
        let mark = home.request(RepeatedCreation.markHash)?.value
        if [.closing, .closed].contains(home.state(nowMs: log.now.wallMs)),
            let problem = RepeatedCreation.problem(
                closed: home.definition, mark: mark, requestHash: request.requestHash)
        {
            log.counters.errors &+= 1
            return effects.fail(request.ticket, .exists, problem)
        }
        if RepeatedCreation.isOther(mark: mark, requestHash: request.requestHash),
            !home.control.closing
        {
            return commands.inquire(
                treasury, for: .creation(request.ticket), treasuries, pools, &messenger, log,
                into: &effects)
        }
        commands.awaitSettled(request.ticket, treasury, &messenger, log)
    }

    /// Continues a creation with another request id, once the slices have reported what they gave.
    mutating func judgeCreation(
        _ ticket: Ticket, _ inquiry: Inquiry, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let problem = RepeatedCreation.problem(
            open: treasuries[inquiry.treasury].definition, inquiry.totals)
        guard let problem else {
            return commands.awaitSettled(ticket, inquiry.treasury, &messenger, log)
        }
        log.counters.errors &+= 1
        effects.fail(ticket, .exists, problem)
    }

    /// Applies the record `created`.
    ///
    /// - Returns: false if there is no such pool.
    mutating func applyCreation(of key: PoolKey, requestHash: UInt64) -> Bool {
        guard let pool = pools.home(key) else { return false }
        treasuries[pools[pool].treasury].applyDecision(
            RepeatedCreation.markHash, value: Int64(bitPattern: requestHash))
        return true
    }

    /// Adds a treasury to this core and watches its closing time.
    mutating func addTreasury(
        _ definition: PoolDefinition, key: PoolKey, seat: UInt32 = 0, createdMs: UnixMs,
        _ log: borrowing ShardLog
    ) -> Int {
        let treasury = Treasury(definition, pool: key, seat: seat, createdMs: createdMs)
        let index = pools.add(definition, key: key, control: treasury.control)
        place(treasury, index, log)
        return pools[index][seat: seat]
    }

    /// Lets requests see a definition, unless another one of that name is served here.
    mutating func show(_ pool: Int, _ log: borrowing ShardLog) {
        guard !isTaken(pools[pool].key, from: pools[pool].definition, log) else { return }
        pools.show(pool)
        lastPoolIndex = -1
    }

    /// True if requests see another definition under this name, and this core serves one of that
    /// definition's slices or treasuries.
    func isTaken(_ key: PoolKey, from definition: PoolDefinition, _ log: borrowing ShardLog) -> Bool
    {
        guard let first = pools.find(key), pools[first].definition != definition else {
            return false
        }
        return !pools[first].localSlices.isEmpty
            || pools[first].treasuries.contains { treasuries.isServedHere($0, pools, log) }
    }

    /// Stores a treasury and links it to its pool.
    mutating func place(
        _ treasury: Treasury, _ pool: Int, watchesClosing: Bool = true, _ log: borrowing ShardLog
    ) {
        // A record in a log that was discarded may never reach the store.
        pools[pool].recordedAt = 0
        pools[pool].archivedSlices = [:]
        pools.setExempt(pool, false)
        pools[pool][seat: treasury.seat] = treasuries.add(treasury)
        if watchesClosing, !treasury.isBranch { watchClosing(pools[pool].treasury, log) }
    }

    mutating func watchClosing(_ treasury: Int, _ log: borrowing ShardLog) {
        let closesMs = treasuries[treasury].control.terms.closesMs
        // Only the shard's primary watches closing times.
        guard closesMs != 0, !treasuries[treasury].control.closing,
            treasuries.isServedHere(treasury, pools, log)
        else {
            return
        }
        closings.insert(treasuries[treasury].pool, atMs: closesMs)
        holdsChanged = true
        if closings.count > 2 * heldPools + 4_096 {
            closings.dropStale(pools, treasuries, small.packed)
        }
    }
}

extension PoolDefinition {
    /// True if a CREATE of `wanted` repeats the one that made this pool.
    func matches(_ wanted: PoolDefinition, shards: Int) -> Bool {
        guard wanted.hasAllRegions == hasAllRegions else { return false }
        var wanted = wanted
        wanted.regionRule = regionRule
        if hasDefaultRegions, wanted.regions.isEmpty {
            wanted.regions = regions
            wanted.hasDefaultRegions = true
        }
        if wanted.slices == 0 || SlicePlanner.isSame(self, slices: wanted.slices, shards: shards) {
            wanted.slices = slices
            wanted.sliceRegions = sliceRegions
            wanted.hasBranches = hasBranches
            wanted.layout = layout
        }
        if !wanted.seedWasGiven {
            wanted.seed = seed
            wanted.commitment = commitment
            wanted.seedWasGiven = seedWasGiven
        }
        wanted.userSecret = userSecret
        wanted.recordedMaker = recordedMaker
        wanted.hasOptionBlock = hasOptionBlock
        (wanted.closesWhenSoldOut, wanted.isUnpriced) = (closesWhenSoldOut, isUnpriced)
        (wanted.hasLocalWins, wanted.needsTags) = (hasLocalWins, needsTags)
        wanted.draw?.createdMs = draw?.createdMs ?? 0
        wanted.draw?.keepsEveryEntry = keepsEveryEntry
        return wanted == self
    }
}
