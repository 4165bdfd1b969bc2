import EdgeMachine
import EdgeTypes

/// Adds a bug to a domain's machine, to prove that the domain's oracle can fail.
struct FaultyMachine<Inner: ShardStateMachine & ~Copyable>: ShardStateMachine, ~Copyable {
    enum Defect: Equatable {
        /// The machine's monotonic clock runs four times as fast.
        case fastClock
        /// Each record of a tick is appended twice.
        case repeatedRecords
        /// Some records of this type are acknowledged to the shard that sent them, but not applied.
        case lostMessages(type: UInt8)
        /// Some records of this type that another shard has sent are applied twice.
        case doubledMessages(type: UInt8)
        /// The machine does not learn that a rain has granted a packet.
        case missedGrants
        /// The machine does not learn that an order was paid or refunded.
        case missedOrders
        /// The command is acknowledged with 0, and not executed.
        case ignoredCommand(verb: UInt8)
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
        if defect == .ignoredCommand(verb: command.verb) {
            return step.reply(command.ticket, .integer(0))
        }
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

    mutating func timeWasSetBack(_ step: inout ShardStep) {
        distort(&step)
        inner.timeWasSetBack(&step)
    }

    mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        // The sequence chooses the records, so that all replicas have the same state.
        if record.origin != nil, step.sequence % 3 == 0 {
            if defect == .lostMessages(type: record.type) { return true }
            if defect == .doubledMessages(type: record.type) { _ = inner.apply(record, &step) }
        }
        return inner.apply(record, &step)
    }

    mutating func serve(_ call: any Sendable, _ step: inout ShardStep) {
        distort(&step)
        inner.serve(call, &step)
    }

    mutating func observe(_ notice: PoolNotice, _ step: inout ShardStep) {
        switch (defect, notice) {
        case (.missedGrants, .granted), (.missedOrders, .applied(_, slices: 0, _)): break
        default: inner.observe(notice, &step)
        }
    }

    func beginSnapshot() -> (any SnapshotSection)? { inner.beginSnapshot() }

    mutating func load(_ reader: inout FieldReader) -> Bool { inner.load(&reader) }

    private func distort(_ step: inout ShardStep) {
        if defect == .fastClock { step.monotonicNs *= 4 }
    }
}
