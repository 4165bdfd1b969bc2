import ArgumentParser
import CLIShared
import CLITopology
import EdgeCluster
import EdgeStores
import EdgeTypes
import Foundation
import StrictYAML
import TopologyFiles

/// Writes the files that a first cluster needs.
package struct InitCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Write the files of a new cluster, on this machine or on your hosts.",
        discussion: """
            Writes topology.yaml, secrets.env (mode 600, with new random secrets), accounts.txt \
            (for the staff), pools.yaml and scenario.yaml, and prints the commands to run next. \
            A file that exists is never changed.

            With --hosts, it first checks the hosts, the database, Redis and etcd. It also writes the \
            files of nginx, HAProxy and Prometheus, a private certificate authority, for which it \
            needs openssl, and the command `install`, which makes the machines match the folder over SSH. If a check fails or one of the files exists, it writes none.
            """)

    @Argument(help: "The directory to write to; it is created if needed.") var directory = "."
    @Option(help: "Nodes on this machine: 1 to 16. The default is 3, or 2 for each region.")
    var nodes: Int?
    @Option(
        help: """
            The regions, such as east,west, among which the nodes or hosts are divided equally, in \
            their order. For unequal regions, name one for each host. Name the database's region first.
            """)
    var regions: WordList<String>?
    @Option(
        help: """
            Event loops of each node: 1 to 64, and 1 by default. It is required with --hosts: give \
            one number for all hosts, or one for each with commas.
            """)
    var cores: WordList<Int>?
    @Option(
        help: """
            The cores of all nodes together on your largest evening, up to 4096. It decides the number \
            of shards, and lets groups and large pools use nodes that you add later.
            """)
    var peakCores: Int?
    @Option(
        help: """
            For nodes on this machine: the lowest port (default: 7610). Each node uses four ports, \
            which begin 10 above those of the previous node.
            """)
    var port: Int?
    @OptionGroup(title: "Real machines") var machines: DeploymentOptions
    @Flag(help: "Also write the example topologies, scenarios and deployment files to examples/.")
    var examples = false
    @Flag(help: "Print one JSON document.") var json = false

    package init() {}

    private struct Result: Encodable {
        var written: [String] = []
        var kept: [String] = []
        var next: [String] = []
    }

    private var regionNames: [String] { regions?.items ?? ["here"] }
    private var nodeCount: Int {
        let (given, different) = (regionNames.count, Set(regionNames).count)
        return machines.hosts?.items.count ?? nodes ?? (given == 1 ? 3 : max(given, 2 * different))
    }
    private var regionOfNodes: [String] {
        regionNames.flatMap { repeatElement($0, count: nodeCount / regionNames.count) }
    }
    private var firstPort: Int { port ?? 7_610 }
    private var loops: [Int] { cores?.items ?? [1] }
    private var allLoops: Int {
        loops.count > 1 ? loops.reduce(0, +) : loops[0] * nodeCount
    }
    private var folder: URL { URL(fileURLWithPath: directory, isDirectory: true).absoluteURL }
    private var exampleFiles: [NewFile] {
        examples ? ExampleFiles.all.map { NewFile("examples/" + $0.path, $0.bytes) } : []
    }

    package func validate() throws {
        guard !directory.isEmpty else { throw ValidationError("the directory's name is empty") }
        if machines.hosts != nil {
            guard nodes == nil, port == nil else {
                throw ValidationError(
                    "--nodes and --port are for this machine; leave them out with --hosts")
            }
            guard cores != nil else {
                throw ValidationError(
                    "--hosts needs --cores, which permanently sets the number of shards")
            }
        }
        guard loops.count == 1 || loops.count == machines.hosts?.items.count else {
            throw ValidationError("--cores: give one number, or one for each of --hosts")
        }
        for count in loops where !(1...Topology.coreLimit).contains(count) {
            throw ValidationError("--cores: expected 1 to \(Topology.coreLimit), got \(count)")
        }
        guard machines.hosts != nil || (1...16).contains(nodeCount) else {
            throw ValidationError("--nodes: expected 1 to 16, got \(nodeCount)")
        }
        guard nodeCount % regionNames.count == 0 else {
            throw ValidationError(
                "--regions: \(nodeCount) nodes cannot be divided equally; name a region for each")
        }
        for name in regionNames where HomeRegion(name.utf8) == nil {
            throw ValidationError(
                "--regions: '\(name)' must have 1 to \(HomeRegion.mostBytes) of A-Z a-z 0-9 . _ -")
        }
        if let peakCores, peakCores < allLoops || peakCores > SliceLayout.mostSlices {
            throw ValidationError(
                "--peak-cores counts all nodes together: expected at least their present \(allLoops) "
                    + "and at most \(SliceLayout.mostSlices), got \(peakCores)")
        }
        let highest = 65_536 - nodeCount * StarterFiles.portsPerNode
        guard machines.hosts != nil || (1...highest).contains(firstPort) else {
            throw ValidationError("--port: expected 1 to \(highest), got \(firstPort)")
        }
    }

    package func run() throws {
        let result = try machines.hosts.map { try writeDeployment($0.items) } ?? writeLocalCluster()
        if json { return Console.say(try Figures.json(result)) }
        for path in result.written { Console.say("wrote \(path)") }
        for path in result.kept { Console.say("kept \(path), which exists") }
        if machines.hosts != nil, peakCores == nil {
            Console.say(
                "\nHow many cores will all nodes have at your peak? These files suit up to "
                    + "\(Topology.shardsToGrow(loops: allLoops) / 4), and pools will\nnot use nodes that you add "
                    + "after creating them. If you will grow for an evening, write new files\nwith --peak-cores now: "
                    + "the number of shards cannot change after the first start.")
        }
        let task =
            machines.hosts == nil
            ? "start the cluster, send it a crowd and audit the result"
            : "install the files, with your certificate and key for nginx, and try a rain"
        Console.say("\nNext, \(task):\n")
        for line in result.next { Console.say("  " + line) }
    }

    private func writeDeployment(_ hosts: [String]) throws -> Result {
        let deployment = try Deployment(
            hosts: hosts, cores: loops, regions: regionOfNodes, peak: peakCores, machines)
        do { if !machines.offline { try deployment.checkServers() } } catch {
            // Skipping the checks is no remedy for a server that is in use or cannot serve nodes.
            let advice =
                (error as? ExitCode) == Exit.configuration
                ? "" : " If only the nodes can reach that server, add --offline."
            Console.note("No file was written." + advice)
            throw error
        }
        let files = try deployment.files(in: folder.standardized.path) + exampleFiles
        try NewFile.createAll(files, in: folder)
        guard deployment.makeCertificates(in: folder) else {
            NewFile.remove(files, from: folder)
            Console.note("downpour init: cannot make the certificates, which needs sh and openssl")
            throw Exit.configuration
        }
        if hosts.count == 1 {
            Console.note(
                "downpour init: warning: one host keeps a single copy of each shard, and cannot "
                    + "fail over; give --hosts several machines, with commas between them")
        }
        let written = files.map(\.path) + ["authority/key.pem", "tls/cluster-ca.pem"]
        return Result(written: written, next: deployment.nextSteps(in: directory))
    }

    private func writeLocalCluster() throws -> Result {
        let settings = [
            "DOWNPOUR_STORE_URL": try localStore(),
            "DOWNPOUR_ADMIN_ACCOUNTS_FILE": "\(folder.standardized.path)/accounts.txt",
        ]
        let text = StarterFiles.topology(
            regions: regionOfNodes, cores: loops[0], peak: peakCores, firstPort: firstPort)
        do { _ = try TopologyFile.read(text, file: "topology.yaml") } catch {
            throw ValidationError("--regions gives no valid topology: \(error.reason)")
        }
        let common = StarterFiles.common(
            settings: settings, cores: Array(repeating: loops[0], count: nodeCount),
            regions: regionOfNodes)
        var result = Result()
        for file in [NewFile("topology.yaml", text)] + common + exampleFiles {
            let isNew = try file.create(in: folder)
            if isNew { result.written.append(file.path) } else { result.kept.append(file.path) }
        }
        // From the file, which may be one that was kept.
        let topology = try TopologyCommand.read(folder.appendingPathComponent("topology.yaml").path)
        result.next = nextSteps(topology.addresses)
        return result
    }

    /// The URL of the database for nodes on this machine, which is checked unless it is a new file.
    private func localStore() throws -> String {
        let own = "sqlite:\(folder.standardized.path)/store.sqlite"
        guard var text = try machines.store ?? Secret.read("STORE_URL") else { return own }
        text = text.trimmingCharacters(in: .whitespacesAndNewlines)
        let url: StoreURL
        do { url = try StoreURL(text) } catch { throw ValidationError("--store: \(error)") }
        guard !text.contains(where: \.isNewline) else {
            throw ValidationError("--store: the URL has a line break")
        }
        if case .sqlite(let path) = url {
            text = "sqlite:" + URL(fileURLWithPath: path).standardizedFileURL.path
        }
        let secrets = folder.appendingPathComponent("secrets.env")
        if let kept = try? String(contentsOf: secrets, encoding: .utf8) {
            guard kept.contains("STORE_URL=\(StarterFiles.quoted(text))\n") else {
                throw ValidationError(
                    "\(secrets.path) exists, and names another database than --store or "
                        + "DOWNPOUR_STORE_URL; edit that file, or use a new directory")
            }
            return text
        }
        if machines.store == nil { Console.note("downpour init: using DOWNPOUR_STORE_URL") }
        guard !machines.offline else { return text }
        try EmptyStores.require(store: text, redis: nil, command: "init")
        if case .mysql = url { try ServerChecks.run([(.store, text)], isTrial: true) }
        return text
    }

    private func nextSteps(_ addresses: [NodeAddress]) -> [String] {
        guard let first = addresses.first else { return [] }
        let admin = "--admin " + StarterFiles.place(first.host, first.admin)
        let resp = addresses.map { StarterFiles.place($0.host, $0.resp) }.joined(separator: ",")
        var lines = directory == "." ? [] : ["cd " + StarterFiles.quoted(directory)]
        lines.append("set -a; . ./secrets.env; set +a")
        lines += addresses.map(\.node).map { name in
            "downpour node --topology topology.yaml --name \(name) --data \(name) 2>>\(name).log &"
        }
        return lines + [
            "downpour simulate capacity scenario.yaml --plan",
            "until downpour cluster status \(admin); do sleep 1; done",
            "downpour load scenario.yaml --resp \(resp)", "downpour audit \(admin)",
        ]
    }
}
