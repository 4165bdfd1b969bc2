import EdgeMachine
public import EdgeTypes

/// Follows every credit from its debit to its wallet, through a cut of the shards' logs.
///
/// A cut is a beginning of each log, and the logs may end at any entry. Enter each shard's entries in
/// order; claims may be left out. Memory is proportional to `count`, which stays small if the caller
/// always continues with the shards of the least `backlog`.
public struct TransitAudit {
    /// A share of the wallets, for an audit that takes several passes.
    public struct Part: Hashable, Sendable {
        public static let all = Part(index: 0, count: 1)

        let index: UInt64
        /// The number of parts of this size.
        public let count: UInt64

        public var halves: [Part] {
            [index, index + count].map { Part(index: $0, count: 2 * count) }
        }

        public func contains(_ wallet: WalletName) -> Bool {
            count == 1 || wallet.key % count == index
        }
    }

    private struct Pair: Hashable {
        let sender: ShardID
        let receiver: ShardID
    }

    /// A credit is stuck once it has been in transit for this long.
    public static let stuckAfterMs: Int64 = 60_000

    private let shards: Int
    private let part: Part
    private var channels: [Pair: CreditChannel] = [:]
    /// By sender: the receivers for which it has gathered credits.
    private var gathering: [ShardID: Set<ShardID>] = [:]
    private var backlogs: [ShardID: Int] = [:]
    private var resumedMs: [ShardID: UnixMs] = [:]
    private var unrepaired: Set<ShardID> = []
    private var corrected: [WalletName: Fen] = [:]
    private var hasMoney = false
    /// The time of the last record of a repair.
    private var repairedMs: UnixMs = 0
    /// The amounts in memory.
    public private(set) var count = 0

    public init(shards: Int, part: Part = .all) {
        self.shards = shards
        self.part = part
    }

    /// How many amounts of a shard's log wait for the logs of other shards.
    public func backlog(of shard: ShardID) -> Int { backlogs[shard] ?? 0 }

    /// - Returns: false if the entry is a malformed record.
    public mutating func enter(_ header: EntryHeader, _ entry: Entry) -> Bool {
        let (shard, timeMs) = (header.shard, header.timeMs)
        if case .orderNumbersSkipped = entry,
            header.sequence == EntryHeader.afterLoss(epoch: header.epoch)
        {
            resumedMs[shard] = timeMs
        }
        guard case .record(let record) = entry else { return true }
        if let all = OutboxProgress.all(in: record) {
            for progress in all { enter(progress, header) }
            return true
        }
        var credits: RecordCredits?
        if record.domain == WalletRecordType.domain {
            credits = RecordCredits(record)
            if credits == nil { return false }
        }
        if let origin = record.origin {
            var arrival = batch(credits?.arrived ?? [], header)
            (arrival.number, arrival.isPart) = (origin.number, credits?.isFull ?? false)
            update(origin.shard, shard) { $0.receive(arrival) }
        }
        guard let credits else { return true }
        if !credits.changed.isEmpty { hasMoney = true }
        send(credits, header)
        noteRepair(credits, header)
        return true
    }

    private mutating func noteRepair(_ credits: RecordCredits, _ header: EntryHeader) {
        for (wallet, fen) in credits.corrected where part.contains(wallet) {
            if corrected[wallet] == nil { count += 1 }
            corrected[wallet, default: 0] &+= fen
        }
        if !credits.corrected.isEmpty || credits.awaitsRepair == false {
            repairedMs = max(repairedMs, header.timeMs)
        }
        guard let awaitsRepair = credits.awaitsRepair else { return }
        if awaitsRepair {
            unrepaired.insert(header.shard)
        } else {
            unrepaired.remove(header.shard)
        }
    }

    private mutating func enter(_ progress: OutboxProgress, _ header: EntryHeader) {
        let (number, timeMs) = (progress.number, header.timeMs)
        switch progress.kind {
        case .acknowledged:
            update(header.shard, progress.peer) { $0.acknowledge(number, timeMs: timeMs) }
        case .renumbered:
            update(header.shard, progress.peer) { $0.renumber(after: number, timeMs: timeMs) }
        case .skipped:
            update(progress.peer, header.shard) { $0.skip(through: number, timeMs: timeMs) }
        case .lost: resumedMs[header.shard] = timeMs
        case .runBegan:
            update(progress.peer, header.shard) {
                if progress.hasRepeats { $0.skip(through: number, timeMs: timeMs) }
                $0.receive(CreditChannel.Batch(number: number, timeMs: timeMs))
            }
        case .survived: break
        }
    }

    private mutating func send(_ credits: RecordCredits, _ header: EntryHeader) {
        for (wallet, fen) in credits.gathered {
            let (receiver, own) = (wallet.shard(of: shards), part.contains(wallet) ? wallet : nil)
            gathering[header.shard, default: []].insert(receiver)
            update(header.shard, receiver) {
                $0.gather(fen, for: own, timeMs: header.timeMs, sequence: header.sequence)
            }
        }
        if let (escrow, fen) = credits.funding {
            let funding = batch([(escrow, fen)], header)
            update(header.shard, escrow.shard(of: shards)) { $0.send(funding) }
        }
        guard credits.flushes else { return }
        for receiver in gathering.removeValue(forKey: header.shard) ?? [] {
            update(header.shard, receiver) { $0.flush() }
        }
    }

    private func batch(
        _ credits: [(wallet: WalletName, fen: Fen)], _ header: EntryHeader
    ) -> CreditChannel.Batch {
        var batch = CreditChannel.Batch(timeMs: header.timeMs, sequence: header.sequence)
        for (wallet, fen) in credits where part.contains(wallet) { batch.fen.add(fen, to: wallet) }
        return batch
    }

    private mutating func update(
        _ sender: ShardID, _ receiver: ShardID, _ change: (inout CreditChannel) -> Void
    ) {
        func growth(of channel: inout CreditChannel) -> (all: Int, sent: Int, arrived: Int) {
            let (before, waiting) = (channel.count, channel.waiting)
            change(&channel)
            return (
                channel.count - before, channel.waiting.sent - waiting.sent,
                channel.waiting.arrived - waiting.arrived
            )
        }
        let pair = Pair(sender: sender, receiver: receiver)
        let grown = growth(of: &channels[pair, default: CreditChannel()])
        count += grown.all
        if grown.sent != 0 { backlogs[sender, default: 0] += grown.sent }
        if grown.arrived != 0 { backlogs[receiver, default: 0] += grown.arrived }
    }

    // MARK: The verdict

    /// Judges the credits that are unmatched at the end of the cut.
    public func verdict(
        stuckAfterMs: Int64 = Self.stuckAfterMs, evidence: (ShardID) -> ShardEvidence
    ) -> TransitVerdict {
        var verdict = TransitVerdict()
        var wallets = corrected.mapValues { UnmatchedCredits(correctedFen: $0) }
        for (pair, channel) in channels {
            let both = [pair.sender, pair.receiver]
            let ends = both.map {
                CreditChannel.End(evidence: evidence($0), resumedMs: resumedMs[$0])
            }
            let absent = both.filter { channel.hasExchanged && evidence($0).extent == .absent }
            channel.judge(sender: ends[0], receiver: ends[1], stuckAfterMs: stuckAfterMs) {
                outcome, wallet, fen in
                guard absent.isEmpty else {
                    verdict.unarrivedFen[wallet, default: 0] &+= fen
                    return verdict.absentShards.formUnion(absent)
                }
                wallets[wallet, default: UnmatchedCredits()].add(
                    .init(sender: pair.sender, outcome: outcome, fen: fen))
            }
        }
        for (wallet, credits) in wallets {
            let receiver = wallet.shard(of: shards)
            verdict.unarrivedFen[wallet, default: 0] &+= credits.totalFen
            let items = credits.remaining(receiver: receiver) { unrepaired.contains($0) }
            for item in items where item.fen != 0 { verdict.add(item, of: wallet, on: receiver) }
        }
        verdict.discrepancies.sort {
            ($0.sender, $0.receiver, $0.wallet.description, $0.kind.rawValue)
                < ($1.sender, $1.receiver, $1.wallet.description, $1.kind.rawValue)
        }
        return verdict
    }
}

/// The audit as part of a `TransitSummary`.
extension TransitAudit {
    var awaitsRepair: Bool { hasMoney && !unrepaired.isEmpty }

    /// `CreditChannel.firstUnsettled` of all channels.
    var firstUnsettled: [(shard: ShardID, sequence: UInt64)] {
        var found: [(shard: ShardID, sequence: UInt64)] = []
        for (pair, channel) in channels {
            let first = channel.firstUnsettled(after: repairedMs)
            if let sequence = first.sent { found.append((pair.sender, sequence)) }
            if let sequence = first.arrived { found.append((pair.receiver, sequence)) }
        }
        return found
    }

    /// For a store that will never have these shards. The verdict uses only the sums of their credits,
    /// and no repair can run on such a store.
    public mutating func stopAwaiting(_ absent: Set<ShardID>) {
        guard !absent.isEmpty else { return }
        unrepaired = []
        for pair in Array(channels.keys)
        where absent.contains(pair.sender) || absent.contains(pair.receiver) {
            update(pair.sender, pair.receiver) { if $0.hasExchanged { $0.stopMatching() } }
        }
    }

    func write(to fields: inout FieldWriter) {
        precondition(part == .all)
        fields.put(Int64(shards))
        fields.put(flag: hasMoney)
        fields.put(repairedMs)
        fields.put(items: channels) { fields, item in
            fields.put(Int64(item.key.sender))
            fields.put(Int64(item.key.receiver))
            fields.put(flag: gathering[item.key.sender]?.contains(item.key.receiver) ?? false)
            item.value.write(to: &fields)
        }
        fields.put(items: resumedMs) {
            $0.put(Int64($1.key))
            $0.put($1.value)
        }
        fields.put(items: unrepaired) { $0.put(Int64($1)) }
        fields.put(amounts: corrected)
    }

    init(reading reader: inout FieldReader, part: Part) {
        self.init(shards: Int(reader.integer(in: 1...Int64(Limits.shards))), part: part)
        hasMoney = reader.flag()
        repairedMs = reader.integer()
        let stored = reader.items {
            ($0.shardID(), $0.shardID(), $0.flag(), CreditChannel(reading: &$0, part: part))
        }
        for (sender, receiver, isGathering, channel) in stored {
            if isGathering { gathering[sender, default: []].insert(receiver) }
            update(sender, receiver) { $0 = channel }
        }
        for (shard, timeMs) in reader.items({ ($0.shardID(), $0.integer()) }) {
            resumedMs[shard] = timeMs
        }
        unrepaired = Set(reader.items { $0.shardID() })
        corrected = reader.amounts(of: part)
        count += corrected.count
    }
}

extension TransitVerdict {
    fileprivate mutating func add(
        _ item: UnmatchedCredits.Item, of wallet: WalletName, on receiver: ShardID
    ) {
        switch item.outcome {
        case .inTransit:
            awaitedFen &+= item.fen
            awaitedShards.insert(receiver)
        case .early:
            earlyFen &-= item.fen
            awaitedShards.insert(item.sender)
        case .stuck, .wrong:
            let kind: WalletDiscrepancy.Kind =
                item.outcome == .stuck ? .stuck : item.fen > 0 ? .missing : .doubled
            discrepancies.append(
                WalletDiscrepancy(
                    kind: kind, wallet: wallet, sender: item.sender, receiver: receiver,
                    fen: item.fen))
        }
    }
}
