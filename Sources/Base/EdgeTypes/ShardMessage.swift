/// A message from one shard to another. It is sent only after the entry that it reports is
/// committed, and is resent until it gets a reply.
///
/// All cases but `outbox` concern a pool, and most go between its home and its slices. If a region
/// has a branch (`Holder`), the branch stands between them: it acts as the home towards its slices,
/// and as a slice towards the home.
public enum ShardMessage: Sendable {
    /// The records of domains: see `ShardOutbox`.
    case outbox(OutboxBatch)

    // Home → slice.
    indirect case open(PoolDefinition, slice: UInt32, PoolControl)
    /// A new control. One that seals the slice is sent only once all allotments are confirmed,
    /// because the slice accepts none afterwards.
    case control(PoolKey, slice: UInt32, PoolControl)
    case allotment(UnitTransfer)
    case returnTaken(PoolKey, slice: UInt32, number: UInt32)
    /// Asks all slices of a part (a region's share of the pool) to return their units, because the
    /// treasury has too few for the requests that wait.
    case recall(Recall)
    /// A recall for a branch. `wanted` is the total that waiting requests want, so that the branch
    /// need not return all its units.
    case recallBranch(Recall, UInt32, wanted: Int64)
    case inquire(PoolKey, slice: UInt32, inquiry: UInt64)
    /// An operator's decision about the slice's quarantined units.
    case resolve(PoolKey, slice: UInt32, Resolve)

    // Between a core that forwards requests and a slice, and from such a core to the home.
    case askWinners(WinnersAsked)
    case winners(Winners)
    /// Asks the home to broadcast a part's `SoldOut` certificate again, before it expires on the
    /// sending core.
    case renew(PoolKey, part: UInt16)

    // Slice → home.
    case opened(PoolKey, slice: UInt32)
    case controlled(PoolKey, slice: UInt32, version: UInt32)
    case allotmentTaken(PoolKey, slice: UInt32, number: UInt32)
    case returned(UnitTransfer)
    case ask(UnitsAsked)
    /// The reply to a recall. The slices' returns are sent before it.
    case swept(Sweep)
    /// A slice holds units again, although the certificate of this generation says that none do.
    case freed(PoolKey, slice: UInt32, generation: UInt32)
    case report(PoolKey, slice: UInt32, inquiry: UInt64, SliceTotals, SliceStanding)
    /// The reply to `resolve`: the slice has nothing left to do for that decision.
    case resolved(PoolKey, slice: UInt32, inquiry: UInt64)

    // Home → every core: the pool's definition and its current state.
    indirect case announce(PoolDefinition, PoolControl, closed: Bool)
    /// Home → every core: a certificate of how many units a part has left, or its withdrawal.
    case soldOut(PoolKey, SoldOut)

    /// Between the home and the slice or branch `holder`, in either direction.
    case retirement(PoolKey, holder: SliceAddress, RetirementMessage)

    // A draw's treasury ↔ its slices.
    indirect case drawPoll(PoolKey, slice: UInt32, DrawPoll)
    indirect case drawTally(PoolKey, slice: UInt32, DrawTally)

    /// Home → some slices of one node → home.
    indirect case subtotal(Subtotal)

    /// True if the receiver relies on this message for good, so that its cause must be on disk
    /// before it is sent. Such a message states a fact only once, or confirms that one has arrived.
    /// `ask` is among them because it also confirms the slice's last allotment.
    public var isCounted: Bool {
        switch self {
        case .open, .control, .allotment, .returnTaken, .opened, .controlled, .allotmentTaken,
            .returned,
            .ask, .resolve, .resolved, .announce, .outbox, .retirement, .drawPoll, .drawTally:
            true
        case .recall, .recallBranch, .inquire, .swept, .freed, .report, .soldOut, .askWinners,
            .winners, .renew, .subtotal:
            false
        }
    }

    /// True if the message promises that some slice will never get units back.
    public var isFinal: Bool {
        guard case .swept(let sweep) = self else { return false }
        return sweep.slices.contains { $0.isFinal }
    }

    /// The `Holder` number of the branch that a message from the home is for; nil for other
    /// messages.
    public var branch: UInt32? {
        switch self {
        case .open(_, let holder, _), .control(_, let holder, _), .returnTaken(_, let holder, _),
            .inquire(_, let holder, _), .recallBranch(_, let holder, _):
            Holder.isBranch(holder) ? holder : nil
        case .allotment(let transfer): Holder.isBranch(transfer.slice) ? transfer.slice : nil
        case .recall, .resolve, .askWinners, .winners, .renew, .opened, .controlled,
            .allotmentTaken,
            .returned, .ask, .swept, .freed, .report, .resolved, .announce, .soldOut, .outbox,
            .retirement, .drawPoll, .drawTally, .subtotal:
            nil
        }
    }

    /// True if every core of the receiving node gets the message, whichever shard it was sent to.
    public var isForEveryCore: Bool {
        switch self {
        case .announce, .recall, .soldOut: true
        case .retirement(_, _, let message): message == .forget
        case .open, .control, .allotment, .returnTaken, .inquire, .resolve, .opened, .controlled,
            .allotmentTaken, .returned, .ask, .swept, .freed, .report, .resolved, .askWinners,
            .winners, .renew, .recallBranch, .outbox, .drawPoll, .drawTally, .subtotal:
            false
        }
    }
}

/// A slice's request for more units from its treasury.
public struct UnitsAsked: Hashable, Sendable {
    public var pool: PoolKey
    public var slice: UInt32
    /// The number of the last allotment that the slice has accepted. If a later one is in flight,
    /// that allotment serves as the reply.
    public var after: UInt32
    /// The total units that the slice's waiting requests want; 0 if no request waits yet.
    public var wanted: Int64
    /// The fewest units with which the first waiting request can be served.
    public var least: Int64
    /// True if the request is a cart that waits for another SKU first. Such an ask yields to all
    /// others, and ends with the first round that moves units.
    public var isEarly = false

    public init(pool: PoolKey, slice: UInt32, after: UInt32, wanted: Int64, least: Int64) {
        self.pool = pool
        self.slice = slice
        self.after = after
        self.wanted = wanted
        self.least = least
    }
}

/// Units that go from the treasury of one region to that of another.
public struct UnitMove: Hashable, Sendable {
    public var pool: PoolKey
    /// The index of the source region. `to` is that of the destination.
    public var from: UInt16
    public var to: UInt16
    public var ranges: [UnitRange]

    public init(pool: PoolKey, from: UInt16, to: UInt16, ranges: [UnitRange]) {
        self.pool = pool
        self.from = from
        self.to = to
        self.ranges = ranges
    }
}

/// One round in which all slices of a part (a region's share of the pool) return their units.
public struct Recall: Hashable, Sendable {
    public var pool: PoolKey
    /// The region's index; 0 if the pool does not distinguish regions.
    public var part: UInt16
    /// The round's id. It is never reused, even after the home restarts.
    public var round: UInt64
    /// The id of the last round to which all slices replied; 0 if there is none.
    public var after: UInt64

    public init(pool: PoolKey, part: UInt16, round: UInt64, after: UInt64) {
        self.pool = pool
        self.part = part
        self.round = round
        self.after = after
    }
}

/// The replies of one core's slices to a `Recall`.
public struct Sweep: Hashable, Sendable {
    public var pool: PoolKey
    public var part: UInt16
    public var round: UInt64
    public var slices: [SweptSlice]

    public init(pool: PoolKey, part: UInt16, round: UInt64, slices: [SweptSlice]) {
        self.pool = pool
        self.part = part
        self.round = round
        self.slices = slices
    }
}

public struct SweptSlice: BitwiseCopyable, Hashable, Sendable {
    public var slice: UInt32
    /// The number of the slice's last return. The reply counts only once the treasury has accepted
    /// that return.
    public var returnNumber: UInt32
    /// True if the slice holds no units, and has received none since it replied to the previous
    /// round.
    public var isQuiet: Bool
    /// True if the slice belongs to a rain and has no quarantined units, so none can come back to
    /// it.
    public var isFinal: Bool

    public init(slice: UInt32, returnNumber: UInt32, isQuiet: Bool, isFinal: Bool = false) {
        self.slice = slice
        self.returnNumber = returnNumber
        self.isQuiet = isQuiet
        self.isFinal = isFinal
    }
}

/// A sold-out certificate. It gives the units that a part (a region's share of the pool) had left
/// at a moment when no slice held any and none were in flight. A negative `left` withdraws the
/// certificate, because units have come back since.
///
/// A certificate with a later epoch and generation replaces an earlier one.
public struct SoldOut: Hashable, Sendable {
    public var part: UInt16
    public var epoch: UInt32
    public var generation: UInt32
    /// No request can get more than this many units. Negative if more have come back.
    public var left: Int64
    /// True if a rain has no units left and none quarantined, so that none can ever come back.
    public var isFinal: Bool

    public init(
        part: UInt16, epoch: UInt32, generation: UInt32, left: Int64, isFinal: Bool = false
    ) {
        self.part = part
        self.epoch = epoch
        self.generation = generation
        self.left = left
        self.isFinal = isFinal
    }

    /// The encoded form of `left` and `isFinal`: −2 for a final certificate, and otherwise `left`.
    public var written: Int64 { isFinal ? Self.finalLeft : left }

    private static let finalLeft: Int64 = -2

    public init(part: UInt16, epoch: UInt32, generation: UInt32, written: Int64) {
        let isFinal = written == Self.finalLeft
        self.init(
            part: part, epoch: epoch, generation: generation, left: isFinal ? 0 : written,
            isFinal: isFinal)
    }

    public var stands: Bool { left >= 0 }

    public func isNewer(than other: SoldOut) -> Bool {
        (epoch, generation) > (other.epoch, other.generation)
    }
}

/// Whether a slice is quarantined or archived, and the state of its draw.
public struct SliceStanding: BitwiseCopyable, Hashable, Sendable {
    /// How often the slice has been quarantined after a crash.
    public var quarantines: UInt32
    /// True while the slice is quarantined. It grants nothing until an operator releases it.
    public var isLost: Bool
    /// True if the slice's claims or orders have left memory.
    public var isArchived: Bool
    /// Nil unless the slice takes part in a draw that keeps every entry.
    public var draw: DrawStanding?

    public init(quarantines: UInt32, isLost: Bool, isArchived: Bool = false) {
        self.quarantines = quarantines
        self.isLost = isLost
        self.isArchived = isArchived
    }
}

/// An operator's decision about a slice's quarantined units.
public struct Resolve: Hashable, Sendable {
    /// The id under which the home tracks the command.
    public var inquiry: UInt64
    /// The slice's `SliceStanding.quarantines` at the time of the decision. The decision does not
    /// apply to units that a later crash quarantines.
    public var quarantines: UInt32
    public var resolution: Resolution
    public var actor: Text64
    /// True if the pool is closed and owes no totals.
    public var followsTotals = false

    public init(inquiry: UInt64, quarantines: UInt32, resolution: Resolution, actor: Text64) {
        self.inquiry = inquiry
        self.quarantines = quarantines
        self.resolution = resolution
        self.actor = actor
    }
}

/// A slice's totals. It always holds that
/// `credited = held + granted + pending + returned + quarantined + retired`.
public struct SliceTotals: Hashable, Sendable {
    /// All units ever allotted to the slice.
    public var credited: Int64 = 0
    /// The units that the slice could grant now.
    public var held: Int64 = 0
    /// Packets granted, or units sold: those that were paid for and not restocked by a refund.
    public var granted: Int64 = 0
    public var grantedFen: Fen = 0
    /// Stock: units reserved and not yet paid.
    public var pending: Int64 = 0
    public var returned: Int64 = 0
    public var quarantined: Int64 = 0
    public var quarantinedFen: Fen = 0
    /// Quarantined units that an operator has taken out of the pool.
    public var retired: Int64 = 0
    public var retiredFen: Fen = 0

    public init() {}
}
