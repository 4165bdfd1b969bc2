import Cashier
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools
import Procedures
import Rooms
import Wallets

/// Runs the domains' commands and the steps of procedures. Commands start in the order of the calls,
/// so the gifts of one connection keep their order.
extension Coordinator {
    /// Runs a command with arguments by name. `importance` is for a query of a wallet's history.
    package func run(
        _ command: DeclaredCommand, _ given: [String: [UInt8]], importance: Importance = .critical,
        then: @escaping (CoreAnswer) -> Void
    ) {
        do {
            run(
                command, try CommandArguments(command.spec, named: given), importance: importance,
                then: then)
        } catch {
            then(.error(.badArgument, error.description))
        }
    }

    package func run(
        _ command: DeclaredCommand, _ given: CommandArguments, importance: Importance = .critical,
        then: @escaping (CoreAnswer) -> Void
    ) {
        if command.isListing { return list(command, given, then: then) }
        do throws(ArgumentError) {
            switch command.inListener {
            case nil:
                let (request, payload) = try command.request(given, .unassigned)
                ask(request, .command(payload), then: then)
            case .rainTop:
                winners.top(of: given.name("id"), count: given.number("count") ?? 10, then: then)
            case .rainEntries, .stockEntries:
                let entries = EntriesQuery(
                    given, command.inListener == .rainEntries ? .rain : .stock)
                read(then: then) { store in
                    .body(entries.reply(try entries.rows { try store.rows($0) }))
                }
            case .rainShares, .stockShares:
                let shares = SharesQuery(given, command.inListener == .rainShares ? .rain : .stock)
                read(then: then) { store in
                    .body(shares.reply(try shares.rows { try store.rows($0) }))
                }
            case .giftSend where host.isBanned(given["user"]):
                then(.error(.noPermission, "this user is banned"))
            case .cashier:
                guard let command = TradeCommand(command) else {
                    preconditionFailure("not the cashier's command")
                }
                run(try cashier.run(command, given), then: then)
            case .order:
                guard let command = OrderCommand(command) else {
                    preconditionFailure("not an order's command")
                }
                run(try cashier.run(command, given), then: then)
            case .giftSend: send(try GiftSend(given), then: then)
            case .walletFind: run(try RequestFind(given), then: then)
            case .walletHoldInfo: run(HoldFind(given), then: then)
            case .walletReverse: run(try cashier.reverse(given), then: then)
            case .walletFrozen:
                let query = FinanceQueries.frozen(given)
                read(query, reply: { .body(FinanceQueries.frozenPage($0, of: query)) }, then: then)
            case .walletHistory:
                let history = try HistoryQuery(given)
                read(
                    history.query, importance: importance, reply: { .body(history.reply($0)) },
                    then: then)
            case .walletStatement, .events: try host.run(inStore: command, given, then: then)
            }
        } catch {
            then(.error(.badArgument, error.description))
        }
    }

    /// A banned host earns nothing, even before the room's home has ended the show.
    package func send(_ gift: GiftSend, then: @escaping (CoreAnswer) -> Void) {
        // SAFETY: the procedure runs only on this loop.
        nonisolated(unsafe) let host = host
        run(gift.withheld { host.isBanned($0) }, then: then)
    }

    package func run(_ procedure: any Procedure, then: @escaping (CoreAnswer) -> Void) {
        ProcedureRun(procedure, on: self, then: then).start()
    }

    /// Sends a call to a room's home.
    package func ask(_ call: RoomCall, then: @escaping (CoreAnswer) -> Void) {
        guard isHalted else { return host.call(call, then: then) }
        host.post { then(.error(.tryAgain, "the node is stopping")) }
    }

    func read(
        _ query: RowQuery, importance: Importance = .critical,
        reply: @escaping @Sendable ([[Projection.Cell]]) -> CoreAnswer,
        then: @escaping (CoreAnswer) -> Void
    ) {
        read(ReadTerms(for: query, importance: importance), then: then) {
            reply(try $0.rows(query))
        }
    }

    /// Replies with what a query makes of the store. A store that is behind gets about two seconds.
    package func read(
        _ terms: ReadTerms = ReadTerms(), pauseMs: Int64 = 30, then: @escaping (CoreAnswer) -> Void,
        _ query: @escaping @Sendable (any StoreState) throws -> CoreAnswer
    ) {
        guard settings.hasStore else { return then(.storeIsDown) }
        host.read(terms, query) { [self] result in
            switch result {
            case .success(let answer): then(answer)
            case .failure(let failure) where failure.cause == .gap:
                then(.error(.tryAgain, failure.text))
            case .failure(let failure) where failure.cause == .behind && pauseMs < 1_000:
                guard !isHalted else { return then(.storeIsDown) }
                wait(ms: pauseMs) { [self] in read(terms, pauseMs: 2 * pauseMs, then: then, query) }
            case .failure: then(.storeIsDown)
            }
        }
    }

    /// Tells a shard whether the store has a request id. Without a result, the shard gives up.
    private func run(_ check: RequestCheck) {
        guard case .read(let query, let reply) = ProcedureStep.readRows(check.query) else { return }
        read(query, reply: reply) { [self] answer in
            run(WalletCommand.requestChecked.declared, check.result(answer.storedRows)) { _ in }
        }
    }

    /// Takes a committed signal of a machine; false if the signal is not for the coordinator.
    package func take(_ signal: Signal) -> Bool {
        switch signal.body {
        case let due as TradeDue: enqueue(due)
        case let payouts as WaitingPayouts: enqueue(payouts)
        case let check as RequestCheck: run(check)
        case let query as WinnersQuery: winnerScans.serve(query)
        default: return false
        }
        return true
    }
}

extension CoreAnswer {
    /// Gives the items of an array, or a single value, the names that the spec has for JSON.
    package func named(as shape: CommandSpec.Reply) -> CoreAnswer {
        switch (self, shape) {
        case (.body(let value), .value(let field)): .body(.map([.init(field.name, value)]))
        case (.body(.array(let values)), .array(let fields)):
            .body(.map(zip(fields, values).map { .init($0.name, $1) }))
        default: self
        }
    }
}
