import EdgeMachine
import EdgeTypes
import ViewerProtocol

/// A room's latest events, for subscribers that recover. Offsets count from 1.
struct EventRing: Sendable {
    /// The entries before `first` are forgotten, and are removed in bulk.
    private var entries: [(data: [UInt8], atMs: UnixMs)] = []
    private var first = 0
    private(set) var lastOffset: UInt64 = 0
    private(set) var bytes = 0

    private var count: Int { entries.count - first }

    var encodedBytes: Int { 16 + bytes - count * (RoomLimits.eventOverheadBytes - 10) }

    init() {}

    init(reading reader: inout FieldReader) {
        let kept = reader.integer(in: 0...Int64(RoomLimits.historyBytes))
        lastOffset = UInt64(reader.integer(in: kept...(1 << 62)))
        for _ in 0..<kept { entries.append((reader.blob(), reader.integer())) }
        bytes = entries.reduce(0) { $0 + $1.data.count + RoomLimits.eventOverheadBytes }
    }

    func write(to fields: inout FieldWriter) {
        fields.put(Int64(count))
        fields.put(Int64(lastOffset))
        for entry in entries[first...] {
            fields.put(blob: entry.data)
            fields.put(entry.atMs)
        }
    }

    mutating func append(_ data: [UInt8], nowMs: Int64) {
        entries.append((data, nowMs))
        lastOffset += 1
        bytes += data.count + RoomLimits.eventOverheadBytes
        trim(toBytes: RoomLimits.historyBytes, nowMs: nowMs)
    }

    /// Replaces the events for which `change` returns new data.
    mutating func rewrite(_ change: ([UInt8]) -> [UInt8]?) {
        for index in first..<entries.count {
            guard let data = change(entries[index].data) else { continue }
            bytes += data.count - entries[index].data.count
            entries[index].data = data
        }
    }

    mutating func trim(toBytes limit: Int, nowMs: Int64) {
        while count > 0 {
            let isOld =
                count > RoomLimits.historyEvents
                && nowMs - entries[first].atMs > RoomLimits.historyMs
            guard isOld || bytes > limit else { break }
            bytes -= entries[first].data.count + RoomLimits.eventOverheadBytes
            entries[first].data = []
            first += 1
        }
        if first > count {
            entries = Array(entries[first...])
            first = 0
        }
    }

    /// The events after `offset` that are still kept, oldest first.
    func publications(after offset: UInt64) -> [Publication] {
        let wanted = Int(min(UInt64(count), lastOffset - min(offset, lastOffset)))
        return entries.suffix(wanted).enumerated().map { index, entry in
            Publication(offset: lastOffset - UInt64(wanted - 1 - index), data: entry.data)
        }
    }

    /// A page of history. `since` is left out: the page follows it, or in reverse precedes it.
    ///
    /// - Parameter limit: negative means all.
    func page(since: UInt64?, limit: Int, isReversed: Bool) -> [Publication] {
        guard limit != 0 else { return [] }
        let limit = limit < 0 ? Int.max : limit
        guard isReversed else { return Array(publications(after: since ?? 0).prefix(limit)) }
        let earlier = publications(after: 0).prefix { $0.offset < since ?? .max }
        return Array(earlier.reversed().prefix(limit))
    }
}
