import EdgeTypes

/// The arguments of `REFUND.CREATE` or `ORDER.REFUND`, which share their request ids.
public struct RefundRequest: Sendable {
    /// The id of its repayment.
    public var id: String
    /// Nil for all that is refundable.
    public var fen: Fen?
    public var restock: Int64
    /// Empty unless it stands in for the payee.
    public var payer: String
    public var actor: String
    /// The request id as the order's entries have it. It may be the id of a rejected refund.
    public var name: String
    /// True for `ORDER.REFUND`, which moves only the money of a purchase.
    public var onlyRecords = false

    public init(
        id: String, fen: Fen?, restock: Int64, payer: String = "", actor: String = "",
        name: String = ""
    ) {
        (self.id, self.fen, self.restock) = (id, fen, restock)
        (self.payer, self.actor, self.name) = (payer, actor, name)
    }

    /// The request that has made a repayment.
    public init(_ made: Repayment) {
        self.init(
            id: made.id, fen: made.fen, restock: made.plan.restock, payer: made.plan.payer,
            actor: made.actor, name: made.entryName)
    }

    init(_ step: RefundStep) {
        self.init(
            id: step.repayment.description, fen: step.fen, restock: step.restock,
            actor: step.actor.description, name: step.request.description)
        onlyRecords = !step.isListed
    }

    /// Nil if a step cannot carry it.
    public var step: RefundStep? {
        guard payer.isEmpty, !namesRefund, hasSoundNumbers else { return nil }
        return RefundStep(
            request: Text64(name), repayment: Text64(id), fen: fen, restock: restock,
            actor: Text64(actor), isListed: !onlyRecords)
    }

    public var namesRefund: Bool { Trade.kind(ofID: name) == .repayment }

    var hasSoundNumbers: Bool {
        (0...Limits.amountFen).contains(fen ?? 0)
            && (0...Int64(Limits.unitsPerOrder)).contains(restock)
    }
}
