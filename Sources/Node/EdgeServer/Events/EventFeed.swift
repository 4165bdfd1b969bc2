import EdgeMachine
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EdgeWire
import EventDelivery
import EventQueues
import EventRuntime
import NodeBasics
import Strictness
import Synchronization

/// Runs the `EVENTS` commands.
public final class EventFeed: Sendable {
    /// The most commands in progress, including reads that wait.
    static let commandLimit = 256

    package let service: EventService
    private let store: GroupStore
    private let inMemory: MemoryGroups
    private let inSQL: SQLGroups
    private let commandCount = Atomic(0)

    /// - Parameter deadLimit: the most dead letters of one group.
    package init(
        _ url: StoreURL, service: EventService, isStoreShared: Bool, deadLimit: Int, time: NodeTime,
        written: ExtraEvents, rules: Rules
    ) {
        self.service = service
        store = GroupStore(url, deadLimit: deadLimit, time: time, written: written, rules: rules)
        inMemory = MemoryGroups(store, service)
        inSQL = SQLGroups(store, isStoreShared: isStoreShared)
    }

    /// - Parameters:
    ///   - reconciler: commands that need the store fail at once while its breaker is open.
    ///   - spoken: gives the cluster's protocol.
    package func attach(_ reconciler: Reconciler?, spoken: @escaping @Sendable () -> UInt16) {
        store.node.withLock { $0 = (reconciler, spoken) }
    }

    /// Makes reads that wait reply now, so that their connections can close.
    package func endWaits() {
        inMemory.endWaits()
        inSQL.endWaits()
    }

    package func stop() async { await store.connections.stop() }

    private var backend: any GroupBackend { service.isInMemory ? inMemory : inSQL }

    /// `EVENTS.READ`. Cancelling the task ends its wait.
    package func read(_ given: CommandArguments) async -> CoreAnswer { await run(.read, given) }

    func run(_ command: EventCommand, _ given: CommandArguments) async -> CoreAnswer {
        let running = commandCount.add(1, ordering: .relaxed).newValue
        defer { commandCount.subtract(1, ordering: .relaxed) }
        guard running <= Self.commandLimit else {
            return .error(.tryAgain, "this node is running \(Self.commandLimit) EVENTS commands")
        }
        do {
            return .body(try await reply(to: command, given))
        } catch is EventGroups.UpgradeInProgress {
            return .error(.tryAgain, "a group can have these options once every node is upgraded")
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
        } catch is MemoryGroups.ShardUnserved {
            return .error(.tryAgain, "the shard of some of these events has no primary; try again")
        } catch StoreError.unknownOutcome {
            return .error(.unknown, "the connection to the store broke while it was committing")
        } catch {
            return .error(.tryAgain, "the store is down or busy; try again")
        }
    }

    /// Gives back the events in the reply to a read, whose client has gone without getting it.
    func giveBack(_ reply: CoreAnswer, of group: String) async {
        guard case .body(.array(let events)) = reply, !events.isEmpty else { return }
        let entries = events.compactMap { event -> Int64? in
            guard case .array(let fields) = event, case .text(let id)? = fields.first else {
                return nil
            }
            return EventGroups.entry(of: id[...])
        }
        // If this fails, the events come again when their lease ends.
        _ = try? await backend.settle(.giveBack(delayMs: 0, failure: nil), entries, of: group)
    }

    private func reply(to command: EventCommand, _ given: CommandArguments) async throws -> Value {
        let group = given.text("group") ?? ""
        let leaseMs = Int64(given.number("lease") ?? 30_000)
        let filter = try given.text("types").map { try EventFilter($0) }
        let attempts = given.number("attempts").map { Int($0) }
        let isEarly = given.text("after").map { $0 == "commit" }
        let skipsHistory = given.text("start") == "next"
        func settle(_ verdict: ReaderVerdict, _ ids: String) async throws -> Value {
            let entries = try Self.entries(given.text(ids) ?? "")
            return .integer(Int64(try await backend.settle(verdict, entries, of: group)))
        }
        switch command {
        case .read:
            var read = GroupRead(
                group: group, count: Int(given.number("count") ?? 100), leaseMs: leaseMs,
                skipsHistory: skipsHistory,
                deadline: .now + .milliseconds(given.number("wait") ?? 0))
            (read.reader.filter, read.reader.attemptLimit) = (filter, attempts)
            read.reader.isEarly = isEarly
            read.reader.sinceMs = given.number("since").map { UnixMs($0) }
            return Self.reply(try await self.read(read), isCounted: given.text("counted") == "yes")
        case .ack: return try await settle(.acknowledge, "id")
        case .extend: return try await settle(.extend(leaseMs: leaseMs), "ids")
        case .nack:
            let reason = (given.text("reason") ?? "").utf8.prefix(200).map { max($0, 0x20) }
            let failure =
                given.text("untried") == "yes" ? nil : String(decoding: reason, as: UTF8.self)
            return try await settle(
                .giveBack(delayMs: Int64(given.number("delay") ?? 0), failure: failure), "ids")
        case .set:
            let change = GroupChange(
                group: group, filter: filter, attempts: attempts, isEarly: isEarly,
                mayNarrow: given.text("narrow") == "yes", skipsHistory: skipsHistory)
            return .integer(try await backend.set(change) ? 1 : 0)
        case .drop: return .integer(try await backend.drop(group) ? 1 : 0)
        }
    }

    private func read(_ read: GroupRead) async throws -> [DeliveredEvent] {
        guard !service.isInMemory else { return try await inMemory.read(read) }
        do { return try await inSQL.read(read) } catch {
            // The upgrade has ended while the read was waiting.
            guard service.isInMemory else { throw error }
            return try await inMemory.read(read)
        }
    }

    private static func reply(_ events: [DeliveredEvent], isCounted: Bool) -> Value {
        .array(
            events.map {
                let json = isCounted ? CloudEvent.json($0.json, deliveries: $0.number) : $0.json
                return .array([.text(EventRow.name(of: $0.entry)), .text(json)])
            })
    }

    private static func entries(_ list: String) throws -> [Int64] {
        guard let entries = EventGroups.entries(of: list), entries.count <= EventCommand.countLimit
        else {
            throw ArgumentError("give 1 to \(EventCommand.countLimit) ids of events, such as 12-7")
        }
        return entries
    }
}
