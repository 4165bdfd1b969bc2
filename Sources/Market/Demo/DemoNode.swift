import ChildNodes
import Foundation

/// The demo's node: a process that ends with this one, however this one ends.
struct DemoNode: Sendable {
    private let node: ChildNode
    private let readyFile: URL

    /// Starts a node whose HTTP listener is on `host`. Its other listeners are on loopback.
    ///
    /// - Parameters:
    ///   - isTemporary: removes the directory when the node has ended.
    ///   - publicHost: where browsers find the page that stands in for a payment provider.
    init(
        executable: String, directory: URL, isTemporary: Bool, host: String, publicHost: String,
        _ secrets: DemoSecrets
    ) throws {
        // The name is this run's own, because a killed node leaves its file behind.
        readyFile = directory.appending(path: "node-\(UUID().uuidString).json")
        let port = ChildNode.freePorts(1).first ?? 0
        func authority(_ host: String) -> String {
            host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
        }
        node = ChildNode(
            executable: executable, data: directory.appending(path: "node"), readyFile: readyFile,
            arguments: [
                "--http", authority(host),
                "--resp", "127.0.0.1:0", "--admin", "127.0.0.1:0",
                // The page may be opened under any name of this machine. Other pages gain nothing,
                // because users sign in with a token and not with a cookie.
                "--cors-origins", "*", "--log-level", "error",
                // It allows play money on any address. Users still need their tokens.
                "--insecure",
            ],
            settings: [
                "DOWNPOUR_TOKEN_KEY": secrets.tokenKey,
                "DOWNPOUR_RESP_USERS": "default:\(secrets.edgePassword):operator",
                "DOWNPOUR_ADMIN_TOKEN": secrets.adminToken,
                EdgeAdminAPI.tokenVariable: DemoSecrets.eraseToken,
                "DOWNPOUR_PAYMENT_PROVIDERS":
                    #"{"demo":{"format":"demo","url":"http://\#(authority(publicHost))"}}"#,
            ],
            lifetime: .supervised(removing: isTemporary ? directory : nil))
        do { try node.launch() } catch { throw Unavailable("the demo's node", "\(error)") }
    }

    /// This program if it is `downpour`, or else the first of the usual places that has one.
    static func findExecutable() throws -> String {
        let own = URL(fileURLWithPath: ChildProcess.ownExecutable)
        // Whatever the file's name, only `downpour` has the market as a subcommand.
        if CommandLine.arguments.dropFirst().first == "market" { return own.path }
        let environment = ProcessInfo.processInfo.environment
        if let named = environment["DOWNPOUR_BINARY"], !named.isEmpty {
            guard FileManager.default.isExecutableFile(atPath: named) else {
                throw SettingError(
                    variable: "DOWNPOUR_BINARY", "is \(named), which is not a program")
            }
            return URL(fileURLWithPath: named).path
        }
        let directories =
            [own.deletingLastPathComponent().path]
            + (environment["PATH"] ?? "").split(separator: ":").map(String.init)
        guard
            let found = directories.map({ $0 + "/downpour" }).first(
                where: FileManager.default.isExecutableFile)
        else {
            throw Unavailable(
                "the program downpour",
                "put it beside this program or on the PATH, or name it in DOWNPOUR_BINARY")
        }
        return found
    }

    func waitUntilReady() async throws -> ChildNode.Listeners {
        guard let listeners = try await node.waitUntilReady() else {
            throw Unavailable("the demo's node", "it did not start")
        }
        try? FileManager.default.removeItem(at: readyFile)
        return listeners
    }

    /// Returns when the node has ended.
    func waitForEnd() async throws { try await node.waitForEnd() }

    func stop() async {
        node.terminate()
        try? await waitForEnd()
    }
}
