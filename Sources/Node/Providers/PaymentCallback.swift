import Cashier
import EdgeMemory
import EdgeTypes
import JSON
import NodeBasics
import Procedures

/// The body of a callback in the format of Standard Webhooks.
package struct PaymentCallback {
    private static let successes = [
        "success", "succeeded", "successful", "paid", "captured", "completed", "trade_success",
        "trade_finished",
    ]
    /// Parts of a `status` which say that no money was taken, or not yet.
    private static let denials = [
        "fail", "close", "cancel", "error", "declin", "denied", "reject", "refus", "expir",
        "timeout", "void", "revok", "revers", "refund", "chargeback", "abort", "abandon", "unpaid",
        "unsuccess", "notsuccess", "notpay", "notpaid", "notyetpaid", "paying", "waitpay",
        "waitbuyerpay", "waitingpay", "waitforpay", "waitingforpay", "pendingpay", "paypending",
        "paymentpending", "paymentprocessing", "requirespayment", "requiresaction",
        "requiresconfirmation", "失败", "关闭", "取消", "撤销", "退款", "过期", "未成功", "不成功",
        "未支付", "未付", "待支付", "待付", "待买家付款", "支付中",
    ]
    /// These deny only as the complete `status`, since a paid order also waits for its shipment.
    private static let bareDenials = [
        "pending", "wait", "waiting", "awaiting", "incomplete", "false", "等待",
    ]
    /// Parts which show that a denial may be about something other than the whole payment.
    private static let doubts = [
        "ship", "deliver", "notif", "settle", "payout", "partial", "noerror", "norefund",
        "notrefund", "unrefund", "refundable", "refundfail", "refundreject", "refundclose",
        "refundcancel", "发货", "收货", "通知", "结算", "部分", "未退款", "无退款", "退款失败",
        "退款关闭", "退款取消",
    ]
    private static let yuan = ["", "cny", "rmb", "156", "cnh", "yuan", "人民币", "元", "¥", "￥"]

    /// What the `status` says about the money.
    package enum Status {
        case paid, unpaid, unknown

        init(_ text: String) {
            let letters = text.lowercased().filter(\.isLetter)
            func has(_ parts: [String]) -> Bool { parts.contains { letters.contains($0) } }
            let isDenied = bareDenials.contains(letters) || (has(denials) && !has(doubts))
            self = successes.contains(text.lowercased()) ? .paid : isDenied ? .unpaid : .unknown
        }
    }

    package private(set) var report: PaymentReport
    package let status: Status
    /// True if it has a `currency` other than yuan.
    package let isForeign: Bool

    /// Unknown keys are ignored, because providers add their own.
    package init(provider: Text64, body: UnsafeRawBufferPointer) throws(HTTPProblem) {
        func invalid(_ detail: String) -> HTTPProblem { HTTPProblem(.badArgument, detail) }
        guard let object = JSONSlice(validating: body), object.isObject else {
            throw .init(.badRequest, "bad-json", "the body must be a JSON object")
        }
        func text(_ name: StaticString) -> String? {
            guard let value = object[name], !value.isNull else { return nil }
            if let text = value.text { return String(decoding: text.bytes ?? [], as: UTF8.self) }
            return value.unsigned.map { String($0) } ?? ""
        }
        guard let id = text("payment"), PaymentReport.isID(id) else {
            throw invalid("payment must be 1 to 255 printable ASCII characters")
        }
        guard let fen = object["fen"]?.unsigned, fen <= UInt64(Limits.amountFen) else {
            throw invalid("fen must be a whole number up to \(Limits.amountFen)")
        }
        report = PaymentReport(provider: provider.description, transaction: id, fen: Fen(fen))
        status = Status(text("status") ?? "paid")
        isForeign = !Self.yuan.contains(text("currency")?.lowercased() ?? "")
        switch (text("wallet"), text("order")) {
        case (_?, nil):
            let wallet = object["wallet"]?.text?.withBytes { WalletName($0) }
            guard let wallet, wallet.kind != .escrow, wallet.kind != .external else {
                throw invalid(
                    "wallet must be that of a user, merchant or platform, such as user:42")
            }
            guard fen > 0 else { throw invalid("a top-up needs at least 1 fen") }
            report.wallet = wallet.description
        case (nil, let order?): report.order = PaymentReport.isID(order) ? order : "?"
        default: throw invalid("give either wallet or order")
        }
    }

    /// The procedure for a cluster that keeps no receipts yet.
    package func withoutReceipt() throws(HTTPProblem) -> PaymentTake {
        guard let payment = Text64(report.transaction.utf8) else {
            throw HTTPProblem(
                .tryAgain, "a payment id of more than 64 characters has to wait; finish the upgrade"
            )
        }
        let order = Array(report.order.utf8).withUnsafeBytes { OrderID(text: $0) }
        guard
            let purpose = WalletName(report.wallet).map(PaymentTake.Purpose.topUp)
                ?? order.map(PaymentTake.Purpose.order)
        else {
            throw HTTPProblem(.noOrder, "an order id has 13 letters and digits")
        }
        return PaymentTake(
            provider: Text64(report.provider), payment: payment, fen: report.fen, for: purpose)
    }
}
