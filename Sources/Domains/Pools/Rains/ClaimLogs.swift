import EdgeMemory
import EdgeTypes

/// The times at which claims were granted, with one mark for all claims of the same millisecond.
///
/// Complexity: append O(1); look-up O(log marks). Memory: 12 bytes a mark.
@usableFromInline
struct TimeMarks: ~Copyable {
    @usableFromInline var firstClaims = ChunkedLog<UInt32>()
    @usableFromInline var timesMs = ChunkedLog<Int64>()
    @usableFromInline var lastMs: UnixMs = .min

    @usableFromInline
    init() {}

    @inlinable @inline(__always)
    mutating func append(_ timeMs: UnixMs, at claim: Int) {
        if timeMs != lastMs { mark(timeMs, claim) }
    }

    @usableFromInline
    mutating func mark(_ timeMs: UnixMs, _ claim: Int) {
        lastMs = timeMs
        firstClaims.append(UInt32(claim))
        timesMs.append(timeMs)
    }

    @inlinable @inline(__always)
    func time(of claim: Int) -> UnixMs {
        guard let mark = firstClaims.lastIndex(where: { $0 <= UInt32(claim) }) else { return 0 }
        return timesMs[mark]
    }

    var heldBytes: Int { firstClaims.heldBytes + timesMs.heldBytes }
}

/// For each claim: the user's previous claim, the user's claim count, and the request id. The log
/// begins at the first claim that has a request id or was granted under a limit above 1.
///
/// Complexity: append O(1); look-up by request id O(claims of the user). Memory: 16 bytes a claim.
@usableFromInline
struct RepeatLog: ~Copyable {
    /// The position of the first claim in this log.
    @usableFromInline private(set) var base = Int.max
    /// The low half is the position of the user's previous claim plus 1, or 0 if there is none. The
    /// high half is the user's claim count so far.
    @usableFromInline var links = ChunkedLog<UInt64>()
    @usableFromInline var requests = ChunkedLog<UInt64>()

    @usableFromInline
    init() {}

    @usableFromInline var isActive: Bool { base != .max }

    @usableFromInline
    mutating func activate(at claim: Int) { base = claim }

    @usableFromInline
    mutating func append(previous: Int?, requestHash: UInt64) {
        let before = previous.map { UInt64(count(at: $0)) } ?? 0
        links.append(((before + 1) << 32) | UInt64((previous ?? -1) + 1))
        requests.append(requestHash)
    }

    /// How many claims the user has at this claim, itself included.
    @usableFromInline
    func count(at claim: Int) -> UInt32 {
        claim < base ? 1 : UInt32(truncatingIfNeeded: links[claim - base] >> 32)
    }

    @usableFromInline
    func previous(of claim: Int) -> Int? {
        guard claim >= base else { return nil }
        let position = Int(links[claim - base] & 0xffff_ffff)
        return position == 0 ? nil : position - 1
    }

    @usableFromInline
    func requestHash(of claim: Int) -> UInt64 { claim < base ? 0 : requests[claim - base] }

    @usableFromInline
    func find(_ requestHash: UInt64, from latest: Int) -> Int? {
        var position: Int? = latest
        while let claim = position {
            if self.requestHash(of: claim) == requestHash { return claim }
            position = previous(of: claim)
        }
        return nil
    }

    var heldBytes: Int { links.heldBytes + requests.heldBytes }
}
