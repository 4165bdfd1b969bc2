/// A growing set of hashes in a little over 2 bytes each. It never misses a member, and takes few
/// other hashes for members.
///
/// It is a chain of cuckoo filters (Fan, Andersen, Kaminsky and Mitzenmacher, "Cuckoo Filter:
/// Practically Better Than Bloom", 2014) with 16-bit fingerprints in buckets of four. When the last
/// table is full, another is added with a quarter of the slots of all before it. Each table adds
/// about 1 false hit in 8,700 look-ups; 16,000 members need 11 tables, and a million need 29.
///
/// Complexity: a look-up reads two buckets of each table. An insertion is O(1) expected.
public struct CuckooFilter: Sendable {
    /// Fingerprints; 0 marks a free slot.
    private var tables: [[UInt16]] = []

    private static let bucketSlots = 4
    private static let leastSlots = 1_024
    private static let mostEvictions = 200
    private static let mostTables = 128

    public init() {}

    public var isEmpty: Bool { tables.isEmpty }
    public var sizeBytes: Int { tables.reduce(0) { $0 + $1.count * 2 } }

    public func contains(_ hash: UInt64) -> Bool {
        let print = Self.fingerprint(hash)
        for table in tables {
            let buckets = table.count / Self.bucketSlots
            let first = Int(Hash64.reduce(hash, below: UInt64(buckets)))
            if Self.slot(of: print, first, table) != nil { return true }
            if Self.slot(of: print, Self.other(first, print, buckets), table) != nil { return true }
        }
        return false
    }

    public mutating func insert(_ hash: UInt64) {
        if !tables.isEmpty, Self.insert(hash, into: &tables[tables.count - 1]) { return }
        let buckets = max(Self.leastSlots, sizeBytes / 2 / 4) / Self.bucketSlots
        var table = [UInt16](repeating: 0, count: buckets * Self.bucketSlots)
        let isInserted = Self.insert(hash, into: &table)
        precondition(isInserted, "an empty table has room")
        tables.append(table)
    }

    /// - Returns: false if the table is full; it is unchanged then.
    private static func insert(_ hash: UInt64, into table: inout [UInt16]) -> Bool {
        let buckets = table.count / bucketSlots
        var print = fingerprint(hash)
        var bucket = Int(Hash64.reduce(hash, below: UInt64(buckets)))
        if slot(of: 0, bucket, table) == nil { bucket = other(bucket, print, buckets) }
        var evicted: [Int] = []
        for turn in 0..<mostEvictions {
            if let free = slot(of: 0, bucket, table) {
                table[free] = print
                return true
            }
            let choice = Hash64.reduce(Hash64.keyed(hash, salt: UInt64(turn)), below: 4)
            let victim = bucket * bucketSlots + Int(choice)
            swap(&table[victim], &print)
            evicted.append(victim)
            bucket = other(bucket, print, buckets)
        }
        for victim in evicted.reversed() { swap(&table[victim], &print) }
        return false
    }

    private static func fingerprint(_ hash: UInt64) -> UInt16 {
        max(1, UInt16(truncatingIfNeeded: hash))
    }

    /// Leads from either of a fingerprint's two buckets to the other.
    private static func other(_ bucket: Int, _ print: UInt16, _ buckets: Int) -> Int {
        let sum = Int(Hash64.reduce(Hash64.keyed(UInt64(print), salt: 0), below: UInt64(buckets)))
        return (sum + buckets - bucket) % buckets
    }

    private static func slot(of print: UInt16, _ bucket: Int, _ table: [UInt16]) -> Int? {
        let first = bucket * bucketSlots
        for slot in first..<(first + bucketSlots) where table[slot] == print { return slot }
        return nil
    }

    // MARK: Snapshots

    /// Appends the tables as they lie in memory.
    public func write(into sink: inout ByteSink) {
        sink.append(integer: UInt32(tables.count))
        for table in tables {
            sink.append(integer: UInt32(table.count))
            table.withUnsafeBytes { sink.append($0) }
        }
    }

    /// - Throws: if the bytes end early or hold a table of an impossible size.
    public init(reading reader: inout SnapshotReader) throws(SnapshotReader.Truncated) {
        for _ in 0..<(try reader.count(limit: Self.mostTables, itemBytes: 4)) {
            let slots = try reader.count(limit: .max, itemBytes: 2)
            guard slots > 0, slots % Self.bucketSlots == 0 else { throw SnapshotReader.Truncated() }
            let bytes = try reader.slice(slots * 2)
            var table = [UInt16](repeating: 0, count: slots)
            // SAFETY: both buffers have `slots * 2` bytes.
            table.withUnsafeMutableBytes { $0.copyMemory(from: bytes) }
            tables.append(table)
        }
    }
}
