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

/// The members at a glance.
struct ClusterStatus: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract:
            "Show the state of the nodes, their links and shards, the store and the sinks.",
        discussion: """
            epoch: the highest epoch among a node's shards. It grows whenever a shard gets a new \
            primary. store lag: the age of the oldest entry that a node has committed and the \
            store lacks. The lag comes from each node's admin API, so --json has no lagMs for a \
            node that does not reply.

            Exit code 0: every member is alive, fit and linked to all others, every shard serves \
            and has its copies, none waits or may have lost entries, no clock is wrong, and no \
            node reports that failover is suspended; 1: otherwise. It is also 1 while rows cannot \
            reach the store until an operator acts, while only some nodes reach it, while they \
            go to another server than its address leads to, and while \
            wallets await `loss repair`; an outage of the store or of a sink does not change it. A \
            single node gives 1, and so do a cluster that is prepared to stop, and a running \
            node that this command cannot ask.
            """)

    @OptionGroup var options: AdminOptions

    func run() async throws {
        let reply = try await options.client.send(
            AdminAPI.cluster.with("probe", true), timeoutSeconds: 5)
        if reply.string("type") == "urn:downpour:problem:no-cluster" {
            return try await showSingleNode()
        }
        let answer = try options.client.checked(reply)
        let cluster = try answer.read()
        let replies = await options.client.statuses(of: cluster)
        let nodes = cluster.nodes.compactMap { replies[$0.name]?.status }
        var failover = replies.compactMapValues(\.status.failover)
        failover[cluster.node] = cluster.failover
        let clocks = ClockReading.findings(nodes.map(\.clock))
        let hasShortLogs = nodes.contains(where: \.hasShortLogs)
        let unasked = cluster.unaskedMembers(replied: Set(replies.keys))
        if options.json {
            var document = answer.object
            document["nodes"] = try zip(cluster.nodes, answer.rows("nodes") ?? [])
                .map { member, fields in
                    fields.object.merging(try replies[member.name].map(Self.fields) ?? [:]) { $1 }
                }
            document["clockFindings"] = clocks
            document["unasked"] = unasked.map(\.name)
            document["stopped"] = ([answer.object] + (document["nodes"] as? [[String: Any]] ?? []))
                .flatMap { $0["stopped"] as? [Any] ?? [] }
            document["settingFindings"] = NodeStatus.settingLines(nodes)
            document["storeFindings"] = NodeStatus.blockageLines(nodes) + ProofFindings.lines(nodes)
            try Console.say(json: document)
        } else {
            show(cluster, replies.mapValues(\.status))
            for line in FailoverStatus.lines(failover) + clocks { Console.say(line) }
            for line in NodeStatus.hopLines(nodes) { Console.say(line) }
            Self.showBreakers(nodes, of: cluster.nodes.count)
            if hasShortLogs {
                for line in try await LossSurvey(options.client).shardLines { Console.say(line) }
            }
        }
        guard cluster.nodes.allSatisfy(\.isHealthy), cluster.short == 0, cluster.unserved == 0,
            cluster.brokenLinks.isEmpty, !cluster.stopPrepared, !hasShortLogs, clocks.isEmpty,
            nodes.allSatisfy({ $0.blockage == nil && $0.unfit == nil && ($0.stopped ?? []).isEmpty }
            ),
            nodes.allSatisfy({ $0.writeError(among: nodes) == nil }),
            NodeStatus.repairLine(nodes) == nil, ProofFindings.lines(nodes).isEmpty,
            unasked.isEmpty,
            !failover.values.contains(where: \.isSuspended)
        else { throw Exit.failed }
    }

    private func showSingleNode() async throws {
        let answer = try await options.client.require(AdminAPI.status, timeoutSeconds: 5)
        let status = try answer.read()
        let clocks = ClockReading.findings([status.clock])
        if options.json {
            var member: [String: Any] = [
                "name": status.name, "state": "alive", "ready": status.ready,
            ]
            for key in ["lagMs", "lagEntries", "shardsWaiting", "shardsPossiblyLost", "breakers"] {
                member[key] = answer[key] ?? NSNull()
            }
            for key in Self.relayedKeys { member[key] = answer[key] }
            member["storeWarning"] = answer.string("storeWarning")
            try Console.say(json: [
                "cluster": NSNull(), "node": status.name, "nodes": [member],
                "clockFindings": clocks,
            ])
        } else {
            Console.say(
                "\(status.name) is a single node, and is \(status.ready ? "ready" : "not ready")")
            if status.hasShortLogs { Console.say("some shards wait or may have lost entries") }
            for line in clocks { Console.say(line) }
            Self.showBreakers([status], of: 1)
        }
        // Scripts use this exit code to tell a single node from a cluster.
        throw Exit.failed
    }

    private static func showBreakers(_ nodes: [NodeStatus], of memberCount: Int) {
        for line in NodeStatus.settingLines(nodes) { Console.say(line) }
        // All nodes have the same database.
        if let warning = nodes.compactMap({ $0.storeWarning ?? nil }).first {
            Console.say("warning: \(warning)")
        }
        for line in Set(nodes.flatMap { $0.warnings ?? [] }).sorted() {
            Console.say("warning: \(line)")
        }
        for line in GrowthFindings.layoutLines(nodes) { Console.say(line) }
        if let line = NodeStatus.quarantineLine(nodes) { Console.say(line) }
        if let line = NodeStatus.repairLine(nodes) { Console.say(line) }
        let rejections = NodeStatus.rejectionLines(nodes)
        for line in NodeStatus.blockageLines(nodes) + rejections { Console.say(line) }
        for line in ProofFindings.lines(nodes) { Console.say(line) }
        for line in NodeStatus.payoutLines(nodes) { Console.say(line) }
        for lines in [BreakerTable.lines(nodes, of: memberCount), GroupTable.lines(nodes: nodes)]
        where !lines.isEmpty { Console.say("\n" + lines.joined(separator: "\n")) }
    }

    // MARK: The members' own status

    /// The fields of a node's status that `--json` passes on as they came.
    private static let relayedKeys = [
        "clock", "consumerGroups", "failover", "providerRejections", "storeBlocked", "storeWarning",
        "viewers", "viewersHopping", "quarantined", "payouts", "outdatedPools", "outdatedGroups",
        "shardsUnrepaired", "hasWallets", "storeProof", "warnings",
        "unfit", "stopped", "diskReplacedMs", "sharedSettings",
    ]

    /// What `--json` adds to a member.
    private static func fields(_ reply: AdminClient.Received) throws -> [String: Any] {
        let status = try JSONSerialization.jsonObject(with: Data(reply.json.utf8)) as? [String: Any]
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

    private func show(_ cluster: ClusterReply, _ statuses: [String: NodeStatus]) {
        let members = cluster.nodes
        let all = Array(statuses.values)
        let staying = members.filter { !cluster.isRemoved($0) }
        let well = staying.count { member in
            guard let status = statuses[member.name] else { return false }
            return member.isHealthy && status.unfit == nil && status.writeError(among: all) == nil
                && status.isProved
        }
        Console.say(
            "cluster \(cluster.cluster), \(cluster.shards) shards, "
                + "\(well) of \(staying.count) nodes are healthy, as \(cluster.node) "
                + "sees it")
        let rows = [Self.columns] + members.map { Self.row($0, statuses[$0.name]) }
        for line in Figures.aligned(rows) { Console.say(line) }
        explain(cluster, statuses)
    }

    /// What the table does not say by itself.
    private func explain(_ cluster: ClusterReply, _ statuses: [String: NodeStatus]) {
        let members = cluster.nodes
        func names(_ members: [ClusterReply.Member]) -> String {
            members.map(\.name).joined(separator: ", ")
        }
        if Set(members.map(\.region)).count > 1,
            let global = cluster.globalShard
        {
            let nodes = global.nodes.joined(separator: ", ")
            let place = global.region.map { "is in \($0) (\(nodes))" }
            Console.say(
                "shard 0, which all regions need, \(place ?? "has no reachable primary")")
        }
        if cluster.stopPrepared {
            Console.say(
                "the cluster is prepared to stop: for up to two minutes, no node takes over from "
                    + "one that stops; `downpour cluster stop --cancel` ends that")
        }
        for ends in cluster.brokenLinks {
            Console.say(
                "the link between \(ends.joined(separator: " and ")) is broken although both are running: "
                    + "check firewalls, routes and the MTU")
        }
        for member in members {
            guard let unfit = statuses[member.name]?.unfit else { continue }
            Console.say("\(member.name) is unfit: \(unfit.cause)\n  remedy: \(unfit.remedy)")
        }
        let sidelined = members.filter(\.sidelined)
        if !sidelined.isEmpty {
            Console.say("sidelined until they have been fit for a while: \(names(sidelined))")
        }
        let reports = members.compactMap { statuses[$0.name] }
        for line in cluster.outdatedLines + reports.compactMap(\.replacementAdvice) {
            Console.say(line)
        }
        for line in cluster.removalLines { Console.say(line) }
        for line in GrowthFindings.dumpLines(cluster) { Console.say(line) }
        let newest = members.compactMap(\.protocol).max()
        if !cluster.protocolKnown {
            Console.say(
                "this node does not know the cluster's protocol yet: start the other nodes, or "
                    + "upgrade one that has data")
        } else if let newest, newest > cluster.protocol {
            Console.say(
                "the cluster uses protocol \(cluster.protocol); the features of protocol \(newest) stay off until "
                    + "every node speaks it")
        }
        let silent = cluster.unaskedMembers(replied: Set(statuses.keys))
        if !silent.isEmpty {
            Console.say(
                "no answer to this command from the admin API of \(names(silent)), "
                    + "whose health is therefore unknown")
            if let hint = options.client.readTokenHint { Console.say(hint) }
        }
        if members.count == 1 {
            Console.say("this is the cluster's only node, so every shard has one copy")
        }
        if cluster.short > 0 {
            Console.say(
                "\(cluster.short) of \(cluster.shards) shards have fewer copies than they should: "
                    + "stop no node before they have them")
            let awaiting = statuses.values.reduce(0) { $0 + ($1.shardsAwaitingStore ?? 0) }
            if awaiting > 0 {
                Console.say(
                    "  \(min(awaiting, cluster.short)) of them wait for the store: a new copy counts only once "
                        + "the database has the entries in it")
                if let advice = ProofFindings.accountAdvice(reports) { Console.say("  " + advice) }
            }
        }
        if cluster.unserved > 0 {
            let away = members.filter { !$0.linked }
            Console.say(
                "\(cluster.unserved) of \(cluster.shards) shards cannot be reached from here"
                    + (away.isEmpty ? "" : " (\(names(away)))")
                    + " or cannot commit: their requests get TRYAGAIN")
        }
        for line in cluster.stopped.flatMap(\.lines) { Console.say(line) }
        let hindered = reports.flatMap { $0.stopped ?? [] }
        if !hindered.isEmpty {
            let count = Set(hindered.flatMap(\.shards)).count
            Console.say("\(count) of \(cluster.shards) shards take no new work")
        }
        for line in hindered.flatMap(\.lines) { Console.say(line) }
    }
}
