import EdgeMachine
import EdgeTypes
import EdgeWire

/// Copies the events of one core's entries into news for the hub. It runs on the core's loop.
///
/// A backup's events go to the hub as they are. A primary's wait here until every member holds their
/// entry and this node has synced it, so the hub may deliver all that it has of a shard that it leads.
package final class EventTap {
    private final class Shard {
        let id: ShardID
        /// The last entry that was read, and the last one that the hub was or will be told of.
        var last: UInt64
        var told: UInt64
        var incarnation: UInt32
        var isServing = false
        /// See `StepEvents.event`.
        var unerasedFrom: UInt64
        /// The events of the step that is being read.
        var events: [RecentEvent] = []
        var isInStep = false
        /// True if the ring must forget the shard's earlier events.
        var mustRestart = true
        /// What waits for its commit, oldest first.
        var held: [(position: UInt64, through: UInt64, item: LogNews.Item)] = []

        init(_ id: ShardID, _ end: LogEnd, nextOrder: UInt64) {
            self.id = id
            (last, told, incarnation) = (end.sequence, end.sequence, end.incarnation)
            unerasedFrom = nextOrder
        }
    }

    /// A backup's events wake the hub only once they are so many, or at the next `sweep`.
    private static let lazyCount = 1_024

    private unowned let log: any TappedLog
    private var capture: Capture
    private var maker: StepEvents
    private let shards: [Shard]
    /// By shard of the cluster.
    private var byID: [Shard?]
    private var inStep: [Shard] = []
    private var holding: [Shard] = []
    private var news: LogNews
    private var lazyEvents = 0
    private var isUrgent = true
    private var wantsSync = false

    /// - Parameter position: the end of the core's lane, here and below.
    package init(_ log: any TappedLog, core: Int, _ capture: Capture, position: UInt64) {
        self.log = log
        self.capture = capture
        maker = StepEvents(capture)
        news = LogNews(core: core)
        shards = log.tappedShards.map {
            Shard($0, log.end(of: $0), nextOrder: log.nextOrderNumber(of: $0))
        }
        byID = Array(repeating: nil, count: Int(shards.last?.id ?? 0) + 1)
        for shard in shards {
            byID[Int(shard.id)] = shard
            settle(shard, position, isTakeover: false)
        }
    }

    package func change(to next: Capture, position: UInt64) {
        guard next != capture else { return }
        sweep(position: position)
        let isNewSource = next.installation != capture.installation
        (capture, maker) = (next, StepEvents(next))
        for shard in shards {
            add(isNewSource ? .restart(next.types) : .capture(next.types), shard, position)
        }
    }

    /// Reads the entries of a step that has just ended. O(1) if no type is captured.
    package func read(_ entries: UnsafeRawBufferPointer, position: UInt64) {
        guard !capture.types.isEmpty, !entries.isEmpty else { return }
        maker.beginStep()
        var offset = 0
        while offset < entries.count {
            guard let frame = try? JournalFrame.parse(entries, at: offset),
                let shard = byID[Int(frame.shard)]
            else { preconditionFailure("the core has written a bad entry") }
            offset += frame.length
            if !shard.isInStep { inStep.append(shard) }
            shard.isInStep = true
            if frame.sequence != shard.last + 1 || StepEvents.isErasure(frame) {
                shard.mustRestart = true
            }
            shard.last = frame.sequence
            let from = shard.unerasedFrom
            guard let event = maker.event(of: frame, in: entries, log, unerasedFrom: from) else {
                continue
            }
            shard.events.append(event)
            if shard.isServing, capture.early.has(event.type) { wantsSync = true }
        }
        for shard in inStep {
            shard.isInStep = false
            settle(shard, position, tellsProgress: false)
        }
        inStep.removeAll(keepingCapacity: true)
    }

    /// Call it after a step in which the core began or ceased to serve a shard.
    package func check(_ id: ShardID, position: UInt64) {
        if let shard = byID[Int(id)] { settle(shard, position) }
    }

    /// Tells the hub how far the logs have come without events. Call it about twice a second.
    package func sweep(position: UInt64) {
        for shard in shards { settle(shard, position) }
        if !news.items.isEmpty { isUrgent = true }
    }

    /// True if something waits for entries that the journal may not be syncing yet.
    package func takeSyncRequest() -> Bool { exchange(&wantsSync, with: false) }

    /// - Parameter synced: the end of what is on the disk.
    /// - Returns: nil if the hub need not be woken.
    package func takeNews(synced: UInt64) -> LogNews? {
        if !holding.isEmpty {
            for shard in holding where shard.held.first?.position ?? .max <= synced {
                let committed = log.end(of: shard.id).committed
                let ready = shard.held.prefix { $0.position <= synced && $0.through <= committed }
                for held in ready { news.items.append((shard.id, held.through, held.item)) }
                if !ready.isEmpty { isUrgent = true }
                shard.held.removeFirst(ready.count)
            }
            holding.removeAll { $0.held.isEmpty }
        }
        guard isUrgent || lazyEvents >= Self.lazyCount else { return nil }
        (isUrgent, lazyEvents) = (false, 0)
        return exchange(&news, with: LogNews(core: news.core))
    }

    /// Compares a shard with its log, and passes on what has changed.
    private func settle(
        _ shard: Shard, _ position: UInt64, isTakeover: Bool = true, tellsProgress: Bool = true
    ) {
        let end = log.end(of: shard.id)
        let isDropped = end.incarnation != shard.incarnation
        if shard.isServing, !end.isServing || isDropped { stopServing(shard, epoch: end.epoch) }
        if isDropped || (end.sequence != shard.last && !capture.types.isEmpty) {
            shard.mustRestart = true
        }
        (shard.last, shard.incarnation) = (end.sequence, end.incarnation)
        let isStarting = end.isServing && !shard.isServing
        if isStarting {
            let role = LogNews.Role.starting(isTakeover: isTakeover)
            news.items.append((shard.id, shard.told, .role(role, epoch: end.epoch)))
            (shard.isServing, isUrgent, wantsSync) = (true, true, true)
        }
        if shard.mustRestart {
            (shard.mustRestart, shard.events) = (false, [])
            shard.unerasedFrom = log.nextOrderNumber(of: shard.id)
            add(.restart(capture.types), shard, position)
        } else if !shard.events.isEmpty || (tellsProgress && shard.told != shard.last) {
            if !shard.isServing { lazyEvents += shard.events.count }
            add(.events(exchange(&shard.events, with: [])), shard, position)
        }
        if isStarting { add(.role(.primary, epoch: end.epoch), shard, position) }
    }

    private func stopServing(_ shard: Shard, epoch: UInt32) {
        (shard.isServing, isUrgent) = (false, true)
        news.items.append((shard.id, shard.told, .role(.backup, epoch: epoch)))
        for held in exchange(&shard.held, with: []) {
            if case .role = held.item { continue }
            news.items.append((shard.id, held.through, held.item))
        }
        holding.removeAll { $0 === shard }
    }

    private func add(_ item: LogNews.Item, _ shard: Shard, _ position: UInt64) {
        shard.told = shard.last
        guard shard.isServing else { return news.items.append((shard.id, shard.last, item)) }
        if shard.held.isEmpty { holding.append(shard) }
        shard.held.append((position, shard.last, item))
    }
}
