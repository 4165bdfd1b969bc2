import EdgeMemory
public import EdgeTypes
import RoomTypes

/// A `ROOM.ATTACH` on its way between the room's log and the pool's home.
///
/// In a paused show, the room records the stop, the pool is paused, and the room looks at its pause
/// again. If that has ended meanwhile, the pool is resumed. Only then is the pool announced.
public struct PoolAttachment: Sendable {
    enum Stage: Sendable {
        case new
        /// The room has asked for this. When the attachment comes back, the pool has done it.
        case pausing, resuming
        /// The pool has closed, so there is nothing to stop.
        case closed
    }

    let room: RoomID
    let caller: Caller
    let told: PoolAnnouncement
    var stage = Stage.new
    /// Who has paused the show.
    var actor = Text64()

    /// The command for the pool, still without its ticket.
    public var command: (request: Request, payload: Payload) {
        precondition(stage == .pausing || stage == .resuming)
        let request = Request(
            ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0),
            operation: stage == .pausing ? .poolPause : .poolResume, family: told.pool.family,
            pool: .of(told.pool.family, Text64(told.pool.id)))
        return (request, .actor(actor))
    }

    /// True if a pause of the show must stop the pool.
    var needsStop: Bool {
        stage != .closed && told.state != .closed && !told.run.isPaused && !told.isViewers
    }
}
