import EdgeCluster
import EdgeReconciler
import EdgeStores
import EdgeTypes

/// Performs the steps of `SwitchoverRule` on the server that replies.
extension MySQLArbiter {
    /// Runs one of a node's regular calls. If another server replies, the node votes there, and the
    /// error says how far the switchover has come.
    func votingOnFailure<T>(_ call: () throws -> T) throws(StoreError) -> T {
        do { return try call() } catch {
            let failure = StoreError.of(error)
            guard case .otherIdentity = failure else {
                if case .arbiter(.awaitsReports, _) = failure { leaveRejectedServer() }
                throw failure
            }
            defer { leaveRejectedServer() }
            throw try use { try $0.vote() } ?? failure
        }
    }
}

/// A vote is a row of `arbiter_targets` with a version that earlier releases overlook. With a new table
/// they could not back the arbiter up. `members` has the server, `bytes_per_second` the generation,
/// and `shards_at_once` the server's Unix time.
enum SwitchoverRows {
    /// The version of node 0's row. The other nodes count down from it.
    private static let first: Int64 = -1_000
    private static let all = "version <= \(first)"

    /// SQL for the greatest generation that a node has voted for.
    static let highestVote =
        "(SELECT coalesce(max(bytes_per_second), 0) FROM arbiter_targets WHERE \(all))"

    static func queueRead(
        _ engine: MySQLEngine, _ take: @escaping (UInt16, SwitchoverRule.Vote, _ age: Int64) -> Void
    ) throws {
        try engine.queueRead(
            "SELECT version, members, bytes_per_second, CAST(unix_timestamp() AS SIGNED) "
                + "- shards_at_once FROM arbiter_targets WHERE \(all)", []
        ) { row in
            guard let node = UInt16(exactly: first - row.integer(0)) else { return }
            take(
                node, SwitchoverRule.Vote(server: row.text(1), generation: row.integer(2)),
                row.integer(3))
        }
    }

    static func put(_ vote: SwitchoverRule.Vote, of node: UInt16, _ write: inout MySQLArbiterWrite)
    {
        let version = first - Int64(node)
        write.change("DELETE FROM arbiter_targets", where: "version = \(version)")
        write.insert(
            into: "arbiter_targets",
            [
                .integer(version), .integer(0), .integer(0), .integer(vote.generation),
                .text(vote.server), .text(""), .text(""),
            ])
        write.change(
            "UPDATE arbiter_targets SET shards_at_once = unix_timestamp()",
            where: "version = \(version)")
    }

    static func clear(_ write: inout MySQLArbiterWrite) {
        write.change("DELETE FROM arbiter_targets", where: all)
    }
}

extension MySQLArbiter.Session {
    /// An offer, a promise, a vote and the acceptance.
    private static let stepsPerCall = 4

    /// Takes the steps that need no other node.
    ///
    /// - Returns: why failover is suspended meanwhile; nil if this process does not vote.
    mutating func vote() throws -> StoreError? {
        guard let voter, voter.votes, let name = memory.own?.name,
            let own = memory.known.number(of: name)
        else { return nil }
        for _ in 0..<Self.stepsPerCall {
            guard let rule = voter.rule else { return nil }
            var votes: [UInt16: SwitchoverRule.Vote] = [:]
            var ages: [UInt16: Int64] = [:]
            let held = try snapshot {
                try SwitchoverRows.queueRead(engine) { (votes[$0], ages[$0]) = ($1, $2) }
            }
            let state = held.state
            // Another node may have accepted the server since the last read.
            let hasBallot = votes.values.contains { $0.generation > state.generation }
            if !hasBallot, (try? check(state)) != nil { break }

            var seen = try candidate(held, votes, voter)
            seen.ages = ages
            seen.store = try compareStore(at: state, with: voter.noteStore())
            func waiting(for nodes: [UInt16]) -> StoreError {
                let names = nodes.map { held.content.record.nodes[Int($0)].name }
                return .arbiter(
                    .switchover,
                    "the database has switched to \(state.place), and these nodes have not agreed "
                        + "to that yet: \(names.joined(separator: ", "))")
            }
            switch rule.step(at: seen, own: own) {
            case .needsOperator(let obstacle): return obstacle.error(at: state.place)
            case .wait(let nodes): return waiting(for: nodes)
            case .vote(let vote):
                var write = MySQLArbiterWrite(after: state, raisesRevision: false)
                SwitchoverRows.put(vote, of: own, &write)
                try write.send(on: engine)
                // An offer that was only renewed is no reason to read everything again.
                seen.ages[own] = 0
                if votes[own] == vote, case .wait(let nodes) = rule.step(at: seen, own: own) {
                    return waiting(for: nodes)
                }
            case .renounce(let promise):
                forgetChecks()
                try voter.renounce(for: promise)
                StoreLinks.of(engine.address).leaveAll(but: engine.serverKey)
                voter.report(.renounced(generation: promise.generation, server: state.place))
            case .accept(let generation):
                let position = state.position.accepted(nowMs: generation)
                precondition(position.generation == generation)
                var write = try held.acceptance(at: position, without: []).write
                write.require("revision = ?", [.integer(state.revision)])
                write.require(targetVersion: held.content.record.target?.version ?? 0)
                try write.send(on: engine)
                voter.report(.accepted(generation: generation, server: state.place))
            }
        }
        return .arbiter(.switchover, "the nodes are accepting the database's new server")
    }

    /// - Parameter known: taken before this call, so that a batch in between cannot look like a loss.
    private mutating func compareStore(
        at state: ArbiterState, with known: [ShardID: UInt64]
    ) throws -> SwitchoverRule.Store {
        guard state.current != partialCopy else { return .lacksTables }
        var missing = Set(MySQLSchema.store.tables.map(\.name))
        try engine.read(
            "SELECT table_name FROM information_schema.tables WHERE table_schema = database()", []
        ) { missing.remove($0.text(0)) }
        var found: [ShardID: UInt64] = [:]
        if missing.isEmpty {
            try engine.read("SELECT shard, sequence FROM watermarks", []) {
                found[ShardID(clamping: $0.integer(0))] = UInt64(clamping: $0.integer(1))
            }
        }
        guard engine.connections == state.connection else { throw MySQLArbiterWrite.Conflict() }
        guard missing.isEmpty else {
            partialCopy = state.current
            return .lacksTables
        }
        return known.allSatisfy { found[$0.key, default: 0] >= $0.value }
            ? .complete : .lacksEntries
    }

    private func candidate(
        _ held: MySQLArbiterSnapshot, _ votes: [UInt16: SwitchoverRule.Vote],
        _ voter: SwitchoverVoter
    ) throws -> SwitchoverRule.Candidate {
        var content = held.content
        try content.accept(without: [])
        let (state, record) = (held.state, content.record)
        return SwitchoverRule.Candidate(
            server: "\(state.current.server) \(state.current.files)", identity: state.identity,
            generation: state.generation, hasValidPin: state.pinned?.identifiesServer == true,
            lacksDecisions: memory.isAhead(of: state.position)
                || !voter.isComplete(record, known: memory.known),
            voters: content.awaited.compactMap(record.number), votes: votes)
    }
}

extension SwitchoverRule.Obstacle {
    fileprivate func error(at place: String) -> StoreError {
        let cause =
            switch self {
            case .otherArbiter: "it has the arbiter of another cluster"
            case .invalidPin: "its arbiter was rolled back or closed"
            case .olderCopy: "it may lack decisions that this node knows"
            case .olderStore: "it lacks entries that the store has had"
            case .partialStore: "it lacked some of the store's tables, as during a restore"
            }
        return .arbiter(
            .otherServer,
            "the nodes do not accept the database at \(place) by themselves, because \(cause). "
                + "Check that DOWNPOUR_STORE_URL leads to the most recent copy")
    }
}
