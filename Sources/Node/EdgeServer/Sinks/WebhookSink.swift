import EdgeStores
import EdgeTypes
import Foundation

/// Posts each event to a webhook, several at a time.
struct WebhookSink: EventSink {
    /// No request starts later than this into a `send`, so that progress is stored often.
    private static let roundTime = Duration.seconds(1)
    private static let longestRetryAfterSeconds = 3_600.0

    let pageCount = 500
    let keepsOrder = false
    private let current: Reloadable<Webhook>
    private var webhook: Webhook { current.value }
    private let concurrency: Int
    private let poster: HTTPPoster
    private let time: NodeTime

    init(_ webhook: Webhook, _ options: SinkOptions, time: NodeTime) throws {
        self.time = time
        current = Reloadable(webhook)
        concurrency = options.webhookConcurrency
        poster = try HTTPPoster(webhook.url, timeoutMs: options.timeoutMs, replyLimitBytes: 8 << 10)
    }

    /// Signs with the keys that `webhooks` have for this one from now on.
    func sign(as webhooks: [Webhook]) { current.replace(with: webhook.withKeys(of: webhooks)) }

    func send(_ events: [SinkEvent]) async -> SinkReport {
        let deadline = ContinuousClock.now + Self.roundTime
        return await withTaskGroup(of: (Int, SinkReport).self, returning: SinkReport.self) {
            group in
            var report = SinkReport(count: events.count)
            var started = 0
            var finished = 0
            var failedInARow = 0
            while true {
                while started < events.count, started - finished < concurrency,
                    report.outage == nil, failedInARow < SinkJudge.suspectLimit,
                    ContinuousClock.now < deadline || started == 0
                {
                    let index = started
                    group.addTask { (index, await post(events[index])) }
                    started += 1
                }
                guard let (index, one) = await group.next() else { return report }
                finished += 1
                failedInARow = one.failure == nil ? 0 : failedInARow + 1
                report.outcomes[index] = one.outcomes[0]
                report.outage = one.outage ?? report.outage
                report.failure = one.failure ?? report.failure
                if let ms = one.retryAfterMs {
                    report.retryAfterMs = max(ms, report.retryAfterMs ?? 0)
                }
            }
        }
    }

    // Requests end at their timeout, and idle connections close by themselves.
    func interrupt() {}
    func rest() async {}

    private func post(_ event: SinkEvent) async -> SinkReport {
        let body = Array(event.json.utf8)
        let nowSeconds = time.now().wallMs / 1_000
        let headers = webhook.headers(id: event.id, body: body, nowSeconds: nowSeconds)
        var report = SinkReport(count: 1)
        let reply: HTTPPoster.Reply
        do { reply = try await poster.post(body, headers: headers) } catch {
            let text = "\(webhook.url): \(error)"
            report.outage = text
            report.outcomes = [.deferred(text)]
            return report
        }
        let text = "\(webhook.url) replied \(reply.status)"
        switch reply.status {
        case 200..<300: report.outcomes = [.delivered]
        case 413, 422: report.outcomes = [.rejected(text + excerpt(of: reply))]
        case 300..<400, 401, 403, 405, 408, 410, 429, 502...504:
            report.outcomes = [.deferred(text)]
            report.outage = text
            report.retryAfterMs = reply.header("Retry-After").flatMap { waitMs($0) }
        default:
            report.outcomes = [.failed(text + excerpt(of: reply))]
            report.failure = text
        }
        return report
    }

    /// The beginning of the body, for a dead letter. Error pages often repeat the secret path.
    private func excerpt(of reply: HTTPPoster.Reply) -> String {
        var text = String(decoding: reply.body.map { max($0, 0x20) }, as: UTF8.self)
        let parts = webhook.url.target.split { "/?&=".contains($0) }
        for part in parts where part.count >= 8 {
            text = text.replacingOccurrences(of: String(part), with: "…")
        }
        text = String(decoding: text.utf8.prefix(200), as: UTF8.self)
            .trimmingCharacters(in: .whitespaces)
        return text.isEmpty ? "" : ": " + text
    }

    /// Reads `Retry-After`, which is a number of seconds or a date (RFC 9110, 10.2.3).
    private func waitMs(_ text: String) -> Int? {
        var seconds = UInt64(text).map { Double($0) }
        if seconds == nil {
            let format = DateFormatter()
            format.locale = Locale(identifier: "en_US_POSIX")
            format.timeZone = TimeZone(secondsFromGMT: 0)
            format.dateFormat = "EEE, dd MMM yyyy HH:mm:ss 'GMT'"
            seconds = format.date(from: text).map {
                $0.timeIntervalSince1970 - Double(time.now().wallMs) / 1_000
            }
        }
        guard let seconds, seconds > 0 else { return nil }
        return Int(min(seconds, Self.longestRetryAfterSeconds) * 1_000)
    }
}
