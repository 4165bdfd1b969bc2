import EdgeMachine
import EdgeTypes

/// The log's records of draws, named prizes and groups.
///
/// A win itself is an ordinary claim or order. Its record comes first and changes nothing that the
/// claim does not, so a new primary that finds only the record completes the win.
public enum PoolRecord: Sendable {
    /// A user is among the best of a bounded round. `startMs` is when the slice's first round began.
    case entered(RoundName, startMs: UnixMs, drawMs: UnixMs, capacity: Int, Entrant)
    /// The best entrant of the first round has won, or is passed over.
    case drawn(RoundName, Entrant, hasWon: Bool)
    /// The first round's remaining entrants have lost.
    case roundEnded(RoundName)
    /// A closing slice has no rounds left, and may seal.
    case drawClosed(PoolKey, slice: UInt32)
    case prize(PrizeGrant)
    /// On the group's home shard, which sends these two on to the shards of its other slices.
    case groupSet(GroupDefinition)
    case groupDropped(GroupDefinition)
    /// A group counts until `endMs` on this shard; from zero if `resets` is true.
    case periodSet(group: PoolKey, endMs: UnixMs, resets: Bool)
    /// From the list of bans to every shard: the user's unpaid orders are to be cancelled.
    case released(UserName)
    case roomBan(RoomBan)

    // These are for draws that keep every entry.
    /// Users have entered a round.
    case entries(RoundName, EntryPack)
    /// Entrants join the shortlist, which is then complete up to a rank.
    case shortlisted(RoundName, [Entrant], throughRank: UInt64)
    /// On a treasury's shard: the draw of one of the pool's parts has moved on.
    case treasuryAdvanced(PoolKey, seat: UInt32, part: Int, DrawProgress)
    /// A slice has followed its treasury.
    case sliceAdvanced(PoolKey, slice: UInt32, DrawProgress)
    /// On a treasury's shard, for the store: what a slice has reported, and its share.
    /// Release 0.4.0 recorded no lot. A share without entrants ends the region's draw.
    case shared(RoundName, eligible: Int64, units: Int64, DrawLot?)
    /// A winner has seen the order, whose expiry now counts as unpaid.
    case offerSeen(OrderID)

    // These are on a pool's home shard.
    /// The id of the request that has just created the pool.
    case created(PoolKey, requestHash: UInt64)
    /// The pool is about to close, and its totals must follow.
    case totalsOwed(PoolKey)
    case settled(PoolTotals)
    /// A treasury's log has lost its end, and may have allotted these units there. The record of a
    /// branch is on that branch's shard.
    case doubted(PoolKey, seat: UInt32, units: Int64)
    /// See `PausingShows`.
    case pausedByShow(PoolKey, room: Text64)

    public static let domain = RoomBan.domain

    /// Numbers are never reused.
    private enum Kind: UInt8 {
        case entered = 1
        case drawn, roundEnded, drawClosed, prize, groupSet, groupDropped, periodSet, released
        /// It is `RoomBan.recordType`.
        case roomBan = 10
        case entries, shortlisted, treasuryAdvanced, sliceAdvanced, shared, offerSeen
        case sharedByLot, settled, totalsOwed, created, doubted, branchDoubted, pausedByShow
    }

    public var record: DomainRecord {
        var fields = FieldWriter(capacity: 128)
        let kind = write(to: &fields)
        return DomainRecord(domain: Self.domain, type: kind.rawValue, bytes: fields.bytes)
    }

    private func write(to fields: inout FieldWriter) -> Kind {
        switch self {
        case .roomBan(let ban):
            ban.write(to: &fields)
            return .roomBan
        case .entered(let round, let startMs, let drawMs, let capacity, let entrant):
            round.write(to: &fields)
            fields.put(startMs)
            fields.put(drawMs)
            fields.put(Int64(capacity))
            entrant.write(to: &fields)
            return .entered
        case .drawn(let round, let entrant, let hasWon):
            round.write(to: &fields)
            entrant.write(to: &fields)
            fields.put(flag: hasWon)
            return .drawn
        case .roundEnded(let round):
            round.write(to: &fields)
            return .roundEnded
        case .drawClosed(let pool, let slice):
            RoundName(pool: pool, slice: slice, number: 0).write(to: &fields)
            return .drawClosed
        case .prize(let grant):
            grant.write(to: &fields)
            return .prize
        case .groupSet(let group):
            group.write(to: &fields)
            return .groupSet
        case .groupDropped(let group):
            group.write(to: &fields)
            return .groupDropped
        case .periodSet(let group, let endMs, let resets):
            fields.put(bits: group.rawValue)
            fields.put(endMs)
            fields.put(flag: resets)
            return .periodSet
        case .released(let user):
            fields.put(user: user)
            return .released
        case .entries(let round, let pack):
            round.write(to: &fields)
            pack.write(to: &fields)
            return .entries
        case .shortlisted(let round, let entrants, let throughRank):
            round.write(to: &fields)
            fields.put(Int64(entrants.count))
            for entrant in entrants { entrant.write(to: &fields) }
            fields.put(bits: throughRank)
            return .shortlisted
        case .treasuryAdvanced(let pool, let seat, let part, let progress):
            for bits in [pool.rawValue, UInt64(seat), UInt64(part)] { fields.put(bits: bits) }
            fields.put(progress)
            return .treasuryAdvanced
        case .sliceAdvanced(let pool, let slice, let progress):
            for bits in [pool.rawValue, UInt64(slice)] { fields.put(bits: bits) }
            fields.put(progress)
            return .sliceAdvanced
        case .shared(let round, let eligible, let units, let lot):
            round.write(to: &fields)
            for number in [eligible, units] { fields.put(number) }
            guard let lot else { return .shared }
            for number in [lot.part, lot.number] { fields.put(Int64(number)) }
            return .sharedByLot
        case .offerSeen(let order):
            fields.put(bits: order.rawValue)
            return .offerSeen
        case .created(let pool, let requestHash):
            for bits in [pool.rawValue, requestHash] { fields.put(bits: bits) }
            return .created
        case .totalsOwed(let pool):
            fields.put(bits: pool.rawValue)
            return .totalsOwed
        case .settled(let totals):
            totals.write(to: &fields)
            return .settled
        case .doubted(let pool, let seat, let units):
            fields.put(bits: pool.rawValue)
            if seat != 0 { fields.put(Int64(seat)) }
            fields.put(units)
            return seat == 0 ? .doubted : .branchDoubted
        case .pausedByShow(let pool, let room):
            fields.put(bits: pool.rawValue)
            fields.put(room)
            return .pausedByShow
        }
    }

    /// Nil if the record is malformed, or of another domain.
    public init?(_ record: DomainRecord) {
        guard record.domain == Self.domain, let kind = Kind(rawValue: record.type) else {
            return nil
        }
        var reader = FieldReader(record.bytes)
        let times = 0...EntryHeader.latestMs
        switch kind {
        case .entered:
            self = .entered(
                RoundName(reading: &reader), startMs: reader.integer(in: times),
                drawMs: reader.integer(), capacity: Int(reader.integer(in: 1...(1 << 32))),
                Entrant(reading: &reader))
        case .drawn:
            self = .drawn(
                RoundName(reading: &reader), Entrant(reading: &reader), hasWon: reader.flag())
        case .roundEnded: self = .roundEnded(RoundName(reading: &reader))
        case .drawClosed:
            let name = RoundName(reading: &reader)
            self = .drawClosed(name.pool, slice: name.slice)
        case .prize: self = .prize(PrizeGrant(reading: &reader))
        case .groupSet: self = .groupSet(GroupDefinition(reading: &reader))
        case .groupDropped: self = .groupDropped(GroupDefinition(reading: &reader))
        case .periodSet:
            self = .periodSet(
                group: PoolKey(rawValue: reader.bits()), endMs: reader.integer(in: times),
                resets: reader.flag())
        case .released:
            guard let user = reader.userName() else { return nil }
            self = .released(user)
        case .roomBan:
            guard let ban = RoomBan(reading: &reader) else { return nil }
            self = .roomBan(ban)
        case .entries: self = .entries(RoundName(reading: &reader), EntryPack(reading: &reader))
        case .shortlisted:
            let (round, count) = (
                RoundName(reading: &reader), reader.integer(in: 0...Int64(EntryPack.capacity))
            )
            self = .shortlisted(
                round, (0..<count).map { _ in Entrant(reading: &reader) },
                throughRank: reader.bits())
        case .treasuryAdvanced:
            self = .treasuryAdvanced(
                PoolKey(rawValue: reader.bits()), seat: reader.holder(),
                part: Int(reader.integer()), reader.drawProgress())
        case .sliceAdvanced:
            self = .sliceAdvanced(
                PoolKey(rawValue: reader.bits()), slice: reader.holder(), reader.drawProgress())
        case .shared, .sharedByLot:
            self = .shared(
                RoundName(reading: &reader), eligible: reader.integer(), units: reader.integer(),
                kind == .shared ? nil : reader.drawLot())
        case .offerSeen: self = .offerSeen(OrderID(rawValue: reader.bits()))
        case .created: self = .created(PoolKey(rawValue: reader.bits()), requestHash: reader.bits())
        case .totalsOwed: self = .totalsOwed(PoolKey(rawValue: reader.bits()))
        case .settled: self = .settled(PoolTotals(reading: &reader))
        case .doubted, .branchDoubted:
            self = .doubted(
                PoolKey(rawValue: reader.bits()), seat: kind == .doubted ? 0 : reader.holder(),
                units: reader.integer(in: 0...Limits.unitsPerPool))
        case .pausedByShow:
            self = .pausedByShow(PoolKey(rawValue: reader.bits()), room: reader.text())
        }
        guard reader.isComplete else { return nil }
    }
}

/// One round of one slice.
public struct RoundName: Hashable, Sendable {
    public let pool: PoolKey
    public let slice: UInt32
    /// Counts from 0.
    public let number: Int64

    var sliceName: SliceName { SliceName(pool: pool, slice: slice) }

    func write(to fields: inout FieldWriter) {
        fields.put(bits: pool.rawValue)
        fields.put(Int64(slice))
        fields.put(number)
    }
}

extension RoundName {
    init(_ slice: SliceName, number: Int64) {
        self.init(pool: slice.pool, slice: slice.slice, number: number)
    }

    init(reading reader: inout FieldReader) {
        self.init(
            pool: PoolKey(rawValue: reader.bits()),
            slice: UInt32(reader.integer(in: 0...Int64(Limits.slices))),
            number: reader.integer(in: 0...DrawRule.roundLimit))
    }
}

/// A packet with a named prize, and its winner.
public struct PrizeGrant: Sendable {
    public let rain: Text64
    public let slice: UInt32
    public let packet: Int64
    public let fen: Fen
    public let prize: String
    public let winner: Entrant

    func write(to fields: inout FieldWriter) {
        fields.put(rain)
        for number in [Int64(slice), packet, fen] { fields.put(number) }
        fields.put(Text64(prize))
        winner.write(to: &fields)
    }
}

extension PrizeGrant {
    init(reading reader: inout FieldReader) {
        self.init(
            rain: reader.text(), slice: UInt32(reader.integer(in: 0...Int64(Limits.slices))),
            packet: reader.integer(), fen: reader.integer(), prize: reader.text().description,
            winner: Entrant(reading: &reader))
    }
}

extension FieldWriter {
    mutating func put(_ bits: Bits256) {
        for word in [bits.words.0, bits.words.1, bits.words.2, bits.words.3] { put(bits: word) }
    }

    mutating func put(_ progress: DrawProgress) {
        put(progress.round)
        put(byte: progress.phase.rawValue)
        put(progress.delayMs)
        put(progress.salt)
    }

    mutating func put(user: UserName) { put(blob: user.idBytes) }
}

extension FieldReader {
    mutating func bits256() -> Bits256 { Bits256(bits(), bits(), bits(), bits()) }

    mutating func holder() -> UInt32 { UInt32(integer(in: 0...Int64(UInt32.max))) }

    mutating func drawLot() -> DrawLot {
        DrawLot(part: UInt32(integer(in: 0...Int64(Limits.slices))), number: holder())
    }

    mutating func drawProgress() -> DrawProgress {
        var progress = DrawProgress()
        progress.round = integer(in: 0...DrawRule.roundLimit - 1)
        if let phase = DrawProgress.Phase(rawValue: byte()) {
            progress.phase = phase
        } else {
            fail()
        }
        (progress.delayMs, progress.salt) = (integer(in: DrawClock.shiftsMs), bits256())
        return progress
    }

    mutating func userName() -> UserName? { blob().withUnsafeBytes { UserName($0) } }
}
