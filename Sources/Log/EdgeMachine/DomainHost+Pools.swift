import EdgeCluster
public import EdgeMemory
public import EdgeTypes

/// A `PoolNotice` for one of a core's shards.
public struct ShardNotice: Sendable {
    let local: Int
    let notice: PoolNotice
}

/// What a machine has passed to the pools: see `ShardStep.passToPools`.
public struct PoolWork: Sendable {
    public let shard: ShardID
    /// `ShardStep.sequence` at that time.
    public let sequence: UInt64
    public let body: any Sendable
}

/// The exchange between the pools and the domain that holds money: see `Clearance`.
///
/// Every entry point of the host takes the waiting notices first. So a machine sees notices and
/// records in the order of the log, on the primary as on its backups.
extension DomainHost {
    /// Takes the notices of entries that were replayed.
    public mutating func takeNotices(_ log: inout ShardLog) {
        for item in log.notices {
            guard let place = moneyPlace else { break }
            if case .applied = item.notice, machines[index(item.local, place)] == nil { continue }
            let machine = machine(item.local, place)
            begin(item.local, place, log)
            machine.observe(item.notice, &step)
            precondition(step.records.isEmpty && step.replies.isEmpty, "observe only changes state")
            enqueueMessages(item.local, isPrimary: machine.isPrimary, log)
            recount(machine, item.local, place)
        }
        log.notices.removeAll(keepingCapacity: true)
    }

    /// Takes the notices of entries that this core has appended.
    @inline(__always)
    mutating func takeNotices(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        guard !log.notices.isEmpty else { return }
        for item in log.notices {
            guard let place = moneyPlace, log.isLocal(log.shards[item.local].id) else { continue }
            if case .applied = item.notice { continue }
            let machine = machine(item.local, place)
            if !machine.isPrimary {
                start(machine, item.local, place, .nothing, &log, into: &effects)
            }
        }
        takeNotices(&log)
    }

    /// Passes requests between the pools and the machines until none is left.
    ///
    /// - Parameter resume: executes a request in the pools.
    public mutating func exchange(
        _ log: inout ShardLog, into effects: inout EffectBuffer,
        resume: (inout ClearedRequest, inout ShardLog, inout EffectBuffer) -> Void
    ) {
        guard let domain = moneyPlace.map({ domains[$0].id }) else {
            preconditionFailure("no domain holds money")
        }
        while !log.clearances.isEmpty || hasClearedRequests {
            var (clearances, cleared) = ([Clearance](), [ClearedRequest]())
            swap(&clearances, &log.clearances)
            swap(&cleared, &step.cleared)
            for var request in cleared {
                resume(&request, &log, &effects)
                guard request.verdict == .secured else { continue }
                let call = LocalCall(shard: request.clearance.shard, domain: domain, body: request)
                serve(call, &log, into: &effects)
            }
            for clearance in clearances {
                let call = LocalCall(shard: clearance.shard, domain: domain, body: clearance)
                serve(call, &log, into: &effects)
            }
        }
    }

    /// Replies to the machines' `ArchiveCheck`s.
    ///
    /// - Parameter passes: true if the order is archived, and the store has the sequence.
    public mutating func serveChecks(
        _ log: inout ShardLog, into effects: inout EffectBuffer, passes: (OrderID, UInt64) -> Bool
    ) {
        while var check = step.checks.popLast(), let place = moneyPlace {
            check.orders.removeAll { !passes($0.order, $0.sequence) }
            guard !check.orders.isEmpty, log.isLocal(check.shard), log.isLeased(check.shard) else {
                continue
            }
            let call = LocalCall(shard: check.shard, domain: domains[place].id, body: check)
            serve(call, &log, into: &effects)
        }
    }

    /// Removes what the machines have passed to the pools, oldest first.
    public mutating func takePoolWork() -> [PoolWork] { Swift.exchange(&step.poolWork, with: []) }

    /// False once half of a shard's outbox is in use. The rest is kept for records that must go.
    public func hasSpareOutbox(_ local: Int) -> Bool {
        outboxes[local].count < ShardOutbox.limit / 2
    }

    public var hasPoolWork: Bool { !step.poolWork.isEmpty }
    public var hasChecks: Bool { !step.checks.isEmpty }
    public var hasClearedRequests: Bool { !step.cleared.isEmpty }
}
