import Logging

/// A rule that a shop should have, but that rejects calls which an earlier release accepted.
///
/// The raw value is its setting. `STRICT` turns on the rules of its level whose own setting is absent.
enum Rule: String, CaseIterable, Sendable {
    /// A value of `STRICT`. Each level has the rules of those before it.
    enum Level: Comparable {
        case off
        /// `true`.
        case first
        /// `0.4`.
        case second
    }

    case couponCap = "COUPON_CAP"
    case offerConsent = "OFFER_CONSENT"
    case oneShare = "ONE_SHARE"
    case operatorLimits = "OPERATOR_LIMITS"
    case orderSteps = "ORDER_STEPS"
    case reviewGoods = "REVIEW_GOODS"
    case strictAccounts = "STRICT_ACCOUNTS"
    case strictListings = "STRICT_LISTINGS"
    case strictOrders = "STRICT_ORDERS"
    case verifiedEmail = "VERIFIED_EMAIL"
    case verifiedShows = "VERIFIED_SHOWS"

    private var level: Level { [.oneShare, .orderSteps].contains(self) ? .second : .first }

    /// What can happen while the rule is off.
    private var risk: String {
        switch self {
        case .couponCap: "a seller and a buyer can turn coupons into cash"
        case .offerConsent: "an offer can lower a price without the seller's consent"
        case .oneShare: "one mailbox, number or WeChat user can win in a show with several accounts"
        case .operatorLimits: "one operator can refund any amount, and appoint others"
        case .orderSteps: "an app can let a buyer confirm goods that are not shipped"
        case .reviewGoods: "goods can be sold before an operator has seen them"
        case .strictAccounts:
            "a seller can take a removed role back, and a name can pass for the shop's"
        case .strictListings:
            "sellers set their own valuations, and operators review their own cars"
        case .strictOrders:
            "any text passes for a tracking number, and buyers can pay a banned seller"
        case .verifiedEmail: "accounts can buy and sell with an address that is not theirs"
        case .verifiedShows: "one person's made-up accounts can take a show's rains and sales"
        }
    }

    static func enabled(in settings: Settings) throws -> Set<Rule> {
        let level = try settings.strictLevel
        return Set(
            try allCases.filter {
                try settings.text($0.rawValue) == nil
                    ? $0.level <= level : settings.flag($0.rawValue)
            })
    }

    static func warnOfDisabled(on platform: Platform) {
        let risks = allCases.filter { !platform.enforces($0) }
            .map { "\($0.risk) (\(Settings.prefix)\($0.rawValue))" }
        guard !risks.isEmpty else { return }
        platform.log.warning(
            "rules of DOWNPOUR_STRICT=0.4 are off, so: \(risks.joined(separator: "; "))")
    }
}
