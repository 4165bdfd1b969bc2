import CLILoad
import CLIShared
import CLoad
import CapacitySimulator
import ChildNodes
import EdgeAdmin
import Foundation
import Glibc

/// Fresh node processes on loopback for one measurement. They share one CPU, so that the load
/// generator does not disturb them.
final class ProbeCluster {
    struct Shape {
        var nodes = 1
        var cores = 1
        var replicas = 1
        var hasTokens = false
        var hasTLS = false
        var certificate = Entrance.Certificate.ecdsa
    }

    /// What the processes have used and done so far.
    struct Usage {
        /// CPU time of the threads that serve clients, and of those with low priority.
        var servingNs = 0.0
        var backgroundNs = 0.0
        var steps = 0.0
    }

    static let tokenKey = String(repeating: "calibrate", count: 4)

    let nodes: [ChildNode]
    let target: LoadTarget
    private let directory: URL
    private let adminPorts: [Int]

    /// - Parameter cpus: the CPU of the nodes and that of the calling thread; nil pins neither.
    init(
        _ shape: Shape, in directory: URL, cpus: (nodes: Int32, own: Int32)?,
        _ children: ChildProcesses
    ) throws {
        self.directory = directory
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        let names = (0..<shape.nodes).map { "n\($0)" }
        guard var plan = LocalCluster(name: "calibrate", in: directory, nodeNames: names) else {
            throw LoadFailure(description: "no free ports on 127.0.0.1")
        }
        plan.replicas = shape.replicas
        plan.httpHost = "127.0.0.1"
        plan.settings = try Self.settings(shape, directory)
        adminPorts = plan.ports.map(\.admin)
        target = LoadTarget(
            resp: try plan.ports.flatMap { try LoadTarget.addresses("127.0.0.1:\($0.resp)") },
            http: try plan.ports.flatMap { try LoadTarget.addresses("127.0.0.1:\($0.http)") },
            tls: try plan.settings["DOWNPOUR_TLS_CERT"].map { try ClientTLS(authorities: $0) })
        if let cpus { downpour_pin(cpus.nodes) }
        defer { if let cpus { downpour_pin(cpus.own) } }
        nodes = try plan.launch(children)
    }

    deinit {
        for node in nodes { node.kill() }
        try? FileManager.default.removeItem(at: directory)
    }

    private static func settings(_ shape: Shape, _ directory: URL) throws -> [String: String] {
        func file(_ name: String) -> String { directory.appendingPathComponent(name).path }
        var settings = ["DOWNPOUR_CORES": "\(shape.cores)", "DOWNPOUR_INSECURE": "true"]
        settings["DOWNPOUR_TOKEN_KEY"] = shape.hasTokens ? tokenKey : nil
        settings["DOWNPOUR_STORE_URL"] = "sqlite:" + file("store.sqlite")
        if shape.hasTLS {
            try LoopbackCertificate.write(
                shape.certificate, certificate: file("tls.crt"), key: file("tls.key"))
            settings["DOWNPOUR_TLS_CERT"] = file("tls.crt")
            settings["DOWNPOUR_TLS_KEY"] = file("tls.key")
        }
        return settings
    }

    /// Waits until every node serves, and every shard has its copies.
    func waitUntilReady() throws {
        for _ in 0..<3_000 where nodes.allSatisfy(\.isRunning) {
            let isReady = adminPorts.allSatisfy { port in
                get(AdminAPI.readiness.target, port)?.hasPrefix("ok") == true
                    && (nodes.count == 1 || read(AdminAPI.cluster, port)?.short ?? 0 == 0)
            }
            if isReady { return }
            usleep(20_000)
        }
        throw LoadFailure(description: "a node did not start\n" + nodes.map(\.log).joined())
    }

    var usage: Usage {
        var usage = Usage()
        let tickNs = 1e9 / Double(sysconf(Int32(_SC_CLK_TCK)))
        for (node, port) in zip(nodes, adminPorts) {
            let tasks = "/proc/\(node.pid)/task"
            for task in (try? FileManager.default.contentsOfDirectory(atPath: tasks)) ?? [] {
                func fields(_ file: String) -> [Double] {
                    let text = try? String(
                        contentsOfFile: "\(tasks)/\(task)/\(file)", encoding: .utf8)
                    // In `stat`, the thread's name in parentheses may hold spaces.
                    let numbers = text?.split(separator: ")").last?.split(separator: " ")
                    return numbers?.map { Double($0) ?? 0 } ?? []
                }
                let status = fields("stat")
                guard status.count > 16 else { continue }
                let ns = fields("schedstat").first ?? (status[11] + status[12]) * tickNs
                if status[16] > 0 { usage.backgroundNs += ns } else { usage.servingNs += ns }
            }
            for line in (get(AdminAPI.metrics.target, port) ?? "").split(separator: "\n")
            where line.hasPrefix("downpour_steps_total") {
                usage.steps += line.split(separator: " ").last.flatMap { Double($0) } ?? 0
            }
        }
        return usage
    }

    /// Journal entries that the store lacks.
    var storeLag: Double {
        adminPorts.reduce(0) { $0 + Double(read(AdminAPI.status, $1)?.lagEntries ?? 0) }
    }

    private func read<Reply: Decodable>(_ endpoint: Endpoint<Never, Reply>, _ port: Int) -> Reply? {
        let json = get(endpoint.target, port).flatMap {
            try? JSONSerialization.jsonObject(with: Data($0.utf8))
        }
        return RecordReader.read(Reply.self, from: json)
    }

    /// Returns the body of a reply from an admin listener; nil if there is none within 5 s.
    private func get(_ path: String, _ port: Int) -> String? {
        guard let address = try? LoadTarget.addresses("127.0.0.1:\(port)").first,
            let socket = try? ClientSocket(to: address, tls: nil)
        else { return nil }
        var request = Array(
            "GET \(path) HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n".utf8)
        var reply: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        for _ in 0..<5_000 {
            do {
                if !request.isEmpty {
                    request.removeFirst(try request.withUnsafeBytes(socket.write))
                }
                let count = try buffer.withUnsafeMutableBytes(socket.read)
                if count == 0 { usleep(1_000) } else { reply += buffer[..<count] }
            } catch {
                let parts = String(decoding: reply, as: UTF8.self).components(
                    separatedBy: "\r\n\r\n")
                return parts.count > 1 ? parts[1] : nil
            }
        }
        return nil
    }
}
