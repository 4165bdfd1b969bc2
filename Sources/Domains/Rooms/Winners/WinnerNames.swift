import EdgeMachine
import EdgeTypes
import RoomTypes

/// Passes the `info` of winners through the log to the store, and queries for winners to the
/// shard's event loop. It has no durable state.
struct WinnerNames: ShardStateMachine, ~Copyable {
    static let domain = DomainID(rawValue: 10)

    private var largest = LargestWins()

    var status: MachineStatus { MachineStatus(items: 0) }

    mutating func execute(_ command: Command, _ step: inout ShardStep) {
        let given = command.arguments
        if command.verb == WinnerCommand.top.rawValue {
            let query = WinnersQuery(
                ticket: command.ticket, rain: given.name("id"),
                count: Int(clamping: given.number("count") ?? 10))
            return step.signal(query, when: .now)
        }
        if let pool = given.number("pool"), let user = RoomUser(given["user"] ?? []),
            let info = given["info"], info.count <= 2 * RoomLimits.infoBytes, !step.isDiskFull,
            largest.admit(Fen(given.number("fen") ?? 0), id: user.key, of: PoolKey(rawValue: pool))
        {
            commit(0, &step) {
                $0.put(bits: pool)
                $0.put(user)
                $0.put(blob: info)
            }
        }
        step.reply(command.ticket, .null)
    }

    mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        record.type == 0
    }
    mutating func tick(_ step: inout ShardStep) {}
    mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep) {}
    func beginSnapshot() -> (any SnapshotSection)? { nil }
    mutating func load(_ reader: inout FieldReader) -> Bool { false }
}

extension Projection {
    private static let winnerNames = Table(
        "winner_names", schema: 16, keyColumns: 2,
        [("pool_key", .integer), ("winner", .user), ("info", .text), ("won_at", .integer)],
        expiry: .init("won_at"))

    public static let winners = Projection(
        domain: WinnerNames.domain, tables: [winnerNames], project: projectName,
        abridge: { DomainRecord(domain: $0.domain, type: $0.type, bytes: []) })

    private static func projectName(_ record: DomainRecord, _ header: EntryHeader) -> Output? {
        guard !record.bytes.isEmpty else { return Output(isAbridged: true) }
        var reader = FieldReader(record.bytes)
        let key = [Cell.integer(Int64(bitPattern: reader.bits())), Cell(utf8: reader.blob())]
        let cells = [Cell(utf8: reader.blob()), .integer(header.timeMs)]
        return reader.isComplete ? Output([(winnerNames.name, key, cells)]) : nil
    }
}
