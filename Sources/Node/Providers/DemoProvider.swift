import Cashier
import EdgeTypes
import EdgeWire
import JSON
import Procedures
import Quantities
import Wallets

/// A stand-in with play money: anyone who has a payment's id can pay it with one button.
///
/// It calls no server and checks no signature, so event loops call it directly.
package struct DemoProvider: PaymentProvider {
    package static let limits: [CallLane: CallLimit] = [:]

    package let makesPayouts = true
    private let pageURL: String

    package init(_ settings: inout ProviderSettings) throws {
        let base = try settings.optional("url") ?? ""
        pageURL =
            "\(base.hasSuffix("/") ? base.dropLast() : base[...])/v1/payments/\(settings.name)/page"
    }

    package func perform(_ call: ProviderCall, _ trade: Trade, nowMs: UnixMs) -> ProviderResult {
        if trade.kind == .receipt {
            // It keeps no records, and its id of a payment is the merchant's.
            var result = ProviderResult(.pending)
            result.reference = trade.transaction
            return result
        }
        guard trade.kind == .payment else {
            if trade.account == "fail" {
                return ProviderResult(.failed, reason: "the account does not exist")
            }
            return ProviderResult(.succeeded, transaction: trade.id, fen: trade.fen, timeMs: nowMs)
        }
        let fields = [
            "id": trade.id, "yuan": Money.yuan(trade.fen), "subject": trade.subject,
            "return": trade.returnURL,
        ]
        let url = pageURL + "#" + ProviderText.form(fields)
        return call == .close
            ? ProviderResult(.failed) : ProviderResult(.pending, qr: url, url: url)
    }

    package func read(headers: [String: String], body: [UInt8], nowMs: UnixMs) throws(HTTPProblem)
        -> ProviderNotice
    {
        let given = body.withUnsafeBytes {
            JSONSlice(validating: $0, maximumDepth: 16)?["id"]?.text?.bytes
        }
        guard let id = given.map({ String(decoding: $0, as: UTF8.self) }),
            Trade.kind(ofID: id) == .payment
        else {
            throw HTTPProblem(
                .badArgument, "the body must be a JSON object with the id of a payment")
        }
        return .pretended(id)
    }

    package func reply(to problem: HTTPProblem?) -> String {
        problem.map { ProviderJSON.text(["detail": $0.detail]) } ?? #"{"outcome":"paid"}"#
    }

    package func bills(of day: BillDay, nowMs: UnixMs) -> [BillDownload]? { [] }

    package static let page = """
        <!doctype html>
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <link rel="icon" href="data:,">
        <title>Demo Pay</title>
        <style>
          body { font: 16px/1.5 system-ui, sans-serif; margin: 12vh auto; max-width: 22rem;
                 padding: 0 1.5rem; text-align: center; color: #222; overflow-wrap: anywhere }
          h1 { font-size: 1.1rem }
          #amount { font-size: 2.8rem; font-weight: 600; margin: 0 0 2rem }
          button { width: 100%; padding: .8rem; border: 0; border-radius: .5rem; font: inherit;
                   color: #fff; background: #087f45 }
          button:disabled { opacity: .4 }
          #note, a { color: #666 }
        </style>
        <h1></h1><p id="subject"></p><p id="amount"></p><button id="pay"></button>
        <p id="note" role="status"></p><a hidden></a>
        <script>
          const isChinese = navigator.language.startsWith("zh");
          const given = new URLSearchParams(location.hash.slice(1));
          const back = /^https?:/.test(given.get("return")) && given.get("return");
          const $ = (selector) => document.querySelector(selector);
          const say = (selector, en, zh = en) => ($(selector).textContent = isChinese ? zh : en);
          document.documentElement.lang = isChinese ? "zh-CN" : "en";
          document.title = say("h1", "Demo Pay", "模拟收银台");
          say("#subject", given.get("subject"));
          say("#amount", "¥" + (given.get("yuan") ?? ""));
          say("#pay", "Pay", "确认支付");
          say("#note", "This is play money. Nothing is charged.", "仅供演示，不会真实扣款。");
          say("a", "Back to the shop", "返回商家");
          if (back) Object.assign($("a"), { href: back, hidden: false });
          $("#pay").onclick = async () => {
            $("#pay").disabled = true;
            const reply = await fetch(location.pathname.slice(0, -"/page".length), {
              method: "POST", body: JSON.stringify({ id: given.get("id") }),
            }).catch(() => null);
            if (reply?.ok) {
              say("#note", "Paid. You can close this page.", "支付成功，可以关闭此页面。");
              if (back) location.replace(back);
            } else if (reply?.status < 500) {
              say("#note", "This payment is closed.", "交易已关闭，请重新发起支付。");
            } else {
              say("#note", "That did not work. Please try again.", "支付未完成，请重试。");
              $("#pay").disabled = false;
            }
          };
        </script>
        """
}
