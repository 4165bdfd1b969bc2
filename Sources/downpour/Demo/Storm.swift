import Histogram
import NIOCore

/// The crowd at work, and what it was told.
final class Storm {
    private typealias Job = StormLines.Job

    private let lines: StormLines
    private let crowd: Crowd
    /// Of all users, and of those who were never told to try again.
    private var latency = Histogram<UInt64>(numberOfSignificantValueDigits: .three)
    private var smoothLatency = Histogram<UInt64>(numberOfSignificantValueDigits: .three)
    private var timeline: LatencyTimeline
    private var outcomes: [String: Int] = [:]
    private var saleOutcomes: [String: Int] = [:]
    private var fen: Int64 = 0
    private var amounts: [Int64: Int] = [:]
    private var firstResults: [UInt32: (Int64, Int64)] = [:]
    private var retries = 0
    private var wrongRetries = 0
    private var delayed = 0
    private var elapsedNs: UInt64 = 0
    private var rainServed: [Int] = []
    private let keepsAnswers: Bool
    /// Of the rain, where they are kept: the moment, and the latency in microseconds.
    private(set) var answers: [SIMD2<UInt64>] = []

    /// Every so many winners ask again, at the next node, and must hear the same.
    private static let retryEvery: UInt32 = 50

    init(
        _ nodes: [SocketAddress], connections: Int, crowd: Crowd, keepsAnswers: Bool = false
    ) throws {
        lines = try StormLines(nodes, count: max(connections, nodes.count))
        self.crowd = crowd
        timeline = LatencyTimeline(users: crowd.users)
        self.keepsAnswers = keepsAnswers
        if keepsAnswers { answers.reserveCapacity(crowd.users) }
    }

    // MARK: The rain

    /// - Parameter halfway: called once, when `middle` users have come.
    func rain(_ id: String, middle: Int, halfway: () -> Void) throws {
        let start = StormLines.now()
        lines.openLoop(
            crowd.users,
            job: { place in
                let user = crowd.order[place]
                let dueMs = UInt64(crowd.arrivalMs[Int(user)])
                return Job(number: user, place: user, meantNs: start + dueMs * 1_000_000)
            },
            command: { "RAIN.GRAB \(id) \($0.number)" },
            sent: { count, _ in
                guard count == middle else { return }
                timeline.crashMs = UInt32(clamping: (StormLines.now() - start) / 1_000_000)
                halfway()
            },
            answered: { job, reply in
                let now = StormLines.now()
                guard note(job, reply, at: now) else { return nil }
                return Job(number: job.number, place: job.place, isCheck: true, meantNs: now)
            })
        if lines.open > 0 { outcomes["unanswered"] = lines.open }
        elapsedNs = StormLines.now() - start
        rainServed = lines.served
    }

    /// - Returns: whether this user is to ask again.
    private func note(_ job: Job, _ reply: RESPReply, at now: UInt64) -> Bool {
        let result = (reply.number(1) ?? -1, reply.number(2) ?? -1)
        if job.isCheck {
            retries += 1
            let first = firstResults.removeValue(forKey: job.number)
            if reply.text != "repeat" || first == nil || first! != result { wrongRetries += 1 }
            return false
        }
        latency.record((now - job.meantNs) / 1_000)
        timeline.add(
            sentMs: crowd.arrivalMs[Int(job.number)], latencyUs: (now - job.meantNs) / 1_000,
            wasRetried: job.attempts > 0)
        if keepsAnswers { answers.append(SIMD2(now, (now - job.meantNs) / 1_000)) }
        if job.attempts == 0 {
            smoothLatency.record((now - job.meantNs) / 1_000)
        } else {
            delayed += 1
        }
        // The first answer got lost, and the second says what the first did.
        let isLate = reply.text == "repeat" && job.attempts > 0
        let outcome = isLate ? "granted" : reply.text
        outcomes[reply.isError ? "error" : outcome, default: 0] += 1
        guard outcome == "granted" else { return false }
        fen += result.0
        amounts[result.0, default: 0] += 1
        guard job.number % Self.retryEvery == 0 else { return false }
        firstResults[job.number] = result
        return true
    }

    // MARK: The sale

    /// Every buyer reserves one unit; of those who get one, seven in ten pay, one in ten pays
    /// twice, one in ten cancels, the rest let the hold run.
    func sale(_ sku: String, buyers: Int, price: Int64) throws {
        var orders: [(order: String, buyer: Int)] = []
        round((0..<buyers).map { "STOCK.RESERVE \(sku) \($0) 1 r\($0)" }) { index, reply in
            if reply.text == "reserved" || reply.text == "repeat" {
                orders.append((reply.text(1) ?? "", index))
            }
        }
        var commands: [String] = []
        for (order, buyer) in orders {
            switch Int(Crowd.draw(crowd.seed, UInt64(buyer), 7) * 10) {
            case 0: commands.append("ORDER.CANCEL \(order)")
            case 1: break
            case 2:
                commands.append("ORDER.PAY \(order) p\(buyer) \(price)")
                commands.append("ORDER.PAY \(order) q\(buyer) \(price)")
            default: commands.append("ORDER.PAY \(order) p\(buyer) \(price)")
            }
        }
        round(commands) { _, _ in }
    }

    private func round(_ commands: [String], _ body: (Int, RESPReply) -> Void) {
        lines.closedLoop(commands) { index, reply in
            saleOutcomes[reply.isError ? "error" : reply.text, default: 0] += 1
            body(index, reply)
        }
        if lines.open > 0 { saleOutcomes["unanswered"] = lines.open }
    }

    var report: [String: Any] {
        let percentiles = [50.0, 90, 99, 99.9, 100]
        return [
            "outcomes": outcomes, "sale": saleOutcomes, "fen": fen,
            "retries": retries, "wrongRetries": wrongRetries,
            "delayed": delayed, "refused": lines.refused, "served": rainServed,
            "seconds": Double(elapsedNs) / 1e9,
            "latencyUs": percentiles.map { latency.valueAtPercentile($0) },
            "smoothLatencyUs": percentiles.map { smoothLatency.valueAtPercentile($0) },
            "steadyLatencyUs": timeline.steadyLatencyUs(percentiles),
            "failoverMs": timeline.failoverMs.map { [$0.lowerBound, $0.upperBound] } ?? [],
            "timeline": timeline.intervals, "connections": lines.count,
            "amounts": amounts.map { [$0.key, Int64($0.value)] },
        ]
    }
}
