import EdgeMemory
import EdgeTypes
import NIOConcurrencyHelpers
import Rooms

/// An answer on its way back to the loop that holds the connection.
struct RemoteReply: Sendable {
    var reply: Reply
    var body: Value?
}

/// What one loop has for another.
struct Mail: Sendable {
    /// Forwarded requests, in order. One whose `payload` is not negative has the next of `payloads`.
    fileprivate(set) var forwards: [Request] = []
    fileprivate(set) var payloads: [Payload] = []
    var replies: [RemoteReply] = []
    var frames: [ShardMessage] = []
    var replicas: [ReplicaInput] = []
    var rooms: [RoomMessage] = []
    /// Those of `forwards` that are traced.
    var traces: [(ticket: Ticket, leg: TraceLeg)] = []

    var isEmpty: Bool {
        forwards.isEmpty && replies.isEmpty && frames.isEmpty && replicas.isEmpty && rooms.isEmpty
            && traces.isEmpty
    }

    @inline(__always)
    mutating func append(_ forward: borrowing Forward) {
        var request = forward.request
        request.payload = forward.payload == nil ? -1 : 0
        forwards.append(request)
        if request.payload == 0, let payload = forward.payload { payloads.append(payload) }
    }

    mutating func removeAll() {
        if !forwards.isEmpty { forwards.removeAll(keepingCapacity: true) }
        if !payloads.isEmpty { payloads.removeAll(keepingCapacity: true) }
        if !replies.isEmpty { replies.removeAll(keepingCapacity: true) }
        if !frames.isEmpty { frames.removeAll(keepingCapacity: true) }
        if !replicas.isEmpty { replicas.removeAll(keepingCapacity: true) }
        if !rooms.isEmpty { rooms.removeAll(keepingCapacity: true) }
        if !traces.isEmpty { traces.removeAll(keepingCapacity: true) }
    }
}

/// A loop's letter box: others put a tick's mail in under one lock and wake it once.
///
/// It is bounded without ever refusing: a loop sends at most `forwardsPerLoop` requests that are
/// unanswered, and each makes one reply; frames beyond `frames` are dropped, since the cores
/// send every unanswered frame again; what is about replicas is bounded by what links hold, and
/// what is about rooms by the limits on connections, calls and rates.
final class Mailbox: Sendable {
    private struct State {
        var mail = Mail()
        var isWoken = false
        var droppedFrames: UInt64 = 0
    }

    static let frames = 1 << 20
    private let frameLimit: Int
    /// A pthread lock, which ThreadSanitizer sees through; it cannot where `Mutex` sleeps.
    private let state = NIOLockedValueBox(State())

    init(frameLimit: Int = Mailbox.frames) { self.frameLimit = frameLimit }

    /// Frames that found no room since the start.
    var droppedFrames: UInt64 { state.withLockedValue { $0.droppedFrames } }

    /// - Returns: whether the owner has to be woken.
    func put(_ mail: borrowing Mail) -> Bool {
        state.withLockedValue { state in
            if !mail.forwards.isEmpty { state.mail.forwards.append(contentsOf: mail.forwards) }
            if !mail.payloads.isEmpty { state.mail.payloads.append(contentsOf: mail.payloads) }
            if !mail.replies.isEmpty { state.mail.replies.append(contentsOf: mail.replies) }
            if !mail.replicas.isEmpty { state.mail.replicas.append(contentsOf: mail.replicas) }
            if !mail.rooms.isEmpty { state.mail.rooms.append(contentsOf: mail.rooms) }
            if !mail.traces.isEmpty { state.mail.traces.append(contentsOf: mail.traces) }
            let room = frameLimit - state.mail.frames.count
            if !mail.frames.isEmpty { state.mail.frames += mail.frames.prefix(room) }
            state.droppedFrames += UInt64(max(0, mail.frames.count - room))
            if state.isWoken { return false }
            state.isWoken = true
            return true
        }
    }

    /// Exchanges what has come for `empty`.
    func take(_ empty: inout Mail) {
        precondition(empty.isEmpty)
        state.withLockedValue { state in
            state.isWoken = false
            swap(&state.mail, &empty)
        }
    }
}
