import EdgeBus
import EdgeMachine
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventDelivery
import EventQueues
import EventRuntime
import Synchronization

/// Gets events from the shards' primaries. Only creating, changing and dropping a group need the store.
///
/// A read or a verdict goes straight to the hub. It takes a task only if it needs the store first. Its
/// closure is called once, on any thread.
final class ConsumerGroups: Sendable {
    /// Some events' shard has had no primary for a few seconds.
    struct ShardUnserved: Error {}

    typealias Then<Value> = @Sendable (Result<Value, any Error>) -> Void

    /// How often a read begins again, because its group was narrowed while it waited.
    private static let retryLimit = 8

    let connections: EventConnections
    /// Changes fail at once while its breaker is open.
    let reconciler = Mutex<Reconciler?>(nil)
    private let service: EventService
    private let time: NodeTime
    private let written: ExtraEvents
    private let isStopping = Atomic(false)

    init(_ store: StoreURL, _ service: EventService, time: NodeTime, written: ExtraEvents) {
        (self.service, self.time, self.written) = (service, time, written)
        // SQLite has one writer at a time.
        let threads = if case .sqlite = store { 1 } else { 8 }
        connections = EventConnections(store, threads: threads)
    }

    func endWaits() {
        isStopping.store(true, ordering: .relaxed)
        service.post { $0.endWaits() }
    }

    func read(_ read: GroupRead, then: @escaping Then<[DeliveredEvent]>) throws {
        try check(read.reader.filter, of: read.group)
        if read.fits(service.terms(of: .group(read.group))) {
            askHub(read, retries: 0, then: then)
        } else {
            prepare(for: read, retries: 0, then: then)
        }
    }

    private func askHub(_ read: GroupRead, retries: Int, then: @escaping Then<[DeliveredEvent]>) {
        let left = isStopping.load(ordering: .relaxed) ? .zero : read.deadline - .now
        service.read(
            read.group, takes: read.reader.filter?.types, count: read.count, leaseMs: read.leaseMs,
            waitMs: Int64((max(left, .zero) / .milliseconds(1)).rounded(.up)), read.wait
        ) { [self] outcome in
            switch outcome {
            case .events(let events): then(.success(events))
            case .blocked:
                then(.failure(StoreError.locked("the group's next events are in the store")))
            case .needsGroup where read.wait.isEnded: then(.success([]))
            case .needsGroup where retries == Self.retryLimit:
                then(.failure(StoreError.locked("the group keeps changing")))
            case .needsGroup: prepare(for: read, retries: retries + 1, then: then)
            }
        }
    }

    /// Creates the group, or gives it the reader's types, if it needs that. Then it asks the hub.
    private func prepare(for read: GroupRead, retries: Int, then: @escaping Then<[DeliveredEvent]>)
    {
        Task {
            do {
                let terms = try await terms(of: read.group)
                guard terms != nil || retries == 0 else {
                    throw ArgumentError("group \(read.group) was dropped while this read waited")
                }
                if !read.fits(terms) {
                    try await change(read.group) {
                        try $0.prepare(
                            read.group, for: read.reader, skipsHistory: read.skipsHistory, nowMs: $1
                        )
                    }
                }
                askHub(read, retries: retries, then: then)
            } catch { then(.failure(error)) }
        }
    }

    /// - Parameter then: is given the number of events to which the verdict applied.
    func settle(
        _ verdict: ReaderVerdict, _ entries: [Int64], of group: String, then: @escaping Then<Int>
    ) {
        @Sendable func askHub(_ terms: QueueTerms?) {
            guard let terms else { return then(.success(0)) }
            let isPosted = service.post { hub in
                hub.settle(verdict, entries, of: terms) { settled in
                    then(settled.map { .success($0.count) } ?? .failure(ShardUnserved()))
                }
            }
            if !isPosted { then(.failure(ShardUnserved())) }
        }
        if let terms = service.terms(of: .group(group)) { return askHub(terms) }
        Task {
            do { askHub(try await terms(of: group)) } catch { then(.failure(error)) }
        }
    }

    /// - Returns: true if the group is new.
    func set(_ change: GroupChange) async throws -> Bool {
        let terms = try await terms(of: change.group)
        try check(change.filter, of: change.group)
        guard terms == nil || change.skipsHistory != false else {
            throw ArgumentError(
                "group \(change.group) exists, and START applies only to a new one; to rewind it, "
                    + "stop its readers, send EVENTS.DROP, and set it again")
        }
        // Consumers set their options whenever they start, which must work while the store is down.
        if let terms, change.filter?.text ?? terms.filterText == terms.filterText,
            change.attempts ?? terms.attemptLimit ?? 0 == terms.attemptLimit ?? 0,
            change.isEarly ?? terms.isEarly == terms.isEarly
        {
            return false
        }
        if let lost = change.filter.flatMap({ terms?.types.subtracting($0.types).names.first }),
            !change.mayNarrow
        {
            throw EventGroups.WouldNarrow(type: lost)
        }
        return try await self.change(change.group) {
            try $0.configure(
                change.group, filter: change.filter, attempts: change.attempts,
                isEarly: change.isEarly, mayNarrow: change.mayNarrow,
                skipsHistory: change.skipsHistory == true, nowMs: $1)
        }
    }

    /// - Returns: false if there is no such group.
    func drop(_ group: String) async throws -> Bool {
        _ = try await terms(of: group)
        return try await change(group) { try $0.drop(group, nowMs: $1) }
    }

    /// Rejects types that a group would wait for in vain.
    private func check(_ filter: EventFilter?, of group: String) throws {
        if let problem = filter?.problem(of: "group \(group)", written) {
            throw ArgumentError(problem)
        }
    }

    /// Nil if the store has no such group either.
    private func terms(of group: String) async throws -> QueueTerms? {
        if let terms = service.terms(of: .group(group)) { return terms }
        let found: (terms: QueueTerms?, isSure: Bool)? = await service.call { hub, done in
            hub.refresh { done((hub.terms(of: .group(group)), $0)) }
        }
        guard let found, found.terms != nil || found.isSure else {
            throw StoreError.locked("the list of groups cannot be read")
        }
        return found.terms
    }

    private func change<Result: Sendable>(
        _ group: String, _ body: @escaping @Sendable (EventGroups, UnixMs) throws -> Result
    ) async throws -> Result {
        try reconciler.withLock { $0 }?.checkBreaker()
        // The change must not build on terms that the store has lost.
        if service.terms(of: .group(group)) != nil {
            guard await service.call({ $0.refresh(then: $1) }) == true else {
                throw StoreError.locked("the list of groups cannot be read")
            }
        }
        let result = try await connections.run { [time] in try body($0, time.now().wallMs) }
        connections.closeIdle()
        let isKnown = await service.call { $0.announce([.group(group)], then: $1) }
        guard isKnown == true else {
            throw StoreError.unknownOutcome("the change cannot be read back")
        }
        return result
    }
}
