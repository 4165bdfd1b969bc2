import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A request id as a shard remembers it.
struct RequestMark: Hashable, Sendable {
    /// A hash of the paying wallet and the id.
    var key: UInt64
    /// A hash of the wallet and the request's values. Two ids whose keys collide differ in it, so the
    /// later one is rejected and never taken for a retry.
    var values: UInt32

    func write(to fields: inout FieldWriter) {
        fields.put(bits: key)
        fields.put(Int64(values))
    }
}

extension RequestMark {
    init(reading reader: inout FieldReader) {
        self.init(key: reader.bits(), values: UInt32(reader.integer(in: 0...Int64(UInt32.max))))
    }
}

/// The request ids of a shard, oldest first, with an index. An id takes 23 to 30 bytes.
///
/// Nothing is forgotten by itself, because a forgotten id could be paid twice.
struct RequestLog: Sendable {
    struct Entry: BitwiseCopyable, Sendable {
        var key: UInt64
        var values: UInt32
        /// Unix seconds.
        var seconds: UInt32
    }

    static let bytesPerRequest = 24
    private static let pageBits = 10
    private static let pageMask = (1 << pageBits) - 1

    /// Copy-on-write pages, which a snapshot shares. The first one holds position `first`.
    private var pages: [[Entry]] = []
    private var first = 0
    private(set) var count = 0
    /// Open addressing with linear probing. A place holds the low 32 bits of a position.
    private var index = [UInt32](repeating: 0, count: 8)
    /// For each place: 0 if it is free, or a byte of its key, so that a probe seldom reads an entry.
    private var tags = [UInt8](repeating: 0, count: 8)

    /// The request with this number, counted from the oldest.
    subscript(number: Int) -> Entry { entry(at: first + number) }

    func find(_ key: UInt64) -> Entry? { place(of: key).map { entry(indexed: index[$0]) } }

    /// Amortised O(1).
    ///
    /// - Precondition: the key is not in the log.
    mutating func add(_ entry: Entry) {
        if 4 * (count + 1) > 3 * index.count { reindex(size: 2 * index.count) }
        let position = first + count
        if position & Self.pageMask == 0 {
            pages.append([])
            if pages.count > 1 { pages[pages.count - 1].reserveCapacity(1 << Self.pageBits) }
        }
        pages[pages.count - 1].append(entry)
        count += 1
        insert(entry.key, position)
    }

    /// Forgets the oldest requests. O(`number`).
    mutating func forget(_ number: Int) {
        for _ in 0..<number {
            if let place = place(of: entry(at: first).key) { remove(place) }
            (first, count) = (first + 1, count - 1)
            if first & Self.pageMask == 0 { pages.removeFirst() }
        }
        if index.count > 8, 16 * count < index.count { reindex(size: max(8, index.count / 4)) }
    }

    private func entry(at position: Int) -> Entry {
        pages[(position >> Self.pageBits) - (first >> Self.pageBits)][position & Self.pageMask]
    }

    private func entry(indexed value: UInt32) -> Entry {
        entry(at: first + Int(value &- UInt32(truncatingIfNeeded: first)))
    }

    private func home(_ key: UInt64) -> Int { Int(truncatingIfNeeded: key) & (index.count - 1) }

    private static func tag(_ key: UInt64) -> UInt8 { max(1, UInt8(key >> 56)) }

    private func place(of key: UInt64) -> Int? {
        var place = home(key)
        while tags[place] != 0 {
            if tags[place] == Self.tag(key), entry(indexed: index[place]).key == key {
                return place
            }
            place = (place + 1) & (index.count - 1)
        }
        return nil
    }

    private mutating func insert(_ key: UInt64, _ position: Int) {
        var place = home(key)
        while tags[place] != 0 { place = (place + 1) & (index.count - 1) }
        (index[place], tags[place]) = (UInt32(truncatingIfNeeded: position), Self.tag(key))
    }

    /// Closes the gap by moving later keys back (Knuth, volume 3, algorithm 6.4R).
    private mutating func remove(_ removed: Int) {
        let mask = index.count - 1
        var (gap, place) = (removed, (removed + 1) & mask)
        while tags[place] != 0 {
            let distance = (place - home(entry(indexed: index[place]).key)) & mask
            if distance >= (place - gap) & mask {
                (index[gap], tags[gap], gap) = (index[place], tags[place], place)
            }
            place = (place + 1) & mask
        }
        tags[gap] = 0
    }

    private mutating func reindex(size: Int) {
        (index, tags) = (Array(repeating: 0, count: size), Array(repeating: 0, count: size))
        for position in first..<(first + count) { insert(entry(at: position).key, position) }
    }

    // MARK: Snapshots

    func beginSnapshot() -> any SnapshotSection {
        Section(totalBytes: 8 + 16 * count, pages: pages[...], skipped: first & Self.pageMask)
    }

    mutating func load(_ reader: inout FieldReader) -> Bool {
        for _ in 0..<reader.integer() {
            let (key, rest) = (reader.bits(), reader.bits())
            guard reader.isIntact else { return false }
            add(Entry(key: key, values: UInt32(rest >> 32), seconds: UInt32(rest & 0xffff_ffff)))
        }
        return reader.isIntact
    }

    private struct Section: SnapshotSection {
        let totalBytes: Int
        var pages: ArraySlice<[Entry]>
        var skipped: Int
        var hasBegun = false

        mutating func copy(bytes: Int, into sink: inout ByteSink) -> Bool {
            let start = sink.count
            if !hasBegun { sink.append(integer: Int64(totalBytes / 16)) }
            hasBegun = true
            while sink.count - start < bytes, let page = pages.popFirst() {
                for entry in page[skipped...] {
                    sink.append(integer: entry.key)
                    sink.append(integer: (UInt64(entry.values) << 32) | UInt64(entry.seconds))
                }
                skipped = 0
            }
            return pages.isEmpty
        }
    }
}
