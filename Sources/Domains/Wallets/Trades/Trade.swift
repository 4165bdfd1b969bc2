import EdgeMachine
import EdgeTypes

/// The stored form of a `TradeRecord`, which the shards keep and the providers are called with.
///
/// Its fields are named for payments, receipts, refunds and payouts. Read any other kind through its
/// own type. An empty text and a time of 0 mean "none".
public struct Trade: Equatable, Sendable {
    public enum Kind: String, CaseIterable, Sendable {
        /// A request to a payer. It moves no money; its receipt does.
        case payment
        /// Money that a provider has reported. There is one for each of the provider's ids.
        case receipt
        case refund
        case payout
        /// A `NameClaim`, `FeeShares`, `PayoutHolds` or `TradeSalt`.
        case claim
        /// Something that needs an operator; see `TradeCase`.
        case `case`
        /// The next daily bill of an account that the nodes have to reconcile.
        case bill
        /// A `Deduction`.
        case fee
        /// An `OrderAccount`.
        case order
        /// Money that an order has taken from a wallet.
        case charge
        /// A `Repayment`.
        case repayment

        /// True for the trades that keep an order's money inside the books. No provider knows them.
        public var isOfOrder: Bool { self == .order || self == .charge || self == .repayment }

        /// The first character of an id. `PAYMENT.LIST` leaves out those that sort before `d`.
        public var letter: String {
            switch self {
            case .receipt: "m"
            case .payout: "o"
            case .case: "C"
            case .fee: "F"
            case .order: "a"
            case .charge: "W"
            case .repayment: "Y"
            case .payment: "p"
            case .refund: "r"
            case .claim: "c"
            case .bill: "b"
            }
        }
    }

    public enum State: String, CaseIterable, Sendable {
        case pending, paid, closed, failed, succeeded
        /// The money has bought nothing. A receipt in this state is not in the books.
        case unapplied
        /// In suspense, and about to be refunded.
        case due
        case suspense, settled, refunded
        /// A refund or payout about which the provider gives no reply. Its money is still held.
        case stuck
        /// A case or a bill that has not ended.
        case open
    }

    /// The most refunds of one receipt, failed ones included. WeChat Pay takes no more.
    public static let refundLimit = 50
    /// The most orders that one payment covers.
    public static let orderLimit = 20
    /// The `provider` of the trades that are `isOfOrder`.
    public static let ownProvider = "downpour"

    public var id: String
    public var kind: Kind
    public var provider: String
    public var state = State.pending
    /// The wallet that gets the money, or that pays a refund or a payout.
    public var wallet = ""
    public var order = ""
    /// The provider's id.
    public var transaction = ""
    /// Of a receipt, the merchant's id; of a refund, the provider's id of the payment.
    public var reference = ""
    public var receipt = ""
    /// The id under which the order knows the payment.
    public var orderPayment = ""
    /// The payee at the provider, or the payer while a payment is pending.
    public var account = ""
    public var reason = ""
    /// See `PaymentReceipt.refunds`.
    public var refunds = ""
    /// Who has created or settled it.
    public var actor = ""
    public var fen: Fen
    public var refundedFen: Fen = 0
    /// What has left suspense for a wallet or, of a top-up or its failed refund, what was reversed.
    public var settledFen: Fen = 0
    /// Counts the changes. The shard takes a change only from a listener that has seen the last.
    public var version: Int64 = 0
    public var expiresMs: UnixMs = 0
    /// By the provider's clock.
    public var paidMs: UnixMs = 0
    public var createdMs: UnixMs = 0
    public var endedMs: UnixMs = 0

    // Kept only while the trade is pending, and not in its row of the store.
    public var method = ""
    public var subject = ""
    public var holder = ""
    public var returnURL = ""
    public var payerIP = ""
    public var qr = ""
    public var url = ""
    public var parameters = ""
    /// The amount of a refund's payment.
    public var totalFen: Fen = 0
    /// How often a refund or payout was sent.
    public var attempts: Int64 = 0
    /// When it was sent last, by the listener's clock.
    public var sentMs: UnixMs = 0
    public var waiting: TradeWait?
    /// The part of a reported trade that its wallet could not cover, which the shard sets. Of
    /// any other payout, the debt that its wallet has repaid first.
    public var debtFen: Fen = 0
    /// The caller's request id of an order's refund.
    public var request = ""

    /// Boxed, so that the other kinds do not grow.
    private enum Own: Equatable, Sendable {
        indirect case account(OrderAccount.Fields)
    }

    private var own: Own?

    /// Nil unless it is an intact `OrderAccount`. That leaves the fields of payments empty.
    var accountFields: OrderAccount.Fields? {
        get { if case .account(let fields)? = own { fields } else { nil } }
        set { own = newValue.map { .account($0) } }
    }

    public init(id: String, kind: Kind, provider: String, fen: Fen) {
        (self.id, self.kind, self.provider, self.fen) = (id, kind, provider, fen)
    }

    /// True while the cashier has work to do for it.
    public var isOpen: Bool {
        state == .pending || state == .due || state == .stuck || state == .open
    }
    public var isOutgoing: Bool { kind == .refund || kind == .payout }
    public var hasCheckout: Bool { !(qr.isEmpty && url.isEmpty && parameters.isEmpty) }
    /// True for a receipt whose money went into suspense, even if it has left again.
    public var wasSuspended: Bool { [.due, .suspense, .settled, .refunded].contains(state) }
    /// What can still be refunded or settled.
    public var restFen: Fen { fen - refundedFen - settledFen }

    /// A payment and its receipt may name several.
    public var orders: [String] { order.split(separator: ",").map(String.init) }
    /// Nil unless it is a case.
    public var problem: TradeCase? { CashierCase(self)?.problem }

    /// True if a stored wallet is `other`, or may have been before its user was erased.
    public static func wallet(_ wallet: String, mayBe other: String) -> Bool {
        guard let own = WalletName(wallet), let other = WalletName(other) else {
            return wallet == other
        }
        return own.mayStand(for: other)
    }

    // MARK: Ids

    /// 32 letters and digits, which both WeChat Pay and Alipay accept: kind, hash and shard.
    public static func id(_ kind: Kind, hash: String, shard: ShardID) -> String {
        String(unsafeUninitializedCapacity: 32) { text in
            // SAFETY: at most 1 + 27 + 4 bytes are written.
            var count = 0
            for byte in kind.letter.utf8.prefix(1) { (text[count], count) = (byte, count + 1) }
            for byte in hash.utf8.prefix(27) { (text[count], count) = (byte, count + 1) }
            for place in 0..<4 {
                text[count + place] = hexDigit(UInt8(truncatingIfNeeded: shard >> (12 - 4 * place)))
            }
            return count + 4
        }
    }

    /// The 32 hexadecimal digits of which an id is made. Each part is hashed with its length.
    public static func hash(_ parts: [String], digest: ([UInt8]) -> [UInt8]) -> String {
        var input: [UInt8] = []
        input.reserveCapacity(128)
        for part in parts {
            input += String(part.utf8.count).utf8
            input.append(UInt8(ascii: ":"))
            input += part.utf8
        }
        let bytes = digest(input).prefix(16)
        return String(unsafeUninitializedCapacity: 32) { text in
            // SAFETY: two digits are written for each of at most 16 bytes.
            for (place, byte) in bytes.enumerated() {
                (text[2 * place], text[2 * place + 1]) = (hexDigit(byte >> 4), hexDigit(byte))
            }
            return 2 * bytes.count
        }
    }

    /// The digit of the lower four bits.
    private static func hexDigit(_ bits: UInt8) -> UInt8 {
        let digit = bits & 15
        return digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
    }

    /// True if an order's payment has the form of a receipt's or a charge's id.
    public static func namesFunds(_ payment: String) -> Bool {
        [.receipt, .charge].contains(kind(ofID: payment))
    }

    /// Nil if the text is not an id.
    public static func kind(ofID id: String) -> Kind? {
        var id = id
        return id.withUTF8 { bytes in
            let isHex = bytes.dropFirst().allSatisfy {
                $0 &- UInt8(ascii: "0") < 10 || $0 &- UInt8(ascii: "a") < 6
            }
            guard bytes.count == 32, isHex else { return nil }
            return Kind.allCases.first { $0.letter.utf8.first == bytes[0] }
        }
    }

    public static func shard(ofID id: String, of shards: Int) -> ShardID {
        ShardID(Int(UInt16(id.suffix(4), radix: 16) ?? 0) % shards)
    }

    /// The shard of a trade that debits no wallet.
    public static func shard(ofHash hash: String, of shards: Int) -> ShardID {
        ShardID((Int(hash.prefix(8), radix: 16) ?? 0) % shards)
    }

    /// A receipt shares the log of the payment that it counts, so a loss cannot part them.
    public static func shard(provider: Text64, payment: Text64, of shards: Int) -> ShardID {
        ProviderPayment.Name(provider: provider, payment: payment).shard(of: shards)
    }

    // MARK: Wallets

    /// It is external because each receipt's own shard takes money out of it.
    public static let suspenseWallet = "external:suspense"
    public static let ordersWallet = "platform:orders"
    /// These go below zero by the fees that providers have kept, and by the merchant's coupons.
    public static let feesWallet = "external:provider-fees"
    public static let couponsWallet = "external:coupons"
    /// Is below zero by the `openFen` of all `ClearingCase`s.
    public static let clearingWallet = "external:refund-clearing"
    public static let writeOffWallet = "external:write-offs"
    /// Gets the refunds that staff have paid outside the provider.
    public static let byHandWallet = "external:paid-by-hand"
}
