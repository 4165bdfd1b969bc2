import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// Clients that compete for the money of a few poor wallets, in every way that money can move.
///
/// `WalletOracle` judges the run once the cluster has settled after its last power loss.
final class WalletWorkload: DomainWorkload {
    static let name = "wallets"
    static let users = ["1", "2", "3", "ann"]
    /// Every user's wallet pays into it.
    static let hotWallet = "merchant:hot"
    static let shop = "merchant:shop"
    static let feeWallet = "platform:fees"
    static let giftWallet = "platform:gifts"
    static let provider = "bank"
    private static let clients = 6
    /// Amounts identify requests in the store, and repeat after this many. It is a prime.
    private static let amountCount = 1_009
    /// The time that holds and credits get to end, after the cluster has settled.
    private static let settlingMs: Int64 = 8_000

    static func faulty(_ domain: Domain) -> Domain {
        WalletDefect.lostCredit.wrap(domain, .simulated)
    }

    unowned let driver: DomainDriver
    private var requests: [WalletRequest] = []
    /// All wallets that a request has named.
    var wallets: [String] = []
    /// The transfers that clerks reverse in parts, and what was counted against a daily limit, by id.
    var partlyReversed: [(transfer: String, fen: Fen)] = []
    var staff: [String: Fen] = [:]
    /// The wallets whose debts are being repaid.
    var repaying: Set<String> = []
    /// After a loss, a second funder may create a rain again. Each user's grab must stay one request.
    var createdRains: Set<String> = []
    var redPacketRates = UserBuckets(RainSend.rate, users: 16)
    /// Nil in a run without the cashier.
    private var finance: SimulatedStaff?
    private var serial = 0
    /// How many late retries the store has recognised.
    private var usedReplies = 0
    /// The requests without a final reply, and the steps that clients have scheduled.
    var pending = 0
    /// The replies to the audit's last round of `WALLET.INFO`.
    private var memory: [(wallet: String, info: Value)] = []
    private var auditDeadlineMs: UnixMs?
    /// True once the oracle has held after a loss of money. The last repair follows.
    private var awaitsLastRepair = false

    init(_ driver: DomainDriver) {
        self.driver = driver
        let others = [Self.hotWallet, Self.shop, Self.feeWallet, Self.giftWallet]
        wallets = userWallets + others.map(scenario.wallet(_:)) + ["external:\(Self.provider)"]
        for user in Self.users {
            later(ms: 0) { [unowned self] in topUp(scenario.wallet(ofUser: user)) }
        }
        later(ms: 0) { [unowned self] in
            prepareRooms()
            createSKUs()
        }
        if scenario.hasCashier == true {
            let provider = SimulatedProvider(self)
            (driver.provider, finance) = (provider, SimulatedStaff(self, provider))
        }
        for _ in 0..<Self.clients { later(ms: 500 + driver.below(500), act) }
        if driver.world.scenario.isArchiving { later(ms: 1_000, leave) }
        if scenario.hasReplacements == true { later(ms: 1_000, scheduleAndReplace) }
    }

    var isFinished: Bool { pending == 0 }
    var scenario: Scenario { driver.world.scenario }
    var userWallets: [String] { Self.users.map(scenario.wallet(ofUser:)) }

    func fail(_ problem: String) { driver.world.fail(Self.name, problem) }

    // MARK: Clients

    private func act() {
        guard driver.isBusy, serial < Self.amountCount - 100 else { return }
        switch driver.below(22) {
        case 0...1: topUp(anyPayer())
        case 4... where scenario.hasManyRains == true: rain()
        case 13... where scenario.hasLateRetries == true: transfer()
        case 2...5: transfer()
        case 6...8: hold()
        case 9...12: sendGift()
        case 13: rain()
        case 14...17: order()
        case 18...19: sendRedPacket()
        default: readBalance(pick(wallets)) { _ in }
        }
        // Bursts make requests race each other.
        later(ms: driver.below(3) == 0 ? driver.below(3) : driver.below(1_400), act)
    }

    func pick<Item>(_ items: [Item]) -> Item { items[Int(driver.below(UInt64(items.count)))] }

    func anyPayer() -> String {
        pick(userWallets + [Self.hotWallet, Self.shop].map(scenario.wallet(_:)))
    }

    /// A number that no other request has.
    func nextSerial() -> Int {
        serial += 1
        return serial
    }

    /// An amount from 1 to `amountCount` fen that no other request has.
    func nextAmount() -> Fen { Fen(1 + nextSerial() * 389 % Self.amountCount) }

    func later(ms: UInt64, _ action: @escaping () -> Void) {
        pending += 1
        driver.after(ms: ms) { [unowned self] in
            action()
            finishStep()
        }
    }

    func finishStep() {
        pending -= 1
        if pending == 0 { driver.world.rooms?.report.isFinished = true }
    }

    /// Adds a request to the history that the oracle judges.
    func record(_ request: WalletRequest) -> WalletRequest {
        request.trueMs = { [unowned driver] in Int64(driver.nowNs / 1_000_000) }
        requests.append(request)
        return request
    }

    /// Sends a call once.
    ///
    /// - Parameters:
    ///   - finalErrors: the errors that the command may get for good. Other such errors are bugs.
    ///   - retry: runs a little later if there was no reply, or an error that may pass.
    ///   - done: gets the reply, or null after a final error.
    private func attempt(
        _ call: DomainCall, _ request: WalletRequest?, finalErrors: [ErrorCode],
        retry: @escaping () -> Void, done: @escaping (Value) -> Void
    ) {
        pending += 1
        // An impatient client retries while its first attempt is still under way.
        let timeoutMs = driver.isBusy && driver.below(8) == 0 ? 1 + driver.below(10) : 2_000
        driver.send(call, timeoutMs: timeoutMs, watcher: request) { [unowned self] result in
            let isDamaged = (request?.subjects ?? [WalletSubject(call)].compactMap { $0 })
                .contains { $0.isDamaged(by: driver.world.lost) }
            switch result {
            case .value(let value): done(value)
            case .error(.used, _):
                usedReplies += 1
                done(.array([.text("repeat")]))
            case .error(.frozen, let text) where repaysDebt(namedBy: text): done(.null)
            case .error(let code, _) where finalErrors.contains(code): done(.null)
            // What a loss has damaged may be gone, or wait for good for a step that is lost.
            case _ where isDamaged && !driver.isBusy: break
            case nil: later(ms: driver.below(5), retry)
            case .error(.tryAgain, _), .error(.unknown, _), .error(.full, _), .error(.throttled, _):
                later(ms: 50 + driver.below(700), retry)
            case .error(let code, let text):
                if !isDamaged { fail("\(call.text) failed with \(code): \(text)") }
            }
            finishStep()
        }
    }

    /// Repeats a command until it has a final reply. With `mayGiveUp`, some clients stop earlier.
    func insist(
        _ words: [String], _ request: WalletRequest? = nil, finalErrors: [ErrorCode] = [],
        mayGiveUp: Bool = false, done: @escaping (Value) -> Void = { _ in }
    ) {
        let call = DomainCall(words, driver.world)
        insist(call, request, finalErrors: finalErrors, mayGiveUp: mayGiveUp, done: done)
    }

    func insist(
        _ call: DomainCall, _ request: WalletRequest?, finalErrors: [ErrorCode] = [],
        mayGiveUp: Bool = false, done: @escaping (Value) -> Void = { _ in }
    ) {
        if let request, request.subjects.isEmpty, let subject = WalletSubject(call) {
            request.subjects = [subject]
        }
        let retry = { [unowned self] in
            if mayGiveUp, driver.below(6) == 0 { return }
            insist(call, request, finalErrors: finalErrors, mayGiveUp: mayGiveUp, done: done)
        }
        attempt(call, request, finalErrors: finalErrors, retry: retry, done: done)
    }

    /// Sends a request that moves money, and may give up. Some clients send it again seconds later,
    /// when its id, its pool or its order may have left memory.
    func submit(
        _ call: DomainCall, _ request: WalletRequest, finalErrors: [ErrorCode] = [],
        done: @escaping (Value) -> Void = { _ in }
    ) {
        insist(call, request, finalErrors: finalErrors, mayGiveUp: true, done: done)
        func retry(afterMs: UInt64) {
            later(ms: afterMs) { [unowned self] in
                let wasAcknowledged = request.isAcknowledged
                insist(call, request, finalErrors: finalErrors, mayGiveUp: true) {
                    if wasAcknowledged { request.repliedLate($0) }
                }
            }
        }
        if scenario.hasLateRetries == true,
            call.text.hasPrefix("wallet.transfer ") || call.text.hasPrefix("wallet.hold ")
        {
            request.forbidSecondEffect()
            // The last ones come after the faults, so also after a restore of the store.
            for round in 1...UInt64(3) { retry(afterMs: 5_000 * round - driver.below(2_000)) }
        }
        if driver.below(3) == 0 { retry(afterMs: pick([1_500, 4_000, 6_000])) }
    }

    func submit(
        _ words: [String], _ request: WalletRequest, finalErrors: [ErrorCode] = [],
        done: @escaping (Value) -> Void = { _ in }
    ) {
        submit(DomainCall(words, driver.world), request, finalErrors: finalErrors, done: done)
    }

    func checkBalance(_ balance: Value, of wallet: String) {
        guard let fen = balance.number else {
            return fail("a reply lacks the balance of \(wallet)")
        }
        // A lost credit may leave a wallet overdrawn until the repair, which `RepairOracle` judges.
        guard fen < 0, !wallet.hasPrefix("external:"), !driver.world.lost.concerns(wallet: wallet)
        else { return }
        fail("\(wallet) has \(fen) fen")
    }

    private func readBalance(_ wallet: String, done: @escaping (Value) -> Void) {
        insist(["wallet.info", wallet]) { [unowned self] info in
            checkBalance(info["balance"], of: wallet)
            checkBalance(info["held"], of: wallet)
            done(info)
        }
    }

    // MARK: The end

    /// Reads all balances again and again until the oracle holds, or the money has had its time.
    func audit() -> Bool {
        guard pending == 0 else { return false }
        if awaitsLastRepair { return driver.books?.close() ?? true }
        let world = driver.world
        let store = StoredWallets(world.nodes[0].store)
        if finance?.resume(with: store) == true { return false }
        // Holds and gift events go by the wall clock, which may be behind a shard's last entry.
        let clocksMs = world.nodes.map(\.now.wallMs)
        let latestMs = (clocksMs + world.histories[0].live.timesMs).reduce(0, max)
        let deadlineMs = auditDeadlineMs ?? latestMs + Self.settlingMs
        auditDeadlineMs = deadlineMs
        let isLate = clocksMs.allSatisfy { $0 > deadlineMs }
        // The oracle leaves out what a loss has damaged, so it cannot tell when that has come to rest.
        if !memory.isEmpty, isLate || !world.hasLostMoney {
            guard let problem = problem(in: store) else {
                awaitsLastRepair = world.hasLostMoney
                // The repair may change balances.
                if awaitsLastRepair { memory = [] }
                return !awaitsLastRepair
            }
            world.note("wallets have not settled: \(problem)")
            if isLate { fail(problem) }
        }
        endRains(store)
        // A provider's refund can make a debt that no request has named.
        let debts = Set(store.credits("debt").map { $0.peer }).subtracting(wallets).sorted()
        later(ms: 1_500) { [unowned self] in
            memory = []
            // A closing whose request was lost has yet to move its money. The next round reads.
            guard pending == 1 else { return }
            for wallet in wallets + debts {
                readBalance(wallet) { [unowned self] in memory.append((wallet, $0)) }
            }
        }
        return false
    }

    private func problem(in store: StoredWallets) -> String? {
        // A step of the clock must not pass for the end of a retention.
        let retentionMs = scenario.mayForgetRequests ? scenario.walletSettings.retentionMs : .max
        if let problem = finance?.problem(in: store) { return problem }
        return WalletOracle(
            requests: requests, users: Self.users, walletOfUser: scenario.wallet(ofUser:),
            store: store, retentionMs: retentionMs,
            hasSetBack: driver.world.nodes[0].store.hasSetBack,
            memory: memory, lost: driver.world.lost, hasLostMoney: driver.world.hasLostMoney
        ).problem ?? financeProblem(in: store, memory: memory)
    }

    func ended() {
        let store = StoredWallets(driver.world.nodes[0].store)
        // Pools are archived after the audit, and that must move no money.
        if driver.world.scenario.isArchiving, let problem = problem(in: store) { fail(problem) }
        let kinds = [
            "top_up", "transfer", "capture", "gift", "rain_payout", "order", "refund", "reversal",
            "debt",
        ]
        let counts =
            kinds.map { "\(store.credits($0).count) \($0)" }
            + ["\(store.redPackets.count) red packets"]
        driver.world.note("postings: \(counts.joined(separator: ", "))")
        if scenario.hasLateRetries == true, usedReplies == 0 {
            fail("no late retry has reached the store")
        }
        if store.credits("top_up").isEmpty { fail("no wallet ever had money") }
    }
}

extension WalletSettings {
    /// The clients make up a new external wallet wherever they need one without a history.
    fileprivate static var simulated: Self {
        var settings = Self()
        settings.defaultPayers = nil
        return settings
    }
}

extension Scenario {
    /// Where pools leave memory, so do request ids, ended holds and providers' payments.
    var walletSettings: WalletSettings {
        var settings = WalletSettings.simulated
        if isArchiving || hasLateRetries == true { settings.retentionMs = 2_000 }
        return settings
    }
}
