import EdgeMachine
import EdgeMemory
import EdgeTypes
import Inboxes
import Rooms
import ViewerProtocol

func makeCore(node: UInt16) -> RoomCore {
    var settings = RoomSettings()
    (settings.chatRate, settings.directRate, settings.callRate) = (.off, .off, .off)
    var core = RoomCore(
        place: RoomPlace(node: node, core: 0, cores: 1, shards: 1, boot: 1), settings: settings)
    core.open(slot: 0, format: .json, mayNameUser: true, now: Instant(wallMs: 0))
    let commands = #"""
        {"id":1,"connect":{"data":{"user":"u"}}}{"id":2,"subscribe":{"channel":"room:a"}}
        {"id":3,"publish":{"channel":"room:a","data":{"text":"t"}}}
        {"id":4,"presence":{"channel":"room:a"}}{"id":5,"history":{"channel":"room:a"}}
        {"id":6,"rpc":{"method":"dm.send","data":{"to":"u","text":"t"}}}
        """#
    Array(commands.utf8).withUnsafeBytes { core.receive($0, slot: 0, now: Instant(wallMs: 0)) }
    return core
}

func run(_ core: inout RoomCore, step: UInt64) -> [RoomMessage] {
    let log = MemoryLog([.rooms, .inboxes(hasStore: false)], shards: 1)
    core.run(now: Instant(wallMs: 0, monotonicNs: step * 100_000_000), on: log) { _ in
        ShardLeader(node: 0, epoch: 0, isLeased: true)
    }
    var effects = RoomEffects()
    core.takeEffects(into: &effects)
    return effects.outbound.map(\.message)
}

func encoded(_ message: RoomMessage) -> [UInt8] {
    var sink = ByteSink(capacity: 256)
    message.encode(into: &sink)
    return Array(sink.bytes)
}

/// What two nodes say to each other.
func seeds() -> [[UInt8]] {
    var first = makeCore(node: 0)
    var second = makeCore(node: 1)
    var seen: [RoomMessage] = []
    for step in UInt64(0)..<15 {
        let (there, back) = (run(&first, step: step), run(&second, step: step))
        for message in there { second.receive(message) }
        for message in back { first.receive(message) }
        seen += there + back
    }
    return seen.map(encoded)
}
