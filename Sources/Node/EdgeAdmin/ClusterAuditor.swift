import ChildNodes
import EdgeServer
import EdgeStores
import EdgeTypes
import Foundation
import Hummingbird
import NIOCore
import NodeRuntime

/// Audits the whole cluster for a person who has no command line.
///
/// It runs `downpour audit --admin` as a child process, which keeps the copies of all journals and
/// the audit's memory out of the node. Requests that come meanwhile share the audit that is running.
actor ClusterAuditor {
    private let runner: NodeRunner
    private var running: (isFull: Bool, task: Task<[UInt8], any Error>)?

    init(_ runner: NodeRunner) { self.runner = runner }

    /// True for the requests that `downpour audit --admin` makes.
    static func needs(_ request: Hummingbird.Request) -> Bool {
        let path = request.uri.path
        guard request.isRead else { return path == "/v1/audit" && request.query("cluster") == nil }
        return ["/v1/cluster", "/v1/store", "/v1/journal"].contains(path)
            || path.hasPrefix("/v1/journal/")
    }

    func report(isFull: Bool) async throws -> Response {
        guard running?.isFull ?? isFull == isFull else {
            throw AdminJSON.problem(.tryAgain, "another kind of audit is running; try again later")
        }
        let isOwn = running == nil
        let task =
            running?.task
            ?? Task { [runner] in try await BackgroundThread.run { try Self.run(runner, isFull) } }
        running = (isFull, task)
        defer { if isOwn { running = nil } }
        return Response(
            status: .ok, headers: [.contentType: "application/json"],
            body: .init(byteBuffer: ByteBuffer(bytes: try await task.value)))
    }

    private static func failure(_ detail: String) -> AdminProblem {
        AdminProblem(status: .serviceUnavailable, code: "audit", detail: detail)
    }

    /// Blocks, and returns the report as JSON.
    private static func run(_ runner: NodeRunner, _ isFull: Bool) throws -> [UInt8] {
        guard let plan = runner.cluster?.plan, let ticket = PeerTicket.audit.make(runner) else {
            throw failure("this node has not joined its cluster yet")
        }
        let own = plan.nodes[plan.own]
        let address = (own.host.contains(":") ? "[\(own.host)]" : own.host) + ":\(own.admin)"
        // A folder of its own, so that nothing stays behind if the child is killed.
        let folder = FileManager.default.temporaryDirectory
            .appendingPathComponent("downpour-cluster-audit-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: folder) }
        let (report, notes) = (
            folder.appendingPathComponent("out"), folder.appendingPathComponent("err")
        )
        let process = Process()
        process.executableURL = URL(fileURLWithPath: ChildProcess.launcher ?? "/proc/self/exe")
        process.arguments =
            ["audit", "--json", "--admin", runner.options.adminScheme + address]
            + (isFull ? ["--full"] : [])
        process.environment = environment(runner.options, ticket: ticket, folder: folder.path)
        process.standardInput = FileHandle.nullDevice
        do {
            try FileManager.default.createDirectory(
                at: folder, withIntermediateDirectories: false,
                attributes: [.posixPermissions: 0o700])
            for file in [report, notes] { try Data().write(to: file) }
            process.standardOutput = try FileHandle(forWritingTo: report)
            process.standardError = try FileHandle(forWritingTo: notes)
            try process.run()
        } catch {
            throw failure("cannot start the audit: \(error.localizedDescription)")
        }
        let end = ContinuousClock.now + .milliseconds(PeerTicket.audit.lifetimeMs)
        // The folder may be in memory or on the journal's disk, which the node needs more.
        let reserveBytes = (freeBytes(at: folder) ?? 0) / 2
        var lacksSpace = false
        while process.isRunning {
            if (freeBytes(at: folder) ?? .max) < reserveBytes { lacksSpace = true }
            if lacksSpace || ContinuousClock.now > end { kill(process.processIdentifier, SIGKILL) }
            Thread.sleep(forTimeInterval: 0.1)
        }
        guard !lacksSpace else {
            throw failure(
                "the journals need more than half of the free space in this node's TMPDIR; run "
                    + "`downpour audit --admin` on a machine that has room for them")
        }
        // It prints a report also if it finds a difference, or a node is missing.
        if let data = try? Data(contentsOf: report),
            (try? JSONSerialization.jsonObject(with: data)) != nil
        {
            return Array(data)
        }
        let said = String(
            decoding: ((try? Data(contentsOf: notes)) ?? Data()).suffix(500), as: UTF8.self)
        throw failure(
            "the audit ended with status \(process.terminationStatus): "
                + said.trimmingCharacters(in: .whitespacesAndNewlines))
    }

    private static func freeBytes(at folder: URL) -> Int64? {
        let system = try? FileManager.default.attributesOfFileSystem(forPath: folder.path)
        return (system?[.systemFreeSize] as? NSNumber)?.int64Value
    }

    private static func environment(_ options: NodeOptions, ticket: String, folder: String)
        -> [String: String]
    {
        var variables = ProcessInfo.processInfo.environment.filter {
            !$0.key.hasPrefix("DOWNPOUR_") || $0.key.hasPrefix("DOWNPOUR_REDIS_")
        }
        variables["DOWNPOUR_ADMIN_TOKEN"] = ticket
        if let path = options.file(of: "DOWNPOUR_STORE_URL") {
            variables["DOWNPOUR_STORE_URL_FILE"] = path
        } else {
            variables["DOWNPOUR_STORE_URL"] = options.storeURL
        }
        if options.clusterCertificate != nil {
            variables["DOWNPOUR_CLUSTER_CA"] = options.clusterAuthority
        } else {
            variables["DOWNPOUR_CLUSTER_TLS"] = "off"
        }
        // A full audit keeps its position there, and goes on from it.
        variables["XDG_STATE_HOME"] = options.dataDirectory
        (variables["TMPDIR"], variables["no_proxy"]) = (folder, "*")
        return variables
    }
}
