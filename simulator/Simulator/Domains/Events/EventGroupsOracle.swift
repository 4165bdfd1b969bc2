import EdgeLedger
import EdgeReconciler
import EdgeTypes
import EventDelivery

/// Consumer groups skip no event, get each shard's events in order the first time, and get one text
/// for an event, whether it comes from the ring or from the store.
final class EventGroupsOracle {
    static let name = "event-groups"

    private struct Seen {
        var delivered: Set<Int64> = []
        var acknowledged: Set<Int64> = []
        var lastFirst: [ShardID: Int64] = [:]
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
        guard let (queue, events) = message.deliveries else { return }
        let terms = store.rows?.queues.groups.first { $0.terms.name == queue }?.terms
        for event in events {
            let (id, shard) = (EventRow.name(of: event.entry), EntryID.shard(of: event.entry))
            let sequence = EntryID.sequence(of: event.entry)
            if let before = texts[event.entry], before != event.json {
                fail("event \(id) was \(before), and is now \(event.json)")
            }
            texts[event.entry] = event.json
            if sequence > world.histories[node.index].sequence(shard) {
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
            let last = groups[queue.text]?.lastFirst.updateValue(event.entry, forKey: shard) ?? 0
            if last > event.entry, queue.text != EventGroupsWorkload.sharedGroup {
                fail("group \(queue.text) first gets event \(id) after \(EventRow.name(of: last))")
            }
        }
    }

    func acknowledged(_ entries: [Int64], by group: String) {
        groups[group, default: Seen()].acknowledged.formUnion(entries)
    }

    /// The first of a group's events up to `last` that no reader has acknowledged, and that `isExcused`
    /// does not accept.
    private func unfinished(
        _ group: QueueRows.Group, upTo last: (ShardID) -> UInt64, isExcused: (Int64) -> Bool
    ) -> String? {
        guard let rows = store.rows else { return nil }
        let acknowledged = groups[group.terms.name.text]?.acknowledged ?? []
        let filter = EventFilter(unchecked: group.terms.filterText)
        let found = rows.events.elements.first { element in
            let (entry, type) = (element.key, element.value.type)
            return !acknowledged.contains(entry)
                && EntryID.sequence(of: entry) <= last(EntryID.shard(of: entry))
                && (type == EventType.rainClaimed.rawValue
                    ? group.terms.takesWins : filter.matches(type))
                && !isExcused(entry)
        }
        return found.map { "event \($0.value.name) of group \(group.terms.name.text)" }
    }

    /// What the store says must be true at every moment, since all nodes may crash then.
    func checkStore() {
        for group in store.rows?.queues.groups ?? [] {
            let skipped = unfinished(
                group, upTo: { group.positions[$0] ?? 0 }, isExcused: { group.rows[$0] != nil })
            if let skipped { fail("the store's position skips \(skipped)") }
            for (shard, position) in group.positions.sorted(by: { $0.key < $1.key })
            where position > store.marks[shard].sequence {
                fail("a position of group \(group.terms.name.text) is beyond the watermark")
            }
        }
    }

    /// An event that its group has still to acknowledge; nil if there is none.
    var waiting: String? {
        (store.rows?.queues.groups ?? []).lazy.compactMap { [self] in
            unfinished($0, upTo: { _ in .max }, isExcused: { _ in false })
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
