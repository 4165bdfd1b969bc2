public import EdgeReconciler

/// Why an arbiter cannot decide, and what an operator does about it.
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
        case otherServer = "other_server"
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

    public init(_ error: StoreError) {
        let shown = error.isArbiterMoved ? StoreError.arbiterMoved : error
        self.init(Self.reason(of: shown), error: shown.description)
    }

    private static func reason(of error: StoreError) -> Reason {
        switch error {
        case .unreachable: error.isEtcdWithoutLeader ? .noQuorum : .unreachable
        case .unknownOutcome: .noReply
        case .readOnly: .readOnly
        case .full: .full
        case .locked: .locked
        case .denied: .denied
        case .otherIdentity: .otherServer
        case .notForThis(let text):
            Phrase.allCases.first { text.contains($0.rawValue) }?.reason ?? .other
        case .corrupt, .cannotOpen, .io, .newerSchema, .olderSchema, .foreign, .refused, .history,
            .badRow, .badURL, .behind, .engine:
            .other
        }
    }

    public var remedy: String {
        let isEtcd = error.hasPrefix("etcd ")
        return switch reason {
        case .unreachable where isEtcd, .noQuorum:
            "start a majority of etcd's members, and check the network to them and between them"
        case .unreachable: "start the database, and check the network to it"
        case .noReply: "check the load, locks and disk of the arbiter's server, and the network"
        case .readOnly:
            "make the database writable, or point DOWNPOUR_STORE_URL at the writable server"
        case .full where isEtcd:
            "run etcdctl compact, defrag and alarm disarm, and set --auto-compaction-retention"
        case .full: "free or add space on the database's disk"
        case .locked: "end the transaction or the process that holds the arbiter's lock"
        case .denied: "correct the account or its rights, and send SIGHUP if a URL's file changed"
        case .otherServer:
            "make sure that the previous server will not return, then run: "
                + "downpour cluster arbiter accept"
        case .unidentified: "give the database server a network interface, or use `arbiter: etcd`"
        case .notDurable: "set innodb_flush_log_at_trx_commit = 1, or use `arbiter: etcd`"
        case .awaitsReports:
            "start the nodes that have not reported, or run: "
                + "downpour cluster arbiter accept --without NAME"
        case .missing: "restore etcd's snapshot, or run: downpour cluster arbiter load BACKUP"
        case .other: "repair what the error names; `downpour cluster arbiter status` may say more"
        }
    }
}

/// The arbiters' own errors share the case `notForThis`. These words of their texts tell them apart.
private enum Phrase: String, CaseIterable {
    case notDurable = "could lose the arbiter's decisions in a crash"
    case unidentified = "cannot be told from a copy"
    case awaitsReports = "waits for these nodes to report"
    case missing = "etcd has no arbiter"

    var reason: ArbiterFailure.Reason {
        switch self {
        case .notDurable: .notDurable
        case .unidentified: .unidentified
        case .awaitsReports: .awaitsReports
        case .missing: .missing
        }
    }
}

extension StoreError {
    static func arbiterNotDurable(_ address: MySQLAddress, flush: String) -> StoreError {
        .notForThis(
            "\(address) has innodb_flush_log_at_trx_commit = \(flush) and "
                + "\(Phrase.notDurable.rawValue); set it to 1")
    }

    static func arbiterUnidentified(_ address: MySQLAddress) -> StoreError {
        .notForThis(
            "\(address) reports neither a name of its own nor the creation time of its tables, so "
                + "it \(Phrase.unidentified.rawValue); use another server, or `arbiter: etcd`")
    }

    static func arbiterAwaits(_ nodes: [String]) -> StoreError {
        .notForThis(
            "the arbiter was accepted and \(Phrase.awaitsReports.rawValue); start them, or accept "
                + "again with --without: " + nodes.joined(separator: ", "))
    }

    static func arbiterMissing(_ address: EtcdAddress) -> StoreError {
        .notForThis(
            "\(Phrase.missing.rawValue) under \(address); correct DOWNPOUR_ETCD_URLS, restore "
                + "etcd's snapshot, or run: downpour cluster arbiter load BACKUP")
    }

    /// True if a member of etcd replied that it has no leader.
    var isEtcdWithoutLeader: Bool {
        guard case .unreachable(let text) = self else { return false }
        return text.hasPrefix("etcd ") && text.hasSuffix("no leader")
    }
}
