import EdgeMemory
import EdgeTypes

/// Carries records from one shard's log into another's, exactly once and in order.
///
/// Records are numbered per pair of shards. The sender keeps each until the receiver acknowledges
/// it, and sends it again until then. The receiver appends only the next number to its log, with its
/// `origin`, so the log itself says what has arrived. Batches and acknowledgements leave only after
/// the entries before them are committed.
///
/// After an operator has accepted the loss of a log's end, two shards may disagree about the numbers.
/// Both then continue from the higher ones, so that later records arrive.
struct ShardOutbox: Sendable {
    /// The domain of the outbox's own records.
    static let domain = DomainID(rawValue: 0)
    /// The number of unacknowledged records at which `ShardStep.maySend` turns false.
    static let limit = 65_536
    private static let batchBytes = 16 * DomainRecord.byteLimit

    /// The types of its own records. Each names a peer and a number.
    private enum Progress: UInt8 {
        case acknowledged = 0
        /// This shard has lost records of the peer up to the number, and the peer has them no more.
        case skipped
        /// This shard has lost records that the peer has. Its queue continues after the number.
        case renumbered
    }

    private struct Peer {
        let shard: ShardID
        /// The number of the last record from the peer that is in this shard's log.
        var received: UInt64 = 0
        /// The number of the last record that the peer has acknowledged. `queue` holds the rest.
        var acknowledged: UInt64 = 0
        var queue: [DomainRecord] = []
        // Not durable.
        /// How many records of `queue` are on their way.
        var sent = 0
        var owesAcknowledgement = false
        /// True if the peer is in `pending`.
        var isPending = false
    }

    /// Sorted by shard.
    private var peers: [Peer] = []
    /// The peers that may have unsent records or be owed an acknowledgement.
    private var pending: [ShardID] = []
    /// The number of unacknowledged records.
    private(set) var count = 0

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
        pending.append(peers[index].shard)
    }

    /// True if this is the next record of its sender.
    func expects(_ origin: DomainRecord.Origin) -> Bool {
        origin.number == numbers(origin.shard).received + 1
    }

    mutating func didReceive(_ origin: DomainRecord.Origin) {
        peers[add(origin.shard)].received = origin.number
    }

    /// Notes that a peer has sent records, new or not. It is told again how many have arrived.
    mutating func oweAcknowledgement(to shard: ShardID) {
        let index = add(shard)
        peers[index].owesAcknowledgement = true
        markPending(index)
    }

    /// The number of the last record for each peer that has unacknowledged ones. O(peers).
    var marks: [DomainRecord.Origin] {
        peers.filter { !$0.queue.isEmpty }.map {
            DomainRecord.Origin(shard: $0.shard, number: $0.acknowledged + UInt64($0.queue.count))
        }
    }

    func hasDelivered(_ marks: [DomainRecord.Origin]) -> Bool {
        marks.allSatisfy { numbers($0.shard).acknowledged >= $0.number }
    }

    /// The records that take note of what is new in a batch's numbers.
    func progress(in batch: OutboxBatch) -> [DomainRecord] {
        let known = numbers(batch.from)
        var records: [DomainRecord] = []
        func note(_ type: Progress, _ number: UInt64) {
            var fields = FieldWriter(capacity: 16)
            fields.put(Int64(batch.from))
            fields.put(Int64(clamping: number))
            records.append(
                DomainRecord(domain: Self.domain, type: type.rawValue, bytes: fields.bytes))
        }
        if batch.acknowledged > known.acknowledged {
            let isKnown = batch.acknowledged - known.acknowledged <= known.queued
            note(isKnown ? .acknowledged : .renumbered, batch.acknowledged)
        }
        if batch.forgotten > known.received { note(.skipped, batch.forgotten) }
        return records
    }

    /// Applies what `progress(in:)` made. O(the peer's queue).
    mutating func apply(_ record: DomainRecord) -> Bool {
        var reader = FieldReader(record.bytes)
        let (shard, number) = (Self.shard(&reader), UInt64(reader.integer()))
        guard let type = Progress(rawValue: record.type), reader.isComplete,
            type != .acknowledged || isNew(number, from: shard)
        else { return false }
        let index = add(shard)
        switch type {
        case .acknowledged:
            let done = Int(number - peers[index].acknowledged)
            peers[index].queue.removeFirst(done)
            peers[index].acknowledged = number
            peers[index].sent = max(0, peers[index].sent - done)
            count -= done
        case .skipped: peers[index].received = number
        case .renumbered:
            (peers[index].acknowledged, peers[index].sent) = (number, 0)
            markPending(index)
            for place in peers[index].queue.indices {
                peers[index].queue[place].origin?.number = number + UInt64(place) + 1
            }
        }
        return true
    }

    /// Makes the next `takeBatches` begin with each peer's first unacknowledged record.
    mutating func sendAgain() {
        for index in peers.indices where !peers[index].queue.isEmpty {
            peers[index].sent = 0
            markPending(index)
        }
    }

    /// One batch for each peer that has unsent records or is owed an acknowledgement. O(those peers).
    mutating func takeBatches(from shard: ShardID) -> [OutboxBatch] {
        guard !pending.isEmpty else { return [] }
        var batches: [OutboxBatch] = []
        let due = pending.sorted()
        pending.removeAll(keepingCapacity: true)
        for index in due.map(place) {
            var room = Self.batchBytes
            let records = Array(
                peers[index].queue[peers[index].sent...].prefix(OutboxBatch.recordLimit).prefix {
                    room -= $0.bytes.count
                    return room >= 0
                })
            peers[index].sent += records.count
            peers[index].isPending = false
            if peers[index].sent < peers[index].queue.count { markPending(index) }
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

    private func place(_ shard: ShardID) -> Int {
        var (low, high) = (0, peers.count)
        while low < high {
            let middle = (low + high) / 2
            if peers[middle].shard < shard { low = middle + 1 } else { high = middle }
        }
        return low
    }

    private func find(_ shard: ShardID) -> Int? {
        let index = place(shard)
        return index < peers.count && peers[index].shard == shard ? index : nil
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
        let index = place(shard)
        peers.insert(Peer(shard: shard), at: index)
        return index
    }

    // MARK: Snapshots

    /// The durable state; empty if the shard has never sent or received. O(`count`).
    var encoded: [UInt8] {
        var fields = FieldWriter(capacity: 0)
        for peer in peers {
            fields.put(Int64(peer.shard))
            fields.put(Int64(peer.received))
            fields.put(Int64(peer.acknowledged))
            fields.put(Int64(peer.queue.count))
            for record in peer.queue {
                fields.put(blob: [record.domain.rawValue, record.type] + record.bytes)
            }
        }
        return fields.bytes
    }

    init?(reading reader: inout FieldReader, of own: ShardID, shards: Int) {
        while reader.hasMore {
            let shard = Self.shard(&reader)
            guard Int(shard) < shards, find(shard) == nil else { return nil }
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

    private static func shard(_ reader: inout FieldReader) -> ShardID {
        ShardID(reader.integer(in: 0...Int64(Limits.shards - 1)))
    }
}
