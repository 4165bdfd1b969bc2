import ArgumentParser
import CLIPools
import CLIShared
import EdgeAdmin
import Pools

/// Asks whether a data directory that is a copy was only moved, and if so resumes its pools.
struct CopyRecovery {
    private let session: RecoverySession

    init(_ session: RecoverySession) { self.session = session }

    func settle(_ node: LossSurvey.Node) async throws {
        let (rains, skus) = (node.losses.pausedRains, node.losses.pausedSkus)
        session.show([
            "the data directory of \(node.name) is a copy, so it has paused \(rains.count) rains and "
                + "\(skus.count) SKUs"
        ])
        if session.command.dryRun { throw Exit.failed }
        let question =
            "Was it only moved, so that the original has served nothing since the copy was taken?"
        let answer =
            try session.command.copy
            ?? (session.ask(question, or: "--copy moved, or --copy older") ? .moved : .older)
        if answer == .moved {
            for id in rains { try await resume(.rainResume, id) }
            for id in skus { try await resume(.stockResume, id) }
        }
        _ = try await node.client.require(AdminAPI.dismissLosses.with("copy", answer.rawValue))
        session.document["copy"] = answer.rawValue
        guard answer == .older else { return }
        Console.say(
            "next: close each paused pool that has granted anything since the copy, and resume the "
                + "others; `downpour rain list --state paused` and `stock list` show them. Payouts "
                + "and refunds wait too; see `downpour payment cases`")
    }

    private func resume(_ command: PoolCommand, _ id: String) async throws {
        let call = try PoolCall(command, ["id": id], session.command.options)
        let reply = try await session.persist(id) { try await call.send() }
        // The pool may have ended since.
        if ![400, 404, 409].contains(reply.status) { _ = try session.client.checked(reply) }
    }
}

extension CopyAnswer: ExpressibleByArgument {}
