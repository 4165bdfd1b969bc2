import EdgeMachine
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EdgeWire
import EventQueues
import Foundation
import NodeBasics
import Strictness
import Synchronization

/// Runs the `EVENTS` commands against the store.
public final class EventFeed: Sendable {
    /// The most commands in progress, including reads that wait.
    private static let commandLimit = 256
    /// How often a waiting read looks at the store, which other nodes write to as well.
    private static let pollInterval = Duration.milliseconds(100)
    /// How long a read passes over unwanted events, beyond its `WAIT`.
    private static let searchTime = Duration.milliseconds(500)

    private let time: NodeTime
    private let connections: EventConnections
    private let written: ExtraEvents
    private let rules: Rules
    private let commandCount = Atomic(0)
    private let isStopping = Atomic(false)
    private let node = Mutex<(reconciler: Reconciler?, isUpgraded: @Sendable () -> Bool)>(
        (nil, { false }))
    /// When a waiting read of each idle group looks next. The others need not look as well.
    private let nextPolls = Mutex<[String: ContinuousClock.Instant]>([:])

    /// - Parameter deadLimit: the most dead letters of one group.
    package init(
        _ store: StoreURL, deadLimit: Int, time: NodeTime, written: ExtraEvents,
        rules: Rules
    ) {
        (self.written, self.rules) = (written, rules)
        self.time = time
        connections = EventConnections(store, deadLimit: deadLimit)
    }

    /// - Parameters:
    ///   - reconciler: commands fail at once while its breaker is open.
    ///   - isUpgraded: says whether every node of the cluster knows partitions.
    package func attach(_ reconciler: Reconciler?, isUpgraded: @escaping @Sendable () -> Bool) {
        node.withLock { $0 = (reconciler, isUpgraded) }
    }

    /// Makes reads that wait reply now, so that their connections can close.
    package func endWaits() { isStopping.store(true, ordering: .relaxed) }

    package func stop() async { await connections.stop() }

    func run(_ command: EventCommand, _ given: CommandArguments) async -> CoreAnswer {
        let running = commandCount.add(1, ordering: .relaxed).newValue
        defer { commandCount.subtract(1, ordering: .relaxed) }
        guard running <= Self.commandLimit else {
            return .error(.tryAgain, "this node is running \(Self.commandLimit) EVENTS commands")
        }
        do {
            return .body(try await reply(to: command, given))
        } catch is EventGroups.UpgradeInProgress {
            return .error(.tryAgain, "a group can have options once every node is upgraded")
        } catch let error as EventGroups.WouldNarrow {
            // The clients' consumers recognise this error by the word NARROW.
            return .error(
                .badArgument,
                "the group gets \(error.type), which these TYPES leave out; use another group, "
                    + "or send EVENTS.SET with NARROW yes")
        } catch let error as EventFilter.UnknownType {
            return .error(.badArgument, error.description)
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

    private var nowMs: UnixMs { time.now().wallMs }

    private func reply(to command: EventCommand, _ given: CommandArguments) async throws -> Value {
        let group = given.text("group") ?? ""
        let count: Int
        switch command {
        case .read: return .array(try await read(group, given))
        case .ack:
            let entries = try Self.entries(given.text("id") ?? "")
            count = try await withGroups { try $0.acknowledge(group, entries: entries) }
        case .extend:
            let entries = try Self.entries(given.text("ids") ?? "")
            let leaseMs = Int64(given.number("lease") ?? 30_000)
            count = try await withGroups {
                try $0.extend(group, entries: entries, leaseMs: leaseMs, nowMs: self.nowMs)
            }
        case .nack:
            let entries = try Self.entries(given.text("ids") ?? "")
            let reason = (given.text("reason") ?? "").utf8.prefix(200).map { max($0, 0x20) }
            let failure =
                given.text("untried") == "yes" ? nil : String(decoding: reason, as: UTF8.self)
            count = try await withGroups {
                try $0.giveBack(
                    group, entries: entries, delayMs: Int64(given.number("delay") ?? 0),
                    failure: failure, nowMs: self.nowMs)
            }
        case .set:
            let filter = try filter(of: group, given)
            count = try await withGroups {
                try $0.configure(
                    group, filter: filter, attempts: given.number("attempts").map { Int($0) },
                    mayNarrow: given.text("narrow") == "yes",
                    skipsHistory: given.text("start") == "next", nowMs: self.nowMs) ? 1 : 0
            }
        case .drop: count = try await withGroups { try $0.drop(group) ? 1 : 0 }
        }
        return .integer(Int64(count))
    }

    private func read(_ group: String, _ given: CommandArguments) async throws -> [Value] {
        let deadline = ContinuousClock.now + .milliseconds(given.number("wait") ?? 0)
        let isCounted = given.text("counted") == "yes"
        var reader = EventGroups.Reader()
        reader.filter = try filter(of: group, given)
        reader.attemptLimit = given.number("attempts").map { Int($0) }
        reader.sinceMs = given.number("since").map { UnixMs($0) }
        while true {
            let page = try await withGroups { [reader] in
                try $0.read(
                    group, count: Int(given.number("count") ?? 100),
                    leaseMs: Int64(given.number("lease") ?? 30_000),
                    skipsHistory: given.text("start") == "next", reader: reader, nowMs: self.nowMs)
            }
            guard page.deliveries.isEmpty, !isStopping.load(ordering: .relaxed) else {
                nextPolls.withLock { $0[group] = nil }
                return page.deliveries.map {
                    let json = isCounted ? CloudEvent.json($0.json, deliveries: $0.number) : $0.json
                    return .array([.text($0.id), .text(json)])
                }
            }
            if page.hasMore, deadline + Self.searchTime > .now { continue }
            repeat {
                let left = deadline - ContinuousClock.now
                guard left > .zero, !isStopping.load(ordering: .relaxed) else { return [] }
                try await Task.sleep(for: min(left, Self.pollInterval))
            } while !takePoll(of: group)
        }
    }

    private func filter(of group: String, _ given: CommandArguments) throws -> EventFilter? {
        guard let filter = try given.text("types").map({ try EventFilter($0) }) else { return nil }
        if let problem = filter.problem(of: "group \(group)", written),
            rules.rejects(.unwrittenEvents, problem)
        {
            throw ArgumentError(problem)
        }
        return filter
    }

    private func takePoll(of group: String) -> Bool {
        nextPolls.withLock { polls in
            if let next = polls[group], next > .now { return false }
            if polls.count > Self.commandLimit { polls = [:] }
            polls[group] = .now + Self.pollInterval
            return true
        }
    }

    private static func entries(_ list: String) throws -> [Int64] {
        guard let entries = EventGroups.entries(of: list), entries.count <= EventCommand.countLimit
        else {
            throw ArgumentError("give 1 to \(EventCommand.countLimit) ids of events, such as 12-7")
        }
        return entries
    }

    private func withGroups<Result: Sendable>(
        _ body: @escaping @Sendable (EventGroups) throws -> Result
    ) async throws -> Result {
        let (reconciler, isUpgraded) = node.withLock { $0 }
        try reconciler?.checkBreaker()
        return try await connections.run {
            $0.isUpgraded = isUpgraded()
            return try body($0)
        }
    }
}
