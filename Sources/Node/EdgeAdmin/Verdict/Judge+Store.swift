import EdgeReconciler

/// Whether the nodes' rows reach the store.
extension Judge {
    mutating func judgeStore() {
        // The problem of the certificate stands for what follows from it.
        func failure(_ node: NodeStatus) -> NodeStatus.Breaker? {
            node.breakers.first { $0.target == "store" && !Self.isUntrusted($0.error) }
        }
        let isReached = nodes.contains { $0.store == "running" }
        func isCutOff(_ node: NodeStatus) -> Bool {
            // Nine failures take over 5 s, after which idle nodes have noticed an outage too.
            node.blockage?.error == nil && isReached && failure(node)?.failures ?? 0 >= 9
        }
        for (error, group) in groups(by: { $0.blockage?.error }) where !Self.isUntrusted(error) {
            add(
                .storeBlocked, of: group.map(\.name),
                remedy: (Self.isDenial(error) ? accountRemedy : nil)
                    ?? "repair what the error names"
            ) { "\(group.count == 1 ? "" : "each of ")\($0) writes no rows: \(error)" }
        }
        for (error, group) in groups(by: {
            isCutOff($0) ? failure($0)?.error ?? "the store fails" : nil
        }) {
            add(
                .storeBlocked, of: group.map(\.name), reason: "route",
                remedy: "other nodes reach the store, so check the database's max_connections, "
                    + "and this node's route to it"
            ) { "\(group.count == 1 ? "" : "each of ")\($0) writes no rows: \(error)" }
        }
        let down = nodes.filter {
            $0.blockage?.error == nil && !isCutOff($0) && failure($0)?.state ?? "closed" != "closed"
        }
        let error = down.first.flatMap(failure)?.error
        add(
            .storeDown, of: down.map(\.name), details: error.map { ["error: " + $0] } ?? [],
            remedy: accountRemedy ?? "bring the database back; it then catches up by itself"
        ) { "the store fails for \($0)" }
        judgeGaps()
        judgeProofs()
    }

    private mutating func judgeGaps() {
        let blockages = nodes.compactMap(\.blockage)
        let shards = Set(blockages.flatMap(\.shards)).count
        guard shards > 0 else { return }
        let removed = Set(blockages.flatMap(\.removedNodes)).sorted()
        add(
            .storeIncomplete,
            "\(shards) shards write no rows, because the store lacks entries that their nodes do "
                + "not have",
            details: removed.isEmpty
                ? [] : ["the disks of the removed nodes \(removed.listed) may have them"],
            remedy: "run `downpour recover`", count: shards)
    }

    private mutating func judgeProofs() {
        let proofs = nodes.compactMap(\.storeProof)
        let provers = Set(proofs.flatMap(\.dissenters)).sorted().listed
        add(
            .storeUnproved, of: names { $0.storeProof?.dissenters.isEmpty == false },
            reason: "wrong_server",
            remedy:
                "the nodes connect again by themselves. If this lasts, make the store's address "
                + "lead to the same server on every node"
        ) {
            "rows go to the wrong database: new connections from \(provers) lack entries that were "
                + "written by \($0)"
        }
        let unproved = nodes.filter {
            $0.storeProof?.old == true && !Self.isUntrusted($0.storeProof?.error)
        }
        add(
            .storeUnproved, of: unproved.map(\.name), reason: "no_connection",
            details: ["error: " + (unproved.first?.storeProof?.error ?? "none yet")],
            remedy: accountRemedy
                ?? "check where that address leads, and the database's max_connections"
        ) {
            "the rows of \($0) are not proved: no new connection to the store's address works, "
                + "although open ones do"
        }
        let problem = proofs.compactMap(\.arbiterProblem).first ?? ""
        add(
            .storeUnproved, of: names { $0.storeProof?.arbiterProblem != nil }, reason: "arbiter",
            remedy: "if the address is right, run `downpour recover`"
        ) { "\(problem), as seen by \($0): restart no node" }
    }

    /// A status has the store's errors as texts, which begin with their kind.
    private static func isDenial(_ error: String?) -> Bool {
        error?.hasPrefix(StoreError.denied("").description) == true
    }

    static func isUntrusted(_ error: String?) -> Bool {
        error?.hasPrefix(StoreError.untrusted("").description) == true
    }

    /// Nil unless the database rejects some node's new connections for their account.
    var accountRemedy: String? {
        let denied = names { node in
            [node.storeProof?.error, node.storeError ?? nil].contains(where: Self.isDenial)
        }
        guard !denied.isEmpty else { return nil }
        return "the database rejects the account of \(denied.listed). Correct it in "
            + "DOWNPOUR_STORE_URL's file, or give the account its password and "
            + "rights back; restart no node before the shards have their copies"
    }
}

extension NodeStatus {
    fileprivate var blockage: Blockage? { storeBlocked ?? nil }

    /// Why the node gets no secure connection to the database; nil if that is not known to fail.
    var untrustedStore: String? {
        let isSuspended = failover?.state == "suspended"
        let errors =
            (certificates ?? []).map(\.error) + [
                blockage?.error, storeProof?.old == true ? storeProof?.error : nil,
                isSuspended ? failover?.lastError : nil,
            ] + breakers.filter { $0.target == "store" && $0.failures > 0 }.map(\.error)
        return errors.first(where: Judge.isUntrusted) ?? nil
    }
}
