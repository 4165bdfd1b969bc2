import EdgeTypes
import Wallets

/// What a notification or a line of a bill says about real money.
public struct ProviderFact: Sendable {
    public enum Kind: String, CaseIterable, Sendable { case payment, refund, payout, fee }

    public enum Line: String, CaseIterable, Sendable {
        case listed
        /// The money of a payout or of fees has come back.
        case returned
        /// The books have it, and the bill does not.
        case missing
        /// An earlier line of the bill has the same ids.
        case repeated
    }

    /// What may be booked on its word. Each case allows all that those before it do.
    public enum Trust: Int, Comparable, Sendable {
        /// Nothing: the account may be shared, so the fact is only compared with the books.
        case none
        /// What concerns a payment that this cluster knows.
        case known
        /// Also trades of which this cluster has no record.
        case unknown
        /// An operator has ruled out that it was recorded by hand.
        case decided

        public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    }

    public var kind: Kind
    public var provider: String
    /// The provider's id of a payment, or the merchant's number of a refund or payout. For fees,
    /// it is the day and what they are for, such as `2026-12-31:payment`.
    public var id: String
    /// 0 if only a query can tell.
    public var fen: Fen
    public var trust: Trust
    public var line = Line.listed
    /// The provider's id of a refund's payment.
    public var payment = ""
    public var timeMs: UnixMs = 0
    /// True if the provider has signed that the refund has succeeded. A bill also lists others.
    public var isConfirmed = false
    /// The wallet that an operator has named for a payout.
    var wallet = ""

    public init(_ kind: Kind, provider: String, id: String, fen: Fen, trust: Trust) {
        (self.kind, self.provider, self.id, self.fen, self.trust) = (kind, provider, id, fen, trust)
    }

    /// The fact that a case waits for, if it has one.
    init?(case row: Trade) {
        let words = row.method.split(separator: " ").map(String.init)
        guard words.count == 4, let kind = Kind(rawValue: words[0]),
            let line = Line(rawValue: words[1]), let trust = Int(words[2]).flatMap(Trust.init)
        else { return nil }
        self.init(kind, provider: row.provider, id: row.transaction, fen: row.fen, trust: trust)
        (self.line, isConfirmed) = (line, words[3] == "true")
        (payment, timeMs) = (row.reference, row.paidMs)
    }

    func write(toCase row: inout Trade) {
        // An operator's decision holds for one attempt.
        row.method = "\(kind) \(line) \(min(trust, .unknown).rawValue) \(isConfirmed)"
        (row.transaction, row.reference, row.paidMs, row.fen) = (id, payment, timeMs, fen)
    }
}

/// What has become of a fact.
enum FactVerdict: Sendable {
    case booked(String)
    /// The books have it already, or it has moved no money. The id may be empty.
    case known(String)
    /// It is not in the books, and its `Trust` does not allow booking it.
    case foreign
    case doubt(TradeCase, String, trade: String = "")
}

extension Cashier {
    /// Takes the notification of a refund or payout, which may also report the refund's payment.
    public func notified(_ given: ProviderFact, of payment: PaymentReport?) -> Flow {
        var fact = given
        // The cashier gives its own address with each trade, so no other cluster's comes here.
        let isOwn = Trade.kind(ofID: fact.id) != nil
        let isExclusive = account(of: fact.provider).isExclusive(on: BillDay(atMs: nowMs))
        fact.trust = isOwn || isExclusive ? .unknown : .known
        let booking = isOwn && !booksFacts ? check(fact.id) : book(fact)
        guard let payment else { return booking }
        // A payment without a receipt may have been reversed, and a new receipt would not know that.
        return findingCount(of: payment.transaction, under: [payment.provider]).then { found in
            guard found == .body(.boolean(false)) else {
                if case .error = found { return .reply(found) } else { return booking }
            }
            return notified(payment).then { if case .error = $0 { .reply($0) } else { booking } }
        }
    }

    /// Books a fact once, or keeps it as a case. It replies with `outcome` and `id`.
    public func book(_ fact: ProviderFact) -> Flow {
        guard booksFacts else {
            return .fail(.tryAgain, "not every node has been upgraded yet; try again")
        }
        return run(FactBooking(self, fact))
    }
}
