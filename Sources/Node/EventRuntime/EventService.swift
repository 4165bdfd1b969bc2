import EdgeBus
import EdgeJournal
import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventDelivery
import EventQueues
import Logging
import NIOCore
import NIOPosix
import Synchronization

/// Runs a node's `EventHub` on one thread, and gives it the clock, the store and the bus.
///
/// Any thread may call it. The members of `EventHost` are for the hub alone.
package final class EventService: EventHost, @unchecked Sendable {
    // SAFETY: the hub and its timer are used only on `eventLoop`. All other state guards itself.

    /// The rest of the node. The closures may be called on any thread.
    package struct Node: Sendable {
        package var installation: @Sendable () -> Installation? = { nil }
        package var peers: @Sendable () -> [Int] = { [] }
        package var planned: @Sendable () -> Set<Int> = { [] }
        package var holders: @Sendable (ShardID) -> [Int] = { _ in [] }
        package var send: @Sendable ([UInt8], _ node: Int) -> Void = { _, _ in }
        package var capture: @Sendable (Capture) -> Void = { _ in }
        /// Jobs fail at once while its breaker is open.
        package var reconciler: Reconciler?

        package init() {}
    }

    /// How often the hub is given all of the reconciler's watermarks, besides those of each batch.
    private static let upkeepMs: Int64 = 500
    /// News does not wake the hub if its timer is due within this time.
    private static let newsMs: Int64 = 3

    private let settings: EventHub.Settings
    private let time: NodeTime
    private let log: Logger
    /// Nil if the hub has no thread of its own.
    private let group: MultiThreadedEventLoopGroup?
    private let eventLoop: any EventLoop
    private let connections: EventConnections
    private let isOpen = Mutex(true)
    private let wantsMarks = Atomic(false)
    private let figures = Mutex((ringBytes: 0, evictedCount: UInt64(0)))
    private let knownTerms = Mutex([QueueName: QueueTerms]())
    /// The news that the hub takes before its next action, and whether such an action is due soon.
    private let inbox = Mutex((news: [LogNews](), isTakenSoon: false))

    private var node = Node()
    private lazy var hub = EventHub(
        settings, host: self,
        onTerms: { [unowned self] name, terms in knownTerms.withLock { $0[name] = terms } })
    private var timer: (task: Scheduled<Void>, atMs: Int64)?
    /// True once the hub may use the store by itself.
    private var isStarted = false
    private var wentBack: UInt64 = 0
    private var upkeepAtMs: Int64 = 0
    private var warnedMs = Int64.min / 2

    /// - Parameter loops: the node's event loops, which must outlive `stop`. A lone one also runs the
    ///   hub, because a second thread on the same core would only add a wake-up to each hop. Several
    ///   get a thread for the hub, so that none of them has to do the work of all.
    package init(
        _ settings: EventHub.Settings, loops: any EventLoopGroup, store: StoreURL, time: NodeTime,
        log: Logger
    ) {
        self.settings = settings
        self.time = time
        self.log = log
        group = settings.cores == 1 ? nil : MultiThreadedEventLoopGroup(numberOfThreads: 1)
        eventLoop = group?.next() ?? loops.next()
        connections = EventConnections(store, threads: 3)
        if group != nil { eventLoop.execute { ThreadName.set("event-hub") } }
    }

    /// True if each node of the cluster has a store of its own, so that they share no queue.
    package var isAlone: Bool { settings.ownShards != nil }
    package var ringLimitBytes: Int { settings.ringBytes }
    package var ringFigures: (ringBytes: Int, evictedCount: UInt64) { figures.withLock { $0 } }

    /// As `EventHub.terms`, without a call of the hub.
    package func terms(of name: QueueName) -> QueueTerms? { knownTerms.withLock { $0[name] } }

    package func attach(_ node: Node) { post { [self] _ in self.node = node } }

    /// Lets the hub look for queues in the store.
    package func start() { post { [self] _ in isStarted = true } }

    /// Saves the queues' progress, if the store takes it soon, and ends the hub.
    package func stop() async {
        _ = await call { [self] hub, done in
            var once: (() -> Void)? = { done(()) }
            hub.flush { once.take()?() }
            eventLoop.assumeIsolated().scheduleTask(in: .seconds(2)) { once.take()?() }
        }
        _ = await call { [self] _, done in
            isOpen.withLock { $0 = false }
            timer.take()?.task.cancel()
            done(())
        }
        connections.stopSoon()
        try? await group?.shutdownGracefully()
    }

    // MARK: Calls of the hub

    /// Runs an action on the hub's thread.
    ///
    /// - Returns: false, and nothing runs, once the service has stopped.
    @discardableResult
    package func post(_ action: @escaping @Sendable (EventHub) -> Void) -> Bool {
        isOpen.withLock { isOpen in
            if isOpen { eventLoop.execute { [self] in run(action) } }
            return isOpen
        }
    }

    /// Runs an action on the hub's thread, and waits for its result.
    ///
    /// - Returns: nil once the service has stopped.
    package func call<Result: Sendable>(
        _ action: @escaping @Sendable (EventHub, _ done: @escaping (Result) -> Void) -> Void
    ) async -> Result? {
        await withUnsafeContinuation { (continuation: UnsafeContinuation<Result?, Never>) in
            let isPosted = post { hub in action(hub) { continuation.resume(returning: $0) } }
            if !isPosted { continuation.resume(returning: nil) }
        }
    }

    /// As `EventHub.isUnanimous`, among all nodes of the topology.
    package func isUnanimous(_ wish: SinkWish, of sink: String) async -> Bool {
        let found: Bool? = await call { [self] hub, done in
            done(hub.isUnanimous(wish, of: sink, among: node.planned()))
        }
        return found == true
    }

    /// As `EventHub.read`. `then` may be called on any thread.
    package func read(
        _ group: String, takes: EventTypes?, count: Int, leaseMs: Int64, waitMs: Int64,
        _ wait: EventWait, then: @escaping @Sendable (EventRead.Outcome) -> Void
    ) {
        let isPosted = post { hub in
            wait.read = hub.read(
                group, takes: takes, count: count, leaseMs: leaseMs,
                waitMs: wait.isEnded ? 0 : waitMs, then: then)
        }
        if !isPosted { then(.events([])) }
    }

    /// Ends a read's wait, also one that has yet to begin. No event is lost.
    package func end(_ wait: EventWait) {
        wait.hasEnded.store(true, ordering: .relaxed)
        post { wait.read.map($0.cancel) }
    }

    package func take(_ news: LogNews) {
        let isTakenSoon = inbox.withLock {
            $0.news.append(news)
            return exchange(&$0.isTakenSoon, with: true)
        }
        if !isTakenSoon { post { _ in } }
    }

    package func noteStored(_ ranges: [ShardRange]) {
        guard wantsMarks.load(ordering: .relaxed), !ranges.isEmpty else { return }
        post { $0.noteStored(ranges.map { ($0.shard, $0.to.sequence) }) }
    }

    package func receive(_ bytes: [UInt8], from node: Int) {
        guard !isAlone else { return }
        post { [self] hub in
            guard let message = EventMessage(bytes, shards: settings.shards) else {
                return warn("another node has sent a malformed message about events", [:])
            }
            hub.receive(message, from: node)
        }
    }

    // MARK: The timer

    private func run(_ action: (EventHub) -> Void) {
        for news in inbox.withLock({ exchange(&$0.news, with: []) }) { hub.take(news) }
        action(hub)
        wantsMarks.store(hub.hasQueues, ordering: .relaxed)
        setTimer()
        let isDueSoon = timer?.atMs ?? .max <= nowMs + Self.newsMs
        let needsRun = inbox.withLock {
            $0.isTakenSoon = isDueSoon || !$0.news.isEmpty
            return !isDueSoon && !$0.news.isEmpty
        }
        if needsRun { post { _ in } }
    }

    private func setTimer() {
        guard let dueMs = deadlineMs, dueMs < timer?.atMs ?? .max, isOpen.withLock({ $0 }) else {
            return
        }
        timer?.task.cancel()
        let task = eventLoop.scheduleTask(in: .milliseconds(max(1, dueMs - nowMs))) { [self] in
            timer = nil
            run(tick)
        }
        timer = (task, dueMs)
    }

    private var deadlineMs: Int64? {
        isStarted || hub.hasQueues || hub.hasCalls ? hub.deadlineMs : nil
    }

    private func tick(_ hub: EventHub) {
        guard isOpen.withLock({ $0 }) else { return }
        hub.tick()
        figures.withLock { $0 = (hub.ringBytes, hub.evictedCount) }
        guard nowMs >= upkeepAtMs, let status = node.reconciler?.status else { return }
        upkeepAtMs = nowMs + Self.upkeepMs
        hub.noteStored(status.watermarks.shards.map { ($0, status.watermarks[$0].sequence) })
        if exchange(&wentBack, with: status.wentBack) != status.wentBack { hub.noteStoreWentBack() }
    }

    private func warn(_ message: Logger.Message, _ metadata: Logger.Metadata) {
        guard nowMs - warnedMs >= 60_000 else { return }
        warnedMs = nowMs
        log.warning(message, metadata: metadata)
    }

    // MARK: EventHost

    package var nowMs: Int64 { Int64(time.now().monotonicNs / 1_000_000) }
    package var wallMs: UnixMs { time.now().wallMs }
    package var installation: Installation? { node.installation() }
    package var peers: [Int] { isAlone ? [] : node.peers() }

    package func holders(of shard: ShardID) -> [Int] {
        isAlone ? [settings.node] : node.holders(shard)
    }

    package func send(_ message: EventMessage, to peer: Int) { node.send(message.bytes, peer) }

    package func capture(_ capture: Capture) { node.capture(capture) }

    package func inStore<Found: Sendable>(
        _ job: @escaping @Sendable (any QueueStore) throws -> Found,
        then: @escaping (Found?) -> Void
    ) {
        // SAFETY: it was made for the hub's thread, and runs only there.
        nonisolated(unsafe) let then = then
        let (reconciler, installation, wallMs) = (node.reconciler, installation, wallMs)
        Task { [self] in
            // The reconciler warns of a store that is down.
            let isUp = (try? reconciler?.checkBreaker()) != nil || reconciler == nil
            var (found, failure): (Found?, String?)
            do {
                if isUp {
                    found = try await connections.run {
                        try job(SQLQueueStore($0, installation: installation, nowMs: wallMs))
                    }
                }
            } catch { failure = "\(error)" }
            post { [self, found, failure] hub in
                if let failure, hub.hasQueues {
                    warn("the queues of events wait for the store", ["error": "\(failure)"])
                }
                then(found)
                // A node without queues keeps no connection for them.
                if !hub.hasQueues { connections.closeIdle() }
            }
        }
    }
}

/// Names one read to `EventService.end`.
package final class EventWait: @unchecked Sendable {
    // SAFETY: `read` is used only on the hub's thread.
    fileprivate var read: EventRead?
    fileprivate let hasEnded = Atomic(false)

    package init() {}

    package var isEnded: Bool { hasEnded.load(ordering: .relaxed) }
}
