import COpenSSL
import EdgeBus
import EdgeServer
import EdgeTypes
import NodeBasics

/// A token with which one node's audit reads the journals of the others.
///
/// It is signed with the cluster key and ends after an hour, so that no admin token has to travel.
package enum AuditTicket {
    package static let lifetimeMs: Int64 = 3_600_000
    private static let prefix = "audit."

    /// Nil on a node without a cluster.
    package static func make(_ runner: NodeRunner) -> String? {
        guard let key = runner.cluster?.node.keys.first else { return nil }
        return text(key, endMs: runner.shared.time.now().wallMs + lifetimeMs)
    }

    package static func isValid(_ token: String, _ runner: NodeRunner) -> Bool {
        let parts = token.split(separator: ".")
        guard token.hasPrefix(prefix), parts.count == 4, let id = UInt32(parts[1]),
            let endMs = UnixMs(parts[2]), endMs > runner.shared.time.now().wallMs,
            let key = runner.cluster?.node.keys.key(id: id)
        else { return false }
        let (given, wanted) = (Array(token.utf8), Array(text(key, endMs: endMs).utf8))
        return given.count == wanted.count && CRYPTO_memcmp(given, wanted, wanted.count) == 0
    }

    private static func text(_ key: ClusterKeys.Key, endMs: UnixMs) -> String {
        let signed = "\(prefix)\(key.id).\(endMs)"
        let proof = KeyDerivation.hmac(key.bytes, Array("downpour \(signed)".utf8))
        return signed + "." + ServerLoop.digestID(of: proof)
    }
}
