import EdgeCluster
public import EdgeMemory
public import EdgeTypes

/// Runs the state machines of one core's domains, one machine for each domain and shard.
///
/// It does what all domains have in common: routing, leases, the protocol check, appending records,
/// choosing what a reply waits for, deadlines, outboxes and snapshots. A machine is made when its
/// shard first needs it, so a core that uses no domain pays one test a step.
public struct DomainHost: ~Copyable {
    /// The most requests that wait in the machines of one core.
    public static let waitingLimit = 65_536

    /// `ShardStep.workLeft` is set to this once in `ShardStep.workMs`. Backups must apply what the work
    /// appends before they see later grabs, so it is paced and not only cut into steps.
    private static let workPerPeriod = 512

    let domains: [Domain]
    /// The place of the domain with `Domain.holdsMoney`.
    let moneyPlace: Int?
    /// By `local * domains.count` plus the domain's place in `domains`.
    var machines: [AnyMachine?]
    /// By local shard.
    var outboxes: [ShardOutbox]
    var creditAges: [CreditAges]
    /// The local shards whose outbox may have something to send in this step.
    var sending: [Int] = []
    /// When unacknowledged records are sent again, by the monotonic clock.
    var resendMs = Int64.max
    /// The local shards whose outbox may have heard acknowledgements that their log lacks.
    var hearing: [Int] = []
    /// When a busy core logs those next, by the monotonic clock.
    var loggingMs: Int64 = 0
    /// By local shard: the signals that wait for the outbox, oldest first.
    var undelivered: [ArraySlice<UndeliveredSignal>]
    /// The losses that their shards' logs do not record yet.
    var losses: [UnrecordedLoss] = []
    /// One for each of `domains`.
    public internal(set) var counters: [DomainCounters]
    /// False until the first machine is made.
    public internal(set) var isInUse = false
    private(set) var waiting = 0
    private var workRenewedMs: Int64 = 0
    /// The number of the last beat before the last tick.
    private var beat: Int64 = -1
    /// By index in `machines`: when a primary has work, by the wall clock and by the monotonic one.
    private var wallTimes: DueTimes
    private var monotonicTimes: DueTimes
    private var wakeup: (timeMs: UnixMs, monotonicMs: Int64) {
        (wallTimes.earliest, monotonicTimes.earliest)
    }
    /// The wall-clock time that stands for `wakeup.monotonicMs` in the step's deadline.
    private var announcedMs = UnixMs.max
    /// Reused from call to call.
    var step = ShardStep()
    /// As in `RequestBatch`.
    public var isBusy: Bool {
        get { step.isBusy }
        set { step.isBusy = newValue }
    }
    private let passing = PassedByAddress()

    public init(_ domains: [Domain], shards: Int) {
        precondition(Set(domains.map(\.id)).count == domains.count)
        self.domains = domains
        moneyPlace = domains.firstIndex(where: \.holdsMoney)
        machines = Array(repeating: nil, count: domains.count * shards)
        wallTimes = DueTimes(count: domains.count * shards)
        monotonicTimes = DueTimes(count: domains.count * shards)
        outboxes = Array(repeating: ShardOutbox(), count: shards)
        creditAges = Array(repeating: CreditAges(), count: shards)
        undelivered = Array(repeating: [], count: shards)
        counters = domains.map { DomainCounters(name: $0.name) }
    }

    /// The requests that wait in machines. Allocates.
    public var waitingTickets: [Ticket] {
        let held = undelivered.joined().compactMap { ($0.body as? DeliveredReply)?.reply.ticket }
        return held + (waiting == 0 ? [] : machines.flatMap { $0?.waitingTickets ?? [] })
    }

    // MARK: Commands

    /// Executes a request with `Operation.domain`, or forwards it to its shard's primary.
    public mutating func execute(
        _ request: Request, _ envelope: DomainCommand, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let place = place(of: envelope.domain),
            Int(envelope.verb) < domains[place].commands.count,
            request.user <= UserID(log.placement.shards)
        else { return reject(request, .tryAgain, "this node does not know the command", &effects) }
        let declared = domains[place].commands[Int(envelope.verb)]
        guard log.spoken >= declared.protocolVersion else {
            let text =
                "\(declared.spec.isInternal ? "this request" : declared.spec.title) needs protocol "
                + "\(declared.spec.protocolVersion) on every "
                + "node, and the cluster speaks \(log.spoken); finish the upgrade"
            return reject(request, .tryAgain, text, &effects)
        }
        var shard =
            request.user == 0 ? log.placement.home(of: request.pool) : ShardID(request.user - 1)
        if declared.locate == nil, !log.isLocal(shard) {
            return log.forward(request, .command(envelope), to: shard, into: &effects)
        }
        let arguments: CommandArguments
        do {
            arguments = try CommandArguments(declared.arguments, encoded: envelope.arguments)
            if let locate = declared.locate { shard = try locate(arguments, log.placement.shards) }
        } catch { return reject(request, .badArgument, error.description, &effects) }
        if let rejection = arguments.regionRejection(declared, log) {
            return reject(request, rejection.code, rejection.text, &effects)
        }
        guard log.isLocal(shard) else {
            var request = request
            request.user = UserID(shard) + 1
            return log.forward(request, .command(envelope), to: shard, into: &effects)
        }
        guard log.isLeased(shard) else { return log.refuseUnleased(request.ticket, into: &effects) }
        takeNotices(&log, into: &effects)
        let page = Command.Page(
            position: UInt32(truncatingIfNeeded: request.requestHash),
            count: Int(min(max(request.quantity, 1), 1_000)))
        let local = log.placement.localIndex(of: shard)
        // A read leaves no machine behind, or one listing would make one on every shard.
        let isPassing = declared.effect == .read && machines[index(local, place)] == nil
        let machine = isPassing ? domains[place].makeMachine() : machine(local, place)
        if !machine.isPrimary { start(machine, local, place, .nothing, &log, into: &effects) }
        counters[place].commands &+= 1
        begin(local, place, log)
        // `begin` cannot see a passing machine.
        step.isPrimary = true
        swap(&step.spareItems, &effects.spareItems)
        machine.execute(
            Command(ticket: request.ticket, verb: envelope.verb, arguments: arguments, page: page),
            &step)
        swap(&step.spareItems, &effects.spareItems)
        finish(machine, local, place, &log, into: &effects)
        if step.outboxRequest != nil, let request = step.outboxRequest.take() {
            perform(request, local, &log, into: &effects)
        }
    }

    private func reject(
        _ request: Request, _ code: ErrorCode, _ text: String, _ effects: inout EffectBuffer
    ) {
        effects.fail(request.ticket, code, text, waits: false)
    }

    /// Applies a record that another process has appended.
    public mutating func replay(
        _ record: DomainRecord, _ header: EntryHeader, _ log: inout ShardLog
    ) throws(ReplayError) {
        let local = try log.follow(header)
        guard record.domain == ShardOutbox.domain || place(of: record.domain) != nil else {
            let reason = "domain \(record.domain.rawValue) is unknown; a later release wrote it"
            throw ReplayError(header: header, reason: reason)
        }
        guard apply(record, local, header, log) else {
            throw ReplayError(header: header, reason: "a domain's record does not follow")
        }
        if record.domain == moneyPlace.map({ domains[$0].id }) { log.hasWallets = true }
        log.advance(local, header)
    }

    /// Applies a record that no machine of this core has decided on.
    mutating func apply(
        _ record: DomainRecord, _ local: Int, _ header: EntryHeader, _ log: borrowing ShardLog
    ) -> Bool {
        if record.domain == ShardOutbox.domain {
            return outboxes[local].apply(record, on: header.shard)
        }
        guard let place = place(of: record.domain) else { return false }
        // Numbers may be missing from a log that was rebuilt from the store: version 0.3.0 stored
        // winners' notices without their origins.
        if let origin = record.origin,
            Int(origin.shard) >= log.placement.shards || outboxes[local].hasReceived(origin)
        {
            return false
        }
        let machine = machine(local, place)
        begin(local, place, log)
        (step.timeMs, step.sequence) = (header.timeMs, header.sequence)
        guard machine.apply(record, &step) else { return false }
        precondition(step.records.isEmpty && step.replies.isEmpty, "apply only changes state")
        if let origin = record.origin { outboxes[local].didReceive(origin) }
        counters[place].records &+= 1
        enqueueMessages(local, isPrimary: machine.isPrimary, log)
        recount(machine, local, place)
        return true
    }

    // MARK: Roles

    /// This core is the shard's primary from now on.
    public mutating func startServing(
        _ local: Int, _ lost: LostEntries, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        outboxes[local].startServing()
        beginAfterLoss(local, &log, into: &effects)
        takeNotices(&log)
        for place in domains.indices {
            // After such a loss, even a domain without records here may have had some.
            let needsOne = lost == .everything && domains[place].isDurable
            guard let machine = needsOne ? machine(local, place) : machines[index(local, place)]
            else { continue }
            start(machine, local, place, lost, &log, into: &effects)
        }
        outboxes[local].sendAgain()
        if outboxes[local].count > 0 { sending.append(local) }
    }

    /// This core is no longer the shard's primary.
    public mutating func stopServing(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        takeNotices(&log, into: &effects)
        abandonUndelivered(local, log, into: &effects)
        forgetLoss(local)
        outboxes[local].forgetHeard()
        creditAges[local] = CreditAges()
        for place in domains.indices {
            guard let machine = machines[index(local, place)], machine.isPrimary else { continue }
            machine.isPrimary = false
            begin(local, place, log)
            step.isPrimary = true
            machine.roleChanged(to: .backup, &step)
            precondition(step.records.isEmpty, "only a primary appends")
            finish(machine, local, place, &log, into: &effects)
        }
    }

    /// Drops everything that is held of a shard that is not served.
    public mutating func discard(_ local: Int) {
        forgetLoss(local)
        outboxes[local] = ShardOutbox()
        for place in domains.indices {
            counters[place].items -= machines[index(local, place)]?.counted.items ?? 0
            counters[place].bytes -= machines[index(local, place)]?.counted.bytes ?? 0
            counters[place].retired -= machines[index(local, place)]?.counted.retired ?? 0
            machines[index(local, place)] = nil
        }
    }

    mutating func start(
        _ machine: AnyMachine, _ local: Int, _ place: Int, _ lost: LostEntries,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        machine.isPrimary = true
        begin(local, place, log)
        machine.roleChanged(to: .primary(lost), &step)
        if log.hasFutureStamps(local) { machine.timeWasSetBack(&step) }
        finish(machine, local, place, &log, into: &effects)
    }

    // MARK: Time

    /// Informs the machines of a served shard whose time has just been set back.
    public mutating func timeWasSetBack(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        takeNotices(&log)
        for place in domains.indices {
            guard let machine = machines[index(local, place)], machine.isPrimary else { continue }
            begin(local, place, log)
            machine.timeWasSetBack(&step)
            finish(machine, local, place, &log, into: &effects)
        }
    }

    /// Does what is due, and brings the step's deadline forward to the next thing that will be.
    public mutating func tick(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        takeNotices(&log, into: &effects)
        let (wallMs, monotonicMs) = (log.now.wallMs, Int64(log.now.monotonicNs / 1_000_000))
        step.isOnBeat = !step.isBusy || monotonicMs / ShardStep.beatMs != beat
        beat = monotonicMs / ShardStep.beatMs
        if wallMs >= wakeup.timeMs || monotonicMs >= wakeup.monotonicMs {
            if monotonicMs - workRenewedMs >= ShardStep.workMs {
                (step.workLeft, workRenewedMs) = (Self.workPerPeriod, monotonicMs)
            }
            var index = -1
            while true {
                index = min(
                    wallTimes.firstDue(at: wallMs, from: index + 1),
                    monotonicTimes.firstDue(at: monotonicMs, from: index + 1))
                guard index < machines.count else { break }
                tick(index, &log, into: &effects)
            }
        }
        logHeardIfDue(&log, into: &effects)
        sendBatches(&log, into: &effects)
        var dueMs = UnixMs.max
        // If the load ends, what is heard is logged on the next beat.
        let nextMs = min(wakeup.monotonicMs, hearing.isEmpty ? .max : (beat + 1) * ShardStep.beatMs)
        if nextMs != .max { dueMs = wallMs + max(0, nextMs - monotonicMs) }
        // The two clocks tick apart. A deadline that changed with every step would reset a timer.
        if announcedMs <= wallMs || abs(dueMs - announcedMs) > 2 { announcedMs = dueMs }
        effects.nextDeadlineMs = min(effects.nextDeadlineMs, wakeup.timeMs, announcedMs)
        // These must get steps even if the wall clock is set back.
        if waiting > 0 || resendMs != .max || !hearing.isEmpty { effects.awaitsFrames = true }
    }

    private mutating func tick(
        _ index: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let machine = machines[index], machine.isPrimary else {
            return wake(index, at: (.max, .max))
        }
        let (local, place) = index.quotientAndRemainder(dividingBy: domains.count)
        begin(local, place, log)
        let due = machine.counted.wakeup
        if step.timeMs >= due.timeMs || step.monotonicMs >= due.monotonicMs {
            guard log.isLeased(log.shards[local].id) else {
                return wake(index, at: (.max, step.monotonicMs + 50))
            }
            machine.tick(&step)
        }
        finish(machine, local, place, &log, into: &effects)
    }

    private mutating func wake(_ index: Int, at due: (timeMs: UnixMs, monotonicMs: Int64)) {
        // A timing wheel with work left says `Int64.min`.
        wallTimes.set(index, to: max(0, due.timeMs))
        monotonicTimes.set(index, to: max(0, due.monotonicMs))
    }

    // MARK: One call of a machine

    func place(of domain: DomainID) -> Int? { domains.indices.first { domains[$0].id == domain } }

    func index(_ local: Int, _ place: Int) -> Int { local * domains.count + place }

    mutating func machine(_ local: Int, _ place: Int) -> AnyMachine {
        if let machine = machines[index(local, place)] { return machine }
        let machine = domains[place].makeMachine()
        machines[index(local, place)] = machine
        isInUse = true
        return machine
    }

    mutating func begin(_ local: Int, _ place: Int, _ log: borrowing ShardLog) {
        step.domain = domains[place].id
        step.timeMs = max(log.now.wallMs, log.shards[local].timeMs)
        step.monotonicNs = log.now.monotonicNs
        (step.setBack, step.nodeMs, step.verdict) = (log.setBacks[local], log.now.wallMs, log.time)
        (step.shard, step.shards) = (log.shards[local].id, log.placement.shards)
        step.sequence = log.shards[local].sequence
        step.isPrimary = machines[index(local, place)]?.isPrimary ?? false
        step.mayAddItems = counters[place].items < domains[place].itemLimit
        step.hasMemory =
            step.mayAddItems && counters[place].bytes < domains[place].byteLimit
            && !log.lacksOnlyMemory
        step.isDiskFull = log.isDiskFull && domains[place].isDurable
        step.mayWait = waiting < Self.waitingLimit
        step.maySend = outboxes[local].count < ShardOutbox.limit
        step.maySendInGroup =
            step.maySend
            || outboxes[local].count(to: ShardGroup(of: step.shard)) < ShardOutbox.limit
        step.staysInGroup = false
        step.spoken = log.spoken
    }

    /// Appends the call's records, and passes on its replies and messages.
    mutating func finish(
        _ machine: AnyMachine, _ local: Int, _ place: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let shard = log.shards[local].id
        for record in step.records { log.append(.record(record), to: shard, into: &effects) }
        counters[place].records &+= UInt64(step.records.count)
        if place == moneyPlace { log.hasWallets = true }
        if !step.records.isEmpty { step.records.removeAll(keepingCapacity: true) }
        let stream = log.durableStream(local)
        if step.replies.count > 1 { step.replies.reverse() }
        while let answer = step.replies.popLast() {
            if let error = answer.error, case .text(let text) = answer.body {
                log.counters.errors &+= 1
                let isMemory = error == .full && log.lacksOnlyMemory
                effects.fail(
                    answer.ticket, error, isMemory ? ShardLog.memoryFull : text, waits: false)
            } else {
                let waits = domains[place].isDurable && answer.waits
                effects.answer(answer.ticket, answer.body, waits: waits, stream: stream)
            }
        }
        enqueueMessages(local, isPrimary: machine.isPrimary, log)
        if !step.signals.isEmpty { passSignals(local, log, into: &effects) }
        recount(machine, local, place)
    }

    mutating func recount(_ machine: AnyMachine, _ local: Int, _ place: Int) {
        let status = machine.status
        counters[place].items += status.items - machine.counted.items
        counters[place].bytes += status.bytes - machine.counted.bytes
        counters[place].retired += status.retired - machine.counted.retired
        counters[place].stuck += status.stuck - machine.counted.stuck
        counters[place].cases += status.cases - machine.counted.cases
        waiting += status.waiting - machine.counted.waiting
        machine.counted = status
        wake(index(local, place), at: machine.isPrimary ? status.wakeup : (.max, .max))
    }
}

/// What one core has counted of a domain.
public struct DomainCounters: Sendable {
    public let name: String
    /// The items in memory, on primaries and backups.
    public var items = 0
    public var bytes = 0
    public var retired = 0
    /// See `MachineStatus.stuck`.
    public var stuck = 0
    public var cases = 0
    public var commands: UInt64 = 0
    public var records: UInt64 = 0
}
