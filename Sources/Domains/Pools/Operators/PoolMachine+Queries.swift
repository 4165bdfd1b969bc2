import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// `INFO` and `LIST`.
extension PoolMachine {
    /// The queries that this core has made for INFO, as the home of pools.
    public var lookCounts: ReadCounts { commands.lookCounts }

    /// Takes an INFO. Those of phones are paced if the pool has several slices to query.
    mutating func look(
        _ request: Request, _ treasury: Int, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        let look = Look(
            ticket: request.ticket, sinceNs: log.now.monotonicNs,
            isPaced: request.ownOnly && treasuries[treasury].definition.slices > 1)
        commands.add(look, to: treasury, &messenger)
        commands.beginLook(treasury, treasuries, pools, &messenger, log, into: &effects)
    }

    mutating func answer(
        _ inquiry: Inquiry, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        if let (ticket, decision) = inquiry.resolve {
            return decide(inquiry, ticket, decision, &log, into: &effects)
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
            return commands.inquire(
                inquiry.treasury, isAgain: true, treasuries, pools, &messenger, log,
                into: &effects)
        }
        let totals = inquiry.totals
        let fields = PoolInfo.fields(
            PoolInfo.Home(treasury, nowMs: log.now.wallMs, draw: inquiry.draw), totals,
            inBranches: inquiry.inBranches(of: treasury), lost: inquiry.lost.count,
            archived: inquiry.archived)
        commands.finishLook(inquiry.treasury, .map(fields), into: &effects)
        commands.beginLook(inquiry.treasury, treasuries, pools, &messenger, log, into: &effects)
    }

    /// Replies with the pool names after a cursor, in byte order.
    mutating func list(
        _ request: Request, _ payload: Payload?, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard case .listing(let after, let state) = payload else {
            preconditionFailure("a listing without its cursor")
        }
        let most = Int(min(max(request.quantity, 1), Int64(PoolListing.mostNames)))
        let listing = PoolListing(request.family, after: after, state: state, count: most)
        if request.user != 0 { return listShard(request, listing, &log, into: &effects) }
        if listsByShard(request.family, log) {
            return effects.passToShell(request.ticket, listing.value)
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
        let page = PoolListing.reply(names, last: place < order.count ? last.description : nil)
        effects.answer(request.ticket, page)
    }
}
