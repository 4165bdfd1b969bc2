import EdgeMemory
import EdgeTypes
import Rooms

/// How a story retries its commands, and how it fails.
extension RoomStory {
    private static let pauseNs: UInt64 = 400_000_000

    /// Runs an attempt, and again after a pause each time it calls its argument.
    func insist(_ attempt: @escaping (_ again: @escaping () -> Void) -> Void) {
        attempt {
            rooms.schedule("a story retries", number, atNs: rooms.world.nowNs + Self.pauseNs) {
                insist(attempt)
            }
        }
    }

    /// Sends a back end's command until it succeeds.
    func command(
        _ command: RoomCommand, _ words: [String],
        done: @escaping (RoomResult, _ wasRetried: Bool) -> Void
    ) {
        var attempts = 0
        insist { again in
            attempts += 1
            var isOver = false
            rooms.send(rooms.call(command, words)) { result in
                guard !isOver else { return }
                isOver = true
                if case .failure = result { again() } else { done(result, attempts > 1) }
            }
            rooms.schedule("a call times out", number, atNs: rooms.world.nowNs + 3_000_000_000) {
                guard !isOver else { return }
                isOver = true
                again()
            }
        }
    }

    /// Calls a viewer's method until it succeeds.
    func call(
        _ method: ViewerMethod, _ fields: String, as user: String,
        done: @escaping (_ reply: String, _ wasRetried: Bool) -> Void
    ) {
        var attempts = 0
        insist { again in
            attempts += 1
            ViewerVisit.begin(rooms, user: user, channel: nil, command: rooms.frame(method, fields))
            {
                switch $0 {
                case .reply(let reply): done(reply, attempts > 1)
                // The first would mean that the room has forgotten its host.
                case .error(403), .error(400): expect(false, "\(method.spec.name) gets \($0)")
                case .error, .pools, .closed, .timedOut: again()
                }
            }
        }
    }

    /// Has the guest call a method of the pools until it has one of the outcomes.
    func callPools(
        _ method: ViewerMethod, _ fields: String, until outcomes: [String],
        done: @escaping (Value) -> Void
    ) {
        insist { again in
            ViewerVisit.begin(
                rooms, user: guest, channel: nil, command: rooms.frame(method, fields)
            ) {
                guard case .pools(.value(let reply)) = $0, outcomes.contains(reply[0].text ?? "")
                else { return again() }
                done(reply)
            }
        }
    }

    /// True if a loss has touched the story's room, users or pool, or may have dropped a message
    /// between their shards.
    var isDamaged: Bool {
        let (world, lost) = (rooms.world, rooms.world.lost)
        guard lost.lastNs != nil || !lost.reportedShards.isEmpty else { return false }
        let pools = [PoolFamily.rain, .stock].map { PoolKey.of($0, Text64(room)) }
        return lost.isUnnoticed || lost.names(room)
            || [host, guest].contains { lost.hasInbox(of: $0, shards: world.scenario.shards) }
            || pools.contains { lost.has(.pool($0)) || world.histories[0].wasQuarantined($0) }
    }

    func expect(_ holds: Bool, _ otherwise: String) {
        if holds || isDamaged { return }
        rooms.world.fail("room-effect", "\(room), \(plot): \(otherwise)")
    }

    /// The last step of the story's check.
    func conclude(_ holds: Bool, _ otherwise: String) {
        expect(holds, otherwise)
        rooms.stories.checked(self)
    }
}
