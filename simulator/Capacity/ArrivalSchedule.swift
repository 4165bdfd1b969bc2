public import EdgeTypes
import Simulator

/// Who sends when: the very users that a run of the same seed has, for a live cluster.
public struct ArrivalSchedule: Sendable {
    public struct Arrival: Sendable, Hashable {
        /// From the crowd's beginning on.
        public let sendNs: UInt64
        public let user: UserID
        /// The pool's place in the scenario.
        public let pool: UInt16

        public init(sendNs: UInt64, user: UserID, pool: UInt16) {
            self.sendNs = sendNs
            self.user = user
            self.pool = pool
        }
    }

    /// In the order in which they send.
    public let arrivals: [Arrival]

    /// Complexity: O(n log n) for n users; 24 bytes each.
    ///
    /// - Precondition: the scenario has no `problem`.
    public init(_ scenario: CapacityScenario, seed: UInt64) {
        precondition(scenario.problem == nil)
        let random = RandomSource(seed: seed)
        var arrivals: [Arrival] = []
        arrivals.reserveCapacity(Int(scenario.users))
        for (index, pool) in scenario.pools.enumerated() {
            let progress = PoolProgress(pool, index: index, random: random)
            var user: UInt32 = 0
            for window in progress.plan.counts.indices {
                for _ in 0..<progress.plan.counts[window] {
                    let sendNs = progress.plan.sendNs(
                        of: CapacityScenario.entity(index, user), in: window, random)
                    arrivals.append(
                        Arrival(
                            sendNs: sendNs, user: progress.userID(user), pool: UInt16(index)))
                    user += 1
                }
            }
        }
        arrivals.sort { ($0.sendNs, $0.pool, $0.user) < ($1.sendNs, $1.pool, $1.user) }
        self.arrivals = arrivals
    }
}

extension CapacityScenario {
    /// What random numbers know a user by.
    @inline(__always)
    static func entity(_ pool: Int, _ user: UInt32) -> UInt64 {
        (UInt64(truncatingIfNeeded: pool) << 32) | UInt64(user)
    }

    /// The same crowd, thinner: so many users in all, packets and money in proportion, rounded
    /// down, and at least one user and one packet in every pool.
    ///
    /// - Precondition: `wanted` is not more than there are.
    public func scaled(toUsers wanted: UInt64) -> CapacityScenario {
        let all = users
        precondition(wanted <= all)
        func part(_ whole: UInt64) -> UInt64 {
            max(1, all.dividingFullWidth(whole.multipliedFullWidth(by: wanted)).quotient)
        }
        var scaled = self
        for index in pools.indices {
            scaled.pools[index].users = part(pools[index].users)
            scaled.pools[index].packets = Int64(part(UInt64(pools[index].packets)))
            if !pools[index].isSale {
                scaled.pools[index].amountFen = Int64(part(UInt64(pools[index].amountFen)))
            }
            scaled.pools[index].slices = UInt32(
                min(Int64(pools[index].slices), scaled.pools[index].packets))
        }
        return scaled
    }
}
