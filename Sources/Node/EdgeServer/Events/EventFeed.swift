import EdgeBus
import EdgeMachine
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EdgeWire
import EventDelivery
import EventQueues
import EventRuntime
import NIOCore
import Synchronization

/// Runs the `EVENTS` commands.
public final class EventFeed: Sendable {
    /// The most reads in progress, and the most other commands, which waiting reads must not keep out.
    static let commandLimit = 256

    package let service: EventService
    private let groups: ConsumerGroups
    private let counts = Mutex([0, 0])

    package init(_ url: StoreURL, service: EventService, time: NodeTime, written: ExtraEvents) {
        self.service = service
        groups = ConsumerGroups(url, service, time: time, written: written)
    }

    /// - Parameter reconciler: commands that need the store fail at once while its breaker is open.
    package func attach(_ reconciler: Reconciler?) {
        groups.reconciler.withLock { $0 = reconciler }
    }

    /// Makes reads that wait reply now, so that their connections can close.
    package func endWaits() { groups.endWaits() }

    package func stop() async { await groups.connections.stop() }

    /// `EVENTS.READ`. Cancelling the task ends its wait.
    package func read(_ given: CommandArguments) async -> CoreAnswer {
        let wait = EventWait()
        let reply: EventReply = await withTaskCancellationHandler {
            await withUnsafeContinuation { continuation in
                run(.read, given, wait) { continuation.resume(returning: $0) }
            }
        } onCancel: {
            service.end(wait)
        }
        return reply.answer
    }

    /// Call it on an event loop. `then` is called in a later turn of that loop.
    func run(
        _ command: EventCommand, _ given: CommandArguments, _ wait: EventWait = EventWait(),
        on eventLoop: any EventLoop, then: @escaping (EventReply) -> Void
    ) {
        // SAFETY: it was made for this loop, and runs only there.
        nonisolated(unsafe) let then = then
        run(command, given, wait) { reply in eventLoop.execute { then(reply) } }
    }

    /// Gives back the events in the reply to a read, whose client has gone without getting it.
    func giveBack(_ reply: EventReply, of group: String) {
        guard case .page(let events, _) = reply, !events.isEmpty else { return }
        // If this fails, the events come again when their lease ends.
        groups.settle(.giveBack(delayMs: 0, failure: nil), events.map(\.entry), of: group) { _ in }
    }

    /// - Parameter then: is called once, on any thread.
    private func run(
        _ command: EventCommand, _ given: CommandArguments, _ wait: EventWait,
        then: @escaping @Sendable (EventReply) -> Void
    ) {
        let kind = command == .read ? 0 : 1
        let running = counts.withLock {
            $0[kind] += 1
            return $0[kind]
        }
        @Sendable func end(_ reply: EventReply) {
            counts.withLock { $0[kind] -= 1 }
            then(reply)
        }
        guard running <= Self.commandLimit else { return end(.busy(command)) }
        do { try start(command, given, wait, then: end) } catch { end(.failure(error)) }
    }

    /// - Throws: before anything has begun, so that `then` is not called.
    private func start(
        _ command: EventCommand, _ given: CommandArguments, _ wait: EventWait,
        then: @escaping @Sendable (EventReply) -> Void
    ) throws {
        let group = given.text("group") ?? ""
        let leaseMs = Int64(given.number("lease") ?? 30_000)
        let filter = try given.text("types").map { try EventFilter($0) }
        let attempts = given.number("attempts").map { Int($0) }
        let isEarly = given.text("after").map { $0 == "commit" }
        guard isEarly != true || !service.isAlone else {
            throw ArgumentError(
                "AFTER commit needs one store for all nodes; set DOWNPOUR_STORE_URL")
        }
        let skipsHistory = given.text("start").map { $0 == "next" }
        func settle(_ verdict: ReaderVerdict, _ ids: String) throws {
            let entries = try Self.entries(given.text(ids) ?? "")
            groups.settle(verdict, entries, of: group) { then(EventReply($0, EventReply.number)) }
        }
        func changeStore(_ change: @escaping @Sendable () async throws -> Bool) {
            Task {
                do { then(.number(try await change() ? 1 : 0)) } catch { then(.failure(error)) }
            }
        }
        switch command {
        case .read:
            var read = GroupRead(
                group: group, count: Int(given.number("count") ?? 100), leaseMs: leaseMs,
                skipsHistory: skipsHistory == true,
                deadline: .now + .milliseconds(given.number("wait") ?? 0), wait: wait)
            (read.reader.filter, read.reader.attemptLimit) = (filter, attempts)
            read.reader.isEarly = isEarly
            read.reader.sinceMs = given.number("since").map { UnixMs($0) }
            let isCounted = given.text("counted") == "yes"
            try groups.read(read) { then(EventReply($0) { .page($0, isCounted: isCounted) }) }
        case .ack: try settle(.acknowledge, "id")
        case .extend: try settle(.extend(leaseMs: leaseMs), "ids")
        case .nack:
            let reason = (given.text("reason") ?? "").utf8.prefix(200).map { max($0, 0x20) }
            let failure =
                given.text("untried") == "yes" ? nil : String(decoding: reason, as: UTF8.self)
            try settle(
                .giveBack(delayMs: Int64(given.number("delay") ?? 0), failure: failure), "ids")
        case .set:
            let change = GroupChange(
                group: group, filter: filter, attempts: attempts, isEarly: isEarly,
                mayNarrow: given.text("narrow") == "yes", skipsHistory: skipsHistory)
            changeStore { [groups] in try await groups.set(change) }
        case .drop: changeStore { [groups] in try await groups.drop(group) }
        }
    }

    private static func entries(_ list: String) throws -> [Int64] {
        guard let entries = EventGroups.entries(of: list), entries.count <= EventCommand.countLimit
        else {
            throw ArgumentError("give 1 to \(EventCommand.countLimit) ids of events, such as 12-7")
        }
        return entries
    }
}
