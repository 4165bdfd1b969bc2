public import EdgeTypes
import RoomTypes
import ViewerProtocol

extension RoomCore {
    /// The rooms in a rush, among those whose relay is on this event loop.
    public func rushingRooms(now: Instant) -> [RoomID] {
        relays.rushing(nowMs: Int64(now.monotonicNs / 1_000_000), wallMs: now.wallMs)
    }

    /// Adds the viewers in `slots` to the census, and closes movable ones with code 3001 until it
    /// has `order.count` moves.
    ///
    /// - Parameter rushing: the `rushingRooms` of all event loops of this node.
    public mutating func balance(
        _ order: ViewerBalance.Order, slots: Range<Int>, rushing: Set<RoomID>, now: Instant,
        into census: inout ViewerBalance.Census, hasHint: (Int) -> Bool,
        place: (ViewerIdentity) -> ViewerBalance.Place
    ) {
        context.setTime(now)
        for slot in slots where hub.isOpen(slot) && hub[slot].phase == .connected {
            let place = hub[slot].identity.map(place) ?? .anywhere
            let isHinted = hasHint(slot) && place != .anywhere && !order.ignoresHints
            census.viewers += 1
            if place != .own {
                if isHinted { census.misrouted += 1 } else { census.unrouted += 1 }
            }
            guard context.nowMs - hub[slot].openedMs >= order.olderThanMs else {
                if isHinted { census.arrived += 1 }
                if isHinted, place == .other { census.strayed += 1 }
                continue
            }
            guard order.goal == .own ? place == .other : !isHinted else { continue }
            let isHeld = hub[slot].subscriptions.contains {
                rushing.contains(hub.rooms.key(at: Int($0.room)))
            }
            if isHeld, !order.force {
                census.held += 1
            } else if census.moved < order.count {
                hub.close(slot, .shutdown, &context)
                census.moved += 1
            } else {
                census.movable += 1
            }
        }
    }
}
