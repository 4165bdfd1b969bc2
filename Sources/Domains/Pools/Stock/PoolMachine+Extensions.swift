import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

extension PoolMachine {
    /// Executes `ORDER.EXTEND` for an order or a cart that is in memory.
    mutating func extend(
        _ request: Request, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let decision = books[local].decideExtend(
            order: request.order, addedMs: request.quantity, requestHash: request.requestHash,
            nowMs: max(log.now.wallMs, log.shards[local].timeMs))
        switch decision {
        case .extend(let entries):
            log.beginUnit(of: entries.count, local, into: &effects)
            for entry in entries { apply(.orderExtended(entry), local, &log, into: &effects) }
            let expiresMs = entries.reduce(UnixMs.max) { min($0, $1.expiresMs) }
            effects.answer(request.ticket, OrderAnswers.extension("extended", expiresMs))
        case .repeat(let expiresMs):
            effects.answer(request.ticket, OrderAnswers.extension("repeat", expiresMs))
        case .ended(let state, let expiresMs):
            effects.answer(request.ticket, OrderAnswers.extension("\(state)", expiresMs))
        case .error(let code):
            fail(request, code, Self.extensionDetail(code, request.order), &log, into: &effects)
        }
    }

    private static func extensionDetail(_ code: ErrorCode, _ order: OrderID) -> String? {
        switch code {
        case .badArgument:
            "the hold of order \(order.text) must end within \(Limits.holdMs / 1_000) seconds "
                + "from now; extend it by less"
        case .full:
            "order \(order.text) cannot be extended: the limits are "
                + "\(Limits.extensionsPerOrder) extensions of an order, and "
                + "\(Limits.extendedOrdersPerShard) extended open orders on a shard"
        default: nil
        }
    }
}
