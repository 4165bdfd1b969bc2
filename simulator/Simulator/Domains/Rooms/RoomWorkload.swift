/// The rooms and viewers of a fault scenario.
public struct RoomWorkload: Sendable, Hashable, Codable {
    public static let roomRange = 1...64
    public static let viewerRange = 1...200

    public var rooms: Int
    /// Each viewer watches one room.
    public var viewers: Int

    public init(rooms: Int, viewers: Int) {
        self.rooms = rooms
        self.viewers = viewers
    }

    /// Why the scenario cannot have these rooms; nil if it can.
    public func problem(_ scenario: Scenario) -> String? {
        guard Self.roomRange.contains(rooms), Self.viewerRange.contains(viewers) else {
            return "the number of rooms or viewers is out of range"
        }
        guard scenario.isCluster else { return "rooms need cluster: true" }
        return scenario.isUpgraded ? "rooms cannot be combined with upgrade: true" : nil
    }
}

/// An event of the room simulation.
struct RoomStep {
    /// For traces.
    var name: StaticString
    /// The viewer, node or request that it concerns.
    var subject: Int
    var action: () -> Void
}
