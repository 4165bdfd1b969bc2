import EdgeTypes
import NodeRuntime

/// Certificates that are rejected, have ended, or end soon.
extension Judge {
    private typealias Use = CertificateWatch.Use

    mutating func judgeCertificates() {
        let errors = groups(by: \.untrustedStore).map { "error: " + $0.value }
        let distrusting = names { $0.untrustedStore != nil }
        add(
            .certificateInvalid, of: distrusting, reason: Use.database.rawValue,
            details: errors.prefix(3) + [
                "without a connection, rows wait, a node cannot start, and failover may be suspended"
            ],
            remedy: "stop no node. Renew the database's certificate, or add its new authority to "
                + "the file that ca= names, and run `live/install`. The nodes connect again by themselves"
        ) { "the database's certificate is rejected by \($0)" }
        for use in Use.allCases where use != .database || distrusting.isEmpty { judge(use) }
    }

    private mutating func judge(_ use: Use) {
        let found = nodes.flatMap { node in
            (node.certificates ?? []).filter { $0.use == use.rawValue }.compactMap { certificate in
                certificate.endsMs.map {
                    (node: node.name, name: certificate.name, endsMs: $0, nowMs: node.clock.timeMs)
                }
            }
        }
        for hasEnded in [true, false] {
            let due = found.filter {
                $0.endsMs < $0.nowMs + CertificateWatch.noticeMs
                    && ($0.endsMs <= $0.nowMs) == hasEnded
            }
            guard let first = due.min(by: { $0.endsMs < $1.endsMs }) else { continue }
            let when =
                "\(hasEnded ? "has ended" : "ends") at \(ChinaTime.text(first.endsMs)) (UTC+8)"
            add(
                hasEnded ? .certificateInvalid : .certificateEnding,
                of: Set(due.map(\.node)).sorted(), reason: use.rawValue,
                details: [Set(due.map(\.name)).sorted().listed], remedy: use.remedy
            ) { "\(use.title) \(when), as seen by \($0)" }
        }
    }
}

extension CertificateWatch.Use {
    fileprivate var title: String {
        switch self {
        case .cluster: "a node's certificate"
        case .authority: "the cluster's authority"
        case .clients: "the certificate of --tls-cert"
        case .database: "the database's certificate, or its authority,"
        case .login: "the certificate that cert= names in the store's URL"
        }
    }

    fileprivate var remedy: String {
        switch self {
        case .cluster:
            "run `live/install rotate certificates`, or replace the file of --cluster-cert"
        case .authority:
            "run `live/install rotate authority`, or replace the authority and its certificates"
        case .clients, .login: "replace the file, and that of its key; the nodes reread them"
        case .database:
            "renew it on the database. If it gets a new authority, first add that to the file that "
                + "ca= names, and run `live/install`"
        }
    }
}
