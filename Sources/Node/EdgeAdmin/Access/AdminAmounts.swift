import Coordinator
import EdgeMachine
import EdgeMemory
import EdgeServer
import EdgeStores
import EdgeTypes
import EdgeWire
import NodeRuntime
import Pools
import Quantities
import StoreQueries
import Wallets

/// Finds the most that a command may move, for `AdminLimits`. Nil means that it moves no money.
///
/// A command with an argument `fen` counts with that, so a new one is limited without being listed.
struct AdminAmounts {
    /// For a command that may move any amount. It is above every limit.
    static let unknownFen = Fen.max

    let runner: NodeRunner

    init(_ runner: NodeRunner) { self.runner = runner }

    func fen(of spec: CommandSpec, _ given: CommandArguments) async throws -> Fen? {
        guard !spec.isReadOnly else { return nil }
        if try await AdminRedirections(runner).needsApproval(spec, given) { return Self.unknownFen }
        guard spec.spending != .nothing else { return nil }
        if let text = given.text("fen") {
            let fen: Fen
            do { fen = try Money.fen(text, in: 0...Limits.amountFen) } catch {
                throw AdminProblem.badRequest("fen: \(error)")
            }
            guard spec.spending == .orderRefund, fen == 0 else { return fen }
            return try await restockedFen(ofOrder: given.text("order"))
        }
        switch spec.spending {
        case .hold: return try await read(WalletCommand.holdInfo.declared, given.text("hold"))
        case .trade, .receipt:
            if try await isUnbounded(given) { return Self.unknownFen }
            return try await read(TradeCommand.info.declared, given.text("id"))
        case .orderRefund: return try await refundableFen(given)
        case .orderCharge: return try await read(order: given.text("id"), "fen")
        case .orderRelease: return try await read(order: given.text("id"), "waiting")
        case .transfer: return try await postedFen(given)
        case .gift: return try await giftFen(given)
        case .stated, .nothing, .paymentRefund: return nil
        }
    }

    /// A rain counts with or without a wallet, since a back end pays the claims of one without.
    func fen(of command: PoolCommand, _ given: PoolArguments, _ draft: PoolDraft?) async throws
        -> Fen?
    {
        if command == .rainCreate, let draft {
            return try await BoundApprovals(runner).fen(creating: draft)
        }
        if command == .cartPay {
            let cart = try await AdminPools.read(.cartInfo, given, runner).fields()
            return max(cart.number("fen"), cart.number("payable"), given[.chargedFen] ?? 0)
        }
        guard command == .orderRefund || command == .orderPay else { return nil }
        if command == .orderRefund, given[.count] ?? 0 > 0 {
            return max(given[.fen] ?? 0, try await restockedFen(ofOrder: given.order.text))
        }
        let chargedFen = given[.chargedFen] ?? 0
        if let fen = given[.fen] { return max(fen, chargedFen) }
        var query = PoolArguments()
        query.order = given.order
        let order = try await AdminPools.read(.orderInfo, query, runner).fields()
        return max(order.number("price") * order.number("qty"), chargedFen)
    }

    /// The most that a `REFUND.CREATE` can take: without an amount, a cart's id means all its lines.
    func refundableFen(_ given: CommandArguments) async throws -> Fen {
        if given["fen"] == nil, let id = given.text("order").flatMap({ OrderID(text: $0) }) {
            var query = PoolArguments()
            query.order = id
            let answer = await AdminPools.read(.cartInfo, query, runner)
            if case .error(.noOrder, _) = answer {
                return try await read(order: id.text, "refundable")
            }
            let cart = try answer.fields()
            return cart.number(cart["charged"] == nil ? "fen" : "charged") - cart.number("refunded")
        }
        return try await read(order: given.text("order"), "refundable")
    }

    /// Ending a pause releases all payouts that wait, and booking a bill books all of its lines.
    private func isUnbounded(_ given: CommandArguments) async throws -> Bool {
        guard let decision = given.text("decision") else { return false }
        let get = WalletCommand.tradeGet
        let id = try CommandArguments(get.spec, words: [given["id"] ?? []])
        let answer = await runner.loops[0].ask(get.declared, id)
        if case .error(let code, let detail) = answer { throw AdminJSON.problem(code, detail) }
        guard case .body(let value) = answer, let problem = Trade(value)?.problem else {
            return false
        }
        return problem == (decision == "book" ? TradeCase.bill : TradeCase.paused)
    }

    /// The shop cancels an order whose units are restocked without a refund, and refunds its escrow.
    private func restockedFen(ofOrder order: String?) async throws -> Fen {
        try await read(order: order, "waiting")
    }

    private func read(_ command: DeclaredCommand, _ id: String?) async throws -> Fen {
        try await AdminCommands.read(command, id, runner).fields().number("fen")
    }

    private func read(order: String?, _ field: String) async throws -> Fen {
        try await AdminCommands.read(OrderCommand.details.declared, order, runner).fields().number(
            field)
    }

    func gifts() async throws -> [[String: Value]] {
        let list = WalletCommand.giftList
        let catalogue = try await runner.loops[0]
            .ask(list.declared, CommandArguments(list.spec, words: []))
            .named(as: list.spec.reply).fields()
        guard case .array(let gifts)? = catalogue["gifts"] else { return [] }
        return try gifts.map { try CoreAnswer.body($0).fields() }
    }

    private func giftFen(_ given: CommandArguments) async throws -> Fen? {
        let gift = try await gifts().first { $0.text("id") == given.text("gift") }
        return gift.map { $0.number("price") * Fen(given.number("count") ?? 1) }
    }

    /// The amount of a transfer, or of both shares of a gift.
    private func postedFen(_ given: CommandArguments) async throws -> Fen? {
        guard let id = TransferID(given.text("transfer") ?? ""), let history = runner.history else {
            return nil
        }
        let named = given.text("wallet")
        let fen = try? await BackgroundThread.run {
            try history.read(seen: []) { store -> Fen in
                let payer = try store.rows(FinanceQueries.transfer(id)).first?[1].text
                let rows = try store.rows(
                    FinanceQueries.postings(of: payer ?? named ?? "", beside: id))
                return rows.compactMap(StoredPosting.init)
                    .filter { $0.isGift || $0.leg.transfer.description == id.description }
                    .reduce(0) { $0 + $1.leg.fen }
            }
        }
        guard let fen, fen > 0 else {
            throw AdminJSON.problem(
                .tryAgain, "the store does not show transfer \(id) yet; check the id and try again")
        }
        return fen
    }
}
