import EdgeBus
import EdgeMachine
import EdgeMemory
import EdgeServer
import EdgeTypes
import EdgeWire
import HTTPTypes
import NodeRuntime
import Pools
import Procedures
import Quantities
import Rooms
import Wallets

/// Finds mistakes in a request before a second person is asked to approve it. It changes nothing.
struct AdminPrechecks {
    /// The argument that names the wallet which a command debits by its `fen`.
    private static let payerKeys = [
        "wallet.transfer": "from", "wallet.hold": "from", "payout.create": "wallet",
    ]

    let runner: NodeRunner

    private var nowMs: UnixMs { runner.shared.time.now().wallMs }

    init(_ runner: NodeRunner) { self.runner = runner }

    /// For a pool whose id is free.
    ///
    /// - Parameter earlierFen: what its wallet has to pay first.
    func check(new pool: PoolDefinition, earlierFen: Fen = 0) async throws {
        if let problem = pool.openingProblem(nowMs: nowMs) ?? pool.problem(ifCreatedAtMs: nowMs) {
            throw AdminProblem(problem)
        }
        if let group = pool.group?.name {
            let info = Domain.draws.commands[Int(GroupCommand.info.rawValue)]
            if await AdminCommands.read(info, group, runner) == .body(.null) {
                throw AdminProblem(.missing(group: group))
            }
        }
        guard let funder = pool.funder,
            let problem = try await self.problem(paying: earlierFen + pool.amountFen, from: funder)
        else { return }
        throw AdminProblem(problem)
    }

    /// For a new pool of a file, which is created only if all of the file's pools can be.
    func check(new pool: PoolDefinition, in room: String?, after earlier: (fen: Fen, pools: Int64))
        async throws
    {
        if let past = PoolProblem.past(opensMs: pool.initial.opensMs, nowMs: nowMs, isStaff: true) {
            throw AdminProblem(past)
        }
        try await check(new: pool, earlierFen: earlier.fen)
        guard let room else { return }
        let count =
            try await ShowPools(runner: runner).attached(to: room).count + Int(earlier.pools)
        guard count >= ShowPlan.mostPools else { return }
        throw AdminProblem(
            status: .conflict, code: "full",
            detail:
                "room \(room) would have more than \(ShowPlan.mostPools) pools; use another room, "
                + "or apply this one once others have closed")
    }

    /// For `ORDER.REFUND`.
    func check(refund given: PoolArguments, of order: [String: Value]) async throws {
        // A payment that is due has an amount of its own.
        guard order["due"] == .array([]) else { return }
        let id = given.order.text
        let details = try await AdminCommands.read(OrderCommand.details.declared, id, runner)
            .fields()
        try Self.check(refund: given[.fen] ?? 0, leftFen: details.number("refundable"), on: id)
    }

    private static func check(refund fen: Fen, leftFen: Fen, on order: String) throws {
        guard fen > leftFen else { return }
        throw AdminProblem.badRequest(
            "refund of \(fen) fen exceeds the \(leftFen) fen still refundable on order \(order)")
    }

    private func problem(paying fen: Fen, from payer: WalletName) async throws -> PoolProblem? {
        let wallet = await AdminCommands.read(
            WalletCommand.info.declared, payer.description, runner)
        try wallet.ofRead.check()
        return PayingWallet(payer, wallet)?.problem(paying: fen)
    }

    /// Checks the names of wallets, the payer's balance, that the command's subject exists, and the
    /// size of a refund.
    func check(_ spec: CommandSpec, _ given: CommandArguments) async throws {
        for key in ["wallet", "from", "to"] {
            guard let name = given.text(key), WalletName(name) == nil else { continue }
            throw AdminProblem.badRequest("\(key) must be \(WalletName.rule)")
        }
        let fen = given.text("fen").flatMap { try? Money.fen($0) } ?? 0
        switch spec.spending {
        case .stated:
            guard let payer = Self.payerKeys[spec.name].flatMap({ given.text($0) }),
                let name = WalletName(payer),
                let problem = try await self.problem(paying: fen, from: name)
            else { return }
            throw AdminJSON.problem(problem.code, problem.text)
        case .hold:
            try await AdminCommands.read(
                WalletCommand.holdInfo.declared, given.text("hold"), runner
            ).check()
        case .paymentRefund:
            try await AdminCommands.read(TradeCommand.info.declared, given.text("id"), runner)
                .check()
        case .orderRefund:
            // A payment that is due has an amount of its own.
            guard given["payment"] == nil else { return }
            let leftFen = try await AdminAmounts(runner).refundableFen(given)
            try Self.check(refund: fen, leftFen: leftFen, on: given.text("order") ?? "")
        // `AdminAmounts` has looked up the subjects of these.
        case .nothing, .transfer, .gift, .trade, .receipt, .orderCharge, .orderRelease:
            break
        }
    }
}

extension CoreAnswer {
    /// Throws an error as the API's problem.
    func check() throws {
        if case .error(let code, let detail) = self { throw AdminJSON.problem(code, detail) }
    }
}
