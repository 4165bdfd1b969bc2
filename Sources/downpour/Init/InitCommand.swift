import ArgumentParser
import EdgeCluster
import Foundation
import TopologyFiles

/// Writes the files that a first cluster needs.
struct InitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Write a topology, secrets and a scenario for a cluster on this machine.",
        discussion: """
            Writes topology.yaml, secrets.env (mode 600, with new random secrets), accounts.txt \
            (for the staff), pools.yaml and scenario.yaml, and prints the commands to run next. \
            A file that exists is never changed.
            """)

    @Argument(help: "The directory to write to; it is created if needed.") var directory = "."
    @Option(help: "Nodes of the cluster: 1 to 16.") var nodes = 3
    @Option(help: "Event loops of each node: 1 to 64.") var cores = 1
    @Option(help: "The first of the first node's four ports; each further node's are 10 higher.")
    var port = 7_610
    @Flag(help: "Also write the example topologies, scenarios and deployment files to examples/.")
    var examples = false
    @Flag(help: "Print one JSON document.") var json = false

    private struct Result: Encodable {
        var written: [String] = []
        var kept: [String] = []
        var next: [String] = []
    }

    func validate() throws {
        guard !directory.isEmpty else { throw ValidationError("the directory's name is empty") }
        guard (1...16).contains(nodes) else {
            throw ValidationError("--nodes: expected 1 to 16, got \(nodes)")
        }
        guard (1...Topology.coreLimit).contains(cores) else {
            throw ValidationError("--cores: expected 1 to \(Topology.coreLimit), got \(cores)")
        }
        let highest = 65_536 - nodes * StarterFiles.portsPerNode
        guard (1...highest).contains(port) else {
            throw ValidationError("--port: expected 1 to \(highest), got \(port)")
        }
    }

    func run() throws {
        let folder = URL(fileURLWithPath: directory, isDirectory: true).absoluteURL
        let store = folder.appendingPathComponent("store.sqlite").standardized.path
        let accounts = folder.appendingPathComponent("accounts.txt").standardized.path
        var files: [(path: String, bytes: [UInt8])] = [
            (
                "topology.yaml",
                Array(StarterFiles.topology(nodes: nodes, cores: cores, firstPort: port).utf8)
            ),
            (
                "secrets.env",
                Array(StarterFiles.secrets(storePath: store, accountsPath: accounts).utf8)
            ),
            ("accounts.txt", Array(StarterFiles.accounts.utf8)),
            ("pools.yaml", Array(StarterFiles.pools.utf8)),
            ("scenario.yaml", Array(StarterFiles.scenario(cores: cores).utf8)),
        ]
        if examples { files += ExampleFiles.all.map { ("examples/" + $0.path, $0.bytes) } }
        var result = Result()
        for (path, bytes) in files {
            let mode: mode_t = ["secrets.env", "accounts.txt"].contains(path) ? 0o600 : 0o644
            let isNew = try Self.create(folder.appendingPathComponent(path), bytes, mode: mode)
            if isNew { result.written.append(path) } else { result.kept.append(path) }
            if !json { Console.say(isNew ? "wrote \(path)" : "kept \(path), which exists") }
        }
        // From the file, which may be one that was kept.
        let topology = try TopologyCommand.read(folder.appendingPathComponent("topology.yaml").path)
        result.next = nextSteps(topology.addresses)
        if json { return Console.say(try CapacityInput.json(result)) }
        Console.say("\nNext, start the cluster, send it a crowd and audit the result:\n")
        for line in result.next { Console.say("  " + line) }
    }

    private func nextSteps(_ addresses: [NodeAddress]) -> [String] {
        func place(_ host: String, _ port: UInt16) -> String {
            StarterFiles.quoted(host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)")
        }
        guard let first = addresses.first else { return [] }
        let admin = "--admin " + place(first.host, first.admin)
        let resp = addresses.map { place($0.host, $0.resp) }.joined(separator: ",")
        var lines = directory == "." ? [] : ["cd " + StarterFiles.quoted(directory)]
        lines.append("set -a; . ./secrets.env; set +a")
        lines += addresses.map(\.node).map { name in
            "downpour node --topology topology.yaml --name \(name) --data \(name) 2>>\(name).log &"
        }
        return lines + [
            "downpour simulate capacity scenario.yaml",
            "until downpour cluster status \(admin); do sleep 1; done",
            "downpour load scenario.yaml --resp \(resp)", "downpour audit \(admin)",
        ]
    }

    /// Creates a file, with its mode set before it has any content.
    ///
    /// - Returns: false if the name exists, even as a symbolic link; nothing is changed then.
    private static func create(_ file: URL, _ bytes: [UInt8], mode: mode_t) throws -> Bool {
        func failure(_ reason: String) -> ExitCode {
            Console.note("downpour init: cannot write \(file.path): \(reason)")
            return Exit.configuration
        }
        do {
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        } catch {
            throw failure(error.localizedDescription)
        }
        let descriptor = open(file.path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        guard descriptor >= 0 else {
            let code = errno
            if code == EEXIST { return false }
            throw failure(String(cString: strerror(code)))
        }
        do {
            let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
            try handle.write(contentsOf: bytes)
            try handle.synchronize()
        } catch {
            // A partial file would be kept by the next run.
            unlink(file.path)
            throw failure(error.localizedDescription)
        }
        return true
    }
}
