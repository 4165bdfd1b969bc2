import EdgeMachine
import EdgeReconciler
import EdgeTypes
import Timers

/// Sets timers that fire once, and timers that fire every two seconds until a fixed time. Its oracle:
/// every due firing is exactly one event in the store.
final class TimerWorkload: DomainWorkload {
    static let name = "timers"
    /// A run begins at the first second of 2026.
    private static let cron = "2-28/2 0 0 1 1 ? 2026"
    private static let lastFiringMs = World.startMs + 28_000
    private static let count = 12
    private static let domain = Domain.timers(zones: OnlyUTC()).id
    private static let cancelCount = 4

    static func faulty(_ domain: Domain) -> Domain {
        domain.with {
            FaultyMachine(
                inner: TimerMachine(zones: OnlyUTC()), defect: .repeatedRecords)
        }
    }

    private struct Watched {
        var name: String
        var isCron: Bool
        var skips: Bool
        /// The first time for which it was certainly set.
        var firstMs: UnixMs
        /// What `TIMER.INFO` said in the end; nil if the timer had been removed by then.
        var fired: Int64?
    }

    private unowned let driver: DomainDriver
    private var finished: [Watched] = []
    /// The timers whose cancellation replied 1.
    private var cancelled: [String] = []
    private var open = TimerWorkload.count

    init(_ driver: DomainDriver) {
        self.driver = driver
        for number in 0..<Self.count {
            driver.after(ms: driver.below(10_000)) { [unowned self] in set(number) }
        }
        for number in 0..<(driver.world.scenario.has(.interventions) ? Self.cancelCount : 0) {
            open += 1
            driver.after(ms: driver.below(10_000)) { [unowned self] in setAndCancel(number) }
        }
    }

    var isFinished: Bool { open == 0 }

    private func set(_ number: Int) {
        let timer = Watched(
            name: "timer-\(number)", isCron: number % 2 == 0, skips: number % 3 == 0, firstMs: 0,
            fired: nil)
        let atMs = World.startMs + Int64(driver.below(22_000))
        let words =
            [
                "timer.set", timer.name, "data", "[\(number)]", "missed",
                timer.skips ? "skip" : "once",
            ]
            + (timer.isCron ? ["cron", Self.cron, "zone", "UTC"] : ["at", "\(atMs)"])
        send(words, timer)
    }

    private func send(_ words: [String], _ asked: Watched) {
        driver.call(words) { [unowned self] reply in
            var timer = asked
            if let firstMs = reply?[0].number {
                timer.firstMs = firstMs
                return watch(timer)
            }
            // After its last time, the expression is rejected.
            let isTooLate = World.startMs + Int64(driver.nowNs / 1_000_000) > Self.lastFiringMs
            if timer.isCron, isTooLate { return open -= 1 }
            driver.after(ms: 200) { [unowned self] in send(words, timer) }
        }
    }

    /// True if a node has served by a wrong time that it could not recognise.
    private var wasTimeWrong: Bool { driver.world.trueTime?.isTimeRight(since: 0) == false }

    /// True if a record of the timer was lost with a disk.
    private func isDamaged(_ name: String) -> Bool {
        driver.world.lost.lastNs(of: Self.domain, naming: name) != nil
    }

    private func watch(_ watched: Watched) {
        let mayBeStale = driver.world.hasUnawareDeposedPrimary
        driver.insist(["timer.info", watched.name]) { [unowned self] info in
            if mayBeStale { return driver.after(ms: 200) { [unowned self] in watch(watched) } }
            guard info["data"] != .null else {
                // A wrong clock that an operator has accepted ends a finished timer's retention.
                guard
                    isDamaged(watched.name)
                        || (wasTimeWrong && driver.world.scenario.mayForgetRequests)
                else {
                    return driver.world.fail(Self.name, "\(watched.name) was set, and is gone")
                }
                finished.append(watched)
                return open -= 1
            }
            // A cron timer that ended under a clock that was ahead goes on after the correction.
            let isTimeRight = driver.world.trueTime.map { $0.healedSinceNs != nil } ?? true
            guard info["next"] == .null, isTimeRight else {
                return driver.after(ms: 2_000) { [unowned self] in watch(watched) }
            }
            var timer = watched
            timer.fired = info["fired"].number ?? 0
            finished.append(timer)
            open -= 1
        }
    }

    /// Cancels a timer some time before or after it is due.
    private func setAndCancel(_ number: Int) {
        let name = "cancelled-\(number)"
        let atMs = World.startMs + Int64(driver.nowNs / 1_000_000 + 1_000 + driver.below(4_000))
        let copies = CopyCounter()
        let set = DomainCall(["timer.set", name, "at", "\(atMs)"], driver.world)
        driver.send(set, watcher: copies) { [unowned self] _ in
            driver.after(ms: 500 + driver.below(3_000)) { [unowned self] in
                // A copy that is still on its way could set the timer again.
                let isSettled = copies.unanswered == 0
                driver.insist(["timer.cancel", name]) { [unowned self] reply in
                    if isSettled, reply == .integer(1) { cancelled.append(name) }
                    open -= 1
                }
            }
        }
    }

    private final class CopyCounter: CallWatcher {
        private(set) var unanswered = 0

        func delivered() { unanswered += 1 }
        func replied(_ result: CallResult) { if result.value != nil { unanswered -= 1 } }
    }

    func ended() {
        let events = driver.world.nodes[0].store.domainEvents
        for name in cancelled
        where !isDamaged(name) && events.contains(where: { $0.subject.description == name }) {
            driver.world.fail(Self.name, "\(name) was cancelled in time, and has fired")
        }
        for timer in finished {
            let own = events.filter { $0.subject.description == timer.name }
            if let text = problem(timer, own) {
                driver.world.fail(Self.name, "\(timer.name) \(text)")
            }
        }
    }

    private func problem(_ timer: Watched, _ events: [EventRow]) -> String? {
        if let fired = timer.fired, Int64(events.count) != fired, !isDamaged(timer.name) {
            return "has fired \(fired) times, and has \(events.count) events"
        }
        let times = events.map { Int64($0.data.drop { !$0.isNumber }.prefix { $0.isNumber }) ?? 0 }
        // After a set-back, a cron timer also fires for earlier times, but still once for each.
        let isSetBack = wasTimeWrong || driver.world.nodes[0].store.hasSetBack
        let ordered = isSetBack ? times.sorted() : times
        guard zip(ordered, ordered.dropFirst()).allSatisfy({ $0 < $1 }),
            zip(times, events).allSatisfy({ $0 <= $1.timeMs })
        else { return "has fired twice, out of order or early: \(times)" }
        if timer.skips || isDamaged(timer.name) { return nil }
        guard timer.isCron else { return times == [timer.firstMs] ? nil : "has fired at \(times)" }
        // A firing may be missing only if it was due before an earlier one fired, after an outage.
        for dueMs in stride(from: timer.firstMs, through: Self.lastFiringMs, by: 2_000)
        where !zip(times, events).contains(where: { $0 <= dueMs && dueMs <= $1.timeMs }) {
            return "has not fired for \(dueMs)"
        }
        return nil
    }
}
