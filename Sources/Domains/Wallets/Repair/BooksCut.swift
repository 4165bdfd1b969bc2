import EdgeTypes

/// Where one shard's wallets and outbox stand: the reply to `RepairCall.cut`.
public struct ShardBooks: Sendable {
    let sequence: UInt64
    let loss: LossState
    /// True while records wait for their numbers after a loss.
    let holdsRecords: Bool
    /// By receiving shard: the numbers of the last acknowledged record, and of the last of all.
    private(set) var outbox: [ShardID: (acknowledged: UInt64, last: UInt64)] = [:]

    /// The machine's part of the reply. The outbox adds its summary.
    static func values(sequence: UInt64, _ loss: LossState) -> [Value] {
        let numbers: [Int64] = [
            Int64(sequence), loss.version, loss.isSuspended ? 1 : 0, loss.period?.lowerBound ?? 0,
            loss.period?.upperBound ?? -1,
        ]
        return numbers.map(Value.integer)
    }

    /// Nil if the reply is malformed.
    public init?(_ reply: Value) {
        guard case .array(let items) = reply else { return nil }
        let numbers = items.compactMap { item -> Int64? in
            if case .integer(let number) = item { number } else { nil }
        }
        guard numbers.count >= 6, numbers.count % 3 == 0 else { return nil }
        sequence = UInt64(clamping: numbers[0])
        loss = LossState(
            isSuspended: numbers[2] != 0,
            period: numbers[3] <= numbers[4] ? numbers[3]...numbers[4] : nil, version: numbers[1])
        holdsRecords = numbers[5] != 0
        for at in stride(from: 6, to: numbers.count, by: 3) {
            outbox[ShardID(clamping: numbers[at])] = (
                UInt64(clamping: numbers[at + 1]), UInt64(clamping: numbers[at + 2])
            )
        }
    }
}

/// A point in each shard's log, such that every credit of the entries before it has arrived or is lost.
///
/// Money keeps moving while a cut is taken. A shard's later entries, and the records that they send,
/// are left out of the comparison.
public struct BooksCut: Sendable {
    /// By shard: before any shard was cut, at the cut, and after all its records had arrived.
    let before: [ShardBooks]
    let at: [ShardBooks]
    let after: [ShardBooks]

    /// When the oldest loss began that was not repaired; nil if no shard has noticed one.
    var lostSinceMs: UnixMs? { at.compactMap { $0.loss.period?.lowerBound }.min() }

    /// The first shard of which a store lacks entries that the plan needs.
    ///
    /// - Parameter stored: gives the sequence of a shard's last entry in the store.
    public func lagging(stored: (ShardID) -> UInt64) -> ShardID? {
        after.indices.first { stored(ShardID($0)) < after[$0].sequence }.map { ShardID($0) }
    }

    /// True if another shard has sent the record after its cut.
    func isLate(_ origin: DomainRecord.Origin, on shard: ShardID) -> Bool {
        origin.number > (at[Int(origin.shard)].outbox[shard]?.last ?? 0)
    }
}

/// Takes a `BooksCut` in rounds. A round asks every shard once, after the last round has ended.
public struct BooksSurvey: Sendable {
    private enum State {
        case starting
        case cutting(before: [ShardBooks])
        case delivering(before: [ShardBooks], at: [ShardBooks])
        case ending(before: [ShardBooks], at: [ShardBooks])
    }

    private var state = State.starting
    /// A shard whose undelivered records made the last round fail; nil if it made progress.
    public private(set) var waitsFor: ShardID?

    public init() {}

    /// - Parameter round: the replies of all shards, by shard.
    /// - Returns: nil if another round is needed.
    public mutating func take(_ round: [ShardBooks]) -> BooksCut? {
        waitsFor = nil
        switch state {
        case .starting: state = .cutting(before: round)
        case .cutting(let before):
            waitsFor = round.firstIndex(where: \.holdsRecords).map { ShardID($0) }
            if waitsFor == nil { state = .delivering(before: before, at: round) }
        case .delivering(let before, let at):
            guard Self.agree(before, round) else { return restart(round) }
            let undelivered = at.indices.first { shard in
                at[shard].outbox.contains {
                    (round[shard].outbox[$0.key]?.acknowledged ?? 0) < $0.value.last
                }
            }
            waitsFor = undelivered.map { ShardID($0) }
            if waitsFor == nil { state = .ending(before: before, at: at) }
        case .ending(let before, let at):
            guard Self.agree(before, round) else { return restart(round) }
            return BooksCut(before: before, at: at, after: round)
        }
        return nil
    }

    /// False if a shard has had a loss or a correction between two rounds.
    private static func agree(_ first: [ShardBooks], _ second: [ShardBooks]) -> Bool {
        zip(first, second).allSatisfy { $0.loss.version == $1.loss.version }
    }

    private mutating func restart(_ round: [ShardBooks]) -> BooksCut? {
        state = .cutting(before: round)
        return nil
    }
}
