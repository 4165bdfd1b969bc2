import EdgeLedger
import EdgeTypes

/// One `EVENTS.READ`, or one wait of a sink's sender.
package final class EventRead {
    package enum Outcome: Sendable {
        case events([DeliveredEvent])
        /// The group does not exist here, or lacks a type that the reader takes.
        case needsGroup
        /// There may be events, but only in the store, which fails.
        case blocked
    }

    /// Nil for a sink's wait, which ends as soon as some node has events.
    fileprivate let page: (count: Int, leaseMs: Int64)?
    fileprivate var deadlineMs: Int64
    /// Until then it waits for a page, and asks no other node.
    fileprivate var pullsUntilMs: Int64 = 0
    /// True once it has found that there are no events yet.
    fileprivate var hasWaited = false
    /// Its page so far, the nodes that have given to it, and how long it waits for the others.
    fileprivate var events: [DeliveredEvent] = []
    fileprivate var givers: Set<Int> = []
    fileprivate var fillsUntilMs = Int64.max
    /// Nil once it has ended.
    fileprivate var then: ((Outcome) -> Void)?

    fileprivate init(
        page: (count: Int, leaseMs: Int64)?, deadlineMs: Int64, then: @escaping (Outcome) -> Void
    ) {
        self.page = page
        self.deadlineMs = deadlineMs
        self.then = then
    }

    fileprivate func end(_ outcome: Outcome) {
        then.take()?(events.isEmpty ? outcome : .events(events))
    }
}

/// A node's readers. They never poll: each node says when it has events, and a read then pulls a page.
final class EventReaders {
    private struct Source {
        /// Nil until the node has replied.
        var supply: Supply?
        var sinceMs: Int64
        var isPulled = false
    }

    /// The reads that want the same events, and what the nodes have said about those.
    private final class Watch {
        let name: QueueName
        let interest: ReaderInterest
        var reads: [EventRead] = []
        var sources: [Int: Source] = [:]
        var renewedMs = Int64.min / 2
        /// Nodes take turns.
        var nextNode = 0
        var needsTurn = false

        init(_ name: QueueName, _ interest: ReaderInterest) {
            self.name = name
            self.interest = interest
        }
    }

    private let post: EventPost
    private let terms: (QueueName) -> QueueTerms?
    private var watches: [Watch] = []

    init(_ post: EventPost, terms: @escaping (QueueName) -> QueueTerms?) {
        self.post = post
        self.terms = terms
    }

    private var nowMs: Int64 { post.host.nowMs }

    /// The next time at which a read's wait ends.
    var deadlineMs: Int64 {
        let nowMs = nowMs
        return watches.reduce(.max) { first, watch in
            watch.reads.reduce(first) { $1.deadlineMs > nowMs ? min($0, $1.deadlineMs) : $0 }
        }
    }

    // MARK: Reads

    func read(
        _ name: QueueName, _ interest: ReaderInterest, page: (count: Int, leaseMs: Int64)?,
        waitMs: Int64, then: @escaping (EventRead.Outcome) -> Void
    ) -> EventRead {
        let read = EventRead(page: page, deadlineMs: nowMs + waitMs, then: then)
        post.run { [self] in
            guard let watch = watch(name, interest) else { return read.end(.needsGroup) }
            watch.reads.append(read)
        }
        return read
    }

    /// Ends the wait of a read whose client has hung up. A client that has only closed its own side
    /// of the connection still gets the events that were there when it asked.
    func cancel(_ read: EventRead) {
        read.deadlineMs = min(read.deadlineMs, nowMs)
        if read.hasWaited { read.end(.events([])) }
        for watch in watches { watch.needsTurn = true }
    }

    func cancelAll() { for read in watches.flatMap(\.reads) { cancel(read) } }

    /// Finds or makes a watch, and has it ask the nodes if that is due. Nil if the queue does not fit.
    private func watch(_ name: QueueName, _ interest: ReaderInterest) -> Watch? {
        guard let terms = terms(name), interest.takes?.isSubset(of: terms.types) ?? true else {
            return nil
        }
        var found = watches.first { $0.name == name && $0.interest == interest }
        if found == nil {
            found = Watch(name, interest)
            watches += found.map { [$0] } ?? []
        }
        if let found { renew(found, terms) }
        return found
    }

    private func renew(_ watch: Watch, _ terms: QueueTerms) {
        let nowMs = nowMs
        watch.needsTurn = true
        // This node's own reply costs nothing, and knows of the leases that have just ended.
        var asked = [post.own]
        if nowMs - watch.renewedMs >= EventPace.renewalMs {
            let isTrusted = nowMs - watch.renewedMs < 2 * EventPace.renewalMs
            asked += post.host.peers
            watch.sources = watch.sources.filter {
                asked.contains($0.key) && (isTrusted || $0.value.supply == nil)
            }
            watch.renewedMs = nowMs
        }
        for node in asked {
            if watch.sources[node] == nil { watch.sources[node] = Source(sinceMs: nowMs) }
            post.tell(.watch(watch.interest), terms, to: node)
        }
    }

    func take(_ supply: Supply, of name: QueueName, _ interest: ReaderInterest, from node: Int) {
        guard let watch = watches.first(where: { $0.name == name && $0.interest == interest })
        else {
            return
        }
        note(supply, of: node, in: watch)
    }

    private func note(_ supply: Supply, of node: Int, in watch: Watch) {
        let before = watch.sources[node]
        let sinceMs = before?.supply == supply ? before?.sinceMs : nil
        watch.sources[node] = Source(supply: supply, sinceMs: sinceMs ?? nowMs)
        watch.needsTurn = true
    }

    /// The queue's terms have changed, or it is gone. What the nodes have said is then out of date.
    func restart(_ name: QueueName) {
        for watch in watches where watch.name == name {
            (watch.sources, watch.renewedMs) = ([:], .min / 2)
            guard !watch.reads.isEmpty, self.watch(name, watch.interest) == nil else { continue }
            for read in exchange(&watch.reads, with: []) { read.end(.needsGroup) }
        }
    }

    func tick() {
        let nowMs = nowMs
        watches.removeAll { $0.reads.isEmpty && nowMs - $0.renewedMs > 10 * EventPace.renewalMs }
        for watch in watches where !watch.reads.isEmpty {
            watch.needsTurn = true
            guard nowMs - watch.renewedMs >= EventPace.renewalMs, let terms = terms(watch.name)
            else { continue }
            renew(watch, terms)
        }
    }

    func takeTurns() {
        for watch in watches where exchange(&watch.needsTurn, with: false) && !watch.reads.isEmpty {
            guard let terms = terms(watch.name) else { continue }
            for read in watch.reads where read.then != nil { advance(read, watch, terms) }
            watch.reads.removeAll { $0.then == nil }
        }
    }

    private func advance(_ read: EventRead, _ watch: Watch, _ terms: QueueTerms) {
        let nowMs = nowMs
        guard nowMs < read.fillsUntilMs else { return read.end(.events([])) }
        guard read.pullsUntilMs <= nowMs else { return }
        let sources = watch.sources.filter { !read.givers.contains($0.key) }
        let hasPatience = nowMs < read.deadlineMs + EventPace.storePatienceMs
        let ready = sources.filter { $0.value.supply == .ready && !$0.value.isPulled }.keys
            .sorted()
        if hasPatience, let node = ready.first(where: { $0 >= watch.nextNode }) ?? ready.first {
            guard let page = read.page else { return read.end(.events([])) }
            return pull(page, for: read, from: node, watch, terms)
        }
        let mayHaveEvents = sources.values.contains { source in
            let isRecent = nowMs - source.sinceMs < EventPace.peerPatienceMs
            return source.supply == .loading
                || (isRecent && (source.supply == nil || source.isPulled))
        }
        if !mayHaveEvents { read.hasWaited = true }
        guard read.events.isEmpty else { return mayHaveEvents ? () : read.end(.events([])) }
        guard nowMs >= read.deadlineMs, read.page == nil || !(mayHaveEvents && hasPatience) else {
            return
        }
        let isBlocked = watch.sources.values.contains {
            $0.supply == .blocked || $0.supply == .loading
        }
        read.end(isBlocked ? .blocked : .events([]))
    }

    private func pull(
        _ page: (count: Int, leaseMs: Int64), for read: EventRead, from node: Int, _ watch: Watch,
        _ terms: QueueTerms
    ) {
        watch.sources[node] = Source(supply: .ready, sinceMs: nowMs, isPulled: true)
        (watch.nextNode, read.pullsUntilMs) = (node + 1, nowMs + EventPace.peerPatienceMs)
        let request = EventMessage.Body.pull(
            watch.interest, count: page.count - read.events.count, leaseMs: page.leaseMs)
        post.ask(request, terms, of: node, withinMs: EventPace.pullMs) { [unowned self] reply in
            guard case .page(let events, let supply)? = reply else { return }
            note(supply, of: node, in: watch)
            read.pullsUntilMs = 0
            guard !events.isEmpty else { return }
            // A page that is late may no longer fit.
            guard read.then != nil, read.events.count + events.count <= page.count else {
                return giveBack(events, terms)
            }
            read.events += events
            read.givers.insert(node)
            // Unless the reader is in a hurry, or a last attempt may have to come alone, the other
            // nodes fill the page.
            let bytes = read.events.reduce(0) { $0 + $1.bytes }
            guard !terms.isEarly, terms.attemptLimit == nil, read.events.count < page.count,
                bytes < QueueLimits.pageBytes / 4
            else { return read.end(.events([])) }
            read.fillsUntilMs = min(read.fillsUntilMs, nowMs + EventPace.fillingMs)
        }
    }

    /// Returns events that have reached no reader. That uses none of their attempts.
    func giveBack(_ events: [DeliveredEvent], _ terms: QueueTerms) {
        let verdicts = ShardVerdict.all(of: events.map(\.entry))
        EventSettlement(post, terms, .giveBack(delayMs: 0, failure: nil)) { _ in }.send(verdicts)
    }

    // MARK: Sinks

    /// Reads a page from all nodes that have something for a sender.
    func page(
        of name: QueueName, _ partitions: Partitions, _ request: SinkRequest,
        then: @escaping (SinkPage?) -> Void
    ) {
        let interest = ReaderInterest(partitions: partitions)
        guard let watch = watch(name, interest), let terms = terms(name) else { return then(nil) }
        let nodes = watch.sources.filter { node, source in
            node == post.own || source.supply.map { $0 != .empty } == true
        }.keys.sorted()
        var share = request
        let busy = max(1, nodes.count { watch.sources[$0]?.supply == .ready })
        share.count = (request.count + busy - 1) / busy
        post.ask(.peek(interest, share), terms, ofAll: nodes, withinMs: EventPace.peerPatienceMs) {
            [unowned self] replies in
            var page = SinkPage(keepsOrder: request.keepsOrder, partitions: partitions)
            for (node, reply) in replies {
                guard case .sinkPage(let part, let supply)? = reply else {
                    // It is asked again once it has replied to a watch.
                    watch.sources[node]?.supply = nil
                    continue
                }
                note(supply, of: node, in: watch)
                page.add(part)
            }
            page.alternateTracks()
            then(page)
        }
    }
}

extension SinkPage {
    /// Adds another primary's page. If both have a shard, only the first one's events stay.
    fileprivate mutating func add(_ other: SinkPage) {
        let taken = Set(starts.keys.map(\.shard)).union(retries.map(\.shard))
        retries += other.retries.filter { !taken.contains($0.shard) }
        fresh += other.fresh.filter { !taken.contains($0.shard) }
        starts.merge(other.starts.filter { !taken.contains($0.key.shard) }) { first, _ in first }
        heldSubjects.formUnion(other.heldSubjects)
        isPartial = isPartial || other.isPartial
    }

    /// Lets wins and other events take turns, since a sender may get through only a part of the page.
    fileprivate mutating func alternateTracks() {
        guard starts.keys.contains(where: \.isOfWins) else { return }
        let tracks = Dictionary(grouping: fresh) { track(of: $0).isOfWins }
        guard let wins = tracks[true], let others = tracks[false] else { return }
        let pairs = min(wins.count, others.count)
        fresh = zip(others, wins).flatMap { [$0, $1] }
        fresh += others[pairs...]
        fresh += wins[pairs...]
    }
}
