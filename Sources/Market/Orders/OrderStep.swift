/// What a person or a clock can do with an order, and the table that says who may do it when.
///
/// Routes, sheets and clocks ask `OrderActor.admit`, and pages show the steps that an order lists.
enum OrderStep: String, Encodable, CaseIterable, Sendable {
    case pay, cancel, complete
    case changeAddress = "change-address"
    /// Also corrects the tracking number, and marks the parcel as delivered.
    case ship
    /// The seller's own refund.
    case refund
    /// Asks for a refund, or passes an open request to the operators.
    case request
    case withdraw, object, accept
    case acceptReturn = "accept-return"
    case sendBack = "send-back"
    case decide

    enum Role: String, Sendable { case buyer, seller, `operator`, clock }

    /// An order that has ended, or whose last step is not finished, is in none of these.
    enum Phase: Sendable { case unpaid, toShip, shipped, completed, unconfirmed }

    /// One way in which a step is allowed.
    struct Row: Sendable {
        let roles: [Role]
        let phases: [Phase]
        let conditions: [OrderCondition]

        init(_ roles: Role..., in phases: [Phase], if conditions: [OrderCondition] = []) {
            (self.roles, self.phases, self.conditions) = (roles, phases, conditions)
        }
    }

    private static let paid: [Phase] = [.toShip, .shipped]
    private static let refundable = paid + [.completed]
    private static let disputable = refundable + [.unconfirmed]

    // swift-format-ignore
    private static let table: [OrderStep: [Row]] = [
        .pay: [Row(.buyer, in: [.unpaid])],
        .cancel: [
            Row(.buyer, .seller, .operator, in: [.unpaid]),
            Row(.seller, .operator, .clock, in: paid, if: [.noCase]),
            Row(.buyer, in: paid, if: [.noCase, .sellerCannotShip]),
            Row(.operator, in: [.unconfirmed]),
        ],
        .complete: [
            Row(.buyer, in: paid, if: [.noCase, .noRequest, .sellerActive, .goodsShipped]),
            Row(.operator, in: paid, if: [.noCase, .noRequest]),
            Row(.clock, in: [.shipped], if: [.noCase, .noRequest]),
            Row(.operator, in: [.unconfirmed]),
        ],
        .changeAddress: [Row(.buyer, in: [.toShip], if: [.parcelOwed])],
        .ship: [
            Row(.seller, .operator, in: [.toShip], if: [.noCase, .answered]),
            Row(.seller, .operator, in: [.shipped], if: [.answered]),
            Row(.seller, .operator, in: [.completed], if: [.parcelOwed, .answered, .moneyLeft]),
        ],
        .refund: [Row(.seller, in: refundable, if: [.noCase, .requestSettled])],
        .request: [
            Row(.buyer, .operator, in: refundable, if: [.moneyLeft]),
            Row(.buyer, .operator, in: disputable, if: [.request]),
        ],
        .withdraw: [Row(.buyer, .clock, in: disputable, if: [.request, .notSentBack])],
        .object: [Row(.seller, in: disputable, if: [.request])],
        .accept: [Row(.seller, .clock, in: refundable, if: [.request, .noCase])],
        .acceptReturn: [Row(.seller, .clock, in: refundable, if: [.request, .returnOffered])],
        .sendBack: [Row(.buyer, in: disputable, if: [.request, .returnAccepted])],
        .decide: [Row(.operator, in: refundable, if: [.request, .noCase])],
    ]

    var rows: [Row] { Self.table[self] ?? [] }

    /// The steps that each person can take now, by the name of their role.
    static func offered(for order: Order) -> [String: [OrderStep]] {
        var steps: [String: [OrderStep]] = [:]
        guard let phase = order.phase else { return steps }
        for step in allCases {
            for row in step.rows
            where row.phases.contains(phase) && row.conditions.allSatisfy({ $0.holds(for: order) })
            {
                for role in row.roles where role != .clock && steps[role.rawValue]?.last != step {
                    steps[role.rawValue, default: []].append(step)
                }
            }
        }
        return steps
    }

    /// Completes "the order cannot be …".
    var participle: String {
        switch self {
        case .pay: "paid"
        case .cancel: "cancelled"
        case .complete: "completed"
        case .changeAddress: "sent to another address"
        case .ship: "shipped"
        case .refund, .accept: "refunded"
        case .request: "disputed"
        case .withdraw: "taken out of its dispute"
        case .object: "defended in a dispute"
        case .acceptReturn: "accepted for a return"
        case .sendBack: "sent back"
        case .decide: "decided"
        }
    }
}
