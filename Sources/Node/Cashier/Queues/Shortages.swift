import EdgeTypes
import Wallets

/// The names of an account whose payouts wait for money or quota. A quota belongs to one name's
/// transfer scene, so each name has to run short by itself.
///
/// Such a name sends one payout at a time: its oldest every 5 s, and smaller ones in between. These
/// may take the oldest's amount in all. The account held less, so anything beyond it is new money,
/// which the oldest gets first.
struct Shortages {
    struct Shortage {
        var oldestFen: Fen
        /// The last amount that was too much.
        var tooMuchFen: Fen
        var passedFen: Fen = 0
        var sinceMs: Int64
        /// From this time on, the oldest payout is tried again.
        var probeMs: Int64
        /// The payout that is being checked.
        var tried: (id: String, overtakes: Bool)?

        /// The largest payout that may pass between two probes.
        var passingFen: Fen { min(tooMuchFen - 1, oldestFen - passedFen) }
    }

    /// Quotas are daily, so a payout above its quota does not stop the smaller ones for good.
    private static let allowanceMs: Int64 = 86_400_000
    /// After a shortage, this many accepted payouts allow one more at a time. So money that covers
    /// only some goes to the oldest.
    private static let acceptedPerPlace = 4

    private(set) var byName: [String: Shortage] = [:]
    private var acceptedSinceLast: Int?

    /// The most calls under way.
    var places: Int { acceptedSinceLast.map { 1 + $0 / Self.acceptedPerPlace } ?? .max }

    mutating func begin(_ id: String, of name: String, overtakes: Bool) {
        byName[name]?.tried = (id, overtakes)
    }

    mutating func end(_ id: String) {
        for (name, shortage) in byName where shortage.tried?.id == id { byName[name]?.tried = nil }
    }

    mutating func removeAll() { byName = [:] }

    mutating func record(_ reply: LanePause.Reply, about payout: Trade, nowMs: Int64) {
        let (name, probeMs) = (payout.provider, nowMs + LanePause.probeIntervalMs)
        let known = byName[name]
        let hasOvertaken = known?.tried.map { $0.id == payout.id && $0.overtakes } ?? false
        switch reply {
        case .short where hasOvertaken: byName[name]?.tooMuchFen = payout.fen
        case .accepted where hasOvertaken, .silent where hasOvertaken,
            .unlisted where hasOvertaken:
            byName[name]?.passedFen += payout.fen
        case _ where hasOvertaken: break
        case .short:
            var next = Shortage(
                oldestFen: payout.fen, tooMuchFen: payout.fen, sinceMs: nowMs, probeMs: probeMs,
                tried: known?.tried)
            if let known, nowMs - known.sinceMs < Self.allowanceMs {
                (next.passedFen, next.sinceMs) = (known.passedFen, known.sinceMs)
            }
            byName[name] = next
        case .accepted:
            acceptedSinceLast = known == nil ? acceptedSinceLast.map { $0 + 1 } : 0
            byName[name] = nil
        case .rejected, .refused, .silent, .unlisted, .ambiguous, .throttled:
            byName[name]?.probeMs = probeMs
        }
    }
}
