import ArgumentParser
import Authentication
import CLIShared
import CLITopology
import CLoad
import CapacitySimulator
import EdgeMemory
import EdgeTypes
import EdgeWire
import Foundation
import StrictYAML
import TopologyFiles

/// Asks a live cluster what `simulate capacity` asks the simulator.
package struct LoadCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "load",
        abstract: "Send a scenario's users to a running cluster, and check its SLO.",
        discussion: """
            It creates the scenario's rains and sales, and closes them at the end. Users arrive at \
            the scenario's times even if earlier ones are still waiting, and latency counts from \
            those times. They connect as the scenario says: over RESP, HTTP or WebSocket, with or \
            without tokens and TLS. The scenario's links, zones and losses apply only in the \
            simulator.

            A scenario with a show plays that instead, with as many of its viewers as this process \
            can. Its phones join a room and do \
            what the viewer's page does: read, like, chat, send gifts, grab, enter draws and buy.

            Tokens are signed with DOWNPOUR_TOKEN_KEY. HTTP without tokens needs nodes that run with \
            --insecure and no token key.

            If the cluster has RESP users, set DOWNPOUR_RESP_USER (or DOWNPOUR_RESP_USER_FILE) to \
            the name:password of an operator.

            Exit code 0: the SLO and all checks hold; 1: one does not; 65: bad file; 69: no reply; \
            77: the cluster rejected the user, or its upgrade is unfinished.
            """)

    @Argument(help: "The scenario file (kind: capacity or show).") var scenario: String
    @Option(help: "HOST:PORT of the nodes' RESP listeners, with commas (127.0.0.1:7601).")
    var resp: String?
    @Option(
        help:
            "HOST:PORT of the nodes' HTTP listeners or their balancer, if they are used (127.0.0.1:7600)."
    )
    var http: String?
    @Option(
        help: """
            A topology file, whose nodes are the defaults of --resp and --http. For a show, the \
            default is the scenario's.
            """)
    var topology: String?
    @Option(help: "With TLS: a PEM file of the authorities to trust instead of the system's.")
    var tlsCa: String?
    @Option(help: "For a show: which connections use TLS.") var tls: TLSUse?
    @Option(help: "For a show: HOST:PORT of every node's admin listener, to count forwarded grabs.")
    var admin: String?
    @Flag(
        help: """
            Let a show create money for its gifts, funded rains and payments, which it otherwise \
            leaves out. Only for a test cluster.
            """)
    var playMoney = false
    @Flag(help: "Make events, which consumer groups, sinks and Redis get as real ones.")
    var feedConsumers = false
    @Flag(help: "Send users to the nodes in turn, not each to its own. --compare implies this.")
    var noRoute = false
    @Flag(help: "Also simulate the run, and print the prediction beside the measurement.")
    var compare = false
    @Option(help: "With --compare: a file from `simulate calibrate` instead of the scenario's.")
    var calibration: String?
    @Option(
        name: [.long, .customLong("viewers")],
        help: "Override the number of users or viewers. Packets and money are scaled with it.",
        transform: FlagValue.unsigned) var users: UInt64?
    @Option(
        help: "The total number of shared connections. The default is the scenario's, or 50.",
        transform: FlagValue.count)
    var connections: Int?
    @Option(help: "The random seed of the users' arrival times. The default is the scenario's.")
    var seed: UInt64?
    @Option(
        help: """
            The prefix of the pools' names. The default is load-TIME-. Without --feed-consumers, \
            \(LoadTestID.prefix) comes before it.
            """)
    var prefix: String?
    @Flag(help: "Print one JSON document.") var json = false

    package init() {}

    private static let mostUsers: UInt64 = 10_000_000
    /// Their tokens are held in memory.
    private static let mostUsersWithTokens: UInt64 = 2_000_000
    static let mostWebSockets = 100_000

    var respPlaces: String { get throws { try resp ?? places(\.resp) ?? "127.0.0.1:7601" } }
    var httpPlaces: String { get throws { try http ?? places(\.http) ?? "127.0.0.1:7600" } }

    private func places(_ port: (TopologyExport.Node) -> UInt16) throws -> String? {
        try topology.map(TopologyCommand.read)?.addresses.map(TopologyExport.Node.init)
            .map { $0.address(port($0)) }.joined(separator: ",")
    }

    package func validate() throws {
        guard (1...10_000).contains(connections ?? 1) else {
            throw ValidationError("--connections: 1 to 10000")
        }
        guard users ?? 1 >= 1 else { throw ValidationError("--users: at least 1") }
        guard compare || calibration == nil else {
            throw ValidationError("--calibration needs --compare")
        }
    }

    package func run() throws {
        do {
            let root = try CapacityInput.root(scenario)
            if let show = try CapacityInput.show(root, path: scenario) {
                var command = self
                if resp == nil || http == nil {
                    command.topology = topology ?? CapacityInput.topology(root, path: scenario)
                }
                return try command.play(show)
            }
            guard tls == nil, admin == nil, !playMoney else {
                throw ValidationError(
                    "--tls, --admin and --play-money need a scenario with a show")
            }
            try load(root)
        } catch let failure as LoadFailure {
            Console.note("downpour load: \(failure)")
            throw failure.isRefusal ? Exit.refused : Exit.unreachable
        }
    }

    private func load(_ root: StrictValue) throws {
        let (wanted, costs) = try wantedScenario(root)
        var target = try target(for: wanted)
        let nodes = wanted.entrance.via == .resp ? target.resp.count : target.http.count
        var shared = connections ?? Entrance.standardConnections
        if connections == nil, case .perNode(let count) = wanted.entrance.connections {
            shared = count * nodes
        }
        shared = max(shared, nodes)
        let executed = LoadPrediction.executed(wanted, nodes: nodes, connections: shared)
        if compare, let problem = executed.problem {
            throw ValidationError("--compare: on \(nodes) nodes, \(problem)")
        }
        let seed = seed ?? wanted.seed
        let prefix = try checkedPrefix(of: wanted.pools.map(\.name) + wanted.rooms.map(\.name))
        target.login = try login()
        let keys = wanted.entrance.hasTokens || !wanted.rooms.isEmpty ? try tokenKeys() : nil
        let control = try LoadDriver(connectingTo: target, count: target.resp.count)
        let routes = routes(wanted, target, control)
        if let routes, wanted.entrance.via != .resp {
            target.http = routes.addresses
            shared = max(shared, target.http.count)
        }
        let requests = try LoadRequests(
            wanted, arrivals: ArrivalSchedule(wanted, seed: seed).arrivals, prefix: prefix,
            keys: keys)
        let lines = LoadLines(
            requests, target, shared: shared, routes: routes)
        guard lines.count + 100 < downpour_raise_file_limit() else {
            throw ValidationError("\(lines.count) connections exceed the limit on open files")
        }
        let run = LoadRun(requests, lines: lines, control: control)
        try run.open()
        let roundTripNs = compare ? try run.roundTripNs() : 0
        Console.note("\(wanted.users) users are coming …")
        let progress = ProgressBar(total: wanted.users)
        var replies = 0
        try run.play { _ in
            replies += 1
            if replies % 10_000 == 0 { progress.advance(by: 10_000) }
        }
        progress.end()
        run.close()
        var report = LoadReport(wanted, file: scenario, nodes: nodes, connections: shared, run: run)
        if compare {
            Console.note("simulating the same run …")
            report.prediction = LoadPrediction(
                executed, seed: seed, calibration: costs, roundTripNs: roundTripNs)
        }
        Console.say(json ? try Figures.json(report) : report.text)
        if run.isUnreachable {
            Console.note(
                "downpour load: the cluster stopped replying, so its totals were not checked, "
                    + "and the pools \(prefix)… are still open")
            throw Exit.unreachable
        }
        if report.pools.contains(where: { $0.outcomes["401"] != nil }) {
            Console.note(
                "downpour load: the nodes rejected the users with 401. With `tokens: true`, "
                    + "DOWNPOUR_TOKEN_KEY must be the nodes' key; otherwise the nodes need --insecure and no key"
            )
            throw Exit.refused
        }
        guard report.holds else { throw Exit.failed }
    }

    private func wantedScenario(_ root: StrictValue) throws -> (CapacityScenario, Calibration) {
        var (wanted, costs) = try CapacityInput.scenario(root, path: scenario)
        if let calibration { costs = try CapacityInput.calibration(at: calibration) }
        if let users {
            guard users <= wanted.users else {
                throw ValidationError("--users: the scenario has \(wanted.users)")
            }
            wanted = wanted.scaled(toUsers: users)
        }
        if let pool = wanted.pools.first(where: { $0.isFunded || $0.draw != nil }) {
            throw ValidationError(
                "\(pool.name) is funded or has a draw, which only `simulate capacity` runs; "
                    + "to send it to a cluster, use a scenario of kind show")
        }
        guard wanted.entrance.token == .hs256 else {
            throw ValidationError("only HS256 tokens can be sent; use tokens: true")
        }
        guard wanted.entrance.isConnected == (wanted.entrance.via == .websocket) else {
            throw ValidationError(
                "`load` opens only WebSockets in advance; remove the key connected")
        }
        let most = wanted.entrance.hasTokens ? Self.mostUsersWithTokens : Self.mostUsers
        guard wanted.users <= most,
            wanted.pools.reduce(0, { $0 + $1.packets }) <= Limits.unitsPerPool
        else {
            throw ValidationError(
                "--users: at most \(most) can be sent, for \(Limits.unitsPerPool) packets")
        }
        let webSockets =
            wanted.rooms.reduce(0) { $0 + $1.viewers }
            + (wanted.entrance.via == .websocket ? Int(wanted.users) : 0)
        guard webSockets <= Self.mostWebSockets else {
            throw ValidationError(
                "the scenario has \(webSockets) WebSockets; at most \(Self.mostWebSockets) can be "
                    + "opened, so use --users or fewer viewers")
        }
        return (wanted, costs)
    }

    private func target(for wanted: CapacityScenario) throws -> LoadTarget {
        var target = LoadTarget(resp: try LoadTarget.addresses(respPlaces))
        try target.trustClusterAuthority()
        if wanted.entrance.via != .resp || !wanted.rooms.isEmpty {
            target.http = try LoadTarget.addresses(httpPlaces, flag: "--http")
        }
        guard wanted.entrance.hasTLS || tlsCa == nil else {
            throw ValidationError("--tls-ca needs a scenario whose entrance has tls: true")
        }
        do {
            if wanted.entrance.hasTLS { target.tls = try ClientTLS(authorities: tlsCa) }
        } catch {
            throw ValidationError("--tls-ca: \(error)")
        }
        return target
    }

    private func routes(_ wanted: CapacityScenario, _ target: LoadTarget, _ control: LoadDriver)
        -> UserRoutes?
    {
        // The capacity model sends users to any node, so a run that is compared with it does too.
        guard !noRoute, !compare else { return nil }
        let isRESP = wanted.entrance.via == .resp
        let addresses = isRESP ? target.resp : target.http
        let routes = UserRoutes(to: addresses, isRESP ? .resp : .http, asking: control)
        if routes == nil, addresses.count > 1 {
            Console.note(
                "downpour load: SHARDS names none of the given addresses, so users are sent round-robin"
            )
        }
        return routes
    }

    func checkedPrefix(of names: [String]) throws -> String {
        let chosen = prefix ?? "load-\(Int(Date().timeIntervalSince1970))-"
        let prefix = feedConsumers ? chosen : LoadTestID.prefix + chosen
        for own in names {
            guard let name = Text64((prefix + own).utf8), PoolDraft.isID(name) else {
                throw ValidationError("--prefix: \(prefix + own) cannot name a pool or a room")
            }
        }
        return prefix
    }

    func tokenKeys() throws -> TokenKeyRing {
        guard let secret = try Secret.read("TOKEN_KEY") else {
            Console.note(
                "downpour load: the scenario needs tokens; set DOWNPOUR_TOKEN_KEY to the nodes' key"
            )
            throw Exit.configuration
        }
        do {
            return try TokenKeyRing(secret)
        } catch {
            Console.note("downpour load: DOWNPOUR_TOKEN_KEY: \(error)")
            throw Exit.configuration
        }
    }

    func login() throws -> LoadTarget.Login? {
        guard let text = try Secret.read("RESP_USER") else { return nil }
        guard let colon = text.firstIndex(of: ":") else {
            Console.note("downpour load: DOWNPOUR_RESP_USER is not name:password")
            throw Exit.configuration
        }
        return LoadTarget.Login(
            name: String(text[..<colon]), password: String(text[text.index(after: colon)...]))
    }
}
