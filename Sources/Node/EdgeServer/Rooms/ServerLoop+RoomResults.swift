import EdgeTypes
import NIOCore
import Rooms

extension ServerLoop {
    /// Sends a call to a room's home, for a caller inside the node. From any thread.
    package final func result(of call: RoomCall) async -> RoomResult {
        await withCheckedContinuation { continuation in
            eventLoop.execute { [self] in
                guard !isHalted else {
                    return continuation.resume(
                        returning: .failure(.tryAgain, "the node is stopping"))
                }
                rooms.submit(call, for: .result { continuation.resume(returning: $0) })
            }
        }
    }
}
