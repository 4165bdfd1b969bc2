import EdgeTypes
import RoomTypes
import Rooms

/// Counts never keep a dead node's viewers for more than 5 s, and are exact after faults heal.
final class RoomCountsOracle {
    /// The connections that one node has for one room.
    private struct Tally {
        var open = 0
        /// Earlier counts, and until when a home may still show them.
        var earlier: [(count: Int, untilNs: UInt64)] = []
    }

    private static let deadNs: UInt64 = 5_000_000_000
    /// A live node's count can spend 5 s on a slow link before its lease begins.
    private static let staleNs: UInt64 = 10_000_000_000

    private unowned let world: World
    /// By node and room.
    private var tallies: [[Tally]]
    /// By node: when it was last seen not to run.
    private var stoppedNs: [UInt64]
    /// Exact queries without a reply.
    private(set) var unanswered = 0
    /// By room: its likes once each viewer has added a last one.
    private var likes: [Int: UInt64] = [:]

    init(_ world: World, rooms: Int) {
        self.world = world
        tallies = Array(
            repeating: Array(repeating: Tally(), count: rooms), count: world.nodes.count)
        stoppedNs = Array(repeating: 0, count: world.nodes.count)
    }

    func opened(room: Int, node: Int) { tallies[node][room].open += 1 }

    func closed(room: Int, node: Int, nowNs: UInt64) {
        var tally = tallies[node][room]
        tally.earlier.removeAll { $0.untilNs < nowNs }
        tally.earlier.append((tally.open, nowNs + Self.staleNs))
        tally.open -= 1
        tallies[node][room] = tally
    }

    func died(_ node: Int) {
        let untilNs = world.nowNs + Self.deadNs
        tallies[node] = tallies[node].map { tally in
            let earlier = tally.earlier.map { (count: $0.count, untilNs: min($0.untilNs, untilNs)) }
            return Tally(open: 0, earlier: earlier + [(tally.open, untilNs)])
        }
    }

    /// Asks each home that has been running for 5 s whether it counts more than can be there.
    func checkBounds(_ rooms: RoomSimulation) {
        for node in world.nodes {
            if !node.isRunning || node.isHalted { stoppedNs[node.index] = world.nowNs }
            guard world.nowNs > stoppedNs[node.index] + Self.deadNs else { continue }
            for (room, id) in rooms.ids.enumerated() {
                guard let home = rooms.home(of: id, on: node) else { continue }
                let askedNs = world.nowNs
                home.submit(.info(id)) { [unowned self] result in
                    // A pause can come between the query and its reply.
                    guard case .info(let info) = result, world.nowNs < askedNs + 10_000_000 else {
                        return
                    }
                    let most = mostMembers(room, atNs: askedNs)
                    guard info.members > most else { return }
                    world.fail(
                        "room-dead-node",
                        "\(id.name) counts \(info.members) members; at most \(most) can be there")
                }
            }
        }
    }

    private func mostMembers(_ room: Int, atNs: UInt64) -> Int {
        tallies.reduce(0) { sum, node in
            let earlier = node[room].earlier.filter { $0.untilNs >= atNs }.map(\.count)
            return sum + max(node[room].open, earlier.max() ?? 0)
        }
    }

    /// Reads each room's likes, and has each viewer add one.
    ///
    /// Likes are not in the log, so they are exact only while nothing fails.
    func addLikes(_ rooms: RoomSimulation) {
        likes = [:]
        for (room, id) in rooms.ids.enumerated() {
            rooms.send(.info(id)) { [unowned self, unowned rooms] result in
                guard case .info(let info) = result else { return }
                let members = rooms.viewers.filter { $0.room == room }
                likes[room] = info.likes + UInt64(members.count)
                for viewer in members { viewer.like() }
            }
        }
    }

    /// Queries every room and user, and compares the replies with the viewers.
    ///
    /// - Precondition: all nodes run, and the viewers are at rest.
    func checkExactly(_ rooms: RoomSimulation) {
        func nodes(_ viewers: [RoomViewer]) -> Int {
            Set(viewers.compactMap { $0.socket?.host.node.index }).count
        }
        unanswered = 0
        for (room, id) in rooms.ids.enumerated() {
            let members = rooms.viewers.filter { $0.room == room }
            // A room counts a user once on each node that has a connection of the user.
            let users = Set(members.map { "\($0.user)@\($0.socket?.host.node.index ?? -1)" }).count
            ask(.info(id), rooms) { [unowned world, likes = likes[room]] result in
                guard case .info(let info) = result, info.members == members.count else {
                    return world.fail(
                        "room-members", "\(id.name) has \(members.count) members, not \(result)")
                }
                if info.users != users {
                    world.fail("room-users", "\(id.name) has \(users) users, not \(info.users)")
                }
                if info.likes != likes {
                    world.fail(
                        "room-likes", "\(id.name) has \(likes ?? 0) likes, not \(info.likes)")
                }
            }
        }
        for viewer in rooms.viewers {
            guard let user = RoomUser(Array(viewer.user.utf8)) else { preconditionFailure() }
            let own = rooms.viewers.filter { $0.user == viewer.user }
            let expected = RoomResult.userInfo(
                connections: UInt32(own.count), nodes: UInt32(nodes(own)), unacknowledged: 0)
            ask(.userInfo(user), rooms) { [unowned world, unowned rooms] result in
                var result = result
                if case .userInfo(let connections, let nodes, 1...) = result {
                    rooms.inboxes.stillWaits(for: viewer.user)
                    result = .userInfo(connections: connections, nodes: nodes, unacknowledged: 0)
                }
                guard result != expected else { return }
                world.fail("user-info", "\(user) has \(expected), not \(result)")
            }
        }
    }

    private func ask(
        _ call: RoomCall, _ rooms: RoomSimulation, check: @escaping (RoomResult) -> Void
    ) {
        unanswered += 1
        rooms.anyHost()?.submit(call) { [unowned self, unowned rooms] result in
            guard rooms.isChecking else { return }
            unanswered -= 1
            check(result)
        }
    }
}
