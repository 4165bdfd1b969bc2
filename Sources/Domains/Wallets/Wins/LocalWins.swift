import EdgeMachine
import EdgeTypes

/// One shard's part in the rains whose wins are booked by the shards of their slices.
///
/// A claim puts its win into `unbooked` on every replica. The primary later journals `BookedWins`,
/// from which the store writes the postings. The escrow's shard gets only the sums.
struct LocalWins {
    /// Begins the section in a snapshot, where the trades' marker or a number of rows would be.
    private static let marker = UInt64.max - 1

    /// The payouts and reports of this shard's slices, oldest first.
    private(set) var unbooked: ArraySlice<Parcel> = []
    /// How many of them are reports.
    private(set) var reports = 0
    /// Of the rains whose escrow is on this shard.
    var tallies = NamedTable<EscrowTally>()

    var isEmpty: Bool { unbooked.isEmpty && tallies.count == 0 }

    /// The record that books the oldest items; nil if there are none.
    var nextRecord: BookedWins? {
        unbooked.isEmpty ? nil : BookedWins(items: Array(unbooked.prefix(Transit.itemsPerRecord)))
    }

    mutating func add(_ item: Parcel) {
        precondition(BookedWins.mayHold(item))
        if case .report = item { reports += 1 }
        unbooked.append(item)
    }

    /// - Returns: false if the record books more than was won.
    mutating func remove(_ booked: BookedWins) -> Bool {
        guard booked.items.count <= unbooked.count else { return false }
        for case .report in unbooked.prefix(booked.items.count) { reports -= 1 }
        unbooked.removeFirst(booked.items.count)
        if unbooked.isEmpty { unbooked = [] }
        precondition((0...unbooked.count).contains(reports))
        return true
    }

    // MARK: Snapshots

    func beginSnapshot() -> [any SnapshotSection] {
        guard !isEmpty else { return [] }
        var fields = FieldWriter()
        fields.put(bits: Self.marker)
        fields.put(Int64(unbooked.count))
        for item in unbooked { item.write(to: &fields) }
        return [ByteSection(bytes: fields.bytes), tallies.beginCountedSnapshot()]
    }

    mutating func load(_ reader: inout FieldReader) -> Bool {
        var ahead = reader
        guard ahead.bits() == Self.marker else { return true }
        reader = ahead
        for _ in 0..<reader.integer() {
            let item = Parcel(reading: &reader)
            guard reader.isIntact, BookedWins.mayHold(item) else { return false }
            add(item)
        }
        return tallies.load(&reader, row: EscrowTally.init(reading:))
    }
}
