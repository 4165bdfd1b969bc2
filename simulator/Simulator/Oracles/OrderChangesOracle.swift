import EdgeMemory
import EdgeTypes

/// An order is extended and refunded only as requested and allowed, once for each request id. The
/// replies to `ORDER.EXTEND`, `ORDER.REFUND` and `ORDER.INFO` are true of the order at some moment
/// between request and reply, whether memory or the store has it.
final class OrderChangesOracle: Oracle {
    let name = "order changes"

    private struct Key: Hashable {
        var pool: Int
        var order: String
    }

    /// Extensions and refunds.
    private var requests: [Key: [Operation]] = [:]

    func asked(_ world: World, _ operation: Operation) {
        guard operation.kind == .extend || operation.kind == .refund, operation.retryOf == nil
        else { return }
        requests[Key(pool: operation.pool, order: operation.order), default: []].append(operation)
    }

    // MARK: Entries

    func wrote(_ world: World, _ node: Int, _ header: EntryHeader, _ entry: Entry) {
        guard world.scenario.followsOrders else { return }
        let id: OrderID
        switch entry {
        // `HoldsOracle` judges one that shortens a hold.
        case .orderExtended(let extended) where extended.requestHash != 0: id = extended.order
        case .orderRefunded(let refund): id = refund.order
        default: return
        }
        let history = world.histories[node]
        guard let order = history.live.orders[id], let pool = history.number(of: order.key.pool)
        else { return }
        let asked = requests[Key(pool: pool, order: id.text)] ?? []
        var problem: String?
        if case .orderExtended(let extended) = entry {
            world.probe(.extended)
            problem = Self.problem(extended, order, asked)
        } else if case .orderRefunded(let refund) = entry {
            if refund.settles != nil {
                world.probe(refund.archived == nil ? .settled : .archivedOrderSettled)
            }
            problem = Self.problem(refund, order, asked)
        }
        if let problem { world.fail(name, "order \(id.text): \(problem): \(entry), of \(order)") }
    }

    private static func problem(
        _ entry: OrderExtended, _ order: NodeBooks.Order, _ asked: [Operation]
    ) -> String? {
        if order.state != .reserved { return "it has no hold" }
        if order.extensionCount >= Limits.extensionsPerOrder { return "too many extensions" }
        if order.addedMs(by: entry.requestHash) != nil { return "extended twice by one request" }
        let isAsked = asked.contains {
            $0.kind == .extend && $0.requestHash == entry.requestHash
                && order.expiresMs + $0.quantity * 1_000 == entry.expiresMs
        }
        return isAsked ? nil : "no back end asked for this extension"
    }

    private static func problem(
        _ entry: OrderRefunded, _ order: NodeBooks.Order, _ asked: [Operation]
    ) -> String? {
        let refund = NodeBooks.Refund(entry)
        guard asked.contains(where: { $0.kind == .refund && order.refund($0) == refund }) else {
            return "no back end asked for this refund"
        }
        let verdict = order.verdict(on: refund)
        guard verdict == .allowed else { return "the refund is \(verdict)" }
        guard let settled = entry.settles else { return nil }
        let dueFen = order.due.first { $0.payment == settled.payment }?.dueFen ?? 0
        return settled.dueFen == dueFen - refund.fen ? nil : "\(dueFen) fen were due before"
    }

    // MARK: Replies

    func answered(
        _ world: World, _ operation: Operation, _ answer: RESPAnswer, sentNs: UInt64
    ) {
        guard world.scenario.followsOrders,
            [.extend, .refund, .orderInfo].contains(operation.kind),
            // `RefusalsOracle` judges the other errors.
            [nil, "MISMATCH", "BADARG"].contains(answer.errorCode)
        else { return }
        let states = world.histories[operation.node].order(operation.order, since: sentNs)
        let isTrue = states.contains { order in
            switch operation.kind {
            case .extend: Self.isTrue(answer, ofExtension: operation, order)
            case .refund: Self.isTrue(answer, ofRefund: operation, order)
            default: Self.isTrue(answer, ofInfo: operation, order, world)
            }
        }
        if !isTrue {
            world.fail(
                name,
                "\(operation.words.joined(separator: " ")): \(answer), but the order was \(states)")
        }
    }

    private static func isTrue(
        _ answer: RESPAnswer, ofExtension operation: Operation, _ order: NodeBooks.Order
    ) -> Bool {
        func reply(_ outcome: String) -> Bool {
            answer.items.first?.text == outcome && answer.items.last == .integer(order.expiresMs)
        }
        guard order.state == .reserved else { return reply(order.word) }
        guard let addedMs = order.addedMs(by: operation.requestHash) else { return false }
        guard addedMs == operation.quantity * 1_000 else { return answer.errorCode == "MISMATCH" }
        return reply("repeat")
            || (reply("extended") && order.extensions.last?.requestHash == operation.requestHash)
    }

    private static func isTrue(
        _ answer: RESPAnswer, ofRefund operation: Operation, _ order: NodeBooks.Order
    ) -> Bool {
        switch order.verdict(on: order.refund(operation)) {
        case .allowed: false
        case .repeated: ["refunded", "repeat"].contains(answer.items.first?.text)
        case .mismatch: answer.errorCode == "MISMATCH"
        case .invalid: answer.errorCode == "BADARG"
        }
    }

    private static func isTrue(
        _ answer: RESPAnswer, ofInfo operation: Operation, _ order: NodeBooks.Order, _ world: World
    ) -> Bool {
        let due = order.due.prefix(DuePayment.listed).map { due -> RESPAnswer in
            .array([
                .bulk("payment"), .bulk(due.payment.description), .bulk("fen"),
                .integer(due.dueFen),
            ])
        }
        let fields: [(String, RESPAnswer)] = [
            ("state", .bulk(order.word)), ("sku", .bulk(world.pools[operation.pool].name)),
            ("user", .bulk(UserSpelling.name(of: operation.user, world.scenario).description)),
            ("qty", .integer(order.quantity)), ("price", .integer(order.priceFen)),
            ("expires", .integer(order.expiresMs)),
            ("payment", order.state == .paid ? .bulk(order.payment.description) : .null),
            ("refunded", .integer(order.refundedFen)), ("restocked", .integer(order.restocked)),
            ("due", .array(due)),
        ]
        return fields.allSatisfy { answer[$0.0] == $0.1 }
    }
}

extension NodeBooks.Order {
    /// What a request has added to the hold; nil if it has not been applied.
    func addedMs(by requestHash: UInt64) -> Int64? {
        extensions.firstIndex { $0.requestHash == requestHash }.map { index in
            extensions[index].expiresMs
                - (index == 0 ? firstExpiresMs : extensions[index - 1].expiresMs)
        }
    }
}
