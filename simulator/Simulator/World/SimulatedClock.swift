import EdgeTypes

/// The two clocks of a machine, as functions of virtual time: they drift together, and the wall
/// clock may be set or slewed. What they showed at any time before can be asked for.
struct SimulatedClock {
    /// From one change of rate or setting to the next.
    private struct Span {
        var sinceNs: UInt64
        /// The monotonic clock at its begin.
        var localNs: UInt64
        /// Parts per million that it runs fast.
        var driftPpm: Double = 0
        var offsetMs: Int64 = 0
        /// Parts per million that the wall clock gains on the monotonic one.
        var slewPpm: Double = 0
        /// The monotonic clock stands still, and the wall clock goes on.
        var isSuspended = false
        var isFrozen = false
        /// The part of `offsetMs` that earlier suspensions have added.
        var suspendedMs: Int64 = 0

        func offsetMs(at nowNs: UInt64) -> Int64 {
            offsetMs + Int64(Double(nowNs - sinceNs) * (isSuspended ? 1e6 : slewPpm) / 1e12)
        }

        func monotonicNs(_ nowNs: UInt64) -> UInt64 {
            if isSuspended || isFrozen { return localNs }
            let passed = nowNs - sinceNs
            let drift = Int64(Double(passed) * driftPpm / 1_000_000)
            return localNs &+ UInt64(Int64(passed) + drift)
        }
    }

    /// At least one; the last goes on.
    private var spans: [Span]
    private let baseMs: UnixMs
    private let startsNs: UInt64

    init(baseMs: UnixMs, startsNs: UInt64) {
        self.baseMs = baseMs
        self.startsNs = startsNs
        spans = [Span(sinceNs: 0, localNs: startsNs)]
    }

    private var current: Span { spans[spans.count - 1] }

    var isSuspended: Bool { current.isSuspended }
    /// True if the monotonic clock stands still, or has ever done so.
    var wasSuspended: Bool { current.isSuspended || current.suspendedMs > 0 }

    /// What all steps and slews add up to.
    func errorMs(at nowNs: UInt64) -> Int64 { current.offsetMs(at: nowNs) - suspendedMs(nowNs) }

    private func suspendedMs(_ nowNs: UInt64) -> Int64 {
        current.suspendedMs
            + (current.isSuspended ? current.offsetMs(at: nowNs) - current.offsetMs : 0)
    }

    /// What the clocks show now.
    ///
    /// - Precondition: nothing was set after `nowNs`.
    func read(_ nowNs: UInt64) -> Instant {
        let local = current.monotonicNs(nowNs)
        return Instant(wallMs: wallMs(current, nowNs), monotonicNs: local)
    }

    private func wallMs(_ span: Span, _ ns: UInt64) -> UnixMs {
        baseMs + Int64((span.monotonicNs(ns) - startsNs) / 1_000_000) + span.offsetMs(at: ns)
    }

    mutating func drift(_ ppm: Double, at nowNs: UInt64) { change(at: nowNs) { $0.driftPpm = ppm } }

    mutating func step(_ ms: Int64, at nowNs: UInt64) { change(at: nowNs) { $0.offsetMs += ms } }

    mutating func slew(_ ppm: Double, at nowNs: UInt64) { change(at: nowNs) { $0.slewPpm = ppm } }

    mutating func setSuspended(_ isSuspended: Bool, at nowNs: UInt64) {
        change(at: nowNs) { $0.isSuspended = isSuspended }
    }

    /// Stops both clocks, or starts them again.
    mutating func setFrozen(_ isFrozen: Bool, at nowNs: UInt64) {
        change(at: nowNs) { $0.isFrozen = isFrozen }
    }

    private mutating func change(at nowNs: UInt64, _ edit: (inout Span) -> Void) {
        var next = current
        next.sinceNs = nowNs
        next.localNs = current.monotonicNs(nowNs)
        next.offsetMs = current.offsetMs(at: nowNs)
        next.suspendedMs = suspendedMs(nowNs)
        edit(&next)
        spans.append(next)
    }

    // MARK: Looking back

    /// The least and the most that the wall clock showed from one time to another.
    func wallMs(from firstNs: UInt64, to lastNs: UInt64) -> ClosedRange<UnixMs> {
        var lowest = UnixMs.max
        var highest = UnixMs.min
        for (index, span) in spans.enumerated() {
            let endNs = index + 1 < spans.count ? spans[index + 1].sinceNs : UInt64.max
            guard span.sinceNs <= lastNs, endNs >= firstNs else { continue }
            lowest = min(lowest, wallMs(span, max(span.sinceNs, firstNs)))
            highest = max(highest, wallMs(span, min(endNs, lastNs)))
        }
        precondition(lowest <= highest)
        return lowest...highest
    }

    /// Since when the wall clock has shown `ms` or more without a break; nil: it shows less now.
    func hasShown(_ ms: UnixMs, until nowNs: UInt64) -> UInt64? {
        var since: UInt64?
        var endNs = nowNs
        for span in spans.reversed() {
            guard wallMs(span, endNs) >= ms else { return since }
            guard wallMs(span, span.sinceNs) < ms else {
                since = span.sinceNs
                endNs = span.sinceNs
                continue
            }
            // Within a span the clock only goes forward.
            var low = span.sinceNs
            var high = endNs
            while low < high {
                let middle = low + (high - low) / 2
                if wallMs(span, middle) >= ms { high = middle } else { low = middle + 1 }
            }
            return low
        }
        return since
    }

    /// By how much the wall clock was set forward since `ns`, all together.
    func forwardMs(since ns: UInt64) -> Int64 {
        zip(spans, spans.dropFirst()).reduce(0) { sum, pair in
            pair.1.sinceNs < ns ? sum : sum + max(0, pair.1.offsetMs - pair.0.offsetMs)
        }
    }
}
