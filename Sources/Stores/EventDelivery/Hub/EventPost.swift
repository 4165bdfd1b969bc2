import EdgeReconciler
import EdgeTypes

/// What an `EventHub` needs from its node. The server and the simulator each implement it.
///
/// All of it is called on the hub's thread, and every closure runs there, later and at most once.
package protocol EventHost: AnyObject {
    /// The monotonic clock.
    var nowMs: Int64 { get }
    var wallMs: UnixMs { get }
    /// Nil until the node has reached its store once.
    var installation: Installation? { get }
    /// The other nodes that may be running.
    var peers: [Int] { get }

    /// The nodes that hold a shard, the primary first; empty while none serves it.
    func holders(of shard: ShardID) -> [Int]
    /// Messages to one node keep their order, but any of them may be lost.
    func send(_ message: EventMessage, to node: Int)
    /// Gives each core an `EventTap` with this capture, or changes the one that it has.
    func capture(_ capture: Capture)
    /// Runs a job on another thread. The result is nil if it has failed.
    func inStore<Found: Sendable>(
        _ job: @escaping @Sendable (any QueueStore) throws -> Found,
        then: @escaping (Found?) -> Void)
}

/// Carries a hub's messages and its calls of the store, and runs what follows from them in turn, so
/// that no part of the hub is entered while it is at work.
final class EventPost {
    /// Reads and writes of the store have separate places, since a locked store blocks only writes.
    enum Lane: Int { case read, write }

    private static let jobLimits = [2, 1]

    unowned let host: any EventHost
    let own: Int
    /// Is given each request, and each reply that no call waits for any more.
    var receiver: (EventMessage, _ from: Int) -> Void = { _, _ in }
    /// Is called when no work is left. It may make more.
    var whenIdle: () -> Void = {}
    /// Sees each message that this node sends, also to itself. Only the simulator sets it.
    var observer: ((EventMessage) -> Void)?

    private var lastID: UInt64
    private var calls: [UInt64: (untilMs: Int64, then: (EventMessage.Body?) -> Void)] = [:]
    private var work: [() -> Void] = []
    private var isWorking = false
    private var jobs: [(running: Int, waiting: [() -> Void])] = [(0, []), (0, [])]
    private var pauses: [(ms: Int64, untilMs: Int64)] = [(0, 0), (0, 0)]

    init(_ host: any EventHost, own: Int) {
        self.host = host
        self.own = own
        // A reply to an earlier process of this node must match no call.
        lastID = UInt64(max(0, host.wallMs)) << 16
    }

    var hasCalls: Bool { !calls.isEmpty }

    func run(_ action: @escaping () -> Void) {
        work.append(action)
        guard !isWorking else { return }
        isWorking = true
        while !work.isEmpty {
            for action in exchange(&work, with: []) { action() }
            if work.isEmpty { whenIdle() }
        }
        isWorking = false
    }

    /// Runs an action now if no work waits. Otherwise `whenIdle` is called again.
    func run(ifIdle action: () -> Void) { if work.isEmpty { action() } }

    // MARK: Messages

    func tell(_ body: EventMessage.Body, _ terms: QueueTerms?, to node: Int) {
        send(EventMessage(terms: terms, body: body), to: node)
    }

    /// - Parameter then: is given nil if no reply has come in time.
    func ask(
        _ body: EventMessage.Body, _ terms: QueueTerms?, of node: Int, withinMs: Int64,
        then: @escaping (EventMessage.Body?) -> Void
    ) {
        lastID += 1
        calls[lastID] = (host.nowMs + withinMs, then)
        send(EventMessage(id: lastID, terms: terms, body: body), to: node)
    }

    /// Gives the replies that have come in time, in the order of `nodes`.
    func ask(
        _ body: EventMessage.Body, _ terms: QueueTerms?, ofAll nodes: [Int], withinMs: Int64,
        then: @escaping ([(node: Int, reply: EventMessage.Body?)]) -> Void
    ) {
        var replies: [(node: Int, reply: EventMessage.Body?)] = nodes.map { ($0, nil) }
        var missing = nodes.count
        if missing == 0 { return then([]) }
        for (place, node) in nodes.enumerated() {
            ask(body, terms, of: node, withinMs: withinMs) {
                replies[place].reply = $0
                missing -= 1
                if missing == 0 { then(replies) }
            }
        }
    }

    /// Runs an action at the first `expire` from then on.
    func wait(ms: Int64, then: @escaping () -> Void) {
        lastID += 1
        calls[lastID] = (host.nowMs + ms, { _ in then() })
    }

    func reply(_ body: EventMessage.Body, to request: EventMessage, of node: Int) {
        send(
            EventMessage(id: request.id, isReply: true, terms: request.terms, body: body), to: node)
    }

    private func send(_ message: EventMessage, to node: Int) {
        observer?(message)
        if node == own { receive(message, from: own) } else { host.send(message, to: node) }
    }

    func receive(_ message: EventMessage, from node: Int) {
        run { [self] in
            guard message.isReply, let call = calls.removeValue(forKey: message.id) else {
                return receiver(message, node)
            }
            call.then(message.body)
        }
    }

    func expire() {
        let nowMs = host.nowMs
        for id in calls.filter({ $0.value.untilMs <= nowMs }).keys.sorted() {
            calls.removeValue(forKey: id)?.then(nil)
        }
    }

    // MARK: The store

    /// After a failure the lane pauses, and its jobs fail at once, so a sick store gets few connections.
    ///
    /// - Parameter isAwaited: true if a client waits for the job, which then ignores the pause.
    func inStore<Found: Sendable>(
        _ lane: Lane, isAwaited: Bool = false,
        _ job: @escaping @Sendable (any QueueStore) throws -> Found,
        then: @escaping (Found?) -> Void
    ) {
        let index = lane.rawValue
        func end(_ found: Found?) {
            run { [self] in
                jobs[index].running -= 1
                then(found)
                startJobs(lane)
            }
        }
        jobs[index].waiting.append { [self] in
            guard isAwaited || pauses[index].untilMs <= host.nowMs else { return end(nil) }
            host.inStore(job) { [self] found in
                let ms = min(max(2 * pauses[index].ms, EventPace.tickMs), EventPace.longestPauseMs)
                pauses[index] = found == nil ? (ms, host.nowMs + ms) : (0, 0)
                end(found)
            }
        }
        startJobs(lane)
    }

    private func startJobs(_ lane: Lane) {
        let index = lane.rawValue
        while jobs[index].running < Self.jobLimits[index], !jobs[index].waiting.isEmpty {
            jobs[index].running += 1
            let start = jobs[index].waiting.removeFirst()
            start()
        }
    }
}
