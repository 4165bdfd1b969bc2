import EdgeMemory
import EdgeTypes

/// Carries records from one shard's log into another's, exactly once and in order.
///
/// Records are numbered per pair of shards. The sender keeps each until the receiver acknowledges
/// it, and sends it again until then. The receiver appends only the next number to its log, with its
/// `origin`, so the log itself says what has arrived. Batches and acknowledgements leave only after
/// the entries before them are committed.
///
/// An acknowledgement is first *heard*, in the primary's memory. That releases replies and ends the
/// resending. It is logged later, with those of all other peers in one entry, and only that removes
/// the records. A new primary has heard nothing, so it sends them again, and the receiver drops them.
///
/// A sender that has lost the end of its log has forgotten numbers that receivers have seen. Its
/// surviving records keep their numbers, so each arrives once. New records are held back until the
/// receiver has those, and has said how far it is; they then continue far above that number. A receiver
/// that has lost records skips what the sender no longer has. `OutboxRun` covers a second loss.
struct ShardOutbox: Sendable {
    /// The domain of the outbox's own records.
    static let domain = DomainID(rawValue: 0)
    /// The number of unacknowledged records at which `ShardStep.maySend` turns false.
    static let limit = 65_536
    /// The number of heard records at which their acknowledgements are logged without delay.
    static let heardLimit = 1_024
    private static let batchBytes = 16 * DomainRecord.byteLimit
    /// The numbers left out after a loss: more than can still be on their way from before it.
    private static let gap: UInt64 = 1 << 32
    /// A time in 2096. It keeps the numbers below 2^62, whatever a clock says.
    private static let latestMs: UnixMs = 4_000_000_000_000
    /// Makes a peer acknowledge what it has. It has no origin, so the peer drops it.
    private static let probe = DomainRecord(domain: domain, type: 0, bytes: [])
    /// In a snapshot, it stands in place of a shard before the numbers of `survivedThrough`.
    private static let lossMarker: Int64 = -1
    /// The same before `lossName` and the peers' runs.
    private static let runsMarker: Int64 = -2

    /// A peer's shard and its index in `peers`, in four bytes.
    private struct Place: Comparable, Sendable {
        let shard: ShardID
        private let small: UInt16
        var index: Int { Int(small) }

        init(_ shard: ShardID, index: Int) { (self.shard, small) = (shard, UInt16(index)) }

        static func < (left: Place, right: Place) -> Bool { left.shard < right.shard }
    }

    /// New peers are appended, since there may be thousands and each is large.
    private var peers: [OutboxPeer] = []
    /// All peers, sorted by shard.
    private var order: [Place] = []
    /// The peers that may have unsent records or be owed an acknowledgement.
    private var pending: [Place] = []
    /// The peers that have heard records.
    private var unlogged: [Place] = []
    /// The number of records whose acknowledgement is neither heard nor logged.
    private(set) var count = 0
    /// The number of records that are kept until their acknowledgement is logged.
    private(set) var heardCount = 0
    /// True after a loss. Any shard that is no peer yet may then have records of this one.
    private var hasLost = false
    /// True if the log says so too.
    private var hasRecordedLoss = false
    /// The name of the last recorded loss; 0 if none has been recorded since protocol 22.
    private(set) var lossName: UInt64 = 0

    init() {}

    mutating func enqueue(_ record: DomainRecord, from: ShardID, to: ShardID) {
        let index = add(to)
        var record = record
        let number = peers[index].acknowledged + UInt64(peers[index].queue.count) + 1
        record.origin = DomainRecord.Origin(shard: from, number: number)
        peers[index].queue.append(record)
        count += 1
        markPending(index)
    }

    private mutating func markPending(_ index: Int) {
        guard !peers[index].isPending else { return }
        peers[index].isPending = true
        pending.append(Place(peers[index].shard, index: index))
    }

    /// True if this is the next record of its sender.
    func expects(_ origin: DomainRecord.Origin) -> Bool {
        origin.number == numbers(origin.shard).received + 1
    }

    func hasReceived(_ origin: DomainRecord.Origin) -> Bool {
        origin.number <= numbers(origin.shard).received
    }

    mutating func didReceive(_ origin: DomainRecord.Origin) {
        let index = add(origin.shard)
        peers[index].received = origin.number
        peers[index].runs.didReceive()
    }

    /// If the expected record is a heading, the record that takes note of it and of its repeats.
    func progress(atHeading record: DomainRecord) -> DomainRecord? {
        guard let run = OutboxRun(heading: record), let origin = record.origin else { return nil }
        let repeated = (find(origin.shard).map { peers[$0].runs } ?? OutboxRuns()).repeated(of: run)
        var progress = OutboxProgress(
            .runBegan, peer: origin.shard, number: origin.number + repeated.count)
        progress.run = repeated
        return progress.record
    }

    /// Notes that a peer has sent records, new or not. It is told again how many have arrived.
    mutating func oweAcknowledgement(to shard: ShardID) {
        let index = add(shard)
        peers[index].owesAcknowledgement = true
        markPending(index)
    }

    /// The number of unacknowledged records for the shards of a group. O(peers).
    func count(to group: ShardGroup) -> Int {
        peers.reduce(0) { $0 + (ShardGroup(of: $1.shard) == group ? $1.waiting : 0) }
    }

    /// The number of the last record for each peer that has unacknowledged ones. O(peers).
    var marks: [DomainRecord.Origin] {
        peers.indices.compactMap { index in
            guard peers[index].waiting > 0 else { return nil }
            return DomainRecord.Origin(shard: peers[index].shard, number: peers[index].last)
        }
    }

    /// The same for the records of one domain. O(`count`).
    func marks(of domain: DomainID) -> [DomainRecord.Origin] {
        peers.indices.compactMap { index in
            guard peers[index].waiting > 0 else { return nil }
            let waiting = peers[index].queue[peers[index].heard...]
            return waiting.last { $0.domain == domain }?.origin.map {
                DomainRecord.Origin(shard: peers[index].shard, number: $0.number)
            }
        }
    }

    func hasDelivered(_ marks: [DomainRecord.Origin]) -> Bool {
        marks.allSatisfy { mark in
            let delivered = find(mark.shard).map { peers[$0].delivered } ?? 0
            return delivered >= mark.number
        }
    }

    // MARK: Acknowledgements

    /// True if the batch's sender has received records that this shard's log has lost.
    func provesLoss(_ batch: OutboxBatch) -> Bool {
        let known = numbers(batch.from)
        let last = survivedThrough(batch.from) ?? known.acknowledged + known.queued
        return batch.acknowledged > max(last, known.acknowledged)
    }

    /// Takes a batch's acknowledgement into memory. Around a loss, `progress` logs it instead.
    mutating func hear(_ batch: OutboxBatch) {
        guard let index = find(batch.from), peers[index].survivedThrough == nil,
            batch.acknowledged > peers[index].delivered, batch.acknowledged <= peers[index].last
        else { return }
        if peers[index].heard == 0 { unlogged.append(Place(batch.from, index: index)) }
        setHeard(index, to: Int(batch.acknowledged - peers[index].acknowledged))
    }

    private mutating func setHeard(_ index: Int, to heard: Int) {
        let added = heard - peers[index].heard
        (count, heardCount) = (count - added, heardCount + added)
        (peers[index].heard, peers[index].sent) = (heard, max(peers[index].sent, heard))
        precondition(heard <= peers[index].queue.count, "a record is heard before it exists")
        precondition(count >= 0 && heardCount >= 0, "a record is counted twice")
    }

    /// The records that log all that is heard. The caller must apply them. O(those peers).
    mutating func takeHeard(peersPerRecord: Int) -> [DomainRecord] {
        var heard: [OutboxProgress] = []
        heard.reserveCapacity(unlogged.count)
        unlogged.sort()
        for place in unlogged {
            let (shard, index) = (place.shard, place.index)
            // A renumbering may have logged it since, and the peer may then be listed twice.
            guard peers[index].heard > 0, heard.last?.peer != shard else { continue }
            heard.append(OutboxProgress(.acknowledged, peer: shard, number: peers[index].delivered))
        }
        unlogged.removeAll(keepingCapacity: true)
        return stride(from: 0, to: heard.count, by: peersPerRecord).map {
            OutboxProgress.record(of: heard[$0...].prefix(peersPerRecord))
        }
    }

    /// Only a primary may know more than the log.
    mutating func forgetHeard() {
        for place in unlogged { setHeard(place.index, to: 0) }
        unlogged = []
    }

    /// The records that take note of a loss that a batch's numbers show or end. Usually none.
    func progress(in batch: OutboxBatch, nowMs: UnixMs) -> [DomainRecord] {
        let known = numbers(batch.from)
        var records: [DomainRecord] = []
        func note(_ kind: OutboxProgress.Kind, _ number: UInt64) {
            records.append(OutboxProgress(kind, peer: batch.from, number: number).record)
        }
        let through = survivedThrough(batch.from)
        if let through, max(batch.acknowledged, known.acknowledged) >= through {
            if through > known.acknowledged { note(.acknowledged, through) }
            // A batch from before the loss may have led to a lost renumbering already. The time
            // keeps the new numbers above those.
            let least = lossName == 0 ? 0 : UInt64(clamping: min(nowMs, Self.latestMs)) << 20
            note(.renumbered, max(least, max(batch.acknowledged, known.acknowledged) + Self.gap))
        } else if batch.acknowledged > known.acknowledged + known.queued {
            // Records that it never had show a loss that no witness has noticed. The peer has those
            // that have survived it, so only later ones get new numbers.
            let arrived =
                find(batch.from).map { max(peers[$0].delivered, peers[$0].inherited) } ?? 0
            if arrived > known.acknowledged { note(.acknowledged, arrived) }
            note(.renumbered, batch.acknowledged)
        } else if through != nil, batch.acknowledged > known.acknowledged {
            note(.acknowledged, batch.acknowledged)
        }
        if batch.forgotten > known.received { note(.skipped, batch.forgotten) }
        return records
    }

    /// Applies what `takeHeard`, `progress` or `lossRecords` made. O(those peers' queues).
    mutating func apply(_ record: DomainRecord, on own: ShardID) -> Bool {
        OutboxProgress.all(in: record)?.allSatisfy { apply($0, on: own) } ?? false
    }

    private mutating func apply(_ progress: OutboxProgress, on own: ShardID) -> Bool {
        let (shard, number) = (progress.peer, progress.number)
        guard progress.kind != .acknowledged || isNew(number, from: shard) else { return false }
        let index = add(shard)
        switch progress.kind {
        case .acknowledged:
            let done = Int(number - peers[index].acknowledged)
            setHeard(index, to: max(done, peers[index].heard))
            peers[index].queue.removeFirst(done)
            peers[index].acknowledged = number
            peers[index].heard -= done
            peers[index].sent -= done
            heardCount -= done
        case .skipped: peers[index].received = number
        case .runBegan:
            guard let run = progress.run else { return false }
            peers[index].received = number
            peers[index].runs.begin(run)
        case .lost:
            for index in peers.indices where lossName != 0 {
                let held = peers[index].queue.count - peers[index].sendable
                peers[index].runs.end(lossName, held: held)
            }
            holdNewRecords()
            (hasRecordedLoss, lossName) = (true, number)
        case .survived: peers[index].survivedThrough = number
        case .renumbered: renumber(index, after: number, on: own)
        }
        return true
    }

    // MARK: Losses

    private mutating func renumber(_ index: Int, after number: UInt64, on own: ShardID) {
        precondition(peers[index].heard == 0, "a record that has arrived would be sent again")
        var (records, number) = (peers[index].queue, number)
        count -= records.count
        if peers[index].survivedThrough.take() != nil, lossName != 0, number > 0 {
            records = peers[index].runs.release(records, current: lossName)
            // The first heading gets the number itself, since an audit counts the records from there.
            number -= 1
        }
        (peers[index].acknowledged, peers[index].sent, peers[index].queue) = (number, 0, [])
        for record in records { enqueue(record, from: own, to: peers[index].shard) }
    }

    /// The log may have lost its end. This is not durable until `lossRecords` are applied.
    mutating func holdNewRecords() {
        hasLost = true
        for index in peers.indices where peers[index].survivedThrough == nil {
            peers[index].survivedThrough = peers[index].last
        }
    }

    /// Undoes `holdNewRecords`, because another primary may send what was held back here.
    mutating func forgetUnrecordedLoss() {
        guard hasLost, !hasRecordedLoss else { return }
        hasLost = false
        for index in peers.indices { peers[index].survivedThrough = nil }
    }

    /// The records that make every replica hold back what this one does, and all later records.
    func lossRecords(of own: ShardID, name: UInt64) -> [DomainRecord] {
        var records = [OutboxProgress(.lost, peer: own, number: name).record]
        for peer in peers {
            guard let through = peer.survivedThrough, through < peer.last else { continue }
            records.append(OutboxProgress(.survived, peer: peer.shard, number: through).record)
        }
        return records
    }

    private func survivedThrough(_ shard: ShardID) -> UInt64? {
        guard let index = find(shard) else { return hasLost ? 0 : nil }
        return peers[index].survivedThrough
    }

    /// 1 if records are held back, else 0. Then for each peer: its shard, its last acknowledgement in
    /// the log, and the last number of its queue. O(peers).
    var summary: [Value] {
        var numbers: [Int64] = [peers.contains { $0.sendable < $0.queue.count } ? 1 : 0]
        for peer in peers where peer.last > 0 {
            numbers += [Int64(peer.shard), Int64(peer.acknowledged), Int64(peer.last)]
        }
        return numbers.map(Value.integer)
    }

    // MARK: Sending

    /// This core is the shard's primary from now on. Call it before any new record is enqueued.
    mutating func startServing() {
        for index in peers.indices { peers[index].inherited = peers[index].last }
    }

    /// Makes the next `takeBatches` begin with each peer's first unacknowledged record.
    ///
    /// - Parameter sentByMs: peers whose records were sent later, by the monotonic clock, get more time.
    mutating func sendAgain(sentByMs: Int64 = .max) {
        for index in peers.indices
        where peers[index].waiting > 0 && peers[index].waitingSinceMs <= sentByMs {
            peers[index].sent = peers[index].heard
            markPending(index)
        }
    }

    /// One batch for each peer that has unsent records or is owed an acknowledgement. O(those peers).
    mutating func takeBatches(from shard: ShardID, nowMs: Int64) -> [OutboxBatch] {
        guard !pending.isEmpty else { return [] }
        var batches: [OutboxBatch] = []
        pending.sort()
        // A peer that needs a further batch is appended again meanwhile.
        let due = pending.count
        defer { pending.removeFirst(due) }
        batches.reserveCapacity(due)
        for turn in 0..<due {
            let index = pending[turn].index
            var room = Self.batchBytes
            let sendable = peers[index].sendable
            let unsent = min(peers[index].sent, sendable)..<sendable
            var records = Array(
                peers[index].queue[unsent].prefix(OutboxBatch.recordLimit).prefix {
                    room -= $0.bytes.count
                    return room >= 0
                })
            if peers[index].sent == peers[index].heard, !records.isEmpty {
                peers[index].waitingSinceMs = nowMs
            }
            peers[index].sent += records.count
            peers[index].isPending = false
            if peers[index].sent < sendable { markPending(index) }
            if sendable == 0, !peers[index].queue.isEmpty { records = [Self.probe] }
            guard !records.isEmpty || peers[index].owesAcknowledgement else { continue }
            peers[index].owesAcknowledgement = false
            batches.append(
                OutboxBatch(
                    from: shard, to: peers[index].shard, acknowledged: peers[index].received,
                    records: records))
            batches[batches.count - 1].forgotten = peers[index].acknowledged
        }
        return batches
    }

    private func isNew(_ number: UInt64, from shard: ShardID) -> Bool {
        let known = numbers(shard)
        return number > known.acknowledged && number - known.acknowledged <= known.queued
    }

    /// Where a shard is or belongs in `order`.
    private func rank(_ shard: ShardID) -> Int {
        var (low, high) = (0, order.count)
        while low < high {
            let middle = (low + high) / 2
            if order[middle].shard < shard { low = middle + 1 } else { high = middle }
        }
        return low
    }

    private func find(_ shard: ShardID) -> Int? {
        let rank = rank(shard)
        return rank < order.count && order[rank].shard == shard ? order[rank].index : nil
    }

    /// A peer's numbers, without a copy of its queue.
    private func numbers(
        _ shard: ShardID
    ) -> (received: UInt64, acknowledged: UInt64, queued: UInt64) {
        guard let index = find(shard) else { return (0, 0, 0) }
        return (peers[index].received, peers[index].acknowledged, UInt64(peers[index].queue.count))
    }

    private mutating func add(_ shard: ShardID) -> Int {
        if let index = find(shard) { return index }
        order.insert(Place(shard, index: peers.count), at: rank(shard))
        peers.append(OutboxPeer(shard: shard, survivedThrough: hasLost ? 0 : nil))
        return peers.count - 1
    }

    // MARK: Snapshots

    private var hasRuns: Bool { lossName != 0 || peers.contains { !$0.runs.isEmpty } }

    /// The durable state; empty if the shard has never sent or received. O(peers + records).
    var encoded: [UInt8] {
        var fields = FieldWriter(capacity: 0)
        let peers = order.lazy.map { self.peers[$0.index] }
        for peer in peers {
            fields.put(Int64(peer.shard))
            fields.put(Int64(peer.received))
            fields.put(Int64(peer.acknowledged))
            fields.put(Int64(peer.queue.count))
            for record in peer.queue {
                fields.put(blob: [record.domain.rawValue, record.type] + record.bytes)
            }
        }
        if hasRuns {
            fields.put(Self.runsMarker)
            fields.put(Int64(lossName))
            for peer in peers { peer.runs.write(to: &fields) }
        }
        guard hasRecordedLoss else { return fields.bytes }
        fields.put(Self.lossMarker)
        for peer in peers { fields.put(peer.survivedThrough.map { Int64($0) } ?? -1) }
        return fields.bytes
    }

    init?(reading reader: inout FieldReader, of own: ShardID, shards: Int) {
        while reader.hasMore {
            let number = reader.integer(in: Self.runsMarker...Int64(shards - 1))
            guard number != Self.runsMarker else {
                lossName = UInt64(reader.integer())
                for index in peers.indices {
                    peers[index].runs = OutboxRuns(
                        reading: &reader, queued: peers[index].queue.count)
                }
                continue
            }
            guard number != Self.lossMarker else {
                (hasLost, hasRecordedLoss) = (true, true)
                for index in peers.indices {
                    peers[index].survivedThrough = UInt64(
                        exactly: reader.integer(in: -1...(1 << 62)))
                }
                return
            }
            let shard = ShardID(number)
            guard find(shard) == nil else { return nil }
            let index = add(shard)
            peers[index].received = UInt64(reader.integer())
            peers[index].acknowledged = UInt64(reader.integer())
            for _ in 0..<reader.integer() {
                let bytes = reader.blob()
                guard (2...DomainRecord.byteLimit + 2).contains(bytes.count) else { return nil }
                let record = DomainRecord(
                    domain: DomainID(rawValue: bytes[0]), type: bytes[1], bytes: Array(bytes[2...]))
                enqueue(record, from: own, to: shard)
            }
        }
    }
}
