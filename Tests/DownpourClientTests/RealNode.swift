import Foundation
import Glibc
import NIOSSL
import Testing

@testable import DownpourClient

/// A `downpour node` on free loopback ports, with TLS and two accounts.
final class RealNode {
    let directory = URL(filePath: "/var/tmp/dp-client-\(UUID().uuidString)")
    private var processID: pid_t = 0
    private(set) var address = ""

    init(options: [String] = []) async throws {
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        let openssl = try spawn(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
                + ["-nodes", "-subj", "/CN=edge", "-addext", "subjectAltName=IP:127.0.0.1"]
                + ["-keyout", path("key.pem"), "-out", path("cert.pem")])
        try await until { waitpid(openssl, nil, WNOHANG) != 0 }

        // `swift test` puts the executable beside the test program.
        let own = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let executable =
            ProcessInfo.processInfo.environment["DOWNPOUR_BINARY"]
            ?? URL(filePath: own).deletingLastPathComponent().appending(path: "downpour").path
        processID = try spawn(
            [executable, "node", "--data", path("data"), "--shards", "4", "--drain", "0s"]
                + ["--http", "--resp", "--admin"].flatMap { [$0, "127.0.0.1:0"] }
                + ["--tls-cert", path("cert.pem"), "--tls-key", path("key.pem")]
                + ["--ready-file", path("ready.json")] + options)
        try await until {
            if waitpid(processID, nil, WNOHANG) != 0 {
                processID = 0
                let log = try String(contentsOfFile: path("log"), encoding: .utf8)
                try #require(Bool(false), "the node has exited:\n\(log)")
            }
            let ready = FileManager.default.contents(atPath: path("ready.json")) ?? Data()
            address = (try? JSONDecoder().decode(JSON.self, from: ready))?["resp"]?.text ?? ""
            return !address.isEmpty
        }
    }

    deinit {
        if processID > 0 {
            kill(processID, SIGKILL)
            waitpid(processID, nil, 0)
        }
        try? FileManager.default.removeItem(at: directory)
    }

    /// The settings of the operator's account.
    var configuration: DownpourClient.Configuration {
        var tls = TLSConfiguration.makeClientConfiguration()
        tls.trustRoots = .file(path("cert.pem"))
        var configuration = DownpourClient.Configuration(
            nodes: [address], username: "ops", password: "the-password-of-ops", tls: tls)
        (configuration.timeout, configuration.replyTimeout) = (.seconds(60), .seconds(60))
        configuration.connectTimeout = .seconds(60)
        return configuration
    }

    private func path(_ name: String) -> String { directory.appending(path: name).path }

    private func spawn(_ arguments: [String]) throws -> pid_t {
        let environment = [
            "DOWNPOUR_RESP_USERS=ops:the-password-of-ops:operator,shop:the-password-of-shop:app",
            #"DOWNPOUR_PAYMENT_PROVIDERS={"demo":{"format":"demo"}}"#,
        ]
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_addopen(
            &actions, 2, path("log"), O_WRONLY | O_CREAT | O_APPEND, 0o600)
        // Other tests' sockets and locked files must not stay open in the child.
        for descriptor in try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd") {
            guard let number = Int32(descriptor), number > 2 else { continue }
            posix_spawn_file_actions_addclose(&actions, number)
        }
        let (words, variables) = (arguments.map { strdup($0) }, environment.map { strdup($0) })
        defer { for text in words + variables { free(text) } }
        var child: pid_t = 0
        let status = posix_spawnp(
            &child, arguments[0], &actions, nil, words + [nil], variables + [nil])
        try #require(status == 0, "cannot start \(arguments[0])")
        return child
    }
}
