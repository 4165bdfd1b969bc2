import RoomTypes

/// No gap is silent: a subscriber reads every event once and in order, or is told that it has not.
final class RoomGapOracle {
    private static let keptEvents: UInt64 = 300

    private unowned let world: World
    /// By viewer.
    private var positions: [ViewerPosition?]
    private var lastEvents: [UInt64?]
    /// True if the viewer's last subscribe was sent while its room had a deposed home.
    private var mayMeetDeposedHome: [Bool]

    init(_ world: World, viewers: Int) {
        self.world = world
        positions = Array(repeating: nil, count: viewers)
        lastEvents = Array(repeating: nil, count: viewers)
        mayMeetDeposedHome = Array(repeating: false, count: viewers)
    }

    /// Where the viewer asks to recover from.
    func position(of viewer: RoomViewer) -> ViewerPosition? { positions[viewer.index] }

    /// The viewer sends a subscribe.
    func subscribes(_ viewer: RoomViewer) {
        guard world.scenario.replicas > 1 else { return }
        let room = viewer.rooms.ids[viewer.room]
        mayMeetDeposedHome[viewer.index] = world.nodes.contains { node in
            node.machineClock.wasSuspended && !viewer.rooms.hosts[node.index].isEmpty
                && viewer.rooms.home(of: room, on: node) != nil
                && world.histories[0].isDeposed(node.index, room.shard(of: world.scenario.shards))
        }
    }

    /// A reply that says `recovered` must continue exactly where the viewer was.
    func subscribed(_ viewer: RoomViewer, at position: ViewerPosition, isRecovered: Bool) {
        if isRecovered, positions[viewer.index] != position {
            let before = positions[viewer.index].map { "\($0)" } ?? "no position"
            world.fail(
                "room-recovery", "viewer \(viewer.index) had \(before), and recovers at \(position)"
            )
        }
        // A room without events may not be in the log, if the disk was full when it was first used.
        if let before = positions[viewer.index], before.offset > 0, !isRecovered,
            !mayStart(viewer, at: position, after: before)
        {
            world.fail(
                "room-epoch", "viewer \(viewer.index) had \(before), and starts at \(position)")
        }
        positions[viewer.index] = position
    }

    /// Whether a subscription may start there instead of recovering.
    private func mayStart(
        _ viewer: RoomViewer, at position: ViewerPosition, after before: ViewerPosition
    ) -> Bool {
        let room = viewer.rooms.ids[viewer.room]
        if world.lost.mayRewind(room) { return true }
        guard before.epoch == position.epoch else {
            return world.lost.reportedShards.contains(room.shard(of: world.scenario.shards))
        }
        // The lease of a deposed home has not run out if its monotonic clock stood still.
        if before.offset > position.offset { return mayMeetDeposedHome[viewer.index] }
        return position.offset - before.offset > Self.keptEvents
    }

    /// - Returns: the position of the event.
    func read(_ viewer: RoomViewer, offset: UInt64, number: UInt64) -> ViewerPosition {
        guard var position = positions[viewer.index] else {
            preconditionFailure("only subscribers read events")
        }
        if offset != position.offset + 1 {
            world.fail("room-gap", "viewer \(viewer.index) at \(position) reads offset \(offset)")
        }
        position.offset = offset
        positions[viewer.index] = position
        lastEvents[viewer.index] = number
        return position
    }

    /// After faults have healed, the viewer must have its room's last event.
    func expect(_ viewer: RoomViewer, toHaveRead number: Int) {
        guard !viewer.isSubscribed || lastEvents[viewer.index] != UInt64(number) else { return }
        // The viewer's node may still be ahead of the room.
        if viewer.isSubscribed, world.lost.mayRewind(viewer.rooms.ids[viewer.room]) { return }
        let state = viewer.isSubscribed ? "subscribed" : "not subscribed"
        world.fail(
            "room-last-event", "viewer \(viewer.index) is \(state) and lacks event \(number)",
            kind: .liveness)
    }
}
