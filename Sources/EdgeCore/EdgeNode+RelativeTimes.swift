import EdgeCluster
import EdgeMemory
import EdgeTypes
import EdgeWire

extension ProtocolVersion {
    /// A creation or alteration may carry a `RelativeTime` to the pool's home.
    static let relativeTimes: UInt16 = 13
}

extension EdgeNode {
    /// Rejects a command with a time such as `+5m` while some node could not read it.
    ///
    /// - Returns: true if the command was rejected.
    func rejectsRelativeTime(
        _ request: Request, _ payload: Payload?, into effects: inout EffectBuffer
    ) -> Bool {
        guard spoken < ProtocolVersion.relativeTimes else { return false }
        var terms = PoolTerms()
        if case .definition(let definition, _) = payload { terms = definition.initial }
        if case .alteration(let opensMs, let closesMs, _, _) = payload {
            terms = PoolTerms(opensMs: opensMs ?? 0, closesMs: closesMs ?? 0)
        }
        guard terms.hasRelativeTime else { return false }
        effects.fail(
            request.ticket, .tryAgain,
            "a time such as +5m needs protocol \(ProtocolVersion.relativeTimes) on every node; "
                + "finish the upgrade, or give a date and time")
        return true
    }

    /// The time that the shard's next journal entry gets, which never goes back.
    func nextEntryTimeMs(_ shard: ShardID, now: Instant) -> UnixMs {
        max(now.wallMs, shards[placement.localIndex(of: shard)].timeMs)
    }
}
