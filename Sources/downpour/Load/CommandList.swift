import EdgeTypes
import NIOCore

/// Inline RESP commands that are due at once, or at given times. They may be applied in any order.
package final class CommandList: Workload {
    package let startNs = LoadDriver.now()
    /// The reply to each command; nil if it got none.
    package private(set) var replies: [LoadReply?]
    private let commands: [String]
    private let users: [UserID]?
    private let dueNs: (Int) -> UInt64

    /// - Parameters:
    ///   - users: the user of each command, if it is to go to that user's node.
    ///   - dueNs: each command's time from the start, by its place. It must not fall.
    package init(
        _ commands: [String], users: [UserID]? = nil, dueNs: @escaping (Int) -> UInt64 = { _ in 0 }
    ) {
        self.users = users
        self.dueNs = dueNs
        self.commands = commands
        replies = commands.map { _ in nil }
    }

    package var count: Int { commands.count }
    package var readsFields: Bool { true }

    package func sendNs(at place: Int) -> UInt64 { dueNs(place) }
    package func user(at place: Int) -> UserID? { users?[place] }

    package func write(_ job: LoadJob, to output: inout ByteBuffer) {
        output.writeString(commands[Int(job.number)])
        output.writeStaticString("\r\n")
    }

    package func finish(_ job: LoadJob, _ reply: LoadReply?, atNs nowNs: UInt64) {
        replies[Int(job.number)] = reply
    }
}

extension LoadDriver {
    /// Sends the commands, 2,048 at a time, and returns the reply to each; nil if it got none.
    package func send(_ commands: [String], users: [UserID]? = nil, bounds: Bounds = .patient)
        -> [LoadReply?]
    {
        let list = CommandList(commands, users: users)
        var bounds = bounds
        bounds.open = 2_048
        run(list, bounds: bounds)
        return list.replies
    }
}
