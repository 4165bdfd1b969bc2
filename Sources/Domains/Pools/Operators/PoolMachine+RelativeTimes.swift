import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

extension PoolMachine {
    /// Rejects a command with a time such as `+5m` while some node could not read it.
    ///
    /// - Returns: true if the command was rejected.
    func rejectsRelativeTime(
        _ request: Request, _ payload: Payload?, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        guard log.spoken < ProtocolVersion.relativeTimes else { return false }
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

    /// The time that the shard's next journal entry gets.
    func nextEntryTimeMs(_ shard: ShardID, _ log: borrowing ShardLog) -> UnixMs {
        max(log.now.wallMs, log.shards[placement.localIndex(of: shard)].timeMs)
    }
}
