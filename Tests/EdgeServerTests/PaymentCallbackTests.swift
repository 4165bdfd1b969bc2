import Testing

@testable import Providers

@Suite("The status of a plain payment callback")
struct PaymentCallbackTests {
    @Test(
        "one that clearly denies the payment is unpaid",
        arguments: [
            "failed", "TRADE_CLOSED", "payment.canceled", "PAYERROR", "REFUND", "NOTPAY", "pending",
            "USERPAYING", "WAIT_BUYER_PAY", "awaiting_payment", "支付失败", "待支付", "未付款", "已退款",
        ])
    func denied(text: String) { #expect(PaymentCallback.Status(text) == .unpaid) }

    @Test(
        "one that may mean paid is not",
        arguments: [
            "待发货", "未发货", "待收货", "待评价", "未退款", "退款失败", "WAIT_SELLER_SEND_GOODS",
            "WAIT_BUYER_CONFIRM_GOODS", "TRADE_PENDING", "awaiting_shipment", "awaiting_payout",
            "processing", "notified", "no_error", "partially_refunded", "delivery_failed",
        ])
    func doubtful(text: String) { #expect(PaymentCallback.Status(text) == .unknown) }
}
