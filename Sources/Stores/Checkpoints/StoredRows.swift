import EdgeLedger
import EdgeMemory
import EdgeStores
import EdgeTypes

package struct StoredClaim: EntryRow {
    package let id: Int64
    package let pool: PoolKey
    /// nil where the column holds no user.
    package let user: UserID?
    package let packet: Int64
    package let amountFen: Fen
    package let timeMs: UnixMs
    /// nil: there was none, or a release wrote the row that did not keep it.
    package let requestHash: UInt64?
    /// The id of a text user; nil for a numeric user.
    package let userText: String?

    package static let columns =
        "grant_id, pool, user, packet, amount, granted_at, request_hash, user_text"

    package init(_ row: any SQLRow) {
        id = row.integer(0)
        pool = PoolKey.of(.rain, bytes: row.bytes(1))
        user = row.user(2)
        packet = row.integer(3)
        amountFen = row.integer(4)
        timeMs = row.integer(5)
        requestHash = row.integerOrNil(6).map { UInt64(bitPattern: $0) }
        userText = row.textOrNil(7)
    }

    /// The user as a finding names it; nil if the row has none.
    package var userName: String? { user.map { UserName.quoted($0, text: userText) } }
}

/// A row that one entry makes, and how findings speak of it.
package protocol EntryWords: EntryRow, Equatable {
    static var missing: FindingKind { get }
    static var extra: FindingKind { get }
    static var differs: FindingKind { get }
    var words: String { get }
    var amount: String { get }
    /// An expected row; what is not known of it is as it was found.
    func completed(by row: Self) -> Self
}

extension EntryWords {
    package func completed(by row: Self) -> Self { self }
}

package struct StoredPayment: EntryWords {
    package var id: Int64
    package var order: String
    package var payment: Text64?
    package var fen: Fen
    package var outcome: String
    package var timeMs: UnixMs

    package init(
        id: Int64, order: String, payment: Text64? = nil, fen: Fen, outcome: String, timeMs: UnixMs
    ) {
        self.id = id
        self.order = order
        self.payment = payment
        self.fen = fen
        self.outcome = outcome
        self.timeMs = timeMs
    }

    package static let columns = "id, order_id, payment, fen, outcome, at"
    package static let missing = FindingKind.paymentMissing
    package static let extra = FindingKind.paymentExtra
    package static let differs = FindingKind.paymentDiffers
    package var words: String { "payment of order \(order)" }
    package var amount: String { "\(fen) fen" }
}

extension StoredPayment {
    /// The row as its entry wrote it; `compareSettlements` checks what later refunds changed.
    package init(_ row: any SQLRow) {
        self.init(
            id: row.integer(0), order: row.text(1), payment: row.text64(2), fen: row.integer(3),
            outcome: row.text(4) == "refunded" ? "refund_due" : row.text(4), timeMs: row.integer(5))
    }
}

package struct StoredRefund: EntryWords {
    package var id: Int64
    package var order: String
    package var request: Text64?
    package var fen: Fen
    package var restocked: Int64
    package var timeMs: UnixMs
    /// Empty for a refund of the payment that bought the order.
    package var payment: Text64?

    package init(
        id: Int64, order: String, request: Text64? = nil, fen: Fen, restocked: Int64,
        timeMs: UnixMs, payment: Text64? = nil
    ) {
        self.id = id
        self.order = order
        self.request = request
        self.fen = fen
        self.restocked = restocked
        self.timeMs = timeMs
        self.payment = payment
    }

    package static let columns = "id, order_id, request, fen, restocked, at, payment"
    package static let missing = FindingKind.refundMissing
    package static let extra = FindingKind.refundExtra
    package static let differs = FindingKind.refundDiffers
    package var words: String { "refund of order \(order)" }
    package var amount: String { "\(fen) fen" }
}

extension StoredRefund {
    package init(_ row: any SQLRow) {
        self.init(
            id: row.integer(0), order: row.text(1), request: row.text64(2), fen: row.integer(3),
            restocked: row.integer(4), timeMs: row.integer(5), payment: row.text64(6))
    }
}

package struct StoredMovement: EntryWords {
    package var id: Int64
    package var sku: String
    /// Empty where it is the whole SKU's.
    package var order: String
    package var movement: String
    package var units: Int64
    package var timeMs: UnixMs

    package init(
        id: Int64, sku: String, order: String, movement: String, units: Int64, timeMs: UnixMs
    ) {
        self.id = id
        self.sku = sku
        self.order = order
        self.movement = movement
        self.units = units
        self.timeMs = timeMs
    }

    package static let columns = "id, sku, order_id, movement, units, at"
    package static let missing = FindingKind.movementMissing
    package static let extra = FindingKind.movementExtra
    package static let differs = FindingKind.movementDiffers
    package var words: String { "movement of \(sku), \(movement)" }

    /// An expected SKU that is empty, or no units, are not known.
    package func completed(by row: StoredMovement) -> StoredMovement {
        var whole = self
        if sku.isEmpty { whole.sku = row.sku }
        if units == 0 { whole.units = row.units }
        return whole
    }

    package var amount: String { "\(units) units" }
}

extension StoredMovement {
    package init(_ row: any SQLRow) {
        self.init(
            id: row.integer(0), sku: row.text(1), order: row.text(2), movement: row.text(3),
            units: row.integer(4), timeMs: row.integer(5))
    }
}
