import ArgumentParser
import EdgeServer
import Foundation
import Glibc

/// The demo's nodes: this same executable, as processes of their own, one cluster where there are
/// several.
final class DemoCluster: Sendable {
    let nodes: [DemoNode]
    /// nil: a node on its own.
    let topology: String?
    /// The store that all nodes fill.
    let storeURL: String
    private let children: ChildProcesses
    private let tokens: DemoTokens
    /// The host that the nodes' HTTP listeners are bound to.
    private let httpHost: String

    private init(
        _ nodes: [DemoNode], _ topology: String?, _ storeURL: String, _ children: ChildProcesses,
        tokens: DemoTokens, httpHost: String
    ) {
        self.tokens = tokens
        self.httpHost = httpHost
        self.nodes = nodes
        self.topology = topology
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
        let ports = try Ports.free(nodes: count)
        let tokens = DemoTokens()
        let storeURL = store ?? "sqlite:" + directory.appendingPathComponent("store.sqlite").path
        var environment = ProcessInfo.processInfo.environment
        for key in environment.keys where key.hasPrefix("DOWNPOUR_") { environment[key] = nil }
        environment["DOWNPOUR_STORE_URL"] = storeURL
        environment["DOWNPOUR_REDIS_URL"] = redis
        environment["DOWNPOUR_TOKEN_KEY"] = tokens.key
        environment["DOWNPOUR_CORS_ORIGINS"] = page?.origins
        var topology: String?
        if count > 1 {
            let path = directory.appendingPathComponent("topology.yaml").path
            try topologyText(names, ports).write(toFile: path, atomically: true, encoding: .utf8)
            topology = path
            environment["DOWNPOUR_TOPOLOGY"] = path
            environment["DOWNPOUR_CLUSTER_KEY"] = (0..<32).map { _ in
                String(format: "%02x", UInt8.random(in: .min ... .max))
            }.joined()
        }
        let nodes = zip(names, ports).map { name, ports in
            var environment = environment
            if topology == nil {
                for listener in ["HTTP", "RESP", "ADMIN"] {
                    environment["DOWNPOUR_\(listener)"] = "127.0.0.1:0"
                }
            }
            if let page {
                // Fixed ports: a node that is restarted keeps its addresses.
                environment["DOWNPOUR_HTTP"] = DemoAddress.authority(page.host, ports.http)
                environment["DOWNPOUR_RESP"] = "127.0.0.1:\(ports.resp)"
                environment["DOWNPOUR_ADMIN"] = "127.0.0.1:\(ports.admin)"
            }
            return DemoNode(
                name, directory: directory.appendingPathComponent(name), environment: environment,
                children)
        }
        let cluster = DemoCluster(
            nodes, topology, storeURL, children, tokens: tokens, httpHost: page?.host ?? "127.0.0.1"
        )
        do {
            for node in nodes { try node.launch() }
            for node in nodes { try await node.waitUntilReady() }
            try await cluster.waitUntilLinked()
        } catch {
            cluster.kill()
            throw error
        }
        return cluster
    }

    /// Returns what a viewer needs to enter `room` on these nodes.
    func venue(room: String) -> DemoViewer.Venue {
        DemoViewer.Venue(
            room: room, host: DemoAddress.local(httpHost), ports: nodes.map(\.httpPort),
            tokens: tokens)
    }

    /// The listeners of one node.
    private struct Ports {
        let http: Int
        let resp: Int
        let bus: Int
        let admin: Int

        static func free(nodes: Int) throws -> [Ports] {
            let ports = freePorts(nodes * 4)
            guard ports.count == nodes * 4 else {
                Console.note("downpour demo: no free ports on 127.0.0.1")
                throw Exit.unreachable
            }
            return stride(from: 0, to: ports.count, by: 4).map {
                Ports(
                    http: ports[$0], resp: ports[$0 + 1], bus: ports[$0 + 2], admin: ports[$0 + 3])
            }
        }
    }

    /// Each node in a zone of its own.
    private static func topologyText(_ names: [String], _ ports: [Ports]) -> String {
        var text = """
            version: 1
            cluster: demo
            shards: 64
            replicas: 2
            arbiter: store
            regions:
              - name: here
                nodes:

            """
        for (name, own) in zip(names, ports) {
            text += "      - {name: \(name), zone: \(name), host: 127.0.0.1, http: \(own.http), "
            text += "resp: \(own.resp), bus: \(own.bus), admin: \(own.admin)}\n"
        }
        return text
    }

    /// Ports that nobody has now, below those that the kernel gives to connections.
    static func freePorts(_ count: Int) -> [Int] {
        var held: [Int32] = []
        defer { for descriptor in held { close(descriptor) } }
        var found: [Int] = []
        let first = Int.random(in: 20_000..<30_000)
        for port in first..<(first + 2_000) where found.count < count {
            let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
            guard descriptor >= 0 else { return [] }
            held.append(descriptor)
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_port = UInt16(port).bigEndian
            inet_pton(AF_INET, "127.0.0.1", &address.sin_addr)
            let result = withUnsafePointer(to: &address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
                }
            }
            if result == 0 { found.append(port) }
        }
        return found
    }

    /// Every node that runs sees every other one that runs, alive and linked, and every shard has
    /// two copies where there are two nodes.
    func waitUntilLinked() async throws {
        guard topology != nil else { return }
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
            let status = try await node.client.send("GET", "/v1/cluster")
            let members = status["nodes"] as? [[String: Any]] ?? []
            for other in running {
                let isWell = members.contains {
                    $0["name"] as? String == other.name && ClusterStatus.isWell($0)
                }
                if !isWell { return "\(node.name) does not reach \(other.name)" }
            }
            let short = status.integer("short") ?? 0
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
        let worker = Process()
        worker.executableURL = DemoNode.executable
        worker.arguments = arguments
        let pipe = Pipe()
        worker.standardOutput = pipe
        try children.run(worker)
        defer { children.forget(worker) }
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
        worker.waitUntilExit()
        guard worker.terminationStatus == 0,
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
        for node in running { try await node.waitForCleanEnd() }
    }

    func kill() { for node in nodes { node.kill() } }

    var log: String { nodes.map(\.log).joined() }
}

/// One process of the demo. It may be started again.
final class DemoNode: @unchecked Sendable {
    // SAFETY: used by one task at a time.
    let name: String
    private let directory: URL
    private let environment: [String: String]
    private let children: ChildProcesses
    private var process = Process()
    private var ready: [String: Any] = [:]

    init(
        _ name: String, directory: URL, environment: [String: String], _ children: ChildProcesses
    ) {
        self.name = name
        self.directory = directory
        self.environment = environment
        self.children = children
    }

    static var executable: URL {
        URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
    }

    var data: String { directory.appendingPathComponent("data").path }
    var resp: String { ready["resp"] as? String ?? "" }
    var client: AdminClient { AdminClient(base: "http://\(ready["admin"] as? String ?? "")") }
    var isRunning: Bool { process.isRunning }
    var pid: Int { Int(process.processIdentifier) }
    var httpPort: Int { DemoAddress(argument: ready["http"] as? String ?? "")?.port ?? 0 }

    func launch() throws {
        let files = FileManager.default
        try files.createDirectory(at: directory, withIntermediateDirectories: true)
        try? files.removeItem(at: readyFile)
        process = Process()
        process.executableURL = Self.executable
        process.arguments = [
            "node", "--name", name, "--data", data, "--ready-file", readyFile.path, "--drain", "0s",
        ]
        process.environment = environment
        if !files.fileExists(atPath: logPath) {
            _ = files.createFile(atPath: logPath, contents: nil)
        }
        let output = FileHandle(forWritingAtPath: logPath)
        _ = try output?.seekToEnd()
        process.standardError = output
        try children.run(process)
    }

    func waitUntilReady() async throws {
        for _ in 0..<3_000 {
            if let data = try? Data(contentsOf: readyFile),
                let fields = try? JSONSerialization.jsonObject(with: data) as? [String: Any]
            {
                ready = fields
                return
            }
            guard process.isRunning else { break }
            try await Task.sleep(for: .milliseconds(10))
        }
        Console.note(log)
        Console.note("downpour demo: \(name) did not start")
        throw Exit.unreachable
    }

    private var readyFile: URL { directory.appendingPathComponent("ready.json") }
    private var logPath: String { directory.appendingPathComponent("node.log").path }

    /// What it wrote, and how it ended where nobody asked it to.
    var log: String {
        let text = (try? String(contentsOfFile: logPath, encoding: .utf8)) ?? ""
        guard !process.isRunning, process.terminationStatus != 0 else { return text }
        return text + "\(name) ended with \(process.terminationStatus)\n"
    }

    /// Call when the process has ended by itself: its id may be given to another process.
    func forgetProcess() { children.forget(process) }

    func terminate() { process.terminate() }

    func waitForCleanEnd() async throws {
        await Task.detached { [process] in process.waitUntilExit() }.value
        children.forget(process)
        guard process.terminationStatus == 0 else {
            Console.note(log)
            Console.note("downpour demo: \(name) ended with \(process.terminationStatus)")
            throw Exit.failed
        }
    }

    /// kill -9, as a crash of the process.
    func kill() {
        guard process.isRunning else { return }
        Glibc.kill(process.processIdentifier, SIGKILL)
        process.waitUntilExit()
        children.forget(process)
    }
}
