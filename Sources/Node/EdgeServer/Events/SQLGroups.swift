import EdgeMachine
import EdgeReconciler
import EdgeTypes
import EventDelivery
import EventQueues
import Synchronization

/// Leases events in SQL: during an upgrade, and where each node has a store of its own.
final class SQLGroups: GroupBackend {
    /// How often a waiting read looks at the store, which other nodes write to as well.
    private static let pollInterval = Duration.milliseconds(100)
    /// How long a read passes over unwanted events, beyond its `WAIT`.
    private static let searchTime = Duration.milliseconds(500)

    private let store: GroupStore
    private let isStoreShared: Bool
    private let isStopping = Atomic(false)
    /// When a waiting read of each idle group looks next. The others need not look as well.
    private let nextPolls = Mutex<[String: ContinuousClock.Instant]>([:])

    init(_ store: GroupStore, isStoreShared: Bool) {
        self.store = store
        self.isStoreShared = isStoreShared
    }

    func endWaits() { isStopping.store(true, ordering: .relaxed) }

    private var mayWait: Bool { !isStopping.load(ordering: .relaxed) && !Task.isCancelled }

    private func check(_ filter: EventFilter?, of group: String, isEarly: Bool?) throws {
        guard isEarly != true else {
            if isStoreShared { throw EventGroups.UpgradeInProgress() }
            throw ArgumentError(
                "AFTER commit needs one store for all nodes; set DOWNPOUR_STORE_URL")
        }
        try store.check(filter, of: group, isEarly: false)
    }

    func read(_ read: GroupRead) async throws -> [DeliveredEvent] {
        try check(read.reader.filter, of: read.group, isEarly: read.reader.isEarly)
        while true {
            let page = try await store.run(isInMemory: false) {
                try $0.read(
                    read.group, count: read.count, leaseMs: read.leaseMs,
                    skipsHistory: read.skipsHistory, reader: read.reader, nowMs: $1)
            }
            guard page.deliveries.isEmpty, mayWait else {
                nextPolls.withLock { $0[read.group] = nil }
                return page.deliveries
            }
            if page.hasMore, read.deadline + Self.searchTime > .now { continue }
            repeat {
                let left = read.deadline - ContinuousClock.now
                try? await Task.sleep(for: min(max(left, .zero), Self.pollInterval))
                guard left > .zero, mayWait else { return [] }
            } while !takePoll(of: read.group)
        }
    }

    private func takePoll(of group: String) -> Bool {
        nextPolls.withLock { polls in
            if let next = polls[group], next > .now { return false }
            if polls.count > EventFeed.commandLimit { polls = [:] }
            polls[group] = .now + Self.pollInterval
            return true
        }
    }

    func settle(_ verdict: ReaderVerdict, _ entries: [Int64], of group: String) async throws -> Int
    {
        try await store.run(isInMemory: false) { groups, nowMs in
            switch verdict {
            case .acknowledge: try groups.acknowledge(group, entries: entries)
            case .extend(let leaseMs):
                try groups.extend(group, entries: entries, leaseMs: leaseMs, nowMs: nowMs)
            case .giveBack(let delayMs, let failure):
                try groups.giveBack(
                    group, entries: entries, delayMs: delayMs, failure: failure, nowMs: nowMs)
            }
        }
    }

    func set(_ change: GroupChange) async throws -> Bool {
        try check(change.filter, of: change.group, isEarly: change.isEarly)
        return try await store.run(isInMemory: false) { try change.apply(to: $0, nowMs: $1) }
    }

    func drop(_ group: String) async throws -> Bool {
        try await store.run(isInMemory: false) { groups, _ in try groups.drop(group) }
    }
}
