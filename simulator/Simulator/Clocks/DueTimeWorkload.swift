import EdgeCore
import EdgeTypes

/// A client with a correct watch. It creates things that are due in seconds or in half an hour, keeps
/// asking about them, and judges the replies by the true time.
final class DueTimeWorkload {
    /// Something that happens at a known time.
    private struct Watched {
        var label: String
        var question: () -> [String]
        var hasHappened: (Value) -> Bool
        /// The true time before which it must not happen.
        var dueMs: UnixMs
        /// Of a duration, which a failover or a correction may start again; 0 for a given time.
        var lengthMs: Int64 = 0
        /// False if a correction of the time may undo it.
        var isFinal = true
        /// True if not even a clock that no witness contradicts excuses it.
        var isNeverExcused = false
        /// False if its question is a write, which a deposed primary cannot acknowledge.
        var isRead = true
        var createdNs: UInt64
        var wasSeen = false
    }

    private static let name = "due times"
    private static let shortMs: Int64 = 6_000
    private static let longMs: Int64 = 1_800_000
    /// A duration begins by one node's time and may end by another's.
    private static let slackMs = 2 * TimeVerdict.toleranceMs
    /// More than any request of `WalletWorkload`, which tells its own apart by their amounts.
    private static let fen = "5000"

    private unowned let driver: DomainDriver
    private let oracle: TrueTimeOracle
    private var serial = 0
    private var isCreating = true
    private var open = 0

    init(_ driver: DomainDriver, _ oracle: TrueTimeOracle) {
        self.driver = driver
        self.oracle = oracle
        createSKU(Self.shortMs) { [unowned self] in
            createSKU(Self.longMs) { [unowned self] in createNext() }
        }
    }

    var isFinished: Bool { !isCreating && open == 0 }

    private var nowMs: UnixMs { World.trueMs(driver.nowNs) }

    // MARK: Creating

    private func createSKU(_ holdMs: Int64, then next: @escaping () -> Void) {
        let terms = ["UNITS", "1000", "PRICE", "1", "HOLD", "\(holdMs / 1_000)", "SLICES", "1"]
        driver.insist(["STOCK.CREATE", "due-sku-\(holdMs)"] + terms) { _ in next() }
    }

    private func createNext() {
        // Some things are created after the last correction, however late that is.
        if !driver.isBusy, let sinceNs = oracle.healedSinceNs,
            driver.nowNs > sinceNs + 2_000_000_000
        {
            isCreating = false
            return
        }
        serial += 1
        open += 1
        let (name, lengthMs) = ("due-\(serial)", driver.below(2) == 0 ? Self.shortMs : Self.longMs)
        // A retry may take effect again where request ids leave memory.
        switch serial % (driver.world.scenario.mayForgetRequests ? 5 : 7) {
        case 0: openRain(name, lengthMs)
        case 1: closeRain(name, lengthMs)
        case 2: reserve(name, lengthMs)
        case 3: setTimer(name, lengthMs)
        case 4: lock(name, lengthMs)
        case 5: hold(name, lengthMs)
        default: transfer(name)
        }
        driver.after(ms: driver.below(600)) { [unowned self] in createNext() }
    }

    private func createRain(_ name: String, _ term: String, _ watched: Watched) {
        let terms = ["AMOUNT", "1000", "COUNT", "1000", "SLICES", "1", term, "\(watched.dueMs)"]
        let call = DomainCall(["RAIN.CREATE", name] + terms, driver.world)
        driver.send(call, watcher: nil) { [unowned self] result in
            switch result {
            case .value?: watch(watched)
            // An earlier attempt has created it, and its closing time has come.
            case .error(.exists, _)?: watch(watched)
            case .error?, nil:
                driver.after(ms: 50 + driver.below(200)) { [unowned self] in
                    createRain(name, term, watched)
                }
            }
        }
    }

    private func openRain(_ name: String, _ lengthMs: Int64) {
        var user = 0
        let watched = Watched(
            label: "the opening of rain \(name)",
            question: {
                user += 1
                return ["RAIN.GRAB", name, "\(user)"]
            }, hasHappened: { $0[0] != .text("early") }, dueMs: nowMs + lengthMs, isFinal: false,
            isRead: false, createdNs: driver.nowNs)
        createRain(name, "OPENS", watched)
    }

    private func closeRain(_ name: String, _ lengthMs: Int64) {
        let watched = Watched(
            label: "the closing of rain \(name)", question: { ["RAIN.INFO", name] },
            hasHappened: { $0["state"] == .text("closed") }, dueMs: nowMs + lengthMs,
            createdNs: driver.nowNs)
        createRain(name, "CLOSES", watched)
    }

    private func setTimer(_ name: String, _ lengthMs: Int64) {
        let watched = Watched(
            label: "the firing of timer \(name)", question: { ["timer.info", name] },
            hasHappened: { $0["next"] == .null }, dueMs: nowMs + lengthMs, createdNs: driver.nowNs)
        driver.insist(["timer.set", name, "at", "\(watched.dueMs)"]) { [unowned self] _ in
            watch(watched)
        }
    }

    /// A duration that begins no earlier than now. The caller adds the question.
    private func duration(_ label: String, _ lengthMs: Int64) -> Watched {
        Watched(
            label: label, question: { [] }, hasHappened: { _ in false }, dueMs: nowMs + lengthMs,
            lengthMs: lengthMs, createdNs: driver.nowNs)
    }

    private func reserve(_ name: String, _ lengthMs: Int64) {
        let begun = duration("the expiry of order \(name)", lengthMs)
        driver.insist(["STOCK.RESERVE", "due-sku-\(lengthMs)", "\(serial)", "1", name]) {
            [unowned self] reply in
            guard let order = reply[1].text else { return fail("order \(name) gets \(reply)") }
            var watched = begun
            watched.question = { ["ORDER.INFO", order] }
            watched.hasHappened = { $0["state"] == .text("expired") }
            watch(watched)
        }
    }

    private func lock(_ name: String, _ lengthMs: Int64) {
        let begun = duration("the expiry of lock \(name)", lengthMs)
        driver.insist(["lock.acquire", name, "owner", "\(lengthMs)"]) { [unowned self] reply in
            var watched = begun
            watched.question = { ["lock.info", name] }
            watched.hasHappened = { $0["token"] != reply[1] }
            watched.isNeverExcused = true
            watch(watched)
        }
    }

    private func hold(_ name: String, _ lengthMs: Int64) {
        let (wallet, begun) = ("external:\(name)", duration("the expiry of hold \(name)", lengthMs))
        let words = ["wallet.hold", wallet, "merchant:due", Self.fen, name]
        driver.insist(words + ["ttl", "\(lengthMs / 1_000)"]) { [unowned self] reply in
            guard let hold = reply[1].text else { return fail("hold \(name) gets \(reply)") }
            var watched = begun
            watched.question = { ["wallet.info", wallet] }
            watched.hasHappened = { $0["held"] == .integer(0) }
            // The oracle of wallets wants every hold to end.
            watch(watched, last: ["wallet.void", hold])
        }
    }

    private func transfer(_ name: String) {
        let words = ["wallet.transfer", "external:\(name)", "merchant:due", Self.fen, name]
        var watched = duration("a second payment of transfer \(name)", Self.longMs)
        watched.question = { words }
        watched.hasHappened = { $0[0] != .text("repeat") }
        watched.isRead = false
        watched.isNeverExcused = true
        driver.insist(words) { [unowned self, watched] _ in watch(watched) }
    }

    // MARK: Judging

    /// - Parameter last: a command to send after the last question.
    private func watch(_ watched: Watched, last: [String]? = nil, knownNs: UInt64? = nil) {
        let (sentNs, isLast) = (driver.nowNs, !isCreating)
        let knownNs = knownNs ?? sentNs
        let mayBeStale = watched.isRead && driver.world.hasUnawareDeposedPrimary
        driver.insist(watched.question()) { [unowned self] reply in
            var next = watched
            if mayBeStale {
                driver.world.note("the reply about \(watched.label) may be stale")
            } else if watched.hasHappened(reply) {
                checkEarly(watched, sentNs: sentNs)
                next.wasSeen = true
            } else if watched.wasSeen, watched.isFinal {
                fail("\(watched.label) was undone: \(reply)")
            } else {
                checkLate(watched, knownNs: knownNs, sentNs: sentNs)
            }
            guard isLast, next.wasSeen || watched.dueMs > nowMs + Self.shortMs else {
                return driver.after(ms: 500 + driver.below(2_500)) { [unowned self, next] in
                    watch(next, last: last, knownNs: knownNs)
                }
            }
            guard let last else { return open -= 1 }
            driver.insist(last) { [unowned self] _ in open -= 1 }
        }
    }

    private func checkEarly(_ watched: Watched, sentNs: UInt64) {
        let earlyMs = watched.dueMs - nowMs
        guard earlyMs > Self.slackMs,
            watched.isNeverExcused
                || oracle.isTimeRight(since: watched.isFinal ? watched.createdNs : sentNs)
        else { return }
        fail("\(watched.label) came \(earlyMs) ms early")
    }

    /// - Parameter knownNs: when its creation was acknowledged.
    private func checkLate(_ watched: Watched, knownNs: UInt64, sentNs: UInt64) {
        guard let healedNs = oracle.healedSinceNs else { return }
        let latestMs = max(watched.dueMs, World.trueMs(max(knownNs, healedNs)) + watched.lengthMs)
        let lateMs = World.trueMs(sentNs) - latestMs
        if lateMs > Self.slackMs { fail("\(watched.label) is \(lateMs) ms late") }
    }

    private func fail(_ problem: String) { driver.world.fail(Self.name, problem) }
}
