/// The waits that nodes have asked of one phone, as in downpour-retries.js.
struct CallHolds {
    private enum Scope: Hashable {
        case upTo(CallRank)
        case only(String)

        func covers(_ name: String) -> Bool {
            switch self {
            case .upTo(let rank): CallRank(name) <= rank
            case .only(let held): held == name
            }
        }
    }

    private var holds: [Scope: (untilNs: UInt64, failure: ShowFailure)] = [:]

    mutating func note(_ failure: ShowFailure, of name: String, nowNs: UInt64) {
        guard failure.waitMs > 0, failure.isOverload || CallRank(name) != .chat else { return }
        let scope: Scope = failure.isOverload ? .upTo(CallRank(name)) : .only(name)
        let untilNs = nowNs + UInt64(failure.waitMs) * 1_000_000
        if untilNs > holds[scope]?.untilNs ?? 0 { holds[scope] = (untilNs, failure) }
    }

    /// The error of a request that must not be sent yet, with the rest of its wait.
    func failure(of name: String, nowNs: UInt64) -> ShowFailure? {
        var (lastNs, failure) = (nowNs, ShowFailure?.none)
        for (scope, hold) in holds where hold.untilNs > lastNs && scope.covers(name) {
            (lastNs, failure) = (hold.untilNs, hold.failure)
        }
        failure?.waitMs = Int((lastNs - nowNs) / 1_000_000) + 1
        return failure
    }
}
