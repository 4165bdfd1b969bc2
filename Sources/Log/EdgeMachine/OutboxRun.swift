import EdgeTypes

/// The first records that one shard has for another after a loss, up to its next loss at most.
///
/// A further loss can take a renumbering away after the records have arrived, and they then come
/// again with other numbers. So each loss has a name, and a heading with that name precedes its
/// records. The receiver counts what follows a heading, and leaves that out if it comes again.
struct OutboxRun: Hashable, Sendable {
    /// The type of a heading. Headings are only in queues and batches, and never in a log.
    private static let headingType: UInt8 = 255

    /// The name of the loss. Names have no order, so a wrong clock does not matter.
    let name: UInt64
    /// In a heading, the records that may have arrived before. For the receiver, those that have.
    var count: UInt64

    var heading: DomainRecord {
        var fields = FieldWriter(capacity: 16)
        write(to: &fields)
        return DomainRecord(domain: ShardOutbox.domain, type: Self.headingType, bytes: fields.bytes)
    }

    func write(to fields: inout FieldWriter) {
        fields.put(Int64(name))
        fields.put(Int64(count))
    }
}

extension OutboxRun {
    init(reading reader: inout FieldReader) {
        self.init(name: UInt64(reader.integer()), count: UInt64(reader.integer()))
    }

    init?(heading record: DomainRecord) {
        guard record.domain == ShardOutbox.domain, record.type == Self.headingType else {
            return nil
        }
        var reader = FieldReader(record.bytes)
        self.init(reading: &reader)
        guard reader.isComplete else { return nil }
    }
}

/// The runs between a shard and one of its peers.
struct OutboxRuns: Sendable {
    /// How many of the peer's runs are remembered.
    private static let limit = 16

    /// The first of the held records, which have survived a further loss. No run is empty.
    private var doubted: [OutboxRun] = []
    /// What has come from the peer, with the current run last.
    private var arrived: [OutboxRun] = []

    var isEmpty: Bool { doubted.isEmpty && arrived.isEmpty }

    init() {}

    // MARK: Sending

    /// A further loss ends the run of this name, while `held` records wait for their numbers.
    mutating func end(_ name: UInt64, held: Int) {
        let earlier = doubted.reduce(0) { $0 + $1.count }
        if held > earlier { doubted.append(OutboxRun(name: name, count: UInt64(held) - earlier)) }
    }

    /// The held records with their headings. The current run gets one even if it is empty, because
    /// credits that were gathered before now may join it.
    mutating func release(_ held: [DomainRecord], current name: UInt64) -> [DomainRecord] {
        var (records, rest) = ([DomainRecord](), held[...])
        for run in doubted {
            records += [run.heading] + rest.prefix(Int(run.count))
            rest = rest.dropFirst(Int(run.count))
        }
        doubted = []
        return records + [OutboxRun(name: name, count: 0).heading] + rest
    }

    // MARK: Receiving

    /// The part of a heading's run that has arrived before.
    func repeated(of run: OutboxRun) -> OutboxRun {
        let known = arrived.last { $0.name == run.name }
        return OutboxRun(name: run.name, count: min(run.count, known?.count ?? 0))
    }

    mutating func begin(_ run: OutboxRun) {
        arrived.removeAll { $0.name == run.name || $0.count == 0 }
        arrived = arrived.suffix(Self.limit - 1) + [run]
    }

    mutating func didReceive() {
        if !arrived.isEmpty { arrived[arrived.count - 1].count += 1 }
    }

    // MARK: Snapshots

    func write(to fields: inout FieldWriter) {
        for runs in [doubted, arrived] {
            fields.put(Int64(runs.count))
            for run in runs { run.write(to: &fields) }
        }
    }

    init(reading reader: inout FieldReader, queued: Int) {
        doubted = (0..<reader.integer(in: 0...Int64(queued))).map { _ in
            OutboxRun(reading: &reader)
        }
        arrived = (0..<reader.integer(in: 0...Int64(Self.limit))).map { _ in
            OutboxRun(reading: &reader)
        }
    }
}
