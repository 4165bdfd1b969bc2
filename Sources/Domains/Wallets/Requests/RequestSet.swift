import EdgeMachine
import EdgeMemory

/// A filter of the request ids of one period. It has no false negatives, and at most one false
/// positive in 262,144 lookups.
///
/// A key's bits choose a page and one of its buckets, which keeps 24 more of them. A page grows with
/// its content, so an id takes little more than three bytes however full the set is.
struct RequestSet: Sendable {
    private static let buckets = 64
    /// A page begins with the number of ids up to the end of each bucket, in two bytes.
    private static let headerBytes = 2 * buckets
    /// The average of a full set's pages.
    static let idsPerPage = 64 * buckets
    /// A page must fit in a blob.
    private static let mostPageBytes = 60_000

    /// Their number is a power of two. A snapshot shares them.
    private(set) var pages: [[UInt8]]
    private(set) var count = 0
    /// When its requests were made, in Unix seconds.
    private(set) var seconds: ClosedRange<UInt32>
    /// A store that has this sequence has all of its ids.
    private(set) var sequence: UInt64 = 0

    init(pages: Int, seconds: UInt32) {
        precondition(pages.nonzeroBitCount == 1)
        self.pages = Array(repeating: [], count: pages)
        self.seconds = seconds...seconds
    }

    func hasRoom(for key: UInt64) -> Bool {
        count < pages.count * Self.idsPerPage && pages[page(of: key)].count < Self.mostPageBytes
    }

    /// O(ids of a bucket), which are 64 in a full set.
    func mayContain(_ key: UInt64) -> Bool {
        let page = pages[page(of: key)]
        if page.isEmpty { return false }
        let bucket = Self.bucket(of: key)
        var at = Self.start(of: bucket, in: page)
        let end = Self.start(of: bucket + 1, in: page)
        while at < end {
            if page[at] == UInt8(truncatingIfNeeded: key),
                page[at + 1] == UInt8(truncatingIfNeeded: key >> 8),
                page[at + 2] == UInt8(truncatingIfNeeded: key >> 16)
            {
                return true
            }
            at += 3
        }
        return false
    }

    /// O(bytes of a page).
    mutating func add(_ key: UInt64, seconds: UInt32, sequence: UInt64) {
        precondition(hasRoom(for: key))
        Self.add(key, to: &pages[page(of: key)])
        count += 1
        self.seconds = min(seconds, self.seconds.lowerBound)...max(seconds, self.seconds.upperBound)
        self.sequence = sequence
    }

    private static func add(_ key: UInt64, to page: inout [UInt8]) {
        if page.isEmpty { page = Array(repeating: 0, count: headerBytes) }
        // An array that grows by itself doubles.
        if page.count + 3 > page.capacity { page.reserveCapacity(page.count + page.count / 16 + 3) }
        let bucket = bucket(of: key)
        let end = start(of: bucket + 1, in: page)
        withUnsafeBytes(of: key.littleEndian) { page.insert(contentsOf: $0.prefix(3), at: end) }
        for at in stride(from: 2 * bucket, to: headerBytes, by: 2) {
            page[at] &+= 1
            if page[at] == 0 { page[at + 1] += 1 }
        }
    }

    private func page(of key: UInt64) -> Int { Int(key >> 30) & (pages.count - 1) }

    private static func bucket(of key: UInt64) -> Int { Int(key >> 24) & (buckets - 1) }

    /// Where a bucket begins in its page. The bucket after the last one begins at the page's end.
    private static func start(of bucket: Int, in page: [UInt8]) -> Int {
        guard bucket > 0 else { return headerBytes }
        return headerBytes + 3 * (Int(page[2 * bucket - 2]) | (Int(page[2 * bucket - 1]) << 8))
    }

    // MARK: Snapshots

    func beginSnapshot() -> [any SnapshotSection] {
        var fields = FieldWriter()
        fields.put(Int64(seconds.lowerBound))
        fields.put(Int64(seconds.upperBound))
        fields.put(Int64(sequence))
        fields.put(Int64(pages.count))
        let totalBytes = pages.reduce(0) { $0 + 2 + $1.count }
        return [
            ByteSection(bytes: fields.bytes), Section(totalBytes: totalBytes, pages: pages[...]),
        ]
    }

    /// Nil if the bytes are malformed.
    init?(reading reader: inout FieldReader) {
        let first = reader.integer(in: 0...Int64(UInt32.max))
        seconds = UInt32(first)...UInt32(reader.integer(in: first...Int64(UInt32.max)))
        sequence = UInt64(reader.integer())
        pages = []
        for _ in 0..<reader.integer() {
            let page = reader.blob()
            guard reader.isIntact, page.isEmpty || Self.isValid(page) else { return nil }
            count += max(0, page.count - Self.headerBytes) / 3
            pages.append(page)
        }
        guard pages.count.nonzeroBitCount == 1 else { return nil }
    }

    private static func isValid(_ page: [UInt8]) -> Bool {
        page.count >= headerBytes && start(of: buckets, in: page) == page.count
            && (0..<buckets).allSatisfy { start(of: $0, in: page) <= start(of: $0 + 1, in: page) }
    }

    private struct Section: SnapshotSection {
        let totalBytes: Int
        var pages: ArraySlice<[UInt8]>

        mutating func copy(bytes: Int, into sink: inout ByteSink) -> Bool {
            let start = sink.count
            while sink.count - start < bytes, let page = pages.popFirst() {
                sink.append(integer: UInt16(page.count))
                page.withUnsafeBytes { sink.append($0) }
            }
            return pages.isEmpty
        }
    }
}
