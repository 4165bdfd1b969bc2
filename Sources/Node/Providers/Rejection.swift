import Cashier
import Wallets

/// What a provider's error code means for a trade that was being started.
///
/// A refund or payout fails only by a code that is listed as final. After any other, the provider
/// may still send the money, and a second request would send it twice. A payment may fail by an
/// unlisted code, since money that arrives for it later is still booked.
enum Rejection: Equatable {
    /// No money has moved or will move, because of this trade's values, payer or payee.
    case ofTrade
    /// The same, because of the merchant's account. Other trades will be rejected too.
    case ofAccount
    /// The trade succeeds later under the same id, perhaps after the merchant acts.
    case waiting
    case unknown

    init(weChat code: String, status: Int, of kind: Trade.Kind) {
        self = [400, 403, 404].contains(status) ? Codes.weChat.meaning(of: code, kind) : .unknown
    }

    /// - Parameter group: the reply's `code`, which `sub_code` refines.
    init(alipay code: String, group: String, of kind: Trade.Kind) {
        let bare = code.hasPrefix("ACQ.") ? String(code.dropFirst(4)) : code
        switch group {
        case "40004": self = Codes.alipay.meaning(of: bare, kind)
        // The gateway has not passed the call on, because the app lacks the permission.
        case "40006": self = .ofAccount
        default: self = .unknown
        }
    }

    /// - Throws: if the outcome is not known.
    func result(reason: String) throws -> ProviderResult {
        guard self != .unknown else { throw ProviderError(String(reason.prefix(200))) }
        var result = ProviderResult(self == .waiting ? .incomplete : .absent, reason: reason)
        if self == .ofAccount { result.blame = .account }
        return result
    }
}

private struct Codes {
    let waitingRefund: Set<String>
    let account: Set<String>
    let finalRefund: Set<String>
    let finalPayout: Set<String>
    /// Parts of the codes after which a payment is tried again.
    let passingPayment: [String]

    func meaning(of code: String, _ kind: Trade.Kind) -> Rejection {
        if kind == .refund, waitingRefund.contains(code) { return .waiting }
        if account.contains(code) { return .ofAccount }
        let isFinal =
            kind == .payment
            ? !code.isEmpty && !passingPayment.contains { code.contains($0) }
            : (kind == .refund ? finalRefund : finalPayout).contains(code)
        return isFinal ? .ofTrade : .unknown
    }

    static let weChat = Codes(
        waitingRefund: ["NOT_ENOUGH"],
        account: ["NO_AUTH", "NOAUTH", "APPID_MCHID_NOT_MATCH", "MCH_NOT_EXISTS", "NOT_ENOUGH"],
        finalRefund: [
            "PARAM_ERROR", "INVALID_REQUEST", "USER_ACCOUNT_ABNORMAL", "RESOURCE_NOT_EXISTS",
            "TRADE_OVERDUE",
        ],
        finalPayout: ["PARAM_ERROR", "INVALID_REQUEST", "NAME_NOT_CORRECT"],
        passingPayment: ["SYSTEM", "BANK", "RETRY", "ALREADY_EXISTS", "RATELIMIT", "FREQUENCY"])

    static let alipay = Codes(
        waitingRefund: ["SELLER_BALANCE_NOT_ENOUGH", "REFUND_CHARGE_ERROR", "TRADE_SETTLE_ERROR"],
        account: [
            "ACCESS_FORBIDDEN", "PARTNER_ERROR", "SELLER_BEEN_BLOCKED", "SELLER_NOT_EXIST",
            "PRODUCT_NOT_SIGN", "PAYER_BALANCE_NOT_ENOUGH", "BALANCE_IS_NOT_ENOUGH",
            "PAYER_STATUS_ERROR", "PAYER_NOT_EXIST", "PAYER_USER_INFO_ERROR", "PAYER_CERT_EXPIRED",
            "PAYCARD_UNABLE_PAYMENT", "NO_AVAILABLE_PAYMENT_TOOLS", "NO_ACCOUNT_PAYMENT_PERMISSION",
            "BLOCK_USER_FORBBIDEN_SEND", "PERMIT_PAYER_FORBIDDEN", "EXCEED_LIMIT_DM_AMOUNT",
            "EXCEED_LIMIT_DM_MAX_AMOUNT", "EXCEED_LIMIT_MM_AMOUNT",
        ],
        finalRefund: [
            "INVALID_PARAMETER", "TRADE_NOT_EXIST", "TRADE_HAS_FINISHED", "TRADE_HAS_CLOSE",
            "TRADE_STATUS_ERROR", "TRADE_NOT_ALLOW_REFUND", "REASON_TRADE_STATUS_INVALID",
            "REASON_TRADE_BEEN_FREEZEN", "REASON_TRADE_REFUND_FEE_ERR", "REFUND_FEE_ERROR",
            "REFUND_AMT_NOT_EQUAL_TOTAL", "NOT_ALLOW_PARTIAL_REFUND", "BUYER_NOT_EXIST",
            "BUYER_ERROR", "BUYER_ENABLE_STATUS_FORBID", "ONLINE_TRADE_VOUCHER_NOT_ALLOW_REFUND",
        ],
        finalPayout: [
            "INVALID_PARAMETER", "PAYEE_NOT_EXIST", "PAYEE_ACCOUNT_NOT_EXSIT", "PAYEE_ACC_OCUPIED",
            "PAYEE_USER_INFO_ERROR", "PAYEE_USERINFO_ERROR", "PAYEE_ACCOUNT_STATUS_ERROR",
            "PAYEE_USERINFO_STATUS_ERROR", "PAYEE_NOT_RELNAME_CERTIFY", "PAYER_PAYEE_CANNOT_SAME",
            "BLOCK_USER_FORBBIDEN_RECIEVE", "NO_ACCOUNT_RECEIVE_PERMISSION",
            "PERMIT_CHECK_PERM_LIMITED", "PERMIT_NON_BANK_LIMIT_PAYEE", "PERM_AML_NOT_REALNAME_REV",
            "SECURITY_CHECK_FAILED", "EXCEED_LIMIT_SM_AMOUNT", "EXCEED_LIMIT_SM_MIN_AMOUNT",
            "EXCEED_LIMIT_PERSONAL_SM_AMOUNT", "EXCEED_LIMIT_ENT_SM_AMOUNT",
            "EXCEED_LIMIT_UNRN_DM_AMOUNT", "REMARK_HAS_SENSITIVE_WORD",
            "MEMO_REQUIRED_IN_TRANSFER_ERROR",
        ],
        passingPayment: [
            "SYSTEM_ERROR", "PROCESSING", "DEALING", "FREQUEN", "RESOURCE_LIMIT", "UNKNOW",
            "QUERY_ERROR",
        ])
}
