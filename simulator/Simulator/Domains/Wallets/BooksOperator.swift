import Cashier
import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeRecovery
import EdgeTypes
import Wallets

/// The operator who deals with the wallets after a loss is reported, by the product's own rules.
///
/// Sometimes the loss is dismissed first, so that clients retry before the repair, and sometimes two
/// repairs run at once. A repair begins again after any reply that is lost or is an error.
final class BooksOperator {
    private unowned let driver: DomainDriver
    private var world: World { driver.world }
    /// The reports and the repairs that are being dealt with.
    private var pending = 0
    /// The reports that are not handed to the next repair yet.
    private var reports: [ShortShard] = []
    /// By shard: the process that has reported it, until the operator lets its debits go on.
    private var reporters: [ShardID: (node: Int, boot: Int)] = [:]
    private var hasClosed = false

    init(_ driver: DomainDriver) { self.driver = driver }

    var isIdle: Bool { pending == 0 }

    func reported(_ report: ShortShard, by node: SimulatedNode) {
        // The report of a cut journal may come after another node has continued the shard.
        if report.reason != .journalCut {
            reporters[report.shard] = (node.index, node.boot)
        }
        reports.append(report)
        if reports.count == 1 { later(ms: 200 + driver.below(2_000)) { [unowned self] in begin() } }
    }

    /// A client was told that a wallet has just paid.
    func paid(by wallet: String) {
        guard let shard = WalletName(wallet)?.shard(of: world.scenario.shards),
            let reporter = reporters[shard], let node = world.alive(reporter.node, reporter.boot),
            node.servedShards.contains(where: { $0.shard == shard })
        else { return }
        world.fail(RepairOracle.name, "\(wallet) has paid while shard \(shard) awaits an operator")
    }

    /// Ends a run that has lost entries: repairs once more, and then judges the books.
    ///
    /// - Returns: true once that is done. The store must have caught up.
    func close() -> Bool {
        guard isIdle else { return false }
        guard hasClosed else {
            hasClosed = true
            repair(isLast: true)
            return false
        }
        if let problem = RepairOracle(world).problem { world.fail(RepairOracle.name, problem) }
        return true
    }

    // MARK: Steps

    private func begin() {
        let taken = reports
        reports = []
        insist(taken.map(\.suspension)) { [unowned self] _ in
            guard driver.below(3) == 0 else {
                for _ in 0...driver.below(2) { repair(isLast: false) }
                return
            }
            dismiss(taken.map(\.shard))
        }
    }

    private func dismiss(_ shards: [ShardID]) {
        insist(shards.map(RepairCall.cut)) { [unowned self] cuts in
            for shard in shards { reporters[shard] = nil }
            let calls = zip(shards, cuts).map { shard, cut in
                guard let books = ShardBooks(cut) else { preconditionFailure("no books: \(cut)") }
                return RepairCall.resume(shard, seen: books)
            }
            insist(calls) { [unowned self] _ in
                later(ms: driver.below(4_000)) { [unowned self] in repair(isLast: false) }
            }
        }
    }

    private func repair(isLast: Bool, _ survey: BooksSurvey = BooksSurvey()) {
        let calls = (0..<ShardID(world.scenario.shards)).map(RepairCall.cut)
        insist(calls) { [unowned self] replies in
            var next = survey
            guard let cut = next.take(replies.compactMap(ShardBooks.init)) else {
                return later(ms: driver.below(100)) { [unowned self] in repair(isLast: isLast, next)
                }
            }
            plan(cut, isLast: isLast, attempts: 20)
        }
    }

    private func plan(_ cut: BooksCut, isLast: Bool, attempts: Int) {
        guard let store = try? ModelBooks(world.nodes[0].store),
            let made = try? RepairPlan(cut, store)
        else {
            // After another loss, the store may never reach this cut.
            return later(ms: 250) { [unowned self] in
                guard attempts > 0 else { return repair(isLast: isLast) }
                plan(cut, isLast: isLast, attempts: attempts - 1)
            }
        }
        let lines = made.corrections.map { "\($0.wallet) \($0.reason.name) \($0.balanceFen)" }
        world.note("plan \(made.id) for shards \(made.shards): \(lines)")
        if let problem = RepairOracle(world).problem(with: made, isLast: isLast) {
            world.fail(RepairOracle.name, problem)
        }
        for shard in made.shards { reporters[shard] = nil }
        open(made.orders[...]) { [unowned self] isDone in
            guard isDone else { return repair(isLast: isLast) }
            journal(made.journal, isLast: isLast)
        }
    }

    /// Opens the orders' cases, one after the other.
    private func open(_ orders: ArraySlice<LostOrder>, done: @escaping (Bool) -> Void) {
        guard let lost = orders.first else { return done(true) }
        pending += 1
        let call = DomainCall(ofCashier: "the case of \(lost)") { $0.open(lost) }
        driver.send(call, timeoutMs: 10_000, watcher: nil) { [unowned self] result in
            defer { pending -= 1 }
            guard result?.value != nil else { return done(false) }
            open(orders.dropFirst(), done: done)
        }
    }

    private func journal(_ steps: RepairJournal, isLast: Bool) {
        // The loss wallet's own credits need a moment.
        guard let call = steps.next else { return later(ms: 2_000) {} }
        pending += 1
        driver.call(call.words) { [unowned self] reply in
            defer { pending -= 1 }
            guard let reply else { return repair(isLast: isLast) }
            var next = steps
            next.advance(reply)
            journal(next, isLast: isLast)
        }
    }

    /// Sends the calls at once, each until it has a reply.
    private func insist(_ calls: [RepairCall], done: @escaping ([Value]) -> Void) {
        var replies = [Value?](repeating: nil, count: calls.count)
        pending += 1
        for (place, call) in calls.enumerated() {
            driver.insist(call.words) { [unowned self] reply in
                replies[place] = reply
                guard replies.allSatisfy({ $0 != nil }) else { return }
                done(replies.compactMap { $0 })
                pending -= 1
            }
        }
    }

    private func later(ms: UInt64, _ action: @escaping () -> Void) {
        pending += 1
        driver.after(ms: ms) { [unowned self] in
            action()
            pending -= 1
        }
    }
}

/// The simulated store as a repair reads it.
struct ModelBooks: RepairStore {
    private let log: StoredLogModel
    private let wallets: [WalletName: StoredWallet]
    private let fundings: [StoredWallets.Posting]
    private let holds: [StoredWallets.Row]
    private let projected: ProjectedRows

    /// - Throws: while the store is down.
    init(_ store: StoreModel) throws {
        log = try store.openHistory()
        let stored = StoredWallets(store)
        (wallets, fundings) = (stored.totals, stored.credits("rain_funding"))
        (holds, projected) = (stored.lastingHolds, store.projected)
    }

    func start(of shard: ShardID) -> UInt64 { log.start(of: shard) }

    func end(of shard: ShardID) -> UInt64 { log.ends[shard].sequence }

    func read(_ shard: ShardID, after sequence: UInt64, limit: Int) -> [StoredEntry] {
        log.read(shard, after: sequence, limit: limit)
    }

    func differingWallets() -> [WalletName: StoredWallet] {
        wallets.filter { !$0.value.addsUp($0.key) }
    }

    func balance(of wallet: WalletName) -> Fen { wallets[wallet]?.balanceFen ?? 0 }

    func rows(_ query: RowQuery) -> [[Projection.Cell]] { projected.rows(query) }

    func lastingHolds() -> [WalletName: UnixMs] {
        let times = holds.compactMap { row in
            WalletName(row.text("wallet")).map { ($0, row.number("created_at")) }
        }
        return Dictionary(times, uniquingKeysWith: min)
    }

    func fundings(of escrow: WalletName) -> [WalletName: Fen] {
        let amounts = fundings.filter { $0.wallet == escrow.description }.compactMap { posting in
            WalletName(posting.peer).map { ($0, posting.fen) }
        }
        return Dictionary(amounts, uniquingKeysWith: +)
    }
}
