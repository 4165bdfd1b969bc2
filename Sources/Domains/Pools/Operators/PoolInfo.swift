import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Quantities

/// Validates the definition and terms of a pool of any kind.
enum PoolRules {
    static func problem(_ definition: PoolDefinition, hasReplicas: Bool) -> String? {
        guard definition.slices >= 1 && definition.slices <= UInt32(Limits.slices) else {
            return "SLICES must be 1 to \(Limits.slices)"
        }
        guard definition.regions.count <= Limits.regions else {
            return "at most \(Limits.regions) regions"
        }
        let keys = definition.regions.map { RegionKey.of($0.name) }
        guard definition.regions.allSatisfy({ $0.weight >= 1 && !$0.name.isEmpty }),
            Set(keys).count == keys.count
        else { return "regions have names of their own and weights of at least 1" }
        if definition.regions.count > 1 && Int(definition.slices) < definition.regions.count {
            return "fewer slices than regions"
        }
        guard definition.hasSoundSliceRegions else { return "slices without a region" }
        if let problem = problem(definition.initial, definition.kind) { return problem.text }
        guard hasReplicas || definition.durability != .replicated else {
            return "durability replicated needs a cluster with `arbiter: store`"
        }
        if let draw = definition.draw,
            let problem = draw.problem(units: definition.units, durability: definition.durability)
                ?? problem(definition.initial, draw: draw)
        {
            return problem.text
        }
        if let group = definition.group, group.generation <= 0 || definition.hasBranches {
            return "a pool lacks the slices of its group"
        }
        return definition.kind == .stock
            ? stockProblem(definition) : AmountRules.problem(definition)
    }

    static func problem(_ terms: PoolTerms, draw: DrawRule) -> PoolProblem? {
        guard terms.opensMs <= EntryHeader.latestMs else {
            return PoolProblem(.opens, .outOfRange, "OPENS is too far ahead")
        }
        return problem(terms, lastDrawMs: draw.lastDrawMs(startMs: draw.startMs(terms)))
    }

    static func problem(_ terms: PoolTerms, lastDrawMs lastMs: UnixMs) -> PoolProblem? {
        guard terms.closesMs != 0, terms.closesMs < lastMs else { return nil }
        return PoolProblem(
            .closes, .beforeDraw, least: lastMs,
            "the last draw is at \(Timestamps.text(lastMs)), after CLOSES at "
                + "\(Timestamps.text(terms.closesMs)); close later, or shorten DRAW or ROUNDS")
    }

    /// Why a new pool's slices do not suit its draw; nil if they do.
    static func drawSlicesProblem(_ definition: PoolDefinition) -> String? {
        guard let draw = definition.draw else { return nil }
        let (slices, units) = (Int64(definition.slices), definition.units / draw.rounds)
        let most =
            draw.keepsEveryEntry
            ? Int64.max
            : max(draw.mostSlices(units: definition.units), Int64(definition.regions.count))
        let serving = definition.servingSlices.count
        if serving > most, definition.layout != nil {
            return "the group's LAYOUT has \(serving) slices, so a draw needs "
                + "\(Int64(serving) * DrawRule.unitsPerSlice) units in each round; use a group without LAYOUT"
        }
        guard serving <= most else {
            return "a draw has at most one slice for each \(DrawRule.unitsPerSlice) units of a "
                + "round, which makes \(most) and not \(slices); use "
                + (definition.group == nil ? "fewer SLICES" : "a group with fewer SLICES")
        }
        guard units / slices > DrawRule.mostUnitsPerSlice else { return nil }
        return "a slice draws at most \(DrawRule.mostUnitsPerSlice) units in a round; "
            + "use more SLICES or ROUNDS"
    }

    private static func stockProblem(_ definition: PoolDefinition) -> String? {
        guard definition.units >= 0 && definition.units <= Limits.unitsPerPool else {
            return "UNITS must be 0 to \(Limits.unitsPerPool)"
        }
        guard
            definition.amountFen >= 0
                && definition.amountFen <= Limits.amountFen / Int64(Limits.unitsPerOrder)
        else { return "PRICE is out of range" }
        guard definition.holdMs >= 1_000 && definition.holdMs <= Limits.holdMs else {
            return "HOLD must be 1 to \(Limits.holdMs / 1_000) seconds"
        }
        guard definition.durability != .memory else {
            return "stock is journaled: DURABILITY journal or replicated"
        }
        return nil
    }

    static func problem(_ terms: PoolTerms, _ kind: PoolKind) -> PoolProblem? {
        guard terms.opensMs >= 0 && terms.closesMs >= 0 else {
            return PoolProblem("times must not be negative")
        }
        guard terms.closesMs == 0 || terms.closesMs > terms.opensMs else {
            return PoolProblem(.closes, .beforeOpening, "CLOSES must come after OPENS")
        }
        let most = kind == .stock ? Limits.perUser : Limits.packetsPerUser
        guard terms.limit >= 1 && terms.limit <= most else {
            return PoolProblem(
                .limit, .outOfRange, least: 1, most: Int64(most), "LIMIT must be 1 to \(most)")
        }
        return nil
    }
}

/// Builds the reply to INFO.
enum PoolInfo {
    /// What INFO shows of a pool's treasury.
    struct Home {
        let definition: PoolDefinition
        let state: PoolState
        let terms: PoolTerms
        let createdMs: UnixMs
        let funded: Int64
        let unallotted: Int64
        let returned: Int64
        let timeline: PoolTimeline
        var isPaused = false
        var shows = PausingShows()
        /// True if the rain has closed by itself.
        var isSoldOut = false
        var offer: Offer?
        var pendingUnits: Int64 = 0
        var nowMs: UnixMs = 0
        /// What the slices have reported of a draw that keeps every entry.
        var draw: DrawStanding?
    }

    /// - Parameter books: the store's totals of a SKU's slices; if empty, those of the record count.
    static func fields(_ pool: RetiredPool, _ books: [SliceBooks]) -> [Value.Field] {
        let home = Home(
            definition: pool.definition, state: .closed, terms: pool.terms,
            createdMs: pool.createdMs, funded: pool.funded, unallotted: 0,
            returned: pool.returned, timeline: PoolTimeline(pool), isSoldOut: pool.isSoldOut,
            offer: pool.offer)
        var totals = SliceTotals()
        totals.granted = pool.granted
        totals.grantedFen = pool.grantedFen
        for slice in pool.slices where books.isEmpty {
            totals.granted += slice.granted
            totals.grantedFen += slice.grantedFen
            totals.retired += slice.retired
        }
        for slice in books {
            totals.granted += slice.sold
            totals.quarantined += slice.quarantined
            totals.retired += slice.retired
        }
        let lost = pool.isLost ? 1 : pool.slices.count(where: \.isLost)
        return fields(
            home, totals, inBranches: SliceTotals(), lost: lost,
            archived: Int(pool.definition.slices))
    }

    static func fields(
        _ treasury: Home, _ totals: SliceTotals, inBranches: SliceTotals, lost: Int, archived: Int
    ) -> [Value.Field] {
        let definition = treasury.definition
        let state = treasury.state
        var current = PoolDraft(definition)
        current.terms = treasury.terms
        if definition.kind == .stock { current.units = treasury.funded }
        if let offer = treasury.offer {
            (current.amountFen, current.holdMs) = (offer.priceFen, offer.holdMs)
        }
        func shown(_ option: PoolOption) -> Value.Field {
            .init(option.rawValue, current.value(of: option) ?? .integer(0))
        }
        // The rain's total is exact, so once it is closed, all money that is neither granted nor
        // quarantined has been returned. Before that, only the money that operators retired has.
        let returnedFen =
            state == .closed
            ? definition.amountFen - totals.grantedFen - totals.quarantinedFen
            : totals.retiredFen
        // Units that a closed pool never allotted count as returned.
        let unallotted = treasury.unallotted
        var inTreasury = state == .closed ? 0 : unallotted + inBranches.held
        var returned = treasury.returned + inBranches.returned + (state == .closed ? unallotted : 0)
        // As in `v1_stock_totals`, a sale's units are returned when it is closed, on all slices at once.
        if definition.kind == .stock, state != .closed {
            (inTreasury, returned) = (inTreasury + returned, 0)
        }
        returned += totals.retired
        // The treasury and the slices report at different moments, so both may count the same units.
        let taken = totals.granted + totals.pending + totals.quarantined + returned
        let free = min(totals.held + inTreasury, max(0, treasury.funded - taken))
        var fields: [Value.Field] = [
            shown(.id),
            .init(PoolOption.kind.rawValue, .text("\(definition.kind)")),
            PoolStatus.state.field(.text("\(state)")),
        ]
        if definition.kind == .stock {
            fields += [
                shown(.units),
                .init("available", .integer(free)),
                PoolStatus.pending.field(.integer(totals.pending)),
                PoolStatus.sold.field(.integer(totals.granted)),
                .init("leased", .integer(totals.held)),
                .init("returned", .integer(returned)),
                PoolStatus.quarantined.field(.integer(totals.quarantined)),
                shown(.price),
                shown(.hold),
            ]
            if treasury.pendingUnits > 0 {
                fields.append(.init("withdrawing", .integer(treasury.pendingUnits)))
            }
        } else {
            fields += [
                shown(.amount),
                shown(.count),
                PoolStatus.granted.field(.integer(totals.granted)),
                .init("granted_fen", .integer(totals.grantedFen)),
                .init("remaining", .integer(free)),
                .init("leased", .integer(totals.held)),
                .init("returned", .integer(returned)),
                .init("returned_fen", .integer(returnedFen)),
                PoolStatus.pending.field(.integer(0)),
                PoolStatus.quarantined.field(.integer(totals.quarantined)),
                shown(.min),
                shown(.max),
            ]
        }
        fields += [
            shown(.limit),
            shown(.opens),
            shown(.closes),
            .init("slices", .integer(Int64(definition.slices))),
            PoolStatus.lost.field(.integer(Int64(lost))),
            .init("archived", .integer(Int64(archived))),
            shown(.durability),
            .init("created", .integer(treasury.createdMs)),
        ]
        if definition.kind != .stock || definition.draw != nil {
            fields.append(.init("commitment", .text(definition.commitment.hex)))
            fields.append(
                .init("seed", state == .closed ? .text(definition.seed.hex) : .null))
            if definition.seedWasGiven { fields.append(.init("seed_chosen", .integer(1))) }
        }
        if let rule = definition.draw {
            fields += [shown(.draw), shown(.rounds)] + drawFields(rule, treasury)
        }
        if treasury.isSoldOut { fields.append(.init("sold_out", .integer(1))) }
        if !treasury.shows.rooms.isEmpty {
            let rooms = PausingShows.text(of: treasury.shows.rooms)
            fields.append(PoolStatus.pausedIn.field(.text(rooms)))
        }
        if let layout = definition.layout { fields.append(.init("layout", .text(layout.name))) }
        if definition.needsRegionRules {
            fields.append(.init("region_rule", .text("\(definition.regionRule)")))
        }
        for option in PoolOption.allCases
        where !fields.contains(where: { $0.key == option.rawValue }) {
            if let value = current.value(of: option) {
                fields.append(.init(option.rawValue, value))
            }
        }
        return fields + treasury.timeline.fields(treasury)
    }

    private static func drawFields(_ rule: DrawRule, _ home: Home) -> [Value.Field] {
        var standing = home.state == .closed ? nil : home.draw
        if !rule.keepsEveryEntry, home.state != .closed {
            let startMs = rule.startMs(home.terms)
            let round = rule.round(atMs: home.nowMs, startMs: startMs)
            let isOver = round == rule.rounds
            standing = DrawStanding(
                round: UInt32(min(round, rule.rounds - 1)), phase: isOver ? .drawn : .entering,
                entrants: 0, drawsAtMs: isOver ? 0 : rule.drawMs(of: round, startMs: startMs))
        }
        let drawsAtMs = home.state == .closing ? 0 : standing?.drawsAtMs ?? 0
        let entrants = rule.keepsEveryEntry ? standing?.entrants : nil
        return [
            .init("draws_at", drawsAtMs == 0 ? .null : .integer(drawsAtMs)),
            .init("round", standing.map { .integer(Int64($0.round) + 1) } ?? .null),
            .init("round_state", standing.map { .text("\(min($0.phase, .drawn))") } ?? .null),
            PoolStatus.entrants.field(entrants.map(Value.integer) ?? .null),
            .init(
                "salted", .integer(rule.keepsEveryEntry && !home.definition.seedWasGiven ? 1 : 0)),
        ]
    }
}

extension PoolDefinition {
    /// Why a home would reject this new pool, as far as that is known without the topology.
    public func problem(ifCreatedAtMs nowMs: UnixMs) -> PoolProblem? {
        var planned = self
        (planned.initial, planned.group) = (initial.resolved(from: nowMs), nil)
        planned.draw?.createdMs = nowMs
        planned.slices = max(1, slices, UInt32(regions.count))
        if let problem = PoolRules.problem(planned.initial, kind) { return problem }
        if let draw = planned.draw, let problem = PoolRules.problem(planned.initial, draw: draw) {
            return problem
        }
        if let text = PoolRules.problem(planned, hasReplicas: true) { return PoolProblem(text) }
        planned.draw?.keepsEveryEntry = true
        // The home chooses automatic slices to suit the draw.
        guard slices != 0, let text = PoolRules.drawSlicesProblem(planned) else { return nil }
        return PoolProblem(.slices, .conflict, text)
    }
}

extension PoolInfo.Home {
    init(_ treasury: Treasury, nowMs: UnixMs, draw: DrawStanding?) {
        self.init(
            definition: treasury.definition, state: treasury.state(nowMs: nowMs),
            terms: treasury.control.terms, createdMs: treasury.createdMs, funded: treasury.funded,
            unallotted: treasury.unallotted, returned: treasury.returned,
            timeline: PoolTimeline(treasury), isPaused: treasury.control.paused,
            shows: treasury.shows,
            isSoldOut: treasury.control.isSoldOut, offer: treasury.control.offer,
            pendingUnits: treasury.pendingUnits, nowMs: nowMs,
            draw: draw)
    }
}
