import ArgumentParser
import CLIShared
import EdgeAdmin
import Foundation

/// Checks the merchant's accounts before a show.
struct PaymentProbeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "probe",
        abstract: "Check from every node that the payment providers accept its signed calls.",
        discussion: """
            Each node queries a payment that does not exist and, with a transfer_scene, a payout. \
            No money moves. \(limits)

            Exit code 0: every node has the same providers, and each has replied; 1: otherwise.
            """)

    private static let limits = """
        A query cannot prove that the account has money or quota, that its products and transfer \
        scene are approved, that notifications arrive, that WeChat Pay's public key and api_v3_key \
        are right, or that a node's address is on the list for transfers. A small payout through \
        each node tries its address.
        """

    @Flag(help: "Instead, have each node whose payouts have stopped after failures try one now.")
    var retry = false
    @OptionGroup var options: AdminOptions

    private struct Finding {
        let node: String
        var provider: String?
        var problems: [String] = []
        var warnings: [String] = []
    }

    func run() async throws {
        if retry { return try await retryPayouts() }
        let findings = Self.findings(try await probeAll())
        if options.json {
            let rows = findings.map { finding -> [String: Any] in
                [
                    "node": finding.node,
                    "provider": finding.provider.map { $0 as Any } ?? NSNull(),
                    "problems": finding.problems, "warnings": finding.warnings,
                ]
            }
            try Console.say(json: ["probes": rows, "limits": Self.limits])
        } else {
            for finding in findings {
                let place = finding.node + (finding.provider.map { ", \($0)" } ?? "")
                let lines =
                    finding.problems.isEmpty ? ["its queries are accepted"] : finding.problems
                for line in lines + finding.warnings.map({ "warning: " + $0 }) {
                    Console.say("\(place): \(line)")
                }
            }
            if findings.contains(where: { $0.provider == nil }),
                let hint = options.client.readTokenHint
            {
                Console.say(hint)
            }
            Console.say("\n" + Self.limits)
        }
        guard findings.allSatisfy(\.problems.isEmpty) else { throw Exit.failed }
    }

    /// A node that cannot be asked does not keep the others from trying.
    private func retryPayouts() async throws {
        let client = options.client
        let cluster = try await client.clusterIfAny()
        let peers = (cluster?.nodes ?? []).filter { $0.name != cluster?.node }
        var results = [
            (
                cluster?.node ?? "the node",
                Optional(try await client.require(AdminAPI.retryPayouts).read())
            )
        ]
        for member in peers {
            // The token is not sent where the network could read it.
            let peer = client.peer(member)
            let reply = peer.isPrivate ? try? await peer.require(AdminAPI.retryPayouts).read() : nil
            results.append((member.name, reply))
        }
        if options.json {
            let rows = results.map { node, reply -> [String: Any] in
                ["node": node, "providers": reply.map { $0.providers as Any } ?? NSNull()]
            }
            try Console.say(json: ["retries": rows])
        }
        for (node, reply) in results where !options.json {
            let names = reply?.providers.joined(separator: ", ")
            let text =
                names.map { $0.isEmpty ? "no payouts have stopped" : "tries one payout of \($0)" }
                ?? "not asked; run this command with its address as --admin"
            Console.say("\(node): \(text)")
        }
        if results.contains(where: { $0.1 == nil }) { throw Exit.failed }
    }

    /// The reply of each node, or nil.
    private func probeAll() async throws -> [(node: String, reply: ProviderProbes?)] {
        let client = options.client
        let cluster = try await client.clusterIfAny()
        let peers = (cluster?.nodes ?? []).filter { $0.name != cluster?.node }.map { member in
            let peer = client.peer(member)
            let task = Task {
                try? await peer.ask(AdminAPI.providers)?.read()
            }
            return (member.name, task)
        }
        let own = try await client.require(AdminAPI.providers).read()
        var replies: [(node: String, reply: ProviderProbes?)] = [(own.node, own)]
        for (name, task) in peers {
            let reply = await task.value
            replies.append((name, reply?.node == name ? reply : nil))
        }
        return replies.sorted { $0.node < $1.node }
    }

    private static func findings(_ replies: [(node: String, reply: ProviderProbes?)]) -> [Finding] {
        let names = Set(replies.flatMap { $0.reply?.providers.map(\.name) ?? [] }).sorted()
        return replies.flatMap { node, reply -> [Finding] in
            guard let reply else {
                let problem = "not checked: its admin API does not reply"
                return [Finding(node: node, problems: [problem])]
            }
            guard !names.isEmpty else {
                return [Finding(node: node, problems: ["it has no DOWNPOUR_PAYMENT_PROVIDERS"])]
            }
            return names.map { name in
                let found = reply.providers.first { $0.name == name }
                return Finding(
                    node: node, provider: name,
                    problems: found?.problems ?? [
                        "it is not in this node's DOWNPOUR_PAYMENT_PROVIDERS"
                    ],
                    warnings: found?.warnings ?? [])
            }
        }
    }
}
