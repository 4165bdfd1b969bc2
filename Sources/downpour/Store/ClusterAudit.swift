import Audit
import CLIShared
import EdgeAdmin
import EdgeLedger
import EdgeTypes
import Foundation
import NodeRuntime

/// `downpour audit --admin` for a cluster: finds its nodes, and audits the journals of all of them.
struct ClusterAudit {
    private struct Member: Sendable {
        let name: String
        let client: AdminClient
        var isRunning = true
    }

    private let options: AdminOptions
    private let isFull: Bool
    private let own: String
    private let isForwarded: Bool
    /// The node at `--admin` comes first.
    private let members: [Member]

    /// nil if the node at `--admin` is not in a cluster of at least `fewestNodes`.
    init?(_ options: AdminOptions, isFull: Bool, fewestNodes: Int) async throws {
        let answer = try await options.client.send(AdminAPI.cluster)
        guard answer.status == 200 else { return nil }
        let cluster = try answer.read()
        guard cluster.nodes.count >= fewestNodes else { return nil }
        let others = cluster.nodes.filter { $0.name != cluster.node }.map {
            Member(name: $0.name, client: options.client.peer($0), isRunning: $0.state == "alive")
        }
        (self.options, self.isFull, own) = (options, isFull, cluster.node)
        isForwarded = options.client.isForwarded(to: cluster)
        members = [Member(name: cluster.node, client: options.client)] + others
    }

    /// Prints the report.
    ///
    /// - Returns: whether there is no difference.
    /// - Throws: `Exit.unreachable`, after the report, if the journal of a node is missing.
    func run(store: String?, redis: String?) async throws -> Bool {
        let present = await reachable()
        let isOutOfReach = try members.contains {
            try ($0.isRunning && !present.contains($0.name))
                || !options.client.maySendToken(to: $0.client)
        }
        if isForwarded, isOutOfReach, store == nil, redis == nil { return try await runOnNode() }
        try options.client.checkTokenPath(
            to: members.map(\.client), otherwise: "; or name every node with --data")
        let first = try await options.client.send(AuditCommand.endpoint(isFull: isFull))
        // 409: the nodes share a store, which no single journal can be compared with.
        let isShared = first.status == 409
        let store = isShared ? try await sharedStore(store) : nil
        let missing = members.filter { !present.contains($0.name) }
        let found = members.filter { present.contains($0.name) }
        var document =
            if let store {
                try together(found, store: store, redis: try redis ?? Secret.read("REDIS_URL"))
            } else {
                try await separately(found, first: first)
            }
        let isClean = (document["clean"] as? NSNumber)?.intValue == 1
        let lines = missing.map {
            "incomplete: the journal of node \($0.name) is missing: no answer from \($0.client.base)"
        }
        let heading = "journals of \(found.count) of \(members.count) nodes: "
        let names = found.map(\.name).sorted()
        let summary = document["summary"] as? String ?? ""
        document["summary"] = ([heading + names.joined(separator: ", ")] + [summary] + lines)
            .joined(separator: "\n")
        document["nodes"] = names
        document["missingNodes"] = missing.map(\.name)
        if !missing.isEmpty { document["clean"] = false }
        try show(document)
        return try result(isClean, missing: missing.map(\.name))
    }

    /// Has the node at `--admin` audit its cluster, since it reaches the others and the store.
    private func runOnNode() async throws -> Bool {
        let endpoint = AuditCommand.endpoint(isFull: isFull).with("cluster", true)
        let answer = try await options.client.send(endpoint, timeoutSeconds: 3_660)
        let report = try AuditCommand.checked(answer, of: options.client)
        try show(report.object)
        return try result(
            report.integer("clean") == 1, missing: report["missingNodes"] as? [String] ?? [])
    }

    private func result(_ isClean: Bool, missing: [String]) throws -> Bool {
        guard !missing.isEmpty else { return isClean }
        Console.note(
            "downpour audit: incomplete, since the journal of "
                + missing.joined(separator: ", ")
                + " is missing. Start the node, or name the data directory or admin URL of every "
                + "node with --data")
        throw Exit.unreachable
    }

    private func show(_ document: [String: Any]) throws {
        guard options.json else { return Console.say(document["summary"] as? String ?? "") }
        try Console.say(json: document)
    }

    // MARK: Nodes and store

    /// The names of the nodes whose admin API answers.
    private func reachable() async -> Set<String> {
        await withTaskGroup(of: String?.self) { group in
            for member in members.dropFirst() {
                let client = member.client
                group.addTask {
                    (try? await client.replies(withinSeconds: 10)) == true ? member.name : nil
                }
            }
            var names: Set<String> = [own]
            for await case let name? in group { names.insert(name) }
            return names
        }
    }

    /// The store that was named, or else the node's SQLite file if this machine has it.
    private func sharedStore(_ named: String?) async throws -> String {
        if let url = try named ?? Secret.read("STORE_URL") { return url }
        let answer = try await options.client.send(AdminAPI.store)
        if let path = RecordReader.read(StorePath.self, from: answer.body)?.sqlite,
            FileManager.default.fileExists(atPath: path)
        {
            return "sqlite:" + path
        }
        Console.note(
            "downpour audit: the nodes share a store; set DOWNPOUR_STORE_URL as they have it, "
                + "or name it with --store")
        throw Exit.configuration
    }

    // MARK: Audits

    /// Copies all journals here, and compares them with the one store.
    private func together(_ found: [Member], store: String, redis: String?) throws -> [String: Any]
    {
        let urls = found.map(\.client.base)
        let report = try AuditCommand.audit(
            urls[0], urls.dropFirst(), store: store, redis: redis,
            options: AuditOptions(isFull: isFull))
        let text = JSONText.of(AuditJSON.of(report))
        return try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any] ?? [:]
    }

    /// Has each node audit its own store, and adds the reports up.
    private func separately(
        _ found: [Member], first: Answer<RawReply>
    ) async throws -> [String: Any] {
        var sums: [String: Int64] = [:]
        var summaries: [String] = []
        var findings: [String] = []
        var lists: [String: [Any]] = [
            "walletFaults": [], "awaitedShards": [], "uncheckedShards": [],
        ]
        var isClean = true
        for member in found {
            let client = member.client
            let answer =
                member.name == own
                ? first
                : try await client.send(AuditCommand.endpoint(isFull: isFull))
            let report = try AuditCommand.checked(answer, of: client)
            for (key, value) in report.object {
                if let number = (value as? NSNumber)?.int64Value {
                    let isTime = key == "closing" || key == "exportedBefore"
                    sums[key] = sums[key].map { isTime ? max($0, number) : $0 + number } ?? number
                }
                if let list = value as? [Any] { lists[key]?.append(contentsOf: list) }
            }
            isClean = isClean && report.integer("clean") == 1
            summaries.append("\(member.name): \(report.string("summary") ?? "")")
            findings += (report["findings"] as? [String] ?? []).map { "\(member.name): \($0)" }
        }
        var document: [String: Any] = sums
        for (key, list) in lists { document[key] = list }
        document["clean"] = NSNumber(value: isClean)
        document["summary"] = summaries.joined(separator: "\n")
        document["findings"] = findings
        return document
    }
}
