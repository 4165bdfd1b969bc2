import Glibc

/// When each user comes: notified at some moment, then a human reaction (log-normal, median
/// 350 ms). Draws are a hash of (seed, user, use): no state, the same every time.
package struct Crowd {
    package let users: Int
    let seed: UInt64
    /// Users in order of arrival, and when, in milliseconds.
    package let order: [UInt32]
    package let arrivalMs: [UInt32]

    /// Users are notified evenly over this part of the spread.
    package static let notifiedShare = 0.6
    /// A `soldout` reply writes nothing, so it costs a small part of a grant. Without this, a slow
    /// machine would spend half of the demo nearly idle.
    package static let lateFactor = 4.0

    /// - Parameter earlyShare: the part of the users who are notified at the spread's pace. The others
    ///   follow `lateFactor` times as fast.
    package init(users: Int, spreadMs: Double, earlyShare: Double, seed: UInt64) {
        self.users = users
        self.seed = seed
        var times = [UInt32](repeating: 0, count: users)
        for user in 0..<users {
            let place = Self.draw(seed, UInt64(user), 1)
            let part = min(place, earlyShare) + max(0, place - earlyShare) / Self.lateFactor
            let notified = part * spreadMs * Self.notifiedShare
            let u = max(Self.draw(seed, UInt64(user), 2), 1e-12)
            let normal = sqrt(-2 * log(u)) * cos(2 * .pi * Self.draw(seed, UInt64(user), 3))
            times[user] = UInt32(min(notified + 350 * exp(0.5 * normal), spreadMs * 4))
        }
        var starts = [Int](repeating: 0, count: Int(times.max() ?? 0) + 2)
        for time in times { starts[Int(time) + 1] += 1 }
        for index in 1..<starts.count { starts[index] += starts[index - 1] }
        var order = [UInt32](repeating: 0, count: users)
        for user in 0..<users {
            order[starts[Int(times[user])]] = UInt32(user)
            starts[Int(times[user])] += 1
        }
        self.order = order
        arrivalMs = times
    }

    package static func draw(_ seed: UInt64, _ user: UInt64, _ use: UInt64) -> Double {
        var z = seed &+ (user &* 0x9e37_79b9_7f4a_7c15) &+ (use &* 0xd1b5_4a32_d192_ed03)
        z = (z ^ (z >> 30)) &* 0xbf58_476d_1ce4_e5b9
        z = (z ^ (z >> 27)) &* 0x94d0_49bb_1331_11eb
        return Double((z ^ (z >> 31)) >> 11) / Double(1 << 53)
    }
}
