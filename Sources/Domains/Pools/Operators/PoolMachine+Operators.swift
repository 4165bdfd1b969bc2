import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// A reply that waits until every slice has confirmed a pool's latest control and allotments, or,
/// for CLOSE, until the pool stops granting everywhere.
struct SettlingReply: Sendable {
    var ticket: Ticket
    var treasury: Int
    var sinceNs: UInt64
}

/// A query for the totals of every slice of a pool.
struct Inquiry: Sendable {
    var id: UInt64
    var ticket: Ticket
    var treasury: Int
    var sinceNs: UInt64
    /// True if this query repeats one whose results were not final.
    var isAgain = false
    private(set) var missing: Int
    private var hasTold: [Bool]
    private(set) var totals = SliceTotals()
    /// The branches that have not reported yet, and the totals of those that have.
    private(set) var branches: [UInt32]
    private var ofBranches: [(branch: UInt32, totals: SliceTotals)] = []
    /// The quarantined slices.
    private(set) var lost: [QuarantinedSlice] = []
    /// Slices whose claims or orders have left memory.
    private(set) var archived = 0
    /// The slices that hold quarantined units.
    private var holding: [QuarantinedSlice] = []
    /// The operator's decision that needs this query; nil for INFO.
    var decision: Decision?

    init(
        id: UInt64, ticket: Ticket, treasury: Int, slices: Int, branches: [UInt32], isAgain: Bool,
        sinceNs: UInt64
    ) {
        self.id = id
        self.ticket = ticket
        self.treasury = treasury
        self.sinceNs = sinceNs
        self.isAgain = isAgain
        self.branches = branches
        missing = slices + branches.count
        hasTold = Array(repeating: false, count: slices)
    }

    func has(_ slice: UInt32) -> Bool { hasTold[Int(slice)] }

    /// Records the report of a slice or branch. A duplicate report counts once.
    mutating func note(
        _ slice: UInt32, _ told: SliceTotals, _ standing: SliceStanding, countsTwice: Bool
    ) {
        if let place = branches.firstIndex(of: slice) {
            branches.remove(at: place)
            ofBranches.append((slice, told))
            missing -= 1
        }
        guard Int(slice) < hasTold.count else { return }
        let isNew = !hasTold[Int(slice)]
        guard isNew || countsTwice else { return }
        totals.add(told)
        guard isNew else { return }
        hasTold[Int(slice)] = true
        missing -= 1
        let named = QuarantinedSlice(slice: slice, quarantines: standing.quarantines)
        if standing.isLost { lost.append(named) }
        if standing.isArchived { archived += 1 }
        if told.quarantined > 0 { holding.append(named) }
    }

    /// The units that branches can still allot (`held`) and those returned to them permanently
    /// (`returned`). Branches that have made their final return to the home are left out.
    func inBranches(of home: Treasury) -> SliceTotals {
        ofBranches.filter { !home[$0.branch].isFinal }.reduce(into: SliceTotals()) {
            $0.add($1.totals)
        }
    }

    /// The slices that a decision is about.
    func quarantined(_ resolution: Resolution) -> [QuarantinedSlice] {
        switch resolution {
        case .release: lost
        case .retire: holding
        }
    }
}

/// Operators' commands, which run on a pool's home shard.
extension PoolMachine {
    /// The most replies that may wait for slices at once.
    public static let settlingLimit = 65_536

    mutating func pool(
        _ request: Request, _ payload: Payload?, _ batch: borrowing RequestBatch,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        if rejectsRelativeTime(request, payload, log, into: &effects) { return }
        let home = placement.home(of: request.pool)
        guard log.isLocal(home) else {
            return log.forward(request, payload, to: home, into: &effects)
        }
        guard log.isLeased(home) else { return log.refuseUnleased(request.ticket, into: &effects) }
        guard settling.count + inquiries.count + decisions.count < Self.settlingLimit else {
            return effects.fail(
                request.ticket, .tryAgain,
                "\(Self.settlingLimit) commands are waiting for slices, which is the limit; try again"
            )
        }
        if request.operation == .poolCreate {
            guard case .definition(let definition, let actor) = payload else {
                preconditionFailure("a creation without a definition")
            }
            return create(
                request, definition, actor, isFull: batch.storageIsFull, &log, into: &effects)
        }
        guard let index = pools.home(request.pool) else {
            if askIfRetired(request, payload, &log, into: &effects) { return }
            return fail(request, request.family == .rain ? .noRain : .noStock, &log, into: &effects)
        }
        let treasury = pools[index].treasury
        switch request.operation {
        case .poolInfo: inquire(request.ticket, treasury, &log, into: &effects)
        case .poolWarm: awaitSettled(request, treasury, log)
        case .poolRefill:
            refill(request, payload, treasury, &log, into: &effects)
        case .poolResolve: decide(request, payload, treasury, &log, into: &effects)
        default: alter(request, payload, treasury, &log, into: &effects)
        }
    }

    // MARK: Creation

    private mutating func create(
        _ request: Request, _ wanted: PoolDefinition, _ actor: Text64, isFull: Bool,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        var definition = wanted
        if let known = pools.home(request.pool) {
            definition.initial = wanted.initial.resolved(
                from: treasuries[pools[known].treasury].createdMs)
            guard
                pools[known].definition.matches(definition, shards: placement.shards)
                    || has(.createOverwrites)
            else {
                return rejectCreation(
                    request, of: definition, pools[known].definition, &log, into: &effects)
            }
            return awaitSettled(request, pools[known].treasury, log)
        }
        if askIfRetired(request, .definition(wanted, actor: actor), &log, into: &effects) { return }
        guard !pools.isMade(request.pool) else {
            return effects.fail(
                request.ticket, .exists,
                "pool '\(wanted.name)' existed before its home was lost, and its units may still be "
                    + "on other shards; use another id")
        }
        if isFull { return refuseFull(request.ticket, true, &log, into: &effects) }
        if let problem = capacityProblem(wanted, home: placement.home(of: request.pool)) {
            return effects.fail(request.ticket, .full, problem)
        }
        definition.initial = wanted.initial.resolved(
            from: nextEntryTimeMs(placement.home(of: request.pool), log))
        if definition.slices == 0 { definition.slices = automaticSlices(definition, log) }
        if let problem = problem(definition, log) {
            return effects.fail(request.ticket, .badArgument, problem)
        }
        do {
            definition = try shareAmongRegions(definition, request.pool, &log)
        } catch { return effects.fail(request.ticket, .tryAgain, error.text) }
        let home = placement.home(of: request.pool)
        let header = log.append(
            .poolCreated(definition, actor: actor), to: home, into: &effects)
        let treasury = addTreasury(definition, key: request.pool, createdMs: header.timeMs, log)
        for allotment in treasuries[treasury].firstAllotments() {
            log.append(.poolLeased(allotment), to: home, into: &effects)
            treasuries[treasury].applyAllotment(allotment)
        }
        treasuries[treasury].awaitAllotments()
        announce(treasury, log, into: &effects)
        sendUnconfirmed(treasury, log, into: &effects)
        awaitSettled(request, treasury, log)
    }

    /// The reason why a definition is invalid; nil if it is valid.
    private func problem(_ definition: PoolDefinition, _ log: borrowing ShardLog) -> String? {
        PoolRules.problem(definition, hasReplicas: configuration.isReplicated)
            ?? unknownRegion(definition, log)
    }

    /// Chooses a slice count by the pool's size: at most four per node, and at least one per
    /// region. A small pool gets one slice, so it is first come, first served to the last unit.
    private func automaticSlices(_ definition: PoolDefinition, _ log: borrowing ShardLog) -> UInt32
    {
        let most = min(4 * log.nodes, Limits.slices)
        let bySize = definition.units / Self.unitsPerSlice
        return UInt32(max(1, definition.regions.count, Int(min(Int64(most), bySize))))
    }

    /// The units that a pool needs for each automatically chosen slice.
    static let unitsPerSlice: Int64 = 10_000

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
            || pools[first].treasuries.contains { isServedHere($0, log) }
    }

    /// Stores a treasury and links it to its pool.
    mutating func place(
        _ treasury: Treasury, _ pool: Int, watchesClosing: Bool = true, _ log: borrowing ShardLog
    ) {
        // A record in a log that was discarded may never reach the store.
        pools[pool].recordedAt = 0
        if let free = freeTreasuries.popLast() {
            treasuries[free] = treasury
            pools[pool][seat: treasury.seat] = free
        } else {
            treasuries.append(treasury)
            pools[pool][seat: treasury.seat] = treasuries.count - 1
        }
        if watchesClosing, !treasury.isBranch { watchClosing(pools[pool].treasury, log) }
    }

    mutating func watchClosing(_ treasury: Int, _ log: borrowing ShardLog) {
        let closesMs = treasuries[treasury].control.terms.closesMs
        // Only the shard's primary watches closing times.
        guard closesMs != 0, !treasuries[treasury].control.closing, isServedHere(treasury, log)
        else {
            return
        }
        var (low, high) = (0, closings.count)
        while low < high {
            let middle = (low + high) >> 1
            if closings[middle].timeMs > closesMs { high = middle } else { low = middle + 1 }
        }
        closings.insert((timeMs: closesMs, pool: treasuries[treasury].pool), at: low)
        holdsChanged = true
        if closings.count > 2 * heldPools + 4_096 { dropStaleClosings() }
    }

    /// Drops the closing times of pools that were closed early or altered. O(closings).
    private mutating func dropStaleClosings() {
        var seen: Set<PoolKey> = []
        closings = closings.filter { closing in
            let control =
                pools.home(closing.pool).map { treasuries[pools[$0].treasury].control }
                ?? small.packed.find(closing.pool).map { small.packed.items[$0].control }
            guard let control, !control.closing else { return false }
            return control.terms.closesMs == closing.timeMs && seen.insert(closing.pool).inserted
        }
    }

    // MARK: Terms

    private mutating func alter(
        _ request: Request, _ payload: Payload?, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        var control = treasuries[treasury].control
        var actor = Text64()
        if case .actor(let name) = payload { actor = name }
        var fingerprint: Int64 = 0
        switch request.operation {
        case .poolAlter:
            guard case .alteration(let opens, let closes, let limit, let sender) = payload else {
                preconditionFailure("an alteration without values")
            }
            actor = sender
            fingerprint = Self.fingerprint(opens, closes, limit)
            if let seen = treasuries[treasury].request(request.requestHash) {
                guard seen.value == fingerprint else {
                    return fail(request, .mismatch, &log, into: &effects)
                }
                return awaitSettled(request, treasury, log)
            }
            control.terms.opensMs = opens ?? control.terms.opensMs
            control.terms.closesMs = closes ?? control.terms.closesMs
            control.terms.limit = limit ?? control.terms.limit
            control.terms = control.terms.resolved(from: log.now.wallMs)
            if let problem = PoolRules.problem(
                control.terms, treasuries[treasury].definition.kind)
            {
                return effects.fail(request.ticket, .badArgument, problem)
            }
            if has(.openingNotMoved) {
                control.terms.opensMs = treasuries[treasury].control.terms.opensMs
            }
        case .poolPause: control.paused = true
        case .poolResume: control.paused = false
        default: control.closing = true
        }
        if treasuries[treasury].control.closing {
            if request.operation == .poolClose { return awaitSettled(request, treasury, log) }
            return effects.fail(
                request.ticket, .badArgument, PoolTexts.closed(name(of: treasury)))
        }
        // A command without a request id stores nothing, so a pool can always be closed.
        guard
            request.requestHash == 0
                || treasuries[treasury].operatorRequests.count < Limits.operatorRequestsPerPool
        else {
            return effects.fail(
                request.ticket, .full, PoolTexts.tooManyChanges(name(of: treasury)))
        }
        if control != treasuries[treasury].control || request.operation == .poolAlter {
            change(
                treasury, to: control, requestHash: request.requestHash, value: fingerprint,
                actor: actor, &log, into: &effects)
        }
        awaitSettled(request, treasury, log)
    }

    func name(of treasury: Int) -> Text64 { treasuries[treasury].definition.name }

    static func fingerprint(_ opens: UnixMs?, _ closes: UnixMs?, _ limit: UInt32?) -> Int64 {
        var hash = Hash64.mix(UInt64(bitPattern: opens ?? -1), UInt64(bitPattern: closes ?? -1))
        hash = Hash64.mix(hash, limit.map(UInt64.init) ?? .max)
        return Int64(bitPattern: hash)
    }

    /// Journals a new control and sends it to the slices.
    private mutating func change(
        _ treasury: Int, to wanted: PoolControl, requestHash: UInt64, value: Int64,
        actor: Text64, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        var control = wanted
        control.version += 1
        let key = treasuries[treasury].pool
        if !has(.controlNotJournaled) {
            log.append(
                .poolControlled(
                    key, control, requestHash: requestHash, value: value, actor: actor),
                to: placement.home(of: key), into: &effects)
        }
        let closesMs = treasuries[treasury].control.terms.closesMs
        treasuries[treasury].apply(control, requestHash: requestHash, value: value)
        if control.terms.closesMs != closesMs { watchClosing(treasury, log) }
        announce(treasury, log, into: &effects)
        sendUnconfirmed(treasury, log, into: &effects)
    }

    /// Closes a pool whose closing time has come.
    mutating func closeByItself(
        _ key: PoolKey, at timeMs: UnixMs, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        unpack(key, log)
        guard let pool = pools.home(key) else { return }
        let treasury = pools[pool].treasury
        var control = treasuries[treasury].control
        guard !control.closing, control.terms.closesMs == timeMs || has(.closesAtFormerTime)
        else { return }
        control.closing = true
        change(
            treasury, to: control, requestHash: 0, value: 0, actor: "clock", &log, into: &effects)
    }

    private mutating func refill(
        _ request: Request, _ payload: Payload?, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let definition = treasuries[treasury].definition
        guard definition.kind == .stock else {
            return effects.fail(
                request.ticket, .badArgument,
                "rain '\(definition.name)' cannot be refilled; create another")
        }
        if let seen = treasuries[treasury].request(request.requestHash), !has(.refillTwice) {
            guard seen.value == request.quantity else {
                return fail(request, .mismatch, &log, into: &effects)
            }
            return awaitSettled(request, treasury, log)
        }
        guard !treasuries[treasury].control.closing else {
            return effects.fail(
                request.ticket, .badArgument, PoolTexts.closed(name(of: treasury)))
        }
        guard request.quantity >= 1,
            request.quantity <= Limits.unitsPerPool - treasuries[treasury].funded
        else {
            return effects.fail(
                request.ticket, .badArgument,
                "SKU '\(definition.name)' cannot take \(request.quantity) more units; a refill adds at "
                    + "least 1, up to \(Limits.unitsPerPool) in all")
        }
        guard treasuries[treasury].operatorRequests.count < Limits.operatorRequestsPerPool else {
            return effects.fail(
                request.ticket, .full, PoolTexts.tooManyChanges(name(of: treasury)))
        }
        var actor = Text64()
        if case .actor(let name) = payload { actor = name }
        let home = placement.home(of: request.pool)
        log.append(
            .poolFunded(
                request.pool, units: request.quantity, requestHash: request.requestHash,
                actor: actor), to: home, into: &effects)
        treasuries[treasury].applyFunding(request.quantity, requestHash: request.requestHash)
        for allotment in treasuries[treasury].dueAllotments() {
            log.append(.poolLeased(allotment), to: home, into: &effects)
            treasuries[treasury].applyAllotment(allotment)
        }
        treasuries[treasury].awaitAllotments()
        serveAll(treasury, &log, into: &effects)
        sendUnconfirmed(treasury, log, into: &effects)
        allotToBranches(treasury, &log, into: &effects)
        awaitSettled(request, treasury, log)
    }

    // MARK: Waiting for slices

    private mutating func awaitSettled(
        _ request: Request, _ treasury: Int, _ log: borrowing ShardLog
    ) {
        isUnconfirmed = true
        settling.append(
            SettlingReply(
                ticket: request.ticket, treasury: treasury, sinceNs: log.now.monotonicNs))
    }

    /// Delivers the messages that this core sent to itself until none are left, then replies to the
    /// commands whose pools have settled.
    package mutating func settle(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        while !localFrames.isEmpty {
            let frames = localFrames
            localFrames.removeAll(keepingCapacity: true)
            for frame in frames { receive(frame, &log, into: &effects) }
        }
        guard !settling.isEmpty else { return }
        let stream = operatorStream
        settling.removeAll { reply in
            guard treasuries[reply.treasury].isSettled else { return false }
            effects.replies.append(
                Reply(ticket: reply.ticket, shape: .ok, stream: stream))
            return true
        }
    }

    // MARK: Queries

    mutating func inquire(
        _ ticket: Ticket, _ treasury: Int, isAgain: Bool = false, for decision: Decision? = nil,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        isUnconfirmed = true
        var inquiry = Inquiry(
            id: nextInquiry, ticket: ticket, treasury: treasury,
            slices: Int(treasuries[treasury].definition.slices),
            branches: treasuries[treasury].parts.compactMap(\.branch), isAgain: isAgain,
            sinceNs: log.now.monotonicNs)
        inquiry.decision = decision
        inquiries.append(inquiry)
        nextInquiry += 1
        ask(inquiries[inquiries.count - 1], &log, into: &effects)
    }

    /// Queries the slices and branches that have not reported yet.
    mutating func ask(_ inquiry: Inquiry, _ log: inout ShardLog, into effects: inout EffectBuffer) {
        let key = treasuries[inquiry.treasury].pool
        let slices = 0..<treasuries[inquiry.treasury].definition.slices
        for slice in slices.filter({ !inquiry.has($0) }) + inquiry.branches {
            send(
                .inquire(key, slice: slice, inquiry: inquiry.id),
                to: placement.shard(of: key, slice: slice), log, into: &effects)
        }
    }

    mutating func answer(
        _ inquiry: Inquiry, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        if let decision = inquiry.decision {
            return decide(inquiry, decision, &log, into: &effects)
        }
        let treasury = treasuries[inquiry.treasury]
        // The pool may have closed while its slices reported one by one, so units may have moved
        // between reports. The reports of a second query are final, and are shown even if they do
        // not balance.
        let ended =
            inquiry.totals.granted + inquiry.totals.quarantined + inquiry.totals.retired
        let isWhole =
            inquiry.totals.held == 0 && inquiry.totals.pending == 0
            && ended + treasury.returned + treasury.unallotted == treasury.funded
        if treasury.isClosed, !inquiry.isAgain, !isWhole {
            return inquire(
                inquiry.ticket, inquiry.treasury, isAgain: true, &log, into: &effects)
        }
        var totals = inquiry.totals
        if has(.infoFenShort) { totals.grantedFen -= 1 }
        effects.answer(
            inquiry.ticket,
            .map(
                PoolInfo.fields(
                    PoolInfo.Home(treasury, nowMs: log.now.wallMs), totals,
                    inBranches: inquiry.inBranches(of: treasury), lost: inquiry.lost.count,
                    archived: inquiry.archived)),
            stream: operatorStream)
    }

    /// Replies with the pool names after a cursor, in byte order.
    mutating func list(
        _ request: Request, _ payload: Payload?, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard case .listing(let after, let state) = payload else {
            preconditionFailure("a listing without its cursor")
        }
        let most = Int(min(max(request.quantity, 1), Int64(RainListing.mostNames)))
        if request.family == .rain {
            let listing = RainListing(after: after, state: state, count: most)
            if request.user != 0 { return listShard(request, listing, &log, into: &effects) }
            if listsByShard(log) {
                return passToShell(request.ticket, listing.value, into: &effects)
            }
        }
        let order = pools.sorted[Int(request.family.rawValue)]
        var place = after.isEmpty ? 0 : pools.position(after: after, family: request.family)
        var names: [Value] = []
        var last = Text64()
        while place < order.count && names.count < most {
            let pool = Int(order[place])
            place += 1
            let actual =
                pools[pool].isClosed ? .closed : pools[pool].control.state(nowMs: log.now.wallMs)
            last = pools[pool].definition.name
            if let state, state != actual { continue }
            names.append(.text(last.description))
        }
        let page = RainListing.reply(names, last: place < order.count ? last.description : nil)
        effects.answer(request.ticket, page)
    }
}

extension PoolDefinition {
    /// True if a CREATE of `wanted` repeats the one that made this pool.
    func matches(_ wanted: PoolDefinition, shards: Int) -> Bool {
        var wanted = wanted
        if hasDefaultRegions, wanted.regions.isEmpty {
            wanted.regions = regions
            wanted.hasDefaultRegions = true
        }
        if wanted.slices == 0 || PoolMachine.isSame(self, slices: wanted.slices, shards: shards) {
            wanted.slices = slices
            wanted.sliceRegions = sliceRegions
            wanted.hasBranches = hasBranches
        }
        if !wanted.seedWasGiven {
            wanted.seed = seed
            wanted.commitment = commitment
            wanted.seedWasGiven = seedWasGiven
        }
        wanted.userSecret = userSecret
        return wanted == self
    }
}
