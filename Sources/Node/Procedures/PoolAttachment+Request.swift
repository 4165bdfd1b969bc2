import EdgeMemory
import EdgeTypes
import Pools
import Rooms

extension PoolAttachment.Command {
    /// The request for the pool's home, in a cluster that speaks this protocol.
    public func request(spoken: UInt16) -> (request: Request, payload: Payload) {
        if let show {
            return ShowStop.request(family, pool, for: [show], actor: actor, spoken: spoken)
        }
        var resume = Request(
            ticket: .unassigned, operation: .poolResume, family: family, pool: .of(family, pool))
        resume.isForShow = true
        return (resume, .actor(actor))
    }
}
