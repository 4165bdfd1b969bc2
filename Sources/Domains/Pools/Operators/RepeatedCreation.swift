import EdgeMachine
import EdgeTypes
import Strictness

/// Tells the retry of a creation from an attempt to use a closed pool's id again.
///
/// The home keeps the hash of the creation's request id among the pool's operator requests, under a
/// reserved id.
public enum RepeatedCreation {
    /// The request hash of a procedure that recognises its own retries. It is not kept.
    public static let knownRetry: UInt64 = 0x9e37_7265_7472_7900
    static let markHash: UInt64 = 0x9e37_6372_6561_7465

    /// Why a creation with the same values as a closed pool must fail; nil if it gets `OK`.
    ///
    /// - Parameter mark: the value that the pool has under `markHash`.
    static func problem(
        closed pool: PoolDefinition, mark: Int64?, requestHash: UInt64, _ rules: Rules
    ) -> String? {
        if requestHash == knownRetry || mark == Int64(bitPattern: requestHash) { return nil }
        let noun = pool.kind == .stock ? "SKU" : "rain"
        let text = "\(noun) '\(pool.name)' is closed, and cannot open again; use another id"
        return rules.rejects(.closedPools, text) ? text : nil
    }
}
