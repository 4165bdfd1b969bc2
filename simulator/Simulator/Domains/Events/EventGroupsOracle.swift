import EdgeLedger
import EdgeReconciler
import EdgeTypes
import EventDelivery

/// Consumer groups and sinks skip no event, and get one text for an event, whether it comes from the ring
/// or from the store. A group gets each track's events in order the first time.
final class EventGroupsOracle {
    static let name = "event-groups"

    private struct Seen {
        var delivered: Set<Int64> = []
        var acknowledged: Set<Int64> = []
        var lastFirst: [Track: Int64] = [:]
    }

    private unowned let world: World
    private var groups: [String: Seen] = [:]
    private var texts = SortedTable<Int64, String>()
    /// The deliveries of events that the store did not have yet.
    private(set) var earlyCount = 0

    init(_ world: World) { self.world = world }

    private var store: StoreModel { world.nodes[0].store }

    private func fail(_ detail: String) { world.fail(Self.name, detail) }

    /// A hub sends a message.
    func sent(_ message: EventMessage, by node: SimulatedNode) {
        if let (queue, events) = message.deliveries { delivered(events, to: queue, by: node) }
    }

    /// - Parameter node: the primary; nil if it is not known.
    func delivered(_ events: [DeliveredEvent], to queue: QueueName, by node: SimulatedNode?) {
        let terms = store.rows?.queues.groups.first { $0.terms.name == queue }?.terms
        for event in events {
            let (id, shard) = (EventRow.name(of: event.entry), EntryID.shard(of: event.entry))
            let sequence = EntryID.sequence(of: event.entry)
            let json = event.json
            if let before = texts[event.entry], before != json {
                fail("event \(id) was \(before), and is now \(json)")
            }
            texts[event.entry] = json
            if let node, sequence > world.histories[node.index].sequence(shard) {
                fail("group \(queue.text) gets event \(id), which is not committed")
            }
            if sequence > store.highest[shard].sequence {
                earlyCount += 1
                if terms?.isEarly != true {
                    fail("group \(queue.text) gets event \(id) before the store")
                }
            }
            guard groups[queue.text, default: Seen()].delivered.insert(event.entry).inserted else {
                continue
            }
            world.progressed(1)
            let track = Track(shard, isOfWins: json.contains(EventType.rainClaimed.rawValue))
            let last = groups[queue.text]?.lastFirst.updateValue(event.entry, forKey: track) ?? 0
            if last > event.entry, !queue.isSink, queue.text != EventGroupsWorkload.sharedGroup {
                fail("group \(queue.text) first gets event \(id) after \(EventRow.name(of: last))")
            }
        }
    }

    func acknowledged(_ entries: [Int64], by group: String) {
        groups[group, default: Seen()].acknowledged.formUnion(entries)
    }

    /// The first of a group's events that no reader has acknowledged, and that `isExcused` does not accept.
    private func unfinished(
        _ group: QueueRows.Group, isExcused: (Int64, _ isWin: Bool) -> Bool
    ) -> String? {
        guard let rows = store.rows else { return nil }
        let acknowledged = groups[group.terms.name.text]?.acknowledged ?? []
        let filter = group.terms.filter
        let found = rows.events.elements.first { element in
            let (entry, type) = (element.key, element.value.type)
            return !acknowledged.contains(entry)
                && filter.matches(type) && !isExcused(entry, type == EventType.rainClaimed.rawValue)
        }
        return found.map { "event \($0.value.name) of group \(group.terms.name.text)" }
    }

    /// What the store says must be true at every moment, since all nodes may crash then.
    func checkStore() {
        for group in store.rows?.queues.groups ?? [] {
            let skipped = unfinished(group) {
                EntryID.sequence(of: $0) > group.position(of: $0, isWin: $1)
                    || group.rows[$0] != nil
            }
            if let skipped { fail("the store's position skips \(skipped)") }
            for (track, position) in group.positions.sorted(by: { $0.key < $1.key })
            where position > store.marks[track.shard].sequence {
                fail("a position of group \(group.terms.name.text) is beyond the watermark")
            }
        }
    }

    /// An event that its group has still to acknowledge; nil if there is none.
    var waiting: String? {
        (store.rows?.queues.groups ?? []).lazy.compactMap { [self] in
            unfinished($0) { _, _ in false }
        }.first
    }

    func ended() {
        for element in texts.elements {
            let stored = store.rows?.events[element.key].map(CloudEvent.json)
            guard stored != element.value else { continue }
            return fail(
                "a group got \(element.value), but the store has \(stored ?? "no such event")")
        }
    }
}
