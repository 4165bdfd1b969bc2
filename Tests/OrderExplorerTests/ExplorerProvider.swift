import Cashier
import EdgeTypes
import Procedures
import Wallets

/// A provider that replies at once, and never returns more of a payment than it has taken.
struct ExplorerProvider {
    static let name = "wx"
    static let accounts = [name: ProviderAccount(key: name, names: [name])]

    private var trades: [String: ProviderResult] = [:]
    /// By the provider's id of a payment.
    private var restFen: [String: Fen] = [:]
    /// The amounts whose next refund it rejects.
    var rejected: [Fen] = []

    /// What it has taken, less what it has returned.
    var keptFen: Fen { restFen.values.reduce(0, +) }

    /// The buyer pays. Returns the notification.
    mutating func pay(_ id: String) -> PaymentReport {
        guard let payment = trades[id] else { preconditionFailure("\(id) was not started") }
        if payment.state != .succeeded { restFen[payment.transaction] = payment.fen }
        trades[id]?.state = .succeeded
        var report = PaymentReport(
            provider: Self.name, transaction: payment.transaction, fen: payment.fen)
        report.reference = id
        report.read(note: payment.note)
        return report
    }

    /// The buyer pays a payment that the back end has started itself. Returns the signed callback.
    mutating func take(_ fen: Fen, as id: String, for order: String) -> PaymentReport {
        var report = PaymentReport(provider: Self.name, transaction: "t" + id, fen: fen)
        report.order = order
        guard trades[id] == nil else { return report }
        trades[id] = ProviderResult(.succeeded, transaction: report.transaction, fen: fen)
        trades[id]?.note = "order:\(order) merchant:1"
        restFen[report.transaction] = fen
        return report
    }

    /// Staff refund in the provider's console. Returns the notification.
    mutating func refund(_ fen: Fen, of payment: String) -> ProviderFact {
        var fact = ProviderFact(
            .refund, provider: Self.name, id: "console", fen: fen, trust: .known)
        (fact.payment, fact.isConfirmed) = ("t" + payment, true)
        if trades[fact.id] == nil { restFen[fact.payment, default: 0] -= fen }
        trades[fact.id] = ProviderResult(.succeeded, transaction: "t" + fact.id, fen: fen)
        return fact
    }

    mutating func perform(_ call: ProviderCall, _ trade: Trade) -> ProviderResult {
        if trade.kind == .receipt {
            return trades.values.first { $0.transaction == trade.transaction }
                ?? ProviderResult(.absent)
        }
        if call == .close, trades[trade.id]?.state == .pending { trades[trade.id]?.state = .failed }
        guard call == .start, trades[trade.id] == nil else {
            return trades[trade.id] ?? ProviderResult(.absent)
        }
        var result = ProviderResult(.pending, transaction: "t" + trade.id, fen: trade.fen, qr: "qr")
        (result.reference, result.note) = (trade.id, PaymentReport.note(of: trade) ?? "")
        if trade.kind == .refund {
            let place = rejected.firstIndex(of: trade.fen)
            if let place { rejected.remove(at: place) }
            let isSent = place == nil && trade.fen <= restFen[trade.reference, default: 0]
            if isSent { restFen[trade.reference, default: 0] -= trade.fen }
            (result.state, result.reason) = isSent ? (.succeeded, "") : (.failed, "rejected")
        }
        trades[trade.id] = result
        return result
    }
}
