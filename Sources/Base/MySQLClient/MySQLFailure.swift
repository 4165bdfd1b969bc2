/// What an error number of MySQL, MariaDB, OceanBase, TiDB or libmariadb means.
///
/// Each caller decides what to do about it: the edge retries a batch until it is stored, while the
/// market has a user waiting for the reply.
public enum MySQLFailure: Sendable {
    // The connection cannot be used any more.

    /// The client library could not connect, lost the connection, or got a malformed reply.
    case connectionLost
    /// The TLS handshake failed or was interrupted; only the message says which.
    case tlsFailed
    /// The server shuts down, or closed the connection because it was killed or idle.
    case closedByServer
    /// The server reports an aborted connection or a network error, or libmariadb reports an error
    /// in its own range.
    case aborted

    /// The server accepts no requests now: too many connections, no memory or threads, a bad
    /// handshake, a blocked host, offline mode, ProxySQL without a backend, or a distributed
    /// engine that is starting or has no leader for the rows.
    case unavailable
    /// The server does not know the command, or is a Galera node that is not ready.
    case unknownCommand

    // The same statement may succeed when it is retried.

    /// The server rolled the transaction back to end a deadlock.
    case deadlock
    case lockWaitTimeout
    /// A row changed since the snapshot (MariaDB 11.6 and later), a table was altered, there are too
    /// many transactions, or Group Replication or a distributed engine rolled the transaction back.
    case conflict
    /// `KILL QUERY` or a time limit ended the statement, or the server does not know its outcome.
    case interrupted

    // Storage.

    case tableFull
    case diskFull
    /// A file could not be written, or memory ran out. The message may name a full disk.
    case noResources
    /// A write or the storage engine failed. The message may name a full disk.
    case storageFailed
    /// The commit itself failed, and the server does not say how far it got.
    case commitFailed
    case corrupt
    case readOnly
    /// A server option, usually `read_only`, forbids the statement. The message names it.
    case preventedByOption
    /// A file could not be locked. The message says whether it is read-only.
    case cannotLock

    // An operator must change a setting.

    case missingPrivilege
    case badCredentials
    case unknownDatabase
    case hostNotAllowed
    /// The client library cannot use the account's authentication plugin.
    case unsupportedAuthentication
    case tlsRequired

    // The statement.

    case duplicateKey
    case duplicateIndex
    /// The server or a proxy rejects prepared or bulk statements, and may accept text.
    case unsupportedStatement

    /// An error that none of the other cases describes.
    case other

    /// The numbers of the client library's own errors.
    public static let clientCodes = 2_000..<3_000
    /// "Only row based replication supported for bulk operations".
    public static let bulkUnsupportedCode: UInt32 = 4033
    /// A statement exceeds `max_allowed_packet`.
    public static let packetTooLargeCode: Int32 = 1153

    /// What an operator can change in a database's URL after `tlsFailed`.
    public static let tlsRemedy =
        "Use a host that the database's certificate names, and give its authority with ca=FILE. "
        + "If the certificate names no host, as MySQL's own does not, add tls=verify-ca. "
        + "On a network that you trust, tls=required accepts any certificate, and tls=off needs none"

    public init(code: some BinaryInteger) {
        switch Int(truncatingIfNeeded: code) {
        case 2002, 2003, 2005, 2006, 2012, 2013, 2014, 2027, 2055: self = .connectionLost
        case 2026: self = .tlsFailed
        case 1053, 1927, 4031: self = .closedByServer
        case 1077...1080, 1152, 1158...1161, 1184, 1189, 1190, 5000..<5050: self = .aborted
        case 1040...1043, 1129, 1135, 1203, 1226, 3032, 3168, 9001, 9002: self = .unavailable
        case 1047: self = .unknownCommand
        case 1213: self = .deadlock
        case 1205: self = .lockWaitTimeout
        case 1020, 1412, 1637, 3101: self = .conflict
        case 1317, 1969, 3024: self = .interrupted
        case 1114: self = .tableFull
        case 1021: self = .diskFull
        case 3, 1037: self = .noResources
        case 1026, 1030: self = .storageFailed
        case 1028, 1180: self = .commitFailed
        case 1033...1035, 1194, 1195, 1712, 1877: self = .corrupt
        case 1036, 1792, 1836, 1874, 3100: self = .readOnly
        case 1290: self = .preventedByOption
        case 1015: self = .cannotLock
        case 1044, 1142, 1143, 1227, 1370: self = .missingPrivilege
        case 1045, 1698, 1820, 1862, 3118, 3955: self = .badCredentials
        case 1049: self = .unknownDatabase
        case 1130: self = .hostNotAllowed
        case 1251, 1524, 2059, 2061: self = .unsupportedAuthentication
        case 3159: self = .tlsRequired
        case 1062: self = .duplicateKey
        case 1061: self = .duplicateIndex
        case 1295, 1461, Int(Self.bulkUnsupportedCode): self = .unsupportedStatement
        // OceanBase's own numbers.
        case 4013, 4030, 4038, 8001, 8002: self = .unavailable
        case 4101: self = .deadlock
        case 6003...6005: self = .lockWaitTimeout
        case 6002, 6211, 6213, 6224, 6235: self = .conflict
        case 4012, 6210, 6212, 6222, 6225, 6230: self = .interrupted
        case 4184, 4264: self = .diskFull
        // TiDB's own numbers. Its 8001, 8002, 9001 and 9002 are above, and also pass with time.
        case 8027, 9003...9005, 9008: self = .unavailable
        case 8005, 8022, 8028, 8229, 9007: self = .conflict
        default: self = .other
        }
    }

    /// True if the connection cannot be used any more.
    public var endsConnection: Bool {
        [.connectionLost, .tlsFailed, .closedByServer, .aborted].contains(self)
    }

    /// True if a `COMMIT` that failed in this way may have taken effect.
    public var leavesCommitUnknown: Bool {
        endsConnection || [.interrupted, .storageFailed, .commitFailed].contains(self)
    }
}
