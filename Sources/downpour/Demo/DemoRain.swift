import CLILoad
import EdgeTypes
import Histogram
import NIOCore

/// The demo's crowd grabbing one rain, and the replies that it got.
final class DemoRain: Workload {
    let startNs: UInt64
    /// For each user, if they are kept: the time of the reply, and its latency in microseconds.
    private(set) var answers: [SIMD2<UInt64>] = []
    /// Users and checks that got no final reply.
    private(set) var unanswered = 0

    private let crowd: Crowd
    /// What precedes the user in a grab.
    private let head: ByteBuffer
    private let keepsAnswers: Bool
    private let middle: Int
    private let halfway: () -> Void
    /// Of all users, and of those who were never told to try again.
    private var latency = Histogram<UInt64>(numberOfSignificantValueDigits: .three)
    private var smoothLatency = Histogram<UInt64>(numberOfSignificantValueDigits: .three)
    private var timeline: LatencyTimeline
    /// Replies by the raw value of their outcome.
    private var outcomeCounts = [Int](repeating: 0, count: Outcome.allCases.count)
    private var errors = 0
    private var fen: Int64 = 0
    private var amounts: [Int64: Int] = [:]
    private var delayed = 0
    private var dueChecks: [LoadJob] = []
    private var firstResults: [UInt32: SIMD2<Int64>] = [:]
    private var checks = 0
    private var wrongChecks = 0

    /// One winner in this many grabs again at the next node, and must get the same result.
    private static let checkEvery: UInt32 = 50

    /// The rain starts now.
    ///
    /// - Parameter halfway: called once, when `middle` users have been sent.
    init(_ id: String, crowd: Crowd, keepsAnswers: Bool, middle: Int, halfway: @escaping () -> Void)
    {
        head = ByteBuffer(string: "RAIN.GRAB \(id) ")
        self.crowd = crowd
        self.keepsAnswers = keepsAnswers
        self.middle = middle
        self.halfway = halfway
        timeline = LatencyTimeline(users: crowd.users)
        startNs = LoadDriver.now()
        if keepsAnswers { answers.reserveCapacity(crowd.users) }
    }

    var count: Int { crowd.users }
    var hasFollowUps: Bool { !dueChecks.isEmpty }

    func sendNs(at place: Int) -> UInt64 {
        UInt64(crowd.arrivalMs[Int(crowd.order[place])]) * 1_000_000
    }

    func user(at place: Int) -> UserID? { UserID(crowd.order[place]) }

    func write(_ job: LoadJob, to output: inout ByteBuffer) {
        output.writeImmutableBuffer(head)
        LoadRequests.write(decimal: UInt64(crowd.order[Int(job.number)]), to: &output)
        output.writeStaticString("\r\n")
    }

    func noteSent(_ place: Int, lateNs: UInt64) {
        guard place + 1 == middle else { return }
        timeline.crashMs = UInt32(clamping: (LoadDriver.now() - startNs) / 1_000_000)
        halfway()
    }

    func takeDue(atNs nowNs: UInt64, isSending: Bool) -> LoadJob? { dueChecks.popLast() }

    func finish(_ job: LoadJob, _ reply: LoadReply?, atNs nowNs: UInt64) {
        guard let reply, !reply.isTemporary else { return unanswered += 1 }
        let result = SIMD2(reply.fen, reply.packet)
        if job.kind == .check {
            checks += 1
            let first = firstResults.removeValue(forKey: job.number)
            if reply.outcome != .repeat || first != result { wrongChecks += 1 }
            return
        }
        noteLatency(job, atNs: nowNs)
        guard var outcome = reply.outcome else { return errors += 1 }
        // The first reply was lost, and the second repeats it.
        if outcome == .repeat, job.attempts > 0 { outcome = .granted }
        outcomeCounts[Int(outcome.rawValue)] += 1
        guard outcome == .granted else { return }
        fen += reply.fen
        amounts[reply.fen, default: 0] += 1
        guard crowd.order[Int(job.number)] % Self.checkEvery == 0 else { return }
        firstResults[job.number] = result
        dueChecks.append(LoadJob(kind: .check, number: job.number))
    }

    private func noteLatency(_ job: LoadJob, atNs nowNs: UInt64) {
        let sendNs = sendNs(at: Int(job.number))
        let latencyUs = (nowNs - startNs - sendNs) / 1_000
        latency.record(latencyUs)
        timeline.add(
            sentMs: UInt32(sendNs / 1_000_000), latencyUs: latencyUs, wasRetried: job.attempts > 0)
        if keepsAnswers { answers.append(SIMD2(nowNs, latencyUs)) }
        if job.attempts == 0 { smoothLatency.record(latencyUs) } else { delayed += 1 }
    }

    /// The rain's part of the worker's report.
    var report: [String: Any] {
        var outcomes = ["error": errors, "unanswered": unanswered]
        for outcome in Outcome.allCases {
            outcomes[outcome.word] = outcomeCounts[Int(outcome.rawValue)]
        }
        let percentiles = [50.0, 90, 99, 99.9, 100]
        return [
            "outcomes": outcomes.filter { $0.value > 0 }, "fen": fen,
            "retries": checks, "wrongRetries": wrongChecks, "delayed": delayed,
            "latencyUs": percentiles.map { latency.valueAtPercentile($0) },
            "smoothLatencyUs": percentiles.map { smoothLatency.valueAtPercentile($0) },
            "steadyLatencyUs": timeline.steadyLatencyUs(percentiles),
            "failoverMs": timeline.failoverMs.map { [$0.lowerBound, $0.upperBound] } ?? [],
            "timeline": timeline.intervals, "amounts": amounts.map { [$0.key, Int64($0.value)] },
        ]
    }
}
