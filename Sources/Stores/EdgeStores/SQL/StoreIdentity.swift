import EdgeLedger
import EdgeReconciler

/// What tells a store from all others, for good: a Redis is fed by the one store that it names.
///
/// Drawn as soon as a node opens the store, and not when a Redis comes to it: so every backup has it,
/// and a store that was restored is still the same.
package enum StoreIdentity {
    /// Kept among the cursors, where no lane is called so.
    package static let lane = "#store"

    /// Reads it; draws it where there is none. Nodes may do so at once.
    package static func of(_ engine: any SQLEngine) throws(StoreError) -> String {
        do {
            if let known = try read(engine) { return known }
            var refusal = StoreError.badRow("cursors: no \(lane)")
            do throws(StoreError) { try draw(engine) } catch { refusal = error }
            // Refused too where another node was first: then it is that one.
            guard let drawn = try read(engine) else { throw refusal }
            return drawn
        } catch {
            throw StoreError.of(error)
        }
    }

    /// nil: no node has drawn it yet.
    package static func read(_ engine: any SQLEngine) throws -> String? {
        try LedgerReader(engine: engine).cursor(lane: lane).map { "\($0.segment)-\($0.offset)" }
    }

    private static func draw(_ engine: any SQLEngine) throws(StoreError) {
        try engine.run(
            "INSERT \(StoreTable.cursors.into) VALUES (?, ?, ?)",
            [
                .text(lane), .integer(.random(in: 0...Int64.max)),
                .integer(.random(in: 0...Int64.max)),
            ])
    }
}
