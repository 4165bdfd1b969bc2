import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools

/// Bugs in corrections, named refunds, text users and relative times, to prove that the oracles notice
/// them. Each changes a request before the real machine executes it, or the reply afterwards.
public enum PoolDefect: Sendable, CaseIterable {
    case withdrawsMore
    case withdrawalMiscounted
    case priceIgnored
    case holdIgnored
    case extendsMore
    /// `STOCK.WITHDRAW` succeeds although its request id came with another number before.
    case mismatchAccepted
    case settlesLess
    /// `ORDER.INFO` lists no payment as due.
    case dueHidden
    case textUserFolded
    case relativeTimeLate
    /// Every creation of a closed pool passes for a retry.
    case anyCreationRetries
    /// A draw acknowledges the entries of every other second, and keeps none of them.
    case entriesDropped
    /// `ORDER.PAY` ignores `CHARGED`, and `STOCK.WITHDRAW` ignores `PENDING`.
    case chargeIgnored, pendingIgnored
    /// The retry of a reservation whose order has ended gets `repeat`.
    case endHidden
    /// Orders that fell due in an outage expire as soon as it ends.
    case graceForgotten
    /// A closing sale rejects the withdrawal that `SaleBooksWorkload` sends it.
    case closingLocksUnits
    /// The creation with which `WinBooksWorkload` reuses a rain's id passes for a retry.
    case usedPoolReused
    /// A reservation ignores the price that the user has seen, or a cart's last line.
    case seenPriceIgnored, lineDropped
    /// A cart ignores `DUE` or `REPLACES`, or a SKU its `PRODUCT`.
    case dueIgnored, replacedCartKept, productIgnored
    /// A back end's user passes for a fan, whatever `TAGS` says.
    case tagsIgnored
}

struct DefectivePools: PoolWrapper {
    let defect: PoolDefect

    func execute(
        _ batch: borrowing RequestBatch, from start: Int, on pools: inout PoolMachine,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Int {
        var request = batch.requests[start]
        var payload = batch.payload(of: request)
        distort(&request, &payload)
        if defect == .entriesDropped, request.operation == .grab, (log.now.wallMs / 1_000) % 2 == 1,
            request.pool == .of(.rain, "wide")
        {
            request.exclude()
        }
        if defect == .closingLocksUnits, request.operation == .poolWithdraw,
            request.hasID(SaleBooksWorkload.closingRequest)
        {
            effects.fail(request.ticket, .badArgument, "the sale is closed")
            return start + 1
        }
        let first = effects.replies.count
        pools.execute(request, payload, &log, into: &effects)
        for index in first..<effects.replies.count
        where defect == .endHidden && effects.replies[index].outcome == .ended {
            effects.replies[index].outcome = .repeat
        }
        for index in first..<effects.replies.count
        where effects.replies[index].ticket == request.ticket && effects.replies[index].body >= 0 {
            let body = Int(effects.replies[index].body)
            var reply = effects.replies[index]
            effects.bodies[body] = falsified(effects.bodies[body], &reply, of: request)
            effects.replies[index] = reply
        }
        return start + 1
    }

    private func distort(_ request: inout Request, _ payload: inout Payload?) {
        switch (defect, request.operation, payload) {
        case (.withdrawsMore, .poolWithdraw, _): request.quantity += 1
        case (.anyCreationRetries, .poolCreate, _):
            request.requestHash = RepeatedCreation.knownRetry
        case (.usedPoolReused, .poolCreate, _) where request.hasID(WinBooksWorkload.reusingRequest):
            request.requestHash = RepeatedCreation.knownRetry
        case (.chargeIgnored, .orderPay, .text): request.chargedFen = nil
        case (.chargeIgnored, .cartPay, _): request.chargedFen = nil
        case (.seenPriceIgnored, .cartReserve, .options(var options, let user, let trace)):
            options.priceFen = nil
            payload = .options(options, user, trace)
        case (.lineDropped, _, .options(var options, let user, let trace))
        where options.items.count > 1:
            options.items.removeLast()
            payload = .options(options, user, trace)
        case (.dueIgnored, .cartReserve, .options(var options, let user, let trace)):
            for line in options.items.indices { options.items[line].dueFen = nil }
            payload = .options(options, user, trace)
        case (.replacedCartKept, .cartReserve, .options(var options, let user, let trace)):
            options.replaces = nil
            payload = .options(options, user, trace)
        case (.productIgnored, .poolCreate, .definition(var definition, let actor)):
            definition.product = ""
            payload = .definition(definition, actor: actor)
        case (.tagsIgnored, _, .options(var options, let user, let trace)) where options.tags != nil:
            options.tags = UserTags()
            options.tags?.append(hash: Hash64.text("fan"))
            payload = .options(options, user, trace)
        case (.pendingIgnored, .poolWithdraw, _): request.leavesPending = false
        case (.priceIgnored, .poolAlter, _): request.amountFen = -1
        case (.holdIgnored, .poolAlter, _): request.quantity = 0
        case (.extendsMore, .orderExtend, _): request.quantity += 1_000
        case (.settlesLess, .orderRefund, .namedRefund) where request.amountFen > 1:
            request.amountFen -= 1
        case (.textUserFolded, _, .user(let text, let trace)):
            payload = .user(UserText(text.description.lowercased()) ?? text, trace)
        case (
            .relativeTimeLate, _, .alteration(let opensMs, let closesMs?, let limit, let actor)
        )
        where closesMs < 0:
            payload = .alteration(
                opensMs: opensMs, closesMs: closesMs + 1_000, limit: limit, actor: actor)
        default: break
        }
    }

    private func falsified(_ body: Value, _ reply: inout Reply, of request: Request) -> Value {
        switch (defect, request.operation, body) {
        case (.withdrawalMiscounted, .poolWithdraw, .integer(let units)): return .integer(units + 1)
        case (.dueHidden, .orderInfo, .map(let fields)):
            return .map(fields.map { $0.key == "due" ? .init("due", .array([])) : $0 })
        case (.mismatchAccepted, .poolWithdraw, _)
        where reply.shape == .error && reply.error == .mismatch:
            reply.shape = .body
            return .integer(0)
        default: return body
        }
    }
}

extension Request {
    fileprivate func hasID(_ id: String) -> Bool {
        requestHash == Array(id.utf8).withUnsafeBytes { RequestID.hash($0) }
    }
}
