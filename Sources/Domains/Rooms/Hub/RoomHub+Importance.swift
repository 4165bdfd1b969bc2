import EdgeMachine
import RoomTypes
import ViewerProtocol

/// The class of a viewer's commands, by their names alone.
extension RoomHub {
    /// The highest class among the commands of a message.
    func importance(of message: UnsafeRawBufferPointer, _ slot: Int) -> Importance {
        var reader = CommandReader(message, format: self[slot].format)
        var highest = Importance.low
        do {
            while highest != .critical, let command = try reader.next() {
                highest = max(highest, importance(of: command, method(of: command), slot))
            }
        } catch {
            // Its turn closes the connection, unless it was compressed against a message that still
            // waits. Then it may be a grab.
            return .critical
        }
        return highest
    }

    func method(of command: ClientCommand) -> MethodTable.Entry? {
        command.kind == .rpc ? methods[command.method] : nil
    }

    func importance(of command: ClientCommand, _ entry: MethodTable.Entry?, _ slot: Int)
        -> Importance
    {
        if let entry { return entry.method.importance }
        // A whole room replies to the pings of `PhoneLink` at once, and only chat depends on them.
        if command.kind == .none, !self[slot].awaitsPong { return .low }
        guard command.kind == .publish, self[slot].identity?.hasStaffClaims == true,
            let room = RoomID(channel: command.channel),
            self[slot].identity?.isStaff(of: room) == true
        else { return command.kind.importance }
        return .critical
    }
}
