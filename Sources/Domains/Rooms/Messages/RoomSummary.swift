import EdgeMemory
import EdgeTypes
import JSON
import RoomTypes

/// The part of `room.info` that is the same for every viewer.
public struct RoomSummary: Hashable, Sendable {
    private var view: RoomView
    private var isShielded: Bool
    private var pools: [PoolAnnouncement]

    init(_ state: RoomState) {
        (view, isShielded, pools) = (RoomView(state), state.isShielded, state.pools)
    }

    /// Each attached pool, and whether it is a viewer's own red packet.
    public var attachedPools: [(pool: PoolName, isViewers: Bool)] {
        pools.map { (pool: $0.pool, isViewers: $0.isViewers) }
    }

    func isHost(_ user: RoomUser) -> Bool { view.isLive && view.broadcast?.host == user }

    func json(for viewer: Participant, mutedUntilMs: UnixMs?, nowMs: UnixMs) -> [UInt8] {
        JSONObject.make {
            view.addFields(for: viewer, mutedUntilMs: mutedUntilMs, to: &$0)
            $0.add("shield", flag: isShielded)
            $0.add("pools", pools) { $1.append(contentsOf: $0.json(nowMs: nowMs)) }
        }
    }
}

extension RoomSummary: WireValue {
    init(from reader: inout WireReader) throws {
        (view, isShielded, pools) = try (reader.get(), reader.get(), reader.get())
    }

    func write(to sink: inout ByteSink) { sink.put(view, isShielded, pools) }
}
