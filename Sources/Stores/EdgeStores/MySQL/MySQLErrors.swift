import CMariaDB
import EdgeReconciler

/// What a server's or the client library's errors mean here.
enum MySQLErrors {
    /// Whether the connection is of no use any more.
    static func isLost(_ code: UInt32) -> Bool {
        switch code {
        // The client's: no connection, gone away, lost, TLS, malformed or extended.
        case 2002, 2003, 2005, 2006, 2012, 2013, 2014, 2026, 2027, 2055: true
        // libmariadb's own range.
        case 5000..<6000: true
        // Shutdown, aborted, network read and write errors, killed; 4031: was idle too long.
        case 1053, 1077, 1078, 1079, 1080, 1152, 1158, 1159, 1160, 1161, 1184, 1189, 1190, 1927,
            4031:
            true
        default: false
        }
    }

    /// - Parameter place: which server, for whoever reads the error.
    static func error(_ code: UInt32, _ message: String, at place: String) -> StoreError {
        let text = "\(place): \(message)"
        switch code {
        case _ where isLost(code): return .unreachable(text)
        // Too many connections (of the server or the user), no memory or threads, a failed handshake,
        // a blocked host, a Galera node that is not ready, offline mode, ProxySQL without a backend.
        case 1040, 1041, 1042, 1043, 1047, 1129, 1135, 1203, 1226, 3032, 3168, 9001, 9002:
            return .unreachable(text)
        // Conflicts: a row changed since the snapshot (MariaDB 11.6 and later), a lock wait, a
        // deadlock, a table that was altered, too many transactions, Group Replication's rollback.
        case 1020, 1205, 1213, 1412, 1637, 3101: return .locked(text)
        // A statement was ended by KILL QUERY or by a time limit.
        case 1317, 1969, 3024: return .locked(text)
        case 1021, 1114: return .full(text)
        case 3, 1026, 1030, 1037:
            return message.contains(" 28 ") || message.contains("No space")
                ? .full(text) : .io(text)
        case 1290:
            let words = message.lowercased()
            return words.contains("read-only") || words.contains("read_only")
                ? .readOnly(text) : .engine(code: 1290, text)
        case 1036, 1792, 1836, 1874, 3100: return .readOnly(text)
        case 1015 where message.contains("read only"): return .readOnly(text)
        case 1033, 1034, 1035, 1194, 1195, 1712, 1877: return .corrupt(text)
        case 1044, 1142, 1143, 1227, 1370:
            return .denied(
                text + "; grant the missing right with GRANT … ON database.*")
        case 1045, 1698, 1820, 1862, 3118, 3955:
            return .denied(
                text
                    + "; check the user and password in the store's URL (write % as %25), and cert= if the account needs a client certificate"
            )
        case 1049:
            return .denied(text + "; create it with CREATE DATABASE, or correct the URL")
        case 1130: return .denied(text + "; create the user for this node's address")
        case 1251, 1524, 2059, 2061:
            return .denied(text + "; libmariadb cannot use this account's authentication plugin")
        case 3159: return .engine(code: 3159, text + "; add tls=required to the store's URL")
        default: return .engine(code: Int32(truncatingIfNeeded: code), text)
        }
    }

    /// Whether the same request may succeed later with the same settings.
    static func isTransient(_ error: StoreError) -> Bool {
        switch error {
        case .readOnly, .full, .io: true
        default: error.isOutage
        }
    }

    /// Sorts a failed TLS handshake. The library has one code for a rejected certificate and for a
    /// connection that was dropped, as by a balancer without a backend: only the text differs.
    static func handshakeError(_ message: String, at place: String) -> StoreError {
        let words = message.lowercased()
        let settings = [
            "certificate", "verif", "hostname", "issuer", "unknown ca", "does not support",
            "handshake failure", "protocol version", "unsupported protocol", "cipher", "key", "pem",
            "start line", "asn1", "decrypt",
        ]
        guard settings.contains(where: { words.contains($0) }) else {
            return .unreachable("\(place): the TLS handshake was interrupted: \(message)")
        }
        return .denied(
            "\(place): TLS failed: \(message); check tls, ca, cert and key in the store's URL")
    }

    /// What an error of a COMMIT leaves open: whatever was lost on the way may have been done.
    static func commitError(_ code: UInt32, _ message: String, at place: String) -> StoreError {
        switch code {
        // Interrupted, or an error of the commit's own: the server does not say how far it came.
        case _ where isLost(code), 1180, 1317, 1969, 3024, 1028, 1030, 1026:
            .unknownOutcome("\(place): \(message)")
        default: error(code, message, at: place)
        }
    }
}
