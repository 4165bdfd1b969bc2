import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// `INFO`, at the pool's home.
extension PendingCommands {
    /// Takes an INFO. Those of phones are paced if the pool has several slices to query.
    mutating func look(
        _ request: Request, _ treasury: Int, _ treasuries: borrowing Treasuries,
        _ pools: borrowing PoolTable, _ messenger: inout PoolMessenger, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        let look = Look(
            ticket: request.ticket, sinceNs: log.now.monotonicNs,
            isPaced: request.ownOnly && treasuries[treasury].definition.slices > 1,
            watcher: PoolWatcher(request))
        if let watcher = look.watcher {
            watched.add(watcher, to: treasuries[treasury], nowNs: log.now.monotonicNs)
        }
        add(look, to: treasury, &messenger)
        beginLook(treasury, treasuries, pools, &messenger, log, into: &effects)
    }

    /// Replies to the INFOs of a query, once all of its reports have arrived.
    mutating func replyToLooks(
        _ inquiry: Inquiry, _ treasuries: borrowing Treasuries, _ pools: borrowing PoolTable,
        _ messenger: inout PoolMessenger, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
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
                inquiry.treasury, isAgain: true, treasuries, pools, &messenger, log, into: &effects)
        }
        let totals = inquiry.totals
        var fields = PoolInfo.fields(
            PoolInfo.Home(treasury, nowMs: log.now.wallMs, draw: inquiry.draw), totals,
            inBranches: inquiry.inBranches(of: treasury), lost: inquiry.lost.count,
            archived: inquiry.archived)
        if !inquiry.lost.isEmpty || treasury.doubtfulUnits > 0, !treasury.control.closing {
            let proof = TotalProof(treasury, inquiry)
            let doubtful = proof == .returnable ? treasury.doubtfulAllotments(inquiry) : []
            fields.append(PoolStatus.proof.field(.text(proof.rawValue)))
            if !doubtful.isEmpty {
                fields.append(PoolStatus.doubtful.field(.integer(treasury.doubtfulUnits)))
            }
            if treasury.definition.kind != .stock, let pool = pools.home(treasury.pool) {
                var fen = totals.quarantinedFen
                for range in doubtful.flatMap(\.ranges) {
                    fen += pools[pool].amounts.sum(range.start..<(range.start + range.count))
                }
                fields.append(PoolStatus.quarantinedFen.field(.integer(fen)))
            }
        }
        let readers = finishLook(inquiry.treasury, fields, into: &effects)
        watched.replied(treasury, .init(totals, inquiry.draw), to: readers)
        beginLook(inquiry.treasury, treasuries, pools, &messenger, log, into: &effects)
    }
}
