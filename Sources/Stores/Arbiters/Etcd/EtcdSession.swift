import EdgeCluster
import EdgeReconciler
import EdgeStores
import EdgeTypes

/// A process's conversation with etcd: it picks a member, keeps the mirror up to date, and guards
/// every change against an etcd that has lost decisions. Use it from one thread at a time.
final class EtcdSession {
    /// A transaction's conditions failed. `run` refreshes the mirror and starts again.
    struct Conflict: Error {}

    /// A write that takes effect only if the key has the expected value; nil: if it does not exist.
    struct Swap {
        let key: String
        let expected: String?
        let value: String
    }

    let address: EtcdAddress
    private(set) var mirror = EtcdMirror()
    var memory = ArbiterMemory()
    /// The identity of the arbiter that `memory` is about; nil until the process has used one.
    var identity: String?
    /// How often the mirror was discarded. Revisions from before and after cannot be compared.
    private(set) var reloads: UInt64 = 0
    /// The id of the etcd cluster that replied last.
    private(set) var clusterID = ""
    /// The requests that etcd has replied to, apart from those that set up a connection.
    private(set) var replies = 0
    private var connection: EtcdConnection?
    private var memberIndex = 0
    private var timeoutMs = EtcdSession.timeoutsMs.lowerBound
    /// Timeouts since the last call that succeeded.
    private var timeouts = 0
    private var isClosed = false
    /// Checking a password is expensive for etcd, so a denied login is repeated once a second.
    private var denial: (text: String, until: ContinuousClock.Instant)?

    /// A silent member is left soon, and so is the next one, which may have passed the request on to
    /// a dead leader. From then on the limit doubles after each timeout, for large transfers.
    private static let timeoutsMs = 2_000...8_000
    /// A call makes no further attempt after this time.
    private static let patience = Duration.seconds(6)
    /// For the keys and values of one transaction. etcd takes 1.5 MiB by default.
    private static let transactionBytes = 1 << 20

    init(_ address: EtcdAddress) { self.address = address }

    var member: String { address.members[memberIndex] }

    func close() { (connection, isClosed) = (nil, true) }

    /// Runs `body`, and repeats it after a conflict or on another member. It must be idempotent.
    func run<T>(_ body: () throws -> T) throws -> T {
        guard !isClosed else { throw StoreError.unreachable("the connection to etcd was closed") }
        let deadline = ContinuousClock.now + Self.patience
        var (failures, isStale, hasRenewed) = (0, false, false)
        var problem = StoreError.locked("etcd is busy: other nodes keep changing the same keys")
        repeat {
            do {
                connection?.timeoutMs = timeoutMs
                if connection == nil { try connect() } else if isStale { try refresh() }
                let result = try body()
                timeouts = 0
                timeoutMs = max(timeoutMs * 3 / 4, Self.timeoutsMs.lowerBound)
                return result
            } catch is Conflict {
                isStale = true
            } catch is EtcdConnection.Expired {
                problem = .unreachable("etcd at \(member) ended the connection or the login")
                if hasRenewed { leaveMember(&failures) }
                (connection, hasRenewed) = (nil, true)
            } catch let error as StoreError {
                switch error {
                case .unreachable, .badURL, .untrusted:
                    // A member without a leader says more than one that is down.
                    if !problem.isEtcdWithoutLeader { problem = error }
                case .denied:
                    // The next call logs in again, perhaps with a replaced account.
                    connection = nil
                    throw error
                default: throw error
                }
                leaveMember(&failures)
            }
        } while failures < address.members.count && ContinuousClock.now < deadline
        throw problem
    }

    private func leaveMember(_ failures: inout Int) {
        if let connection { noteTimeout(of: connection) }
        connection = nil
        memberIndex = (memberIndex + 1) % address.members.count
        failures += 1
    }

    private func noteTimeout(of connection: EtcdConnection) {
        guard connection.hasTimedOut else { return }
        timeouts += 1
        if timeouts > 1 { timeoutMs = min(2 * timeoutMs, Self.timeoutsMs.upperBound) }
    }

    /// A connection is kept only once it has been checked for a restore.
    private func connect() throws {
        if let denial, ContinuousClock.now < denial.until { throw StoreError.denied(denial.text) }
        let opened = EtcdConnection(member, address, timeoutMs: timeoutMs)
        connection = opened
        let counted = replies
        defer { replies = counted }
        do {
            try opened.logIn(as: address.account)
            // The index is read after the revision, so the lead is never underestimated.
            let revision = try refresh()
            if let lead = mirror.state?.indexLead, let index = try raftIndex(),
                index - revision < lead
            {
                try markRestored()
            }
        } catch {
            if case StoreError.denied(let text) = error { denial = (text, .now + .seconds(1)) }
            noteTimeout(of: opened)
            connection = nil
            throw error
        }
    }

    // MARK: Requests

    private func post<Reply: Decodable>(_ path: String, _ body: String) throws -> Reply {
        guard let connection else { preconditionFailure("a request outside of `run`") }
        let reply: Reply = try connection.post(path, body)
        replies += 1
        return reply
    }

    func send(_ transaction: EtcdTransaction) throws -> EtcdReply {
        let reply: EtcdReply = try post("kv/txn", transaction.json(prefix: address.prefix))
        guard reply.revision > 0 else { throw StoreError.badURL("\(member) is not an etcd member") }
        clusterID = reply.clusterID
        return reply
    }

    /// Nil if the user may not see the member's status.
    func raftIndex() throws -> Int64? {
        struct Status: Decodable { let raftIndex: String }
        do {
            return Int64(try (post("maintenance/status", "{}") as Status).raftIndex)
        } catch StoreError.denied {
            return nil
        }
    }

    /// Brings the mirror up to date with one linearizable read. It reads no history, so compaction
    /// does not affect it.
    ///
    /// - Returns: etcd's revision.
    @discardableResult
    func refresh() throws -> Int64 {
        var reply = try send(
            EtcdTransaction(
                conditions: [
                    mirror.unchanged(EtcdKey.head),
                    .value(EtcdKey.state, mirror.entries[EtcdKey.state]?.value),
                ],
                otherwise: [.get(EtcdKey.state), .get(EtcdKey.head), .getAll(after: mirror.head)]))
        var changed = reply.entries(prefix: address.prefix)
        let continues =
            changed[EtcdKey.state] == mirror.entries[EtcdKey.state]
            && changed[EtcdKey.head]?.revision ?? 0 >= mirror.head
        if !reply.hasSucceeded, !continues, mirror.head > 0 {
            reply = try send(EtcdTransaction(then: [.getAll(after: 0)]))
            changed = reply.entries(prefix: address.prefix)
            mirror = EtcdMirror()
            if identity != nil { reloads += 1 }
        }
        try mirror.take(changed)
        if mirror.state?.identity == identity, memory.isAhead(of: mirror.position) {
            try markRestored()
        }
        return reply.revision
    }

    /// Runs operations if the state is as in the mirror, and etcd has all that this process has seen.
    ///
    /// A node's start writes its report, so no change of its previous process is applied after that.
    @discardableResult
    func commit(
        _ operations: [EtcdTransaction.Operation], if conditions: [EtcdTransaction.Condition] = []
    ) throws -> EtcdReply {
        let seen = isAccepted && !memory.owesReport(at: mirror.position) ? memory.seen : nil
        var guards: [EtcdTransaction.Condition] = [
            .value(EtcdKey.state, mirror.entries[EtcdKey.state]?.value),
            .writtenSince(EtcdKey.head, seen?.revision ?? 0),
        ]
        if let own = memory.own { guards.append(mirror.unchanged(EtcdKey.report(own.name))) }
        let reply = try send(
            EtcdTransaction(
                conditions: guards + conditions, then: operations + [.put(EtcdKey.head, "")]))
        guard reply.hasSucceeded else { throw Conflict() }
        if let seen {
            memory.note(ArbiterPosition(generation: seen.generation, revision: reply.revision))
        }
        return reply
    }

    /// Has etcd decide each swap by itself, in order, with one request for up to 1,024 of them.
    ///
    /// - Parameter mayHaveWritten: set by each request, unless its conditions fail. etcd may apply a
    ///   transaction although it replies with an error.
    /// - Returns: the value of each key after its swap.
    @discardableResult
    func swap(_ swaps: [Swap], _ mayHaveWritten: inout Bool) throws -> [String?] {
        var values: [String?] = []
        while values.count < swaps.count {
            let batch = firstBatch(of: swaps[values.count...])
            let operations = batch.map { swap in
                EtcdTransaction.Operation.nested(
                    EtcdTransaction(
                        conditions: [.value(swap.key, swap.expected)],
                        then: [.put(swap.key, swap.value)], otherwise: [.get(swap.key)]))
            }
            let before = exchange(&mayHaveWritten, with: true)
            let reply: EtcdReply
            do { reply = try commit(EtcdTransaction.grouped(operations)) } catch let conflict
                as Conflict
            {
                mayHaveWritten = before
                throw conflict
            }
            let replies = reply.nested.flatMap(\.nested)
            guard replies.count == batch.count else {
                throw StoreError.unknownOutcome("etcd at \(member) sent an incomplete reply")
            }
            values += zip(batch, replies).map { swap, reply -> String? in
                reply.hasSucceeded
                    ? swap.value : reply.entries(prefix: address.prefix)[swap.key]?.value
            }
        }
        return values
    }

    /// etcd rejects a transaction that writes a key twice.
    private func firstBatch(of swaps: ArraySlice<Swap>) -> ArraySlice<Swap> {
        var (keys, bytes) = (Set<String>(), 0)
        return swaps.prefix(EtcdTransaction.mostOperations).prefix { swap in
            bytes += swap.value.utf8.count + (swap.expected?.utf8.count ?? 0)
            bytes += 3 * (address.prefix.utf8.count + swap.key.utf8.count)
            return (keys.isEmpty || bytes <= Self.transactionBytes)
                && keys.insert(swap.key).inserted
        }
    }
}
