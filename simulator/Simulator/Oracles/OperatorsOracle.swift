import EdgeTypes

/// What operators were told is so: a pool is as it was created or altered, and every refill and
/// withdrawal is in it once. A request id is not accepted with other values.
final class OperatorsOracle: Oracle {
    let name = "operators"

    private struct Refill: Hashable {
        var pool: Int
        var request: String
    }

    /// Units put in less units taken out, by pool.
    private var refilled: [Int: Int64] = [:]
    private var refills: Set<Refill> = []
    private let operators: OperatorLog

    init(_ operators: OperatorLog) { self.operators = operators }

    func answered(
        _ world: World, _ operation: Operation, _ answer: RESPAnswer, sentNs: UInt64
    ) {
        if world.isBroken(operation.pool) { return }
        var plan = world.pools[operation.pool]
        switch operation.kind {
        case .alter where operation.reusesRequest, .withdraw where operation.reusesRequest:
            if answer.errorCode == nil || answer.errorCode == "BADARG" {
                world.fail(name, "\(operation.words.joined(separator: " ")) is no mismatch")
            }
        case .withdraw:
            let withdrawal = Refill(pool: operation.pool, request: operation.request)
            if let units = answer.integer, refills.insert(withdrawal).inserted {
                refilled[operation.pool, default: 0] -= units
            }
        case .createOther:
            if answer.text == "OK" { world.fail(name, "\(plan.name) was created anew") }
        case .create:
            // `RefusalsOracle` judges the rejection of a closed pool.
            if operation.retryOf != nil, answer.errorCode == "EXISTS",
                !answer.description.hasSuffix("cannot open again; use another id")
            {
                world.fail(name, "\(plan.name) is not as it was created")
            }
        case .refill:
            guard answer.text == "OK" else { return }
            let refill = Refill(pool: operation.pool, request: operation.request)
            if refills.insert(refill).inserted {
                refilled[operation.pool, default: 0] += operation.quantity
            }
        case .info:
            guard answer.errorCode == nil else { return }
            func altered(_ term: OperatorLog.Term) -> Int64? {
                let values = operators.values(term, operation.pool, since: sentNs)
                return values.first { answer[term.rawValue.lowercased()]?.integer == $0 }
                    ?? values.last
            }
            if plan.isStock, let priceFen = altered(.price), let seconds = altered(.hold) {
                (plan.amountFen, plan.holdMs) = (priceFen, seconds * 1_000)
            }
            if let difference = plan.difference(
                from: answer, seed: world.seed(of: plan), slices: world.slicesMade(plan))
            {
                world.fail(name, "\(plan.name): \(difference)")
            }
            guard plan.isStock, world.phase == .closing, let units = answer["units"]?.integer else {
                return
            }
            let expected = plan.units + (refilled[operation.pool] ?? 0)
            if units != expected {
                world.fail(name, "\(plan.name) has \(units) units, put in were \(expected)")
            }
        default: break
        }
    }
}
