import NIOCore
import NIOSSL
import Synchronization

/// Takes jobs from any thread, and sees each through its attempts on one event loop.
///
/// A call costs no task and no timer. Calls that arrive together share one wake-up of the loop and
/// one write for each connection, and a single timer checks all deadlines.
// SAFETY: `inbox` and `discovered` have locks. All other mutable state is used only on `loop`.
final class Dispatcher: @unchecked Sendable {
    private struct Inbox {
        var jobs: [Job] = []
        /// The commands of all jobs that are not released yet, and their bytes.
        var commandCount = 0
        var byteCount = 0
        var isClosed = false
    }

    /// Deadlines and stalled connections are noticed at most this late.
    private static let tickInterval = TimeAmount.milliseconds(10)

    let configuration: DownpourClient.Configuration
    let loop: any EventLoop
    var nodes: [Node]
    let tls: NIOSSLContext?
    private let inbox = Mutex(Inbox())
    /// The latest nodes and routes, until the next call takes them.
    let discovered = Mutex<(nodes: [NodeInfo]?, routes: Routes?)>((nil, nil))
    var discoverAt = NIODeadline.distantPast
    var routes = Routes()
    var routesAskedAt: NIODeadline?

    /// Every job between admission and release, in no order.
    private var active: [Job] = []
    /// By lane, the jobs that wait for a connection.
    var queues = Lane.allCases.map { _ in CircularBuffer<Job>() }
    /// The node at which the search for a connection starts; it rotates.
    var firstNode = 0
    /// Why a connection last failed, for error messages.
    var lastFailure: String?
    private var isTicking = false
    private var heartbeats: RepeatedTask?
    private(set) var isClosed = false

    init(_ configuration: DownpourClient.Configuration, loop: any EventLoop) throws(DownpourError) {
        self.configuration = configuration
        self.loop = loop
        nodes = try configuration.nodes.map { address throws(DownpourError) in
            try Node(address, breakerThreshold: configuration.breakerThreshold)
        }
        do { tls = try configuration.tls.map { try NIOSSLContext(configuration: $0) } } catch {
            throw DownpourError(.invalidConfiguration, "the TLS settings are invalid: \(error)")
        }
    }

    // MARK: From any thread

    func submit(_ job: Job, _ continuation: CheckedContinuation<[Reply], Never>) {
        job.continuation = continuation
        guard job.attemptSize > 0 else { return job.finish() }
        var isFirst = false
        let rejection: DownpourError? = inbox.withLock { inbox in
            if inbox.isClosed { return .clientClosed }
            let (commands, bytes) = (
                inbox.commandCount + job.requests.count, inbox.byteCount + job.byteCount
            )
            guard commands <= configuration.maxPendingCommands,
                bytes <= configuration.maxPendingBytes
            else {
                return DownpourError(
                    .overloaded,
                    "\(commands) commands of \(bytes) bytes would exceed maxPendingCommands or "
                        + "maxPendingBytes; send fewer at a time")
            }
            (inbox.commandCount, inbox.byteCount) = (commands, bytes)
            isFirst = inbox.jobs.isEmpty
            inbox.jobs.append(job)
            return nil
        }
        if let rejection { return continuation.resume(returning: job.rejected(rejection)) }
        if isFirst { loop.execute { self.admitJobs() } }
    }

    func cancel(_ job: Job) {
        loop.execute {
            if case .new = job.place {
                job.isCancelled = true
            } else {
                self.abandon(job, .cancellation)
            }
        }
    }

    func breakers() async -> [String: BreakerState] {
        await withCheckedContinuation { done in
            loop.execute {
                let states = self.nodes.map { ($0.address, $0.breaker.state) }
                done.resume(returning: Dictionary(states) { first, _ in first })
            }
        }
    }

    func close(then done: @escaping @Sendable () -> Void = {}) {
        // After the first call the loop may have been shut down.
        if inbox.withLock({ exchange(&$0.isClosed, with: true) }) { return done() }
        loop.execute { [self] in
            isClosed = true
            heartbeats.take()?.cancel()
            for job in active { abandon(job, .clientClosed) }
            for node in nodes {
                for connection in node.connections { connection.close("the client is closed") }
            }
            admitJobs()
            done()
        }
    }

    // MARK: A job's life

    private func admitJobs() {
        let jobs = inbox.withLock { exchange(&$0.jobs, with: []) }
        if jobs.contains(where: { !$0.isDiscovery }) {
            discover(needsRoutes: jobs.contains { $0.requests[0].isRouted })
        }
        let isAvailable = nodes.contains { $0.isAvailable }
        for job in jobs {
            activate(job)
            if isClosed {
                abandon(job, .clientClosed)
            } else if job.isCancelled {
                abandon(job, .cancellation)
            } else if !isAvailable {
                let message = "every node is failing; the latest failure: \(lastFailure ?? "none")"
                abandon(job, DownpourError(.circuitOpen, message))
            } else {
                enqueue(job)
            }
        }
        for lane in Lane.allCases where jobs.contains(where: { $0.lane == lane }) { dispatch(lane) }
        startTicking()
    }

    private func activate(_ job: Job) {
        job.slot = active.count
        active.append(job)
    }

    private func enqueue(_ job: Job) {
        job.place = .queued
        queues[job.lane.rawValue].append(job)
    }

    /// Finishes a job whose attempt has all its replies, or schedules its retry.
    func attemptEnded(_ job: Job) {
        if job.needsRetry, !job.isFinished, job.attempts < configuration.maxAttempts {
            let backoff = configuration.backoff(
                afterFailures: job.attempts, jitter: .random(in: 0...1))
            let retryAt = NIODeadline.now() + max(backoff, job.retryAfter).timeAmount
            if retryAt < job.deadline {
                job.prepareRetry()
                job.place = .backingOff(
                    loop.scheduleTask(deadline: retryAt) {
                        guard !job.isFinished else { return }
                        self.enqueue(job)
                        self.dispatch(job.lane)
                    })
                return
            }
        }
        // The caller may submit again at once, so its share of the limits is freed first.
        release(job)
        job.finish()
    }

    /// Fails a job. One that was sent counts against the limits until its replies have come.
    func abandon(_ job: Job, _ error: DownpourError) {
        switch job.place {
        case .released: return
        case .sent(let connection):
            job.abandon(error)
            if connection.lane?.waits == true { connection.close("the call was abandoned") }
            return
        case .backingOff(let timer): timer.cancel()
        case .new, .queued: break
        }
        release(job)
        job.abandon(error)
    }

    private func release(_ job: Job) {
        precondition(active[job.slot] === job)
        active[active.count - 1].slot = job.slot
        active.swapAt(job.slot, active.count - 1)
        active.removeLast()
        job.place = .released
        guard !job.isHeartbeat else { return }
        inbox.withLock {
            $0.commandCount -= job.requests.count
            $0.byteCount -= job.byteCount
        }
    }

    // MARK: Time

    func startHeartbeats() {
        guard heartbeats == nil else { return }
        let pause = (configuration.heartbeatInterval / 4).timeAmount
        heartbeats = loop.scheduleRepeatedTask(initialDelay: pause, delay: pause) { _ in
            self.tendIdleConnections()
        }
    }

    /// A balancer may forget an idle connection without telling either end.
    private func tendIdleConnections() {
        let now = NIODeadline.now()
        for connection in nodes.flatMap(\.connections)
        where connection.isIdle
            && now - connection.progressAt >= configuration.heartbeatInterval.timeAmount
        {
            if connection.node.isSpare(connection) {
                connection.close("the connection is idle")
                continue
            }
            let ping = Job([Request("PING", .readOnly)], timeout: configuration.timeout)
            ping.isHeartbeat = true
            activate(ping)
            connection.send(ping, now: now)
            connection.flush()
        }
        startTicking()
    }

    private func startTicking() {
        guard !isTicking, !isClosed, !active.isEmpty else { return }
        isTicking = true
        loop.scheduleTask(in: Self.tickInterval) { self.tick() }
    }

    private func tick() {
        let now = NIODeadline.now()
        for job in active.filter({ $0.deadline <= now && !$0.isFinished }) {
            var message = "no reply within the call's timeout"
            if case .queued = job.place {
                message = "no connection within the call's timeout"
                if let lastFailure { message += "; the latest failure: \(lastFailure)" }
            }
            abandon(job, DownpourError(.timedOut, message))
        }
        let timeout = configuration.replyTimeout
        for connection in nodes.flatMap(\.connections)
        where connection.isStalled(now: now, timeout: timeout) {
            closeStalled(connection)
        }
        for lane in Lane.allCases {
            queues[lane.rawValue].removeAll { $0.isFinished }
            dispatch(lane)
        }
        isTicking = false
        startTicking()
    }
}
