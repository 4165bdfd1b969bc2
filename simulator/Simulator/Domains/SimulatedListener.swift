import Cashier
import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeTypes
import Procedures
import Rooms
import Wallets

/// One event loop, for one life of its process, as it carries out the steps of `Procedure`s.
///
/// A procedure waits while the process is paused, and dies with it.
struct SimulatedListener {
    private unowned let driver: DomainDriver
    private unowned let node: SimulatedNode
    private let core: Int
    private let boot: Int

    init(_ driver: DomainDriver, _ node: SimulatedNode, core: Int) {
        self.driver = driver
        self.node = node
        self.core = core
        boot = node.boot
    }

    private var cashier: Cashier { SimulatedProvider.cashier(at: node, driver) }

    func run(_ procedure: any Procedure, then: @escaping (CoreAnswer) -> Void) {
        perform(procedure.start(), of: procedure, then: then)
    }

    func enqueue(_ due: TradeDue) { stepQueue { queue, _ in queue.add(due, from: self) } }

    func enqueue(_ payouts: WaitingPayouts) { stepQueue { $0.add(payouts, from: self, nowMs: $1) } }

    func check(trade id: String, then: @escaping () -> Void) {
        run(cashier.check(id)) { _ in then() }
    }

    func stepQueue(_ event: @escaping (inout SimulatedQueue.Rule, _ nowMs: Int64) -> Void) {
        post(afterMs: 0) {
            if driver.providerQueues[node.index]?.boot != boot {
                driver.providerQueues[node.index] = SimulatedQueue(node, in: driver.world)
            }
            driver.providerQueues[node.index]?.step(on: self, event)
        }
    }

    private func ask(
        _ provider: SimulatedProvider, _ call: ProviderCall, _ trade: Trade,
        then: @escaping (CoreAnswer) -> Void
    ) {
        func proceed(hasTurn: Bool) {
            guard hasTurn else { return then(ProviderResult.noTurn) }
            provider.receive(call, trade, from: node.index) { answer in
                stepQueue {
                    then(
                        $0.callEnded(
                            call, trade, with: answer, cashier.policy(for: trade), nowMs: $1))
                }
            }
        }
        stepQueue { $0.requestCall(call, trade, from: self, proceed, nowMs: $1) }
    }

    private func perform(
        _ step: ProcedureStep, of procedure: any Procedure, then: @escaping (CoreAnswer) -> Void
    ) {
        func resume(_ answer: CoreAnswer) {
            // Some gaps are long, so that faults fall between two steps.
            post(afterMs: driver.below(driver.below(8) == 0 ? 400 : 3)) {
                var procedure = procedure
                let next = procedure.resume(with: answer)
                perform(next, of: procedure, then: then)
            }
        }
        switch step {
        case .command(let command, let given):
            guard let (request, payload) = try? command.request(given, .unassigned) else {
                preconditionFailure("the arguments of \(command.spec.name) are too long")
            }
            driver.ask(request, .command(payload), at: node, core: core, then: resume)
        case .pools(let request, let payload):
            driver.ask(request, payload, at: node, core: core, then: resume)
        case .room(let call):
            // The rooms' hosts are gone once the clients have finished.
            guard driver.world.rooms?.isFinished == false,
                let hosts = driver.world.rooms?.hosts[node.index], core < hosts.count
            else { return resume(.error(.tryAgain, "the rooms have finished")) }
            hosts[core].submit(call) { result in
                let (shape, error, body) = result.reply(isForHTTP: true)
                resume(CoreAnswer(Reply(ticket: .unassigned, shape: shape, error: error), body))
            }
        case .read(let query, let reply):
            post(afterMs: driver.below(20)) {
                resume(node.store.read(query).map(reply) ?? .storeIsDown)
            }
        case .provider(let call, let trade):
            guard let provider = driver.provider else {
                return resume(.error(.unknown, "there is no provider"))
            }
            guard trade.kind == .bill else { return ask(provider, call, trade, then: resume) }
            reconcile(BillDay(atMs: trade.paidMs), at: provider, then: resume)
        case .turn(let trade):
            func proceed(hasTurn: Bool) {
                guard hasTurn else { return resume(ProviderResult.noTurn) }
                var procedure = procedure
                let next = procedure.resume(with: .ok)
                perform(next, of: procedure) { answer in
                    stepQueue { $0.returnTurn(of: trade, nowMs: $1) }
                    then(answer)
                }
            }
            stepQueue { $0.requestTurn(for: trade, from: self, proceed, nowMs: $1) }
        case .reply(let answer): then(answer)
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
            $0.kind == .fee || books.bookings(of: $0) == 0 || driver.below(4) == 0
        }
        var results: [CallResult] = []
        for line in lines {
            run(cashier.book(line)) { answer in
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

    func post(afterMs: UInt64, _ action: @escaping () -> Void) {
        driver.after(ms: afterMs) {
            guard driver.world.alive(node.index, boot) != nil, !node.isHalted else { return }
            if node.isRunning { return action() }
            node.backlog.append(.domains { post(afterMs: 0, action) })
        }
    }
}

extension StoreModel {
    /// The rows of a projection's table; nil while the store is down, or behind the query.
    func read(_ query: RowQuery) -> [[Projection.Cell]]? {
        guard let marks = try? watermarks(),
            query.seen.map({ marks[$0.shard].sequence >= $0.sequence }) ?? true
        else { return nil }
        return projected.rows(query)
    }
}
