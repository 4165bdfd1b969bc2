/// A person or a clock that wants to take a step of an order.
struct OrderActor: Sendable {
    let roles: [OrderStep.Role]
    /// The order's revision that the actor saw; nil if they do not say.
    var revision: String?

    static let clock = OrderActor(roles: [.clock])

    /// The step's rows for this actor. Throws status 403 if there are none.
    @discardableResult
    func rows(of step: OrderStep) throws(Problem) -> [OrderStep.Row] {
        let own = step.rows.filter { $0.roles.contains(where: roles.contains) }
        guard own.isEmpty else { return own }
        let others = Set(step.rows.flatMap(\.roles)).subtracting([.clock]).map(\.rawValue).sorted()
        throw .forbidden(
            "an order can be \(step.participle) only by the \(others.joined(separator: " or "))")
    }

    /// Throws unless a row of the table allows the step, and the order is as the actor saw it.
    /// The caller has locked the order.
    func admit(_ step: OrderStep, of order: Order) throws(Problem) {
        let unmet = try rows(of: step).filter { $0.phases.contains { $0 == order.phase } }.map {
            $0.conditions.first { !$0.holds(for: order) }
        }
        guard let first = unmet.first else { throw Orders.conflict(order, step.participle) }
        if let first, !unmet.contains(nil) { throw first.problem(for: order) }
        guard revision == nil || revision == order.revision else {
            throw .conflict(
                "changed", "order \(order.id) has changed since you saw it; check it again",
                field: "revision")
        }
    }
}

extension OrderActor {
    /// An operator who buys or sells has only that party's rights.
    init(_ user: Account, of order: Order, revision: String? = nil) {
        var roles: [OrderStep.Role] = []
        if user.id == order.buyer { roles.append(.buyer) }
        if user.id == order.seller { roles.append(.seller) }
        if user.isOperator, roles.isEmpty { roles.append(.operator) }
        self.init(roles: roles, revision: revision)
    }
}
