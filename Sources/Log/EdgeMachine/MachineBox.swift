import EdgeTypes

/// Owns one machine of any type, so that a core can keep its machines in a list.
class AnyMachine {
    /// True between `roleChanged(to: .primary)` and `roleChanged(to: .backup)`.
    final var isPrimary = false
    /// The status that the core's totals include.
    final var counted = MachineStatus(items: 0)

    var status: MachineStatus { preconditionFailure("abstract") }
    var waitingTickets: [Ticket] { [] }
    func execute(_ command: Command, _ step: inout ShardStep) { preconditionFailure("abstract") }
    func serve(_ call: any Sendable, _ step: inout ShardStep) { preconditionFailure("abstract") }
    func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool { false }
    func observe(_ notice: PoolNotice, _ step: inout ShardStep) { preconditionFailure("abstract") }
    func tick(_ step: inout ShardStep) { preconditionFailure("abstract") }
    func roleChanged(to role: ShardRole, _ step: inout ShardStep) {
        preconditionFailure("abstract")
    }
    func timeWasSetBack(_ step: inout ShardStep) { preconditionFailure("abstract") }
    func beginSnapshot() -> (any SnapshotSection)? { preconditionFailure("abstract") }
    func load(_ reader: inout FieldReader) -> Bool { false }
}

final class MachineBox<Machine: ShardStateMachine & ~Copyable>: AnyMachine {
    private var machine: Machine

    init(_ machine: consuming Machine) { self.machine = machine }

    override var status: MachineStatus { machine.status }
    override var waitingTickets: [Ticket] { machine.waitingTickets }

    override func execute(_ command: Command, _ step: inout ShardStep) {
        machine.execute(command, &step)
    }

    override func serve(_ call: any Sendable, _ step: inout ShardStep) {
        machine.serve(call, &step)
    }

    override func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        machine.apply(record, &step)
    }

    override func observe(_ notice: PoolNotice, _ step: inout ShardStep) {
        machine.observe(notice, &step)
    }

    override func tick(_ step: inout ShardStep) { machine.tick(&step) }

    override func roleChanged(to role: ShardRole, _ step: inout ShardStep) {
        machine.roleChanged(to: role, &step)
    }

    override func timeWasSetBack(_ step: inout ShardStep) { machine.timeWasSetBack(&step) }
    override func beginSnapshot() -> (any SnapshotSection)? { machine.beginSnapshot() }

    override func load(_ reader: inout FieldReader) -> Bool { machine.load(&reader) }
}
