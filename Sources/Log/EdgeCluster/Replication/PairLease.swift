/// The interval of heartbeats (called beacons in the code), and the timeouts between two processes.
public struct LeaseTimes: Sendable {
    /// The interval between two heartbeats.
    public var beaconNs: UInt64 = 200_000_000
    /// A peer that acknowledges a heartbeat does not take over for this long after it was sent.
    public var leaseNs: UInt64 = 700_000_000
    /// A backup may take over after its primary has been silent for this long. The grace period
    /// must exceed the lease by more than two clocks drift apart in that time (0.5 % here).
    public var graceNs: UInt64 = 900_000_000
    /// A primary drops a backup that has been silent for this long.
    public var dropNs: UInt64 = 1_200_000_000

    public init() {}
}

/// Tracks the heartbeats in both directions between this process and one peer process.
///
/// A primary's lease begins when it *sends* a heartbeat, and a backup's grace period begins when it
/// *receives* one, each by its own monotonic clock. Sending precedes receiving, so the lease ends
/// before the grace period does, whatever the clocks' offset (Gray & Cheriton, "Leases", 1989).
/// Until the first heartbeat arrives, the grace period counts from the time passed to `init`.
///
/// Every method is O(1).
public struct PairLease: Sendable {
    private let times: LeaseTimes
    /// The send times of the latest heartbeats, indexed by number modulo `remembered`.
    private var sentNs: [UInt64]
    private var count: UInt64 = 0
    /// The peer does not take over before this time.
    public private(set) var leaseUntilNs: UInt64 = 0
    private var heardNs: UInt64

    /// How many send times are kept. The acknowledgement of an older heartbeat is ignored.
    static let remembered: UInt64 = 16

    public init(_ times: LeaseTimes, nowNs: UInt64) {
        precondition(times.leaseNs < times.graceNs && times.graceNs <= times.dropNs)
        self.times = times
        sentNs = Array(repeating: 0, count: Int(Self.remembered))
        heardNs = nowNs
    }

    /// Records that a heartbeat is being sent.
    ///
    /// - Returns: the heartbeat's number.
    public mutating func send(nowNs: UInt64) -> UInt64 {
        count += 1
        sentNs[Int(count % Self.remembered)] = nowNs
        return count
    }

    /// Extends the lease, because the peer has acknowledged a heartbeat.
    public mutating func answered(_ number: UInt64) {
        guard number <= count, count - number < Self.remembered else { return }
        let sent = sentNs[Int(number % Self.remembered)]
        leaseUntilNs = max(leaseUntilNs, sent + times.leaseNs)
    }

    /// Records a sign of life from the peer, usually a heartbeat. This restarts the grace period.
    public mutating func heard(nowNs: UInt64) { heardNs = max(heardNs, nowNs) }

    /// True if the peer cannot have taken over by `nowNs`.
    public func holdsLease(nowNs: UInt64) -> Bool { nowNs < leaseUntilNs }

    /// From this time on, the peer's next heartbeat is late, so it has certainly fallen silent.
    var silentFromNs: UInt64 { heardNs + times.beaconNs * 3 / 2 }

    /// True if every lease that this process granted to the peer has expired.
    public func isGraceOver(nowNs: UInt64) -> Bool { nowNs >= heardNs + times.graceNs }

    /// True if the peer has been silent for so long that a primary should drop it.
    public func isLost(nowNs: UInt64) -> Bool {
        nowNs >= heardNs + times.dropNs
    }
}
