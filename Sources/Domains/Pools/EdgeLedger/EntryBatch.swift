public import EdgeTypes

/// Names an entry for good: its shard and its sequence there, in one positive number.
///
/// Stores use it as the key of what the entry made (a claim, a payment), so that a row's key tells
/// its place in the journal and rows of one shard lie together in journal order.
public enum EntryID {
    @usableFromInline static let sequenceBits: UInt64 = 48
    @usableFromInline static let sequenceMask: UInt64 = (1 << 48) - 1

    /// - Precondition: `sequence < 2^48`, the shard below 16,384: the result is below 2^62.
    @inlinable
    public static func of(shard: ShardID, sequence: UInt64) -> Int64 {
        precondition(sequence <= sequenceMask)
        precondition(Int(shard) < Limits.shards)
        return Int64((UInt64(shard) << sequenceBits) | sequence)
    }

    @inlinable
    public static func shard(of id: Int64) -> ShardID {
        ShardID(truncatingIfNeeded: id >> Int64(sequenceBits))
    }

    @inlinable
    public static func sequence(of id: Int64) -> UInt64 {
        UInt64(bitPattern: id) & sequenceMask
    }
}

/// A claim with what its header says, flat: 72 bytes where an `Entry` takes hundreds.
public struct ClaimRecord: Hashable, Sendable {
    /// `EntryID` of the entry.
    public var grantID: Int64
    public var pool: PoolKey
    /// As the store has it: for a text user, `UserText.storedNumber`.
    public var user: UserID
    public var packet: Int64
    public var amountFen: Fen
    public var timeMs: UnixMs
    /// 0: it came without a request id.
    public var requestHash: UInt64
    public var slice: UInt32
    /// Where a text user's id begins in its batch's `userBytes`; 0 for a numeric user.
    public var userOffset: UInt32 = 0

    @inlinable
    public init(_ header: EntryHeader, _ claim: Claim) {
        grantID = EntryID.of(shard: header.shard, sequence: header.sequence)
        pool = claim.pool
        user = claim.userText?.storedNumber ?? claim.user
        packet = claim.packet
        amountFen = claim.amountFen
        timeMs = header.timeMs
        requestHash = claim.requestHash
        slice = claim.slice
    }
}

/// Committed entries of many shards on their way into a store: the only memory between the two.
///
/// It takes the entries of each shard in sequence, skips what the store already has, and refuses
/// gaps. Claims lie apart from the rest; `Other.claimsBefore` keeps the order between them.
public struct EntryBatch: Sendable {
    public struct Other: Sendable {
        public var header: EntryHeader
        public var entry: Entry
        /// How many of the batch's claims came before it.
        public var claimsBefore: Int
    }

    /// The entries that are not claims, in order. Each is put together when it is read.
    ///
    /// An `Entry` takes hundreds of bytes, whatever it holds. The usual kinds are kept at their own
    /// sizes, so that a large batch touches far less memory.
    public struct Others: RandomAccessCollection, Sendable {
        private enum Body {
            case record(DomainRecord)
            case reservation(Int32)
            case other(Int32)
        }

        private var heads: [(header: EntryHeader, claimsBefore: Int)] = []
        private var bodies: [Body] = []
        private var reservations: [OrderReserved] = []
        private var rest: [Entry] = []

        public var startIndex: Int { 0 }
        public var endIndex: Int { heads.count }

        public subscript(index: Int) -> Other {
            let entry: Entry =
                switch bodies[index] {
                case .record(let record): .record(record)
                case .reservation(let place): .orderReserved(reservations[Int(place)])
                case .other(let place): rest[Int(place)]
                }
            return Other(
                header: heads[index].header, entry: entry, claimsBefore: heads[index].claimsBefore)
        }

        public func header(at index: Int) -> EntryHeader { heads[index].header }

        fileprivate mutating func append(_ header: EntryHeader, _ entry: Entry, claimsBefore: Int) {
            heads.append((header, claimsBefore))
            switch entry {
            case .record(let record): bodies.append(.record(record))
            case .orderReserved(let reserved, note: .none):
                bodies.append(.reservation(Int32(reservations.count)))
                reservations.append(reserved)
            default:
                bodies.append(.other(Int32(rest.count)))
                rest.append(entry)
            }
        }

        /// The memory that a backlog needed is given back after a small batch.
        fileprivate mutating func removeAll() {
            let isBusy = heads.capacity <= 4_096 || heads.count >= heads.capacity / 16
            heads.removeAll(keepingCapacity: isBusy)
            bodies.removeAll(keepingCapacity: isBusy)
            reservations.removeAll(keepingCapacity: isBusy)
            rest.removeAll(keepingCapacity: isBusy)
        }
    }

    public enum Admission: Sendable {
        case taken
        /// The store has it already.
        case skipped
        /// The batch has no room: offer the same entry to the next.
        case full
    }

    public private(set) var claims: [ClaimRecord] = []
    /// The ids of the claims' text users, each after a byte that holds its length.
    public private(set) var userBytes: [UInt8] = []
    public private(set) var others = Others()
    /// The places in `others` of the entries that are not domains' records.
    public private(set) var poolPlaces: [Int32] = []
    /// The places in `others` of all but the usual records and steps of orders.
    private var rarePlaces: [Int32] = []
    /// By the number of a domain: the earliest time of its records.
    private var earliestTimes: [UnixMs] = []
    /// What the batch covers, one range a shard.
    public private(set) var ranges: [ShardRange] = []
    /// Where each shard is once the batch is applied.
    public private(set) var marks = WatermarkTable()
    /// Entries offered and found to be in the store already, since `restart`.
    public private(set) var skipped: UInt64 = 0

    private let capacity: Int
    /// A shard without a mark starts where its first entry is: for readers of a journal whose
    /// oldest segments are gone.
    private let adoptsStarts: Bool
    private var weight = 0
    private var unitRest: UInt8 = 0
    /// The weight of domains' records, which `weight` leaves out.
    private var recordWeight = 0
    /// The batch takes so many times more records than its capacity says. At least 1.
    public var recordFactor = 1
    /// Index into `ranges` by shard; −1 where the shard is not in the batch.
    private var rangeOfShard: [Int32] = []
    /// Shards whose entry at the store's watermark has been compared, or that had none.
    private var known: [Bool] = []
    /// Shards of which nobody here has what the store needs next: what follows a gap is left out.
    public var incomplete: Set<ShardID> = []
    /// Whether a gap makes its shard one of those; otherwise it is refused.
    public var notesGaps = false

    /// - Parameter capacity: most claims, or other entries of usual size, it holds.
    /// - Parameter adoptsStarts: whether a shard without a mark may start after sequence 1.
    public init(capacity: Int = 16_384, adoptsStarts: Bool = false) {
        precondition(capacity > 0)
        self.capacity = capacity
        self.adoptsStarts = adoptsStarts
        claims.reserveCapacity(capacity)
    }

    public var count: Int { claims.count + others.count }
    public var isEmpty: Bool { ranges.isEmpty }
    public var isFull: Bool { room == 0 && !isInsideUnit }

    /// True while it has only the first entries of an `Entry.unit`. It takes the rest, room or not.
    public var isInsideUnit: Bool { unitRest > 0 }

    /// About how many more claims it takes.
    public var room: Int { max(0, capacity - weight - recordWeight / recordFactor) }

    /// `others` without the usual steps of orders and carts, and without records unless they set the
    /// time back. An entry that follows a loss is always among them. A pass over all of `others` would
    /// copy each entry.
    public var rare: [Other] { rarePlaces.map { others[Int($0)] } }

    /// The earliest time of a domain's records; nil if the batch has none.
    public func earliestMs(of domain: DomainID) -> UnixMs? {
        let index = Int(domain.rawValue)
        return index < earliestTimes.count && earliestTimes[index] < .max
            ? earliestTimes[index] : nil
    }

    /// Time of its first entries; nil where it is empty.
    public var oldestMs: UnixMs? {
        switch (claims.first?.timeMs, others.first?.header.timeMs) {
        case (let claim?, let other?): min(claim, other)
        case (let claim, let other): claim ?? other
        }
    }

    /// Where the store is with a shard before this batch.
    public func start(of shard: ShardID) -> Watermark {
        let place = Int(shard) < rangeOfShard.count ? rangeOfShard[Int(shard)] : -1
        return place < 0 ? marks[shard] : ranges[Int(place)].from
    }

    /// Forgets everything: the store is at `marks`.
    public mutating func restart(at marks: WatermarkTable) {
        next()
        self.marks = marks
        skipped = 0
        for index in known.indices { known[index] = false }
    }

    /// Empties the batch, whose entries have been applied, for those that follow.
    public mutating func next() {
        for range in ranges { rangeOfShard[Int(range.shard)] = -1 }
        claims.removeAll(keepingCapacity: true)
        userBytes.removeAll(keepingCapacity: true)
        others.removeAll()
        poolPlaces.removeAll(keepingCapacity: true)
        rarePlaces.removeAll(keepingCapacity: true)
        earliestTimes.removeAll(keepingCapacity: true)
        ranges.removeAll(keepingCapacity: true)
        (weight, recordWeight, unitRest) = (0, 0, 0)
    }

    /// Takes a claim. O(1), no allocation once warm.
    ///
    /// - Throws: `WatermarkRefusal` where it does not follow what came before it on its shard.
    public mutating func append(
        _ header: EntryHeader, claim: Claim
    ) throws(WatermarkRefusal) -> Admission {
        let admission = try admit(header, weight: 1)
        guard case .taken = admission else { return admission }
        var record = ClaimRecord(header, claim)
        if let text = claim.userText {
            userBytes.append(UInt8(text.count))
            record.userOffset = UInt32(userBytes.count)
            text.withBytes { userBytes.append(contentsOf: $0) }
        }
        claims.append(record)
        return admission
    }

    /// Where the id of one of this batch's claims lies in `userBytes`; nil for a numeric user.
    @inlinable
    public func userRange(of record: ClaimRecord) -> Range<Int>? {
        let start = Int(record.userOffset)
        return start == 0 ? nil : start..<(start + Int(userBytes[start - 1]))
    }

    /// The id of the text user of one of this batch's claims; nil for a numeric user.
    public func userText(of record: ClaimRecord) -> String? {
        userRange(of: record).map { String(decoding: userBytes[$0], as: UTF8.self) }
    }

    /// Takes any entry.
    public mutating func append(
        _ header: EntryHeader, _ entry: Entry
    ) throws(WatermarkRefusal) -> Admission {
        if case .claim(let claim) = entry { return try append(header, claim: claim) }
        let follows = header.follows(marks[header.shard].sequence, with: entry)
        let (weight, setsTimeBack) = (Self.weight(of: entry), entry.setsTimeBack)
        let isRecord = if case .record = entry { true } else { false }
        let admission = try admit(
            header, weight: isRecord ? 0 : weight, mayLeaveGap: follows, setsTimeBack: setsTimeBack)
        if case .taken = admission {
            if isRecord { recordWeight += weight }
            if case .unit(let entries) = entry {
                unitRest = entries
            } else if isInsideUnit {
                unitRest -= 1
            }
            keep(header, entry)
        }
        return admission
    }

    private mutating func keep(_ header: EntryHeader, _ entry: Entry) {
        let place = Int32(others.count)
        var isRare = header.sequence == EntryHeader.afterLoss(epoch: header.epoch)
        if case .record(let record) = entry {
            let domain = Int(record.domain.rawValue)
            while earliestTimes.count <= domain { earliestTimes.append(.max) }
            earliestTimes[domain] = min(earliestTimes[domain], header.timeMs)
            if entry.setsTimeBack { isRare = true }
        } else {
            poolPlaces.append(place)
            switch entry {
            case .orderReserved, .orderPaid, .orderCancelled, .orderExpired, .unit: break
            default: isRare = true
            }
        }
        if isRare { rarePlaces.append(place) }
        others.append(header, entry, claimsBefore: claims.count)
    }

    @inline(__always)
    private mutating func admit(
        _ header: EntryHeader, weight: Int, mayLeaveGap isLoss: Bool = false,
        setsTimeBack: Bool = false
    ) throws(WatermarkRefusal) -> Admission {
        let shard = Int(header.shard)
        precondition(shard < Limits.shards)
        while rangeOfShard.count <= shard {
            rangeOfShard.append(-1)
            known.append(false)
        }
        if adoptsStarts, !known[shard], marks[header.shard] == .origin, header.sequence > 1 {
            marks[header.shard] = Watermark(
                epoch: header.epoch, sequence: header.sequence - 1, timeMs: header.timeMs)
        }
        let mark = marks[header.shard]
        if header.sequence <= mark.sequence {
            if header.sequence == mark.sequence, !known[shard] { try compare(header, mark) }
            skipped += 1
            return .skipped
        }
        if isFull { return .full }
        if header.sequence != mark.sequence + 1 {
            if incomplete.contains(header.shard) { return .skipped }
            // What comes before such a gap is lost, and what the store has of it stays.
            if notesGaps, !isLoss {
                incomplete.insert(header.shard)
                return .skipped
            }
            try WatermarkRule.check(header, follows: mark, afterLoss: isLoss)
        } else {
            try WatermarkRule.check(header, follows: mark, setsTimeBack: setsTimeBack)
        }
        known[shard] = true
        let reached = Watermark(
            epoch: header.epoch, sequence: header.sequence, timeMs: header.timeMs)
        if rangeOfShard[shard] >= 0 {
            ranges[Int(rangeOfShard[shard])].to = reached
        } else {
            rangeOfShard[shard] = Int32(ranges.count)
            ranges.append(ShardRange(shard: header.shard, from: mark, to: reached))
        }
        marks[header.shard] = reached
        self.weight += weight
        return .taken
    }

    /// The entry at the store's watermark must be the one that the store has applied.
    private mutating func compare(
        _ header: EntryHeader, _ mark: Watermark
    ) throws(WatermarkRefusal) {
        let found = Watermark(
            epoch: header.epoch, sequence: header.sequence, timeMs: header.timeMs)
        guard found == mark else {
            throw .otherHistory(shard: header.shard, store: mark, found: found)
        }
        known[Int(header.shard)] = true
    }

    /// Transfers carry up to 256 ranges: they count for more.
    private static func weight(of entry: Entry) -> Int {
        switch entry {
        case .poolLeased(let transfer), .poolTookBack(let transfer),
            .sliceCredited(let transfer), .sliceReturned(let transfer),
            .branch(_, _, .credited(let transfer)), .branch(_, _, .returned(let transfer)),
            .branch(_, _, .leased(let transfer)), .branch(_, _, .tookBack(let transfer)):
            1 + transfer.ranges.count / 16
        case .claim, .orderReserved, .orderPaid, .orderCancelled, .orderExpired, .orderRefunded,
            .paymentRefused, .orderWithdrawn, .orderExtended, .orderNumbersSkipped, .unit,
            .poolControlled,
            .poolFunded, .stockWithdrawn,
            .poolSoldOut, .poolResolved, .poolMoved, .sliceControlled,
            .sliceQuarantined, .sliceResolved, .branch:
            1
        // Each has the store's writer hold the rows of a pool or a slice, which take kilobytes.
        case .poolCreated, .sliceOpened, .poolClosed: 4
        // A store may index all of its claims: one at a time.
        case .sliceArchived: 65_536
        case .retirement: 8
        case .record(let record): 1 + record.bytes.count / 256
        }
    }
}

extension EntryBatch {
    /// The same entries in up to `count` batches, about equally large, that may be applied at once:
    /// all of a shard's are in one of them. O(n).
    ///
    /// - Parameter isShared: whether an entry changes what several shards have in common. Shards with
    ///   such entries stay together, in the first batch, as do those that the store does not know.
    public func parts(_ count: Int, isShared: (Entry) -> Bool) -> [EntryBatch] {
        precondition(count > 0)
        var partOfShard: [Int?] = Array(repeating: nil, count: rangeOfShard.count)
        for other in others where isShared(other.entry) { partOfShard[Int(other.header.shard)] = 0 }
        for range in ranges where range.from == .origin { partOfShard[Int(range.shard)] = 0 }
        var loads: [UInt64] = Array(repeating: 0, count: count)
        func length(_ range: ShardRange) -> UInt64 { range.to.sequence - range.from.sequence }
        for range in ranges where partOfShard[Int(range.shard)] == 0 { loads[0] += length(range) }
        // The longest first, each to where least is.
        let free = ranges.filter { partOfShard[Int($0.shard)] == nil }
        for range in free.sorted(by: { length($0) > length($1) }) {
            let least = loads.indices.min { loads[$0] < loads[$1] } ?? 0
            partOfShard[Int(range.shard)] = least
            loads[least] += length(range)
        }
        func part(_ shard: ShardID) -> Int { partOfShard[Int(shard)] ?? 0 }

        var parts = loads.map { EntryBatch(capacity: max(1, min(Int(clamping: $0), claims.count))) }
        for index in parts.indices where !userBytes.isEmpty { parts[index].userBytes = userBytes }
        for range in ranges { parts[part(range.shard)].ranges.append(range) }
        var taken = 0
        func takeClaims(_ end: Int) {
            for claim in claims[taken..<end] {
                parts[part(EntryID.shard(of: claim.grantID))].claims.append(claim)
            }
            taken = end
        }
        for other in others {
            takeClaims(other.claimsBefore)
            parts[part(other.header.shard)].keep(other.header, other.entry)
        }
        takeClaims(claims.count)
        return parts.filter { !$0.isEmpty }
    }
}
