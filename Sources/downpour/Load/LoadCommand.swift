import ArgumentParser
import CapacitySimulator
import EdgeMemory
import EdgeTypes
import EdgeWire
import Foundation

/// Asks a live cluster what `simulate capacity` asks the simulator.
struct LoadCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "load",
        abstract: "Send a capacity scenario's users to a live cluster; does its SLO hold?",
        discussion: """
            It creates the scenario's rains and closes them at the end. Users arrive at the \
            scenario's times even if earlier ones are still waiting, and latency counts from those \
            times. The scenario's packet loss and link settings apply only in the simulator.

            If the cluster has RESP users, set DOWNPOUR_RESP_USER (or DOWNPOUR_RESP_USER_FILE) to \
            the name:password of an operator.

            Exit code 0: the SLO and all checks hold; 1: one does not; 65: bad file; 69: no reply; \
            77: the cluster rejected the user.
            """)

    @Argument(help: "The scenario file (kind: capacity).") var scenario: String
    @Option(help: "HOST:PORT of the nodes' RESP listeners, with commas.")
    var resp = "127.0.0.1:7601"
    @Option(
        help: "So many users instead, packets and money in proportion.",
        transform: FlagValue.unsigned) var users: UInt64?
    @Option(help: "Connections to all nodes together.", transform: FlagValue.count)
    var connections = 50
    @Option(help: "Who comes when; the file's otherwise.") var seed: UInt64?
    @Option(help: "What the rains' names begin with; load-TIME- otherwise.") var prefix: String?
    @Flag(help: "Print one JSON document.") var json = false

    private static let mostUsers: UInt64 = 10_000_000
    private static let bounds = StormLines.Bounds(attempts: 60, open: 1_000_000)

    func validate() throws {
        guard (1...10_000).contains(connections) else {
            throw ValidationError("--connections: 1 to 10000")
        }
        guard users ?? 1 >= 1 else { throw ValidationError("--users: at least 1") }
    }

    func run() throws {
        let wanted = try wantedScenario()
        let prefix = prefix ?? "load-\(Int(Date().timeIntervalSince1970))-"
        for pool in wanted.pools {
            guard let name = Text64((prefix + pool.name).utf8), PoolDraft.isName(name) else {
                throw ValidationError("--prefix: \(prefix + pool.name) cannot name a rain")
            }
        }
        let nodes: Int
        let lines: StormLines
        do {
            let addresses = try StormLines.addresses(resp)
            nodes = addresses.count
            lines = try StormLines(
                addresses, count: max(connections, nodes), login: try login(), bounds: Self.bounds)
        } catch let failure as RESPPipe.Failure {
            Console.note("downpour load: \(failure)")
            throw failure.isRefusal ? Exit.refused : Exit.unreachable
        }
        let run = LoadRun(wanted, seed: seed ?? wanted.seed, prefix: prefix, lines: lines)
        try run.open()
        Console.note("\(wanted.users) users are coming …")
        try run.play()
        run.close()
        let report = LoadReport(
            wanted, file: scenario, nodes: nodes, connections: max(connections, nodes), run: run)
        Console.say(json ? try CapacityInput.json(report) : report.text)
        guard report.holds else { throw Exit.failed }
    }

    private func wantedScenario() throws -> CapacityScenario {
        let root = try CapacityInput.root(scenario)
        var wanted = try CapacityInput.scenario(root, path: scenario).scenario
        if let users {
            guard users <= wanted.users else {
                throw ValidationError("--users: the scenario has \(wanted.users)")
            }
            wanted = wanted.scaled(toUsers: users)
        }
        guard wanted.users <= Self.mostUsers,
            wanted.pools.reduce(0, { $0 + $1.packets }) <= Limits.unitsPerPool
        else {
            throw ValidationError(
                "--users: at most \(Self.mostUsers) can be sent, "
                    + "for \(Limits.unitsPerPool) packets")
        }
        return wanted
    }

    private func login() throws -> RESPPipe.Login? {
        guard let text = try Secret.read("RESP_USER") else { return nil }
        guard let colon = text.firstIndex(of: ":") else {
            Console.note("downpour load: DOWNPOUR_RESP_USER is not name:password")
            throw Exit.configuration
        }
        return RESPPipe.Login(
            name: String(text[..<colon]), password: String(text[text.index(after: colon)...]))
    }
}
