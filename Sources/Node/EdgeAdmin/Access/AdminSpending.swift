import EdgeMachine
import EdgeServer
import EdgeTypes
import Pools

/// Finds the wallet whose money a command would move, and checks that the caller may spend it.
///
/// If a lookup fails, the command fails with that error.
struct AdminSpending {
    let runner: NodeRunner
    private let caller = AdminCaller.current

    init(_ runner: NodeRunner) { self.runner = runner }

    func check(_ command: PoolCommand, _ given: PoolArguments) async throws {
        guard !caller.maySpendFromAnyWallet, !command.spec.isReadOnly else { return }
        if let named = given.wallet { try caller.requireSpending(from: named.description) }
        if command == .orderRefund { return try await checkRefund(given) }
        // A rain's times and limit decide who gets its money.
        guard command.spec.group == "rain", !command.createsPool else { return }
        var query = PoolArguments()
        query.pool = given.pool
        let rain = try Self.fields(await AdminPools.read(.rainInfo, query, runner))
        if case .text(let funder)? = rain["from"] { try caller.requireSpending(from: funder) }
    }

    /// A refund of a payment from a wallet debits the wallet that was paid.
    private func checkRefund(_ given: PoolArguments) async throws {
        var query = PoolArguments()
        query.order = given.order
        let order = try Self.fields(await AdminPools.read(.orderInfo, query, runner))
        // Otherwise the order could be paid between this check and the refund.
        guard order["payment"] != .null || order["due"] != .array([]) else {
            throw caller.denial(of: "a refund of an order without a payment")
        }
        let found = try Self.fields(await runner.loops[0].findPayee(of: given.order))
        if case .text(let payee)? = found["payee"] { try caller.requireSpending(from: payee) }
    }

    /// A campaign manager refunds orders, but neither top-ups nor money in suspense.
    func checkRefund(ofPayment id: String?) async throws {
        guard !caller.maySpendFromAnyWallet else { return }
        let trade = try Self.fields(await AdminCommands.read("payment.info", id, runner))
        guard trade["state"] == .text("paid"), trade["order"] != .null else {
            throw caller.denial(of: "a refund of anything but a paid order")
        }
        if case .text(let payee)? = trade["wallet"] { try caller.requireSpending(from: payee) }
    }

    private static func fields(_ answer: CoreAnswer) throws -> [String: Value] {
        if case .error(let code, let detail) = answer { throw AdminJSON.problem(code, detail) }
        guard case .body(.map(let fields)) = answer else {
            throw AdminJSON.problem(.tryAgain, "cannot find the wallet that pays; try again")
        }
        return Dictionary(fields.map { ($0.key, $0.value) }) { first, _ in first }
    }
}
