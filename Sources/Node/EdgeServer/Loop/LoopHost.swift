import Authentication
import Cashier
import Coordinator
import EdgeMachine
import EdgeMemory
import EdgeTypes
import NIOCore
import Pools
import Procedures
import Providers
import RoomTypes
import Rooms
import StoreQueries
import Synchronization
import Wallets

/// Gives a loop's `Coordinator` the real core, clock, store and providers.
final class LoopHost: CoordinatorHost {
    private unowned let loop: ServerLoop
    private(set) lazy var coordinator = Coordinator(
        core: loop.index, settings: loop.shared.settings.coordinator, host: self)
    private(set) lazy var providers = LoopProviders(loop)

    init(_ loop: ServerLoop) { self.loop = loop }

    var knownRegions: KnownRegions { loop.knownRegions }
    var nodeCount: Int { loop.bus?.plan.nodes.count ?? 1 }
    var wallMs: UnixMs { loop.shared.settings.clock().wallMs }
    var uptimeNs: UInt64 { loop.eventLoop.now.uptimeNanoseconds }
    var accounts: [String: ProviderAccount] { loop.shared.providers.value.accounts }

    var isPausingPayments: Bool {
        let accounts = accounts.values
        guard !accounts.isEmpty else { return false }
        return loop.shared.historyGaps.withLock { gaps in
            gaps.values.contains { paused in accounts.contains { !paused.contains($0.key) } }
        }
    }

    var tradeSalt: SaltKnowledge {
        if let text = loop.shared.tradeSalt.withLock({ $0 }) { return .known(text) }
        return .unknown(proposal: loop.shared.settings.payments.proposeSalt())
    }

    func submit(_ request: Request, _ payload: Payload?) {
        loop.batch.append(request, optional: payload)
        loop.scheduleTick()
    }

    func reply(_ reply: Reply, _ body: Value?) {
        guard reply.ticket.core == loop.index else {
            loop.mail.sendBack(RemoteReply(reply: reply, body: body))
            return loop.scheduleTick()
        }
        loop.deliver(reply, body: body, needs: .now)
        loop.closeRun()
    }

    // The tasks capture the loop, which keeps this host and the coordinator alive.

    func post(_ action: @escaping () -> Void) {
        // SAFETY: the action was made for this loop, and runs only here.
        nonisolated(unsafe) let action = action
        loop.eventLoop.execute { [loop = loop as ServerLoop] in withExtendedLifetime(loop, action) }
    }

    func wait(ns: UInt64, then: @escaping () -> Void) {
        loop.eventLoop.assumeIsolated().scheduleTask(in: .nanoseconds(Int64(clamping: ns))) {
            [loop = loop as ServerLoop] in withExtendedLifetime(loop, then)
        }
    }

    func read<Found: Sendable>(
        _ read: ReadTerms, _ query: @escaping @Sendable (any StoreState) throws -> Found,
        then: @escaping (Result<Found, StoreFailure>) -> Void
    ) {
        guard let archive = loop.shared.settings.archive else {
            return post { then(.failure(.down)) }
        }
        archive.read(read, for: loop, { try query($0) }, then: then)
    }

    /// Phones have a rate, over HTTP and WebSocket alike. A whole crowd may ask for its old claims and
    /// orders, so it gives way to back ends and payments.
    func admitLookup(for ticket: Ticket) -> ReadTerms? {
        guard ticket.connection < LoopBus.ticketSlot else {
            let isOfPhones = ticket.generation == Coordinator.phonesLookGeneration
            return ReadTerms(importance: isOfPhones ? .low : .critical)
        }
        guard let connection = loop.connections[ticket] else {
            return ReadTerms(importance: .normal)
        }
        if let backEnd = connection as? RESPConnection {
            // All replies of a back end's run of grabs wait for this one.
            return ReadTerms(isUrgent: backEnd.order.running == .take)
        }
        let isAdmitted = loop.access.routes.admit(
            .archived, of: connection.id, perSecond: HTTPRoute.archivedPerSecond, nowMs: loop.nowMs)
        return isAdmitted ? ReadTerms(importance: .normal) : nil
    }

    func call(_ call: RoomCall, then: @escaping (CoreAnswer) -> Void) {
        loop.rooms.submit(call, for: .procedure(then))
    }

    func call(_ call: ProviderCall, _ trade: Trade, then: @escaping (CoreAnswer) -> Void) {
        providers.call(call, trade, then: then)
    }

    func stepQueue(of account: ProviderAccount?, _ event: (inout AccountQueue, Int64) -> Void)
        -> [AccountQueue.Action]
    {
        loop.shared.accountQueues.step(account, event)
    }

    func run(
        inStore command: DeclaredCommand, _ given: CommandArguments,
        then: @escaping (CoreAnswer) -> Void
    ) throws(ArgumentError) {
        if command.inListener == .walletStatement {
            let statement = try WalletStatement(given)
            return coordinator.read(then: then) {
                guard let store = $0 as? StoreHistory else {
                    preconditionFailure("not a SQL store")
                }
                return .body(statement.reply(try statement.rows(in: store)))
            }
        }
        guard let command = EventCommand.byName[command.spec.name] else {
            preconditionFailure("\(command.spec.name) is no EVENTS command")
        }
        guard let feed = loop.shared.settings.events else {
            throw ArgumentError("this node has no store, and so no events")
        }
        feed.run(command, given, on: loop.eventLoop) { then($0.answer) }
    }

    func decide(_ check: EligibilityCheck, for ticket: Ticket) {
        // After a timeout, another request may have taken the place of this one.
        guard let connection = loop.connections[ticket],
            ticket.position &- connection.nextOut < connection.outstanding
        else { return }
        let viewer = connection as? ViewerConnection
        // The call may have overtaken the `subscribe` that makes its user eligible.
        if let viewer, let room = RoomID(check.room.utf8),
            loop.rooms.core.isJoining(slot: ticket.connection),
            !loop.rooms.core.isSubscribed(slot: ticket.connection, to: room)
        {
            return viewer.heldChecks.append((check, ticket))
        }
        let (request, payload) = check.decide(
            hasTag: { tag in
                let tags =
                    viewer?.pass?.tags
                    ?? (connection as? HTTPConnection)?.token(at: ticket.position)?.tags
                return tags?.contains(tag) ?? false
            },
            isSubscribed: { name in
                guard viewer != nil, let room = RoomID(name.utf8) else { return false }
                return loop.rooms.core.isSubscribed(slot: ticket.connection, to: room)
            })
        coordinator.submitAgain(request, payload)
    }

    func isBanned(_ user: [UInt8]?) -> Bool { loop.access.isBanned(user, nowMs: loop.now.wallMs) }
}

extension ServerShared.Settings {
    package var coordinator: CoordinatorSettings {
        var settings = CoordinatorSettings(shards: profile.shards, digest: Digest.sha256)
        (settings.hasStore, settings.isStoreShared) = (archive != nil, isStoreShared)
        settings.booksOrders = payments.booksOrders
        return settings
    }
}
