import ArgumentParser
import CLIShared
import EdgeAdmin
import Foundation
import Quantities

/// `downpour loss repair`.
struct LossRepairCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "repair",
        abstract: "Show and apply the corrections that make the wallets' books add up.",
        discussion: """
            Nothing changes until you confirm the plan: at the prompt, with --confirm or with \
            --yes. Debits that were blocked by the loss then resume. It is safe to interrupt, and \
            to run again.

            Exit code 0: the books add up; 1: the plan was only shown, or has changed; 75: it cannot \
            be known yet, because the store lags or a shard is not served.
            """)

    @Option(
        help: ArgumentHelp(
            "Apply the plan with this id, unless it has changed.", valueName: "plan"))
    var confirm: String?
    @Flag(help: "Apply the plan without asking.") var yes = false
    @OptionGroup var options: AdminOptions

    func validate() throws {
        if yes, confirm != nil { throw ValidationError("give either --yes or --confirm") }
    }

    func run() async throws {
        if let confirm { return try await journal(confirm, isShown: false) }
        let reply = try await options.client.require(AdminAPI.repairPlan)
        let plan = try reply.read()
        let (id, lines) = (plan.plan, Self.lines(plan))
        guard !lines.isEmpty else { return sayResult(plan, json: reply.text) }
        if !options.json { for line in lines { Console.say(line) } }
        if yes || isConfirmed() { return try await journal(id, isShown: true) }
        let advice = "nothing was changed; to journal this: downpour loss repair --confirm \(id)"
        Console.say(options.json ? reply.text : advice)
        throw Exit.failed
    }

    private func isConfirmed() -> Bool {
        !options.json && Console.confirms("Type yes to journal these corrections.")
    }

    private func journal(_ id: String, isShown: Bool) async throws {
        let reply = try await options.client.require(AdminAPI.repair, RepairOrder(plan: id))
        let result = try reply.read()
        if !isShown, !options.json { for line in Self.lines(result) { Console.say(line) } }
        sayResult(result, json: reply.text)
    }

    private func sayResult(_ result: RepairReply, json: String) {
        guard !options.json else { return Console.say(json) }
        guard result.journaled else {
            return Console.say("the books add up: there is nothing to repair")
        }
        let count = result.corrections.count
        Console.say("journaled \(count) corrections; the books add up, and debits go on")
        Console.say("`downpour loss dismiss` clears the reports, once their pools are dealt with")
    }

    /// The plan for people; empty if it has nothing to journal.
    static func lines(_ plan: RepairReply) -> [String] {
        let (corrections, shards) = (plan.corrections, plan.shards.count)
        guard !corrections.isEmpty || shards > 0 else { return [] }
        var lines = [
            "plan \(plan.plan): \(corrections.count) corrections, after a loss on \(shards) shards"
        ]
        guard !corrections.isEmpty else { return lines }
        let rows = [["WALLET", "BALANCE", "LOSS", "REASON"]] + corrections.map(row)
        let widths = (0..<3).map { column in rows.map { $0[column].count }.max() ?? 0 }
        for row in rows {
            let gaps = (0..<3).map { String(repeating: " ", count: widths[$0] - row[$0].count) }
            lines.append("\(row[0])\(gaps[0])  \(gaps[1])\(row[1])  \(gaps[2])\(row[2])  \(row[3])")
        }
        return lines + ["\(plan.lossWallet) pays \(Money.text(plan.lossFen)) in all"]
    }

    private static func row(_ correction: RepairReply.Correction) -> [String] {
        func amount(_ fen: Int64) -> String { (fen > 0 ? "+" : "") + Money.text(fen) }
        // Users choose the ids of wallets, which may hold control characters.
        func name(_ id: String?) -> String {
            String((id ?? "").debugDescription.dropFirst().dropLast())
        }
        let reason = correction.reason
        let (peer, order) = (name(correction.peer), name(correction.order))
        let explanations: [String: String] = [
            "missing_credit": "a credit was lost, and its debit survived",
            "lost_debit": "its transfer to \(peer) was lost, and the credit survived",
            "doubled_credit": "a transfer from \(peer) was credited twice",
            "unbacked_credit": "it keeps credits whose debits were lost",
            "lost_rain": "its rain was lost, and \(peer) gets \(amount(correction.returnedFen))",
            "lost_charge": "it gets back a hold that order \(order) has lost",
            "lost_capture":
                "its hold (\(amount(correction.heldFen))) pays \(peer) for order \(order)",
            "missing_debit": "its winners were paid, and its debit was lost",
            "unposted_debit": "it was debited for wins that were lost",
            "lost_report": "a slice's report of what its rain has paid was lost",
            "overdrawn": "it has paid more than it has",
            "held_amount":
                "its held amount changes by \(amount(correction.heldFen)), to that of its holds",
        ]
        return [
            name(correction.wallet), amount(correction.fen), amount(correction.lossFen),
            explanations[reason] ?? reason,
        ]
    }
}
