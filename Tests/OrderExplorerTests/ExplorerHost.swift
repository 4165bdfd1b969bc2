import Cashier
import Coordinator
import EdgeCore
import EdgeLedger
import EdgeMemory
import EdgeTypes
import Pools
import Procedures
import Rooms
import Wallets

@testable import CoreTestSupport
@testable import EdgeMachine

/// A node's `Coordinator`, whose work goes on only when the explorer gives it a turn.
final class ExplorerHost: CoordinatorHost {
    /// What one turn has done, for choosing the places at which a preemption can matter.
    struct Turn {
        /// The trade that it has read, if it has read nothing else.
        var readTrade: String?
        var writtenTrades: [String] = []
        var isWrite = false
        /// True for a request or a call whose reply can be lost.
        var hasReply = false
    }

    private unowned let world: OrderWorld
    private(set) var coordinator: Coordinator!
    private var jobs: [(inout Turn) -> Void] = []
    private var posted: [() -> Void] = []
    private var timers: [() -> Void] = []
    private var queue = AccountQueue()
    private(set) var turns: [Turn] = []
    /// The turn whose reply does not arrive.
    var lostTurn: Int?
    private(set) var answer: CoreAnswer?

    init(_ world: OrderWorld) {
        self.world = world
        coordinator = Coordinator(core: 0, settings: OrderWorld.settings, host: self)
    }

    deinit { coordinator.discardWork() }

    func begin(_ call: (Coordinator, @escaping (CoreAnswer) -> Void) -> Void) {
        answer = nil
        call(coordinator) { [unowned self] in answer = $0 }
        runPosted()
    }

    /// Takes turns until the call has its reply, or has had `limit` turns in all.
    func run(until limit: Int = 1_000) {
        while answer == nil, turns.count < limit {
            let before = world.core.journal.count
            var turn = Turn()
            if !jobs.isEmpty {
                jobs.removeFirst()(&turn)
            } else if !timers.isEmpty {
                timers.removeFirst()()
            } else {
                turn.isWrite = true
                world.moveFrames()
            }
            turn.isWrite = turn.isWrite || world.core.journal.count > before
            turn.writtenTrades = world.tradesChanged(since: before)
            turns.append(turn)
            runPosted()
        }
    }

    private func runPosted() {
        while !posted.isEmpty { posted.removeFirst()() }
    }

    private static let lostReply = CoreAnswer.error(.unknown, "the reply is lost")

    // MARK: The host

    var knownRegions: KnownRegions { KnownRegions() }
    var nodeCount: Int { 1 }
    var wallMs: UnixMs { world.core.now.wallMs }
    var uptimeNs: UInt64 { world.core.now.monotonicNs }
    var accounts: [String: ProviderAccount] { ExplorerProvider.accounts }
    var isPausingPayments: Bool { false }
    var tradeSalt: SaltKnowledge { .known("") }

    func submit(_ request: Request, _ payload: Payload?) {
        jobs.append { [unowned self] turn in
            turn.hasReply = true
            if case .command(let command) = payload,
                command.verb == WalletCommand.tradeGet.rawValue,
                let given = try? CommandArguments(
                    WalletCommand.tradeGet.declared.arguments, encoded: command.arguments)
            {
                turn.readTrade = given.text("id")
            }
            let isLost = lostTurn == turns.count
            world.send(request, payload) { [unowned self] reply, body in
                var reply = reply
                reply.ticket = request.ticket
                if isLost { return coordinator.receive(Self.lostReply, to: request.ticket) }
                self.reply(reply, body)
            }
        }
    }

    func reply(_ reply: Reply, _ body: Value?) {
        if reply.shape == .archived { return coordinator.complete(reply, body ?? .null) }
        coordinator.receive(CoreAnswer(reply, body), to: reply.ticket)
    }

    func post(_ action: @escaping () -> Void) { posted.append(action) }

    func wait(ns: UInt64, then: @escaping () -> Void) { timers.append(then) }

    /// The store is as far behind as it may be: it catches up only for a query that needs that.
    func read<Found: Sendable>(
        _ read: ReadTerms, _ query: @escaping @Sendable (any StoreState) throws -> Found,
        then: @escaping (Result<Found, StoreFailure>) -> Void
    ) {
        jobs.append { [unowned self] _ in
            let isBehind = read.seen.contains {
                world.store.sequence(of: EntryID.shard(of: $0)) < EntryID.sequence(of: $0)
            }
            do {
                if isBehind { try world.store.take(world.core.journal) }
                then(.success(try query(world.store)))
            } catch { then(.failure(StoreFailure("\(error)"))) }
        }
    }

    func call(_ call: ProviderCall, _ trade: Trade, then: @escaping (CoreAnswer) -> Void) {
        jobs.append { [unowned self] turn in
            (turn.isWrite, turn.hasReply) = (call != .query, true)
            let result = world.provider.perform(call, trade)
            then(lostTurn == turns.count ? Self.lostReply : result.answer)
        }
    }

    func stepQueue(of account: ProviderAccount?, _ event: (inout AccountQueue, Int64) -> Void)
        -> [AccountQueue.Action]
    {
        let nowMs = Int64(uptimeNs / 1_000_000)
        event(&queue, nowMs)
        return queue.advance(nowMs: nowMs)
    }

    func admitLookup(for ticket: Ticket) -> ReadTerms? { ReadTerms() }
    func isBanned(_ user: [UInt8]?) -> Bool { false }

    func call(_ call: RoomCall, then: @escaping (CoreAnswer) -> Void) {
        preconditionFailure("an order's step has called a room")
    }

    func run(
        inStore command: DeclaredCommand, _ given: CommandArguments,
        then: @escaping (CoreAnswer) -> Void
    ) {
        preconditionFailure("an order's step has run \(command.spec.name)")
    }

    func decide(_ check: EligibilityCheck, for ticket: Ticket) {
        preconditionFailure("an order's step has a rule about its user")
    }
}
