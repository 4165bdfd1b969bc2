import Admission
import Coordinator
import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeTypes
import Glibc
import NIOCore
import NIOPosix
import StoreQueries
import Synchronization

/// Puts questions about archived slices to the store, in threads that may block. Any thread.
///
/// At most `mostOpen` wait at once, none of them longer than `patience`: whoever comes when the
/// store cannot keep up hears so, and the loops never wait. While one has waited longer than that,
/// since no thread has come to it, nobody is taken at all.
///
/// The two lower classes wait in queues of their own, so only a few of their queries are ever ahead
/// of a payment's or an operator's.
public final class ArchiveReader: Sendable {
    /// How questions ended, since the start.
    public struct Counters: Sendable, Equatable {
        public var answered: UInt64 = 0
        /// Too many waited, or one for too long.
        public var refused: UInt64 = 0
        /// The store did not answer, or has not come as far.
        public var failed: UInt64 = 0
    }

    /// A query's result has any type, since all queries share the queues.
    private typealias Found = Result<any Sendable, StoreFailure>
    private typealias Query = @Sendable (StoreHistory) throws -> any Sendable

    private let history: HistoryPool
    private let threads = NIOThreadPool(numberOfThreads: ArchiveReader.threadCount)
    private let open = Atomic<Int>(0)
    private let told = Mutex(Counters())
    /// When those asked that no thread has come to yet, oldest first.
    private let waiting = Mutex<[ContinuousClock.Instant]>([])
    /// By `Importance.rawValue`. The low class always leaves a thread free.
    private let limiters = Mutex(
        [threadCount - 1, 2 * threadCount].map { WorkLimiter<Job>(places: $0, capacity: mostOpen) })
    private let silence = Mutex(StoreSilence())

    /// The pool lets eight ask at once: half are left to operators.
    private static let threadCount = 4
    private static let mostOpen = 1_024
    private static let patience = Duration.seconds(2)
    /// As the reconciler's: grabs come first.
    private static let niceness: Int32 = 10

    public init(_ history: HistoryPool) {
        self.history = history
        threads._start(threadNamePrefix: "archive-")
    }

    public var counters: Counters { told.withLock { $0 } }

    /// Runs a query for an event loop. Call it on that loop, where `then` runs in a later turn.
    func read<Rows: Sendable>(
        _ terms: ReadTerms, for loop: ServerLoop,
        _ query: @escaping @Sendable (StoreHistory) throws -> Rows,
        then: @escaping (Result<Rows, StoreFailure>) -> Void
    ) {
        let then = NIOLoopBound(then, eventLoop: loop.eventLoop)
        read(
            seen: terms.seen, importance: terms.importance,
            urgentOn: terms.isUrgent ? loop.eventLoop : nil, { try query($0) }
        ) { found in
            let result = found.map { value -> Rows in
                guard let rows = value as? Rows else {
                    preconditionFailure("another query's result")
                }
                return rows
            }
            loop.eventLoop.execute { withExtendedLifetime(loop) { then.value(result) } }
        }
    }

    /// `then` is called once, on any thread.
    private func read(
        seen: [Int64], importance: Importance, urgentOn loop: (any EventLoop)?,
        _ query: @escaping Query, then: @escaping @Sendable (Found) -> Void
    ) {
        guard importance == .critical else {
            return limit(Job(seen: seen, query: query, then: then), importance)
        }
        guard let loop else { return submit(seen, query, then: then) }
        let isBusy = open.load(ordering: .relaxed) > 0
        if silence.withLock({ $0.isSilent(hasOpenQueries: isBusy, now: .now) }) {
            // The query serves as a probe.
            if isBusy { told.withLock { $0.refused += 1 } } else { submit(seen, query) { _ in } }
            return then(.failure(StoreFailure(Self.silent)))
        }
        // A promise keeps its first result.
        let found = loop.makePromise(of: Found.self)
        let pause = TimeAmount(StoreSilence.patience)
        let watch = loop.scheduleRepeatedTask(initialDelay: pause, delay: pause) { [self] _ in
            if silence.withLock({ $0.givesUp(now: .now) }) {
                found.succeed(.failure(StoreFailure(Self.silent)))
            }
        }
        found.futureResult.whenSuccess {
            watch.cancel()
            then($0)
        }
        submit(seen, query) { found.succeed($0) }
    }

    private struct Job: Sendable {
        let seen: [Int64]
        let query: Query
        let then: @Sendable (Found) -> Void
    }

    private static var nowMs: Int64 { Int64(monotonicNowNs() / 1_000_000) }

    private func limit(_ job: Job, _ importance: Importance) {
        let nowMs = Self.nowMs
        let deadlineMs = nowMs + 1_000 * Self.patience.components.seconds
        let verdict = limiters.withLock {
            $0[importance.rawValue].add(job, deadlineMs: deadlineMs, nowMs: nowMs)
        }
        switch verdict {
        case .start: start(job, importance)
        case .wait: break
        case .reject: reject(job)
        }
    }

    private func start(_ job: Job, _ importance: Importance) {
        submit(job.seen, job.query) { [self] found in
            job.then(found)
            let (next, overdue) = limiters.withLock {
                $0[importance.rawValue].finish(nowMs: Self.nowMs)
            }
            for job in overdue { reject(job) }
            if let next { start(next, importance) }
        }
    }

    private func reject(_ job: Job) {
        told.withLock { $0.refused += 1 }
        job.then(.failure(StoreFailure(Self.tooLong)))
    }

    private func submit(
        _ seen: [Int64], _ query: @escaping Query, then: @escaping @Sendable (Found) -> Void
    ) {
        guard open.wrappingAdd(1, ordering: .relaxed).oldValue < Self.mostOpen else {
            open.wrappingSubtract(1, ordering: .relaxed)
            told.withLock { $0.refused += 1 }
            return then(.failure(StoreFailure("too many ask for what has left memory")))
        }
        let asked = ContinuousClock.now
        let isStuck = waiting.withLock { waiting in
            if let oldest = waiting.first, asked - oldest >= Self.patience { return true }
            waiting.append(asked)
            return false
        }
        if isStuck {
            open.wrappingSubtract(1, ordering: .relaxed)
            told.withLock { $0.refused += 1 }
            return then(.failure(StoreFailure(Self.tooLong)))
        }
        threads.submit { [self] state in
            waiting.withLock { waiting in
                // Threads take them in order, and may come here out of it.
                if let place = waiting.firstIndex(of: asked) { waiting.remove(at: place) }
            }
            let found: Found =
                switch state {
                case .cancelled: .failure(StoreFailure("the node stops"))
                case .active: find(seen, query, asked)
                }
            let succeeded = if case .failure = found { false } else { true }
            silence.withLock { $0.queryEnded(succeeded: succeeded, after: .now - asked, now: .now) }
            open.wrappingSubtract(1, ordering: .relaxed)
            then(found)
        }
    }

    /// The wait is the clients' default timeout, so they fail the call instead of retrying it.
    private static let silent = "this needs the store, which does not reply; wait 10000 ms"
    private static let tooLong = "the store takes too long for all who ask"

    private func find(_ seen: [Int64], _ query: Query, _ asked: ContinuousClock.Instant) -> Found {
        guard ContinuousClock.now - asked < Self.patience else {
            told.withLock { $0.refused += 1 }
            return .failure(StoreFailure(Self.tooLong))
        }
        setpriority(Int32(PRIO_PROCESS.rawValue), 0, Self.niceness)  // 0: this thread
        do {
            let found = try history.read(seen: seen, query)
            told.withLock { $0.answered += 1 }
            return .success(found)
        } catch let gap as StoreGap {
            told.withLock { $0.failed += 1 }
            return .failure(StoreFailure(gap.description, cause: .gap))
        } catch StoreError.behind {
            told.withLock { $0.failed += 1 }
            return .failure(.behind)
        } catch {
            told.withLock { $0.failed += 1 }
            return .failure(.down)
        }
    }

    /// Ends the threads once those who wait have heard. Once.
    public func stop() async {
        try? await threads.shutdownGracefully()
    }
}
