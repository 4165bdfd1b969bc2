import EdgeCore
import EdgeTypes
import Wallets

/// A provider's API. To add one, conform a type and list it in `PaymentProviders.formats`.
///
/// Its methods never run on an event loop.
protocol PaymentProvider: Sendable {
    init(_ settings: inout ProviderSettings) throws

    /// - Throws: if the outcome is not known. The cashier then tries again later.
    func perform(_ call: ProviderCall, _ trade: Trade, nowMs: UnixMs) async throws -> ProviderResult

    /// Checks a notification's signature, merchant and currency.
    ///
    /// - Parameter headers: by their names in lower case.
    func read(headers: [String: String], body: [UInt8], nowMs: UnixMs) async throws(HTTPProblem)
        -> ProviderNotice

    /// The body of the reply to a notification that was taken, or that had this problem.
    func reply(to problem: HTTPProblem?) -> String
}

/// What a notification says.
enum ProviderNotice {
    case paid(PaymentReport)
    /// The trade with this id is worth a query.
    case changed(String)
    /// The demo's payer has pressed the button of this payment.
    case pretended(String)
    case nothing

    static func paid(_ result: ProviderResult, at provider: String) throws(HTTPProblem) -> Self {
        guard PaymentReport.isID(result.transaction), PaymentReport.isID(result.reference),
            result.fen > 0
        else {
            throw HTTPProblem(.badArgument, "the notification lacks an id or an amount")
        }
        var report = PaymentReport(
            provider: provider, transaction: result.transaction, fen: result.fen)
        (report.reference, report.paidMs) = (result.reference, result.timeMs)
        report.read(note: result.note)
        return .paid(report)
    }
}

/// Its text repeats no secret.
struct ProviderError: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}

extension HTTPProblem {
    static func badSignature(_ detail: String) -> Self {
        .init(.unauthorized, "bad-signature", detail)
    }
}
