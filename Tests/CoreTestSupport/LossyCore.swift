import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing
import Wallets

/// Losses of a log's end, and their repair.
extension DomainCore {
    /// Restarts without the entries that some shards had after the first `count` of the journal.
    func lose(_ shards: [ShardID], after count: Int) throws {
        journal = journal[..<count] + journal[count...].filter { !shards.contains($0.header.shard) }
        messages = []
        now.wallMs += 1_000
        try restart(fromSnapshots: false, mayHaveLost: shards)
        step { _ in }
    }

    /// The reply to a command about losses.
    func ask(_ call: RepairCall) throws -> Value { try ask(call.words.joined(separator: " ")) }

    /// Lets a shard's debits go on without a repair.
    func dismissLoss(of shard: ShardID) throws {
        _ = try ask(.resume(shard, seen: try #require(ShardBooks(try ask(.cut(shard))))))
    }

    /// Takes a cut, and makes its plan.
    ///
    /// - Parameter meanwhile: runs before each shard is asked, and before the store is read.
    func plan(meanwhile: () throws -> Void = {}) throws -> RepairPlan {
        var survey = BooksSurvey()
        for _ in 0..<20 {
            let round = try node.shardIDs.map { shard in
                try meanwhile()
                return try #require(ShardBooks(try ask(.cut(shard))))
            }
            if let cut = survey.take(round) {
                try meanwhile()
                return try RepairPlan(cut, JournalBooks(journal))
            }
            settle()
        }
        throw RepairError("no cut")
    }

    /// Repairs, checks that the books add up, and gives the reasons of the corrections.
    func repair() throws -> [Correction.Reason] {
        let plan = try self.plan()
        #expect(try carryOut(plan))
        let books = JournalBooks(journal)
        #expect(books.differingWallets().isEmpty)
        #expect(books.wallets.values.reduce(0) { $0 + $1.balanceFen + $1.heldFen } == 0)
        for (wallet, row) in books.wallets {
            #expect(try money("\(wallet)") == [row.balanceFen, row.heldFen])
        }
        #expect(try self.plan().isEmpty)
        var audit = TransitAudit(shards: node.shardIDs.count)
        for (header, entry) in journal { _ = audit.enter(header, entry) }
        let verdict = audit.verdict { _ in ShardEvidence(.complete, untilMs: now.wallMs) }
        #expect(verdict.discrepancies.isEmpty && verdict.unarrivedFen.values.allSatisfy { $0 == 0 })
        var summary = TransitSummary(shards: node.shardIDs.count)
        summary.audit = audit
        for (header, _) in journal { summary.positions[header.shard] = header.sequence }
        #expect(summary.cutLimits == summary.positions, "the store may cut its log again")
        return plan.corrections.map(\.reason)
    }

    /// Journals a plan, or its first commands.
    ///
    /// - Returns: false if a shard has rejected one.
    @discardableResult
    func carryOut(_ plan: RepairPlan, commands: Int = .max) throws -> Bool {
        var (steps, left) = (plan.journal, commands)
        while left > 0, let call = steps.next {
            let reply = try ask(call)
            guard case .integer = reply else { return false }
            steps.advance(reply)
            left -= 1
        }
        settle()
        return true
    }
}

/// A store that has a whole journal.
struct JournalBooks: RepairStore {
    private let entries: [StoredEntry]
    private(set) var wallets: [WalletName: StoredWallet] = [:]
    private var funders: [WalletName: [WalletName: Fen]] = [:]
    private var trades: [Projection.Cell: [Projection.Cell]] = [:]
    private var oldestHoldsMs: [WalletName: UnixMs] = [:]

    init(_ journal: [(header: EntryHeader, entry: Entry)]) {
        entries = journal.map { StoredEntry($0.header, $0.entry) }
        var holds: [String: [Projection.Cell]] = [:]
        for (header, entry) in journal {
            guard case .record(let record) = entry, record.domain == Projection.wallets.domain
            else { continue }
            for row in Projection.wallets.project(record, header)?.rows ?? [] {
                let (key, cells) = (row.key[0].text ?? "", row.cells ?? [])
                if row.table == "holds" { holds[key] = cells }
                if row.table == Trade.table.name { trades[row.key[0]] = row.key + cells }
                guard let wallet = WalletName(key) else { continue }
                var totals = wallets[wallet] ?? StoredWallet()
                if row.table == "postings" {
                    totals.postedFen += cells[1].number ?? 0
                    if cells[2].text == "rain_funding", let peer = WalletName(cells[0].text ?? "") {
                        funders[wallet, default: [:]][peer, default: 0] += cells[1].number ?? 0
                    }
                } else {
                    totals.balanceFen += cells[0].number ?? 0
                    totals.heldFen += cells[1].number ?? 0
                }
                wallets[wallet] = totals
            }
        }
        for cells in holds.values where cells[3].text == "held" {
            guard let wallet = WalletName(cells[0].text ?? "") else { continue }
            wallets[wallet, default: StoredWallet()].openHoldsFen += cells[2].number ?? 0
            guard cells[6].number == nil else { continue }
            oldestHoldsMs[wallet] = min(oldestHoldsMs[wallet] ?? .max, cells[5].number ?? 0)
        }
    }

    func end(of shard: ShardID) -> UInt64 {
        entries.last { $0.header.shard == shard }?.header.sequence ?? 0
    }

    func start(of shard: ShardID) -> UInt64 { 0 }

    func read(_ shard: ShardID, after sequence: UInt64, limit: Int) -> [StoredEntry] {
        Array(
            entries.filter { $0.header.shard == shard && $0.header.sequence > sequence }
                .prefix(limit))
    }

    func differingWallets() -> [WalletName: StoredWallet] {
        wallets.filter { !$0.value.addsUp($0.key) }
    }

    func balance(of wallet: WalletName) -> Fen { wallets[wallet]?.balanceFen ?? 0 }

    /// Only the queries for one column of `trades`.
    func rows(_ query: RowQuery) -> [[Projection.Cell]] {
        let (column, _, value) = query.conditions[0]
        let place = Trade.table.columns.firstIndex { $0.name == column } ?? 0
        return trades.values.filter { $0[place] == value }.sorted { $0[0] < $1[0] }
    }

    func lastingHolds() -> [WalletName: UnixMs] { oldestHoldsMs }

    func fundings(of escrow: WalletName) -> [WalletName: Fen] { funders[escrow] ?? [:] }
}
