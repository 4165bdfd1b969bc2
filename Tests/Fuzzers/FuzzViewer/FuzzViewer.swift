import EdgeMachine
import EdgeMemory
import EdgeTypes
import FuzzSupport
import Inboxes
import JSON
import Rooms
import ViewerProtocol

// A signed-in, subscribed viewer sends arbitrary bytes; the first byte picks the encoding.
//
// Nothing may trap, and everything that a JSON viewer of the same room receives must be valid JSON.

@_cdecl("FuzzViewer_main")
public func main(_ count: CInt, _ arguments: FuzzTarget.Arguments?) -> CInt {
    FuzzTarget.run(count, arguments, seeds: seeds) { data, count in
        var input = FuzzInput(data, count)
        let format: WireFormat = input.flag() ? .protobuf : .json
        var settings = RoomSettings()
        (settings.chatRate, settings.directRate, settings.callRate) = (.off, .off, .off)
        var core = RoomCore(
            place: RoomPlace(node: 0, core: 0, cores: 1, shards: 1, boot: 1), settings: settings)
        core.open(slot: 0, format: .json, mayNameUser: true, now: Instant(wallMs: 0))
        core.open(slot: 1, format: format, mayNameUser: true, now: Instant(wallMs: 0))
        let log = MemoryLog([.rooms, .inboxes(hasStore: false)], shards: 1)
        let frames = [greetings[0], greetings[Int(format.rawValue)], input.rest(), []]
        for (step, frame) in frames.enumerated() {
            let now = Instant(wallMs: 0, monotonicNs: UInt64(step) * 200_000_000)
            frame.withUnsafeBytes { core.receive($0, slot: step == 0 ? 0 : 1, now: now) }
            core.run(now: now, on: log) { _ in ShardLeader(node: 0, epoch: 0, isLeased: true) }
        }
        var effects = RoomEffects()
        core.takeEffects(into: &effects)
        for output in effects.outputs {
            var message: [UInt8] = []
            if case .fanOut(let payload, .json, _) = output { message = payload }
            if case .message(let slot, let range) = output, slot == 0 || format == .json {
                message = Array(effects.encoder.sink.bytes[range])
            }
            for line in message.split(separator: 0x0a) {
                require(line.withUnsafeBytes { JSONSlice(validating: $0) != nil }, "invalid JSON")
            }
        }
        return 0
    }
}
