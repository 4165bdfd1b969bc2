import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes

extension RoomMachine {
    /// Runs `GiftCommand.pause`. Without a step, it only reads.
    mutating func changePause(_ command: Command, of name: RoomID, _ step: inout ShardStep) {
        guard let slot = rooms.find(name) else { return step.reply(command.ticket, .null) }
        var pause = rooms[slot].pause
        if let bytes = command.arguments["step"] {
            guard let change = ShowPause.Step(bytes) else {
                return step.fail(command.ticket, .badArgument, "the step of the pause is malformed")
            }
            pause = ShowPause.after(change, pause, nowMs: step.timeMs)
        }
        if pause != rooms[slot].pause {
            commit([(.showPaused(pause), [])], to: name, after: rooms[slot].position, &step)
        }
        step.reply(command.ticket, pause?.value ?? .null)
    }
}
