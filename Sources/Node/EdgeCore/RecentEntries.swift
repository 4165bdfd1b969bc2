import EdgeMemory
import EdgeTypes
import EdgeWire

/// The last entries of a core's lane, for followers that miss a few of them after their
/// connection broke. Whoever misses more is sent a copy.
struct RecentEntries {
    /// Bytes that are kept at least, once there were so many; twice as many at most.
    let keptBytes: Int
    private var older: [UInt8] = []
    private var newer: [UInt8] = []

    init(keptBytes: Int) { self.keptBytes = keptBytes }

    mutating func append(_ entries: UnsafeRawBufferPointer) {
        guard !entries.isEmpty else { return }
        if newer.count >= keptBytes {
            swap(&older, &newer)
            newer.removeAll(keepingCapacity: true)
        }
        // A busy core would otherwise copy its buffer at each doubling, and touch twice the pages.
        if newer.count > keptBytes / 64, newer.capacity < keptBytes {
            newer.reserveCapacity(keptBytes + keptBytes / 8)
        }
        newer.append(contentsOf: entries)
    }

    /// A shard's entries after a sequence.
    struct Tail {
        var shard: ShardID
        var after: UInt64
        var bytes: [UInt8] = []
        /// The sequence of the first; 0: none.
        fileprivate(set) var first: UInt64 = 0
    }

    /// Fills in tails. One whose `first` does not follow `after` then is not here any more.
    ///
    /// Complexity: O(entries kept), by their heads: the core's shards stand still meanwhile.
    func fill(_ tails: inout [Tail]) {
        var places = [Int?](repeating: nil, count: Int(tails.map(\.shard).max() ?? 0) + 1)
        for (place, tail) in tails.enumerated() { places[Int(tail.shard)] = place }
        collect(older, places, &tails)
        collect(newer, places, &tails)
    }

    private func collect(_ entries: [UInt8], _ places: [Int?], _ tails: inout [Tail]) {
        entries.withUnsafeBytes { bytes in
            var offset = 0
            while let frame = EntryFrames.next(bytes, offset) {
                defer { offset += frame.length }
                guard Int(frame.shard) < places.count, let place = places[Int(frame.shard)],
                    frame.sequence > tails[place].after
                else {
                    continue
                }
                // An entry of a log that was dropped since is followed by one of its number.
                if tails[place].first == 0 || frame.sequence <= tails[place].first {
                    tails[place].first = frame.sequence
                    tails[place].bytes = []
                }
                tails[place].bytes.append(
                    contentsOf: UnsafeRawBufferPointer(
                        rebasing: bytes[offset..<offset + frame.length]))
            }
        }
    }
}
