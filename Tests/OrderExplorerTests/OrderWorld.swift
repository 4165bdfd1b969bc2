import Cashier
import Coordinator
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Wallets

extension Trade {
    /// True for the open case of a refund that a provider has rejected.
    var isOfOwedRefund: Bool { kind == .case && isOpen && problem == .rejected }
}

/// The real machines with one order, a store and a provider. It has no sockets, seeds or threads.
final class OrderWorld {
    /// A settled world. The machines cannot be copied, so they replay its journal.
    struct Saved {
        fileprivate let journal: [(header: EntryHeader, entry: Entry)]
        fileprivate let now: Instant
        fileprivate let store: ExplorerStore
        fileprivate let provider: ExplorerProvider
        fileprivate let payments: [String: String]
    }

    static let shards = 4
    static let holdMs: Int64 = 600_000
    private static let archiveMs: Int64 = 60_000

    static let settings: CoordinatorSettings = {
        var settings = CoordinatorSettings(shards: shards) { bytes in
            let words = [1, 2].map { salt in bytes.withUnsafeBytes { Hash64.bytes($0, salt: salt) }
            }
            return words.withUnsafeBytes { Array($0) }
        }
        settings.quietMs = 10_000
        return settings
    }()

    let core: DomainCore
    var store = ExplorerStore()
    var provider = ExplorerProvider()
    private(set) var order = ""
    /// The id of the cart whose second line is the order; empty for a single order.
    private(set) var cart = ""
    private(set) var cartFen: Fen = 0
    /// The length of the journal before the first move.
    private(set) var fundedEntries = 0
    /// The ids of payments, by their request ids.
    var payments: [String: String] = [:]
    private var waiting: [UInt32: (Reply, Value?) -> Void] = [:]
    private var arrived: [(Reply, Value?)] = []

    /// Reserves the order, and gives its buyer money.
    init(_ scene: OrderScene) throws {
        var wallets = WalletSettings()
        if scene.isArchived { wallets.retentionMs = Self.archiveMs }
        core = DomainCore(
            shards: Self.shards, domains: Domain.all(hasStore: true, wallets: wallets)
        ) {
            $0.givesOrdersOwnBooks = !scene.isEarlier
            // Each schedule begins with a restart, which must not prolong the hold.
            $0.outageGraceMs = 0
            if scene.isArchived { $0.archiveOrdersAfterMs = Self.archiveMs }
        }
        let terms = "UNITS 10 LIMIT 10 PRICE 500 HOLD \(Self.holdMs / 1_000)"
        if scene.isLine {
            try core.delivered("group.set g slices 1")
            for sku in ["first", "sku"] {
                _ = try core.pool("STOCK.CREATE \(sku) \(terms) GROUP g")
            }
            let due = scene.hasDue ? "DUE \(OrderTerms.firstLineFen),\(OrderTerms.dueFen)" : ""
            let reply = try core.pool("CART.RESERVE 1 r first=1,sku=\(OrderTerms.units) \(due)")
            guard case .body(let value) = reply, case .text(let id) = value.parts[1],
                case .text(let line)? = value.parts[4].parts.last
            else { throw CancellationError() }
            (cart, order) = (id, line)
            cartFen =
                OrderTerms.firstLineFen + (scene.hasDue ? OrderTerms.dueFen : OrderTerms.listedFen)
        } else {
            _ = try core.pool("STOCK.CREATE sku \(terms) SLICES 1")
            order = try core.order("STOCK.RESERVE sku 1 \(OrderTerms.units) r")
        }
        _ = try core.settled("wallet.transfer external:bank user:1 \(OrderTerms.buyersFen) fund")
        fundedEntries = core.journal.count
        core.onReply = { [unowned self] in arrived.append(($0, $1)) }
    }

    /// Runs the core's own helpers, which read their replies from it.
    func repairing<Output>(_ body: () throws -> Output) rethrows -> Output {
        let onReply = core.onReply.take()
        defer { core.onReply = onReply }
        return try body()
    }

    func save() throws -> Saved {
        try store.take(core.journal)
        return Saved(
            journal: core.journal, now: core.now, store: store, provider: provider,
            payments: payments)
    }

    func restore(_ saved: Saved) throws {
        (core.journal, core.now, core.messages, core.signals) = (saved.journal, saved.now, [], [])
        (store, provider, payments) = (saved.store, saved.provider, saved.payments)
        (waiting, arrived) = ([:], [])
        try core.restart(fromSnapshots: false)
    }

    // MARK: Turns

    func send(_ request: Request, _ payload: Payload?, then: @escaping (Reply, Value?) -> Void) {
        waiting[core.send(request, payload)] = then
        passReplies()
    }

    /// Delivers the frames between shards, or waits until some are sent.
    func moveFrames() {
        if core.messages.isEmpty {
            core.pass(ms: 100)
        } else {
            let frames = exchange(&core.messages, with: [])
            core.step { $0.frames = frames }
        }
        passReplies()
    }

    func pass(ms: Int64) {
        core.pass(ms: ms, strideMs: ms)
        passReplies()
    }

    private func passReplies() {
        for (reply, body) in exchange(&arrived, with: []) {
            waiting.removeValue(forKey: reply.ticket.position)?(reply, body)
        }
    }

    func tradesChanged(since count: Int) -> [String] {
        core.journal[count...].compactMap {
            guard case .record(let record) = $0.entry,
                record.domain == WalletRecordType.domain,
                record.type == WalletRecordType.tradeChanged.rawValue
            else { return nil }
            return TradeChange(record)?.after.id
        }
    }

    // MARK: Settling

    /// The trades that the nodes must end by themselves.
    var unfinished: [Trade] {
        let open = store.trades.values.filter { $0.isOpen && $0.kind != .payment }
        let owed = open.filter(\.isOfOwedRefund).map(\.receipt)
        return open.filter {
            $0.kind == .case ? owed.isEmpty && $0.problem != .suspense : !owed.contains($0.id)
        }
    }

    /// Lets the nodes do their background work, for at most about a minute.
    func settle(rounds: Int = 8) throws {
        for round in 0...rounds {
            repeat { moveFrames() } while !core.messages.isEmpty
            try store.take(core.journal)
            guard round < rounds, !unfinished.isEmpty || store.postedFen.contains(where: isLacking)
            else { return }
            pass(ms: 5_000 + 1_000 * Int64(round))
            for case let due as TradeDue in exchange(&core.signals, with: []).map(\.body) {
                let host = ExplorerHost(self)
                host.begin { $0.run($0.cashier.check(due.id), then: $1) }
                host.run()
            }
        }
    }

    func isLacking(_ wallet: String, postedFen: Fen) -> Bool {
        store.balances[wallet, default: 0] != postedFen
    }

    /// Closes the sale, and waits until the order and all its trades have left memory.
    func archive() throws {
        for sku in cart.isEmpty ? ["sku"] : ["first", "sku"] {
            let (request, payload) = try DomainCore.parse("STOCK.CLOSE \(sku)", isSalted: false)
            send(request, payload) { _, _ in }
        }
        for _ in 0..<12 {
            pass(ms: Self.archiveMs / 3)
            try settle()
            core.step { batch in
                for shard in (0..<Self.shards).map({ ShardID($0) }) {
                    batch.replicas.append(.stored(shard, store.sequence(of: shard)))
                }
            }
        }
        try #require(
            core.journal.contains { if case .sliceArchived = $0.entry { true } else { false } })
    }
}
