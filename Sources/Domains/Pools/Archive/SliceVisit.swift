import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// One step of a request for a retired SKU, which the shell sends to the shard of one slice.
///
/// A refund can change a retired SKU's orders and totals, and only the order's shard knows whether
/// the store has that entry. The shard replies to a visit with another `RetiredQuestion`, which
/// names the entry to wait for. RESOLVE journals its entries in visits too; each follows from the
/// store's rows, so a retry continues where the last attempt ended.
///
/// A visit travels in `Request.amountFen`, which these commands do not use. For one that writes,
/// `Request.user` is the sequence up to which the store had the shard.
struct SliceVisit: Sendable {
    enum Purpose: Int64 {
        case look
        /// At the home: journals that a RESOLVE has begun.
        case begin
        /// Returns the slice's quarantined units.
        case resolve
        /// At the home: journals that the RESOLVE is done.
        case finish
        /// Replies with the `EntryID` to wait for, and nothing else: see `RetiredQuestion.survey`.
        case mark
    }

    let purpose: Purpose
    let address: SliceAddress
    var slice: UInt32 { address.holder }

    init(_ purpose: Purpose, at address: SliceAddress = .home) {
        self.purpose = purpose
        self.address = address
    }

    init(_ purpose: Purpose, slice: UInt32, of record: RetiredPool) {
        let address =
            record.definition.group == nil
            ? SliceAddress(slice, layout: record.definition.layout)
            : SliceAddress(slice, on: record.slices[Int(slice)].shard)
        self.init(purpose, at: address)
    }

    /// Returns nil for a request as its client sent it.
    init?(_ request: Request) {
        guard Self.applies(to: request.operation, request.family) else { return nil }
        self.init(encoded: request.amountFen)
    }

    init?(encoded: Fen) {
        guard let purpose = Purpose(rawValue: encoded >> 32) else { return nil }
        self.init(purpose, at: SliceAddress(encoded: UInt32(truncatingIfNeeded: encoded)))
    }

    var encoded: Fen { (purpose.rawValue << 32) | Int64(address.encoded) }

    /// True if a refund can change the reply.
    static func applies(to operation: Operation, _ family: PoolFamily) -> Bool {
        family == .stock
            && (operation == .orders || operation == .poolInfo || operation == .poolResolve)
    }
}

extension SliceVisit {
    /// True if the visit journals a step of a RESOLVE.
    fileprivate var writes: Bool { purpose != .look && purpose != .mark }

    /// The home drops a SKU before its other shards do, so the slice may still be in the book.
    private func lastChange(_ key: PoolKey, _ book: borrowing StockBook) -> UInt64 {
        guard let slot = book.slot(of: key, slice: slice) else { return book.lastArchivedChange }
        return book.touchedAt(slot: slot)
    }

    /// True if the step follows from the store's current rows, and the shard's state allows it.
    fileprivate func mayWrite(_ request: Request, _ book: borrowing StockBook, isDropped: Bool)
        -> Bool
    {
        guard request.user >= lastChange(request.pool, book) else { return false }
        guard let slot = book.slot(of: request.pool, slice: slice) else {
            return book.retired.hasDropped && isDropped
        }
        return purpose == .resolve && book.canResolve(slot: slot, .retire)
    }

    /// Journals at the home that a RESOLVE has begun or is done.
    ///
    /// - Returns: false if the book does not accept the entry.
    fileprivate func record(
        _ decision: Decision, _ key: PoolKey, on home: ShardID, _ book: inout StockBook,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        let isDone = purpose == .finish
        log.append(
            .poolResolved(
                key, .retire, isDone: isDone, requestHash: decision.requestHash,
                actor: decision.actor), to: home, into: &effects)
        let request = RetiredPool.OperatorRequest(
            hash: decision.requestHash, value: decision.value(isDone: isDone))
        let header = log.append(.retirement(key, .decided(request)), to: home, into: &effects)
        return book.applyRetiredChange(header)
    }

    /// Replies with the entry that the store must reach.
    fileprivate func reply(
        to request: Request, _ payload: Payload?, on shard: ShardID, _ book: borrowing StockBook,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        log.counters.archivedQuestions &+= 1
        let last = EntryID.of(shard: shard, sequence: lastChange(request.pool, book))
        if purpose == .mark { return effects.answer(request.ticket, .integer(last), waits: false) }
        let question = RetiredQuestion(
            request, payload, last: last, shards: log.placement.shards, isFromHome: false)
        effects.passToShell(request.ticket, question.value)
    }
}

extension PoolMachine {
    @inline(never)
    mutating func serve(
        _ visit: SliceVisit, _ request: Request, _ payload: Payload?, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let shard = placement.shard(of: request.pool, at: visit.address)
        guard log.isLocal(shard) else {
            return log.forward(request, payload, to: shard, into: &effects)
        }
        guard log.isLeased(shard) else { return log.refuseUnleased(request.ticket, into: &effects) }
        let local = placement.localIndex(of: shard)
        if visit.writes, !write(visit, request, payload, local, &log, into: &effects) {
            return effects.fail(
                request.ticket, visit.purpose == .begin ? .tryAgain : .unknown,
                "an order has just changed; retry with the same request id")
        }
        if visit.purpose == .finish {
            return effects.replies.append(
                Reply(ticket: request.ticket, shape: .ok, stream: commands.stream))
        }
        visit.reply(to: request, payload, on: shard, books[local], &log, into: &effects)
    }

    /// - Returns: false if the shard's state does not allow the step.
    private mutating func write(
        _ visit: SliceVisit, _ request: Request, _ payload: Payload?, _ local: Int,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        let isDropped = retired.isDropped(request.pool, slice: visit.slice, local, pools)
        guard visit.mayWrite(request, books[local], isDropped: isDropped) else { return false }
        var actor = Text64()
        var resolved: ResolvedUnits?
        if case .actor(let name) = payload { actor = name }
        if case .resolved(let units, let name) = payload { (resolved, actor) = (units, name) }
        if visit.purpose == .resolve {
            guard let resolved else { return false }
            let entry = Entry.sliceResolved(
                request.pool, slice: visit.slice, .retire, actor: actor, resolved: resolved)
            apply(entry, local, &log, into: &effects)
            return true
        }
        let decision = Decision(resolution: .retire, requestHash: request.requestHash, actor: actor)
        let home = log.shards[local].id
        return visit.record(decision, request.pool, on: home, &books[local], &log, into: &effects)
    }
}
