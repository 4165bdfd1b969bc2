import EdgeLedger
import EdgeStores
import EdgeTypes
import EventDelivery

/// The texts that release 0.9.0 or an earlier one has left in the outbox, the retries and the dead
/// letters have no `owedFen`. Nor have those of refunds that were journaled during the upgrade.
extension FetchedEvents {
    /// Adds the field where it is missing, as the views have it. It is 0 if the event's row is gone.
    mutating func addOwedFen(_ connection: QueueConnection) throws {
        let lacking = (texts + parts.flatMap(\.events)).filter(\.lacksOwedFen)
        guard !lacking.isEmpty else { return }
        let dialect = connection.engine.dialect
        let isWinOwed = OwedMoney.ofRain("c.pool", at: "c.granted_at", dialect)
        let queries: [EventType: String] = [
            .rainClaimed:
                "SELECT c.grant_id, c.amount FROM claims c WHERE \(isWinOwed) AND c.grant_id",
            .orderRefunded:
                "SELECT r.id, r.fen FROM refunds r WHERE \(OwedMoney.ofRefund(dialect)) AND r.id",
            .refundDue: "SELECT p.id, p.fen FROM payments p WHERE \(OwedMoney.ofPayment) AND p.id",
        ]
        let found = try connection.fetch {
            try queries.map { type, query in
                try connection.rows(
                    query, in: lacking.filter { $0.type == type.rawValue }.map(\.entry)
                ) { ($0.integer(0), $0.integer(1)) }
            }
        }
        let owed = Dictionary(found.flatMap(\.all)) { $1 }
        func complete(_ event: QueuedEvent) -> QueuedEvent {
            guard event.lacksOwedFen else { return event }
            var event = event
            // The data is the last attribute.
            event.json = event.json.dropLast(2) + #","owedFen":\#(owed[event.entry] ?? 0)}}"#
            return event
        }
        texts = texts.map(complete)
        parts = parts.map { ($0.range, $0.events.map(complete)) }
    }
}

extension QueuedEvent {
    private static let owingTypes = [EventType.rainClaimed, .orderRefunded, .refundDue]
        .map(\.rawValue)

    /// The field is the last one, so only the end of the text is read.
    fileprivate var lacksOwedFen: Bool {
        guard Self.owingTypes.contains(type), json.utf8.suffix(2).elementsEqual("}}".utf8) else {
            return false
        }
        let beforeNumber = json.utf8.dropLast(2).reversed().drop { (0x30...0x39).contains($0) }
        return !beforeNumber.starts(with: #""owedFen":"#.utf8.reversed())
    }
}
