import EdgeTypes

/// How long the money in one primary's outbox has waited for its acknowledgement.
///
/// It notes once a second how far the outbox reaches, so a transfer costs it nothing. The age is never
/// too high. It is too low by up to a second, and by more once stamps have been thinned out.
struct CreditAges {
    private static let intervalMs: Int64 = 1_000
    private static let limit = 128

    private var stamps: [(marks: [DomainRecord.Origin], monotonicMs: Int64)] = []
    private var nextMs = Int64.min

    /// O(1), and once a second O(the outbox).
    mutating func note(_ outbox: ShardOutbox, domain: DomainID, monotonicMs: Int64) {
        guard monotonicMs >= nextMs else { return }
        nextMs = monotonicMs + Self.intervalMs
        stamps.removeFirst(stamps.prefix { outbox.hasDelivered($0.marks) }.count)
        let marks = outbox.marks(of: domain)
        guard !marks.isEmpty, marks != stamps.last?.marks else { return }
        if stamps.count == Self.limit {
            stamps = stride(from: 0, to: Self.limit, by: 2).map { stamps[$0] }
        }
        stamps.append((marks, monotonicMs))
    }

    /// 0 if nothing waits.
    func oldestMs(in outbox: ShardOutbox, monotonicMs: Int64) -> Int64 {
        stamps.first { !outbox.hasDelivered($0.marks) }.map { monotonicMs - $0.monotonicMs } ?? 0
    }
}

extension DomainHost {
    /// The age of the oldest credit that a primary of this core has sent and that its receiver has
    /// not acknowledged; 0 if there is none. A new primary starts counting anew.
    public func oldestCreditMs(monotonicMs: Int64) -> Int64 {
        zip(creditAges, outboxes).map { $0.oldestMs(in: $1, monotonicMs: monotonicMs) }.max() ?? 0
    }
}
