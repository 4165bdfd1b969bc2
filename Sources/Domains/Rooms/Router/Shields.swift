import EdgeTypes
import RoomTypes

/// The senders of one directory who are muted or banned in a room that shields its viewers.
///
/// Rooms' homes repeat their lists, and an entry that is not repeated expires. An entry only says
/// which room to ask, so other users' direct messages cost nothing more.
struct BarredSenders {
    private var rooms: [RoomUser: [(room: RoomID, expiresMs: Int64)]] = [:]
    private var cleanedMs: Int64 = 0
    private(set) var count = 0

    func rooms(barring user: RoomUser) -> [RoomID] {
        count == 0 ? [] : rooms[user]?.map(\.room) ?? []
    }

    mutating func renew(_ users: [RoomUser], in room: RoomID, nowMs: Int64) {
        let expiresMs = nowMs + 3 * RoomTimes.shieldRenewMs
        for user in users {
            if let index = rooms[user]?.firstIndex(where: { $0.room == room }) {
                rooms[user]?[index].expiresMs = expiresMs
            } else if count < RoomLimits.barredSendersPerCore {
                rooms[user, default: []].append((room, expiresMs))
                count += 1
            }
        }
    }

    /// O(count), once in `RoomTimes.shieldRenewMs`.
    mutating func housekeep(nowMs: Int64) {
        guard count > 0, nowMs - cleanedMs >= RoomTimes.shieldRenewMs else { return }
        cleanedMs = nowMs
        rooms = rooms.compactMapValues { entries in
            let kept = entries.filter { $0.expiresMs > nowMs }
            return kept.isEmpty ? nil : kept
        }
        count = rooms.values.reduce(0) { $0 + $1.count }
    }
}

/// A barred sender's direct message, while a room looks for its recipient among the viewers.
struct ShieldCheck {
    private var message: DirectMessage
    private let caller: Caller
    /// The sender's own call has timed out by then.
    let expiresMs: Int64

    /// Asks the last of the message's `shieldedRooms`.
    static func begin(_ message: DirectMessage, _ caller: Caller, _ context: inout RoomContext) {
        guard context.shieldChecks.count < RoomLimits.shieldChecksPerCore else {
            return context.reply(.busy, to: caller)
        }
        var check = Self(
            message: message, caller: caller, expiresMs: context.nowMs + RoomTimes.callMs)
        let (room, id) = (check.message.shieldedRooms.removeLast(), context.random())
        context.shieldChecks[id] = check
        let asker = Caller(node: context.place.node, core: context.place.core, id: id)
        let query = RoomQuery.shield(sender: message.sender, recipient: message.recipient)
        context.send(.call(asker, .query(room, query)), to: context.home(of: room))
    }

    func finish(_ result: RoomResult, _ context: inout RoomContext) {
        switch result {
        case .connections(0): message.deliver(caller, &context)
        case .connections:
            let text = "the recipient is watching a room in which you are muted or banned"
            context.reply(.failure(.noPermission, text), to: caller)
        default: context.reply(.noLeader, to: caller)
        }
    }
}
