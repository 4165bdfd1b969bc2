import EdgeMachine
import EdgeTypes
import RoomTypes

/// The body of a `LocalCall` to the `RoomMachine` of a shard.
enum RoomRequest: Sendable {
    enum Action: Sendable {
        /// Asks for `RoomSignal.loaded`.
        case load(token: UInt64)
        case publish(Caller, request: UInt64, data: [UInt8])
        case attach(PoolAttachment)
        /// An attached pool has another state.
        case announce(PoolAnnouncement)
        /// An attached pool leaves for its successor.
        case replace(PoolName, by: PoolAnnouncement)
        case edit(Caller, RoomEdit, by: Participant?)
        /// Ends the show of a host who has been banned from the cluster.
        case dismiss(host: RoomUser)
    }

    struct Batch: Sendable {
        var chat: [ChatRecord] = []
        /// The senders that wait until `chat` is committed.
        var receipts: [ChatReceipt] = []
        var givers: [Profile] = []
    }

    /// A room that the log does not have yet is created with `epoch`.
    case room(RoomID, epoch: UInt64, Action)
    /// The room's home still uses it.
    case touch(RoomID)
    case batch(Batch)
    /// The room's next `gifts` event must come this long after its last one.
    case pauseGifts(RoomID, ms: Int64)
    case top(Caller, RoomID, count: Int)
    /// For the shard of the live list. The reply repeats `countsVersion`, which `knownVersion` includes.
    case list(Caller, cursor: UInt64, count: Int, knownVersion: UInt64, countsVersion: UInt64)

    var caller: Caller? {
        switch self {
        case .room(_, _, .attach(let attachment)): attachment.caller
        case .room(_, _, .publish(let caller, _, _)),
            .room(_, _, .edit(let caller, _, _)), .list(let caller, _, _, _, _),
            .top(let caller, _, _):
            caller
        case .room, .touch, .batch, .pauseGifts: nil
        }
    }
}

/// The body of a `Signal` from a `RoomMachine`.
enum RoomSignal: Sendable {
    case loaded(RoomState, token: UInt64, TimeSetBack?)
    /// The homes of the shard's rooms need it for the ids of chat messages.
    case timeWasSetBack(TimeSetBack?)
    /// The record follows the room's version `after`.
    case changed(RoomRecord, after: Int64, timeMs: UnixMs, sequence: Int64)
    /// All rooms of the shard have new epochs.
    case renewed
    /// An idle room is kept for a pool that has not ended.
    case awaitsPools(RoomID)
    case erased(Pseudonyms)
    case result(Caller, RoomResult)
    /// The pool must be paused or resumed before it is attached.
    case attaching(PoolAttachment)
    /// A room has closed, and its host's shard knows.
    case closed(Caller, host: RoomUser)
    case list(Caller, LivePage, countsVersion: UInt64)
    case chatWritten([ChatReceipt])
    /// These messages were shown, but will never reach the store. Their senders get the result.
    case chatUnstored([ChatReceipt], RoomResult)
}

/// The reply that the sender of a delivered chat message waits for.
struct ChatReceipt: Sendable {
    let caller: Caller
    /// The message's name in `ChatKeys`; nil if it has no key.
    let key: UInt64?
}
