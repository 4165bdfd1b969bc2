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
        /// The pool has rejected that, because it has closed or another show keeps it paused.
        case rejected
    }

    let room: RoomID
    let caller: Caller
    let told: PoolAnnouncement
    var stage = Stage.new
    /// Who has paused the show.
    var actor = Text64()

    /// What the pool is asked to do.
    public struct Command: Sendable {
        public let family: PoolFamily
        public let pool: Text64
        /// The room whose show pauses the pool; nil if the pool is to resume.
        public let show: Text64?
        public let actor: Text64
    }

    public var command: Command {
        precondition(stage == .pausing || stage == .resuming)
        return Command(
            family: told.pool.family, pool: Text64(told.pool.id),
            show: stage == .pausing ? Text64(room.name) : nil, actor: actor)
    }

    /// True if a pause of the show must hold the pool.
    var followsPause: Bool { stage != .rejected && told.state != .closed && !told.isViewers }
}
