import EdgeMachine
import EdgeTypes

/// Matches the credits that one shard has sent with those that another has received.
///
/// An outbox delivers in order, so in sound books one of the two lists begins with the other, and
/// the rest is in transit. The two logs may be entered in any interleaving.
///
/// The sender's log does not say which numbers its records got, because other domains share the
/// outbox. A batch that was sent therefore has the lowest number that it can have had. Numbers only
/// decide after a loss, when the two lists differ.
struct CreditChannel {
    struct Batch {
        var number: UInt64 = 0
        var timeMs: UnixMs
        /// Of its first entry, in the log that it comes from.
        var sequence: UInt64 = 0
        /// No amount is 0.
        var fen: [WalletName: Fen] = [:]
        /// Of a batch that was sent: the receiver has skipped its number, or used it for another.
        var isDisplaced = false
        /// Of a batch that has arrived: its record is full, so the next may continue it.
        var isPart = false
    }

    /// One shard of the pair, at the end of the cut.
    struct End {
        var evidence: ShardEvidence
        /// When the shard last went on after a loss.
        var resumedMs: UnixMs?
    }

    /// From the worst to the most harmless.
    enum Outcome: Comparable {
        /// Missing if the amount is positive, and doubled if it is negative.
        case wrong
        case stuck
        case inTransit
        /// The credit is in the cut before its debit.
        case early
    }

    /// The credits in the sender's `Transit`.
    private var gathered: Batch?
    private var sent: ArraySlice<Batch> = []
    /// A batch without credits stands for the numbers that the receiver has skipped.
    private var arrived: ArraySlice<Batch> = []
    /// By wallet: what was sent and will never arrive, less what arrived and was never sent.
    private var wrong: [WalletName: Fen] = [:]
    private var lastNumber: UInt64 = 0
    private var skipped: UInt64 = 0
    private var acknowledged: UInt64 = 0
    private var acknowledgedMs: UnixMs = 0
    private var received: UInt64 = 0
    /// The amounts that wait for the other shard's log.
    private(set) var waiting = (sent: 0, arrived: 0)

    /// The amounts in memory.
    var count: Int { waiting.sent + waiting.arrived + wrong.count + (gathered?.fen.count ?? 0) }

    /// True if either log shows that the other shard has entries.
    var hasExchanged: Bool { acknowledged > 0 || received > 0 }

    // MARK: The sender's log

    /// - Parameter wallet: nil for a wallet that is left to another pass.
    mutating func gather(_ fen: Fen, for wallet: WalletName?, timeMs: UnixMs, sequence: UInt64) {
        if gathered == nil { gathered = Batch(timeMs: timeMs, sequence: sequence) }
        if let wallet { gathered?.fen.add(fen, to: wallet) }
    }

    mutating func flush() {
        guard let batch = gathered.take() else { return }
        send(batch)
    }

    mutating func send(_ batch: Batch) {
        lastNumber += 1
        guard !batch.fen.isEmpty else { return }
        var batch = batch
        (batch.number, batch.isDisplaced) = (lastNumber, lastNumber <= skipped)
        waiting.sent += batch.fen.count
        sent.append(batch)
        match()
    }

    mutating func acknowledge(_ number: UInt64, timeMs: UnixMs) {
        (acknowledged, acknowledgedMs) = (number, timeMs)
        lastNumber = max(lastNumber, number)
        match()
    }

    /// The sender's queue continues after `number`.
    mutating func renumber(after number: UInt64, timeMs: UnixMs) {
        let shift = number - min(number, acknowledged)
        for index in sent.indices where sent[index].number > acknowledged {
            sent[index].number += shift
            sent[index].isDisplaced = false
        }
        lastNumber += shift
        acknowledge(number, timeMs: timeMs)
    }

    // MARK: The receiver's log

    /// Takes any record from the sender, with or without credits.
    mutating func receive(_ batch: Batch) {
        received = batch.number
        guard !batch.fen.isEmpty else { return }
        waiting.arrived += batch.fen.count
        arrived.append(batch)
        match()
    }

    mutating func skip(through number: UInt64, timeMs: UnixMs) {
        received = number
        arrived.append(Batch(number: number, timeMs: timeMs))
        match()
    }

    // MARK: Matching

    private mutating func match() {
        while let next = arrived.first {
            if next.fen.isEmpty {
                skipped = next.number
                displace(through: next.number)
            } else if let first = sent.first, !first.isDisplaced, first.holds(next) {
                take(next, from: sent.startIndex)
            } else if acknowledged < next.number {
                // The sender's log may still bring the batch.
                return
            } else if let index = source(of: next) {
                take(next, from: index)
            } else {
                for (wallet, fen) in next.fen { wrong.add(0 &- fen, to: wallet) }
                displace(through: next.number)
            }
            waiting.arrived -= next.fen.count
            arrived.removeFirst()
        }
    }

    /// A displaced batch comes last, because a later one with the same credits is more likely.
    private func source(of arrival: Batch) -> Int? {
        let possible = sent.prefix { $0.number <= arrival.number }
        return possible.firstIndex { !$0.isDisplaced && $0.holds(arrival) }
            ?? possible.lastIndex { $0.holds(arrival) }
    }

    /// The batches that were sent before the one at `index` have been overtaken, so they are lost.
    private mutating func take(_ arrival: Batch, from index: Int) {
        for lost in sent[..<index] {
            for (wallet, fen) in lost.fen { wrong.add(fen, to: wallet) }
            waiting.sent -= lost.fen.count
        }
        sent.removeFirst(index - sent.startIndex)
        let first = sent.startIndex
        waiting.sent -= sent[first].fen.count
        for (wallet, fen) in arrival.fen { sent[first].fen.add(0 &- fen, to: wallet) }
        waiting.sent += sent[first].fen.count
        if sent[first].fen.isEmpty { sent.removeFirst() }
    }

    private mutating func displace(through number: UInt64) {
        for index in sent.indices {
            guard sent[index].number <= number else { return }
            sent[index].isDisplaced = true
        }
    }

    // MARK: The end of the cut

    /// Calls `body` with every amount that a wallet lacks; it is negative if the wallet is ahead.
    ///
    /// An age counts only as far as both shards are known to have run, so a shard that is stopped,
    /// or of which the store lags, makes no credit old.
    func judge(
        sender: End, receiver: End, stuckAfterMs: Int64, _ body: (Outcome, WalletName, Fen) -> Void
    ) {
        let untilMs = min(sender.evidence.untilMs, receiver.evidence.untilMs)
        func isOld(_ timeMs: UnixMs) -> Bool { untilMs &- timeMs > stuckAfterMs }
        /// True if the store has all entries that a shard had at that time, and has not lost since.
        func covers(_ end: End, _ timeMs: UnixMs) -> Bool {
            end.evidence.extent == .complete || isOld(timeMs)
                || end.resumedMs.map { timeMs < $0 && $0 <= untilMs } ?? false
        }
        for (wallet, fen) in wrong { body(.wrong, wallet, fen) }
        let hasLostEnd = acknowledged > received && covers(receiver, acknowledgedMs)
        for batch in sent {
            let isLost = batch.number <= acknowledged && (batch.isDisplaced || hasLostEnd)
            let outcome: Outcome = isLost ? .wrong : isOld(batch.timeMs) ? .stuck : .inTransit
            for (wallet, fen) in batch.fen { body(outcome, wallet, fen) }
        }
        if let gathered {
            let outcome: Outcome = isOld(gathered.timeMs) ? .stuck : .inTransit
            for (wallet, fen) in gathered.fen { body(outcome, wallet, fen) }
        }
        for batch in arrived {
            let outcome: Outcome = covers(sender, batch.timeMs) ? .wrong : .early
            for (wallet, fen) in batch.fen { body(outcome, wallet, 0 &- fen) }
        }
    }
}

/// The channel as part of a `TransitSummary`.
extension CreditChannel {
    /// In each of the two logs, the first entry with credits that a loss could still double.
    ///
    /// - Parameter repairedMs: a repair has settled the batches up to this time. Those of a lost
    ///   period stay unmatched until the channel is used again.
    func firstUnsettled(after repairedMs: UnixMs) -> (sent: UInt64?, arrived: UInt64?) {
        let open = sent.filter { $0.number > acknowledged && $0.timeMs > repairedMs }
        return (
            (open + (gathered.map { [$0] } ?? [])).map(\.sequence).min(),
            arrived.first { !$0.fen.isEmpty && $0.timeMs > repairedMs }?.sequence
        )
    }

    /// Keeps only each wallet's sum of the credits that wait for the other shard's log.
    mutating func stopMatching() {
        for (wallet, fen) in sent.flatMap(\.fen) { wrong.add(fen, to: wallet) }
        for (wallet, fen) in arrived.flatMap(\.fen) { wrong.add(0 &- fen, to: wallet) }
        (sent, arrived, waiting) = ([], [], (0, 0))
    }

    func write(to fields: inout FieldWriter) {
        for batches in [gathered.map { [$0] } ?? [], Array(sent), Array(arrived)] {
            fields.put(items: batches) { $1.write(to: &$0) }
        }
        fields.put(amounts: wrong)
        for number in [lastNumber, skipped, acknowledged, received] { fields.put(bits: number) }
        fields.put(acknowledgedMs)
    }

    init(reading reader: inout FieldReader, part: TransitAudit.Part) {
        func batches() -> [(batch: Batch, isForeign: Bool)] {
            reader.items {
                var batch = Batch(reading: &$0)
                let hadCredits = !batch.fen.isEmpty
                batch.fen = batch.fen.filter { part.contains($0.key) }
                return (batch, hadCredits && batch.fen.isEmpty)
            }
        }
        gathered = batches().first?.batch
        sent = batches().filter { !$0.isForeign }.map(\.batch)[...]
        arrived = batches().filter { !$0.isForeign }.map(\.batch)[...]
        wrong = reader.amounts(of: part)
        (lastNumber, skipped) = (reader.bits(), reader.bits())
        (acknowledged, received) = (reader.bits(), reader.bits())
        acknowledgedMs = reader.integer()
        waiting = (sent.reduce(0) { $0 + $1.fen.count }, arrived.reduce(0) { $0 + $1.fen.count })
        match()
    }
}

extension CreditChannel.Batch {
    fileprivate func write(to fields: inout FieldWriter) {
        fields.put(bits: number)
        fields.put(timeMs)
        fields.put(bits: sequence)
        fields.put(amounts: fen)
        fields.put(flag: isDisplaced)
        fields.put(flag: isPart)
    }

    fileprivate init(reading reader: inout FieldReader) {
        self.init(
            number: reader.bits(), timeMs: reader.integer(), sequence: reader.bits(),
            fen: reader.amounts(of: .all), isDisplaced: reader.flag(), isPart: reader.flag())
    }

    /// True if `arrival` can be this batch, or its next part.
    fileprivate func holds(_ arrival: Self) -> Bool {
        guard number <= arrival.number else { return false }
        guard arrival.isPart else { return fen == arrival.fen }
        // Only an external wallet gets credits of both signs, which can cancel each other in a batch.
        return arrival.fen.keys.allSatisfy { fen[$0] != nil || $0.kind == .external }
    }
}

extension [WalletName: Fen] {
    /// An amount of 0 has no entry. Sums wrap, so that a damaged record cannot stop an audit.
    mutating func add(_ fen: Fen, to wallet: WalletName) {
        let sum = (self[wallet] ?? 0) &+ fen
        self[wallet] = sum == 0 ? nil : sum
    }
}
