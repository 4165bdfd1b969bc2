import Synchronization

/// Names a cached result, or all results of one kind.
struct CacheKey: Hashable, Sendable {
    enum Kind: Int, CaseIterable { case rain, stock, order, room, wallet, timer, gifts }

    let kind: Kind
    /// Nil stands for every result of the kind.
    let id: String?

    init(_ kind: Kind, _ id: String?) { (self.kind, self.id) = (kind, id) }
    init(all kind: Kind) { self.init(kind, nil) }
}

/// A bounded cache of read results, in which concurrent misses of a key share one fetch.
///
/// Eviction uses the CLOCK algorithm: an entry that was read since the hand last passed it stays.
final class ReadCache: Sendable {
    typealias Fetched = Result<any Sendable, DownpourError>
    private typealias Waiter = CheckedContinuation<Fetched, Never>

    private struct Entry {
        let key: CacheKey
        /// Nil after an invalidation.
        var value: (any Sendable)?
        let fetchedAt: ContinuousClock.Instant
        let generation: UInt64
        var wasRead = false
    }

    private struct State {
        var entries: [Entry] = []
        var slots: [CacheKey: Int] = [:]
        var hand = 0
        /// For each kind, how often all of it was invalidated. Older entries and fetches are stale.
        var generations = [UInt64](repeating: 0, count: CacheKey.Kind.allCases.count)
        /// The fetch that a miss may join. An invalidation removes it, since its result may be stale.
        var fetches: [CacheKey: (number: UInt64, generation: UInt64)] = [:]
        /// The callers that wait, by the number of their fetch and their own number.
        var waiters: [UInt64: [UInt64: Waiter]] = [:]
    }

    private let capacity: Int
    private let clock: @Sendable () -> ContinuousClock.Instant
    private let state = Mutex(State())
    private let callerCount = Atomic<UInt64>(0)

    init(capacity: Int, clock: @escaping @Sendable () -> ContinuousClock.Instant = { .now }) {
        precondition(capacity > 0)
        self.capacity = capacity
        self.clock = clock
    }

    /// The number of callers that wait for a fetch.
    var waiterCount: Int { state.withLock { $0.waiters.values.reduce(0) { $0 + $1.count } } }

    /// Cancelling one caller does not cancel the fetch, which other callers may share.
    func value(
        for key: CacheKey, maxAge: Duration, fetch: @escaping @Sendable () async -> Fetched
    ) async -> Fetched {
        let now = clock()
        if let value = state.withLock({ Self.read(key, &$0, now: now, maxAge: maxAge) }) {
            return .success(value)
        }
        let caller = callerCount.wrappingAdd(1, ordering: .relaxed).newValue
        let joined = Atomic<UInt64>(0)
        return await withTaskCancellationHandler {
            await withCheckedContinuation { waiter in
                let (result, isNew): (Fetched?, Bool) = state.withLock { state in
                    if Task.isCancelled { return (.failure(.cancellation), false) }
                    // A fetch may have ended since the first look.
                    if let value = Self.read(key, &state, now: now, maxAge: maxAge) {
                        return (.success(value), false)
                    }
                    let generation = state.generations[key.kind.rawValue]
                    var number = caller
                    if let running = state.fetches[key], running.generation == generation {
                        number = running.number
                    }
                    state.fetches[key] = (number, generation)
                    state.waiters[number, default: [:]][caller] = waiter
                    joined.store(number, ordering: .relaxed)
                    return (nil, number == caller)
                }
                if let result { waiter.resume(returning: result) }
                if isNew { Task { finish(caller, of: key, startedAt: now, await fetch()) } }
            }
        } onCancel: {
            let waiter = state.withLock {
                $0.waiters[joined.load(ordering: .relaxed)]?.removeValue(forKey: caller)
            }
            waiter?.resume(returning: .failure(.cancellation))
        }
    }

    func invalidate(_ keys: [CacheKey]) {
        state.withLock { state in
            for key in keys {
                if key.id == nil { state.generations[key.kind.rawValue] += 1 }
                state.fetches[key] = nil
                if let slot = state.slots[key] { state.entries[slot].value = nil }
            }
        }
    }

    private static func read(
        _ key: CacheKey, _ state: inout State, now: ContinuousClock.Instant, maxAge: Duration
    ) -> (any Sendable)? {
        guard let slot = state.slots[key] else { return nil }
        state.entries[slot].wasRead = true
        let entry = state.entries[slot]
        let isCurrent = entry.generation == state.generations[key.kind.rawValue]
        return isCurrent && now - entry.fetchedAt < maxAge ? entry.value : nil
    }

    private func finish(
        _ number: UInt64, of key: CacheKey, startedAt: ContinuousClock.Instant, _ result: Fetched
    ) {
        let waiters = state.withLock { state in
            if let fetch = state.fetches[key], fetch.number == number {
                state.fetches[key] = nil
                if case .success(let value) = result {
                    let entry = Entry(
                        key: key, value: value, fetchedAt: startedAt, generation: fetch.generation)
                    store(entry, in: &state)
                }
            }
            return state.waiters.removeValue(forKey: number) ?? [:]
        }
        for waiter in waiters.values { waiter.resume(returning: result) }
    }

    private func store(_ entry: Entry, in state: inout State) {
        if let slot = state.slots[entry.key] {
            state.entries[slot] = entry
            state.entries[slot].wasRead = true
        } else if state.entries.count < capacity {
            state.slots[entry.key] = state.entries.count
            state.entries.append(entry)
        } else {
            while exchange(&state.entries[state.hand].wasRead, with: false) {
                state.hand = (state.hand + 1) % capacity
            }
            state.slots[state.entries[state.hand].key] = nil
            state.slots[entry.key] = state.hand
            state.entries[state.hand] = entry
            state.hand = (state.hand + 1) % capacity
        }
    }
}
