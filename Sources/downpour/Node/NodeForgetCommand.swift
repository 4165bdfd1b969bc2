import ArgumentParser
import Foundation

/// `downpour node forget`.
struct NodeForgetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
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
    @Option(help: "What becomes of quarantined units: return, release or keep.")
    var units = LossCleanup.Units.return
    @Option(help: "Seconds to wait for each step: 1 to 86400.") var timeout = 600
    @OptionGroup var options: AdminOptions

    private static let path = "/v1/nodes/forget"

    func validate() throws {
        guard (1...86_400).contains(timeout) else {
            throw ValidationError("--timeout: expected 1 to 86400, got \(timeout)")
        }
    }

    func run() async throws {
        var plan = try await preview()
        if plan.integer("forgotten") != 1 {
            if !options.json { for line in Self.lines(plan) { Console.say(line) } }
            try confirm(plan)
            plan = try await options.client.require(
                "POST", Self.path, ["names": names.joined(separator: ",")],
                timeoutSeconds: Double(max(timeout, 60)))
        }
        let cleanup = LossCleanup(options, asks: !yes, timeoutSeconds: timeout)
        cleanup.say("forgotten: \(Self.list(plan, "nodes"))")
        try await cleanup.awaitShards()
        let corrections = try await cleanup.repairBooks()
        let pools = try await cleanup.resolvePools(units)
        cleanup.say(
            "next: remove the nodes from the topology file. If `downpour loss show` lists shards, "
                + "compare their pools with your payment records, and run `downpour loss dismiss`")
        guard options.json else { return }
        var document = plan.body as? [String: Any] ?? [:]
        (document["corrections"], document["pools"]) = (corrections, pools)
        let data = try JSONSerialization.data(withJSONObject: document, options: [.sortedKeys])
        Console.say(String(decoding: data, as: UTF8.self))
    }

    /// Gossip takes some seconds to notice that a node has just died.
    private func preview() async throws -> AdminClient.Answer {
        let query = "?names=" + names.map(AdminClient.escaped).joined(separator: ",")
        let deadline = ContinuousClock.now + .seconds(8)
        while true {
            let plan = try await options.client.require(
                "GET", Self.path + query, timeoutSeconds: Double(max(timeout, 60)))
            if Self.list(plan, "heard").isEmpty || ContinuousClock.now >= deadline { return plan }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    private func confirm(_ plan: AdminClient.Answer) throws {
        let heard = Self.list(plan, "heard")
        let question =
            "A region that is only cut off still takes orders and payments, which would be lost. "
            + "Type yes if \(Self.list(plan, "nodes")) are stopped for good."
        if heard.isEmpty, yes || (!options.json && Console.confirms(question)) { return }
        if options.json { Console.say(plan.text) }
        Console.note(
            heard.isEmpty
                ? "nothing was changed; once the nodes are stopped for good, run this again with --yes"
                : "downpour: nothing was forgotten: other nodes hear \(heard). Stop a node before you "
                    + "forget it; `downpour topology apply` removes a running one without loss")
        throw Exit.failed
    }

    private static func list(_ plan: AdminClient.Answer, _ key: String) -> String {
        (plan[key] as? [String] ?? []).joined(separator: ", ")
    }

    private static func lines(_ plan: AdminClient.Answer) -> [String] {
        let shards = plan["shards"] as? [[String: Any]] ?? []
        func number(_ shard: [String: Any], _ key: String) -> Int64 {
            (shard[key] as? NSNumber)?.int64Value ?? 0
        }
        var lines = ["to forget: \(list(plan, "nodes"))"]
        lines.append(
            shards.isEmpty
                ? "every shard has a copy on another node"
                : "\(shards.count) shards lose their last copy, and with it all that the store lacks:"
        )
        let used = shards.filter { number($0, "storeEntries") > 0 }
        for shard in used {
            let time = Date(timeIntervalSince1970: Double(number(shard, "storedUntilMs")) / 1_000)
            let pools = (shard["pools"] as? [String] ?? []).joined(separator: " ")
            lines.append(
                "  shard \(number(shard, "shard")): the store has its entries until "
                    + "\(time.ISO8601Format()); pools: "
                    + (pools.isEmpty ? "none known" : pools))
            if number(shard, "restorable") == 0 {
                lines.append("    WARNING: rows of its log are missing, and it waits for them")
            }
        }
        if used.count < shards.count {
            lines.append("  \(shards.count - used.count) shards of which the store has no entry")
        }
        return lines + ["each shard will have \(plan.integer("replicas") ?? 0) copies"]
    }
}
