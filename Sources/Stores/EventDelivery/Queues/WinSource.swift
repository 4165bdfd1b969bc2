import EdgeTypes

/// How a group or sink gets `rain.claimed`. The numbers are stored, and nodes send them to each other.
///
/// Releases up to 0.8.0 stored only the first two. The first node that reads the list of queues
/// *settles* each source: it gives it `ownQueue` or `nowhere`.
package enum WinSource: UInt8, Sendable {
    /// Among its other events, if the nodes write wins to the outbox.
    case outbox
    /// Among its other events, from `claims`.
    case sameQueue
    /// In a second queue, from `claims`.
    case ownQueue
    /// Its types do not match wins, or they are unchanged since an earlier release gave it none.
    case nowhere
    /// As `outbox` until it is settled. It then gets the wins since its types were set.
    case awaited

    package var isSettled: Bool { self == .ownQueue || self == .nowhere }
    /// True if the store must say from where on the queue gets wins.
    package var hasStart: Bool { self != .outbox && self != .nowhere }

    /// The source of a queue that gets these options.
    ///
    /// - Parameter before: nil for a new queue.
    package init(_ filter: EventFilter, isEarly: Bool, after before: (Self, EventFilter)?) {
        let matches = filter.types.contains(.wins)
        switch before {
        case (.ownQueue, _)?: self = matches ? .ownQueue : .nowhere
        case (.nowhere, let old)?: self = matches && old.text != filter.text ? .ownQueue : .nowhere
        case _ where isEarly && filter.namesWins: self = .sameQueue
        case (.outbox, let old)?
        where old.types.contains(.wins) && (old.namesWins || !filter.namesWins): self = .outbox
        default: self = matches ? .awaited : .outbox
        }
    }

    /// - Parameter isWritten: true if the nodes write wins to the outbox.
    package func settled(_ filter: EventFilter, isWritten: Bool) -> Self {
        guard self == .outbox else { return isSettled ? self : .ownQueue }
        return filter.namesWins || (isWritten && filter.types.contains(.wins))
            ? .ownQueue : .nowhere
    }
}

/// The events of one shard that a group or sink gets in order: its wins, or all others.
package struct Track: Hashable, Comparable, Sendable {
    package var shard: ShardID
    package var isOfWins: Bool

    package init(_ shard: ShardID, isOfWins: Bool = false) {
        self.shard = shard
        self.isOfWins = isOfWins
    }

    /// The form on the bus, which is the shard's number unless the track has wins.
    var number: Int { Int(shard) + (isOfWins ? Limits.shards : 0) }

    package static func < (one: Self, other: Self) -> Bool { one.number < other.number }
}
