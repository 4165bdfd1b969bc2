import EventDelivery
import EventQueues

/// What a node has seen of a sink's seats, and which one it should take.
struct SinkSeats {
    typealias Instant = ContinuousClock.Instant

    static let renewalTime = Duration.seconds(2)
    /// A sender starts nothing this long after its last renewal.
    static let sendingTime = Duration.seconds(5)
    /// A seat is abandoned once a node has seen it unchanged for this long on its own clock.
    static let leaseTime = Duration.seconds(8)

    private let node: String
    private(set) var rows: [SinkRow] = []
    private(set) var abandoned: [SinkRow] = []
    private var seen: [Int: (beat: Int64, since: Instant)] = [:]
    private var lastLook: Instant?

    init(node: String) { self.node = node }

    /// The seats of the other senders.
    var others: [SinkRow] {
        rows.filter { row in
            row.sender != nil && row.sender != node && !abandoned.contains { $0.seat == row.seat }
        }
    }

    mutating func observe(_ rows: [SinkRow], at now: Instant) {
        // No node could renew its seat while the store was unreachable.
        if let lastLook, now - lastLook >= Self.sendingTime { seen = [:] }
        (self.rows, lastLook) = (rows, now)
        for row in rows where seen[row.seat]?.beat != row.beat { seen[row.seat] = (row.beat, now) }
        abandoned = rows.filter {
            $0.sender != nil && now - (seen[$0.seat]?.since ?? now) >= Self.leaseTime
        }
    }

    /// A sender moves only to seat 0, whose holder measures the sink for all.
    ///
    /// - Parameter limit: the most senders.
    func vacancy(holding seat: Int?, limit: Int) -> SinkRow? {
        let taken = others.map(\.seat)
        let free = rows.prefix(seat == nil ? limit : 1).filter {
            $0.seat != seat && !taken.contains($0.seat)
        }
        return free.first { $0.sender == node } ?? free.first
    }
}
