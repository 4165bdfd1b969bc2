import CapacitySimulator
import EdgeTypes
import Histogram

/// What a pool's users were told, and whether that can be.
package struct PoolTally {
    let pool: CapacityScenario.Pool
    /// Replies by the raw value of their outcome, and errors by their code.
    private var outcomeCounts = [UInt64](repeating: 0, count: 256)
    private var errors: [String: UInt64] = [:]
    /// Packets granted, or units reserved.
    private(set) var granted: UInt64 = 0
    private(set) var fen: Fen = 0
    /// Grants of packets that somebody else has, or that there are not.
    private(set) var wrongPackets: UInt64 = 0
    /// Users who got no answer, or an error.
    package private(set) var failed: UInt64 = 0
    /// From the intended moment to the answer, or to the end of waiting.
    private(set) var latencies = Self.histogram()
    /// A bit for each packet that somebody has.
    private var taken: [UInt64]
    private var orders: Set<String> = []
    private(set) var paid: UInt64 = 0
    /// Payments that got no reply, or another one than `paid`.
    private(set) var failedPayments: UInt64 = 0
    private(set) var firstNs = UInt64.max
    private(set) var lastNs: UInt64 = 0

    static func histogram() -> Histogram<UInt64> {
        Histogram(highestTrackableValue: 1 << 48, numberOfSignificantValueDigits: .three)
    }

    init(_ pool: CapacityScenario.Pool) {
        self.pool = pool
        taken = Array(repeating: 0, count: Int(pool.packets / 64) + 1)
    }

    /// Counts by outcome; errors by their code.
    package var outcomes: [String: UInt64] {
        var counts = errors
        for (raw, count) in outcomeCounts.enumerated() where count > 0 {
            counts[Outcome(rawValue: UInt8(raw))?.word ?? ""] = count
        }
        return counts
    }

    /// - Parameter reply: nil if the user got none.
    mutating func note(_ reply: LoadReply?, attempts: UInt16, meantNs: UInt64, atNs nowNs: UInt64) {
        latencies.record(nowNs - min(nowNs, meantNs))
        firstNs = min(firstNs, meantNs)
        lastNs = max(lastNs, nowNs)
        guard let reply, var outcome = reply.outcome else {
            failed += 1
            errors[reply.map { $0.isError ? $0.code : "unexpected" } ?? "unanswered", default: 0] +=
                1
            return
        }
        // The first reply was lost, and the second repeats it.
        if outcome == .repeat, attempts > 0 { outcome = pool.isSale ? .reserved : .granted }
        outcomeCounts[Int(outcome.rawValue)] += 1
        if outcome == .granted { take(reply.packet, fen: reply.fen) }
        if outcome == .reserved {
            granted += 1
            if !orders.insert(reply.text).inserted { wrongPackets += 1 }
        }
    }

    mutating func notePayment(_ reply: LoadReply?, attempts: UInt16) {
        let isPaid = reply?.outcome == .paid || (reply?.outcome == .repeat && attempts > 0)
        if isPaid { paid += 1 } else { failedPayments += 1 }
    }

    private mutating func take(_ packet: Int64, fen: Fen) {
        granted += 1
        self.fen &+= fen
        guard packet >= 0, packet < pool.packets else {
            wrongPackets += 1
            return
        }
        let bit: UInt64 = 1 << UInt64(packet % 64)
        if taken[Int(packet / 64)] & bit != 0 { wrongPackets += 1 }
        taken[Int(packet / 64)] |= bit
    }

    /// Users who went without though there were packets for them.
    var unserved: UInt64 {
        let possible = min(pool.users, UInt64(pool.packets))
        return possible > granted ? possible - granted : 0
    }

    /// Of those that there were packets for.
    var unservedPercent: Double {
        100 * Double(unserved) / Double(max(1, min(pool.users, UInt64(pool.packets))))
    }

    var answersPerSecond: Double {
        lastNs > firstNs ? Double(latencies.totalCount) * 1e9 / Double(lastNs - firstNs) : 0
    }
}
