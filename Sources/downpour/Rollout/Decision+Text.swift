extension Step: CustomStringConvertible {
    package var description: String {
        switch self {
        case .pinProtocol(let version): "pin protocol \(version), which keeps the way back open"
        case .copyFiles(let nodes): "copy the files to \(nodes.listed)"
        case .reload(let nodes): "reload the secrets and certificates of \(nodes.listed)"
        case .start(let nodes): "start \(nodes.listed)"
        case .restart(let node): "restart \(node)"
        case .retire(let node, let host): "stop \(node) on \(host) for good, and keep its data"
        case .applyTopology: "apply the topology"
        case .renewLists(let hosts):
            "renew the lists of nodes"
                + (hosts.isEmpty ? "" : ", and reload nginx on \(hosts.listed)")
        case .rotate(let stage): stage.text
        case .finishUpgrade: "finish the upgrade, after which only a backup leads back"
        case .restoreStore: "restore the database"
        case .restoreData(let nodes): "restore the data of \(nodes.listed)"
        case .recover(let gone):
            "run `downpour recover`" + (gone.isEmpty ? "" : ", and give up \(gone.listed)")
        }
    }
}

extension RotationStage {
    fileprivate var text: String {
        let overlap = "within the nodes' --secret-overlap"
        return switch self {
        case .addClusterKey: "add a new cluster key"
        case .useClusterKey: "encrypt with the new cluster key"
        case .dropClusterKey: "drop the old cluster key"
        case .adminTokens: "replace the admin tokens, which their users need \(overlap)"
        case .passwords: "replace the RESP passwords, which back ends need \(overlap)"
        case .tokenKey: "replace the token key; users need new tokens \(overlap)"
        case .certificates: "replace the nodes' certificates and their keys"
        case .addAuthority: "add a new authority to tls/cluster-ca.pem"
        case .useAuthority:
            "use certificates of the new authority, which a client with an older cluster-ca.pem rejects"
        case .dropAuthority: "drop the old authority"
        }
    }
}

extension Wait: CustomStringConvertible {
    /// It follows "waiting for".
    package var description: String {
        switch self {
        case .processes(let nodes): "\(nodes.listed) to start or stop"
        case .reply: "a reply from a node's admin API"
        case .joining(let nodes): "\(nodes.listed) to join the cluster"
        case .moves(let shards): "\(shards) shards to move"
        case .verdict(let problems), .health(let problems):
            "a healthy cluster: " + problems.map(\.text).joined(separator: ". Also, ")
        }
    }
}

extension Halt: CustomStringConvertible {
    package var description: String {
        switch self {
        case .silent(let hosts):
            "no reply from \(hosts.listed). Bring that back, or replace it if it is gone for good"
        case .movesPaused: "the moves of shards are paused; run `downpour topology resume`"
        case .occupied(let node, let other):
            "\(other) runs at the address of \(node). Keep each node's name, or remove or move "
                + "\(other) in a run of its own first"
        case .onlyCopies(let node):
            "\(node) has the only copies of its shards, so it cannot change its machine. Give the "
                + "node on the new machine a new name"
        case .notEmpty(let nodes):
            "a restore needs empty machines. Stop \(nodes.listed), and move the data directories away"
        }
    }
}

extension [String] {
    fileprivate var listed: String { joined(separator: ", ") }
}
