/// Why the arbiter cannot record decisions, and what an operator should do about it.
public struct ArbiterFailure: Hashable, Sendable {
    /// The raw values appear in the admin API and as a label of a metric.
    public enum Reason: String, CaseIterable, Sendable {
        case unreachable
        case noReply = "no_reply"
        case noQuorum = "no_quorum"
        case readOnly = "read_only"
        case full
        case locked
        case denied
        case certificate
        case otherServer = "other_server"
        case switchover
        case unidentified
        case notDurable = "not_durable"
        case awaitsReports = "awaits_reports"
        case missing
        case other
    }

    public let reason: Reason
    /// The error as the arbiter gave it.
    public let error: String

    public init(_ reason: Reason, error: String) {
        self.reason = reason
        self.error = error
    }

    /// Part of the error of a server that is not written to because it is still replicating.
    public static let applierWords = "is still applying"

    public var remedy: String { remedy(absent: []) }

    /// The advice for an operator.
    ///
    /// - Parameter absent: the nodes that are down. `arbiter accept` would wait for their reports.
    public func remedy(absent: [String]) -> String {
        let accept = "downpour cluster arbiter accept" + absent.map { " --without " + $0 }.joined()
        let staysDown =
            absent.isEmpty ? "" : " and that \(absent.joined(separator: ", ")) will stay down"
        let isEtcd = error.hasPrefix("etcd ")
        return switch reason {
        case .unreachable where isEtcd, .noQuorum:
            "start a majority of etcd's members, and check the network to them and between them"
        case .unreachable: "start the database, and check the network to it"
        case .noReply: "check the load, locks and disk of the arbiter's server, and the network"
        case .readOnly where error.firstRange(of: Self.applierWords) != nil:
            "wait for the server's replication to catch up; SHOW REPLICA STATUS has its progress"
        case .readOnly:
            "make the database writable, or point DOWNPOUR_STORE_URL at the writable server"
        case .full where isEtcd:
            "run etcdctl compact, defrag and alarm disarm, and set --auto-compaction-retention"
        case .full: "free or add space on the database's disk"
        case .locked: "end the transaction or the process that holds the arbiter's lock"
        case .denied: "correct the account in the URL's file, or its password or rights"
        case .certificate:
            "renew the server's certificate, or add its new authority to the file that ca= names"
        case .otherServer:
            "make sure that the previous server will not return\(staysDown), then run: " + accept
        case .switchover:
            "wait a few seconds. If it lasts, start the nodes that have not agreed, and read their "
                + "logs. Or make sure that the previous server will not return\(staysDown), then run: "
                + accept
        case .unidentified: "give the database server a network interface, or use `arbiter: etcd`"
        case .notDurable: "set innodb_flush_log_at_trx_commit = 1, or use `arbiter: etcd`"
        case .awaitsReports:
            "start the nodes that have not reported, or run: "
                + accept + (absent.isEmpty ? " --without NAME" : "")
        case .missing: "restore etcd's snapshot, or run: downpour cluster arbiter load BACKUP"
        case .other: "repair what the error names; `downpour cluster arbiter status` may say more"
        }
    }
}
