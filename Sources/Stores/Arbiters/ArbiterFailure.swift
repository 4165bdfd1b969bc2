import EdgeCluster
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
        case .untrusted: .certificate
        case .otherIdentity: .otherServer
        case .arbiter(let reason, _): reason
        case .corrupt, .cannotOpen, .io, .newerSchema, .olderSchema, .foreign, .refused, .history,
            .badRow, .badURL, .notForThis, .behind, .engine:
            .other
        }
    }
}

extension StoreError {
    static func arbiterNotDurable(_ address: MySQLAddress, flush: String) -> StoreError {
        .arbiter(
            .notDurable,
            "\(address) has innodb_flush_log_at_trx_commit = \(flush) and "
                + "could lose the arbiter's decisions in a crash; set it to 1")
    }

    static func arbiterUnidentified(_ address: MySQLAddress) -> StoreError {
        .arbiter(
            .unidentified,
            "\(address) reports neither a name of its own nor the creation time of its tables, so "
                + "it cannot be told from a copy; use another server, or `arbiter: etcd`")
    }

    /// Any error of an arbiter's engine or rules.
    static func ofArbiter(_ error: any Error) -> StoreError {
        (error as? ArbiterRejection).map { .arbiter($0.reason, $0.text) } ?? .of(error)
    }

    /// True if an acceptance and the nodes' reports will end the error.
    public var endsWithAcceptance: Bool {
        guard case .arbiter(let reason, _) = self else { return false }
        return reason == .awaitsReports || reason == .otherServer
    }

    static func arbiterMissing(_ address: EtcdAddress) -> StoreError {
        .arbiter(
            .missing,
            "etcd has no arbiter under \(address); correct DOWNPOUR_ETCD_URLS, restore "
                + "etcd's snapshot, or run: downpour cluster arbiter load BACKUP")
    }

    /// True if a member of etcd replied that it has no leader.
    var isEtcdWithoutLeader: Bool {
        guard case .unreachable(let text) = self else { return false }
        return text.hasPrefix("etcd ") && text.hasSuffix("no leader")
    }
}

extension ArbiterRejection {
    fileprivate var reason: ArbiterFailure.Reason {
        switch self {
        case .awaitsReports: .awaitsReports
        case .olderThanDisk: .otherServer
        case .unknownNode, .tooManyNodes, .renumbered: .other
        }
    }

    fileprivate var text: String {
        switch self {
        case .awaitsReports(let nodes):
            "the arbiter was accepted and waits for these nodes to report; start them, or accept "
                + "again with --without: " + nodes.joined(separator: ", ")
        case .unknownNode(let name):
            "--without \(name): the cluster has no node of that name. If it joined after this copy "
                + "was made, first accept without naming it"
        case .tooManyNodes: "the cluster already has \(Limits.nodes) nodes, which is the limit"
        case .olderThanDisk:
            "the arbiter is older than this disk: it lacks a change of the topology. After "
                + "`downpour restore`, start this node with an empty data directory. If only the "
                + "database or etcd was restored, run: downpour cluster arbiter accept"
        case .renumbered(let name, let number):
            "\(name) has had number \(number), but the arbiter numbers the nodes otherwise. Check "
                + "that it is this cluster's arbiter. If the cluster went on without \(name) after "
                + "a restore, start this node with an empty data directory"
        }
    }
}
