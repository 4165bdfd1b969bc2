import EdgeMemory
import EdgeTypes
import FuzzSupport
import Rooms
import ViewerProtocol

// A signed-in, subscribed viewer sends arbitrary bytes; the first byte picks the encoding.
//
// Nothing may trap, and everything that a JSON viewer of the same room receives must be valid JSON.

private func protobuf(_ field: UInt8, _ content: [UInt8]) -> [UInt8] {
    [(field << 3) | 2, UInt8(content.count)] + content
}

private func command(_ field: UInt8, _ request: [UInt8]) -> [UInt8] {
    [UInt8(request.count + 4), 0x08, 1] + protobuf(field, request)
}

private let channel = protobuf(1, Array("room:a".utf8))
private let greetings: [[UInt8]] = [
    Array(
        #"{"id":1,"connect":{"data":{"user":"u"}}}{"id":2,"subscribe":{"channel":"room:a"}}"#.utf8),
    command(4, protobuf(2, Array(#"{"user":"u"}"#.utf8))) + command(5, channel),
]

private func seeds() -> [[UInt8]] {
    let calls = [
        ("rain.grab", #"{"id":"r","key":"k"}"#), ("room.like", #"{"room":"a","count":3}"#),
        ("stock.reserve", #"{"sku":"s","qty":1,"key":"k"}"#),
        ("order.cancel", #"{"order":"1001z00000000"}"#),
        ("room.members", #"{"room":"a","cursor":"0","count":1}"#),
        ("dm.send", #"{"to":"u","text":"\ud83e\udde7","key":"k"}"#),
    ]
    let requests =
        [
            #""publish":{"channel":"room:a","data":{"text":"红\n"}}"#,
            #""subscribe":{"channel":"room:b","recover":true,"epoch":"1f","offset":1}"#,
            #""history":{"channel":"room:a","limit":-1,"since":{"offset":1},"reverse":true}"#,
            #""presence":{"channel":"room:a"}"#, #""presence_stats":{"channel":"room:a"}"#,
            #""unsubscribe":{"channel":"room:a"}"#, #""refresh":{"token":"t"}"#,
        ] + calls.map { #""rpc":{"method":"\#($0)","data":\#($1)}"# }
    var seeds: [[UInt8]] = requests.map { [0] + Array(#"{"id":3,\#($0)}"#.utf8) }
    for (method, data) in calls {
        let request = protobuf(1, Array(data.utf8)) + protobuf(2, Array(method.utf8))
        seeds.append([1] + command(13, request))
    }
    seeds.append([1] + command(7, channel + protobuf(2, Array(#"{"text":"a"}"#.utf8))))
    seeds.append([1] + command(10, channel + protobuf(8, [0x08, 1])))
    return seeds
}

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
        let frames = [greetings[0], greetings[Int(format.rawValue)], input.rest(), []]
        for (step, frame) in frames.enumerated() {
            let now = Instant(wallMs: 0, monotonicNs: UInt64(step) * 200_000_000)
            frame.withUnsafeBytes { core.receive($0, slot: step == 0 ? 0 : 1, now: now) }
            core.run(now: now) { _ in ShardLeader(node: 0, epoch: 0, isLeased: true) }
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
