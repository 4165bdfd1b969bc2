import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON
import RoomTypes

/// The names of givers.
///
/// A hub sends the giver's profile to the room's shard while the gift is being paid, so names stay
/// out of the books. Only those of the leaderboard's top become records.
extension RoomMachine {
    mutating func nameTopGivers(of room: RoomID, _ step: inout ShardStep) {
        guard !step.isDiskFull, let slot = rooms.find(room), let board = gifts.rooms.find(room)
        else { return }
        let top = gifts.rooms[board].board.top.map(\.name)
        let (position, ranked) = (rooms[slot].position, Set(top))
        for user in top {
            guard let info = profiles[user], info != rooms[slot].display.info(of: user) else {
                continue
            }
            let outranked = rooms[slot].display.givers.first { !ranked.contains($0.user) }
            let change = RoomRecord.Change.named(
                Profile(user: user, info: info), replacing: outranked?.user)
            commit([(change, [])], to: room, after: position, &step)
        }
    }

    /// The result of a viewer's `gift.top`.
    func top(of room: RoomID, count: Int) -> [UInt8] {
        let top = gifts.rooms.find(room).map { gifts.rooms[$0].board.top.prefix(count) } ?? []
        let display = rooms.find(room).map { rooms[$0].display }
        var named = ByteSink(capacity: 256)
        for giver in top {
            guard let info = profiles[giver.name] ?? display?.info(of: giver.name) else { continue }
            named.append(byte: UInt8(ascii: named.count == 0 ? "{" : ","))
            named.append(jsonString: giver.name.bytes)
            named.append(":")
            named.append(contentsOf: info)
        }
        let infos = Array(named.bytes)
        return JSONObject.make {
            $0.add("top", Array(top)) { giver, sink in
                sink.append("[")
                sink.append(jsonString: giver.name.bytes)
                sink.append(text: ",\(giver.fen)]")
            }
            if !infos.isEmpty { $0.add("info", json: infos + [UInt8(ascii: "}")]) }
        }
    }
}
