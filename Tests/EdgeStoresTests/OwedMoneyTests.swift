import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Testing

@testable import EventDelivery
@testable import EventQueues

@Suite("What the team owes, in the views and in stored events")
struct OwedMoneyTests {
    private static let kinds = RetentionStore.Kind.allCases

    /// The entries 1 to 4 are wins of 10 fen. Only the rains of the first two have a row that says who pays.
    private func store(_ kind: RetentionStore.Kind) throws -> RetentionStore {
        let store = try RetentionStore(kind)
        let claims = ["own", "funded", "old", "old-funded"].enumerated().map {
            "(\($0.offset + 1), 50, '\($0.element)', 1, 1, 10)"
        }
        try store.run(
            "DELETE FROM outbox", "DELETE FROM claims", "DELETE FROM payments",
            "DELETE FROM ledger_period",
            "INSERT INTO claims (grant_id, granted_at, pool, user, packet, amount) VALUES "
                + claims.joined(separator: ","),
            "INSERT INTO owed_rains VALUES ('own', 1), ('funded', 0)",
            "INSERT INTO postings VALUES ('escrow:old-funded', 't', 'user:1', 10, 'rain_funding', '', 1)"
        )
        return store
    }

    private func owed(_ store: RetentionStore, _ entries: [Int64]) throws -> [Substring] {
        let queues = SQLQueueStore(try EventGroups(store.url), installation: nil, nowMs: 1)
        let terms = try QueueTerms(
            .group("g"), incarnation: 1, revision: 1, filter: EventFilter("*"), attemptLimit: nil,
            isEarly: false, wins: .ownQueue)
        return try queues.fetch(terms, EventFetch(ranges: [], entries: entries)).texts
            .sorted { $0.entry < $1.entry }
            .map { $0.json.split(separator: #","owedFen":"#).dropFirst().joined().dropLast(2) }
    }

    @Test("a win is owed unless its rain is funded, or an export may hide that", arguments: kinds)
    func wins(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind)
        #expect(try owed(store, [1, 2, 3, 4]) == ["10", "0", "10", "0"])
        #expect(try store.count("v1_claims WHERE owed_fen = 10 AND pool IN ('own', 'old')") == 2)
        #expect(try store.count("v1_claims WHERE owed_fen = 0") == 2)
        try store.run("INSERT INTO ledger_period VALUES (1, 60, 60, '', 0, 1)")
        #expect(try owed(store, [1, 2, 3, 4]) == ["10", "0", "0", "0"])
    }

    @Test("an earlier release's event gets the field, and only once", arguments: kinds)
    func earlierEvents(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind)
        let ofCashier = "m" + String(repeating: "0", count: 31)
        let data = [#"{"fen":7}"#, #"{"fen":7}"#, #"{"fen":7,"owedFen":0}"#]
        for (id, (payment, data)) in zip(5..., zip(["txn", ofCashier, "stated"], data)) {
            try store.run(
                "INSERT INTO payments (id, order_id, payment, fen, outcome, at) "
                    + "VALUES (\(id), 'o', '\(payment)', 7, 'refund_due', 1)",
                "INSERT INTO outbox (entry_id, id, type, subject, time, data) "
                    + "VALUES (\(id), '0-\(id)', 'refund.due', 'o', 1, '\(data)')")
        }
        try store.run("INSERT INTO owed_refunds VALUES ('o', 7, 0)")
        #expect(try owed(store, [5, 6, 7]) == ["7", "0", "0"])
        #expect(try store.count("v1_payments WHERE owed_fen = 7 AND payment = 'txn'") == 1)
        #expect(try store.count("v1_payments WHERE owed_fen = 0") == 2)
    }
}
