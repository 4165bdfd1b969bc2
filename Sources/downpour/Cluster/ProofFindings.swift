import EdgeAdmin

/// What the proofs of the store say, for `cluster status`. Any line makes it fail.
enum ProofFindings {
    static func lines(_ nodes: [NodeStatus]) -> [String] {
        let proofs = nodes.compactMap { node in node.storeProof.map { (name: node.name, $0) } }
        func names(where isMeant: (NodeStatus.StoreProof) -> Bool) -> String {
            proofs.filter { isMeant($0.1) }.map(\.name).sorted().joined(separator: ", ")
        }
        var lines: [String] = []
        if case let provers = Set(proofs.flatMap(\.1.dissenters)).sorted(), !provers.isEmpty {
            lines += [
                "rows go to the wrong database: new connections from "
                    + "\(provers.joined(separator: ", ")) lack entries that were written by "
                    + names { !$0.dissenters.isEmpty },
                "  remedy: the nodes connect again by themselves. If this lasts, make the store's "
                    + "address lead to the same server on every node",
            ]
        }
        if let old = proofs.first(where: \.1.old)?.1 {
            lines += [
                "the rows of \(names(where: \.old)) are not proved: no new connection to the store's "
                    + "address has worked for \(old.ageMs / 1_000) s, although open ones do",
                "  error: \(old.error ?? "none yet")",
                "  "
                    + (accountAdvice(nodes)
                        ?? "remedy: check where that address leads, and the database's max_connections"),
            ]
        }
        if let problem = proofs.compactMap(\.1.arbiterProblem).first {
            lines += [
                "\(problem), as seen by \(names { $0.arbiterProblem != nil }): restart no node",
                "  remedy: if the address is right, run `downpour cluster arbiter accept`",
            ]
        }
        return lines
    }

    /// Nil unless the database rejects some node's new connections for their account.
    static func accountAdvice(_ nodes: [NodeStatus]) -> String? {
        let denied = nodes.filter { node in
            [node.storeProof?.error, node.storeError ?? nil].contains {
                $0?.hasPrefix("the store denied access") == true
            }
        }
        guard !denied.isEmpty else { return nil }
        return "remedy: the database rejects the account of "
            + denied.map(\.name).sorted().joined(separator: ", ")
            + ". Correct it in DOWNPOUR_STORE_URL's file and send SIGHUP, or give the account its "
            + "password and rights back; restart no node before the shards have their copies"
    }
}

extension NodeStatus {
    /// False if the node's rows may not be at the store's address.
    var isProved: Bool { storeProof.map { !$0.old && $0.dissenters.isEmpty } ?? true }
}
