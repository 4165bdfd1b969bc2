import CapacitySimulator
import EdgeTypes
import Histogram
import NIOCore

/// Sends a crowd's requests at their times, whether or not earlier ones have a reply, with the
/// payments and room events that go with them. One thread.
final class LoadDriver {
    struct Bounds {
        /// Requests that may wait for a reply. Further users are sent late.
        var open = 1_000_000
        /// No user is sent after this time from the start.
        var sendsForNs = UInt64.max
    }

    /// How long after its intended time each user was sent: the generator's own delay.
    private(set) var lateness = PoolTally.histogram()
    private(set) var retries = 0
    private(set) var usersSent = 0
    /// Room events that the cluster accepted, times their viewers; and those that viewers received.
    private(set) var deliveriesDue = 0
    private(set) var deliveries = 0

    private let requests: LoadRequests
    private let lines: LoadLines
    private let bounds: Bounds
    private var open = 0
    private var later: [(dueNs: UInt64, job: LoadJob)] = []
    private var laterCheckNs: UInt64 = 0
    /// For each pool, its payments in the order in which they are due.
    private var payments: [CircularBuffer<(dueNs: UInt64, job: LoadJob)>]
    private var eventsSent: [UInt32]

    private static let mostAttempts = 60
    /// Requests are given up after this long without any reply.
    private static let patienceNs: UInt64 = 15_000_000_000
    /// The generator polls without sleeping this long after its last work, and before its next.
    private static let spinNs: UInt64 = 1_000_000

    init(_ requests: LoadRequests, _ lines: LoadLines, bounds: Bounds = Bounds()) {
        self.requests = requests
        self.lines = lines
        self.bounds = bounds
        payments = requests.scenario.pools.map { _ in CircularBuffer() }
        eventsSent = requests.scenario.rooms.map { _ in 0 }
    }

    /// Runs until every request has a reply, or the cluster has stopped replying.
    ///
    /// - Parameters:
    ///   - startNs: the monotonic time that the arrivals count from.
    ///   - replied: takes each request's final reply, or nil if it got none, and the time.
    func run(startNs: UInt64, replied: (LoadJob, LoadReply?, UInt64) -> Void) {
        let arrivals = requests.arrivals
        var (nowNs, workNs) = (StormLines.now(), startNs)
        var heardNs = startNs
        while true {
            let isSending =
                usersSent < arrivals.count && nowNs < startNs &+ min(bounds.sendsForNs, 1 << 62)
            var nextNs = UInt64.max
            if isSending {
                let sent = usersSent
                sendUsers(dueBy: nowNs, from: startNs)
                if nowNs >= startNs { sendEvents(elapsedNs: nowNs - startNs) }
                if usersSent < arrivals.count { nextNs = startNs + arrivals[usersSent].sendNs }
                if open == usersSent - sent { heardNs = max(heardNs, nowNs) }
            }
            if sendDue(nowNs) { heardNs = max(heardNs, nowNs) }
            let waits = nowNs > workNs + Self.spinNs && nextNs > nowNs + Self.spinNs
            var replies = 0
            let worked = lines.exchange(waits: waits || nowNs + Self.spinNs < startNs) { input in
                replies += 1
                take(input, atNs: StormLines.now(), replied)
            }
            retryLost(nowNs, replied)
            let endNs = StormLines.now()
            if replies > 0 { heardNs = max(heardNs, endNs) }
            if worked { workNs = endNs }
            nowNs = endNs
            let silentNs = nowNs - min(nowNs, heardNs)
            let isDelivered = deliveries >= deliveriesDue || silentNs > 2_000_000_000
            if !isSending, open == 0, payments.allSatisfy(\.isEmpty), isDelivered { return }
            if open > 0, silentNs > Self.patienceNs { break }
        }
        let unsent = (usersSent..<arrivals.count).map { LoadJob(kind: .user, number: UInt32($0)) }
        let unpaid = payments.flatMap { $0.map(\.job) }
        for job in lines.closeAll() + later.map(\.job) + unsent + unpaid {
            replied(job, nil, nowNs)
        }
    }

    private func sendUsers(dueBy nowNs: UInt64, from startNs: UInt64) {
        // A round is limited, so that a generator that is behind still reads replies.
        let end = min(requests.arrivals.count, usersSent + min(8_192, bounds.open - open))
        while usersSent < end, startNs + requests.arrivals[usersSent].sendNs <= nowNs {
            lateness.record(nowNs - startNs - requests.arrivals[usersSent].sendNs)
            start(LoadJob(kind: .user, number: UInt32(usersSent)))
            usersSent += 1
        }
    }

    private func sendEvents(elapsedNs: UInt64) {
        for (index, room) in requests.scenario.rooms.enumerated()
        where UInt64(eventsSent[index]) * 1_000_000_000 / UInt64(room.eventsPerSecond) <= elapsedNs
        {
            start(LoadJob(kind: .roomEvent, number: eventsSent[index], room: UInt16(index)))
            eventsSent[index] += 1
        }
    }

    /// Sends the payments and the retries that are due.
    ///
    /// - Returns: true if a payment was sent while no other request was open.
    private func sendDue(_ nowNs: UInt64) -> Bool {
        let wasIdle = open == 0
        for pool in payments.indices {
            while let first = payments[pool].first, first.dueNs <= nowNs {
                start(payments[pool].removeFirst().job)
            }
        }
        if !later.isEmpty, nowNs >= laterCheckNs {
            laterCheckNs = nowNs + 10_000_000
            for entry in later where entry.dueNs <= nowNs { lines.send(entry.job) }
            later.removeAll { $0.dueNs <= nowNs }
        }
        return wasIdle && open > 0
    }

    @inline(__always)
    private func start(_ job: LoadJob) {
        open += 1
        lines.send(job)
    }

    @inline(__always)
    private func take(
        _ input: LoadLine.Input, atNs nowNs: UInt64,
        _ replied: (LoadJob, LoadReply?, UInt64) -> Void
    ) {
        guard case .reply(let job, let reply) = input else { return deliveries += 1 }
        if reply.isTemporary, job.attempts < Self.mostAttempts { return retry(job, nowNs) }
        open -= 1
        replied(job, reply, nowNs)
        switch job.kind {
        case .user: if !reply.isError, !reply.text.isEmpty { schedulePayment(job, reply, nowNs) }
        case .payment: requests.orders[job.number] = nil
        case .roomEvent:
            if !reply.isError { deliveriesDue += requests.scenario.rooms[Int(job.room)].viewers }
        }
    }

    private func schedulePayment(_ job: LoadJob, _ reply: LoadReply, _ nowNs: UInt64) {
        let arrival = requests.arrivals[Int(job.number)]
        let terms = requests.scenario.pools[Int(arrival.pool)].payments
        guard reply.outcome != .limit, terms.covers(arrival.user) else { return }
        requests.orders[job.number] = reply.text
        payments[Int(arrival.pool)].append(
            (nowNs + terms.afterNs, LoadJob(kind: .payment, number: job.number)))
    }

    private func retryLost(_ nowNs: UInt64, _ replied: (LoadJob, LoadReply?, UInt64) -> Void) {
        guard !lines.lost.isEmpty else { return }
        for job in lines.lost {
            if job.attempts < Self.mostAttempts {
                retry(job, nowNs)
            } else {
                open -= 1
                replied(job, nil, nowNs)
            }
        }
        lines.lost.removeAll()
    }

    /// Backs off from 25 to 400 ms, with jitter so that retries do not return together.
    private func retry(_ job: LoadJob, _ nowNs: UInt64) {
        retries += 1
        var job = job
        let mostNs = min(400e6, 25e6 * Double(1 << min(job.attempts, 10)))
        job.attempts += 1
        let draw = Crowd.draw(UInt64(job.attempts), UInt64(job.number), 11)
        later.append((nowNs + UInt64(mostNs * (1 + draw) / 2), job))
    }
}
