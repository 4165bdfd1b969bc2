public import EdgeReconciler
import EdgeStores
public import EdgeTypes

extension ArbiterFailure {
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
