import NIOCore

/// The commands of one call or batch, with their replies. It decides which of them to send again.
// SAFETY: the calling task creates a job and hands it over. After that only the event loop uses it.
final class Job: @unchecked Sendable {
    enum Place {
        case new
        case queued
        case sent(Connection)
        case backingOff(Scheduled<Void>)
        /// The job is in no queue and does not count against the client's limits.
        case released
    }

    let requests: [Request]
    let byteCount: Int
    let lane: Lane
    /// How long the node may hold replies back on purpose.
    let wait: TimeAmount
    let deadline: NIODeadline

    var place = Place.new
    /// Nil once the caller has its replies.
    var continuation: CheckedContinuation<[Reply], Never>?
    /// True if the task was cancelled before the event loop took the job.
    var isCancelled = false
    /// True for the client's own query of the list of nodes.
    var isDiscovery = false
    /// True for a `PING` on an idle connection. It has no caller, and counts against no limit.
    var isHeartbeat = false
    /// The job's index in the dispatcher's list of active jobs.
    var slot = 0
    /// The node of the latest attempt, which a retry avoids.
    var lastNode: Node?
    private(set) var attempts = 0
    /// The longest wait that the node asked for, among the requests of the next attempt.
    private(set) var retryAfter = Duration.zero

    private var replies: [Reply]
    /// The indexes of the requests in the current attempt; nil stands for all.
    private var selected: [Int]?
    private var receivedCount = 0
    /// The indexes of the requests that the next attempt will have.
    private var toRetry: [Int] = []
    /// The indexes of the requests that an attempt may have applied.
    private var inDoubt: Set<Int> = []

    init(_ requests: [Request], timeout: Duration) {
        var (byteCount, waitMs, hasDefect) = (0, Int64(0), false)
        var lane = Lane.shared
        for index in requests.indices {
            let own = requests[index].declaration?.lane ?? .shared
            lane = index == 0 ? own : lane.joined(with: own)
            byteCount += requests[index].bytes.count
            waitMs = min(waitMs + max(requests[index].waitMs, 0), 86_400_000)
            hasDefect = hasDefect || requests[index].defect != nil
        }
        self.requests = requests
        self.byteCount = byteCount
        // A command that waits on the store waits for events.
        if waitMs > 0 { lane = requests[0].declaration?.lane == .store ? .events : .waiting }
        self.lane = lane
        wait = .milliseconds(waitMs)
        deadline = .now() + max(timeout, .zero).timeAmount + wait
        replies = Array(repeating: .null, count: requests.count)
        guard hasDefect else { return }
        selected = requests.indices.filter { requests[$0].defect == nil }
        for (index, request) in requests.enumerated() {
            if let defect = request.defect { record(defect.error, at: index) }
        }
    }

    var isFinished: Bool { continuation == nil }
    var isCleanup: Bool { requests.allSatisfy { $0.declaration?.isCleanup == true } }
    var needsRetry: Bool { !toRetry.isEmpty }
    /// The number of requests in the current attempt.
    var attemptSize: Int { selected?.count ?? requests.count }

    private func index(at position: Int) -> Int { selected?[position] ?? position }

    /// Starts an attempt.
    func write(to buffer: inout ByteBuffer) {
        attempts += 1
        buffer.reserveCapacity(minimumWritableBytes: byteCount + 5 * attemptSize)
        let requests = requests
        let lent = requests.span
        for position in 0..<attemptSize { lent[index(at: position)].write(to: &buffer) }
    }

    /// Takes the attempt's next reply.
    ///
    /// - Returns: true if it was the last one.
    func receive(_ reply: Reply) -> Bool {
        let index = index(at: receivedCount)
        receivedCount += 1
        if !isFinished {
            if case .error(let error) = reply {
                receive(error, at: index)
            } else {
                replies[index] = reply
            }
        }
        return receivedCount == attemptSize
    }

    private func receive(_ error: DownpourError, at index: Int) {
        switch error.code {
        case .tryAgain, .throttled:
            if let asked = error.retryAfter {
                // This command cannot be sent again in time, but the others of its batch can.
                guard NIODeadline.now() + asked.timeAmount < deadline else { break }
                retryAfter = max(retryAfter, asked)
            }
            toRetry.append(index)
        case .unknown, .connectionLost:
            inDoubt.insert(index)
            if requests[index].safety != .atMostOnce { toRetry.append(index) }
        default: break
        }
        record(error, at: index)
    }

    /// Ends the attempt because its remaining replies will not come.
    func connectionLost(_ error: DownpourError) {
        while !receive(.error(error)) {}
    }

    func prepareRetry() {
        (selected, toRetry, receivedCount, retryAfter) = (toRetry, [], 0, .zero)
    }

    /// Gives the caller the replies. A command that needs a retry keeps its latest error.
    func finish() {
        continuation.take()?.resume(returning: replies)
    }

    /// Fails the commands that have no reply in this attempt, and finishes.
    func abandon(_ error: DownpourError) {
        guard !isFinished else { return }
        for position in receivedCount..<attemptSize {
            let index = index(at: position)
            if case .sent = place { inDoubt.insert(index) }
            var message = error.message
            if case .error(let last) = replies[index] {
                message += "; an earlier attempt ended in \(last.code): \(last.message)"
            }
            record(DownpourError(error.code, message), at: index)
        }
        finish()
    }

    /// The replies of a job that never reaches the event loop.
    func rejected(_ error: DownpourError) -> [Reply] {
        for position in 0..<attemptSize { record(error, at: index(at: position)) }
        return replies
    }

    private func record(_ error: DownpourError, at index: Int) {
        var error = error
        error.mayHaveApplied = requests[index].safety != .readOnly && inDoubt.contains(index)
        error.requestID = requests[index].id
        replies[index] = .error(error)
    }
}
