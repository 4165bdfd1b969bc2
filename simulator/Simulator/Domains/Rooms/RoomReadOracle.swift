import RoomTypes

/// No reply is older than its request: a `history`, shared or not, has every event that any viewer
/// had read when it was asked for.
final class RoomReadOracle {
    private unowned let world: World
    /// By room and epoch: the latest offset that a viewer has read.
    private var latest: [[String: UInt64]]
    /// By viewer: `latest` of its room when it last asked.
    private var asked: [[String: UInt64]]

    init(_ world: World, _ workload: RoomWorkload) {
        self.world = world
        latest = Array(repeating: [:], count: workload.rooms)
        asked = Array(repeating: [:], count: workload.viewers)
    }

    func read(_ viewer: RoomViewer, eventAt position: ViewerPosition) {
        let known = latest[viewer.room][position.epoch] ?? 0
        latest[viewer.room][position.epoch] = max(known, position.offset)
    }

    func asks(_ viewer: RoomViewer) { asked[viewer.index] = latest[viewer.room] }

    func replied(_ viewer: RoomViewer, at position: ViewerPosition) {
        // The lease of a deposed home has not run out if its monotonic clock stood still.
        guard let least = asked[viewer.index][position.epoch], position.offset < least,
            !world.lost.mayRewind(viewer.rooms.ids[viewer.room]),
            !world.nodes.contains(where: { $0.machineClock.wasSuspended })
        else { return }
        world.fail(
            "room-stale-read",
            "viewer \(viewer.index) asked after offset \(least), and gets \(position)")
    }
}
