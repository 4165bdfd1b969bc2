public import EdgeMachine
import EdgeMemory
public import EdgeTypes

/// The distributed locks of one shard, with fencing tokens.
///
/// A token is greater than the shard's last one, and at least 1,024 times `ShardStep.sortableMs`.
/// So tokens also grow after the log itself has gone back, as in a restore from a
/// backup, and they stay below 2^53, which JavaScript and Lua can hold.
public struct LockMachine: ShardStateMachine, ~Copyable {
    /// The most locks that are held on one core.
    static let lockLimit = 1_000_000
    private static let tokensPerMs: Int64 = 1_024
    /// Tokens skip an hour after an accepted loss, in case the lost node's clock was ahead.
    private static let tokensAfterLoss = 3_600_000 * tokensPerMs
    private static let expiriesPerTick = 64

    private var locks = NamedTable<Lock>()
    private var lastToken: Int64 = 0
    // Only on the primary.
    private var isPrimary = false
    private var expiries = TimingWheel()
    private var waiters = LockWaiters()

    public init() {}

    public var status: MachineStatus {
        MachineStatus(
            items: locks.count, waiting: waiters.count,
            monotonicMs: min(expiries.nextDeadlineMs, waiters.nextDeadlineMs))
    }

    public var waitingTickets: [Ticket] { waiters.tickets }

    // MARK: Commands

    public mutating func execute(_ command: Command, _ step: inout ShardStep) {
        let name: Text64
        do { name = try command.arguments.key() } catch {
            return step.fail(command.ticket, .badArgument, error.description)
        }
        var slot = locks.find(name)
        // The wheel may be a tick late; a command is exact.
        if let held = slot, locks[held].deadlineMs <= step.monotonicMs {
            free(held, &step)
            slot = locks.find(name)
        }
        switch LockCommand(rawValue: command.verb) {
        case .acquire: acquire(name, slot, command, &step)
        case .renew: renew(slot, command, &step)
        case .release:
            guard let slot, isHeld(slot, by: command) else {
                return step.reply(command.ticket, items: .text("lost"))
            }
            free(slot, &step)
            step.reply(command.ticket, items: .text("released"))
        case .info: step.reply(command.ticket, info(slot, step))
        case .break:
            if let slot { free(slot, &step) }
            step.reply(command.ticket, .integer(slot == nil ? 0 : 1))
        case .abandon:
            let id = command.arguments.name("waiter")
            while let slot, let waiter = waiters.takeFirst(of: slot, where: { $0.id == id }) {
                reply("busy", slot, waiter.ticket, &step)
            }
            step.reply(command.ticket, .null)
        case nil: preconditionFailure("the core has checked the verb")
        }
    }

    private mutating func acquire(
        _ name: Text64, _ slot: Int?, _ command: Command, _ step: inout ShardStep
    ) {
        let owner = command.arguments.name(at: LockCommand.Place.owner)
        let ttlMs = Int64(command.arguments.number(at: LockCommand.Place.ttlOfAcquire) ?? 1)
        guard let slot else {
            guard step.mayGrow else {
                return step.fail(
                    command.ticket, .full,
                    "lock '\(name)' was not taken: the journal is full, or this event loop holds "
                        + "\(Self.lockLimit) locks; free some space or some locks")
            }
            return grant(name, to: owner, ttlMs: ttlMs, command.ticket, &step)
        }
        if locks[slot].owner == owner { return reply("repeat", slot, command.ticket, &step) }
        let waitMs = Int64(command.arguments.number("wait") ?? 0)
        if waitMs == 0 { return reply("busy", slot, command.ticket, &step) }
        guard step.mayWait, waiters.count(of: slot) < LockWaiters.queueLimit else {
            return step.fail(
                command.ticket, .full,
                "too many requests wait for lock '\(name)' (\(LockWaiters.queueLimit) a lock, "
                    + "\(DomainHost.waitingLimit) an event loop); try again without WAIT")
        }
        waiters.add(
            LockWaiters.Waiter(
                ticket: command.ticket, lock: slot, owner: owner, ttlMs: ttlMs,
                id: command.arguments.actor),
            waitMs: waitMs, nowMs: step.monotonicMs)
    }

    private mutating func renew(_ slot: Int?, _ command: Command, _ step: inout ShardStep) {
        guard let slot, isHeld(slot, by: command) else {
            return step.reply(command.ticket, items: .text("lost"), .null)
        }
        var lock = locks[slot]
        lock.ttlMs = Int64(command.arguments.number("ttl") ?? 1)
        // The same ttl needs no record: a new primary starts later, and grants it again.
        if lock.ttlMs == locks[slot].ttlMs { startTtl(slot, step) } else { commit(lock, &step) }
        step.reply(command.ticket, items: .text("renewed"), .integer(step.timeMs + lock.ttlMs))
    }

    private func info(_ slot: Int?, _ step: ShardStep) -> Value {
        .map([
            .init("owner", slot.map { .text(locks[$0].owner.description) } ?? .null),
            .init("token", slot.map { .integer(locks[$0].token) } ?? .null),
            .init("expires", slot.map { .integer(locks[$0].expiresMs(step)) } ?? .null),
            .init("waiters", .integer(Int64(slot.map { waiters.count(of: $0) } ?? 0))),
        ])
    }

    private func isHeld(_ slot: Int, by command: Command) -> Bool {
        let lock = locks[slot]
        return lock.owner == command.arguments.name(at: LockCommand.Place.owner)
            && UInt64(lock.token) == command.arguments.number(at: LockCommand.Place.token)
    }

    private mutating func grant(
        _ name: Text64, to owner: Text64, ttlMs: Int64, _ ticket: Ticket, _ step: inout ShardStep
    ) {
        let token = max(lastToken + 1, Self.token(atMs: step.sortableMs))
        commit(Lock(name: name, owner: owner, token: token, ttlMs: ttlMs), &step)
        step.reply(
            ticket, items: .text("acquired"), .integer(token), .integer(step.timeMs + ttlMs))
    }

    /// Passes a lock to its first waiter, or frees it if there is none.
    private mutating func free(_ slot: Int, _ step: inout ShardStep) {
        guard let next = waiters.takeFirst(of: slot) else {
            let name = locks[slot].name
            return commit(LockRecord.freed.rawValue, &step) { $0.put(name) }
        }
        grant(locks[slot].name, to: next.owner, ttlMs: next.ttlMs, next.ticket, &step)
        // The new owner may have sent its request again.
        while let retry = waiters.takeFirst(of: slot, where: { $0.owner == next.owner }) {
            reply("repeat", slot, retry.ticket, &step)
        }
    }

    private func reply(_ outcome: String, _ slot: Int, _ ticket: Ticket, _ step: inout ShardStep) {
        let token: Value = outcome == "busy" ? .null : .integer(locks[slot].token)
        let expiresMs = locks[slot].expiresMs(step)
        step.reply(ticket, items: .text(outcome), token, .integer(expiresMs))
    }

    private static func token(atMs timeMs: UnixMs) -> Int64 { min(timeMs, 1 << 50) * tokensPerMs }

    // MARK: Records

    private mutating func commit(_ lock: Lock, _ step: inout ShardStep) {
        commit(LockRecord.held.rawValue, &step) { lock.write(to: &$0) }
    }

    public mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        var reader = FieldReader(record.bytes)
        switch LockRecord(rawValue: record.type) {
        case .held:
            let lock = Lock(reading: &reader)
            guard reader.isComplete,
                lock.token > lastToken
                    || locks.find(lock.name).map({ locks[$0].token }) == lock.token
            else { return false }
            lastToken = max(lastToken, lock.token)
            let slot = locks.put(lock)
            if isPrimary { startTtl(slot, step) }
        case .freed:
            guard let slot = locks.find(reader.text()), reader.isComplete else { return false }
            expiries.remove(UInt32(slot))
            locks.remove(slot)
        case .skipped:
            let token = reader.integer()
            guard reader.isComplete, token > lastToken else { return false }
            lastToken = token
        case nil: return false
        }
        return true
    }

    // MARK: Time and roles

    @inline(__always)
    private mutating func startTtl(_ slot: Int, _ step: ShardStep) {
        startTtl(slot, timeMs: step.timeMs, monotonicMs: step.monotonicMs)
    }

    private mutating func startTtl(_ slot: Int, timeMs: UnixMs, monotonicMs: Int64) {
        var lock = locks[slot]
        // The clock is rounded down, and a lock must never end early.
        lock.deadlineMs = monotonicMs + lock.ttlMs + 1
        lock.promisedMs = timeMs + lock.ttlMs
        locks[slot] = lock
        expiries.remove(UInt32(slot))
        if expiries.isEmpty { expiries.start(atMs: monotonicMs) }
        expiries.insert(UInt32(slot), deadlineMs: lock.deadlineMs)
    }

    public mutating func tick(_ step: inout ShardStep) {
        for _ in 0..<Self.expiriesPerTick {
            guard let slot = expiries.nextExpired(nowMs: step.monotonicMs) else { break }
            free(Int(slot), &step)
        }
        for _ in 0..<Self.expiriesPerTick {
            guard let waiter = waiters.takeExpired(nowMs: step.monotonicMs) else { break }
            reply("busy", waiter.lock, waiter.ticket, &step)
        }
    }

    public mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep) {
        for ticket in waiters.tickets {
            step.fail(ticket, .tryAgain, "the lock's shard has moved; send the command again")
        }
        waiters = LockWaiters()
        expiries = TimingWheel()
        isPrimary = false
        guard case .primary(let lost) = role else { return }
        isPrimary = true
        if lost != .nothing { skipTokens(isAccepted: lost == .everything, &step) }
        for slot in locks.slots { startTtl(slot, step) }
    }

    /// Leaves out the tokens that lost entries may have held.
    ///
    /// Tokens follow the time, so those of lost entries are normally behind it. After a skip they are
    /// whole hours ahead of it, and the next primary keeps that lead.
    private mutating func skipTokens(isAccepted: Bool, _ step: inout ShardStep) {
        let now = Self.token(atMs: step.sortableMs)
        let isAhead = lastToken - now > 1_000 * Self.tokensPerMs
        guard isAhead || isAccepted else { return }
        let hours = isAhead ? (lastToken - now) / Self.tokensAfterLoss + 1 : 0
        let least = max(lastToken, now + hours * Self.tokensAfterLoss)
        let token = isAccepted ? least + Self.tokensAfterLoss : least
        commit(LockRecord.skipped.rawValue, &step) { $0.put(token) }
    }

    // MARK: Snapshots

    public func beginSnapshot() -> (any SnapshotSection)? {
        guard lastToken > 0 else { return nil }
        var head = FieldWriter()
        head.put(lastToken)
        return locks.beginSnapshot(head: head.bytes)
    }

    public mutating func load(_ reader: inout FieldReader) -> Bool {
        lastToken = reader.integer()
        while reader.hasMore {
            let lock = Lock(reading: &reader)
            guard lock.token <= lastToken else { return false }
            locks.put(lock)
        }
        return true
    }
}
