import EdgeMachine
import EdgeTypes

/// The cluster's revocations and bans. Each node keeps a copy through an `AccessFollower`.
///
/// Rows that have ended are dropped once a day. That changes the `generation`, and copies then
/// load the list again, so no deletion has to be remembered for a node that is away.
public struct AccessMachine: ShardStateMachine, ~Copyable {
    private enum Record: UInt8 { case changed, dropped, released }

    private static let userLimit = 5_000_000
    /// Users' own sign-outs stop here, so that they cannot crowd out bans.
    static let revocationLimit = 4_000_000
    static let pageRows = 1_000
    private static let sweepRows = 256
    private static let dayMs: Int64 = 86_400_000

    private var rows = NamedTable<AccessRow>()
    private var changes = VersionIndex()
    private var bans = VersionIndex()
    private var lastVersion: Int64 = 0
    private var generation: Int64 = 0

    // Not durable.
    private var earliestEndMs = AccessRow.never
    private var sweep: (after: Int64, dueMs: Int64, drops: Bool)?
    private var forgetting = Forgetting()

    public init() {}

    public var status: MachineStatus {
        MachineStatus(
            items: rows.count,
            timeMs: sweep == nil ? forgetting.wakeupMs(dueMs: sweepDueMs) : .max,
            monotonicMs: sweep?.dueMs ?? forgetting.retryMs)
    }

    // MARK: Commands

    public mutating func execute(_ command: Command, _ step: inout ShardStep) {
        let lengthMs = command.arguments.number("seconds").map { Int64($0) * 1_000 }
        let ok = Reply(ticket: command.ticket, shape: .ok)
        switch AccessCommand(rawValue: command.verb) {
        case .revoke:
            guard var (row, _) = find(command, limit: Self.revocationLimit, &step) else { return }
            // A token may have been issued with the time of the last revocation.
            row.revokedMs = max(row.revokedMs, step.timeMs) + 1
            let lifetimeMs = lengthMs ?? Int64(AccessCommand.defaultLifetimeSeconds) * 1_000
            row.keptUntilMs = max(row.keptUntilMs, row.revokedMs + lifetimeMs)
            commit(row, &step)
            step.reply(command.ticket, .integer(row.revokedMs))
        case .ban:
            guard case (var row, let user)? = find(command, limit: Self.userLimit, &step) else {
                return
            }
            let releases = command.arguments.text("release")?.lowercased() == "yes"
            guard step.maySend || !releases else {
                return step.fail(command.ticket, .tryAgain, "too many releases are under way")
            }
            (row.id, row.bannedMs, row.bannedUntilMs) = (user.idBytes, step.timeMs, AccessRow.never)
            if let lengthMs, lengthMs > 0 { row.bannedUntilMs = step.timeMs + lengthMs }
            commit(row, &step)
            if releases { commit(Record.released.rawValue, &step) { $0.put(user: user) } }
            step.reply(whenDelivered: ok)
        case .unban:
            // It is written even without a ban, which a copy may hold after the log has lost it.
            guard var (row, _) = find(command, limit: Self.userLimit, &step) else { return }
            (row.id, row.bannedMs, row.bannedUntilMs) = ([], 0, 0)
            row.keptUntilMs = max(row.keptUntilMs, step.timeMs)
            commit(row, &step)
            step.reply(whenDelivered: ok)
        case .access:
            guard let (row, _) = find(command, limit: nil, &step) else { return }
            let isBanned = row.bannedUntilMs > step.timeMs
            let hasEnd = isBanned && row.bannedUntilMs != AccessRow.never
            step.reply(
                command.ticket,
                .map([
                    .init("banned", .integer(isBanned ? 1 : 0)),
                    .init("until", hasEnd ? .integer(row.bannedUntilMs) : .null),
                    .init("revoked", row.revokedMs > 0 ? .integer(row.revokedMs) : .null),
                ]))
        case .bans: listBans(command, &step)
        case .changes: listChanges(command, &step)
        case nil: preconditionFailure("the core has checked the verb")
        }
    }

    /// The row of the command's user, or a blank one; nil if the command was rejected.
    private func find(_ command: Command, limit: Int?, _ step: inout ShardStep) -> (
        AccessRow, UserName
    )? {
        guard let user = command.arguments.read(at: 0, { UserName($0) }) else {
            step.fail(command.ticket, .badArgument, UserName.rule)
            return nil
        }
        let key = AccessKey(user).bits
        if let slot = rows.find(key) { return (rows[slot], user) }
        if let limit, rows.count >= limit || step.isDiskFull {
            step.fail(
                command.ticket, .full,
                "the journal is full, or \(limit) users are revoked or banned; free some space, "
                    + "or give USER.REVOKE fewer SECONDS")
            return nil
        }
        return (AccessRow(name: key), user)
    }

    private func listBans(_ command: Command, _ step: inout ShardStep) {
        let count = Int(command.arguments.number("count") ?? 100)
        let page = bans.slots(after: Int64(command.arguments.number("cursor") ?? 0), limit: count)
            .map { rows[$0] }
        let users = page.filter { $0.bannedUntilMs > step.timeMs }.map {
            Value.text(String(decoding: $0.id, as: UTF8.self))
        }
        let cursor = page.count < count ? 0 : page[count - 1].version
        step.reply(command.ticket, .array([.text(String(cursor)), .array(users)]))
    }

    private func listChanges(_ command: Command, _ step: inout ShardStep) {
        let (after, reload) = (
            command.arguments.number("after"), command.arguments.number("reload")
        )
        // A reply that waited would make every poll cost a sync of the journal.
        if command.arguments.number("generation") == UInt64(generation), after ?? 0 == lastVersion,
            reload == nil || lastVersion == 0
        {
            return step.replyAtOnce(command.ticket, .null)
        }
        step.reply(
            command.ticket,
            .array([
                .integer(generation), .integer(lastVersion), page(after: after),
                page(after: reload),
            ]))
    }

    /// The version of the page's last row, then three numbers for each row.
    private func page(after version: UInt64?) -> Value {
        guard let version else { return .null }
        let slots = changes.slots(after: Int64(version), limit: Self.pageRows)
        var numbers = [
            slots.count < Self.pageRows ? lastVersion : rows[slots[slots.count - 1]].version
        ]
        for slot in slots {
            let row = rows[slot]
            numbers += [row.name, row.revokedMs, row.bannedUntilMs]
        }
        return .array(numbers.map(Value.integer))
    }

    // MARK: Records

    /// Versions follow the time, so that they also grow after the log has lost its end.
    private mutating func commit(_ row: AccessRow, _ step: inout ShardStep) {
        var row = row
        row.version = max(lastVersion + 1, min(step.sortableMs, 1 << 50) << 10)
        commit(Record.changed.rawValue, &step) { row.write(to: &$0) }
    }

    public mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        var reader = FieldReader(record.bytes)
        switch Record(rawValue: record.type) {
        case .changed:
            let row = AccessRow(reading: &reader)
            guard reader.isComplete, row.version > lastVersion else { return false }
            lastVersion = row.version
            if let slot = rows.find(row.name) { unindex(slot) }
            index(rows.put(row))
        case .dropped:
            guard record.bytes.count % 8 == 0 else { return false }
            while reader.hasMore {
                guard let slot = rows.find(Int64(bitPattern: reader.bits())) else { continue }
                unindex(slot)
                rows.remove(slot)
            }
            generation += 1
        case .released:
            guard let user = reader.userName(), reader.isComplete else { return false }
            // Any shard may have orders of the user.
            let release = PoolRecord.released(user).record
            for shard in 0..<step.shards { step.send(release, to: ShardID(shard)) }
        case nil: return false
        }
        return true
    }

    private mutating func index(_ slot: Int) {
        let row = rows[slot]
        changes.append(row.version, slot: slot)
        if !row.id.isEmpty { bans.append(row.version, slot: slot) }
        earliestEndMs = min(earliestEndMs, row.endMs)
    }

    private mutating func unindex(_ slot: Int) {
        changes.remove(rows[slot].version)
        if !rows[slot].id.isEmpty { bans.remove(rows[slot].version) }
    }

    // MARK: Time

    private var sweepDueMs: UnixMs {
        earliestEndMs >= AccessRow.never ? .max : earliestEndMs + Self.dayMs
    }

    public mutating func tick(_ step: inout ShardStep) {
        if sweep == nil, forgetting.begin(dueMs: sweepDueMs, retentionMs: Self.dayMs, step) {
            (sweep, earliestEndMs) = ((0, 0, true), AccessRow.never)
        }
        guard let (after, _, drops) = sweep else { return }
        let page = changes.slots(after: after, limit: Self.sweepRows).map { rows[$0] }
        sweep = page.last.map { ($0.version, step.monotonicMs + ShardStep.workMs, drops) }
        var ended: [Int64] = []
        for row in page {
            if drops, row.endMs <= step.timeMs, step.mayForget(retentionMs: Self.dayMs) {
                ended.append(row.name)
            } else {
                earliestEndMs = min(earliestEndMs, row.endMs)
                if !drops { pullBack(row, &step) }
            }
        }
        guard !ended.isEmpty else { return }
        commit(Record.dropped.rawValue, &step) { for key in ended { $0.put(key) } }
    }

    /// A revocation in a false future would also end the tokens that are issued until then.
    private mutating func pullBack(_ row: AccessRow, _ step: inout ShardStep) {
        guard max(row.revokedMs, row.bannedMs) > step.timeMs + 1 else { return }
        var row = row
        let aheadMs = max(0, row.bannedMs - step.timeMs)
        row.revokedMs = min(row.revokedMs, step.timeMs + 1)
        row.bannedMs -= aheadMs
        if row.bannedUntilMs != AccessRow.never { row.bannedUntilMs -= aheadMs }
        commit(row, &step)
    }

    public mutating func timeWasSetBack(_ step: inout ShardStep) { sweep = (0, 0, false) }

    public mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep) {}

    // MARK: Snapshots

    public func beginSnapshot() -> (any SnapshotSection)? {
        guard lastVersion > 0 else { return nil }
        var head = FieldWriter()
        head.put(lastVersion)
        head.put(generation)
        return rows.beginSnapshot(head: head.bytes)
    }

    public mutating func load(_ reader: inout FieldReader) -> Bool {
        (lastVersion, generation) = (reader.integer(), reader.integer())
        while reader.hasMore { rows.put(AccessRow(reading: &reader)) }
        var previous: Int64 = 0
        for (version, slot) in rows.slots.map({ (rows[$0].version, $0) }).sorted(by: <) {
            guard version > previous, version <= lastVersion else { return false }
            previous = version
            index(slot)
        }
        return true
    }
}
