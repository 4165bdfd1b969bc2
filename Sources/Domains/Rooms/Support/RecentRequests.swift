/// The results of the most recent requests that had an id, so that a retry is recognised.
struct RecentRequests {
    enum Lookup {
        case new
        case repeated(result: UInt64)
        /// The id was used before with another payload.
        case mismatch
    }

    private var results: [UInt64: (payloadHash: UInt64, result: UInt64)] = [:]
    /// The keys of `results` as a ring; `oldest` is the next to be replaced.
    private var order: [UInt64] = []
    private var oldest = 0

    func find(_ key: UInt64, payloadHash: UInt64) -> Lookup {
        guard let known = results[key] else { return .new }
        return known.payloadHash == payloadHash ? .repeated(result: known.result) : .mismatch
    }

    /// - Precondition: `find` returned `.new` for the key.
    mutating func remember(_ key: UInt64, payloadHash: UInt64, result: UInt64) {
        if order.count < RoomLimits.requestIDs {
            order.append(key)
        } else {
            results[order[oldest]] = nil
            order[oldest] = key
            oldest = (oldest + 1) % order.count
        }
        results[key] = (payloadHash, result)
    }
}
