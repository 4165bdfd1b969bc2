import Authentication
import Coordinator
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import NIOCore

extension RESPConnection {
    /// Submits the decoded command to its domain.
    func submit(_ command: DeclaredCommand, _ bytes: RawSpan) {
        let count = loop.arguments.count
        guard command.accepts(count) else {
            return refuse(
                RESPRefusal("ERR", "wrong number of arguments for '\(command.spec.name)' command"))
        }
        do throws(ArgumentError) {
            var arguments = try bytes.withUnsafeBytes { (bytes) throws(ArgumentError) in
                try command.arguments(
                    bytes, count: count - 1, storage: loop.batch.spareArguments.take(),
                    word: { loop.arguments.range($0 + 1) })
            }
            if command.recordsActor { arguments.attribute(to: actor) }
            if command.mayWait { noteLockWait(command, &arguments) }
            if command.isListing {
                loop.coordinator.run(command, arguments) { [loop, ticket] in
                    loop.coordinator.reply($0.ofRead, to: ticket)
                }
            } else if command.inListener != nil {
                if command.inListener == .events, let groups, let group = arguments.text("group"),
                    !groups.matches(group)
                {
                    return refuse(
                        RESPRefusal(
                            "NOPERM",
                            "'\(userName)' may not use the group \(group); see its groups= in "
                                + "DOWNPOUR_RESP_USERS"))
                }
                if command.inListener == .events, arguments.waitMs > 0,
                    let feed = loop.shared.settings.events
                {
                    readEvents(from: feed, arguments)
                } else {
                    loop.coordinator.run(command, arguments) { [loop, ticket] in
                        loop.coordinator.reply($0, to: ticket)
                    }
                }
            } else {
                let (request, payload) = try command.request(arguments, ticket)
                loop.batch.append(request, command: payload)
            }
            if command.mayWait { allow(waitMs: arguments.waitMs) }
            sent()
        } catch {
            refuse(RESPRefusal("BADARG", error.description))
        }
    }
}
