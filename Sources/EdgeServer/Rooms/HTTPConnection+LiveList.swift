import EdgeMachine
import EdgeTypes
import Rooms

/// `GET /v1/rooms?cursor=…&count=…` on the client listener.
extension HTTPConnection {
    func listRooms() {
        var given: [String: [UInt8]] = [:]
        for pair in RequestTarget(fields.target).query.dropFirst().split(separator: "&") {
            let parts = pair.split(separator: "=", maxSplits: 1)
            if parts.count == 2 { given[String(parts[0])] = Array(parts[1].utf8) }
        }
        do {
            let call = try RoomCommand.list.call(
                CommandArguments(RoomCommand.list.declared, named: given),
                settings: loop.shared.settings.rooms)
            current.shape = .rooms
            loop.rooms.submit(call, for: .connection(ticket, isHTTP: true))
            awaitReply()
        } catch {
            refuse(HTTPProblem(.badArgument, error.description))
        }
    }
}
