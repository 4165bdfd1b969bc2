import ArgumentParser
import CLIShared
import EdgeAdmin

/// Asks whether a data directory that is a copy was only moved. If so, the node resumes its pools.
struct CopyRecovery {
    private let session: RecoverySession

    init(_ session: RecoverySession) { self.session = session }

    /// One answer settles all copies, because a pool that one of them resumes has slices on the others.
    func settle(_ nodes: [LossSurvey.Node]) async throws {
        session.show(
            nodes.map { node in
                "the data directory of \(node.name) is a copy, so it keeps "
                    + "\(node.losses.pausedRains.count) rains and \(node.losses.pausedSkus.count) "
                    + "SKUs paused"
            })
        if session.command.dryRun { throw Exit.failed }
        let question =
            "Was \(nodes.count == 1 ? "it" : "each") only moved, so that the original has served "
            + "nothing since the copy was taken?"
        let answer =
            try session.command.copy
            ?? (session.ask(question, or: "--copy moved, or --copy older") ? .moved : .older)
        let settling = AdminAPI.dismissLosses.with("copy", answer.rawValue)
        for node in nodes {
            let reply = try await session.persist(node.name) {
                try await node.client.send(settling)
            }
            _ = try node.client.checked(reply)
        }
        session.document["copy"] = answer.rawValue
        guard answer == .older else {
            return Console.say("next: delete the directory that this one was copied from")
        }
        Console.say(
            "next: close each paused pool that has granted anything since the copy, and resume the "
                + "others; `downpour rain list --state paused` and `stock list` show them. Payouts "
                + "and refunds wait too; see `downpour payment cases`")
    }
}

extension CopyAnswer: ExpressibleByArgument {}
