import EdgeMachine
import ViewerProtocol

extension ClientCommand.Kind {
    /// Nil for `rpc`, whose methods declare their own.
    var cost: CrowdCost? {
        switch self {
        case .none, .ping, .send, .refresh: .local
        case .connect: .usersShard
        case .subscribe, .unsubscribe, .presence, .presenceStats, .history: .shared
        case .publish: .limited(perSecond: 5_000)
        case .rpc: nil
        }
    }
}
