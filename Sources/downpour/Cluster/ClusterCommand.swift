import ArgumentParser
import CLIShared
import EdgeAdmin
import Foundation

/// What a node knows of its cluster.
package struct ClusterCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "cluster",
        abstract: "Check, balance or stop the cluster, through one of its nodes.",
        subcommands: [
            ClusterStatus.self, ClusterBalanceCommand.self, ClusterStopCommand.self,
            ArbiterCommand.self,
        ])

    package init() {}
}

/// The verdict, and the members at a glance.
struct ClusterStatus: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract:
            "Show what is wrong and what to do, then the nodes, the store and the sinks.",
        discussion: """
            The first line is the verdict. Each problem follows, the worst first, with what users \
            notice and its remedy. Exit code 0: there is none; 1: there is one. Sinks, Redis and \
            the notes below the table do not change it.

            epoch: the highest epoch among a node's shards. It grows whenever a shard gets a new \
            primary. store lag: the age of the oldest entry that a node has committed and the \
            store lacks; --json has no lagMs for a node that does not reply.
            """)

    @OptionGroup var options: AdminOptions

    func run() async throws {
        let reply = try await options.client.send(
            AdminAPI.cluster.with("probe", true), timeoutSeconds: 5)
        let verdict =
            reply.string("type") == "urn:downpour:problem:no-cluster"
            ? try await showSingleNode() : try await showCluster(options.client.checked(reply))
        guard verdict.problems.isEmpty else { throw Exit.failed }
    }

    private func showCluster(_ answer: Answer<ClusterReply>) async throws -> Verdict {
        let cluster = try answer.read()
        let (replies, rejecting) = await options.client.survey(cluster)
        let nodes = cluster.nodes.compactMap { replies[$0.name]?.status }
        let verdict = Verdict(cluster: cluster, nodes: nodes, rejecting: rejecting)
        let unasked = verdict.problems(of: .nodeUnasked).flatMap(\.subjects)
        guard !options.json else {
            var document = answer.object
            let members = try zip(cluster.nodes, answer.rows("nodes") ?? []).map { member, fields in
                fields.object.merging(
                    try replies[member.name].map { try Self.fields($0.json) } ?? [:]
                ) { $1 }
            }
            document["nodes"] = members
            document["unasked"] = unasked + rejecting.sorted()
            document["stopped"] = ([answer.object] + members).flatMap {
                $0["stopped"] as? [Any] ?? []
            }
            document["settingFindings"] = NodeStatus.settingLines(nodes)
            try say(document, verdict)
            return verdict
        }
        let staying = cluster.nodes.count { node in
            !cluster.removed.contains { $0.name == node.name }
        }
        say(
            verdict, on: "cluster \(cluster.cluster)",
            ifHealthy: ", \(cluster.shards) shards, \(staying) of \(staying) nodes are healthy")
        let rows = [Self.columns] + cluster.nodes.map { Self.row($0, replies[$0.name]?.status) }
        for line in Figures.aligned(rows) + StatusNotes.lines(cluster, nodes) { Console.say(line) }
        if !unasked.isEmpty, let hint = options.client.readTokenHint { Console.say(hint) }
        Self.sayDetails(nodes, of: cluster.nodes.count)
        return verdict
    }

    private func showSingleNode() async throws -> Verdict {
        let answer = try await options.client.require(AdminAPI.status, timeoutSeconds: 5)
        let status = try answer.read()
        let verdict = Verdict(cluster: nil, nodes: [status])
        if options.json {
            let own: [String: Any] = ["name": status.name, "state": "alive", "ready": status.ready]
            let member = own.merging(try Self.fields(answer.text)) { $1 }
            try say(["cluster": NSNull(), "node": status.name, "nodes": [member]], verdict)
        } else {
            say(verdict, on: "the single node \(status.name)", ifHealthy: " is healthy")
            Self.sayDetails([status], of: 1)
        }
        return verdict
    }

    private func say(_ verdict: Verdict, on subject: String, ifHealthy: String) {
        guard let worst = verdict.problems.first else { return Console.say(subject + ifHealthy) }
        let count = verdict.problems.count
        Console.say(
            "\(subject) has \(count == 1 ? "a problem" : "\(count) problems; the worst"): "
                + worst.summary)
        var said = Set<String>()
        for problem in verdict.problems {
            Console.say("\n\(problem.severity): \(problem.summary)")
            let advice = ["users notice: " + problem.effect, "remedy: " + problem.remedy]
            // Several problems may follow from one error.
            let details = problem.details.filter { said.insert($0).inserted }
            for line in details + advice { Console.say("  " + line) }
        }
        Console.say("")
    }

    private func say(_ document: [String: Any], _ verdict: Verdict) throws {
        var document = document
        document["problems"] = try JSONSerialization.jsonObject(
            with: JSONEncoder().encode(verdict.problems))
        document["clockFindings"] = verdict.problems(of: .clockWrong).flatMap {
            [$0.summary] + $0.details
        }
        document["storeFindings"] = verdict.problems(
            of: .storeUnproved, .storeIncomplete, .storeBlocked
        )
        .map(\.summary)
        try Console.say(json: document)
    }

    private static func sayDetails(_ nodes: [NodeStatus], of memberCount: Int) {
        for line in StatusNotes.lines(nodes) { Console.say(line) }
        for lines in [BreakerTable.lines(nodes, of: memberCount), GroupTable.lines(nodes: nodes)]
        where !lines.isEmpty { Console.say("\n" + lines.joined(separator: "\n")) }
    }

    // MARK: The members' own status

    /// The fields of a node's status that `--json` passes on as they came.
    private static let relayedKeys = [
        "clock", "consumerGroups", "failover", "providerRejections", "storeBlocked", "storeWarning",
        "viewers", "viewersHopping", "quarantined", "payouts", "outdatedPools", "outdatedGroups",
        "shardsUnrepaired", "hasWallets", "isCopy", "storeProof", "warnings",
        "unfit", "stopped", "diskReplacedMs", "sharedSettings", "certificates",
    ]

    /// What `--json` adds to a member.
    private static func fields(_ json: String) throws -> [String: Any] {
        let status = try JSONSerialization.jsonObject(with: Data(json.utf8)) as? [String: Any]
        var fields: [String: Any] = [
            "lagMs": NSNull(), "lagEntries": NSNull(), "shardsWaiting": 0, "shardsPossiblyLost": 0,
            "shardsAwaitingStore": 0, "breakers": [Any](),
        ]
        for key in Array(fields.keys) + relayedKeys {
            if let value = status?[key], !(value is NSNull) { fields[key] = value }
        }
        return fields
    }

    // MARK: Text

    private static let columns = [
        "node", "state", "linked", "shards", "epoch", "store lag", "region", "zone", "protocol",
        "resp", "http", "bus",
    ]

    private static func row(_ member: ClusterReply.Member, _ status: NodeStatus?) -> [String] {
        func text(_ number: (some BinaryInteger)?) -> String { number?.description ?? "-" }
        let lag: String? = status?.lagMs.map { "\(Double($0 / 100) / 10) s" }
        return [
            member.name, member.state, member.linked ? "yes" : "no", text(member.shards),
            text(member.epoch), status == nil ? "unknown" : lag ?? "-", member.region, member.zone,
            text(member.protocol), member.resp, member.http, member.bus,
        ]
    }
}
