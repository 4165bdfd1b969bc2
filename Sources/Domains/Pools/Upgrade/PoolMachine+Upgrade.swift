import EdgeMachine
import EdgeMemory
import EdgeTypes

extension PoolMachine {
    static let upgradingText = "the nodes are completing an upgrade; retry the same"

    /// Rejects a request that a node of 0.9.0 could not serve, while the cluster may have one.
    @inline(__always)
    func awaitsUpgrade(
        _ request: Request, _ payload: Payload?, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        guard log.spoken < ProtocolVersion.tagsAndCartTerms, payload?.needsCartTerms == true else {
            return false
        }
        effects.fail(
            request.ticket, .tryAgain,
            "DUE, REPLACES, PRODUCT and UNITS 0 need every node to be upgraded; retry after that",
            waits: false)
        return true
    }
}
