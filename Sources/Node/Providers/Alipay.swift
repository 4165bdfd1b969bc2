import EdgeTypes
import Foundation
import HTTPCalls
import JSON
import NodeBasics
import OutboundHTTP
import Procedures
import Synchronization
import Wallets

/// Alipay's gateway with RSA2 signatures, by public keys or by certificates.
struct Alipay: PaymentProvider {
    private static let transfer: [String: String] = [
        "product_code": "TRANS_ACCOUNT_NO_PWD", "biz_scene": "DIRECT_TRANSFER",
    ]
    /// Parts of the error codes that call for another try with the same id.
    private static let passing = [
        "SYSTEM_ERROR", "PROCESSING", "FREQUEN", "RESOURCE_LIMIT", "UNKNOW", "QUERY_ERROR",
    ]
    /// The codes of a refund that succeeds later under the same id, perhaps after the merchant acts.
    private static let waiting = [
        "SELLER_BALANCE_NOT_ENOUGH", "REFUND_CHARGE_ERROR", "TRADE_SETTLE_ERROR",
    ]

    /// A merchant has QR codes through one of two products, and only a call tells which.
    private final class QRProduct: Sendable {
        let isOrderCode = Atomic(false)
    }

    private let name: String
    private let app: String
    private let seller: String
    private let privateKey: RSAKey
    private let publicKeys: [RSAKey]
    private let gateway: String
    private let notifyURL: String
    private let scene: String?
    private let sceneReport: [String: String]
    private let poster: HTTPPoster
    private let qrProduct = QRProduct()
    private var common = [
        "format": "JSON", "charset": "utf-8", "sign_type": "RSA2", "version": "1.0",
    ]

    init(_ settings: inout ProviderSettings) throws {
        name = settings.name
        app = try settings.text("app_id")
        seller = try settings.text("merchant_id")
        privateKey = try settings.privateKey()
        publicKeys = Array(try settings.publicKeys().values)
        notifyURL = try settings.url("notify_url").text
        scene = try settings.optional("transfer_scene")
        sceneReport = try settings.texts("transfer_report")
        let url = try settings.url("url")
        (gateway, poster) = (url.text, try HTTPPoster(url.parsed))
        for key in ["app_cert_sn", "alipay_root_cert_sn"] {
            common[key] = try settings.optional(key)
        }
    }

    // MARK: Calls

    func perform(_ call: ProviderCall, _ trade: Trade, nowMs: UnixMs) async throws -> ProviderResult
    {
        let isOrderCode = qrProduct.isOrderCode.load(ordering: .relaxed)
        let first = try await perform(call, trade, isOrderCode: isOrderCode, nowMs: nowMs)
        guard call == .start, trade.method == "qr", first.reason.hasPrefix("ACQ.ACCESS_FORBIDDEN")
        else { return first }
        let second = try await perform(call, trade, isOrderCode: !isOrderCode, nowMs: nowMs)
        if second.state == .pending {
            qrProduct.isOrderCode.store(!isOrderCode, ordering: .relaxed)
        }
        return second
    }

    private func signed(
        _ method: String, _ content: [String: Any], _ more: [String: String] = [:], nowMs: UnixMs
    ) throws -> [String: String] {
        var fields = common.merging(more) { $1 }
        (fields["app_id"], fields["method"]) = (app, method)
        fields["timestamp"] = ProviderText.time(nowMs)
        fields["biz_content"] = ProviderJSON.text(content)
        fields["sign"] = try privateKey.sign(
            fields.sorted { $0.key < $1.key }.map { "\($0)=\($1)" }.joined(separator: "&"))
        return fields
    }

    private func perform(_ call: ProviderCall, _ trade: Trade, isOrderCode: Bool, nowMs: UnixMs)
        async throws -> ProviderResult
    {
        let (method, common) = request(call, trade)
        var content = common
        let isCheckout = trade.kind == .payment && call == .start
        let isInBrowser = isCheckout && ["h5", "page"].contains(trade.method)
        if isCheckout, trade.method == "qr", isOrderCode {
            content["product_code"] = "QR_CODE_OFFLINE"
        }
        var more = isCheckout ? ["notify_url": notifyURL] : [:]
        if isInBrowser, !trade.returnURL.isEmpty { more["return_url"] = trade.returnURL }
        let fields = try signed(method, content, more, nowMs: nowMs)
        // The payer's browser or app sends these itself.
        if isInBrowser {
            return ProviderResult(.pending, url: gateway + "?" + ProviderText.form(fields))
        }
        if isCheckout, trade.method == "app" {
            return ProviderResult(
                .pending, parameters: ProviderJSON.text(["orderStr": ProviderText.form(fields)]))
        }
        let reply = try await send(fields, method)
        guard reply["code"] == "10000" else {
            let (code, reason) = (reply["sub_code"], "\(reply["sub_code"]): \(reply["sub_msg"])")
            if call == .start, trade.kind == .refund, Self.waiting.contains(where: code.hasSuffix) {
                return ProviderResult(.incomplete, reason: reason)
            }
            let isAbsent =
                switch call {
                // A signed callback may have an id that is not in Alipay's form.
                case .query where trade.kind == .receipt && code == "ACQ.INVALID_PARAMETER": true
                case .query:
                    ["ACQ.TRADE_NOT_EXIST", "TRADE_NOT_EXIST", "ORDER_NOT_EXIST"].contains(code)
                case .start:
                    ["40004", "40006"].contains(reply["code"])
                        && !Self.passing.contains { code.contains($0) }
                case .close: false
                }
            guard isAbsent else {
                throw ProviderError("code \(reply["code"]), \(reason.prefix(200))")
            }
            return ProviderResult(.absent, reason: call == .start ? reason : "")
        }
        let (id, asked) =
            switch trade.kind {
            case .payment, .claim, .case, .bill, .fee, .order, .charge, .repayment:
                (reply["out_trade_no"], trade.id)
            case .receipt: (reply["trade_no"], trade.transaction)
            case .refund: (reply["out_request_no"], trade.id)
            case .payout: (reply["out_biz_no"], trade.id)
            }
        guard id.isEmpty || id == asked else {
            throw ProviderError("the reply is about another trade")
        }
        return try Self.result(reply, call, trade)
    }

    private func request(_ call: ProviderCall, _ trade: Trade) -> (String, [String: Any]) {
        let yuan = ProviderText.yuan(trade.fen)
        switch (trade.kind, call) {
        case (.refund, .start):
            return (
                "alipay.trade.refund",
                ["trade_no": trade.reference, "out_request_no": trade.id, "refund_amount": yuan]
            )
        case (.refund, _):
            return (
                "alipay.trade.fastpay.refund.query",
                [
                    "trade_no": trade.reference, "out_request_no": trade.id,
                    "query_options": ["gmt_refund_pay"],
                ]
            )
        case (.payout, _):
            var content: [String: Any] = Self.transfer
            content["out_biz_no"] = trade.id
            guard call == .start else { return ("alipay.fund.trans.common.query", content) }
            var payee = [
                "identity": trade.account, "identity_type": Self.type(ofAccount: trade.account),
            ]
            if !trade.holder.isEmpty { payee["name"] = trade.holder }
            (content["trans_amount"], content["payee_info"]) = (yuan, payee)
            content["order_title"] = ProviderText.fitted(trade.subject)
            // A query gives it back, so the wallet outlives a restore.
            content["passback_params"] = ProviderText.escaped(trade.wallet)
            if let scene {
                content["transfer_scene_name"] = scene
                content["transfer_scene_report_infos"] = sceneReport.sorted { $0.key < $1.key }.map
                { ["info_type": $0, "info_content": $1] }
            }
            return ("alipay.fund.trans.uni.transfer", content)
        case (.receipt, _): return ("alipay.trade.query", ["trade_no": trade.transaction])
        case (_, .query): return ("alipay.trade.query", ["out_trade_no": trade.id])
        case (_, .close): return ("alipay.trade.close", ["out_trade_no": trade.id])
        case (_, .start):
            var content = [
                "out_trade_no": trade.id, "total_amount": yuan,
                "subject": ProviderText.fitted(trade.subject),
                "time_expire": ProviderText.time(trade.expiresMs),
            ]
            content["passback_params"] = PaymentReport.note(of: trade).map(ProviderText.escaped)
            content["product_code"] =
                [
                    "h5": "QUICK_WAP_WAY", "app": "QUICK_MSECURITY_PAY", "mini": "JSAPI_PAY",
                    "page": "FAST_INSTANT_TRADE_PAY",
                ][
                    trade.method]
            if trade.method == "mini" {
                content[
                    Self.type(ofAccount: trade.account) == "ALIPAY_USER_ID"
                        ? "buyer_id" : "buyer_open_id"] = trade.account
                content["op_app_id"] = app
            }
            let verb =
                ["h5": "wap.pay", "app": "app.pay", "mini": "create", "page": "page.pay"][
                    trade.method] ?? "precreate"
            return ("alipay.trade." + verb, content)
        }
    }

    func bills(of day: BillDay, nowMs: UnixMs) async throws -> [BillDownload]? {
        let method = "alipay.data.dataservice.bill.downloadurl.query"
        var bills: [BillDownload] = []
        for hasPayouts in [false, true] {
            let content = [
                "bill_type": hasPayouts ? "signcustomer" : "trade", "bill_date": "\(day)",
            ]
            let reply = try await send(signed(method, content, nowMs: nowMs), method)
            let code = reply["sub_code"].uppercased()
            bills.append(BillDownload(hasPayouts: hasPayouts))
            let isEmpty = ["NO_BILL_DATA", "BILL_DATE_BEFORE_REGISTRATION"].contains(code)
            if isEmpty || reply["bill_file_code"].hasPrefix("EMPTY") { continue }
            if code.hasSuffix("BILL_NOT_EXIST") {
                // The same code stands for a bill that is late, and for a day without any.
                guard nowMs >= day.adding(1).startMs + 15 * 3_600_000 else { return nil }
                continue
            }
            // Alipay names its host for bills with http, and also serves them with https.
            let given = reply["bill_download_url"]
            let isLocal = poster.url.isLoopback && OutboundURL(given)?.isLoopback == true
            let text = isLocal || !given.hasPrefix("http:") ? given : "https" + given.dropFirst(4)
            guard reply["code"] == "10000", let url = OutboundURL(text) else {
                throw ProviderError("code \(reply["code"].prefix(8)), \(code.prefix(64))")
            }
            let file = try await BillDownload.poster(url).get(headers: [])
            bills[bills.count - 1].content = try BillDownload.content(of: file)
        }
        return bills
    }

    private static func type(ofAccount account: String) -> String {
        let isNumber = account.allSatisfy { $0.isNumber || $0 == "-" }
        if isNumber, account.count == 16, account.hasPrefix("2088") { return "ALIPAY_USER_ID" }
        return isNumber || account.contains("@") ? "ALIPAY_LOGON_ID" : "ALIPAY_OPEN_ID"
    }

    private func send(_ fields: [String: String], _ method: String) async throws -> ProviderJSON {
        let reply = try await poster.call(
            poster.url.path + "?" + ProviderText.form(fields.filter { $0.key != "biz_content" }),
            body: Array(ProviderText.form(fields.filter { $0.key == "biz_content" }).utf8),
            headers: [("Content-Type", "application/x-www-form-urlencoded;charset=utf-8")])
        let key = method.replacingOccurrences(of: ".", with: "_") + "_response"
        // The signature covers the inner object's bytes as they were sent.
        let signed = reply.body.withUnsafeBytes { bytes in
            JSONSlice(validating: bytes)?.distinctFields(limit: 16)?.first {
                $0.key == key || $0.key == "error_response"
            }.map { Array($0.value.bytes) }
        }
        guard let signed, let inner = ProviderJSON(signed), let outer = ProviderJSON(reply.body)
        else {
            throw ProviderError("status \(reply.status), and the reply is not the gateway's JSON")
        }
        guard publicKeys.contains(where: { $0.verifies(outer["sign"], of: signed) }) else {
            throw ProviderError(
                "the reply is not signed by one of public_keys; it says \(inner["code"].prefix(8)) \(inner["sub_code"].prefix(64))"
            )
        }
        return inner
    }

    // MARK: Replies

    private static func result(_ reply: ProviderJSON, _ call: ProviderCall, _ trade: Trade) throws
        -> ProviderResult
    {
        func success(_ id: String, amount: String, time: String) -> ProviderResult {
            ProviderResult(
                .succeeded, transaction: id,
                fen: reply[amount].isEmpty ? trade.fen : ProviderText.fen(yuan: reply[amount]),
                timeMs: ProviderText.timeMs(reply[time]))
        }
        switch (trade.kind, call) {
        case (.refund, _):
            if reply["fund_change"] == "Y" || reply["refund_status"] == "REFUND_SUCCESS" {
                return success(trade.reference, amount: "refund_amount", time: "gmt_refund_pay")
            }
            return ProviderResult(call == .start ? .pending : .absent)
        case (.payout, _):
            if reply["status"] == "SUCCESS" {
                var result = success(
                    reply["order_id"], amount: "trans_amount",
                    time: call == .start ? "trans_date" : "pay_date")
                result.note = reply["passback_params"].removingPercentEncoding ?? ""
                return result
            }
            let hasFailed = ["FAIL", "CLOSED", "REFUND"].contains(reply["status"])
            return ProviderResult(hasFailed ? .failed : .pending, reason: reply["fail_reason"])
        case (_, .start) where trade.method == "qr":
            return ProviderResult(.pending, qr: reply["qr_code"])
        case (_, .start):
            return ProviderResult(
                .pending, parameters: ProviderJSON.text(["tradeNO": reply["trade_no"]]))
        case (_, .close): return ProviderResult(.failed)
        case (_, .query):
            // A payment that was refunded in full is closed too.
            let isClosed = reply["trade_status"] == "TRADE_CLOSED"
            guard isPaid(reply) || (isClosed && !reply["send_pay_date"].isEmpty) else {
                return ProviderResult(isClosed ? .failed : .pending)
            }
            return try payment(reply, time: "send_pay_date")
        }
    }

    private static func isPaid(_ fields: ProviderJSON) -> Bool {
        ["TRADE_SUCCESS", "TRADE_FINISHED"].contains(fields["trade_status"])
    }

    private static func payment(_ fields: ProviderJSON, time: String) throws(HTTPProblem)
        -> ProviderResult
    {
        for key in ["trans_currency", "currency"] where !["", "CNY"].contains(fields[key]) {
            throw HTTPProblem(.mismatch, "the currency is \(fields[key].prefix(8)), not CNY")
        }
        var result = ProviderResult(
            .succeeded, transaction: fields["trade_no"],
            fen: ProviderText.fen(yuan: fields["total_amount"]),
            timeMs: ProviderText.timeMs(fields[time]))
        result.reference = fields["out_trade_no"]
        result.note = fields["passback_params"].removingPercentEncoding ?? ""
        return result
    }

    // MARK: Notifications

    /// Alipay repeats a notification for a day, so its age says nothing. A replay counts as a repeat.
    func read(headers: [String: String], body: [UInt8], nowMs: UnixMs) throws(HTTPProblem)
        -> ProviderNotice
    {
        let raw = ProviderText.fields(ofForm: body) ?? [:]
        let fields = ProviderJSON(fields: raw.mapValues { String(decoding: $0, as: UTF8.self) })
        let covered = raw.filter { $0.key != "sign" && $0.key != "sign_type" }.sorted {
            $0.key < $1.key
        }
        // Alipay's own libraries differ on whether empty values are signed.
        let isSigned = [covered, covered.filter { !$0.value.isEmpty }].contains { pairs in
            let message = Array(pairs.map { Array("\($0)=".utf8) + $1 }.joined(separator: "&".utf8))
            return publicKeys.contains { $0.verifies(fields["sign"], of: message) }
        }
        guard fields["sign_type"] == "RSA2", isSigned else {
            throw .badSignature("no RSA2 signature matches the public_keys of provider \(name)")
        }
        guard fields["app_id"] == app else {
            throw HTTPProblem(.noPermission, "the notification is for another app")
        }
        // A refund in full closes the payment, and may have no number.
        let isRefund =
            ProviderText.fen(yuan: fields["refund_fee"]) > 0
            && (!fields["out_biz_no"].isEmpty || fields["trade_status"] == "TRADE_CLOSED")
        guard Self.isPaid(fields) || isRefund else { return .nothing }
        guard fields["seller_id"] == seller else {
            throw HTTPProblem(.noPermission, "the notification is for another merchant")
        }
        let payment = try PaymentReport(Self.payment(fields, time: "gmt_payment"), at: name)
        guard isRefund else { return .paid(payment) }
        // `refund_fee` is the total of all refunds, so a query has to give this one's amount.
        let number = fields["out_biz_no"]
        var fact = ProviderFact(
            .refund, provider: name,
            id: ["", payment.reference].contains(number) ? payment.transaction : number, fen: 0,
            trust: .known)
        fact.payment = payment.transaction
        return try .sent(fact, of: payment)
    }

    func reply(to problem: HTTPProblem?) -> String {
        problem.map { "fail: " + $0.detail } ?? "success"
    }
}
