/// A map that is visited in the order of its keys. It is kept in short chunks, so a change moves
/// few entries, and copies only one chunk of a list that a snapshot shares.
public struct SortedList<Key: Comparable & Sendable, Element: Sendable>: Sendable {
    public typealias Entry = (key: Key, element: Element)

    /// None is empty.
    @usableFromInline var chunks: [[Entry]] = []
    @usableFromInline var entryCount = 0

    @inlinable static var chunkLimit: Int { 128 }

    @inlinable
    public init() {}

    @inlinable public var count: Int { entryCount }
    @inlinable public var entries: some Sequence<Entry> { chunks.joined() }

    @inlinable
    public func contains(_ key: Key) -> Bool { place(of: key).isFound }

    /// Does nothing if the key is there. O(log count).
    @inlinable
    public mutating func insert(_ key: Key, _ element: Element) {
        let (chunk, index, isFound) = place(of: key)
        guard !isFound else { return }
        entryCount += 1
        guard !chunks.isEmpty else { return chunks = [[(key, element)]] }
        chunks[chunk].insert((key, element), at: index)
        guard chunks[chunk].count > Self.chunkLimit else { return }
        chunks.insert(Array(chunks[chunk][(Self.chunkLimit / 2)...]), at: chunk + 1)
        chunks[chunk] = Array(chunks[chunk][..<(Self.chunkLimit / 2)])
    }

    @inlinable
    public mutating func remove(_ key: Key) {
        let (chunk, index, isFound) = place(of: key)
        guard isFound else { return }
        entryCount -= 1
        chunks[chunk].remove(at: index)
        if chunks[chunk].isEmpty { chunks.remove(at: chunk) }
    }

    /// The first `limit` entries whose keys are above `key`; with nil, from the start.
    @inlinable
    public func page(after key: Key?, limit: Int) -> [Entry] {
        var (chunk, index, isFound) = key.map { place(of: $0) } ?? (0, 0, false)
        if isFound { index += 1 }
        var page: [Entry] = []
        while chunk < chunks.count, page.count < limit {
            page += chunks[chunk][index...].prefix(limit - page.count)
            (chunk, index, isFound) = (chunk + 1, 0, false)
        }
        return page
    }

    /// Where the key is, or belongs.
    @inlinable
    func place(of key: Key) -> (chunk: Int, index: Int, isFound: Bool) {
        guard !chunks.isEmpty else { return (0, 0, false) }
        let chunk = max(0, Self.firstIndex(below: chunks.count) { key < chunks[$0][0].key } - 1)
        let index = Self.firstIndex(below: chunks[chunk].count) { key <= chunks[chunk][$0].key }
        return (chunk, index, index < chunks[chunk].count && chunks[chunk][index].key == key)
    }

    @inlinable
    static func firstIndex(below count: Int, where holds: (Int) -> Bool) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if holds(middle) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
