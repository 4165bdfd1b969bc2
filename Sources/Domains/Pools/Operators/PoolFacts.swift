public import EdgeTypes
public import EdgeWire

/// What a pool is and how it stands, from its INFO. A retired pool has one too.
public struct PoolFacts: Sendable {
    /// The creation that would make the pool as it is now, with a new seed and automatic slices.
    public let draft: PoolDraft
    public let maker: PoolMaker
    /// A pool that is paused before its opening is `scheduled`.
    public let state: PoolState
    /// Nil before the opening, and for a pool that was cancelled or replaced.
    public let openedMs: UnixMs?
    /// For a closed pool: whether it was closed during a pause.
    public let isPaused: Bool
    /// The latest pauses, oldest first.
    public let pauses: [PoolPause]
    /// The rooms whose shows have paused it since it last ran. Their pauses may have ended.
    public let pausedIn: [Text64]
    public let successor: Text64?
    /// True if users hold some units, or may hold them after a loss.
    public let hasGiven: Bool
    /// True if users wait for its draw, or may do so.
    public let hasEntrants: Bool
    /// The draw's round that takes entries, from 1, and when it ends.
    public let round: (number: Int64, drawsAtMs: UnixMs)?

    public var isClosing: Bool { state == .closing || state == .closed }
    public var isClosed: Bool { state == .closed }
    public var wasEverPaused: Bool { !pauses.isEmpty }

    /// Nil unless the reply is that of an INFO.
    public init?(_ answer: CoreAnswer) {
        guard case .body(.map(let fields)) = answer else { return nil }
        let info = InfoReader(fields)
        let states: [PoolState] = [.scheduled, .open, .paused, .closing, .closed]
        guard var draft = PoolDraft(info),
            let state = states.first(where: { "\($0)" == info.text(PoolStatus.state) })
        else { return nil }
        func number(_ key: PoolStatus) -> Int64? { info.has(key) ? info.number(key) : nil }
        self.state = state
        openedMs = number(.openedAt)
        isPaused = number(.paused) != nil || state == .paused
        pauses = PoolPause.list(info.text(PoolStatus.pauses))
        pausedIn = PausingShows.rooms(in: info.text(PoolStatus.pausedIn))
        let named = info.text(PoolStatus.successor)
        successor = named.isEmpty ? nil : Text64(named.utf8)
        let taken: [PoolStatus] = [.granted, .sold, .pending, .quarantined, .lost]
        hasGiven = taken.contains { info.number($0) > 0 }
        // A draw of release 0.3.0 does not count its entrants.
        let mayHaveSome = draft.draw != nil && (state == .open || state == .paused)
        hasEntrants = number(.entrants).map { $0 > 0 } ?? mayHaveSome
        round = number(.drawsAt).map { (info.number(PoolStatus.round), $0) }
        maker = draft.maker ?? PoolMaker(ofEarlierPool: draft.name.description, draft.kind.family)
        draft.maker = maker
        draft.terms.closesMs = number(.plannedCloses) ?? draft.terms.closesMs
        self.draft = draft
    }

    // MARK: Replacing

    /// Why the pool cannot get a successor now; nil if it can.
    public func replacementProblem(nowMs: UnixMs) -> PoolProblem? {
        if let problem = makerProblem { return problem }
        let problem = ReplaceCommand.problem(
            draft.name, isClosing: isClosing, isPaused: isPaused, opensMs: draft.terms.opensMs,
            nowMs: nowMs)
        if let problem = problem ?? givenProblem { return problem }
        guard hasEntrants else { return nil }
        return PoolProblem(
            .id, .entered,
            "users have entered the draw of '\(draft.name)', so it cannot be replaced; "
                + "resume it, or close it and create another")
    }

    private var makerProblem: PoolProblem? {
        guard maker == .shop else { return nil }
        return PoolProblem(
            .id, .shop,
            "'\(draft.name)' belongs to the shop, which would not follow its replacement; "
                + "end it, and start another in the shop")
    }

    /// Nil unless it `hasGiven`.
    public var givenProblem: PoolProblem? {
        guard hasGiven else { return nil }
        return PoolProblem(
            .id, .given,
            "'\(draft.name)' has granted, sold or quarantined units, so it cannot be replaced")
    }

    /// The draft of a successor, with the given `PoolArgument.corrections`.
    public func draft(named name: Text64, _ given: PoolArguments) -> PoolDraft {
        var new = draft.applying(given)
        new.name = name
        new.isUnpriced = new.kind == .stock && new.amountFen == 0 && given[.fen] == nil
        // A replacement cannot name a durability or regions, so they follow what needs them.
        let needsJournal = new.draw != nil || !new.groupName.isEmpty
        if new.funder != nil || (needsJournal && new.durability == .memory) {
            new.durability = .journal
        }
        if !new.groupName.isEmpty { (new.regions, new.hasAllRegions) = ([], false) }
        return new
    }

    /// A successor that does not fit its product would fail only after this SKU has been closed.
    public func productProblem(of new: PoolDraft) -> PoolProblem? {
        guard !draft.product.isEmpty else { return nil }
        if new.terms.limit != draft.terms.limit { return .shared(.limit, of: draft.product) }
        return new.groupName == draft.groupName ? nil : .shared(.group, of: draft.product)
    }

    /// What a corrected rain puts at stake beyond this one: the rise of its total, or of what a single
    /// user could win. Otherwise an approved rain of many packets could become one large packet.
    ///
    /// An approval was for one payer and one audience. If these change, the whole total is at stake.
    ///
    /// - Parameter countedFen: what this rain already takes of the caller's daily limit.
    public func addedFen(_ given: PoolArguments, countedFen: Fen) -> Fen {
        var new = draft(named: draft.name, given)
        // The terms can be altered meanwhile, so they must not decide what is counted.
        new.terms = PoolTerms()
        precondition(new.kind != .stock)
        let isRedirected = new.isRedirected(from: draft)
        let addedFen = new.amountFen - min(draft.amountFen, isRedirected ? countedFen : .max)
        // The replacement rejects such values, and they could overflow here.
        guard new.problem == nil else { return addedFen }
        let rises = [1, Int64(Limits.packetsPerUser)].map {
            new.fen(inLargest: $0) - draft.fen(inLargest: $0)
        }
        return rises.reduce(addedFen, max)
    }
}

extension PoolDraft {
    /// True if it has another payer or another audience than the rain that it replaces.
    func isRedirected(from old: PoolDraft) -> Bool {
        funder != old.funder || eligibility != old.eligibility || groupName != old.groupName
            || (draw == nil && old.draw != nil)
    }

    /// About the most that so many packets of a valid rain hold. A random one counts as twice the mean.
    func fen(inLargest packets: Int64) -> Fen {
        let (restCount, restFen) = (units - tiers.prizeCount, amountFen - tiers.prizeFen)
        let usualFen = min(
            (kind == .equal ? 1 : 2) * restFen / max(1, restCount), maxFen == 0 ? .max : maxFen)
        var (left, fen) = (packets, Fen(0))
        for tier in (tiers + [Tier(count: restCount, fen: usualFen, prize: "")]).sorted(by: {
            $0.fen > $1.fen
        }) {
            let taken = min(left, tier.count)
            (left, fen) = (left - taken, fen + taken * tier.fen)
        }
        return min(fen, amountFen)
    }
}
