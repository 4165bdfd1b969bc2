/// The arbiter's health, as judged from this node's own calls.
///
/// A proposal can stop its shard until the arbiter decides it. So a node proposes nothing while it
/// knows that the arbiter cannot decide, and nothing optional without a recent successful write.
public enum ArbiterHealth: Hashable, Sendable {
    /// A write by this node succeeded a moment ago, and no call has failed since.
    case proved
    /// The last write is old, or a call is slow. Leadership transfers and drops of
    /// running backups wait for a successful write.
    case unproved
    /// A call may be hanging, so the leadership transfers queued behind it are cancelled. Failovers
    /// go ahead, because the arbiter may only be slow.
    case overdue
    /// The arbiter is known to be unable to decide. Failovers wait too, because a silent peer may
    /// be back before the arbiter is.
    case away
    /// A change has failed, and nothing is proposed until a probe has found out whether that lasts.
    case doubted

    var mayDecide: Bool { self != .away && self != .doubted }
}
