/// All viewers see a room's events and chat in one order, and a position names one event.
///
/// A viewer may miss chat, so the oracle does not compare lists. It notes which message followed
/// which in each subscription. One order exists exactly if that graph has no cycle.
final class RoomOrderOracle {
    private struct Request: Hashable {
        var epoch: String
        var number: UInt64
    }

    private unowned let world: World
    private var events: [ViewerPosition: UInt64] = [:]
    private var offsets: [Request: UInt64] = [:]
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
        if let other = events.updateValue(number, forKey: position), other != number {
            world.fail("room-position", "\(position) names the events \(other) and \(number)")
        }
        let request = Request(epoch: position.epoch, number: number)
        if let other = offsets.updateValue(position.offset, forKey: request),
            other != position.offset
        {
            world.fail("room-request", "event \(number) is at \(position) and at offset \(other)")
        }
        follow(viewer, "event \(position.epoch)/\(position.offset)")
    }

    func read(_ viewer: RoomViewer, chat id: String) { follow(viewer, "chat \(id)") }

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
