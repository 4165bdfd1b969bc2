import Cashier
import EdgeTypes
import EdgeWire
import HTTPCalls
import OutboundHTTP
import Procedures
import Wallets

/// A provider's API. To add one, conform a type and list it in `PaymentProviders.formats`.
///
/// Its methods may take long, so only those of `DemoProvider` run on an event loop.
package protocol PaymentProvider: Sendable {
    /// The limits that the provider publishes.
    static var limits: [CallLane: CallLimit] { get }
    /// See `ProviderAccount`.
    static var refundGapMs: Int64 { get }
    static var renewsLinks: Bool { get }
    static var payoutWindowMs: Int64? { get }

    init(_ settings: inout ProviderSettings) throws

    /// What its settings lack, although the node can start with them.
    var warnings: [String] { get }
    /// False if its settings show that the merchant does not use it for payouts.
    var makesPayouts: Bool { get }

    /// - Throws: if the outcome is not known. The cashier then tries again later.
    func perform(_ call: ProviderCall, _ trade: Trade, nowMs: UnixMs) async throws -> ProviderResult

    /// Checks a notification's signature, merchant and currency.
    ///
    /// - Parameter headers: by their names in lower case.
    func read(headers: [String: String], body: [UInt8], nowMs: UnixMs) async throws(HTTPProblem)
        -> ProviderNotice

    /// The body of the reply to a notification that was taken, or that had this problem.
    func reply(to problem: HTTPProblem?) -> String

    /// The account's bills of a day; nil while the provider is still making them.
    func bills(of day: BillDay, nowMs: UnixMs) async throws -> [BillDownload]?
}

extension PaymentProvider {
    package static var refundGapMs: Int64 { 0 }
    package static var renewsLinks: Bool { false }
    package static var payoutWindowMs: Int64? { nil }
    package var warnings: [String] { [] }

    /// Queries trades that do not exist, and returns what is wrong with the replies.
    package func probe(nowMs: UnixMs) async -> [String] {
        async let payments = probe(.payment, nowMs: nowMs)
        let payouts = makesPayouts ? await probe(.payout, nowMs: nowMs) : nil
        return await [payments.map { "payments: \($0)" }, payouts.map { "payouts: \($0)" }]
            .compactMap { $0 }
    }

    private func probe(_ kind: Trade.Kind, nowMs: UnixMs) async -> String? {
        let id = Trade.id(kind, hash: String(repeating: "0", count: 27), shard: 0)
        do {
            _ = try await perform(
                .query, Trade(id: id, kind: kind, provider: "", fen: 1), nowMs: nowMs)
            return nil
        } catch {
            return (error as? HTTPProblem)?.detail ?? "\(error)"
        }
    }
}

package struct BillDownload: Sendable {
    /// True for the account's bill, and false for the trade bill.
    package var hasPayouts: Bool
    /// Nil if the provider has none, because no money has moved.
    package var content: [UInt8]?

    /// A client for files of up to 512 MB, which is about ten million compressed lines.
    static func poster(_ url: OutboundURL) throws -> HTTPPoster {
        try HTTPPoster(url, timeoutMs: 600_000, replyLimitBytes: 512 << 20)
    }

    static func content(of reply: HTTPReply) throws -> [UInt8] {
        guard reply.isSuccess, !reply.isTruncated else {
            throw ProviderError("the bill's download has status \(reply.status), or is too large")
        }
        return reply.body
    }
}

/// What a notification says.
package enum ProviderNotice {
    case paid(PaymentReport)
    /// A refund or a payout has succeeded. A refund's notice may also report its payment.
    case sent(ProviderFact, PaymentReport?)
    /// The trade with this id is worth a query.
    case changed(String)
    /// The demo's payer has pressed the button of this payment.
    case pretended(String)
    case nothing

    static func sent(_ fact: ProviderFact, of payment: PaymentReport?) throws(HTTPProblem) -> Self {
        guard PaymentReport.isID(fact.id) else {
            throw HTTPProblem(.badArgument, "the notification lacks an id")
        }
        return .sent(fact, payment)
    }
}

extension PaymentReport {
    init(_ result: ProviderResult, at provider: String) throws(HTTPProblem) {
        guard PaymentReport.isID(result.transaction), PaymentReport.isID(result.reference),
            result.fen > 0
        else {
            throw HTTPProblem(.badArgument, "the notification lacks an id or an amount")
        }
        self.init(provider: provider, transaction: result.transaction, fen: result.fen)
        (reference, paidMs) = (result.reference, result.timeMs)
        read(note: result.note)
    }
}

/// Its text repeats no secret.
package struct ProviderError: Error, CustomStringConvertible {
    package let description: String

    package let blame: ProviderResult.Blame

    package init(_ description: String, blame: ProviderResult.Blame = .trade) {
        (self.description, self.blame) = (description, blame)
    }
}

/// The provider has rejected a call as too frequent.
package struct ProviderThrottle: Error, CustomStringConvertible {
    let code: String

    package var description: String { "the calls are too frequent (\(code))" }
}

/// The provider has rejected a refund or payout with a code that is not known to be final.
package struct UnlistedCode: Error, CustomStringConvertible {
    package let description: String
}

extension HTTPProblem {
    static func badSignature(_ detail: String) -> Self {
        .init(.unauthorized, "bad-signature", detail)
    }
}
