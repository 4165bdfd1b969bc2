import EdgeCluster
public import EdgeReconciler
import EdgeStores
import EdgeTypes

/// Another server in the place of the one before.
///
/// The operator checks first: that the old server answers nobody any more, also later; that the new
/// one is the most recent copy there is; that every node that lives can reach it. What the copy
/// lacks, nodes that have read it bring back: each tells what it knows before anything else is
/// changed, and nothing is until all have, or were named as absent. A decision that only lost
/// processes knew is lost: the shards it was about stay with whoever the copy names.
extension MySQLArbiter {
    public func accept(without absent: [String]) throws(StoreError) -> ArbiterAcceptance {
        try use { session in try session.accept(without: absent) }
    }

    /// Who answers, whether or not it was accepted.
    public func standing() throws(StoreError) -> ArbiterStanding {
        try use { session in
            let held = try session.snapshot()
            return ArbiterStanding(
                accepted: held.state.accepted, found: held.state.found, place: held.state.place,
                revision: held.state.revision, awaited: held.content.awaited)
        }
    }
}

/// What an operator sees of an arbiter.
public struct ArbiterStanding: Hashable, Sendable {
    /// The accepted server's own name.
    public var accepted: String
    /// The name of the one that answers.
    public var found: String
    /// `host:port` as the one that answers calls itself.
    public var place: String
    public var revision: Int64
    /// Nodes that have yet to tell what they know.
    public var awaited: [String]
}

extension MySQLArbiter.Session {
    mutating func accept(without absent: [String]) throws -> ArbiterAcceptance {
        let held = try snapshot()
        let state = held.state
        let (write, awaited) = try held.acceptance(
            at: state.position.acceptedNow(), without: absent)
        try write.send(on: engine)
        memory.forgetPosition()
        admitted = nil
        return ArbiterAcceptance(
            before: ArbiterIdentity(text: "\(state.identity) on \(state.accepted)"),
            now: ArbiterIdentity(text: "\(state.identity) on \(state.current.server)"),
            awaited: awaited)
    }
}

extension MySQLArbiterSnapshot {
    /// The write that accepts this server, and the nodes that must report afterwards.
    func acceptance(
        at position: ArbiterPosition, without absent: [String]
    ) throws -> (write: MySQLArbiterWrite, awaited: [String]) {
        var (content, pin) = (content, state.current)
        try content.accept(without: absent)
        pin.generation = position.generation

        var write = MySQLArbiterWrite(after: state, raisesRevision: false)
        write.require(nodeCount: content.record.nodes.count)
        write.require("revision < ?", [.integer(position.revision)])
        write.advance(to: position)
        write.put(pin)
        write.change(
            "UPDATE arbiter_state SET accepted = ?, place = ?",
            [.text(pin.server), .text(state.place)])
        for table in ["arbiter_configurations", "arbiter_nodes"] {
            write.change("UPDATE \(table) SET revision = ?", [.integer(position.revision)])
        }
        let excused = content.record.nodes.indices.filter {
            !content.unreported.contains(UInt16($0))
        }
        if !excused.isEmpty {
            write.change(
                "UPDATE arbiter_nodes SET generation = ?",
                where: "number IN (\(MySQLArbiterWrite.marks(excused.count)))",
                [.integer(position.generation)] + excused.map { SQLValue.integer(Int64($0)) })
        }
        SwitchoverRows.clear(&write)
        return (write, content.awaited)
    }
}
