import EdgeMemory
import EdgeTypes
import FuzzSupport
import Rooms
import ViewerProtocol

// Messages about rooms from another node, over arbitrary bytes.
//
// Nothing may trap, in the decoder or in a core that gets the message, and a decoded message must
// survive being encoded again.

@_cdecl("FuzzRoomMessages_main")
public func main(_ count: CInt, _ arguments: FuzzTarget.Arguments?) -> CInt {
    FuzzTarget.run(count, arguments, seeds: seeds) { data, count in
        guard let message = try? RoomMessage(decoding: .init(start: data, count: count)) else {
            return 0
        }
        let again = encoded(message).withUnsafeBytes { try? RoomMessage(decoding: $0) }
        require(again == message, "the message has changed")
        var core = makeCore(node: 0)
        _ = run(&core, step: 0)
        core.receive(message)
        for step in [UInt64(1), 20] { _ = run(&core, step: step) }
        return 0
    }
}
