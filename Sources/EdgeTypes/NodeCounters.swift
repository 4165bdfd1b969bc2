/// What a core counted since it was made.
public struct NodeCounters: Sendable {
    public var steps: UInt64 = 0
    public var requests: UInt64 = 0
    public var entries: UInt64 = 0
    public var forwards: UInt64 = 0
    /// Of those that would have been passed on: told at once that nothing is left.
    public var doorRefusals: UInt64 = 0
    /// Filters of winners that were asked for, and that were told.
    public var winnersAsked: UInt64 = 0
    public var winnersTold: UInt64 = 0
    public var errors: UInt64 = 0
    public var expiredOrders: UInt64 = 0
    /// Between slices and treasuries: questions, leases made, rounds begun, answers to rounds,
    /// and what slices gave back for them.
    public var asks: UInt64 = 0
    public var leases: UInt64 = 0
    public var rounds: UInt64 = 0
    public var sweeps: UInt64 = 0
    public var returns: UInt64 = 0
    /// By the outcome's raw value: grabs, and reservations and payments.
    public var grabs = InlineArray<16, UInt64>(repeating: 0)
    public var orders = InlineArray<16, UInt64>(repeating: 0)
    /// Slices whose claims or orders have left memory here, those claims and orders, how often a
    /// stock book was compacted, and questions that only the store could answer.
    public var archivedSlices: UInt64 = 0
    public var archivedClaims: UInt64 = 0
    public var archivedOrders: UInt64 = 0
    public var compactions: UInt64 = 0
    public var archivedQuestions: UInt64 = 0
    /// Rains that have left this core's memory altogether.
    public var retiredRains: UInt64 = 0
    /// Payments and refunds of archived orders that were decided, and that were asked anew since the
    /// order had changed.
    public var recalledOrders: UInt64 = 0
    public var recalledStale: UInt64 = 0

    public init() {}
}
