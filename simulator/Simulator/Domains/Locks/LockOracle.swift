/// A lock has one owner at a time, and its tokens only grow.
///
/// It knows only what clients know. An owner relies on its lock from the reply until a ttl after it
/// sent the request, or until it sends the release. Each method returns what does not hold, or nil.
struct LockOracle {
    struct Hold {
        var lock: String
        var owner: String
        var askedNs: UInt64
        /// The greatest token of the lock that any client had seen when this one asked.
        var earlierToken: Int64
        var token: Int64 = 0
        var untilNs: UInt64 = 0

        /// One percent is left for the drift of the nodes' clocks.
        mutating func extend(fromNs: UInt64, ttlMs: UInt64) { untilNs = fromNs + ttlMs * 990_000 }
    }

    private(set) var grants = 0
    // By lock. None of them is iterated.
    private var holders: [String: Hold] = [:]
    private var greatestTokens: [String: Int64] = [:]
    private var tokenOwners: [String: [Int64: String]] = [:]
    /// When a record of the lock was last lost with a disk; nil if none was. An owner who asked
    /// before that may have lost the lock. Tokens grow all the same.
    var lostNs: (_ lock: String) -> UInt64? = { _ in nil }

    private func stands(_ hold: Hold, nowNs: UInt64) -> Bool {
        nowNs < hold.untilNs && lostNs(hold.lock).map { $0 < hold.askedNs } ?? true
    }

    func request(_ lock: String, owner: String, nowNs: UInt64) -> Hold {
        Hold(lock: lock, owner: owner, askedNs: nowNs, earlierToken: greatestTokens[lock] ?? 0)
    }

    mutating func acquired(_ hold: Hold, nowNs: UInt64) -> String? {
        grants += 1
        if hold.token <= hold.earlierToken {
            return
                "\(hold.owner) got token \(hold.token) of \(hold.lock) after \(hold.earlierToken)"
        }
        if let other = tokenOwners[hold.lock, default: [:]].updateValue(
            hold.owner, forKey: hold.token)
        {
            return "\(hold.owner) and \(other) both got token \(hold.token) of \(hold.lock)"
        }
        greatestTokens[hold.lock] = max(hold.token, greatestTokens[hold.lock] ?? 0)
        if let other = holders[hold.lock], other.token < hold.token, stands(other, nowNs: nowNs) {
            return "\(hold.owner) got \(hold.lock) while \(other.owner) held it"
        }
        return renewed(hold, nowNs: nowNs)
    }

    mutating func renewed(_ hold: Hold, nowNs: UInt64) -> String? {
        // A reply that comes after its ttl promises nothing.
        guard stands(hold, nowNs: nowNs) else { return nil }
        if let greatest = greatestTokens[hold.lock], greatest > hold.token {
            return "\(hold.owner) holds \(hold.lock) with token \(hold.token), after \(greatest)"
        }
        holders[hold.lock] = hold
        return nil
    }

    mutating func releases(_ hold: Hold) {
        if holders[hold.lock]?.token == hold.token { holders[hold.lock] = nil }
    }

    func lost(_ hold: Hold, nowNs: UInt64) -> String? {
        stands(hold, nowNs: nowNs) ? "\(hold.owner) lost \(hold.lock) before its ttl was over" : nil
    }
}
