public import EdgeMemory
public import EdgeTypes

/// One domain's state on one shard. It does no IO, and reads the time from its `ShardStep`.
///
/// Durable state changes only in `apply`, which runs alike on the primary, on backups and at a
/// restart. The other methods run on the primary: they decide, call `commit`, and reply. A reply
/// leaves once the records before it are on the replicas and on the disk.
public protocol ShardStateMachine: ~Copyable {
    /// Replies to the command exactly once, now or in a later call.
    mutating func execute(_ command: Command, _ step: inout ShardStep)

    /// Takes the body of a `LocalCall`, and answers with signals. By default it is ignored.
    mutating func serve(_ call: any Sendable, _ step: inout ShardStep)

    /// Applies a record of this shard's log, or one that another shard has sent (`record.origin`).
    ///
    /// - Returns: false, with nothing changed, if the record cannot follow the present state.
    mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool

    /// Applies what an entry of the pools means, under the rules of `apply` but without a time. Only
    /// the domain with `Domain.holdsMoney` gets notices.
    mutating func observe(_ notice: PoolNotice, _ step: inout ShardStep)

    /// Does a bounded amount of the work that is due. It is called when `wakeup` has come.
    mutating func tick(_ step: inout ShardStep)

    /// A machine that stops being primary must reply to every request that waits in it.
    mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep)

    /// The primary may hold deadlines that were computed from a clock that was ahead: see
    /// `ShardStep.setBack`. The machine pulls them back with records of its own, in later ticks if
    /// there are many. Each new primary is told again, so the work must be safe to repeat. By
    /// default nothing happens.
    mutating func timeWasSetBack(_ step: inout ShardStep)

    var status: MachineStatus { get }

    /// The requests that have no reply yet; none by default. The simulator checks that none is lost.
    var waitingTickets: [Ticket] { get }

    /// Begins a snapshot of the durable state in O(1); nil if there is no such state.
    func beginSnapshot() -> (any SnapshotSection)?

    /// Loads a snapshot into a new machine, on any thread.
    ///
    /// - Returns: false if the bytes are malformed.
    mutating func load(_ reader: inout FieldReader) -> Bool
}

extension ShardStateMachine where Self: ~Copyable {
    public var waitingTickets: [Ticket] { [] }

    public mutating func serve(_ call: any Sendable, _ step: inout ShardStep) {}

    public mutating func observe(_ notice: PoolNotice, _ step: inout ShardStep) {}

    public mutating func timeWasSetBack(_ step: inout ShardStep) {}

    /// Appends a record to the shard's log, and applies it.
    @inlinable
    public mutating func commit(
        _ type: UInt8, _ step: inout ShardStep, write: (inout FieldWriter) -> Void
    ) {
        step.fields.removeAll()
        write(&step.fields)
        let record = DomainRecord(domain: step.domain, type: type, bytes: step.fields.bytes)
        precondition(record.bytes.count <= DomainRecord.byteLimit)
        step.records.append(record)
        step.sequence += 1
        let isApplied = apply(record, &step)
        precondition(isApplied, "a record that was just decided does not apply")
    }
}

public enum ShardRole: Sendable {
    case primary(LostEntries)
    /// A backup, or a copy that is not served.
    case backup
}

/// What a core needs to know about a machine after each call.
public struct MachineStatus: Sendable {
    /// The number of things in memory that count against `Domain.itemLimit`.
    public var items: Int
    /// The size of what counts against `Domain.byteLimit`.
    public var bytes = 0
    /// The number of request ids that are only in a filter. They count in `bytes`.
    public var retired = 0
    /// The number of requests that have no reply yet.
    public var waiting = 0
    /// The number of items that may need an operator's decision. Only a primary counts them.
    public var stuck = 0
    /// The number of open cases of the cashier. Only a primary counts them.
    public var cases = 0
    /// True while the machine rejects changes until an operator has dealt with a loss.
    public var isSuspended = false
    /// True from a loss until its repair, also if an operator has dismissed the report.
    public var awaitsRepair = false
    /// The next time at which `tick` has work, by `ShardStep.timeMs` and by `monotonicMs`.
    public var wakeup: (timeMs: UnixMs, monotonicMs: Int64)

    public init(items: Int, waiting: Int = 0, timeMs: UnixMs = .max, monotonicMs: Int64 = .max) {
        self.items = items
        self.waiting = waiting
        wakeup = (timeMs, monotonicMs)
    }
}

/// A machine's durable state at one moment, which is copied piece by piece while the machine goes on.
public protocol SnapshotSection: Sendable {
    var totalBytes: Int { get }
    /// Appends about `bytes` more.
    ///
    /// - Returns: true once everything has been appended.
    mutating func copy(bytes: Int, into sink: inout ByteSink) -> Bool
}

/// A section that is small enough to be encoded at once.
public struct ByteSection: SnapshotSection {
    private let bytes: [UInt8]
    public var totalBytes: Int { bytes.count }

    public init(bytes: [UInt8]) { self.bytes = bytes }

    public func copy(bytes _: Int, into sink: inout ByteSink) -> Bool {
        bytes.withUnsafeBytes { sink.append($0) }
        return true
    }
}

/// Several sections, one after the other.
public struct JoinedSections: SnapshotSection {
    public let totalBytes: Int
    private var left: ArraySlice<any SnapshotSection>

    public init(_ sections: [any SnapshotSection]) {
        totalBytes = sections.reduce(0) { $0 + $1.totalBytes }
        left = sections[...]
    }

    public mutating func copy(bytes: Int, into sink: inout ByteSink) -> Bool {
        let start = sink.count
        while !left.isEmpty, sink.count - start < bytes {
            let room = bytes - (sink.count - start)
            guard left[left.startIndex].copy(bytes: room, into: &sink) else { return false }
            left.removeFirst()
        }
        return left.isEmpty
    }
}

/// A command as its state machine gets it, with arguments that match its `CommandSpec`.
public struct Command: Sendable {
    /// The part of one shard that a command with `Routing.everyShard` asks for.
    public struct Page: Sendable {
        public var position: UInt32
        public var count: Int

        public init(position: UInt32, count: Int) {
            self.position = position
            self.count = count
        }
    }

    public let ticket: Ticket
    /// The command's place in `Domain.commands`.
    public let verb: UInt8
    public let arguments: CommandArguments
    public let page: Page
}
