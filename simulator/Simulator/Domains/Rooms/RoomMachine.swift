import EdgeMemory
import EdgeTypes
import Rooms
import ViewerProtocol

/// A `RoomCore`, with the places at which a faulty wrapper can interfere.
class RoomMachine {
    var core: RoomCore

    init(place: RoomPlace, settings: RoomSettings) {
        core = RoomCore(place: place, settings: settings)
    }

    /// A message from another node.
    func receive(_ message: RoomMessage, now: Instant) { core.receive(message) }

    func submit(_ call: RoomCall, token: UInt64, now: Instant) {
        core.submit(call, token: token, now: now)
    }

    func run(now: Instant, leader: (ShardID) -> ShardLeader?) { core.run(now: now, leader: leader) }

    /// What reaches the socket of a message that the core wrote.
    func written(_ message: [UInt8], slot: UInt32) -> [UInt8] { message }
}

extension RoomEffects {
    /// The bytes of an `Output.message`.
    func bytes(_ range: Range<Int>) -> [UInt8] { Array(encoder.sink.bytes[range]) }
}
