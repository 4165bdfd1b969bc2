import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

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

/// `INFO` and `LIST`.
extension PoolMachine {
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
