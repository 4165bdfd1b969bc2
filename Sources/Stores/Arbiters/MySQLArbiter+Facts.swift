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
    /// - Parameter take: gets the pieces in order.
    static func queueFacts(_ engine: MySQLEngine, _ take: @escaping (String) -> Void) throws {
        try engine.queueRead("SELECT name FROM arbiter_cluster WHERE id < 0 ORDER BY id DESC", []) {
            take($0.text(0))
        }
    }

    fileprivate mutating func record(_ change: ClusterFacts.Change) throws -> ClusterFacts {
        let engine = engine
        var pieces: [String] = []
        let state = try ask {
            pieces = []
            try Self.queueFacts(engine) { pieces.append($0) }
        }
        let held = try ArbiterText.facts(pieces.joined())
        var facts = held
        facts.apply(change)
        guard facts != held else { return facts }
        var write = MySQLArbiterWrite(after: state)
        write.require(facts: pieces)
        write.put(facts)
        try commit(write)
        return facts
    }
}

extension MySQLArbiterWrite {
    /// The column holds 255 characters.
    private static let pieceBytes = 200

    /// Requires that exactly these pieces are stored. `hex` keeps the collation out of the comparison.
    fileprivate mutating func require(facts pieces: [String]) {
        let count = "SELECT count(*) FROM arbiter_cluster c WHERE c.id < 0"
        require("(\(count)) = \(pieces.count)")
        guard !pieces.isEmpty else { return }
        require(
            "(\(count) AND hex(c.name) = hex(elt(-c.id, \(Self.marks(pieces.count))))) = \(pieces.count)",
            pieces.map { .text($0) })
    }

    mutating func put(_ facts: ClusterFacts) {
        change("DELETE FROM arbiter_cluster", where: "id < 0")
        let bytes = Array(facts.text.utf8)
        for start in stride(from: 0, to: bytes.count, by: Self.pieceBytes) {
            let piece = String(decoding: bytes[start...].prefix(Self.pieceBytes), as: UTF8.self)
            let id = Int64(-1 - start / Self.pieceBytes)
            insert(into: "arbiter_cluster", [.integer(id), .text(piece), .integer(0)])
        }
    }
}
