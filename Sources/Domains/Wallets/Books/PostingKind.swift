/// The `kind` of a posting in the store.
public enum PostingKind: String, CaseIterable, Sendable {
    case transfer, capture, fee
    case topUp = "top_up"
    case order, refund
    case orderRelease = "order_release"
    case orderFee = "order_fee"
    case refundShare = "refund_share"
    case writeOff = "write_off"
    case payment, suspense, settlement, payout
    case providerRefund = "provider_refund"
    case providerFee = "provider_fee"
    case coupon, gift
    case giftShare = "gift_share"
    case reversal, debt
    case rainFunding = "rain_funding"
    case rainPayout = "rain_payout"
    case rainReturn = "rain_return"
    case rainCancelled = "rain_cancelled"
    case loss, repair

    /// What has moved, as the manual says it.
    public var help: String {
        switch self {
        case .transfer: "A transfer."
        case .capture: "The captured part of a hold."
        case .fee: "The fee of a capture, or of an order that was paid from a wallet."
        case .topUp: "A provider's payment into a wallet."
        case .order: "An order's price, from the buyer's wallet."
        case .refund: "An order's refund into a wallet."
        case .orderRelease: "From a priced order's escrow to its payee, at its completion."
        case .orderFee: "From that escrow to the fee's wallet."
        case .refundShare: "What the payee or the fee's wallet returns for a refund."
        case .writeOff: "From that escrow after a dismissal, or back if the order needs it again."
        case .payment: "A provider's payment for an order."
        case .suspense: "A provider's payment into suspense, or back out of it."
        case .settlement: "From suspense into a wallet."
        case .payout: "A payout to a provider."
        case .providerRefund: "A refund through a provider."
        case .providerFee: "A provider's fees of one day."
        case .coupon: "The part of a payment or refund that your own coupon has covered."
        case .gift: "The host's share of a gift."
        case .giftShare: "The platform's share of a gift."
        case .reversal: "The undoing of another posting."
        case .debt: "What a debt wallet has advanced, or gets back."
        case .rainFunding: "A rain's total, into its escrow."
        case .rainPayout: "A win."
        case .rainReturn: "What a rain has not granted."
        case .rainCancelled: "The funding of a rain that could not be created, on its way back."
        case .loss: "What a loss of entries did to a wallet."
        case .repair: "What the repair of that loss did."
        }
    }
}
