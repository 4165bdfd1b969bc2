// swift-format-ignore: OneCasePerLine
/// The types of events. Filters, the audit, `--extra-events` and the manual's table all come from
/// these declarations, and unoptimised builds check each event's data against them.
///
/// Nodes tell each other a type by its place, so a new one goes at the end.
public enum EventType: String, CaseIterable, Sendable {
    case orderReserved = "order.reserved", orderPaid = "order.paid"
    case orderExpired = "order.expired", orderCancelled = "order.cancelled"
    case orderRefunded = "order.refunded", stockWithdrawn = "stock.withdrawn"
    case refundDue = "refund.due", refundSettled = "refund.settled"
    case rainClosed = "rain.closed", rainClaimed = "rain.claimed", timerFired = "timer.fired"
    case roomOpened = "room.opened", roomClosed = "room.closed"
    case walletToppedUp = "wallet.topped_up", giftSent = "gift.sent"
    case paymentPaid = "payment.paid", paymentClosed = "payment.closed"
    case walletReversed = "wallet.reversed"
    case orderFunded = "order.funded", orderCompleted = "order.completed"
    case orderRepaid = "order.repaid", orderRepaymentFailed = "order.repayment_failed"
    case orderHeld = "order.held", orderHoldEnded = "order.hold_ended"
    case paymentFailed = "payment.failed", paymentUnapplied = "payment.unapplied"
    case paymentSuspended = "payment.suspended", paymentSettled = "payment.settled"
    case refundSucceeded = "refund.succeeded", refundFailed = "refund.failed"
    case payoutSucceeded = "payout.succeeded", payoutFailed = "payout.failed"
    case chatSent = "chat.sent", refundStuck = "refund.stuck", payoutStuck = "payout.stuck"
    case rainPrize = "rain.prize", caseOpened = "case.opened", caseClosed = "case.closed"
    case payoutConfirmable = "payout.confirmable"
    case rainSettled = "rain.settled", stockClosed = "stock.closed"
    case stockRefilled = "stock.refilled", stockResolved = "stock.resolved"
    case rainResolved = "rain.resolved"

    /// The types that a node writes only if `--extra-events` names them.
    public static let extras = allCases.filter(\.declaration.isExtra)

    public var declaration: EventDeclaration {
        switch self {
        case .orderReserved:
            .init(
                .order, texts: "order sku user note? traceparent? cart?",
                integers: "qty price expiresAt lines?",
                "An order is created.")
        case .orderPaid:
            .init(
                .order, texts: "order sku user payment cart?", integers: "qty fen lines?",
                flags: "late",
                "A payment buys the order. `fen` is its `CHARGED`, if it had one.")
        case .orderExpired:
            .init(
                .order, texts: "order sku user cart?", integers: "qty lines?",
                "The hold ends, and the units are free again.")
        case .orderCancelled:
            .init(
                .order, texts: "order sku user cart?", integers: "qty lines?", flags: "expired?",
                "The order is cancelled, and the units are free again. With `expired`, it had expired first, and this event frees no units."
            )
        case .orderRefunded:
            .init(
                .order, texts: "order sku? user? request cart?",
                integers: "qty? fen restocked refundedFen? lines? owedFen?",
                "A refund of the payment that bought the order is recorded. `refundedFen` is the total so far."
            )
        case .refundDue:
            .init(
                .order, texts: "order sku? user? payment cart?",
                integers: "qty? fen lines? owedFen?",
                "A payment bought nothing. Give `owedFen` of it back."
            )
        case .refundSettled:
            .init(
                .order, texts: "order sku user request payment cart?",
                integers: "qty fen dueFen lines?",
                "Some or all of such a payment was given back. `dueFen` is still due.")
        case .orderFunded, .orderCompleted:
            .init(
                .order, texts: "order reference? case?", integers: "fen",
                "A [priced order](../guides/PricedOrders.md)'s money enters escrow, or what is left of it is released. `fen` includes the fee."
            )
        case .orderHeld, .orderHoldEnded:
            .init(
                .order, texts: "order reference? case?", integers: "fen",
                "A [case holds the order](../guides/PricedOrders.md#orders-that-a-case-holds), or the last one has ended."
            )
        case .orderRepaid, .orderRepaymentFailed:
            .init(
                .order, texts: "order id request? state reason? origin? replaces?", integers: "fen",
                "A `REFUND.CREATE`, an `ORDER.REFUND` with a fee, or the return of a payment's share ends. If its `state` is `recorded`, Downpour has sent no money. A `waived` one counts as failed. `origin` is `provider` for the provider's own refund."
            )
        case .stockWithdrawn:
            .init(
                .sku, texts: "sku", integers: "units pending",
                "Units are [taken out](../guides/FlashSale.md#correct-a-sale) of a SKU; one command can take several times. `pending` units are still to be taken."
            )
        case .stockClosed:
            .init(
                .sku, texts: "sku", integers: "units sold returned quarantined",
                "Once, when a SKU has closed, with its totals; `units` is the sum of the others. Count payments up to `sold`. Only a refund or an operator's decision changes them later."
            )
        case .stockRefilled:
            .init(
                .sku, texts: "sku", integers: "units", flags: "inTotals",
                "A SKU is refilled. `inTotals` is always true: the `units` of `stock.closed` include these."
            )
        case .stockResolved:
            .init(
                .sku, texts: "sku resolution", integers: "units", flags: "inTotals",
                "A refund has restocked units of a closed sale, or an operator has decided on one slice's [quarantined units](../concepts/Durability.md#quarantined-units). `resolution` is `release` or `return`. If `inTotals` is false, `stock.closed` does not count them as returned, so take them back now."
            )
        case .rainResolved:
            .init(
                .rain, texts: "rain resolution", integers: "packets fen", flags: "inTotals",
                "An operator has decided on one slice's quarantined packets. If `inTotals` is false, `rain.settled` has counted them as quarantined, so take `fen` back now."
            )
        case .rainClosed: .init(.rain, texts: "rain", "A rain has closed.")
        case .rainSettled:
            .init(
                .rain, texts: "rain",
                integers: "granted grantedFen returned returnedFen quarantined quarantinedFen",
                "Once, after `rain.closed`, with the rain's totals in packets and in fen. Wins may come later, so count them up to `granted`. After a [loss](../operating/Runbook.md#a-disk-is-lost-or-damaged), packets that a treasury held then, or that are unaccounted for, count as [quarantined](../concepts/Durability.md#quarantined-units), and then so do all fen that are not known as granted or as returned by an operator."
            )
        case .rainPrize:
            .init(
                .rain, texts: "rain user prize grantKey?", integers: "packet fen",
                "A packet with a [named prize](../guides/Rain.md#prizes) was won.")
        case .rainClaimed:
            .init(
                .rain, texts: "rain user grantKey?", integers: "packet fen owedFen?",
                isExtra: true,
                "A packet is granted. Groups and sinks always get it; `outbox` and Redis only with `--extra-events rain.claimed`."
            )
        case .timerFired:
            .init(
                .timer, integers: "scheduled", json: "data",
                "A [timer](../guides/Coordination.md#timers) fires that was due at `scheduled`. `data` is the timer's, or null."
            )
        case .roomOpened, .roomClosed:
            .init(
                .room, texts: "room host title cover", integers: "openedAt",
                "A room goes live, or is closed.")
        case .chatSent:
            .init(
                .room, texts: "room id user text role?", integers: "at", json: "info? extra?",
                isExtra: true, "A chat message is accepted.")
        case .giftSent:
            .init(
                .room, texts: "room user host gift", integers: "count fen hostFen", isExtra: true,
                "A gift is paid for.")
        case .walletToppedUp:
            .init(
                .payment, texts: "provider payment wallet", integers: "fen",
                "A callback pays into a wallet.")
        case .walletReversed:
            .init(
                .transfer, texts: "transfer reversal wallet debtWallet", integers: "fen debt",
                "A transfer, or one share of a gift, is reversed. `wallet` is the payee.")
        case .paymentPaid, .paymentClosed, .paymentFailed, .paymentUnapplied, .refundSucceeded,
            .refundFailed, .payoutSucceeded, .payoutFailed:
            .trade("A [trade](../guides/Payments.md#trades) ends.")
        case .caseOpened, .caseClosed:
            .trade(
                "A [case](../guides/Payments.md#cases) of the cashier begins or ends. Its `problem` says which kind, and its `receipt` names its trade."
            )
        case .refundStuck, .payoutStuck:
            .trade(
                "The trade is [stuck](../guides/Payments.md#stuck-refunds-and-payouts), and has not ended."
            )
        case .paymentSuspended, .paymentSettled:
            .trade("A receipt enters or leaves [suspense](../guides/Payments.md#suspense).")
        case .payoutConfirmable:
            .trade(
                "The payee can [confirm a payout](../guides/Payouts.md).", also: "parameters",
                isExtra: true)
        }
    }
}

/// What the events of one type hold.
public struct EventDeclaration: Hashable, Sendable {
    /// What an event's `subject` names.
    public enum Subject: CaseIterable, Sendable {
        case order, sku, rain, timer, room, payment, transfer, trade
    }

    /// A field of an event's `data`.
    public struct Field: Hashable, Sendable {
        public enum Kind: CaseIterable, Sendable { case text, integer, flag, json }

        public let name: String
        public let kind: Kind
        public let isRequired: Bool
    }

    public let subject: Subject
    public let fields: [Field]
    /// True if a node writes the events only with `--extra-events`.
    public let isExtra: Bool
    /// When the event happens, for the manual.
    public let help: String

    /// Each list has the names of fields, separated by spaces. A name with `?` may be absent.
    fileprivate init(
        _ subject: Subject, texts: String = "", integers: String = "", flags: String = "",
        json: String = "", isExtra: Bool = false, _ help: String
    ) {
        (self.subject, self.isExtra, self.help) = (subject, isExtra, help)
        fields = zip(Field.Kind.allCases, [texts, integers, flags, json]).flatMap { kind, names in
            names.split(separator: " ").map { name in
                Field(
                    name: String(name.prefix { $0 != "?" }), kind: kind,
                    isRequired: name.last != "?")
            }
        }
    }

    fileprivate static func trade(_ help: String, also: String = "", isExtra: Bool = false) -> Self
    {
        let texts = "id provider wallet? order? transaction? receipt? reason? problem? " + also
        return Self(.trade, texts: texts, integers: "fen", isExtra: isExtra, help)
    }
}
