import EdgeReconciler
import EdgeTypes

/// A node's part in the delivery of events to consumer groups and sinks.
///
/// It does no I/O and reads no clock, so the server and the simulator run it unchanged. All methods
/// are called on one thread, and so are the closures that they are given. The folder's `README.md`
/// shows the parts.
package final class EventHub {
    package struct Settings: Sendable {
        /// This node's number in its cluster.
        package var node = 0
        package var shards: Int
        package var cores: Int
        package var isReplicated = false
        /// The shards of a node whose store has no others. Its hub then works alone.
        package var ownShards: Set<ShardID>?
        /// The extra types that this node writes to the outbox.
        package var written: ExtraEvents = []
        package var ringBytes = 64 << 20
        /// The most dead letters of one queue.
        package var deadLimit = 100_000
        /// The events a second from which on those of one queue gather. So it also limits the pages.
        package var busyRate = 2_000

        package init(shards: Int, cores: Int) {
            self.shards = shards
            self.cores = cores
        }

        /// True if this hub or its peers deliver the shard's events.
        func covers(_ shard: ShardID) -> Bool {
            ownShards?.contains(shard) ?? (Int(shard) < shards)
        }
    }

    private let post: EventPost
    private let dispatcher: EventDispatcher
    private let readers: EventReaders
    private let book: TermsBook
    private var tickedMs = Int64.min / 2
    /// The other nodes' senders of sinks, in the order in which they were last heard.
    private var senders: [(sender: SinkSender, node: Int, atMs: Int64)] = []

    /// - Parameters:
    ///   - observer: sees each message that the hub sends, also to itself.
    ///   - onTerms: is given each queue's new terms, or nil when the queue is removed.
    package init(
        _ settings: Settings, host: any EventHost, observer: ((EventMessage) -> Void)? = nil,
        onTerms: @escaping (QueueName, QueueTerms?) -> Void = { _, _ in }
    ) {
        post = EventPost(host, own: settings.node)
        dispatcher = EventDispatcher(post, settings)
        readers = EventReaders(post) { [dispatcher] in dispatcher[$0]?.terms }
        book = TermsBook(post, dispatcher, readers)
        post.observer = observer
        post.receiver = { [unowned self] in handle($0, from: $1) }
        post.whenIdle = { [unowned self] in
            dispatcher.takeTurns()
            post.run(ifIdle: readers.takeTurns)
            post.run(ifIdle: dispatcher.tellPeers)
        }
        dispatcher.onTerms = onTerms
        dispatcher.onOtherTerms = { [unowned book] in book.readSoon() }
    }

    package var ringBytes: Int { dispatcher.ring.bytes }
    package var evictedCount: UInt64 { dispatcher.ring.evictedCount }
    package var hasQueues: Bool { !dispatcher.queues.isEmpty }
    package var hasCalls: Bool { post.hasCalls }

    package func terms(of name: QueueName) -> QueueTerms? { dispatcher[name]?.terms }

    // MARK: From the node

    /// When `tick` is due; nil if the hub has nothing to do. It may change with any call.
    package var deadlineMs: Int64? {
        guard hasQueues || post.hasCalls || !book.isKnown else { return nil }
        return min(tickedMs + EventPace.tickMs, readers.deadlineMs, dispatcher.gatheredMs)
    }

    package func tick() {
        post.run { [self] in
            dispatcher.endGathering()
            readers.tick()
            guard post.host.nowMs - tickedMs >= EventPace.tickMs else { return }
            tickedMs = post.host.nowMs
            post.expire()
            book.tick()
            dispatcher.tick()
        }
    }

    package func take(_ news: LogNews) { post.run { [self] in dispatcher.take(news) } }

    /// The store has these shards' entries up to these sequences.
    package func noteStored(_ marks: [(shard: ShardID, sequence: UInt64)]) {
        post.run { [self] in
            for mark in marks where Int(mark.shard) < dispatcher.settings.shards {
                dispatcher.noteStored(mark.shard, mark.sequence)
            }
        }
    }

    /// The store has lost entries, so it may also have lost terms, progress and dead letters.
    package func noteStoreWentBack() {
        post.run { [self] in
            book.readSoon()
            dispatcher.reloadAll()
        }
    }

    package func receive(_ message: EventMessage, from node: Int) {
        post.receive(message, from: node)
    }

    /// Makes the reads that wait reply now.
    package func endWaits() { post.run(readers.cancelAll) }

    /// Saves all progress, with the leases, as far as the store takes it. For a node that stops.
    package func flush(then: @escaping () -> Void) {
        func check() {
            guard !dispatcher.isFlushed else { return then() }
            post.wait(ms: 0, then: check)
        }
        post.run { [self] in
            dispatcher.isFlushing = true
            for queue in dispatcher.queues { dispatcher.syncWithStore(queue) }
            check()
        }
    }

    // MARK: Changes of the store

    /// Reads the store's list of queues. `then` is told whether that has worked.
    package func refresh(then: @escaping (Bool) -> Void) {
        post.run { [self] in book.read(then: then) }
    }

    /// Call it after changing some queues in the store, or the texts of events. It returns once the
    /// other nodes know, or have been silent for a moment.
    package func announce(_ names: [QueueName], then: @escaping (Bool) -> Void) {
        let before = names.map { terms(of: $0) }
        refresh { [self] isRead in
            guard isRead else { return then(false) }
            var changes = zip(names, before).compactMap {
                name, old -> (QueueTerms?, isDropped: Bool)? in
                terms(of: name).map { ($0, false) } ?? old.map { ($0, true) }
            }
            if changes.isEmpty { changes = [(nil, false)] }
            var missing = changes.count
            for (terms, isDropped) in changes {
                post.ask(
                    .announce(isDropped: isDropped), terms, ofAll: [post.own] + post.host.peers,
                    withinMs: EventPace.peerPatienceMs
                ) { _ in
                    missing -= 1
                    if missing == 0 { then(true) }
                }
            }
        }
    }

    // MARK: Groups

    /// - Parameter takes: the types that the reader takes; nil for all of the group's.
    package func read(
        _ group: String, takes: EventTypes?, count: Int, leaseMs: Int64, waitMs: Int64,
        then: @escaping (EventRead.Outcome) -> Void
    ) -> EventRead {
        readers.read(
            .group(group), ReaderInterest(takes: takes), page: (count, leaseMs), waitMs: waitMs,
            then: then)
    }

    package func cancel(_ read: EventRead) { post.run { [self] in readers.cancel(read) } }

    /// - Parameter then: is given nil if some shard's primary was not reached.
    package func settle(
        _ verdict: ReaderVerdict, _ entries: [Int64], of terms: QueueTerms,
        then: @escaping (SettledEvents?) -> Void
    ) {
        let parts = ShardVerdict.all(of: entries).filter { dispatcher.settings.covers($0.shard) }
        post.run { [self] in EventSettlement(post, terms, verdict, then: then).send(parts) }
    }

    /// The figures of one queue, or of all groups by name; nil if some shard's are not known.
    package func measure(_ name: QueueName?, then: @escaping ([QueueStanding]?) -> Void) {
        post.run { [self] in
            let all = measured(name).map(\.terms).sorted { $0.name.text < $1.name.text }
            guard !all.isEmpty else { return then(book.isKnown && name == nil ? [] : nil) }
            post.ask(
                .measure, name == nil ? nil : all[0], ofAll: [post.own] + post.host.peers,
                withinMs: EventPace.peerPatienceMs
            ) { [self] in then(sum($0.compactMap(\.reply), all)) }
        }
    }

    private func measured(_ name: QueueName?) -> [QueueState] {
        dispatcher.allTerms.filter { name == nil ? !$0.name.isSink : $0.name == name }
            .compactMap { dispatcher[$0.name] }
    }

    private func sum(_ replies: [EventMessage.Body], _ all: [QueueTerms]) -> [QueueStanding]? {
        var found: [String: (standing: QueueStanding, shards: Int)] = [:]
        for case .standings(let standings, let shards) in replies {
            for standing in standings {
                var total = found[standing.name] ?? (QueueStanding(name: standing.name), 0)
                total.standing.add(standing)
                found[standing.name] = (total.standing, total.shards + shards)
            }
        }
        var standings: [QueueStanding] = []
        let shards = dispatcher.settings.ownShards?.count ?? dispatcher.settings.shards
        for terms in all {
            guard let total = found[terms.name.text], total.shards >= shards else { return nil }
            var standing = total.standing
            (standing.types, standing.attemptLimit) = (terms.filterText, terms.attemptLimit)
            standing.isEarly = terms.isEarly
            standings.append(standing)
        }
        return standings
    }

    // MARK: Sinks

    /// - Parameter then: is given nil if this node does not know the sink.
    package func page(
        of sink: String, _ partitions: Partitions, _ request: SinkRequest,
        then: @escaping (SinkPage?) -> Void
    ) {
        post.run { [self] in readers.page(of: .sink(sink), partitions, request, then: then) }
    }

    /// Waits until some node has new events in these partitions, or for `waitMs`.
    package func awaitEvents(
        of sink: String, _ partitions: Partitions, waitMs: Int64, then: @escaping () -> Void
    ) {
        let interest = ReaderInterest(partitions: partitions)
        _ = readers.read(.sink(sink), interest, page: nil, waitMs: waitMs) { _ in then() }
    }

    package func commit(
        _ progress: QueueProgress, of page: SinkPage, sink: String,
        then: @escaping (SettledEvents?) -> Void
    ) {
        post.run { [self] in
            guard let terms = terms(of: .sink(sink)) else { return then(nil) }
            EventSettlement(post, terms, .acknowledge, then: then)
                .send(ShardVerdict.all(of: progress, page))
        }
    }

    package func announce(_ sender: SinkSender) {
        let terms = terms(of: .sink(sender.sink))
        for node in post.host.peers { post.tell(.sender(sender), terms, to: node) }
    }

    /// The other nodes that have said lately that they send a sink's events.
    package func senders(of sink: String) -> [SinkSender] {
        senders.removeAll { post.host.nowMs - $0.atMs >= EventPace.senderMs }
        return senders.map(\.sender).filter { $0.sink == sink && $0.seat != nil }
    }

    /// True if these nodes, and all that run or hold a shard, have said lately that this is their wish.
    package func isUnanimous(_ wish: SinkWish, of sink: String, among planned: Set<Int>) -> Bool {
        var nodes = planned.union(post.host.peers)
        for shard in 0..<dispatcher.settings.shards {
            let holders = post.host.holders(of: ShardID(shard))
            guard !holders.isEmpty else { return false }
            nodes.formUnion(holders)
        }
        let agreeing = senders.filter {
            post.host.nowMs - $0.atMs < EventPace.senderMs && $0.sender.sink == sink
                && $0.sender.wish == wish
        }
        return nodes.isSubset(of: agreeing.map(\.node) + [post.own])
    }

    // MARK: Messages

    private func handle(_ message: EventMessage, from node: Int) {
        func reply(_ body: EventMessage.Body) { post.reply(body, to: message, of: node) }
        if case .announce(isDropped: true) = message.body {
            message.terms.map(book.forget)
        } else if !message.isReply {
            message.terms.map(book.learn)
        }
        let queue = message.terms.flatMap { terms in
            dispatcher[terms.name].flatMap { $0.terms.incarnation == terms.incarnation ? $0 : nil }
        }
        func supply(_ interest: ReaderInterest, passesOver: Bool = false) -> Supply {
            guard let queue else {
                book.readSoon()
                return .empty
            }
            return dispatcher.watch(queue, interest, by: node, passesOver: passesOver)
        }
        switch message.body {
        case .announce:
            for queue in dispatcher.queues { dispatcher.forgetTexts(of: queue, before: .max) }
            reply(.noted)
        case .watch(let interest):
            post.tell(
                .supply(interest, supply(interest, passesOver: true)), message.terms, to: node)
        case .supply(let interest, let supply):
            if let name = message.terms?.name {
                readers.take(supply, of: name, interest, from: node)
            }
        case .pull(let interest, let count, let leaseMs):
            let events = queue.map {
                dispatcher.page(of: $0, for: interest, count: count, leaseMs: leaseMs)
            }
            reply(.page(events ?? [], supply(interest)))
        case .page(let events, _):
            if let terms = message.terms, !events.isEmpty { readers.giveBack(events, terms) }
        case .peek(let interest, let request):
            let page = queue.map { dispatcher.page(of: $0, for: interest, request) }
            reply(.sinkPage(page ?? SinkPage(keepsOrder: false, partitions: []), supply(interest)))
        case .settle(let verdict, let parts):
            let done = queue.map { dispatcher.settle(verdict, parts, in: $0) }
            reply(.settled(done?.result ?? SettledEvents(), unserved: done?.unserved ?? []))
        case .share(let images, let isOfWins):
            if let part = isOfWins ? queue?.wins : queue, let terms = message.terms {
                dispatcher.take(images, terms, in: part)
            }
        case .measure:
            dispatcher.measure(measured(message.terms?.name)) { [post] in
                post.reply(.standings($0, shards: $1), to: message, of: node)
            }
        case .sender(let sender):
            senders.removeAll { $0.sender.sink == sender.sink && $0.sender.node == sender.node }
            senders.append((sender, node, post.host.nowMs))
        case .noted, .sinkPage, .settled, .standings: break
        }
    }
}
