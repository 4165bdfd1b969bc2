import EdgeMachine
import EdgeTypes
import Locks

/// Clients that compete for two locks. They hold them, renew them, and release or abandon them.
final class LockWorkload: DomainWorkload {
    static let name = "locks"
    private static let clients = 5

    static func faulty(_ domain: Domain) -> Domain {
        domain.with { FaultyMachine(inner: LockMachine(), defect: .fastClock) }
    }

    private unowned let driver: DomainDriver
    private var oracle = LockOracle()
    private var active = LockWorkload.clients
    private var owners = 0

    init(_ driver: DomainDriver) {
        self.driver = driver
        oracle.lostNs = { [unowned driver] in
            driver.world.lost.lastNs(of: Domain.locks.id, naming: $0)
        }
        for _ in 0..<Self.clients {
            driver.after(ms: driver.below(500)) { [unowned self] in begin() }
        }
        if driver.world.scenario.has(.interventions) {
            active += 1
            driver.after(ms: driver.below(500)) { [unowned self] in holdAndBreak(1) }
        }
    }

    var isFinished: Bool { active == 0 }

    func ended() {
        if oracle.grants == 0 { check("no lock was ever acquired") }
    }

    private func check(_ problem: String?) {
        if let problem { driver.world.fail(Self.name, problem) }
    }

    private func begin() {
        // After the faults, clients go on until one of them has had a lock.
        guard driver.isBusy || oracle.grants == 0 else { return active -= 1 }
        owners += 1
        let hold = oracle.request(
            "lock-\(driver.below(2))", owner: "owner-\(owners)", nowNs: driver.nowNs)
        acquire(hold, ttlMs: 300 + driver.below(6_000), waitMs: driver.below(2) * 800)
    }

    private func acquire(_ asked: LockOracle.Hold, ttlMs: UInt64, waitMs: UInt64) {
        let words = ["lock.acquire", asked.lock, asked.owner, "\(ttlMs)", "wait", "\(waitMs)"]
        driver.insist(words) { [unowned self] reply in
            guard let token = reply[1].number else { return pause() }
            var hold = asked
            hold.token = token
            hold.extend(fromNs: asked.askedNs, ttlMs: ttlMs)
            check(oracle.acquired(hold, nowNs: driver.nowNs))
            work(hold, ttlMs: ttlMs)
        }
    }

    private func work(_ hold: LockOracle.Hold, ttlMs: UInt64) {
        driver.after(ms: driver.below(ttlMs / 2)) { [unowned self] in
            switch driver.isBusy ? driver.below(8) : 7 {
            case 0: pause()
            // A late copy of an earlier renewal may bring back its ttl, so only the least counts.
            case 1...3: renew(hold, oldTtlMs: ttlMs, ttlMs: ttlMs + driver.below(2) * 100)
            default:
                oracle.releases(hold)
                driver.insist(["lock.release", hold.lock, hold.owner, "\(hold.token)"]) {
                    [unowned self] _ in pause()
                }
            }
        }
    }

    private func renew(_ held: LockOracle.Hold, oldTtlMs: UInt64, ttlMs: UInt64) {
        let sentNs = driver.nowNs
        driver.insist(["lock.renew", held.lock, held.owner, "\(held.token)", "\(ttlMs)"]) {
            [unowned self] reply in
            guard reply[0] == .text("renewed") else {
                check(oracle.lost(held, nowNs: driver.nowNs))
                return pause()
            }
            var hold = held
            hold.extend(fromNs: sentNs, ttlMs: oldTtlMs)
            check(oracle.renewed(hold, nowNs: driver.nowNs))
            work(hold, ttlMs: oldTtlMs)
        }
    }

    /// An operator breaks a lock that one client holds for an hour. That client has then lost it, and
    /// the next owner gets a greater token. Each round has its own lock, which late copies of earlier
    /// commands cannot reach.
    private func holdAndBreak(_ round: Int) {
        guard driver.isBusy else { return active -= 1 }
        let lock = "broken-\(round)"
        driver.insist(["lock.acquire", lock, "first", "3600000"]) { [unowned self] reply in
            guard let token = reply[1].number else { return check("\(lock) is new, and busy") }
            driver.insist(["lock.break", lock]) { [unowned self] _ in
                driver.after(ms: driver.below(1_500)) { [unowned self] in
                    expectBroken(lock, token: token, round)
                }
            }
        }
    }

    private func expectBroken(_ lock: String, token: Int64, _ round: Int) {
        driver.insist(["lock.renew", lock, "first", "\(token)", "3600000"]) {
            [unowned self] reply in
            if reply[0] != .text("lost"), oracle.lostNs(lock) == nil {
                check("\(lock) was broken, and its owner renews it")
            }
            // A late copy of the first owner's request may have taken it anew.
            driver.insist(["lock.acquire", lock, "second", "1000"]) { [unowned self] reply in
                if let next = reply[1].number, next <= token {
                    check("\(lock) was broken at token \(token), and gives \(next)")
                }
                holdAndBreak(round + 1)
            }
        }
    }

    private func pause() { driver.after(ms: 20 + driver.below(300)) { [unowned self] in begin() } }
}
