import EdgeMemory
import EdgeTypes

/// `STOCK.WITHDRAW` takes only unsold units, at most as many as were asked for, once for each request
/// id. Its reply is the number taken, which falls short only if the SKU ran out or closed.
final class WithdrawalsOracle: Oracle {
    let name = "withdrawals"

    private struct Key: Hashable {
        var pool: Int
        var requestHash: UInt64
    }

    /// The first operation with each request id.
    private var requests: [Key: Operation] = [:]

    func asked(_ world: World, _ operation: Operation) {
        guard operation.kind == .withdraw else { return }
        let key = Key(pool: operation.pool, requestHash: operation.requestHash)
        if requests[key] == nil { requests[key] = operation }
    }

    func wrote(_ world: World, _ node: Int, _ header: EntryHeader, _ entry: Entry) {
        let history = world.histories[node]
        guard case .stockWithdrawn(let step) = entry, let pool = history.number(of: step.pool),
            let home = history.live.homes[step.pool]
        else { return }
        func fail(_ text: String) { world.fail(name, "\(world.pools[pool].name): \(text)") }
        guard let request = requests[Key(pool: pool, requestHash: step.requestHash)] else {
            return fail("no operator asked for \(step)")
        }
        let earlier = home.withdrawals.filter { $0.requestHash == step.requestHash }
        let taken = earlier.reduce(step.units) { $0 + $1.units }
        if earlier.contains(where: \.isDone) { fail("\(request.request) goes on after its end") }
        if !earlier.isEmpty { world.probe(.withdrawnInSteps) }
        if taken > request.quantity {
            fail("\(request.request) takes \(taken) units, and asked for \(request.quantity)")
        }
        if step.units > home.unleased {
            fail("\(step.units) units are taken from a treasury that has \(home.unleased)")
        }
        if !home.control.takesWithdrawals { fail("units are withdrawn after it was closed") }
    }

    func answered(
        _ world: World, _ operation: Operation, _ answer: RESPAnswer, sentNs: UInt64
    ) {
        let plan = world.pools[operation.pool]
        let history = world.histories[operation.node]
        guard operation.kind == .withdraw, !operation.reusesRequest,
            !world.isBroken(operation.pool),
            let home = history.live.homes[plan.key]
        else { return }
        func fail(_ text: String) {
            world.fail(name, "\(operation.words.joined(separator: " ")): \(answer), but \(text)")
        }
        let steps = home.withdrawals.filter { $0.requestHash == operation.requestHash }
        let taken = steps.reduce(0) { $0 + $1.units }
        if answer.errorCode == "BADARG", !steps.isEmpty { fail("it has taken \(taken) units") }
        guard answer.errorCode == nil else { return }
        guard answer.integer == taken else { return fail("it has taken \(taken) units") }
        guard taken < operation.quantity, home.control.takesWithdrawals else { return }
        guard steps.last?.isDone == true else { return fail("a retry would take more") }
        world.probe(.withdrawalFellShort)
        let key = Key(pool: operation.pool, requestHash: operation.requestHash)
        let askedNs = requests[key]?.startedNs ?? 0
        for slice in 0..<world.slicesMade(plan) {
            let least = history.slice(plan.key, slice, since: askedNs).map(\.totals.held).min() ?? 0
            if least > 0 { return fail("slice \(slice) held \(least) unsold units all the time") }
        }
    }
}
