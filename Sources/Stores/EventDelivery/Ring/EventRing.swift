import EdgeTypes

/// The recent events of one shard, with a lane for each type.
final class ShardRing {
    fileprivate final class Lane {
        let type: EventTypes.Number
        /// Those before `head` are gone.
        var events: [RecentEvent] = []
        var head = 0
        /// The last event that is gone.
        var lastGone: (sequence: UInt64, timeMs: UnixMs)?

        init(_ type: EventTypes.Number) { self.type = type }

        /// The place of the first event after an entry. O(log events).
        func place(after sequence: UInt64) -> Int {
            var (low, high) = (head, events.count)
            while low < high {
                let middle = (low + high) / 2
                if events[middle].sequence <= sequence { low = middle + 1 } else { high = middle }
            }
            return low
        }
    }

    /// The shard's last entry that the ring knows of.
    fileprivate(set) var through: UInt64 = 0
    /// The captured types, each with the entry after which they were captured.
    fileprivate var starts: [(types: EventTypes, after: UInt64)] = []
    fileprivate var lanes: [Lane] = []

    /// The ring has every event of these types that follows this entry; `.max` if some type is not
    /// captured.
    func floor(of types: EventTypes) -> UInt64 {
        var (floor, missing) = (UInt64(0), types)
        for start in starts where !start.types.isDisjoint(with: types) {
            floor = max(floor, start.after)
            missing.subtract(start.types)
        }
        for lane in lanes where types.has(lane.type) {
            floor = max(floor, lane.lastGone?.sequence ?? 0)
        }
        return missing.isEmpty ? floor : .max
    }

    func first(of types: EventTypes, after sequence: UInt64) -> RecentEvent? {
        var first: RecentEvent?
        for lane in lanes where types.has(lane.type) {
            let place = lane.place(after: sequence)
            if place < lane.events.count, lane.events[place].sequence < first?.sequence ?? .max {
                first = lane.events[place]
            }
        }
        return first
    }

    /// Visits the events after an entry in order, until `body` returns false.
    func visit(_ types: EventTypes, after sequence: UInt64, _ body: (RecentEvent) -> Bool) {
        let wanted = lanes.filter { types.has($0.type) }
        var places = wanted.map { $0.place(after: sequence) }
        while true {
            var next: (lane: Int, sequence: UInt64)?
            for lane in wanted.indices where places[lane] < wanted[lane].events.count {
                let sequence = wanted[lane].events[places[lane]].sequence
                if sequence < next?.sequence ?? .max { next = (lane, sequence) }
            }
            guard let lane = next?.lane, body(wanted[lane].events[places[lane]]) else { return }
            places[lane] += 1
        }
    }

    func event(at sequence: UInt64, of type: EventTypes.Number) -> RecentEvent? {
        first(of: EventTypes(number: type), after: sequence - 1).flatMap {
            $0.sequence == sequence ? $0 : nil
        }
    }

    func count(of types: EventTypes, after sequence: UInt64) -> Int {
        lanes.reduce(0) {
            $0 + (types.has($1.type) ? $1.events.count - $1.place(after: sequence) : 0)
        }
    }

    /// The time of some event after this entry that has left the ring.
    func goneMs(of types: EventTypes, after sequence: UInt64) -> UnixMs? {
        lanes.filter { types.has($0.type) }.compactMap(\.lastGone).filter { $0.sequence > sequence }
            .map(\.timeMs).min()
    }
}

/// The recent events of all shards that a node holds, within a limit of memory.
///
/// Events leave once every queue has finished them. At the limit, the oldest events of the type that
/// takes the most memory leave too, so a flood of one type pushes out no other.
final class EventRing {
    let limitBytes: Int
    private(set) var bytes = 0
    /// Events that left because of the limit.
    private(set) var evictedCount: UInt64 = 0
    private var bytesByType = [Int](repeating: 0, count: UInt64.bitWidth)
    private let shards: [ShardRing]
    /// The shards that have events.
    private(set) var filled = ShardSet()

    init(shards: Int, limitBytes: Int) {
        self.shards = (0..<shards).map { _ in ShardRing() }
        self.limitBytes = limitBytes
    }

    subscript(shard: ShardID) -> ShardRing { shards[Int(shard)] }

    func append(_ events: [RecentEvent], to shard: ShardID, through: UInt64) {
        let ring = self[shard]
        precondition(through >= ring.through)
        precondition(events.first?.sequence ?? .max > ring.through)
        ring.through = through
        var last: ShardRing.Lane?
        for event in events {
            let lane = last?.type == event.type ? last : ring.lanes.first { $0.type == event.type }
            last = lane ?? ShardRing.Lane(event.type)
            if lane == nil, let last { ring.lanes.append(last) }
            last?.events.append(event)
            count(event.bytes, of: event.type)
        }
        if !events.isEmpty { filled[shard] = true }
    }

    /// From here on, the shard's events of exactly these types are appended.
    ///
    /// - Parameter forgets: true to drop all earlier events.
    func capture(_ types: EventTypes, of shard: ShardID, after sequence: UInt64, forgets: Bool) {
        let ring = self[shard]
        let kept = forgets ? [] : types
        for lane in ring.lanes where !kept.has(lane.type) { drop(lane, upTo: lane.events.count) }
        ring.lanes.removeAll { !kept.has($0.type) }
        ring.starts = ring.starts.map { ($0.types.intersection(kept), $0.after) }
            .filter { !$0.types.isEmpty }
        let added = ring.starts.reduce(types) { $0.subtracting($1.types) }
        if !added.isEmpty { ring.starts.append((added, sequence)) }
        ring.through = sequence
    }

    /// - Parameter neededAfter: gives the entry after which some queue needs a type's events.
    func trim(_ shard: ShardID, neededAfter: (EventTypes.Number) -> UInt64) {
        for lane in self[shard].lanes {
            drop(lane, upTo: lane.place(after: neededAfter(lane.type)))
        }
        filled[shard] = self[shard].lanes.contains { $0.head < $0.events.count }
    }

    /// - Returns: true if events had to leave.
    func enforceLimit() -> Bool {
        guard bytes > limitBytes else { return false }
        while bytes > limitBytes {
            let largest = bytesByType.indices.max { bytesByType[$0] < bytesByType[$1] }
            for shard in filled.all {
                for lane in self[shard].lanes where Int(lane.type) == largest {
                    let count = (lane.events.count - lane.head + 7) / 8
                    evictedCount += UInt64(count)
                    drop(lane, upTo: lane.head + count)
                }
            }
        }
        return true
    }

    private func drop(_ lane: ShardRing.Lane, upTo end: Int) {
        guard end > lane.head else { return }
        lane.lastGone = (lane.events[end - 1].sequence, lane.events[end - 1].timeMs)
        for place in lane.head..<end {
            count(-lane.events[place].bytes, of: lane.type)
            lane.events[place].content = .stored
        }
        lane.head = end
        guard 4 * end >= lane.events.count else { return }
        (lane.events, lane.head) = (Array(lane.events[end...]), 0)
    }

    private func count(_ change: Int, of type: EventTypes.Number) {
        bytes += change
        bytesByType[Int(type)] += change
        precondition(bytesByType[Int(type)] >= 0)
    }
}
