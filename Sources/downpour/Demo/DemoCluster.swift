import CLIShared
import ChildNodes
import EdgeAdmin
import EdgeServer
import Foundation
import Glibc

/// The demo's nodes: this same executable, as processes of their own, one cluster where there are
/// several.
final class DemoCluster: Sendable {
    let nodes: [ChildNode]
    /// The store that all nodes fill.
    let storeURL: String
    private let children: ChildProcesses
    private let tokens: DemoTokens
    /// The host that the nodes' HTTP listeners are bound to.
    private let httpHost: String

    private init(
        _ nodes: [ChildNode], _ storeURL: String, _ children: ChildProcesses,
        tokens: DemoTokens, httpHost: String
    ) {
        self.tokens = tokens
        self.httpHost = httpHost
        self.nodes = nodes
        self.storeURL = storeURL
        self.children = children
    }

    static func name(ofNode index: Int) -> String { "demo-\(index + 1)" }

    /// Starts them all, and waits until they serve and reach each other.
    ///
    /// - Parameter page: the address of the viewer's page, if browsers are to connect.
    static func start(
        _ count: Int, in directory: URL, store: String?, redis: String?, page: DemoAddress?,
        _ children: ChildProcesses
    ) async throws -> DemoCluster {
        let names = (0..<count).map(name(ofNode:))
        guard var plan = LocalCluster(name: "demo", in: directory, nodeNames: names) else {
            Console.note("downpour demo: no free ports on 127.0.0.1")
            throw Exit.unreachable
        }
        let tokens = DemoTokens()
        let storeURL = store ?? "sqlite:" + directory.appendingPathComponent("store.sqlite").path
        plan.replicas = 2
        plan.cores = 1
        plan.httpHost = page?.host
        plan.inheritsTelemetry = true
        plan.settings["DOWNPOUR_STORE_URL"] = storeURL
        plan.settings["DOWNPOUR_REDIS_URL"] = redis
        plan.settings["DOWNPOUR_EXTERNAL_WALLETS"] =
            "external:bank,\(DemoSponsor.main.source),\(DemoTrial.sponsor.source)"
        plan.settings["DOWNPOUR_TOKEN_KEY"] = tokens.key
        plan.settings["DOWNPOUR_CORS_ORIGINS"] = page?.origins
        if let page {
            // On a wildcard address, the URL of the page to pay on is relative to the node.
            let url =
                DemoAddress.isWildcard(page.host)
                ? "/" : "http://" + DemoAddress.authority(page.host, plan.ports[0].http)
            plan.settings["DOWNPOUR_PAYMENT_PROVIDERS"] =
                #"{"demo":{"format":"demo","url":"\#(url)"}}"#
            // It allows play money on any address. Users still need their tokens.
            plan.settings["DOWNPOUR_INSECURE"] = "true"
        }
        let cluster = DemoCluster(
            try plan.launch(children), storeURL, children, tokens: tokens,
            httpHost: page?.host ?? "127.0.0.1")
        do {
            for node in cluster.nodes {
                guard try await node.waitUntilReady() == nil else { continue }
                await children.standStillIfOver()
                Console.note(node.log)
                Console.note("downpour demo: \(node.name) did not start")
                throw Exit.unreachable
            }
            try await cluster.waitUntilLinked()
        } catch {
            cluster.kill()
            throw error
        }
        return cluster
    }

    /// Returns what a viewer needs to enter `room` on these nodes.
    func venue(room: String) -> DemoVenue {
        DemoVenue(
            room: room, host: DemoAddress.local(httpHost), ports: nodes.map(\.httpPort),
            tokens: tokens)
    }

    /// Every node that runs sees every other one that runs, alive and linked, and every shard has
    /// two copies where there are two nodes.
    func waitUntilLinked() async throws {
        guard nodes.count > 1 else { return }
        var last: String?
        for _ in 0..<3_000 {
            last = try await whatIsMissing()
            guard last != nil else { return }
            try await Task.sleep(for: .milliseconds(20))
        }
        Console.note("downpour demo: after a minute, \(last ?? "")")
        throw Exit.unreachable
    }

    /// nil: nothing.
    private func whatIsMissing() async throws -> String? {
        let running = nodes.filter(\.isRunning)
        for node in running {
            let status = try await node.client.send(AdminAPI.cluster).read()
            for other in running {
                let isWell = status.nodes.contains { $0.name == other.name && $0.isHealthy }
                if !isWell { return "\(node.name) does not reach \(other.name)" }
            }
            let short = status.short
            if running.count > 1, short > 0 { return "\(short) shards have one copy only" }
        }
        return nil
    }

    /// Runs the crowd to its end.
    ///
    /// - Parameter halfway: called in the middle of the rain; the users go on meanwhile.
    func crowd(
        _ arguments: [String], halfway: @escaping @Sendable () async -> Void
    ) async throws -> [String: Any] {
        let pipe = Pipe()
        let worker = try children.add {
            try ChildProcess(
                [ChildProcess.ownExecutable] + arguments,
                environment: ParentWatch.adding(to: ProcessInfo.processInfo.environment),
                files: [STDOUT_FILENO: pipe.fileHandleForWriting])
        }
        try pipe.fileHandleForWriting.close()
        let output = pipe.fileHandleForReading
        let data = await Task.detached {
            var data = Data()
            let mark = Data((LoadWorker.halfway + "\n").utf8)
            while case let more = output.availableData, !more.isEmpty {
                data += more
                guard data.starts(with: mark) else { continue }
                data = Data(data.dropFirst(mark.count))
                await halfway()
            }
            return data
        }.value
        guard try await worker.waitForEnd() == 0,
            let report = try JSONSerialization.jsonObject(with: data) as? [String: Any]
        else {
            Console.note("downpour demo: the crowd failed")
            throw Exit.failed
        }
        return report
    }

    /// SIGTERM to all that run, and their clean ends.
    func stop() async throws {
        let running = nodes.filter(\.isRunning)
        for node in running { node.terminate() }
        for node in running {
            let status = try await node.waitForEnd()
            guard status != 0 else { continue }
            Console.note(node.log)
            Console.note("downpour demo: \(node.name) ended with \(status)")
            throw Exit.failed
        }
    }

    func kill() { for node in nodes { node.kill() } }

    var log: String { nodes.map(\.log).joined() }
}

extension ChildNode {
    var resp: String { listeners?.resp ?? "" }
    var client: AdminClient { AdminClient(base: "http://\(listeners?.admin ?? "")") }
    var httpPort: Int { DemoAddress(argument: listeners?.http ?? "")?.port ?? 0 }
}
