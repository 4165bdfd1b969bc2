import EdgeTypes

/// The shards that this event loop has only just begun to lead, and the calls that wait for them.
///
/// A new leader learns of rosters and users with the nodes' next renewal. Until then it would say
/// that a room is empty or a user is offline, so calls that depend on those tables wait.
struct Takeovers {
    /// One renewal, a resend of users, and time for the other nodes to learn who leads.
    private static let waitMs = 2 * RoomTimes.renewMs

    private var shards = SlotMap<ShardID, (untilMs: Int64, calls: [RoomMessage])>()
    private var due = DueQueue<ShardID>()
    private var heldCount = 0

    var nextDueMs: Int64 { due.nextDueMs }
    var isFull: Bool { heldCount >= RoomLimits.callsPerCore }

    mutating func begin(_ shard: ShardID, nowMs: Int64) {
        let slot = shards.slot(of: shard) { (0, []) }
        shards[slot].untilMs = nowMs + Self.waitMs
        due.push(shard, dueMs: nowMs + Self.waitMs)
    }

    func mustWait(_ call: RoomCall, on shard: ShardID) -> Bool {
        switch call {
        case .info, .visit, .userInfo, .disconnect, .query(_, .roster), .query(_, .shield):
            shards.slot(of: shard) != nil
        case .asViewer(_, let call): mustWait(call, on: shard)
        case .query(let room, .shared(let read, _)): mustWait(read.call(in: room), on: shard)
        case .publish, .attach, .chat, .history, .direct, .deliver, .edit, .messages, .list, .inbox,
            .query:
            false
        }
    }

    mutating func hold(_ message: RoomMessage, on shard: ShardID) {
        guard let slot = shards.slot(of: shard) else { return }
        shards[slot].calls.append(message)
        heldCount += 1
    }

    /// The calls whose wait is over, in the order of their arrival at each shard.
    mutating func release(nowMs: Int64) -> [RoomMessage] {
        var released: [RoomMessage] = []
        while let shard = due.pop(nowMs: nowMs) {
            guard let slot = shards.slot(of: shard), shards[slot].untilMs <= nowMs else { continue }
            released += shards[slot].calls
            shards.remove(at: slot)
        }
        heldCount -= released.count
        return released
    }
}
