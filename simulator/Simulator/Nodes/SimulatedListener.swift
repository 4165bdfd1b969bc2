import Cashier
import Coordinator
import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools
import Procedures
import Rooms
import Wallets

/// Hosts the `Coordinator` of one event loop, for one life of its process.
///
/// Its work waits while the process is paused, and dies with it.
final class SimulatedListener: CoordinatorHost {
    /// Marks the requests of the workloads themselves, whose replies it does not delay.
    static let promptGeneration: UInt16 = 3

    private unowned let node: SimulatedNode
    private var world: World { node.world }
    private let core: Int
    private let boot: Int
    private var draws: UInt64 = 0
    private(set) var coordinator: Coordinator!
    /// The clients' requests that the coordinator is working on.
    private(set) var held: [Ticket] = []

    init(_ node: SimulatedNode, core: Int) {
        (self.node, self.core, boot) = (node, core, node.boot)
        var settings = CoordinatorSettings(shards: node.world.scenario.shards) {
            bytes in
            (0..<16).map { salt in
                UInt8(truncatingIfNeeded: bytes.withUnsafeBytes { Hash64.bytes($0, salt: salt) })
            }
        }
        (settings.booksOrders, settings.quietMs) = (true, SimulatedProvider.quietMs)
        coordinator = Coordinator(core: UInt16(core), settings: settings, host: self)
    }

    deinit { coordinator.discardWork() }

    // MARK: What the node gives it

    /// Takes a client's request to the pools, as the server's connections do.
    func take(_ request: Request, _ payload: Payload?) {
        guard let payload, world.walletDefect != .uncheckedOrders,
            coordinator.holdsForCheck(request, payload)
        else { return submit(request, payload) }
        held.append(request.ticket)
        coordinator.run(checking: request, payload) { [unowned self] answer in
            coordinator.reply(answer, to: request.ticket)
        }
    }

    /// Takes a reply that the core could not complete.
    func complete(_ reply: Reply, _ body: Value) {
        held.append(reply.ticket)
        coordinator.complete(reply, body)
    }

    /// Takes the reply to one of the coordinator's own requests.
    func receive(_ reply: Reply, _ body: Value?) {
        let answer = CoreAnswer(reply, body)
        world.note(
            "node \(node.index), core \(core): reply to ask \(reply.ticket.position): \(answer)")
        guard reply.ticket.generation != Self.promptGeneration else {
            return coordinator.receive(answer, to: reply.ticket)
        }
        afterGap { [self] in coordinator.receive(answer, to: reply.ticket) }
    }

    // MARK: The host

    var nodeCount: Int { world.nodes.count }
    var uptimeNs: UInt64 { node.now.monotonicNs }
    var isPausingPayments: Bool { false }
    var tradeSalt: SaltKnowledge { .known("") }

    var knownRegions: KnownRegions {
        KnownRegions(world.scenario.clusterRegions?.homes ?? [])
    }

    var wallMs: UnixMs {
        let nowMs = node.now.wallMs
        world.domains?.provider?.noteTime(nowMs)
        return nowMs
    }

    var accounts: [String: ProviderAccount] {
        world.domains?.provider == nil ? [:] : [SimulatedProvider.name: SimulatedProvider.account]
    }

    func submit(_ request: Request, _ payload: Payload?) {
        release(request.ticket)
        if case .recalled = payload { world.probe(.orderRecalled) }
        switch payload {
        case .command(let command): node.cores[core].batch.append(request, command: command)
        case let payload?: node.cores[core].batch.append(request, payload: payload)
        case nil: node.cores[core].batch.requests.append(request)
        }
        node.scheduleTick(core)
    }

    func reply(_ reply: Reply, _ body: Value?) {
        release(reply.ticket)
        node.answer(reply, body)
    }

    private func release(_ ticket: Ticket) {
        if let place = held.firstIndex(of: ticket) { held.remove(at: place) }
    }

    func post(_ action: @escaping () -> Void) { wait(ns: 0, then: action) }

    func wait(ns: UInt64, then: @escaping () -> Void) {
        world.schedule(
            world.nowNs + ns,
            .domains { [self] in
                guard world.alive(node.index, boot) != nil else { return }
                if node.isRunning { return then() }
                node.backlog.append(.domains { [self] in post(then) })
            })
    }

    /// With wallets, some gaps are long, so that faults fall between two steps of a procedure.
    private func afterGap(_ action: @escaping () -> Void) {
        let isLong = world.scenario.hasWallets && below(8) == 0
        wait(ns: below(isLong ? 400 : 3) * 1_000_000, then: action)
    }

    private func below(_ bound: UInt64) -> UInt64 {
        draws += 1
        let entity = (2 << 32) | (UInt64(boot) << 16) | (UInt64(node.index) << 8) | UInt64(core)
        return world.random.below(bound, .service, entity, draws)
    }

    func read<Found: Sendable>(
        _ read: ReadTerms, _ query: @escaping @Sendable (any StoreState) throws -> Found,
        then: @escaping (Result<Found, StoreFailure>) -> Void
    ) {
        wait(ns: world.storeQuestionNs(node)) { [self] in
            guard let marks = try? node.store.watermarks(), !node.store.faults.isDown else {
                world.probe(.archiveUnanswered)
                return then(.failure(.down))
            }
            guard
                read.seen.allSatisfy({
                    marks[EntryID.shard(of: $0)].sequence >= EntryID.sequence(of: $0)
                })
            else {
                world.probe(.archiveAheadOfStore)
                return then(.failure(.behind))
            }
            guard let found = try? query(ModelHistory(store: node.store, world: world)) else {
                return world.fail("archive", "the store's model has thrown an error")
            }
            then(.success(found))
        }
    }

    func admitLookup(for ticket: Ticket) -> ReadTerms? { ReadTerms() }

    func call(_ call: RoomCall, then: @escaping (CoreAnswer) -> Void) {
        // The rooms' hosts are gone once the clients have finished.
        guard world.rooms?.isFinished == false, let hosts = world.rooms?.hosts[node.index],
            core < hosts.count
        else { return afterGap { then(.error(.tryAgain, "the rooms have finished")) } }
        hosts[core].submit(call) { [self] result in
            let (shape, error, body) = result.reply(isForHTTP: true)
            afterGap {
                then(CoreAnswer(Reply(ticket: .unassigned, shape: shape, error: error), body))
            }
        }
    }

    func call(_ call: ProviderCall, _ trade: Trade, then: @escaping (CoreAnswer) -> Void) {
        guard let provider = world.domains?.provider else {
            return afterGap { then(.error(.unknown, "there is no provider")) }
        }
        let resume = { [self] (answer: CoreAnswer) in afterGap { then(answer) } }
        if trade.kind == .bill {
            reconcile(BillDay(atMs: trade.paidMs), at: provider, then: resume)
        } else {
            provider.receive(call, trade, from: node.index, reply: resume)
        }
    }

    /// Books the lines of a bill that the store lacks, and some others, as a lagging store would cause.
    private func reconcile(
        _ day: BillDay, at provider: SimulatedProvider, then: @escaping (CoreAnswer) -> Void
    ) {
        guard let bill = provider.bill(of: day) else {
            return then(ProviderResult(.pending).answer)
        }
        let books = ProviderOracle(provider, StoredWallets(node.store))
        let lines = bill.filter {
            $0.kind == .fee || books.bookings(of: $0) == 0 || below(4) == 0
        }
        var results: [CallResult] = []
        for line in lines {
            coordinator.run(coordinator.cashier.book(line)) { answer in
                results.append(CallResult(answer))
                guard results.count == lines.count else { return }
                guard results.allSatisfy({ $0.value != nil }) else {
                    return then(.error(.unknown, "a line could not be booked"))
                }
                let cases = Fen(results.count { $0.value?["outcome"] == .text("case") })
                let booked = ProviderResult(.succeeded, transaction: "\(day)", fen: 1)
                then((cases > 0 ? ProviderResult(.incomplete, fen: cases) : booked).answer)
            }
        }
    }

    func stepQueue(of account: ProviderAccount?, _ event: (inout AccountQueue, Int64) -> Void)
        -> [AccountQueue.Action]
    {
        var queue = node.providerQueue.take() ?? newQueue()
        defer { node.providerQueue = queue }
        let nowMs = Int64(uptimeNs / 1_000_000)
        event(&queue, nowMs)
        return queue.advance(nowMs: nowMs)
    }

    private func newQueue() -> AccountQueue {
        var queue = AccountQueue()
        let limits = world.walletDefect == .unpacedPayouts ? [:] : SimulatedLimits.published
        queue.configure(limits, share: 1 / Double(world.nodes.count))
        return queue
    }

    func run(
        inStore command: DeclaredCommand, _ given: CommandArguments,
        then: @escaping (CoreAnswer) -> Void
    ) {
        preconditionFailure("\(command.spec.name) is not simulated")
    }

    func decide(_ check: EligibilityCheck, for ticket: Ticket) {
        let own = world.domains?.profile(of: ticket)
        let (request, payload) = check.decide(
            hasTag: { $0 == own?.tag }, isSubscribed: { $0 == own?.room })
        coordinator.submitAgain(request, payload)
    }

    func isBanned(_ user: [UInt8]?) -> Bool {
        guard let name = user?.withUnsafeBytes({ UserName($0) }) else { return false }
        return node.cores[core].access?.isBanned(AccessKey(name), nowMs: node.now.wallMs) ?? false
    }
}
