import EdgeTypes

/// Maps the fields of a `TradeRecord` to the columns of `Trade`, in either direction.
///
/// Journals, snapshots and stores have these columns, so a field must never move to another one.
public struct TradeCodec {
    fileprivate typealias TextColumn = WritableKeyPath<Trade, String>

    private(set) var trade: Trade
    fileprivate(set) var isIntact = true
    private let isReading: Bool

    init(_ trade: Trade, isReading: Bool) { (self.trade, self.isReading) = (trade, isReading) }

    /// Inlined, like `convert` and `list`, so that the key path becomes a plain access.
    @inline(__always)
    fileprivate mutating func map<Field>(
        _ field: inout Field, _ column: WritableKeyPath<Trade, Field>
    ) {
        if isReading { field = trade[keyPath: column] } else { trade[keyPath: column] = field }
    }

    /// A column is written only if its field has changed, which keeps compare-and-set exact.
    @inline(__always)
    private mutating func convert<Field: Equatable>(
        _ field: inout Field, _ column: TextColumn, read: (String) -> Field?,
        write: (Field) -> String
    ) {
        let known = read(trade[keyPath: column])
        if isReading {
            if let known { field = known } else { isIntact = false }
        } else if known != field {
            trade[keyPath: column] = write(field)
        }
    }

    @inline(__always)
    fileprivate mutating func list<Item: ListItem>(
        _ items: inout [Item], _ column: TextColumn, by separator: Unicode.Scalar
    ) {
        convert(
            &items, column,
            read: { text in
                guard !text.isEmpty else { return [] }
                guard text.utf8.contains(UInt8(ascii: separator)) else {
                    return Item(word: text[...]).map { [$0] }
                }
                let words = text.utf8.split(
                    separator: UInt8(ascii: separator), omittingEmptySubsequences: false)
                let items = words.compactMap { Item(word: Substring($0)) }
                return items.count == words.count ? items : nil
            }, write: { $0.map(\.word).joined(separator: String(separator)) })
    }

    fileprivate mutating func optional<Item: ListItem>(_ item: inout Item?, _ column: TextColumn) {
        convert(&item, column, read: { .some(Item(word: $0[...])) }, write: { $0?.word ?? "" })
    }

    fileprivate mutating func word<Word: RawRepresentable<String> & Equatable>(
        _ field: inout Word, _ column: TextColumn
    ) {
        convert(&field, column, read: { Word(rawValue: $0) }, write: { $0.rawValue })
    }

    fileprivate mutating func flag(_ field: inout Bool, _ column: TextColumn, as word: String) {
        convert(&field, column, read: { $0 == word }, write: { $0 ? word : "" })
    }

    fileprivate mutating func count(_ field: inout Int64, _ column: TextColumn) {
        convert(&field, column, read: { Int64($0) ?? 0 }, write: { String($0) })
    }

    /// For a record that only the cases of one problem have.
    fileprivate mutating func require(_ problem: TradeCase) {
        var found = problem
        word(&found, \.orderPayment)
        if found != problem { isIntact = false }
    }
}

// MARK: Columns

extension Payment {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.map(&wallet, \.wallet)
        codec.map(&expiresMs, \.expiresMs)
        codec.map(&receipt, \.receipt)
        codec.map(&transaction, \.transaction)
        codec.map(&paidMs, \.paidMs)
        codec.map(&method, \.method)
        codec.map(&payer, \.account)
        codec.map(&payerIP, \.payerIP)
        codec.map(&subject, \.subject)
        codec.map(&returnURL, \.returnURL)
        codec.map(&qr, \.qr)
        codec.map(&url, \.url)
        codec.map(&linkMs, \.sentMs)
        codec.map(&parameters, \.parameters)
        codec.list(&orders, \.order, by: ",")
    }
}

extension PaymentReceipt {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.map(&transaction, \.transaction)
        codec.map(&merchantID, \.reference)
        codec.map(&paidMs, \.paidMs)
        codec.map(&wallet, \.wallet)
        codec.map(&orderPayment, \.orderPayment)
        codec.map(&refundedFen, \.refundedFen)
        codec.map(&settledFen, \.settledFen)
        codec.list(&orders, \.order, by: ",")
        codec.list(&shares, \.account, by: ",")
        var isSplitting = self.isSplitting
        codec.flag(&isSplitting, \.reason, as: "it is being given to its orders")
        hasBegunSplit = isSplitting
        codec.list(&refunds, \.refunds, by: " ")
    }
}

extension Outgoing {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.map(&wallet, \.wallet)
        codec.map(&transaction, \.transaction)
        codec.map(&paidMs, \.paidMs)
        codec.map(&attempts, \.attempts)
        codec.map(&sentMs, \.sentMs)
        codec.map(&account, \.account)
        codec.map(&holder, \.holder)
        codec.map(&subject, \.subject)
        codec.map(&parameters, \.parameters)
        codec.map(&receipt, \.receipt)
        codec.map(&payment, \.reference)
        codec.map(&paymentFen, \.totalFen)
        codec.map(&order, \.order)
        codec.map(&orderPayment, \.orderPayment)
        codec.map(&request, \.request)
        codec.map(&reversedFen, \.settledFen)
        codec.map(&debtFen, \.debtFen)
        codec.flag(&needsTransferCheck, \.method, as: "unchecked")
        codec.flag(&isMatchedByAmount, \.subject, as: NamedRefund.reportedID(fen: fen).description)
    }
}

extension OrderAccount {
    /// It has no columns but in its released form; see `Trade.inColumns`.
    public mutating func map(_ codec: inout TradeCodec) {
        var own: Fields? = fields
        codec.map(&own, \.accountFields)
        if let own { fields = own } else { codec.isIntact = false }
    }
}

extension Repayment {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.map(&order, \.order)
        codec.map(&plan.receipt, \.receipt)
        codec.map(&transaction, \.transaction)
        codec.map(&paidMs, \.paidMs)
        codec.map(&replaces, \.orderPayment)
        codec.count(&rejections, \.refunds)
        codec.word(&stage, \.method)
        codec.map(&rejectedBy, \.holder)
        codec.map(&payment, \.parameters)
        codec.map(&decidedMs, \.sentMs)
        codec.map(&request, \.request)
        var numbers = [
            plan.way.rawValue, plan.restock, plan.way == .purchase ? plan.feeFen : plan.dueFen,
        ]
        codec.list(&numbers, \.reference, by: ",")
        guard numbers.count == 3, let way = Way(rawValue: numbers[0]) else {
            codec.isIntact = false; return
        }
        (plan.way, plan.restock) = (way, numbers[1])
        if way == .purchase {
            codec.map(&plan.seller, \.wallet)
            codec.map(&plan.feeWallet, \.account)
            plan.feeFen = numbers[2]
        } else {
            codec.map(&plan.destination, \.wallet)
            codec.map(&plan.payer, \.account)
            plan.dueFen = numbers[2]
        }
    }
}

extension OrderCharge {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.map(&order, \.order)
        codec.map(&payer, \.wallet)
        codec.map(&payee, \.account)
        codec.map(&reportedRefund, \.transaction)
    }
}

extension FeeShares {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.list(&shares, \.refunds, by: " ")
        codec.flag(&isClosed, \.reason, as: "the fee was reversed")
        codec.count(&reversedFen, \.transaction)
    }
}

extension PayoutHolds {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.list(&holds, \.refunds, by: " ")
    }
}

extension NameClaim {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.map(&order, \.order)
    }
}

extension TradeSalt {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.map(&text, \.reference)
    }
}

extension TransactionClaim {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.map(&owner, \.reference)
    }
}

extension DebtCollection {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.map(&debtor, \.wallet)
        codec.map(&payout, \.reference)
        codec.map(&timeMs, \.paidMs)
        codec.count(&returnedFen, \.refunds)
    }
}

extension BillCursor {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.map(&dayStartMs, \.paidMs)
        codec.flag(&isOnce, \.reference, as: "once")
        codec.list(&names, \.refunds, by: " ")
    }
}

extension Deduction {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.map(&label, \.transaction)
        codec.map(&timeMs, \.paidMs)
        codec.map(&payer, \.wallet)
        codec.flag(&isCoupon, \.reason, as: "coupon")
    }
}

extension CashierCase {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.map(&about, \.receipt)
        codec.map(&transaction, \.transaction)
        codec.map(&note, \.refunds)
        codec.map(&timeMs, \.paidMs)
        codec.map(&payment, \.reference)
        codec.map(&estimatedFen, \.totalFen)
        codec.word(&problem, \.orderPayment)
        codec.flag(&isOutage, \.subject, as: "outage")
        codec.list(&orders, \.order, by: ",")
        codec.optional(&evidence, \.method)
    }
}

extension ClearingCase {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.require(.unassigned)
        codec.map(&receipt, \.receipt)
        codec.map(&number, \.transaction)
        codec.map(&note, \.refunds)
        codec.map(&timeMs, \.paidMs)
        codec.map(&clearedFen, \.settledFen)
        codec.map(&payer, \.wallet)
        codec.list(&orders, \.order, by: ",")
        codec.list(&parts, \.account, by: ",")
        codec.count(&round, \.reference)
    }
}

extension LossCase {
    /// Its wallets are in the columns that an ended trade drops, so an erasure need not find them.
    public mutating func map(_ codec: inout TradeCodec) {
        codec.require(.lost)
        codec.word(&lost.kind, \.reference)
        codec.map(&lost.order, \.order)
        codec.map(&lost.about, \.receipt)
        codec.map(&lost.transaction, \.transaction)
        codec.map(&lost.provider, \.provider)
        codec.map(&lost.fen, \.fen)
        codec.map(&lost.payer, \.url)
        codec.map(&lost.payee, \.holder)
        codec.map(&lost.coveredFen, \.totalFen)
        codec.map(&chosen, \.parameters)
        codec.map(&note, \.refunds)
    }
}

extension PauseCase {
    public mutating func map(_ codec: inout TradeCodec) {
        codec.require(.paused)
        codec.map(&backup, \.transaction)
        codec.map(&note, \.refunds)
        codec.map(&lostUntilMs, \.paidMs)
        codec.word(&stage, \.reference)
    }
}

// MARK: Items of lists

private protocol ListItem: Equatable {
    init?(word: Substring)
    var word: String { get }
}

extension String: ListItem {
    fileprivate init?(word: Substring) { self.init(word) }

    fileprivate var word: String { self }
}

extension Int64: ListItem {
    fileprivate init?(word: Substring) { self.init(word) }

    fileprivate var word: String { String(self) }
}

/// The outcome's sign, `FEN:` unless that is 0, and the id.
extension PaymentReceipt.Refund: ListItem {
    fileprivate init?(word: Substring) {
        guard let outcome = word.first.flatMap(Outcome.init) else { return nil }
        self.init(
            id: String(word.suffix(32)), outcome: outcome,
            fen: Fen(word.dropFirst().dropLast(33)) ?? 0)
    }

    fileprivate var word: String {
        fen == 0 ? "\(outcome.rawValue)\(id)" : "\(outcome.rawValue)\(fen):\(id)"
    }
}

extension FeeShares.Share: ListItem {
    fileprivate init?(word: Substring) {
        guard let fen = Fen(word.dropFirst().dropLast(33)) else { return nil }
        self.init(repayment: String(word.suffix(32)), fen: fen, isReturned: word.first == "-")
    }

    fileprivate var word: String { "\(isReturned ? "-" : "+")\(fen):\(repayment)" }
}

extension PayoutHolds.Hold: ListItem {
    fileprivate init?(word: Substring) {
        guard let fen = Fen(word.dropFirst(33)) else { return nil }
        self.init(caseID: String(word.prefix(32)), fen: fen)
    }

    fileprivate var word: String { "\(caseID):\(fen)" }
}

extension ClearingCase.Part: ListItem {
    fileprivate init?(word: Substring) {
        let parts = word.split(separator: ":")
        guard parts.count == 2, let fen = Fen(parts[1]) else { return nil }
        self.init(order: String(parts[0]), fen: fen)
    }

    fileprivate var word: String { "\(order):\(fen)" }
}

extension CashierCase.Evidence: ListItem {
    fileprivate init?(word: Substring) {
        let words = word.split(separator: " ").map { String($0) }
        guard words.count == 4, let kind = ProviderFact.Kind(rawValue: words[0]),
            let line = ProviderFact.Line(rawValue: words[1]),
            let trust = Int(words[2]).flatMap(ProviderFact.Trust.init)
        else { return nil }
        self.init(kind: kind, line: line, trust: trust, isConfirmed: words[3] == "true")
    }

    fileprivate var word: String {
        "\(kind.rawValue) \(line.rawValue) \(trust.rawValue) \(isConfirmed)"
    }
}
