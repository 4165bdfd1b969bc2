import ChildNodes
import Foundation
import Testing

/// A directory with a script that stands in for `downpour node`.
private final class Place: Sendable {
    let directory = URL.temporaryDirectory.appending(path: "child-node-\(UUID().uuidString)")
    let children = ChildProcesses()

    /// Writes the ready file and runs until SIGTERM. The fifth argument is the file's path.
    static let serves = """
        trap 'echo stopped >&2; exit 0' TERM
        echo "started with $DOWNPOUR_GREETING" >&2
        echo '{"http":"h:1","resp":"r:2","admin":"a:3"}' > "$5.new" && mv "$5.new" "$5"
        while :; do sleep 0.05; done
        """

    init() throws {
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    }

    deinit {
        children.killAll()
        try? FileManager.default.removeItem(at: directory)
    }

    func node(_ script: String, lifetime: ChildNode.Lifetime? = nil) throws -> ChildNode {
        let program = directory.appending(path: "downpour")
        try ("#!/bin/sh\n" + script).write(to: program, atomically: true, encoding: .utf8)
        try FileManager.default.setAttributes(
            [.posixPermissions: 0o755], ofItemAtPath: program.path)
        return ChildNode(
            executable: program.path, data: directory.appending(path: "data"),
            readyFile: directory.appending(path: "ready.json"),
            logFile: directory.appending(path: "node.log"),
            settings: ["DOWNPOUR_GREETING": "hello"],
            lifetime: lifetime ?? .listed(in: children))
    }
}

// One at a time: a script cannot be run while another test's child still holds it open for writing.
@Suite("Child nodes", .serialized)
struct ChildNodeTests {
    @Test("a node that was killed starts again, stops cleanly, and keeps one log")
    func restart() async throws {
        let place = try Place()
        let node = try place.node(Place.serves)
        try node.launch()
        #expect(try await node.waitUntilReady()?.resp == "r:2")
        node.kill()
        #expect(node.log == "started with hello\nthe node ended with 9\n")
        try node.launch()
        #expect(try await node.waitUntilReady() != nil)
        node.terminate()
        #expect(try await node.waitForEnd() == 0)
        #expect(node.log == "started with hello\nstarted with hello\nstopped\n")
        withExtendedLifetime(place) {}
    }

    @Test("a node that ends is not ready, and its log has the exit code")
    func failure() async throws {
        let place = try Place()
        let node = try place.node("echo wrong >&2; exit 78")
        try node.launch()
        #expect(try await node.waitUntilReady() == nil)
        #expect(node.log == "wrong\nthe node ended with 78\n")
        withExtendedLifetime(place) {}
    }

    @Test("after all are killed, none is started")
    func killAll() throws {
        let place = try Place()
        let node = try place.node(Place.serves)
        try node.launch()
        place.children.killAll()
        #expect(!node.isRunning)
        #expect(throws: CancellationError.self) { try node.launch() }
        withExtendedLifetime(place) {}
    }

    @Test("a supervised node stops when its pipe closes, and its directory is removed")
    func supervised() async throws {
        let (place, temporary) = (try Place(), try Place())
        let node = try place.node(
            Place.serves, lifetime: .supervised(removing: temporary.directory))
        try node.launch()
        #expect(try await node.waitUntilReady() != nil)
        node.terminate()
        try await node.waitForEnd()
        #expect(node.log.contains("stopped\n"))
        #expect(!FileManager.default.fileExists(atPath: temporary.directory.path))
        withExtendedLifetime((place, temporary)) {}
    }

    @Test("a child inherits no other open file")
    func files() async throws {
        let pipe = Pipe()
        let path = "/proc/self/fd/\(pipe.fileHandleForWriting.fileDescriptor)"
        let child = try ChildProcess(["/bin/sh", "-c", "test ! -p \(path)"])
        #expect(try await child.waitForEnd() == 0)
        withExtendedLifetime(pipe) {}
    }

    @Test("a program that does not exist is an error")
    func missing() {
        #expect(throws: SpawnError.self) { try ChildProcess(["/nonexistent/downpour"]) }
    }
}
