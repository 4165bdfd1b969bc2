import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Gives the pools what the core offers to domains: declared commands, records and the outbox.
///
/// It has no state. It passes commands and records to the `PoolMachine` of the same core, which has
/// to read a group's limits and a draw's entrants within a grab.
public struct PoolRelay: ShardStateMachine, ~Copyable {
    /// A change of a group that the pools have decided on. Its reply waits for the group's slices.
    struct Change: Sendable {
        let record: PoolRecord
        let ticket: Ticket
    }

    /// A command, with what only the relay knows.
    struct Call: Sendable {
        let command: Command
        let maySend: Bool
    }

    public init() {}

    public var status: MachineStatus { MachineStatus(items: 0) }

    public mutating func execute(_ command: Command, _ step: inout ShardStep) {
        step.passToPools(Call(command: command, maySend: step.maySend))
    }

    public mutating func serve(_ call: any Sendable, _ step: inout ShardStep) {
        guard let change = call as? Change else { preconditionFailure("a call of another domain") }
        let record = change.record.record
        commit(record.type, &step) { for byte in record.bytes { $0.put(byte: byte) } }
        step.reply(whenDelivered: Reply(ticket: change.ticket, shape: .ok))
    }

    public mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        guard let parsed = PoolRecord(record) else { return false }
        switch parsed {
        case .groupSet(let group), .groupDropped(let group):
            guard record.origin == nil else { break }
            let placement = Placement(shards: step.shards, cores: 1)
            let shards = Set(
                (0..<group.slices).map {
                    placement.shard(of: group.key, slice: $0, layout: group.layout)
                })
            for shard in shards.sorted() where shard != step.shard { step.send(record, to: shard) }
        case .entered, .drawn, .roundEnded, .drawClosed, .prize, .periodSet, .released, .roomBan,
            .entries, .shortlisted, .treasuryAdvanced, .sliceAdvanced, .shared, .offerSeen,
            .created, .totalsOwed, .settled, .doubted, .pausedByShow:
            break
        }
        step.passToPools(parsed)
        return true
    }

    public mutating func tick(_ step: inout ShardStep) {}
    public mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep) {}
    public func beginSnapshot() -> (any SnapshotSection)? { nil }
    public mutating func load(_ reader: inout FieldReader) -> Bool { false }
}

extension Domain {
    public static let draws = Domain(
        id: PoolRecord.domain, name: "draws", help: "Share limits among rains and SKUs.",
        commands: GroupCommand.allCases.map(\.spec) + EntriesQuery.specs
            + DrawCommand.all.map(\.spec) + SharesQuery.specs + [ReplaceCommand.spec]
            + [GroupListing.spec, EarlyArchiving.spec, ShowStop.spec],
        itemLimit: .max
    ) { PoolRelay() }
}
