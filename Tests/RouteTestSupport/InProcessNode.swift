import Foundation
import Logging
import NIOCore
import NodeRuntime

/// A real node inside the test's process, with a folder of its own and free loopback ports.
package struct InProcessNode: Sendable {
    package let runner: NodeRunner
    /// Removed when the node stops.
    package let folder: String
    package let respAddress: String

    /// Runs `body` with a new node, and stops the node whatever happens.
    package static func with(
        _ configure: (inout NodeOptions) -> Void = { _ in },
        _ body: (InProcessNode) async throws -> Void
    ) async throws {
        let folder = NSTemporaryDirectory() + "/downpour-" + UUID().uuidString
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        var options = NodeOptions()
        options.dataDirectory = folder + "/data"
        options.shards = 4
        options.segmentBytes = 1 << 20
        options.http = .init(host: "127.0.0.1", port: 0)
        options.resp = options.http
        // Other tests in the process can starve this node's tasks for minutes.
        options.limits.requestTimeout = .init(ms: 3_600_000)
        configure(&options)
        let log = Logger(label: "node") { _ in SwiftLogNoOpLogHandler() }
        let runner = try await NodeRunner(options, log: log)
        do {
            let address = "127.0.0.1:\(try await runner.listen().resp?.port ?? 0)"
            try await body(InProcessNode(runner: runner, folder: folder, respAddress: address))
        } catch {
            _ = try? await runner.stop()
            throw error
        }
        _ = try await runner.stop()
    }
}

package struct TimedOut: Error, CustomStringConvertible {
    package let description: String
}

/// Waits for something that the node does in the background, such as a credit or a row of the store.
package func waitUntil(_ what: String, _ condition: () async throws -> Bool) async throws {
    for _ in 0..<12_000 {
        if try await condition() { return }
        try await Task.sleep(for: .milliseconds(10))
    }
    throw TimedOut(description: "waited two minutes until \(what)")
}
