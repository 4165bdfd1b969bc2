import EdgeCore
import EdgeLedger
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Procedures
import Testing

/// A store that has the node's journal so far.
struct JournalStore: RetiredRows {
    var fold = LedgerFold()
    var requests: [OrderID: UInt64] = [:]
    var payments: [(OrderID, Text64, bought: Bool)] = []
    var refunds: [OrderRefunded] = []
    /// The payments that bought nothing, with their whole amounts.
    var due: [OrderID: [DuePayment]] = [:]
    var records: [PoolKey: RetiredPool] = [:]
    var grants: [(header: EntryHeader, claim: Claim)] = []
    var taken = 0
    var marks: [ShardID: UInt64] = [:]

    mutating func take(_ node: TestNode) throws {
        while taken < node.journal.count {
            try node.journal[taken].bytes.withUnsafeBytes { bytes in
                let frame = try JournalFrame.parse(bytes)
                try take(frame.header, frame.entry())
            }
            taken += 1
        }
    }

    mutating func take(_ header: EntryHeader, _ entry: Entry) throws {
        try fold.apply(header, entry)
        marks[header.shard] = header.sequence
        switch entry {
        case .orderReserved(let order, _): requests[order.order] = order.requestHash
        case .orderPaid(let paid): payments.append((paid.order, paid.payment, true))
        case .paymentRefused(let paid):
            payments.append((paid.order, paid.payment, false))
            if paid.amountFen > 0 {
                due[paid.order, default: []].append(
                    DuePayment(payment: paid.payment, dueFen: paid.amountFen))
            }
        case .orderRefunded(let refund): refunds.append(refund)
        case .claim(let claim): grants.append((header, claim))
        case .retirement(let key, let step): RetiredPool.apply(step, to: &records[key])
        default: break
        }
    }

    func record(of pool: PoolKey) -> RetiredPool? { records[pool] }

    func sliceBooks(of pool: PoolKey) -> [SliceBooks] {
        fold.slices.filter { $0.pool == pool }.sorted { $0.slice < $1.slice }.map(\.books)
    }

    func claims(_ question: ArchivedQuestion) -> [ArchivedClaim] {
        grants.filter { header, claim in
            let id = EntryID.of(shard: header.shard, sequence: header.sequence)
            return claim.pool == .of(.rain, question.pool) && claim.user == question.user
                && (question.first...question.last).contains(id)
        }.map { header, claim in
            ArchivedClaim(
                packet: claim.packet, amountFen: claim.amountFen, timeMs: header.timeMs,
                requestHash: claim.requestHash)
        }
    }

    func orders(_ question: ArchivedOrders) -> [StoredOrder] { find(question) ?? [] }

    func exportedBeforeMs() -> UnixMs? { nil }

    func sequence(of shard: ShardID) -> UInt64 { marks[shard] ?? 0 }

    func asOf(_ question: ArchivedOrders) -> UInt64 {
        marks[EntryID.shard(of: question.last)] ?? 0
    }

    func find(_ question: ArchivedOrders) -> [StoredOrder]? {
        guard
            marks[EntryID.shard(of: question.last)] ?? 0 >= EntryID.sequence(of: question.last)
        else { return nil }
        let own = fold.orders.filter {
            $0.pool == PoolKey.of(.stock, question.sku) && $0.slice == question.slice
                && $0.user == question.user
        }.reversed().map { StoredOrder(record: $0, sku: question.sku) }
        switch question.operation {
        case .orders: return own
        case .reserve:
            return own.filter { requests[$0.record.order] == question.requestHash }
        default: break
        }
        guard let record = fold.order(question.order) else { return [] }
        var known = RecalledOrder.Known.new
        if let paid = payments.first(where: { $0.0 == record.order && $0.1 == question.text }) {
            known = paid.bought ? .bought : .refused
        }
        if [.orderRefund, .orderInfo].contains(question.operation) {
            known = .new
            if let refund = refunds.first(where: {
                $0.order == record.order && $0.request == question.text
            }) {
                known = .refund(amountFen: refund.amountFen, restocked: refund.restock)
            }
        }
        var order = StoredOrder(
            record: record, sku: Text64(fold.name(record.pool)), known: known)
        if let report = refunds.first(where: {
            $0.order == record.order && $0.request == question.reportedID
        }) {
            order.reported = .refund(amountFen: report.amountFen, restocked: report.restock)
        }
        order.isBesideQuarantine = fold.slice(record.pool, record.slice)?.books.quarantined != 0
        order.due = due[record.order, default: []].map { whole in
            refunds.last { $0.order == record.order && $0.settles?.payment == whole.payment }?
                .settles ?? whole
        }.filter { question.operation != .orderInfo || $0.dueFen > 0 }
        return [order]
    }
}

/// A node with its store, as its clients hear it.
final class StoredNode {
    static let afterMs: Int64 = 60_000

    var node: TestNode
    var store = JournalStore()
    /// Whether the store follows at once.
    var follows = true

    init(_ node: TestNode) { self.node = node }

    func hear(_ ask: Ask) throws -> Answer {
        var told = node.send(ask)
        var turns = 0
        while told.shape == .archived {
            if follows { try store.take(node) }
            if let question = RetiredQuestion(told.body) {
                told = try answer(question)
                continue
            }
            guard case .orders(let question)? = StoreQuestion(told.body) else {
                Issue.record("no question: \(told)")
                return told
            }
            let reply = Reply(
                ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0),
                shape: told.shape, outcome: told.outcome, waitsForJournal: told.waits)
            guard store.find(question) != nil else {
                return Answer(
                    Reply(ticket: reply.ticket, shape: .error, error: .tryAgain), .null)
            }
            let found = question.orders(from: store.orders)
            switch question.answer(reply, found, asOf: store.asOf(question)) {
            case .reply(let answer, let body): told = Answer(answer, body ?? .null)
            case .decide(let request, let payload): told = node.send(Ask(request, payload))
            }
            turns += 1
            #expect(turns < 5)
        }
        // What comes from the store is committed.
        told.waits = false
        return told
    }

    private func answer(_ question: RetiredQuestion) throws -> Answer {
        guard
            store.sequence(of: EntryID.shard(of: question.last))
                >= EntryID.sequence(of: question.last)
        else {
            return Answer(Reply(ticket: .unassigned, shape: .error, error: question.failure), .null)
        }
        switch try question.answer(.unassigned, from: store) {
        case .reply(let reply, let body): return Answer(reply, body ?? .null)
        case .again(let request, let payload): return node.send(Ask(request, payload))
        }
    }

    func archive() throws {
        try store.take(node)
        node.storeAll()
        node.advance(toMs: node.nowMs + Self.afterMs + 3_000)
    }

    func archived() throws -> Int {
        try node.entries().count { if case .sliceArchived = $0 { true } else { false } }
    }
}
