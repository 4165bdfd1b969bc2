import EdgeMachine
import EdgeTypes

/// A transfer without its memo. It travels with the credit, so that the payee's log can prove a
/// transfer that the payer's log has lost.
public struct Receipt: Hashable, Sendable {
    var request: RequestMark
    var from: WalletName
    var to: WalletName
    public internal(set) var fen: Fen

    /// True if it is of a rain's rest, and not of a client's transfer.
    public var isOfEscrow: Bool { from.kind == .escrow }
}

extension Receipt: RecordBody {
    init(reading reader: inout FieldReader) {
        self.init(
            request: RequestMark(reading: &reader), from: reader.wallet(), to: reader.wallet(),
            fen: reader.fen())
    }

    /// The record of a `Transfer` begins with the same bytes.
    func write(to fields: inout FieldWriter) {
        request.write(to: &fields)
        fields.put(from)
        fields.put(to)
        fields.put(fen)
    }
}

/// The receipts at the end of a record of parcels. Only a repair reads them.
public struct SentReceipts {
    /// Ends the parcels of a record.
    static let tag: UInt8 = 6

    /// The sender's time when it sent them.
    let sentMs: UnixMs
    /// None of their transfers comes before this entry of the sender's log.
    let firstSequence: UInt64
    public private(set) var items: [Receipt] = []

    /// Nil if the record has none, or is malformed.
    public init?(_ record: DomainRecord) {
        guard record.domain == WalletRecordType.domain,
            record.type == WalletRecordType.parcels.rawValue
        else { return nil }
        var reader = FieldReader(record.bytes)
        while Parcel(next: &reader) != nil {}
        guard reader.hasMore else { return nil }
        sentMs = reader.integer()
        firstSequence = UInt64(reader.integer())
        while reader.hasMore { items.append(Receipt(reading: &reader)) }
        guard reader.isComplete else { return nil }
    }
}

/// The encoded receipts of a `Transit`'s parcels. Adding one is a copy of its bytes.
struct PendingReceipts: Sendable {
    private static let headerBytes = 17

    private var bytes: [UInt8] = []
    /// By the place of a parcel: where its receipt ends. A parcel without one has an empty range.
    private var ends: [Int] = []
    private var firstSequence: UInt64 = 0

    var isEmpty: Bool { ends.isEmpty }

    /// - Precondition: no later parcel has a receipt.
    mutating func add(_ receipt: ArraySlice<UInt8>, of place: Int, sequence: UInt64) {
        if ends.isEmpty { firstSequence = sequence }
        while ends.count < place { ends.append(bytes.count) }
        bytes.append(contentsOf: receipt)
        ends.append(bytes.count)
    }

    private func range(of place: Int) -> Range<Int> {
        place < ends.count ? (place == 0 ? 0 : ends[place - 1])..<ends[place] : 0..<0
    }

    /// Sends a record of parcels with the receipts of these places, which may need further records.
    func send(
        _ parcels: [UInt8], with places: ArraySlice<Int>, to shard: ShardID, _ step: inout ShardStep
    ) {
        var record: [UInt8] = []
        let wanted = places.reduce(parcels.count + Self.headerBytes) { $0 + range(of: $1).count }
        record.reserveCapacity(min(wanted, DomainRecord.byteLimit))
        record.append(contentsOf: parcels)
        var hasHeader = false
        for place in places {
            let range = range(of: place)
            if range.isEmpty { continue }
            if record.count + Self.headerBytes + range.count > DomainRecord.byteLimit {
                step.send(WalletRecordType.parcels.record(record), to: shard)
                (record, hasHeader) = ([], false)
            }
            if !hasHeader {
                record.append(SentReceipts.tag)
                withUnsafeBytes(of: (step.timeMs.littleEndian, firstSequence.littleEndian)) {
                    record.append(contentsOf: $0)
                }
                hasHeader = true
            }
            record.append(contentsOf: bytes[range])
        }
        step.send(WalletRecordType.parcels.record(record), to: shard)
    }

    mutating func removeAll() {
        let isSmall = ends.capacity <= 4_096
        bytes.removeAll(keepingCapacity: isSmall)
        ends.removeAll(keepingCapacity: isSmall)
        firstSequence = 0
    }

    // MARK: Snapshots

    func write(to fields: inout FieldWriter) {
        fields.put(Int64(firstSequence))
        fields.put(Int64(ends.count))
        for place in ends.indices { fields.put(blob: Array(bytes[range(of: place)])) }
    }

    mutating func load(_ reader: inout FieldReader) -> Bool {
        let sequence = UInt64(reader.integer())
        for place in 0..<Int(reader.integer()) {
            add(reader.blob()[...], of: place, sequence: sequence)
            guard reader.isIntact else { return false }
        }
        return reader.isIntact
    }
}
