import EdgeTypes

/// A bug around every node's `NodeClock`, which the oracles of wrong clocks must find.
public enum ClockDefect: CaseIterable, Sendable {
    /// The node serves by its machine's wall clock, whatever its witnesses say.
    case followsWallClock
    /// The node leads its shards before it has asked its witnesses.
    case leadsAtOnce
    /// No shard's time is ever set back.
    case floorNeverDrops
    /// The node deletes old data by a time that no witness has confirmed.
    case forgetsAtOnce

    func distort(_ verdict: TimeVerdict) -> TimeVerdict {
        var verdict = verdict
        if self == .floorNeverDrops { verdict.floorMs = .max }
        if self == .forgetsAtOnce { verdict.unconfirmedSinceNs = nil }
        return verdict
    }
}
