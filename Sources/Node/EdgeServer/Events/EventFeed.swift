import EdgeMachine
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EdgeWire
import EventQueues
import Foundation
import NIOCore
import NIOPosix
import NodeBasics
import Synchronization

/// Runs the `EVENTS` commands against the store, on one thread of its own that may block.
// SAFETY: `groups` is used only on the pool's one thread.
public final class EventFeed: @unchecked Sendable {
    /// The most commands in progress, including reads that wait.
    private static let commandLimit = 256
    /// How often a waiting read looks at the store, which other nodes write to as well.
    private static let pollInterval = Duration.milliseconds(100)
    /// A command that has waited this long for the thread is rejected.
    private static let queueTimeout = Duration.seconds(2)

    private let store: StoreURL
    private let time: NodeTime
    private let thread = NIOThreadPool(numberOfThreads: 1)
    private let commandCount = Atomic(0)
    private let isStopping = Atomic(false)
    private let reconciler = Mutex<Reconciler?>(nil)
    /// Opened at the first command, and again after an error.
    private var groups: EventGroups?

    public init(_ store: StoreURL, time: NodeTime) {
        self.time = time
        self.store = store
        thread.start()
    }

    /// Makes commands fail at once while the store's breaker is open.
    package func obeyBreaker(of reconciler: Reconciler?) {
        self.reconciler.withLock { $0 = reconciler }
    }

    /// Makes reads that wait reply now, so that their connections can close.
    package func endWaits() { isStopping.store(true, ordering: .relaxed) }

    package func stop() async {
        _ = try? await thread.runIfActive { self.groups = nil }
        try? await thread.shutdownGracefully()
    }

    func run(_ command: EventCommand, _ given: CommandArguments) async -> CoreAnswer {
        let running = commandCount.add(1, ordering: .relaxed).newValue
        defer { commandCount.subtract(1, ordering: .relaxed) }
        guard running <= Self.commandLimit else {
            return .error(.tryAgain, "this node is running \(Self.commandLimit) EVENTS commands")
        }
        let group = given.text("group") ?? ""
        do {
            switch command {
            case .read: return .body(.array(try await read(group, given)))
            case .ack:
                let entries = try Self.entries(given.text("id") ?? "")
                let count = try await withGroups { try $0.acknowledge(group, entries: entries) }
                return .body(.integer(Int64(count)))
            case .drop: return .body(.integer(try await withGroups { try $0.drop(group) } ? 1 : 0))
            }
        } catch let error as ArgumentError {
            return .error(.badArgument, error.description)
        } catch is EventGroups.TooManyGroups {
            let limit = EventGroups.groupLimit
            return .error(.full, "the store has \(limit) groups; remove one with EVENTS.DROP")
        } catch StoreError.unknownOutcome {
            return .error(.unknown, "the connection to the store broke while it was committing")
        } catch {
            return .error(.tryAgain, "the store is down or busy; try again")
        }
    }

    private func read(_ group: String, _ given: CommandArguments) async throws -> [Value] {
        let deadline = ContinuousClock.now + .milliseconds(given.number("wait") ?? 0)
        while true {
            let deliveries = try await withGroups {
                try $0.read(
                    group, count: Int(given.number("count") ?? 100),
                    leaseMs: Int64(given.number("lease") ?? 30_000),
                    skipsHistory: given.text("start") == "next",
                    nowMs: self.time.now().wallMs)
            }
            let left = deadline - ContinuousClock.now
            guard deliveries.isEmpty, left > .zero, !isStopping.load(ordering: .relaxed) else {
                return deliveries.map { .array([.text($0.id), .text($0.json)]) }
            }
            try await Task.sleep(for: min(left, Self.pollInterval))
        }
    }

    private static func entries(_ list: String) throws -> [Int64] {
        let ids = list.split(separator: ",", omittingEmptySubsequences: false)
        let entries = ids.compactMap(EventGroups.entry)
        guard entries.count == ids.count, ids.count <= EventCommand.countLimit else {
            throw ArgumentError("give 1 to \(EventCommand.countLimit) ids of events, such as 12-7")
        }
        return entries
    }

    private func withGroups<Result: Sendable>(
        _ body: @escaping @Sendable (EventGroups) throws -> Result
    ) async throws -> Result {
        try reconciler.withLock { $0 }?.checkBreaker()
        let queuedAt = ContinuousClock.now
        return try await thread.runIfActive { [self] in
            guard ContinuousClock.now - queuedAt < Self.queueTimeout else {
                throw StoreError.locked("earlier EVENTS commands are taking too long")
            }
            let open = try groups ?? EventGroups(store)
            groups = open
            do { return try body(open) } catch let error as StoreError {
                groups = nil
                throw error
            }
        }
    }
}

extension ServerLoop {
    final func run(
        _ command: EventCommand, _ given: CommandArguments, then: @escaping (CoreAnswer) -> Void
    ) {
        guard let feed = shared.settings.events else {
            return then(.error(.badArgument, "this node has no store, and so no events"))
        }
        eventLoop.makeFutureWithTask { await feed.run(command, given) }
            .assumeIsolated().whenSuccess(then)
    }
}
