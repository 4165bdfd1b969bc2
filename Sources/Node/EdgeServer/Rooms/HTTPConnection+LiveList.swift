import EdgeMachine
import EdgeTypes
import Rooms

/// `GET /v1/rooms?cursor=…&count=…` on the client listener.
extension HTTPConnection {
    func listRooms() {
        let given = RequestTarget(fields.target).parameters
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
