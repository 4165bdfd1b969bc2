import ArgumentParser
import Foundation

/// What a node knows of its cluster.
struct ClusterCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster",
        abstract: "Check, balance or stop the cluster, through one of its nodes.",
        subcommands: [
            ClusterStatus.self, ClusterBalanceCommand.self, ClusterStopCommand.self,
            ArbiterCommand.self,
        ])
}

/// The members at a glance.
struct ClusterStatus: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract:
            "Members, their state, links, shards, epochs, lags, and the breakers of store and sinks.",
        discussion: """
            epoch: the newest of the shards that a node serves; it grows whenever a shard changes \
            hands. store lag: the age of what a node has committed and the store lacks. Every node \
            is asked for its own, over its admin API; of one that does not answer, --json has no lagMs.

            Exit code 0: every member is alive and linked to all others, every shard has its \
            copies, none waits or may have lost entries, no clock is wrong, and no node finds that \
            the arbiter cannot decide a failover; 1: otherwise. It is also 1 while rows cannot \
            reach the store until an operator acts; an outage of the store or of a sink does not \
            change it. A single node gives 1, and so does a cluster that is prepared to stop.
            """)

    @OptionGroup var options: AdminOptions

    func run() async throws {
        let reply = try await options.client.send(
            "GET", "/v1/cluster?probe=true", timeoutSeconds: 5)
        if reply.string("type") == "urn:downpour:problem:no-cluster" {
            return try await showSingleNode()
        }
        let answer = try options.client.checked(reply)
        var members = answer["nodes"] as? [[String: Any]] ?? []
        let lags = await Self.lags(members, options.client, own: answer.string("node"))
        for (index, lag) in lags {
            members[index]["lagMs"] = lag.ms ?? NSNull()
            members[index]["lagEntries"] = lag.entries ?? NSNull()
            members[index]["shardsWaiting"] = lag.waiting
            members[index]["shardsPossiblyLost"] = lag.possiblyLost
            members[index]["shardsAwaitingStore"] = lag.awaitingStore
            members[index]["breakers"] = try JSONSerialization.jsonObject(with: lag.breakers)
            members[index]["consumerGroups"] = try lag.groups.map {
                try JSONSerialization.jsonObject(with: $0)
            }
            members[index]["clock"] = lag.clock?.object
            members[index]["storeBlocked"] = lag.blockage?.object
            members[index]["storeWarning"] = lag.storeWarning
            members[index]["failover"] = lag.failover?.object
        }
        var failover: [String: FailoverReading] = [:]
        for (index, lag) in lags {
            failover[members[index]["name"] as? String ?? ""] = lag.failover
        }
        failover[answer.string("node") ?? ""] = FailoverReading(answer["failover"])
        let clocks = ClockReading.findings(lags.keys.sorted().compactMap { lags[$0]?.clock })
        let hasShortLogs = lags.values.contains { $0.waiting + $0.possiblyLost > 0 }
        if options.json {
            var document = answer.body as? [String: Any] ?? [:]
            document["nodes"] = members
            document["clockFindings"] = clocks
            try Self.say(document)
        } else {
            show(answer, members)
            for line in FailoverReading.lines(failover) + clocks { Console.say(line) }
            Self.showBreakers(members)
            if hasShortLogs {
                for line in try await LossSurvey(options.client).shardLines { Console.say(line) }
            }
        }
        if lags.values.contains(where: { $0.blockage != nil }) { throw Exit.failed }
        if answer.integer("stopPrepared") == 1 { throw Exit.failed }
        let isWhole = answer.integer("short") ?? 0 == 0 && Self.brokenLinks(answer).isEmpty
        if !members.allSatisfy(Self.isWell) || !isWhole || hasShortLogs { throw Exit.failed }
        if !clocks.isEmpty || failover.values.contains(where: \.isSuspended) { throw Exit.failed }
    }

    private func showSingleNode() async throws {
        let status = try await options.client.require("GET", "/v1/status", timeoutSeconds: 5)
        let name = status.string("name") ?? ""
        let isReady = status["ready"] as? Bool ?? false
        var member: [String: Any] = ["name": name, "state": "alive", "ready": isReady]
        for key in ["lagMs", "lagEntries", "shardsWaiting", "shardsPossiblyLost", "breakers"] {
            member[key] = status[key] ?? NSNull()
        }
        let hasShortLogs = ["shardsWaiting", "shardsPossiblyLost"].contains {
            (status.integer($0) ?? 0) > 0
        }
        member["storeBlocked"] = status["storeBlocked"]
        member["clock"] = status["clock"]
        member["consumerGroups"] = status["consumerGroups"]
        member["storeWarning"] = status.string("storeWarning")
        let clocks = ClockReading(status["clock"]).map { ClockReading.findings([$0]) } ?? []
        if options.json {
            try Self.say([
                "cluster": NSNull(), "node": name, "nodes": [member], "clockFindings": clocks,
            ])
        } else {
            Console.say("\(name) is a single node, and is \(isReady ? "ready" : "not ready")")
            if hasShortLogs { Console.say("some shards wait or may have lost entries") }
            for line in clocks { Console.say(line) }
            Self.showBreakers([member])
        }
        // Scripts use this exit code to tell a single node from a cluster.
        throw Exit.failed
    }

    private static func say(_ document: [String: Any]) throws {
        let data = try JSONSerialization.data(
            withJSONObject: document, options: [.sortedKeys, .withoutEscapingSlashes])
        Console.say(String(decoding: data, as: UTF8.self))
    }

    private static func showBreakers(_ members: [[String: Any]]) {
        // All nodes have the same database.
        if let warning = members.compactMap({ $0["storeWarning"] as? String }).first {
            Console.say("warning: \(warning)")
        }
        for line in StoreBlockage.lines(members) { Console.say(line) }
        for lines in [BreakerTable.lines(members), GroupTable.lines(members: members)]
        where !lines.isEmpty { Console.say("\n" + lines.joined(separator: "\n")) }

    }

    static func isWell(_ member: [String: Any]) -> Bool {
        member["state"] as? String == "alive" && isLinked(member) && !isSidelined(member)
    }

    private static func isSidelined(_ member: [String: Any]) -> Bool {
        (member["sidelined"] as? NSNumber)?.intValue == 1
    }

    /// The names of the two ends of each link.
    private static func brokenLinks(_ answer: AdminClient.Answer) -> [[String]] {
        answer["brokenLinks"] as? [[String]] ?? []
    }

    private static func isLinked(_ member: [String: Any]) -> Bool {
        (member["linked"] as? NSNumber)?.intValue == 1
    }

    // MARK: Lags

    /// What the store lacks of a node; nil: the node has no store.
    struct Lag {
        var ms: Int64?
        var entries: Int64?
        var storeWarning: String?
        /// Its shards that wait because their log is short, and those that may have lost entries.
        var waiting: Int64
        var possiblyLost: Int64
        /// The shards that it leads whose missing copy is made, and waits for the store.
        var awaitingStore: Int64
        /// A JSON array.
        var breakers: Data
        var groups: Data?
        /// Nil if the node's release does not report it.
        var clock: ClockReading?
        var failover: FailoverReading?
        var blockage: StoreBlockage?
    }

    /// By a member's place. Who does not answer soon is missing.
    static func lags(
        _ members: [[String: Any]], _ client: AdminClient, own: String?
    ) async -> [Int: Lag] {
        // An operator who comes over TLS does not send the token to the others without it.
        let scheme = client.base.hasPrefix("https:") ? "https://" : "http://"
        return await withTaskGroup(of: (Int, Lag?).self) { group in
            for (index, member) in members.enumerated() {
                guard member["state"] as? String == "alive", let admin = member["admin"] as? String
                else { continue }
                let isOwn = member["name"] as? String == own
                let node = AdminClient(base: scheme + admin)
                group.addTask {
                    let told =
                        isOwn
                        ? try? await client.send("GET", "/v1/status", timeoutSeconds: 3)
                        : await node.ask("/v1/status", timeoutSeconds: 3)
                    guard let told else { return (index, nil) }
                    let list: [Any] = told["breakers"] as? [Any] ?? []
                    let breakers = try? JSONSerialization.data(withJSONObject: list)
                    let lag = Lag(
                        ms: told.integer("lagMs"), entries: told.integer("lagEntries"),
                        storeWarning: told.string("storeWarning"),
                        waiting: told.integer("shardsWaiting") ?? 0,
                        possiblyLost: told.integer("shardsPossiblyLost") ?? 0,
                        awaitingStore: told.integer("shardsAwaitingStore") ?? 0,
                        breakers: breakers ?? Data("[]".utf8),
                        groups: (told["consumerGroups"] as? [Any]).flatMap {
                            try? JSONSerialization.data(withJSONObject: $0)
                        }, clock: ClockReading(told["clock"]),

                        failover: FailoverReading(told["failover"]),
                        blockage: StoreBlockage(told["storeBlocked"]))
                    return (index, lag)
                }
            }
            return await group.reduce(into: [:]) { lags, told in lags[told.0] = told.1 }
        }
    }

    // MARK: Text

    private static let columns = [
        "node", "state", "linked", "shards", "epoch", "store lag", "region", "zone", "protocol",
        "resp", "http", "bus",
    ]

    private static func text(_ member: [String: Any], _ column: String) -> String {
        switch column {
        case "node": return member["name"] as? String ?? ""
        case "linked": return isLinked(member) ? "yes" : "no"
        case "store lag":
            guard let lag = member["lagMs"] else { return "unknown" }
            return (lag as? Int64).map { "\(Double($0 / 100) / 10) s" } ?? "-"
        default: return member[column].flatMap { $0 is NSNull ? nil : "\($0)" } ?? "-"
        }
    }

    private func show(_ answer: AdminClient.Answer, _ members: [[String: Any]]) {
        let well = members.filter(Self.isWell).count
        Console.say(
            "cluster \(answer.string("cluster") ?? ""), \(answer.integer("shards") ?? 0) shards, "
                + "\(well) of \(members.count) nodes are healthy, as \(answer.string("node") ?? "") "
                + "sees it")
        let rows =
            [Self.columns]
            + members.map { member in Self.columns.map { Self.text(member, $0) } }
        for line in BreakerTable.aligned(rows) { Console.say(line) }
        explain(answer, members)
    }

    /// What the table does not say by itself.
    private func explain(_ answer: AdminClient.Answer, _ members: [[String: Any]]) {
        func names(_ members: [[String: Any]]) -> String {
            members.compactMap { $0["name"] as? String }.joined(separator: ", ")
        }
        if Set(members.compactMap { $0["region"] as? String }).count > 1,
            let global = answer["globalShard"] as? [String: Any]
        {
            let nodes = (global["nodes"] as? [String] ?? []).joined(separator: ", ")
            let place = (global["region"] as? String).map { "is in \($0) (\(nodes))" }
            Console.say(
                "shard 0, which all regions need, \(place ?? "has no primary that is heard")")
        }
        if answer.integer("stopPrepared") == 1 {
            Console.say(
                "the cluster is prepared to stop: for up to two minutes, no node takes over from "
                    + "one that stops; `downpour cluster stop --cancel` ends that")
        }
        for ends in Self.brokenLinks(answer) {
            Console.say(
                "the link between \(ends.joined(separator: " and ")) is broken although both run: "
                    + "check firewalls, routes and the MTU")
        }
        let sidelined = members.filter(Self.isSidelined)
        if !sidelined.isEmpty {
            Console.say("sidelined until their links have worked for a while: \(names(sidelined))")
        }
        let newest = members.compactMap { ($0["protocol"] as? NSNumber)?.intValue }.max()
        if answer.integer("protocolKnown") == 0 {
            Console.say(
                "this node does not know the cluster's protocol yet: start the other nodes, or "
                    + "upgrade one that has data")
        } else if let spoken = answer.integer("protocol"), let newest, newest > spoken {
            Console.say(
                "all nodes together speak protocol \(spoken): what \(newest) adds is not used before "
                    + "every node speaks it")
        }
        let silent = members.filter { $0["lagMs"] == nil && $0["state"] as? String == "alive" }
        if !silent.isEmpty {
            Console.say("no answer to this command from the admin API of \(names(silent))")
            if let hint = options.client.readTokenHint { Console.say(hint) }
        }
        if members.count == 1, answer.integer("short") != nil {
            Console.say("this is the cluster's only node, so every shard has one copy")
        }
        if let short = answer.integer("short"), short > 0 {
            Console.say(
                "\(short) of \(answer.integer("shards") ?? 0) shards have fewer copies than they should: "
                    + "stop no node before they have them")
            let awaiting = members.reduce(Int64(0)) {
                $0 + ($1["shardsAwaitingStore"] as? Int64 ?? 0)
            }
            if awaiting > 0 {
                Console.say(
                    "  \(min(awaiting, short)) of them wait for the store: a new copy counts only once "
                        + "the database has the entries in it")
            }
        }
        if let unserved = answer.integer("unserved"), unserved > 0 {
            let away = members.filter { !Self.isLinked($0) }
            Console.say(
                "\(unserved) of \(answer.integer("shards") ?? 0) shards cannot be reached from here"
                    + (away.isEmpty ? "" : " (\(names(away)))")
                    + " or cannot commit: their requests get TRYAGAIN")
        }
        if let stranded = StrandedShards(answer) { Console.say(stranded.advice) }
    }
}
