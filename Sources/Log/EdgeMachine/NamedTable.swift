public import EdgeMemory
public import EdgeTypes

/// What the rows of a `NamedTable` are found by.
public protocol TableKey: Equatable, Sendable {
    /// The same in every process, and unrelated to the hash that places the key on a shard.
    var tableHash: UInt32 { get }
}

extension Text64: TableKey {
    @inlinable public var tableHash: UInt32 { UInt32(hash(salt: 5) >> 32) }
}

extension Int64: TableKey {
    @inlinable public var tableHash: UInt32 {
        UInt32(Hash64.keyed(UInt64(bitPattern: self), salt: 5) >> 32)
    }
}

/// A row of a `NamedTable`.
public protocol NamedRow: Sendable {
    associatedtype Name: TableKey

    var name: Name { get }
    /// How many bytes `write` takes.
    var encodedBytes: Int { get }
    /// Writes the row's durable fields.
    func write(to writer: inout FieldWriter)
}

/// A hash table of rows by name, for a state machine.
///
/// A row keeps its slot until it is removed, so a `TimingWheel` can refer to it. Nothing depends on
/// a random seed. Rows lie in copy-on-write pages: a snapshot shares them, and a later change copies
/// one page. A row costs its own size and about 20 bytes.
public struct NamedTable<Row: NamedRow>: Sendable {
    @usableFromInline
    struct Link: Sendable {
        @usableFromInline var hash: UInt32
        /// The next slot in the bucket, or in the free list; −1 at the end.
        @usableFromInline var next: Int32

        @inlinable
        init(hash: UInt32, next: Int32) {
            self.hash = hash
            self.next = next
        }
    }

    @usableFromInline var pages: [[Row?]] = []
    @usableFromInline var links: [Link] = []
    /// The first slot of each bucket. A bucket holds a range of hashes, so buckets are in hash order.
    @usableFromInline var heads: [Int32] = [-1, -1]
    @usableFromInline var firstFree: Int32 = -1
    @usableFromInline var rowCount = 0
    @usableFromInline var rowBytes = 0

    @inlinable static var pageRows: Int { 256 }

    @inlinable
    public init() {}

    @inlinable public var count: Int { rowCount }
    /// The sum of the rows' `encodedBytes`.
    @inlinable public var bytes: Int { rowBytes }

    /// The slots that hold a row. O(slots).
    @inlinable public var slots: [Int] { links.indices.filter(holdsRow) }

    @inlinable
    func holdsRow(_ slot: Int) -> Bool { pages[slot / Self.pageRows][slot % Self.pageRows] != nil }

    /// - Precondition: the slot holds a row, and a new row has the same name.
    @inlinable
    public subscript(slot: Int) -> Row {
        get {
            guard let row = pages[slot / Self.pageRows][slot % Self.pageRows] else {
                preconditionFailure("the slot is free")
            }
            return row
        }
        set {
            rowBytes += newValue.encodedBytes - self[slot].encodedBytes
            pages[slot / Self.pageRows][slot % Self.pageRows] = newValue
        }
    }

    /// The slot of the row with this name. O(1).
    @inlinable
    public func find(_ name: Row.Name) -> Int? { find(name, hash: name.tableHash) }

    @inlinable
    func find(_ name: Row.Name, hash: UInt32) -> Int? {
        var slot = Int(heads[bucket(hash)])
        while slot >= 0 {
            if links[slot].hash == hash,
                pages[slot / Self.pageRows][slot % Self.pageRows]?.name == name
            {
                return slot
            }
            slot = Int(links[slot].next)
        }
        return nil
    }

    /// Changes a row in place, so that its arrays are not copied.
    ///
    /// - Precondition: the slot holds a row, and `change` keeps its name.
    @inlinable
    public mutating func update<Result>(_ slot: Int, _ change: (inout Row) -> Result) -> Result {
        guard var row = pages[slot / Self.pageRows][slot % Self.pageRows].take() else {
            preconditionFailure("the slot is free")
        }
        rowBytes -= row.encodedBytes
        let result = change(&row)
        rowBytes += row.encodedBytes
        pages[slot / Self.pageRows][slot % Self.pageRows] = consume row
        return result
    }

    /// The slots of the rows whose `tableHash` is in a range. Every replica finds the same rows.
    @inlinable
    public func slots(withHashes range: ClosedRange<UInt32>) -> [Int] {
        var slots: [Int] = []
        for bucket in bucket(range.lowerBound)...bucket(range.upperBound) {
            var slot = Int(heads[bucket])
            while slot >= 0 {
                if range.contains(links[slot].hash) { slots.append(slot) }
                slot = Int(links[slot].next)
            }
        }
        return slots
    }

    /// Adds a row, or replaces the one with its name. Amortised O(1).
    ///
    /// - Returns: its slot.
    @inlinable @discardableResult
    public mutating func put(_ row: Row) -> Int {
        let hash = row.name.tableHash
        if let slot = find(row.name, hash: hash) {
            self[slot] = row
            return slot
        }
        if rowCount == heads.count { grow() }
        let slot = takeSlot()
        pages[slot / Self.pageRows][slot % Self.pageRows] = row
        links[slot] = Link(hash: hash, next: heads[bucket(hash)])
        heads[bucket(hash)] = Int32(slot)
        rowCount += 1
        rowBytes += row.encodedBytes
        return slot
    }

    /// Frees a slot for the next row. An empty table gives its pages back. O(1).
    @inlinable
    public mutating func remove(_ slot: Int) {
        rowBytes -= self[slot].encodedBytes
        rowCount -= 1
        let bucket = bucket(links[slot].hash)
        var before = Int(heads[bucket])
        if before == slot {
            heads[bucket] = links[slot].next
        } else {
            while links[before].next != Int32(slot) { before = Int(links[before].next) }
            links[before].next = links[slot].next
        }
        pages[slot / Self.pageRows][slot % Self.pageRows] = nil
        links[slot].next = firstFree
        firstFree = Int32(slot)
        if rowCount == 0, pages.count > 1 { self = NamedTable() }
    }

    /// A page of the names of matching rows, in the order of their hashes. That order is the same on
    /// every replica, so a listing survives a failover. Work is O(`page.count`), so the page may be short.
    public func names(_ page: Command.Page, where isListed: (Row) -> Bool) -> Value
    where Row.Name == Text64 {
        var names: [Value] = []
        var looks = 10 * page.count + 1_000
        var last: UInt32?
        for bucket in bucket(page.position)..<heads.count {
            var slots: [Int] = []
            var slot = Int(heads[bucket])
            while slot >= 0 {
                if links[slot].hash >= page.position { slots.append(slot) }
                slot = Int(links[slot].next)
            }
            for slot in slots.sorted(by: { links[$0].hash < links[$1].hash }) {
                // Rows with one hash stay on one page, because a position cannot part them.
                if names.count >= page.count || looks <= 0, links[slot].hash != last {
                    return .array([.integer(Int64(links[slot].hash)), .array(names)])
                }
                last = links[slot].hash
                looks -= 1
                if isListed(self[slot]) { names.append(.text(self[slot].name.description)) }
            }
        }
        return .array([.null, .array(names)])
    }

    /// Begins a snapshot of `head`, followed by the rows as they are now. O(1).
    public func beginSnapshot(head: [UInt8] = []) -> any SnapshotSection {
        TableSection(totalBytes: head.count + rowBytes, head: head, pages: pages)
    }

    /// Begins a snapshot that other sections can follow: the number of rows comes first.
    public func beginCountedSnapshot() -> any SnapshotSection {
        var head = FieldWriter(capacity: 8)
        head.put(Int64(rowCount))
        return beginSnapshot(head: head.bytes)
    }

    /// Loads what `beginCountedSnapshot` wrote. Returns false if that is malformed.
    public mutating func load(
        _ reader: inout FieldReader, row: (inout FieldReader) -> Row?
    ) -> Bool {
        for _ in 0..<reader.integer() {
            guard let row = row(&reader), reader.isIntact else { return false }
            put(row)
        }
        return reader.isIntact
    }

    @inlinable
    func bucket(_ hash: UInt32) -> Int { Int((UInt64(hash) &* UInt64(heads.count)) >> 32) }

    @inlinable
    mutating func takeSlot() -> Int {
        if firstFree >= 0 {
            let slot = Int(firstFree)
            firstFree = links[slot].next
            return slot
        }
        if links.count % Self.pageRows == 0 {
            pages.append([])
            if pages.count > 1 { pages[pages.count - 1].reserveCapacity(Self.pageRows) }
        }
        pages[pages.count - 1].append(nil)
        links.append(Link(hash: 0, next: -1))
        return links.count - 1
    }

    @inlinable
    mutating func grow() {
        let former = heads
        heads = Array(repeating: -1, count: former.count * 2)
        for first in former {
            var slot = Int(first)
            while slot >= 0 {
                let link = links[slot]
                links[slot].next = heads[bucket(link.hash)]
                heads[bucket(link.hash)] = Int32(slot)
                slot = Int(link.next)
            }
        }
    }
}

private struct TableSection<Row: NamedRow>: SnapshotSection {
    let totalBytes: Int
    var head: [UInt8]
    let pages: [[Row?]]
    var nextPage = 0

    mutating func copy(bytes: Int, into sink: inout ByteSink) -> Bool {
        let start = sink.count
        if !head.isEmpty { head.withUnsafeBytes { sink.append($0) } }
        head = []
        var writer = FieldWriter()
        while nextPage < pages.count, sink.count - start < bytes {
            for row in pages[nextPage] { row?.write(to: &writer) }
            if !writer.bytes.isEmpty { writer.bytes.withUnsafeBytes { sink.append($0) } }
            writer.removeAll()
            nextPage += 1
        }
        return nextPage == pages.count
    }
}
