import EdgeTypes
import EventQueues
import Foundation
import HTTPCalls
import NodeBasics
import OutboundHTTP

/// Posts each event to a webhook, several at a time.
package struct WebhookSink: EventSink {
    package let pageCount = 500
    package let keepsOrder = false
    private let current: Reloadable<Webhook>
    private var webhook: Webhook { current.value }
    private let requests: WebhookRequests
    private let poster: HTTPPoster
    private let time: NodeTime

    init(_ webhook: Webhook, _ options: SinkOptions, time: NodeTime) throws {
        self.time = time
        current = Reloadable(webhook)
        requests = WebhookRequests(concurrency: options.webhookConcurrency)
        poster = try HTTPPoster(webhook.url, timeoutMs: options.timeoutMs, replyLimitBytes: 8 << 10)
    }

    /// Signs with the keys that `webhooks` have for this one from now on.
    package func sign(as webhooks: [Webhook]) {
        current.replace(with: webhook.withKeys(of: webhooks))
    }

    package func send(_ events: [SinkEvent]) async -> SinkReport {
        await requests.send(events) { await post($0) }
    }

    // Requests end at their timeout, and idle connections close by themselves.
    package func interrupt() {}
    package func rest() async { await requests.forgetResults() }

    private func post(_ event: SinkEvent) async -> SinkReport {
        let body = Array(event.json.utf8)
        let nowSeconds = time.now().wallMs / 1_000
        let headers = webhook.headers(id: event.id, body: body, nowSeconds: nowSeconds)
        var report = SinkReport(count: 1)
        let reply: HTTPReply
        do { reply = try await poster.post(body, headers: headers) } catch {
            let text = "\(webhook.url): \(error)"
            report.outage = text
            report.outcomes = [.deferred(text)]
            return report
        }
        let text = "\(webhook.url) replied \(reply.status)"
        switch reply.status {
        case 200..<300: report.outcomes = [.delivered]
        case 413, 422:
            report.outcomes = [.rejected(text + excerpt(of: reply))]
            report.failure = text
        case 300..<400, 401, 403, 405, 408, 410, 429, 502...504:
            report.outcomes = [.deferred(text)]
            report.outage = text
            report.retryAfterMs = reply.retryAfterMs(nowMs: time.now().wallMs)
        default:
            report.outcomes = [.failed(text + excerpt(of: reply))]
            report.failure = text
        }
        return report
    }

    /// The beginning of the body, for a dead letter. Error pages often repeat the secret path.
    private func excerpt(of reply: HTTPReply) -> String {
        var text = String(decoding: reply.body.map { max($0, 0x20) }, as: UTF8.self)
        let parts = webhook.url.target.split { "/?&=".contains($0) }
        for part in parts where part.count >= 8 {
            text = text.replacingOccurrences(of: String(part), with: "…")
        }
        text = String(decoding: text.utf8.prefix(200), as: UTF8.self)
            .trimmingCharacters(in: .whitespaces)
        return text.isEmpty ? "" : ": " + text
    }
}
