import CapacitySimulator
import EdgeTypes
import Histogram
import NIOCore

/// A capacity scenario's users, with the payments and room events that go with them.
package final class ScenarioWorkload: Workload {
    package var startNs: UInt64 = 0
    /// Called with the time of each reply to a user.
    var replied: (UInt64) -> Void = { _ in }

    package private(set) var tallies: [PoolTally]
    /// How long after its intended time each user was sent: the generator's own delay.
    private(set) var lateness = PoolTally.histogram()
    /// Room events that the cluster accepted, times their viewers; and those that viewers received.
    private(set) var deliveriesDue = 0
    package private(set) var deliveries = 0
    /// Room events that got an error or no reply.
    private(set) var failedEvents = 0

    private let requests: LoadRequests
    /// For each pool, its payments in the order in which they are due.
    private var payments: [CircularBuffer<(dueNs: UInt64, job: LoadJob)>]
    private var eventsSent: [UInt32]

    init(_ requests: LoadRequests) {
        self.requests = requests
        tallies = requests.scenario.pools.map { PoolTally($0) }
        payments = requests.scenario.pools.map { _ in CircularBuffer() }
        eventsSent = requests.scenario.rooms.map { _ in 0 }
    }

    package var count: Int { requests.arrivals.count }
    package var hasFollowUps: Bool { !payments.allSatisfy(\.isEmpty) }
    package var awaitsDeliveries: Bool { deliveries < deliveriesDue }

    package func sendNs(at place: Int) -> UInt64 { requests.arrivals[place].sendNs }
    package func user(at place: Int) -> UserID? { requests.arrivals[place].user }
    package func write(_ job: LoadJob, to output: inout ByteBuffer) {
        requests.write(job, to: &output)
    }
    package func noteSent(_ place: Int, lateNs: UInt64) { lateness.record(lateNs) }
    package func noteDelivery() { deliveries += 1 }

    package func takeDue(atNs nowNs: UInt64, isSending: Bool) -> LoadJob? {
        for pool in payments.indices {
            guard let first = payments[pool].first, first.dueNs <= nowNs else { continue }
            return payments[pool].removeFirst().job
        }
        guard isSending, nowNs >= startNs else { return nil }
        for room in eventsSent.indices {
            let perSecond = UInt64(requests.scenario.rooms[room].eventsPerSecond)
            guard UInt64(eventsSent[room]) * 1_000_000_000 / perSecond <= nowNs - startNs else {
                continue
            }
            eventsSent[room] += 1
            return LoadJob(kind: .roomEvent, number: eventsSent[room] - 1, room: UInt16(room))
        }
        return nil
    }

    package func finish(_ job: LoadJob, _ reply: LoadReply?, atNs nowNs: UInt64) {
        switch job.kind {
        case .scheduled, .check:
            let arrival = requests.arrivals[Int(job.number)]
            tallies[Int(arrival.pool)].note(
                reply, attempts: job.attempts, meantNs: startNs + arrival.sendNs, atNs: nowNs)
            replied(nowNs)
            if let reply, !reply.isError, !reply.text.isEmpty { schedulePayment(job, reply, nowNs) }
        case .payment:
            let pool = Int(requests.arrivals[Int(job.number)].pool)
            tallies[pool].notePayment(reply, attempts: job.attempts)
            requests.orders[job.number] = nil
        case .roomEvent:
            guard reply?.isError == false else { return failedEvents += 1 }
            deliveriesDue += requests.scenario.rooms[Int(job.room)].viewers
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
}
