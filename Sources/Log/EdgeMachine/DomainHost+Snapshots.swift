public import EdgeMemory
public import EdgeTypes

/// The domains' part of a shard's snapshot while it is copied.
///
/// The format is a count (1 byte), then for each section its domain (1), its length (8) and its bytes.
public struct DomainSnapshot: Sendable {
    /// The sections that are not completely copied, last first.
    private var left: [any SnapshotSection] = []
    public private(set) var totalBytes = 0

    /// True if the shard has no section, so that an older format can hold it.
    public var isEmpty: Bool { totalBytes == 0 }

    fileprivate init(_ sections: [(domain: DomainID, content: any SnapshotSection)]) {
        guard !sections.isEmpty else { return }
        left = [ByteSection(bytes: [UInt8(sections.count)])]
        for (domain, content) in sections {
            var length = FieldWriter(capacity: 8)
            length.put(Int64(content.totalBytes))
            left += [ByteSection(bytes: [domain.rawValue] + length.bytes), content]
        }
        left.reverse()
        totalBytes = left.reduce(0) { $0 + $1.totalBytes }
    }

    /// Appends about `bytes` more.
    ///
    /// - Returns: how many of the bytes are left for what follows; 0 until all is copied.
    public mutating func copy(bytes: Int, into sink: inout ByteSink) -> Int {
        let start = sink.count
        while !left.isEmpty, sink.count - start < bytes {
            guard left[left.count - 1].copy(bytes: bytes - (sink.count - start), into: &sink) else {
                return 0
            }
            left.removeLast()
        }
        return max(0, bytes - (sink.count - start))
    }
}

/// The domains' part of a snapshot: read and checked, but not part of a core yet.
public struct DomainImage {
    fileprivate var machines: [(domain: DomainID, machine: AnyMachine)] = []
    fileprivate var outbox = ShardOutbox()
    fileprivate var setBack: TimeSetBack?

    /// The image of a snapshot without sections.
    public init() {}

    /// Reads the sections. An unknown domain is an error: its state is never skipped.
    public init(
        reading reader: inout SnapshotReader, of shard: ShardID, shards: Int, domains: [Domain]
    ) throws {
        for _ in 0..<(try reader.integer(UInt8.self)) {
            let id = DomainID(rawValue: try reader.integer())
            let length = Int(clamping: try reader.integer(UInt64.self))
            var fields = FieldReader(Array(try reader.slice(length)))
            var isSound = !machines.contains { $0.domain == id }
            if id == ShardOutbox.domain {
                let loaded = ShardOutbox(reading: &fields, of: shard, shards: shards)
                (outbox, isSound) = (loaded ?? outbox, loaded != nil)
            } else if id == TimeSetBack.domain {
                let times = 0...EntryHeader.latestMs
                setBack = TimeSetBack(
                    fromMs: fields.integer(in: times), toMs: fields.integer(in: times),
                    peakMs: fields.integer(in: times))
            } else if let machine = domains.first(where: { $0.id == id })?.makeMachine() {
                isSound = isSound && machine.load(&fields)
                machines.append((id, machine))
            } else {
                throw SnapshotError(
                    shard: shard, reason: "domain \(id.rawValue) is unknown to this release",
                    isOfOtherRelease: true)
            }
            guard isSound, fields.isComplete else {
                throw SnapshotError(shard: shard, reason: "domain \(id.rawValue) is malformed")
            }
        }
    }
}

extension DomainHost {
    /// Begins a snapshot of a shard's machines and its outbox. O(domains + unacknowledged records).
    public func beginSnapshot(_ local: Int, _ log: borrowing ShardLog) -> DomainSnapshot {
        var sections: [(domain: DomainID, content: any SnapshotSection)] = []
        let outbox = outboxes[local].encoded
        if !outbox.isEmpty { sections.append((ShardOutbox.domain, ByteSection(bytes: outbox))) }
        if let setBack = log.setBacks[local] {
            var fields = FieldWriter()
            for timeMs in [setBack.fromMs, setBack.toMs, setBack.peakMs] { fields.put(timeMs) }
            sections.append((TimeSetBack.domain, ByteSection(bytes: fields.bytes)))
        }
        for place in domains.indices {
            guard let section = machines[index(local, place)]?.beginSnapshot() else { continue }
            sections.append((domains[place].id, section))
        }
        return DomainSnapshot(sections)
    }

    /// Moves an image into a shard of which this core holds nothing. O(domains).
    public mutating func adopt(_ image: inout DomainImage, _ local: Int, _ log: inout ShardLog) {
        discard(local)
        outboxes[local] = image.outbox
        log.setBacks[local] = image.setBack
        for (id, machine) in image.machines {
            guard let place = place(of: id) else { preconditionFailure("another core's domain") }
            machines[index(local, place)] = machine
            recount(machine, local, place)
            if place == moneyPlace { log.hasWallets = true }
        }
        if !image.machines.isEmpty || image.outbox.count > 0 { isInUse = true }
        image = DomainImage()
    }
}
