import Foundation

@testable import Arbiters
@testable import EdgeStores

/// A real etcd of one member, with its default limits, on free loopback ports. A shell ends it
/// when the tests' process closes a pipe. The integration tests run three members.
final class EtcdServer: @unchecked Sendable {
    // SAFETY: `holder` changes only for a server that one test owns.
    private var holder: (process: Process, pipe: Pipe)?
    private let directory: String
    private let url: String
    private let peer: String

    static let shared = Result { try EtcdServer() }

    init() throws {
        let parent = access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/var/tmp"
        directory = parent + "/downpour-etcd-" + UUID().uuidString.prefix(8)
        url = "http://127.0.0.1:\(try MariaServer.freePort())"
        peer = "http://127.0.0.1:\(try MariaServer.freePort())"
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true)
        try start()
    }

    deinit { try? holder?.pipe.fileHandleForWriting.close() }

    /// A prefix that no other test uses.
    func newAddress() throws -> EtcdAddress { try EtcdAddress("\(url)?name=\(UUID())") }

    /// A prefix with an arbiter that has no cluster yet.
    func newArbiter() throws -> EtcdAddress {
        let (address, content) = (try newAddress(), EtcdContent())
        let arbiter = EtcdArbiter(address)
        try arbiter.stage(content)
        try arbiter.activate(content.identity)
        return address
    }

    private var membership: String {
        "--name e --data-dir data --initial-cluster e=\(peer) --initial-advertise-peer-urls \(peer)"
    }

    private func start() throws {
        let pipe = Pipe()
        let process = try launch(
            """
            etcd \(membership) --listen-peer-urls \(peer) --listen-client-urls \(url) \
                --advertise-client-urls \(url) --heartbeat-interval 10 --election-timeout 50 &
            if read _; then kill -9 $!; wait; else kill -9 $!; wait; rm -rf '\(directory)'; fi
            """, input: pipe)
        holder = (process, pipe)
        let (arbiter, deadline) = (EtcdArbiter(try newAddress()), Date(timeIntervalSinceNow: 60))
        while (try? arbiter.exists()) == nil {
            guard Date() < deadline else { throw problem("etcd (Debian's etcd-server)") }
            usleep(20_000)
        }
    }

    /// Kills the server, runs a shell script beside its directory `data`, and starts it again.
    func restart(after script: String = "true") throws {
        try holder?.pipe.fileHandleForWriting.write(contentsOf: Data("\n".utf8))
        holder?.process.waitUntilExit()
        try run(script)
        try start()
    }

    func control(_ words: String) throws { try run("etcdctl --endpoints \(url) \(words)") }

    /// Restores the file `snapshot`. The cluster's id stays the same.
    func restore() throws {
        try restart(after: "rm -r data && etcdctl snapshot restore snapshot \(membership)")
    }

    private func run(_ script: String) throws {
        let process = try launch(script, input: Pipe())
        process.waitUntilExit()
        guard process.terminationStatus == 0 else { throw problem(script) }
    }

    private func launch(_ script: String, input: Pipe) throws -> Process {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/bin/bash")
        process.arguments = ["-c", "cd '\(directory)' || exit; exec >>log 2>&1\n" + script]
        process.environment = ["PATH": "/usr/local/bin:/usr/bin:/bin"]
        process.standardInput = input
        try process.run()
        return process
    }

    private func problem(_ what: String) -> MariaServer.Problem {
        let log = (try? String(contentsOfFile: directory + "/log", encoding: .utf8)) ?? ""
        return MariaServer.Problem(description: "\(what) failed:\n\(log.suffix(2_000))")
    }
}
