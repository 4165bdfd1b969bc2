import EdgeReconciler
import MySQLClient

/// The store's errors for those of a MySQL server or its client library.
extension StoreError {
    /// - Parameter place: the server, as the error's text names it.
    static func mysql(_ code: UInt32, _ message: String, at place: String) -> StoreError {
        let text = "\(place): \(message)"
        let other = StoreError.engine(code: Int32(truncatingIfNeeded: code), text)
        switch MySQLFailure(code: code) {
        case .connectionLost, .tlsFailed, .closedByServer, .aborted, .unavailable, .unknownCommand:
            return .unreachable(text)
        case .deadlock, .lockWaitTimeout, .conflict, .interrupted: return .locked(text)
        case .tableFull, .diskFull: return .full(text)
        case .noResources, .storageFailed:
            return message.contains(" 28 ") || message.contains("No space")
                ? .full(text) : .io(text)
        case .preventedByOption:
            let words = message.lowercased()
            return words.contains("read-only") || words.contains("read_only")
                ? .readOnly(text) : other
        case .readOnly: return .readOnly(text)
        case .cannotLock: return message.contains("read only") ? .readOnly(text) : other
        case .corrupt: return .corrupt(text)
        case .missingPrivilege:
            return .denied(text + "; grant the missing right with GRANT … ON database.*")
        case .badCredentials:
            return .denied(
                text + "; check the user and password in the store's URL (write % as %25), "
                    + "and cert= if the account needs a client certificate")
        case .unknownDatabase:
            return .denied(text + "; create it with CREATE DATABASE, or correct the URL")
        case .hostNotAllowed: return .denied(text + "; create the user for this node's address")
        case .unsupportedAuthentication:
            return .denied(text + "; libmariadb cannot use this account's authentication plugin")
        case .tlsRequired:
            return .engine(
                code: Int32(code),
                text + "; add tls=verify to the store's URL, or on loopback tls=required")
        case .commitFailed, .duplicateKey, .duplicateIndex, .unsupportedStatement, .other:
            return other
        }
    }

    /// True if the same request to a MySQL server may succeed later with the same settings.
    var isTransientOnMySQL: Bool {
        switch self {
        case .readOnly, .full, .io: true
        default: isOutage
        }
    }

    /// Sorts a failed TLS handshake. The library has one code for a rejected certificate and for a
    /// connection that was dropped, as by a balancer without a backend: only the text differs.
    static func mysqlHandshake(_ message: String, at place: String) -> StoreError {
        let words = message.lowercased()
        let settings = [
            "certificate", "verif", "hostname", "issuer", "unknown ca", "does not support",
            "handshake failure", "protocol version", "unsupported protocol", "cipher", "key", "pem",
            "start line", "asn1", "decrypt",
        ]
        guard settings.contains(where: { words.contains($0) }) else {
            return .unreachable("\(place): the TLS handshake was interrupted: \(message)")
        }
        func says(_ any: String...) -> Bool { any.contains { words.contains($0) } }
        let advice =
            // An alert is the server's verdict on the client's certificate.
            if says("alert") {
                "check cert and key in the store's URL, and the server's TLS settings"
            } else if says("expired") {
                "the database's certificate has expired; renew it on the database"
            } else if says("not yet valid") {
                "the database's certificate is not valid yet; check the clocks"
            } else if says("issuer", "self-signed", "self signed", "signature failure") {
                "the database's certificate is from an unknown authority; if that is new, add it to "
                    + "the file that ca= names. " + MySQLFailure.tlsRemedy
            } else {
                "check tls, ca, cert and key in the store's URL. " + MySQLFailure.tlsRemedy
            }
        return .untrusted("\(place): TLS failed: \(message); \(advice)")
    }

    /// The error of a `COMMIT`, which may have taken effect.
    static func mysqlCommit(_ code: UInt32, _ message: String, at place: String) -> StoreError {
        MySQLFailure(code: code).leavesCommitUnknown
            ? .unknownOutcome("\(place): \(message)") : mysql(code, message, at: place)
    }
}
