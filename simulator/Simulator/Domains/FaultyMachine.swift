import EdgeMachine
import EdgeTypes

/// Adds a bug to a domain's machine, to prove that the domain's oracle can fail.
struct FaultyMachine<Inner: ShardStateMachine & ~Copyable>: ShardStateMachine, ~Copyable {
    enum Defect {
        /// The machine's monotonic clock runs four times as fast.
        case fastClock
        /// Each record of a tick is appended twice.
        case repeatedRecords
    }

    var inner: Inner
    let defect: Defect

    var status: MachineStatus {
        var status = inner.status
        if defect == .fastClock, status.wakeup.monotonicMs != .max {
            status.wakeup.monotonicMs = status.wakeup.monotonicMs / 4 + 1
        }
        return status
    }

    var waitingTickets: [Ticket] { inner.waitingTickets }

    mutating func execute(_ command: Command, _ step: inout ShardStep) {
        distort(&step)
        inner.execute(command, &step)
    }

    mutating func tick(_ step: inout ShardStep) {
        distort(&step)
        inner.tick(&step)
        if defect == .repeatedRecords { step.records = step.records.flatMap { [$0, $0] } }
    }

    mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep) {
        distort(&step)
        inner.roleChanged(to: role, &step)
    }

    mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        inner.apply(record, &step)
    }

    func beginSnapshot() -> (any SnapshotSection)? { inner.beginSnapshot() }

    mutating func load(_ reader: inout FieldReader) -> Bool { inner.load(&reader) }

    private func distort(_ step: inout ShardStep) {
        if defect == .fastClock { step.monotonicNs *= 4 }
    }
}
