public import EdgeReconciler
import EdgeStores
public import EdgeTypes

extension MySQLArbiter {
    public func record(_ change: ClusterFacts.Change) throws(StoreError) -> ClusterFacts {
        try use { session in try session.record(change) }
    }
}

/// The text of the `ClusterFacts` is kept in pieces, in rows -1, -2, … of `arbiter_cluster`. Earlier
/// releases overlook those rows. With a new column they could not back the arbiter up.
extension MySQLArbiter.Session {
    /// The column holds 255 characters.
    private static let pieceBytes = 200

    /// - Parameter take: gets the pieces in order.
    static func queueFacts(_ engine: MySQLEngine, _ take: @escaping (String) -> Void) throws {
        try engine.queueRead("SELECT name FROM arbiter_cluster WHERE id < 0 ORDER BY id DESC", []) {
            take($0.text(0))
        }
    }

    fileprivate mutating func record(_ change: ClusterFacts.Change) throws -> ClusterFacts {
        var text = ""
        return try self.change(needsAll: false) { session in
            text = ""
            try Self.queueFacts(session.engine) { text += $0 }
        } _: { state, session in
            let held = try ArbiterText.facts(text)
            var facts = held
            facts.apply(change)
            guard facts != held else { return facts }
            _ = try session.nextRevision(&state)
            try session.write(facts)
            return facts
        }
    }

    func write(_ facts: ClusterFacts) throws {
        try engine.queue("DELETE FROM arbiter_cluster WHERE id < 0", [])
        let bytes = Array(facts.text.utf8)
        for start in stride(from: 0, to: bytes.count, by: Self.pieceBytes) {
            let piece = String(decoding: bytes[start...].prefix(Self.pieceBytes), as: UTF8.self)
            try engine.queue(
                "INSERT INTO arbiter_cluster (id, name, shards) VALUES (?, ?, 0)",
                [.integer(Int64(-1 - start / Self.pieceBytes)), .text(piece)])
        }
    }
}
