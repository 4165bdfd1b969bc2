import ArgumentParser
import CLIShared
import EdgeAdmin
import Foundation
import HTTPCalls

/// The health check of a container image that has neither a shell nor curl.
package struct HealthCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "health",
        abstract: "Exit with 0 if a node is alive, and with 1 if not.",
        discussion: """
            Without --admin, the node's address comes from the ready file that \
            DOWNPOUR_READY_FILE names, or is 127.0.0.1:7603 if that is not set. No token is needed.
            """)

    @Option(help: "The node's admin API: a URL, or HOST:PORT.")
    var admin: String?

    @Flag(help: "Check that the node is ready for requests (/readyz), not only alive (/healthz).")
    var ready = false

    package init() {}

    private static let timeoutMs = 2_000

    private struct ReadyFile: Decodable {
        let admin: String
    }

    package func run() async throws {
        // A health check bears no token, and needs no TLS.
        let place = try admin ?? Self.localAddress()
        let base = place.contains("://") ? AdminClient(base: place).base : "http://" + place
        guard let url = URL(string: base + (ready ? AdminAPI.readiness : AdminAPI.health).target)
        else {
            throw ValidationError("\(base) is not a URL or HOST:PORT.")
        }
        let request = HTTPCall.toNode(url.absoluteString, timeoutMs: Self.timeoutMs)
        guard let reply = try? await request.send() else {
            throw Self.unhealthy("no reply from \(base)")
        }
        guard reply.status == 200 else {
            let text = String(decoding: reply.body.prefix(500), as: UTF8.self)
            throw Self.unhealthy("\(url) replied with status \(reply.status): \(text)")
        }
        Console.say(ready ? "ready" : "alive")
    }

    private static func localAddress() throws -> String {
        guard let path = ProcessInfo.processInfo.environment["DOWNPOUR_READY_FILE"], !path.isEmpty
        else { return "127.0.0.1:7603" }
        guard let data = FileManager.default.contents(atPath: path) else {
            throw unhealthy("cannot read \(path); the node writes it once it has started")
        }
        guard let address = try? JSONDecoder().decode(ReadyFile.self, from: data).admin else {
            throw unhealthy("\(path) is not a node's ready file; check DOWNPOUR_READY_FILE")
        }
        for (wildcard, loopback) in [("0.0.0.0:", "127.0.0.1:"), ("[::]:", "[::1]:")]
        where address.hasPrefix(wildcard) {
            return loopback + String(address.dropFirst(wildcard.count))
        }
        return address
    }

    /// Container engines define only the exit codes 0 and 1 for a health check.
    private static func unhealthy(_ reason: String) -> ExitCode {
        Console.note("downpour health: \(reason)")
        return Exit.failed
    }
}
