import EdgeCore
import EdgeMachine
import EdgeReplica
import EdgeTypes
import Pools
import Procedures

/// Operators who revoke, ban and unban, and on each node the server's `AccessMonitor`.
///
/// Its oracle: a copy that has caught up holds all that was acknowledged before it asked, a node
/// lets tokens spend only once its copy has caught up, and a node whose copy has a ban lets that user
/// win nothing. `PrizeClients` covers tiers and eligibility.
final class AccessWorkload: DomainWorkload {
    static let name = "access"

    static func faulty(_ domain: Domain) -> Domain {
        domain.with {
            FaultyMachine(
                inner: AccessMachine(), defect: .ignoredCommand(verb: AccessCommand.ban.rawValue))
        }
    }

    /// The verdict that a token must get from now on.
    private struct Promise {
        let user: String
        let issuedMs: UnixMs
        let verdict: AccessList.Verdict
    }

    private struct Copy {
        var boot: Int
        var monitor: AccessMonitor
        var wasComplete = false
        /// How many promises it was last checked against.
        var checked = 0
    }

    private unowned let driver: DomainDriver
    private let prizes: PrizeClients
    private var copies: [Int: Copy] = [:]
    private var promises: [Promise] = []
    private var isOperating = true

    init(_ driver: DomainDriver) {
        self.driver = driver
        prizes = PrizeClients(driver)
        driver.after(ms: driver.below(500)) { [unowned self] in
            operate(0)
            poll()
        }
    }

    var isFinished: Bool {
        !isOperating && prizes.isFinished && copies.values.contains { $0.checked == promises.count }
    }

    func ended() { prizes.ended() }

    /// Each turn has a user of its own, because a late copy of a command may undo the next command.
    private func operate(_ turn: Int) {
        guard driver.isBusy || turn < 3 else { return isOperating = false }
        let user = turn % 2 == 0 ? "\(9_000 + turn)" : "user-\(turn)"
        func next(_ verdict: AccessList.Verdict?, issuedMs: UnixMs = 0) {
            if let verdict {
                promises.append(Promise(user: user, issuedMs: issuedMs, verdict: verdict))
            }
            driver.after(ms: driver.below(1_500)) { [unowned self] in operate(turn + 1) }
        }
        switch turn % 3 {
        case 0:
            driver.insist(["user.revoke", user]) { next(.revoked, issuedMs: ($0.number ?? 0) - 1) }
        case 1: driver.insist(["user.ban", user]) { _ in next(.banned) }
        default:
            let copies = OpenCopies()
            driver.send(DomainCall(["user.ban", user], driver.world), watcher: copies) {
                [unowned self] _ in
                driver.after(ms: 400) { [unowned self] in
                    let isSettled = copies.count == 0
                    driver.insist(["user.unban", user]) { _ in next(isSettled ? .allowed : nil) }
                }
            }
        }
    }

    private func poll() {
        guard !isFinished else { return }
        driver.after(ms: UInt64(AccessFollower.pollMs)) { [unowned self] in poll() }
        for node in driver.world.nodes
        where node.isRunning && node.acceptsConnections && !node.cores[0].isHeldBack {
            let nowMs = Self.monotonicMs(node)
            if copies[node.index]?.boot != node.boot {
                let monitor = AccessMonitor(
                    saved: nil, verifiesTokens: true, nowMs: nowMs)
                copies[node.index] = Copy(boot: node.boot, monitor: monitor)
                for core in node.cores { core.access = AccessList() }
            }
            let turn = copies[node.index]?.monitor.tick(nowMs: nowMs)
            if let query = turn?.query { ask(query, node) }
            checkSpending(node, nowMs: nowMs)
        }
    }

    private static func monotonicMs(_ node: SimulatedNode) -> Int64 {
        Int64(node.now.monotonicNs / 1_000_000)
    }

    private func checkSpending(_ node: SimulatedNode, nowMs: Int64) {
        guard let copy = copies[node.index], !copy.wasComplete else { return }
        let standing = copy.monitor.standing.aged(ms: nowMs - copy.monitor.readMs)
        guard standing.allowsSpending(isRegional: true, isEmpty: true, isStrict: false) else {
            return
        }
        driver.world.fail(Self.name, "node \(node.index) lets tokens spend before it has the list")
    }

    private func ask(_ query: AccessFollower, _ node: SimulatedNode) {
        let command = AccessCommand.changes.declared
        guard let given = try? CommandArguments(command.spec, named: query.arguments),
            let (request, payload) = try? command.request(given, .unassigned)
        else { preconditionFailure("a follower wrote an invalid request") }
        let (due, boot) = (promises.count, node.boot)
        driver.ask(request, .command(payload), at: node, core: 0) {
            [unowned self, unowned node] answer in
            guard node.boot == boot, !node.isDown,
                let update = copies[node.index]?.monitor.take(
                    answer, to: query, nowMs: Self.monotonicMs(node)),
                var copy = copies[node.index]
            else { return }
            for core in node.cores { core.access?.apply(update) }
            if !copy.monitor.isBehind {
                check(node, upTo: due, firstNew: copy.checked)
                (copy.checked, copy.wasComplete) = (max(copy.checked, due), true)
            }
            copies[node.index] = copy
        }
    }

    /// True if a record of the user is lost. A node's copy may or may not have it.
    private func isLost(_ user: UserName) -> Bool {
        driver.world.lost.lastNs(of: Domain.access.id, containing: Self.key(user)) != nil
    }

    private static func key(_ user: UserName) -> [UInt8] {
        var fields = FieldWriter()
        fields.put(AccessKey(user).bits)
        return fields.bytes
    }

    /// The earliest time of a record of the user that follows a set-back of its shard. Such a record
    /// pulls a revocation back to its own time. O(entries).
    private func pulledBackMs(_ user: UserName) -> UnixMs? {
        var setBack: Set<ShardID> = []
        var timesMs: [UnixMs] = []
        for (header, entry) in driver.world.histories[0].entries {
            if entry.setsTimeBack { setBack.insert(header.shard) }
            guard setBack.contains(header.shard), case .record(let record) = entry,
                record.domain == Domain.access.id, record.bytes.contains(Self.key(user))
            else { continue }
            timesMs.append(header.timeMs)
        }
        return timesMs.min()
    }

    private func check(_ node: SimulatedNode, upTo due: Int, firstNew: Int) {
        for (index, promise) in promises.prefix(due).enumerated() {
            guard let user = UserName(promise.user) else { preconditionFailure(UserName.rule) }
            if isLost(user) { continue }
            func judge(issuedMs: UnixMs) -> AccessList.Verdict? {
                node.cores[0].access?.verdict(
                    AccessKey(user), issuedMs: issuedMs, nowMs: node.now.wallMs)
            }
            var verdict = judge(issuedMs: promise.issuedMs)
            if verdict != promise.verdict, let backMs = pulledBackMs(user) {
                verdict = judge(issuedMs: min(promise.issuedMs, backMs))
            }
            guard verdict == promise.verdict else {
                return driver.world.fail(
                    Self.name, "user \(user) is not \(promise.verdict) on node \(node.index)")
            }
            if verdict == .banned, index >= firstNew {
                prizes.grab(asBanned: promise.user, at: node)
            }
        }
    }
}

/// Counts the copies of a call that may still take effect.
private final class OpenCopies: CallWatcher {
    private(set) var count = 0

    func delivered() { count += 1 }
    func replied(_ result: CallResult) { if result.value != nil { count -= 1 } }
}
