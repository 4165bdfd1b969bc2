import RoomTypes

/// All viewers see a room's events and chat in one order, and a position names one event.
///
/// A viewer may miss chat, so the oracle does not compare lists. It notes which message followed
/// which in each subscription. One order exists exactly if that graph has no cycle.
final class RoomOrderOracle {
    private struct Place: Hashable {
        var room: RoomID
        var offset: UInt64
    }

    private unowned let world: World
    private var events: [Place: UInt64] = [:]
    /// By the event's number.
    private var offsets: [UInt64: UInt64] = [:]
    /// The graph. Messages are numbered in the order in which they were first read.
    private var numbers: [String: Int] = [:]
    private var names: [String] = []
    private var successors: [[Int]] = []
    /// By viewer: the last message of its subscription.
    private var last: [Int?]

    init(_ world: World, viewers: Int) {
        self.world = world
        last = Array(repeating: nil, count: viewers)
    }

    func subscribed(_ viewer: RoomViewer) { last[viewer.index] = nil }

    func read(_ viewer: RoomViewer, event number: UInt64, at position: ViewerPosition) {
        note(event: number, at: position.offset, in: viewer.rooms.ids[viewer.room])
        follow(viewer, "event \(number) at \(position.epoch)/\(position.offset)")
    }

    /// A back end was told the event's offset. It must keep that through all faults.
    func acknowledged(event number: UInt64, at offset: UInt64, in room: RoomID) {
        note(event: number, at: offset, in: room)
    }

    private func note(event number: UInt64, at offset: UInt64, in room: RoomID) {
        let place = "offset \(offset) of \(room.name)"
        if let other = events.updateValue(number, forKey: Place(room: room, offset: offset)),
            other != number, !world.lost.has(event: other), !world.lost.has(event: number)
        {
            world.fail("room-position", "\(place) names the events \(other) and \(number)")
        }
        if let other = offsets.updateValue(offset, forKey: number), other != offset,
            !world.lost.has(event: number)
        {
            world.fail("room-request", "event \(number) is at \(place) and at offset \(other)")
        }
    }

    /// Two rooms can use the same id.
    func read(_ viewer: RoomViewer, chat id: String) {
        follow(viewer, "chat \(id) of room \(viewer.room)")
    }

    private func follow(_ viewer: RoomViewer, _ name: String) {
        let message = numbers[name] ?? names.count
        if message == names.count {
            numbers[name] = message
            names.append(name)
            successors.append([])
        }
        if let before = last[viewer.index], !successors[before].contains(message) {
            successors[before].append(message)
        }
        last[viewer.index] = message
    }

    /// Sorts the graph topologically (Kahn). What remains is in a cycle or behind one.
    func check() {
        var predecessors = Array(repeating: 0, count: names.count)
        for message in successors.joined() { predecessors[message] += 1 }
        var ready = names.indices.filter { predecessors[$0] == 0 }
        while let message = ready.popLast() {
            for next in successors[message] {
                predecessors[next] -= 1
                if predecessors[next] == 0 { ready.append(next) }
            }
        }
        guard let first = predecessors.firstIndex(where: { $0 > 0 }) else { return }
        world.fail("room-order", "viewers disagree about the order at \(names[first])")
    }
}
