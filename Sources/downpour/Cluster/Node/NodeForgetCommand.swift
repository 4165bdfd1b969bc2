import ArgumentParser
import CLIShared
import EdgeAdmin
import Foundation

/// `downpour node forget`.
package struct NodeForgetCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "forget", _superCommandName: "downpour node",
        abstract: "Give up nodes that are lost with their disks, and rebuild their shards.",
        discussion: """
            It first shows which shards lose their last copy, and what the store has of them. Once you \
            confirm that the nodes are stopped, the other nodes rebuild those shards from the store. \
            It then repairs the wallets' books, and resolves all quarantined pools. It is safe to \
            interrupt, and to run again.

            To remove a node that still runs, use `downpour topology apply`, which loses nothing.

            Exit code 0: done; 1: the plan was only shown, or a node still runs; 75: not done in time.
            """)

    @Argument(help: ArgumentHelp("Nodes or regions.", valueName: "name")) var names: [String]
    @Flag(help: "Confirm that the nodes are stopped for good, and go on without asking.")
    var yes = false
    @Option(help: "What to do with quarantined units: return, release or keep.")
    var units = LossCleanup.Units.return
    @Option(help: "Seconds to wait for each step: 1 to 86400.") var timeout = 600
    @OptionGroup var options: AdminOptions

    package init() {}

    package func validate() throws {
        guard (1...86_400).contains(timeout) else {
            throw ValidationError("--timeout: expected 1 to 86400, got \(timeout)")
        }
    }

    package func run() async throws {
        var reply = try await preview()
        var plan = try reply.read()
        if !plan.forgotten {
            if !options.json { for line in Self.lines(plan) { Console.say(line) } }
            try confirm(plan, json: reply.text)
            reply = try await options.client.require(
                AdminAPI.forget, ForgetOrder(names: names),
                timeoutSeconds: Double(max(timeout, 60)))
            plan = try reply.read()
        }
        let cleanup = LossCleanup(options, asks: !yes, timeoutSeconds: timeout)
        cleanup.say("forgotten: \(plan.nodes.joined(separator: ", "))")
        try await cleanup.awaitShards()
        let corrections = try await cleanup.repairBooks()
        let pools = try await cleanup.resolvePools(units)
        cleanup.say(
            "next: remove the nodes from the topology file. If `downpour loss show` lists shards, "
                + "compare their pools with your payment records, and run `downpour loss dismiss`")
        guard options.json else { return }
        var document = reply.object
        (document["corrections"], document["pools"]) = (corrections, pools)
        try Console.say(json: document)
    }

    /// Gossip takes some seconds to notice that a node has just died.
    private func preview() async throws -> Answer<ForgetReply> {
        let endpoint = AdminAPI.forgetPlan.with("names", names.joined(separator: ","))
        let deadline = ContinuousClock.now + .seconds(8)
        while true {
            let plan = try await options.client.require(
                endpoint, timeoutSeconds: Double(max(timeout, 60)))
            if try plan.read().heard.isEmpty || ContinuousClock.now >= deadline {
                return plan
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    private func confirm(_ plan: ForgetReply, json: String) throws {
        let heard = plan.heard.joined(separator: ", ")
        let question =
            "A region that is only cut off still takes orders and payments, which would be lost. "
            + "Type yes if \(plan.nodes.joined(separator: ", ")) are stopped for good."
        if heard.isEmpty, yes || (!options.json && Console.confirms(question)) { return }
        if options.json { Console.say(json) }
        Console.note(
            heard.isEmpty
                ? "nothing was changed; once the nodes are stopped for good, run this again with --yes"
                : "downpour: nothing was forgotten: other nodes hear \(heard). Stop a node before you "
                    + "forget it; `downpour topology apply` removes a running one without loss")
        throw Exit.failed
    }

    private static func lines(_ plan: ForgetReply) -> [String] {
        let shards = plan.shards
        var lines = ["to forget: \(plan.nodes.joined(separator: ", "))"]
        lines.append(
            shards.isEmpty
                ? "every shard has a copy on another node"
                : "\(shards.count) shards lose their last copy, and every entry that is not in the store:"
        )
        let used = shards.filter { $0.storeEntries > 0 }
        for shard in used {
            let time = Date(timeIntervalSince1970: Double(shard.storedUntilMs) / 1_000)
            let pools = shard.pools.joined(separator: " ")
            lines.append(
                "  shard \(shard.shard): the store has its entries until "
                    + "\(time.ISO8601Format()); pools: "
                    + (pools.isEmpty ? "none known" : pools))
            if !shard.restorable {
                lines.append("    WARNING: rows of its log are missing, and it waits for them")
            }
        }
        if used.count < shards.count {
            lines.append("  \(shards.count - used.count) shards of which the store has no entry")
        }
        return lines + ["each shard will have \(plan.replicas) copies"]
    }
}
