import Coordinator
import EdgeLedger
import EdgeMachine
import EdgeTypes
import Wallets

@testable import CoreTestSupport

/// The store of an `OrderWorld`. It has the first `taken` entries of the journal.
struct ExplorerStore: StoreState {
    private var pools = JournalStore()
    private var tables: [String: [[Projection.Cell]: [Projection.Cell]]] = [:]
    private(set) var taken = 0
    private(set) var trades: [String: Trade] = [:]
    /// Each event of the wallets about an order, as its type and amount.
    private(set) var events: [String] = []
    private(set) var balances: [String: Fen] = [:]
    private(set) var postedFen: [String: Fen] = [:]

    mutating func take(_ journal: [(header: EntryHeader, entry: Entry)]) throws {
        for (header, entry) in journal[taken...] {
            try pools.take(header, entry)
            guard case .record(let record) = entry, record.domain == Projection.wallets.domain,
                let output = Projection.wallets.project(record, header)
            else { continue }
            for row in output.rows { take(row.table, row.key, row.cells ?? []) }
            guard let event = output.event,
                [.orderFunded, .orderCompleted, .orderRepaid].contains(event.type)
            else { continue }
            let words = event.data.utf8.split { #"{}":,"#.utf8.contains($0) }
            let fen = words.drop { !$0.elementsEqual("fen".utf8) }.dropFirst().first
            events.append("\(event.type.rawValue) \(fen.flatMap { String($0) } ?? "")")
        }
        taken = journal.count
    }

    private mutating func take(
        _ table: String, _ key: [Projection.Cell], _ cells: [Projection.Cell]
    ) {
        let name = key[0].text ?? ""
        if table == "wallets" {
            balances[name, default: 0] += (cells[0].number ?? 0) + (cells[1].number ?? 0)
            return
        }
        if table == "postings" { postedFen[name, default: 0] += cells[1].number ?? 0 }
        if table == Trade.table.name { trades[name] = Trade(row: key + cells) }
        tables[table, default: [:]][key] = key + cells
    }

    func rows(_ query: RowQuery) -> [[Projection.Cell]] {
        func place(_ column: String) -> Int {
            query.table.columns.firstIndex { $0.name == column } ?? 0
        }
        let found = tables[query.table.name, default: [:]].values.filter { row in
            query.conditions.allSatisfy { column, relation, value in
                let cell = row[place(column)]
                return relation == .equal ? cell == value : (cell < value) == (relation == .below)
            }
        }
        let order = place(query.order)
        return Array(
            found.sorted { ($0[order] < $1[order]) != query.isDescending }.prefix(query.limit))
    }

    func orders(_ question: ArchivedOrders) -> [StoredOrder] {
        pools.orders(question).map { found in
            var order = found
            order.purchase = rows(PurchaseQuery.query(found.record.order)).first
                .flatMap(PurchaseQuery.purchase)
            return order
        }
    }

    func sequence(of shard: ShardID) -> UInt64 { pools.sequence(of: shard) }
    func record(of pool: PoolKey) -> RetiredPool? { pools.record(of: pool) }
    func sliceBooks(of pool: PoolKey) -> [SliceBooks] { pools.sliceBooks(of: pool) }
    func claims(_ question: ArchivedQuestion) -> [ArchivedClaim] { pools.claims(question) }
    func exportedBeforeMs() -> UnixMs? { nil }
    func exportedBeforeMs(of pool: PoolKey) -> UnixMs? { nil }
    func checkGaps(ofRetired pool: PoolKey, on shard: ShardID) {}

    func closedPools(_ family: PoolFamily, after cursor: Text64, limit: Int) throws -> [String] {
        throw StoreFailure("no order's step lists pools")
    }

    func winners(of rain: Text64, _ totals: WinnerTotals, count: Int, after last: StoredWinners?)
        throws -> StoredWinners
    {
        throw StoreFailure("no order's step reads winners")
    }
}
