/// The specification of an order. It takes one step at a time, and shares no code with the product.
///
/// It follows the table in `Sources/Domains/Wallets/Orders/README.md`. A reply is a word, or an
/// error's code after a minus.
struct OrderModel {
    typealias Wallet = OrderOutcome.Wallet

    private enum State { case reserved, expired, cancelled, paid }
    private enum Source { case wallet, cashier, outside }

    /// The reply of a step that the model does not describe.
    static let unspecified = "unspecified"

    private let isLine: Bool
    private let isEarlier: Bool
    private let unpricedFen: Int64
    /// The reply to the refund of the whole cart, once it has been made.
    private var cartRefund: String?
    /// True if the order was archived with no money from the buyer's wallet. The store says only that.
    private var isArchivedEmpty = false
    private var state = State.reserved
    private var isPriced = false
    private var reference = false
    private var source: Source?
    private var paidBy = ""
    private var isInEscrow = false
    private var isCompleted = false
    private var hasFee = false
    private var paidFen: Int64 = 0
    /// What refunds have reserved, and of that what has gone back or was waived.
    private var takenFen: Int64 = 0
    private var returnedFen: Int64 = 0
    private var waivedFen: Int64 = 0
    /// What the seller and the fee's wallet have together.
    private var releasedFen: Int64 = 0
    private var restocked: Int64 = 0
    private var payments: [String: Int64] = [:]
    private var reported: [String: String] = [:]
    private var refunds: [String: (fen: Int64, restock: Int64, reply: String)] = [:]
    /// The refunds that the provider has rejected, and that wait for their case.
    private var owed: [OrderMove.Refund] = []
    private var firstOwed: OrderMove.Refund?
    private var decision: OrderMove.Decision?
    /// A refund in the provider's console that may have paid one of those.
    private var doubtFen: Int64?
    private var consoleFen: Int64?
    private var wallets: [Wallet: Int64] = [.buyer: OrderTerms.buyersFen]
    private var events: [String] = []

    init(_ scene: OrderScene) {
        (isLine, isEarlier) = (scene.isLine, scene.isEarlier)
        unpricedFen = scene.hasDue ? OrderTerms.dueFen : OrderTerms.listedFen
    }

    private var totalFen: Int64 { isPriced ? OrderTerms.pricedFen : unpricedFen }
    private var leftFen: Int64 { paidFen - takenFen }
    var isPayable: Bool { state == .reserved || state == .expired }
    var isPaid: Bool { state == .paid }
    var hasOwedRefund: Bool { firstOwed != nil }
    var hasDoubt: Bool { doubtFen != nil }
    /// True if the provider has returned money that the books have given to other refunds.
    var isOverdrawn: Bool { doubtFen ?? 0 > leftFen }
    func hasOpened(_ payment: String) -> Bool { payments[payment] != nil }
    func isPaid(by payment: String) -> Bool { paidBy == payment }

    // MARK: Steps

    /// Nil if the step has begun, and needs `finish`.
    mutating func take(_ move: OrderMove) -> String? {
        switch move {
        case .price(let hasReference): return price(hasReference)
        case .payOutside:
            return isLine ? "-badArgument" : pay(.outside, as: "outside", else: "refund")
        case .payCart: return pay(.outside, as: "cart", else: "refund")
        case .payFromWallet(let fee): return payFromWallet(hasFee: fee)
        case .charge(let id): return charge(id)
        case .open(let id, let isPriced): return open(id, forPriced: isPriced)
        case .callback(let id): return callback(id)
        case .reportCart(let isExact): return reportCart(isExact: isExact)
        case .cancel where isLine && isPayable, .extend where isLine && state == .reserved:
            return "-badArgument"
        case .cancel, .cancelCart:
            if isPayable { state = .cancelled }
            return state == .paid ? "kept" : "cancelled"
        case .replaceCart:
            guard state != .paid else { return "-mismatch" }
            state = .cancelled
            return "reserved"
        case .refundCart: return refundCart()
        case .extend, .extendCart: return state == .reserved ? "extended" : "kept"
        case .expire:
            if state == .reserved { state = .expired }
            return "ok"
        case .complete: return complete()
        case .details: return "ok"
        case .refund(let refund): return begin(refund, onlyRecords: false)
        case .record(let refund): return begin(refund, onlyRecords: true)
        case .refundReceipt(let fen):
            guard !isInEscrow else { return "-badArgument" }
            guard refunds["receipt"] == nil else { return "succeeded" }
            guard fen <= leftFen else { return "-badArgument" }
            refunds["receipt"] = (fen, 0, "succeeded")
            reserve(fen)
            giveBack(fen, to: .provider)
            return "succeeded"
        case .providerRefund(let fen): return providerRefund(fen)
        case .decide(let wanted): return decide(wanted)
        }
    }

    /// The second half of a refund that goes through a provider or an escrow.
    mutating func finish(_ move: OrderMove) -> String {
        switch move {
        case .refund(var refund):
            refund.fen = refunds[refund.id]?.fen
            guard !refund.isRejected || source != .cashier else {
                owed.append(refund)
                firstOwed = firstOwed ?? refund
                return "pending \(refund.fen ?? 0)"
            }
            return end(refund, to: source == .cashier ? .provider : .buyer, as: "succeeded")
        case .decide(let wanted):
            guard let refund = firstOwed else { return Self.unspecified }
            let way: (Wallet, String) =
                switch wanted {
                case .retry: (.provider, "succeeded")
                case .toWallet: (.buyer, "succeeded")
                case .byHand: (.byHand, "succeeded")
                case .dismiss: (.writeOffs, "waived")
                }
            _ = end(refund, to: way.0, as: way.1)
            return "ok"
        default: return Self.unspecified
        }
    }

    mutating func run(_ move: OrderMove) -> String { take(move) ?? finish(move) }

    /// What the nodes do by themselves: they book a doubtful refund once none is owed.
    mutating func settle() {
        guard let fen = doubtFen, owed.isEmpty, !isOverdrawn else { return }
        (doubtFen, consoleFen) = (nil, nil)
        _ = providerRefund(fen)
    }

    // MARK: Paying

    private mutating func price(_ hasReference: Bool) -> String {
        guard !isLine else { return "-badArgument" }
        guard !isPriced else { return reference == hasReference ? "ok" : "-mismatch" }
        guard state == .reserved else { return "-mismatch" }
        (isPriced, reference) = (true, hasReference)
        return "ok"
    }

    private mutating func pay(_ way: Source, as id: String, else refusal: String) -> String {
        guard isPayable else { return paidBy == id ? "paid" : refusal }
        (state, source, paidBy, paidFen) = (.paid, way, id, totalFen)
        // The shard of an order of 0.8.0 knows only the SKU's price.
        if way == .outside, isEarlier { paidFen = OrderTerms.listedFen }
        guard way != .outside else { return "paid" }
        move(paidFen, from: way == .wallet ? .buyer : .provider, to: .escrow)
        isInEscrow = isPriced
        if isInEscrow {
            hasFee = true
            events.append("order.funded \(paidFen)")
        } else {
            release(paidFen)
        }
        return "paid"
    }

    mutating func archive() {
        isArchivedEmpty = isLine || state == .cancelled || (isEarlier && returnedFen == paidFen)
    }

    private mutating func payFromWallet(hasFee fee: Bool) -> String {
        if isArchivedEmpty, !isPriced { return "returned" }
        guard !isLine else { return "-badArgument" }
        guard !isPriced else { return "-mismatch" }
        if isPayable { hasFee = fee }
        return pay(.wallet, as: "wallet \(fee)", else: "returned")
    }

    private mutating func charge(_ id: String) -> String {
        isPriced ? pay(.wallet, as: "charge " + id, else: "returned") : "-mismatch"
    }

    private mutating func open(_ id: String, forPriced: Bool) -> String {
        guard payments[id] == nil else { return "ok" }
        guard forPriced == isPriced else { return "-mismatch" }
        guard !isLine else { return "-badArgument" }
        guard state == .reserved else { return "-mismatch" }
        payments[id] = totalFen
        return "ok"
    }

    private mutating func callback(_ id: String) -> String {
        guard let fen = payments[id] else { return Self.unspecified }
        if let known = reported[id] { return known }
        if fen != totalFen {
            move(fen, from: .provider, to: .suspense)
        } else if !isPayable, isPriced {
            events.append("order.repaid \(fen)")
        }
        let reply = fen == totalFen ? pay(.cashier, as: id, else: "unapplied") : "unapplied"
        reported[id] = reply
        return reply
    }

    /// A payment that buys nothing goes back by itself.
    private mutating func reportCart(isExact: Bool) -> String {
        let (id, fen) = ("cart \(isExact)", OrderTerms.firstLineFen + totalFen)
        if let known = reported[id] { return known }
        let reply = isExact ? pay(.outside, as: id, else: "refund") : "-mismatch"
        if !isExact { move(fen + 1, from: .provider, to: .suspense) }
        if reply == "paid" { move(fen, from: .provider, to: .seller) }
        reported[id] = reply
        return reply
    }

    private mutating func complete() -> String {
        guard isInEscrow else { return "-mismatch" }
        guard !isCompleted else { return "ok" }
        guard owed.isEmpty, doubtFen == nil else { return "-frozen" }
        guard leftFen > 0 else { return "ok" }
        isCompleted = true
        events.append("order.completed \(leftFen)")
        release(leftFen)
        return "ok"
    }

    // MARK: Refunding

    private mutating func begin(_ refund: OrderMove.Refund, onlyRecords: Bool) -> String? {
        let fen = refund.fen ?? leftFen
        let keepsMoney = isInEscrow ? fen > 0 || leftFen > 0 : fen > 0 && source == .cashier
        if onlyRecords, keepsMoney { return "-badArgument" }
        if let known = refunds[refund.id] {
            let isSame = refund.fen ?? known.fen == known.fen && refund.restock == known.restock
            if isSame, !onlyRecords, source == .wallet, !isInEscrow { report(refund.id, known.fen) }
            return !isSame ? "-mismatch" : onlyRecords ? "refunded" : known.reply
        }
        if fen > 0, isInEscrow, doubtFen != nil { return "-frozen" }
        guard state == .paid, fen <= leftFen, fen > 0 || refund.restock > 0,
            refund.restock <= OrderTerms.units - restocked
        else { return "-badArgument" }
        refunds[refund.id] = (fen, refund.restock, "pending \(fen)")
        reserve(fen)
        if fen > 0, isInEscrow || source == .cashier { return nil }
        let isRecorded = source == .outside && fen > 0
        let reply = end(
            .init(id: refund.id, fen: fen, restock: refund.restock),
            to: source == .outside ? nil : .buyer, as: isRecorded ? "recorded" : "succeeded",
            hasEvent: !onlyRecords || (hasFee && fen > 0))
        return onlyRecords ? "refunded" : reply
    }

    /// Nothing else refunds the cart's first line.
    private mutating func refundCart() -> String {
        guard state == .paid else { return "-badArgument" }
        if let cartRefund { return cartRefund }
        let reply = "recorded \(OrderTerms.firstLineFen + leftFen)"
        report("first line", OrderTerms.firstLineFen)
        if leftFen > 0 { _ = begin(.init(id: "cart"), onlyRecords: false) }
        cartRefund = reply
        return reply
    }

    private mutating func end(
        _ refund: OrderMove.Refund, to wallet: Wallet?, as word: String, hasEvent: Bool = true
    ) -> String {
        let fen = refund.fen ?? 0
        giveBack(fen, to: wallet)
        // Units that another refund has brought back meanwhile do not come back again.
        if restocked + refund.restock <= OrderTerms.units { restocked += refund.restock }
        if hasEvent, wallet != .writeOffs { report(refund.id, fen) }
        refunds[refund.id]?.reply = "\(word) \(fen)"
        return "\(word) \(fen)"
    }

    private mutating func report(_ id: String, _ fen: Int64) {
        if reported.updateValue("", forKey: "refund " + id) == nil {
            events.append("order.repaid \(fen)")
        }
    }

    private mutating func providerRefund(_ fen: Int64) -> String {
        guard consoleFen == nil else { return doubtFen == nil ? "booked" : "case" }
        guard source == .cashier, fen <= leftFen else { return Self.unspecified }
        consoleFen = fen
        guard owed.isEmpty else {
            doubtFen = fen
            return "case"
        }
        reserve(fen)
        giveBack(fen, to: .provider)
        if isInEscrow { events.append("order.repaid \(fen)") }
        return "booked"
    }

    private mutating func decide(_ wanted: OrderMove.Decision) -> String? {
        guard decision == nil else { return decision == wanted ? "ok" : "-mismatch" }
        if doubtFen != nil, wanted == .retry || wanted == .toWallet { return "-frozen" }
        decision = wanted
        owed.removeAll { $0 == firstOwed }
        return nil
    }

    // MARK: Money

    private mutating func move(_ fen: Int64, from: Wallet, to: Wallet) {
        wallets[from, default: 0] -= fen
        wallets[to, default: 0] += fen
    }

    /// Moves money between the escrow and the two wallets that are paid. The fee's wallet always has
    /// its part of what both have: rounded down for a priced order, and up for a purchase.
    private mutating func release(_ fen: Int64) {
        releasedFen += fen
        let wholeFee = hasFee ? paidFen * OrderTerms.feePoints / 10_000 : 0
        let feeFen =
            isInEscrow
            ? releasedFen * OrderTerms.feePoints / 10_000
            : (releasedFen * wholeFee + paidFen - 1) / paidFen
        let shareFen = feeFen - wallets[.fees, default: 0]
        move(shareFen, from: .escrow, to: .fees)
        move(fen - shareFen, from: .escrow, to: .seller)
    }

    /// A priced order's refund has its money in the escrow from now on.
    private mutating func reserve(_ fen: Int64) {
        takenFen += fen
        if isCompleted { release(-fen) }
    }

    /// - Parameter wallet: nil if the caller sends the money.
    private mutating func giveBack(_ fen: Int64, to wallet: Wallet?) {
        if wallet == .writeOffs { waivedFen += fen } else { returnedFen += fen }
        guard let wallet else { return }
        if !isInEscrow { release(-fen) }
        move(fen, from: .escrow, to: wallet)
    }

    var outcome: OrderOutcome {
        var numbers = [
            "fen": state == .paid ? paidFen : totalFen, "restocked": restocked,
            "shipping": isPriced ? OrderTerms.shippingFen : 0, "refundable": leftFen,
            "returned": returnedFen, "waived": waivedFen,
            "owed": owed.reduce(0) { $0 + ($1.fen ?? 0) },
            "waiting": isInEscrow ? leftFen - releasedFen : 0,
            "fee": isInEscrow ? wallets[.fees, default: 0] : 0,
        ]
        for (wallet, fen) in wallets { numbers["\(wallet)"] = fen }
        let word =
            state != .paid
            ? "\(state)" : returnedFen == paidFen ? "refunded" : isCompleted ? "completed" : "paid"
        return OrderOutcome(
            numbers: numbers.filter { $0.value != 0 }, state: word, events: events.sorted())
    }
}
