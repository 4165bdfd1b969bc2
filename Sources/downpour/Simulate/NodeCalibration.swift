import CLIShared
import CLoad
import CapacitySimulator
import ChildNodes
import EdgeTypes
import Foundation

/// Finds `NodeCosts` by loading real node processes. Each probe adds one kind of work to an
/// earlier probe, and the difference in CPU time is that work's cost.
struct NodeCalibration {
    private let directory: URL
    private let probeNs: UInt64
    private let rounds: Int
    private let cpus: (nodes: Int32, own: Int32)?
    private let children: ChildProcesses
    private var costs = NodeCosts()
    private var signaturesNs: [String: UInt64] = [:]
    /// The runs of each probe, by its name.
    private var results: [String: [NodeProbe.Result]] = [:]
    /// The read and the write of one request that is not pipelined.
    private var exchangeNs = 0.0

    /// A pause of the node above this length counts as a stall. The kernel's time slices are shorter.
    private static let stallNs: UInt64 = 5_000_000

    /// - Parameters:
    ///   - directory: for the nodes' journals and stores. It is created and removed.
    ///   - isQuick: true makes each probe once and briefly, for rough figures.
    init(directory: URL, isQuick: Bool, _ children: ChildProcesses) {
        self.directory = directory
        self.children = children
        (probeNs, rounds) = isQuick ? (100_000_000, 1) : (1_000_000_000, 3)
        var allowed: [Int32] = [0, 0]
        cpus = downpour_allowed_cpus(&allowed, 2) == 2 ? (allowed[0], allowed[1]) : nil
        _ = downpour_raise_file_limit()
    }

    /// Each round runs every probe once, so that a slow minute of the machine affects all of them
    /// alike, and not their differences. The last round computes the costs from the means.
    ///
    /// - Parameter core: the measurements of the core and the kernel.
    mutating func measure(core: Calibration) throws -> NodeCosts {
        for _ in 0..<rounds {
            let deep = try measureRESP(core)
            try measureEntrances()
            try measureSales(deep)
            try measureCluster(deep)
            let room = try run("room events", NodeProbe(viewers: 2_000, requests: 1_000))
            costs.viewerNs = Self.ns(room.servingNs)
        }
        let keys: KeyValuePairs<Entrance.Token, SigningKey> = [
            .es256: .p256, .rs256: .rsa(bits: 2_048), .edDSA: .ed25519,
        ]
        for (token, key) in keys {
            signaturesNs[token.rawValue] = Self.ns(try key.verificationNs())
        }
        costs.signaturesNs = signaturesNs
        return costs
    }

    /// How much longer a probe's slowest run took than its fastest, as the median of all probes.
    var variation: Double {
        let ratios = results.values.map { runs in
            let times = runs.map(\.servingNs)
            return (times.max() ?? 1) / max(1, times.min() ?? 1)
        }
        return ratios.isEmpty ? 0 : ratios.sorted()[ratios.count / 2] - 1
    }

    /// Runs a probe once more, and returns the mean of its runs.
    private mutating func run(_ name: String, _ probe: NodeProbe) throws -> NodeProbe.Result {
        var runs = results[name] ?? []
        Console.note("a node's process, round \(runs.count + 1) of \(rounds): \(name)")
        var probe = probe
        probe.requests = max(8_000, Int(UInt64(probe.requests) * probeNs / 1_000_000_000))
        runs.append(try probe.run(forNs: probeNs, in: directory, cpus: cpus, children))
        results[name] = runs
        func mean(_ value: (NodeProbe.Result) -> Double) -> Double {
            runs.map(value).reduce(0, +) / Double(runs.count)
        }
        return NodeProbe.Result(
            servingNs: mean(\.servingNs), steps: mean(\.steps), storeShare: mean(\.storeShare),
            storeRowNs: mean(\.storeRowNs), gapsNs: runs.flatMap(\.gapsNs))
    }

    /// A probe's CPU time for one request, without the event loops' wake-ups.
    private mutating func work(_ name: String, _ probe: NodeProbe) throws -> Double {
        let result = try run(name, probe)
        return result.servingNs - result.steps * Double(costs.wakeNs)
    }

    private static func ns(_ value: Double) -> UInt64 { UInt64(min(max(0, value), 1e9).rounded()) }

    private static func pipelined(_ shape: ProbeCluster.Shape = .init()) -> NodeProbe {
        NodeProbe(
            shape: shape, connections: 50, open: 50 * 4 * Entrance.requestsPerTurn,
            requests: 3_000_000)
    }

    /// - Returns: the CPU time of a pipelined grab.
    private mutating func measureRESP(_ core: Calibration) throws -> Double {
        var probe = Self.pipelined()
        probe.measuresStore = true
        let deep = try run("pipelined grabs, and the store", probe)
        let many = try run(
            "one grab at a time on many connections", NodeProbe(connections: 256, open: 256))
        let one = try run("one grab at a time", NodeProbe(connections: 1, open: 1))
        let synced = try run(
            "one journaled grab at a time", NodeProbe(connections: 1, open: 1, durability: .journal)
        )
        let wakeNs = max(0, (one.servingNs - many.servingNs) / max(0.5, one.steps - many.steps))
        let share = 1 / Double(Entrance.requestsPerTurn)
        exchangeNs = max(0, many.servingNs - many.steps * wakeNs - deep.servingNs) / (1 - share)
        let (read, write) = (Double(core.meanNs(.receive)), Double(core.meanNs(.send)))
        costs.wakeNs = Self.ns(wakeNs)
        costs.readNs = Self.ns(exchangeNs * read / max(1, read + write))
        costs.writeNs = Self.ns(exchangeNs * write / max(1, read + write))
        costs.respNs = Self.ns(deep.servingNs - exchangeNs * share)
        // A journaled reply leaves in a turn of its own.
        costs.syncNs = Self.ns(synced.servingNs - one.servingNs - wakeNs)
        costs.storeShare = min(0.9, deep.storeShare)
        costs.storeRowNs = Self.ns(deep.storeRowNs)
        noteDelays(plain: one.gapsNs.sorted(), synced: synced.gapsNs.sorted())
        return deep.servingNs
    }

    /// - Parameters:
    ///   - plain: the sorted round trips of `memory` grabs; the long ones are the machine's stalls.
    ///   - synced: those of `journal` grabs.
    private mutating func noteDelays(plain: [UInt64], synced: [UInt64]) {
        guard !plain.isEmpty, !synced.isEmpty else { return }
        let stalls = plain.filter { $0 >= Self.stallNs }
        costs.stallsPerSecond = Double(stalls.count) * 1e9 / Double(plain.reduce(0, +))
        costs.stalls = stalls.isEmpty ? [] : Self.quantiles(stalls, [0, 0.25, 0.5, 0.75, 0.9, 1])
        // The model charges the CPU time of a sync and of the second turn separately.
        let baseNs = plain[plain.count / 2] + costs.wakeNs
        costs.commits = Self.quantiles(
            synced.map { $0 - min($0, baseNs) },
            [0, 0.1, 0.25, 0.5, 0.75, 0.9, 0.99, 0.999, 0.9999, 1])
    }

    private static func quantiles(_ sorted: [UInt64], _ parts: [Double]) -> [Calibration.Quantile] {
        parts.map { part in
            let ns = sorted[min(sorted.count - 1, Int(part * Double(sorted.count)))]
            return Calibration.Quantile(part: part, ns: min(ns, 60_000_000_000))
        }
    }

    private mutating func measureEntrances() throws {
        var probe = NodeProbe(via: .http, connections: 256, open: 256, requests: 200_000)
        let http = try work("HTTP", probe)
        costs.httpNs = Self.ns(http - exchangeNs)
        probe.shape.hasTokens = true
        costs.tokenNs = Self.ns(try work("HTTP with tokens", probe) - http)
        probe.shape = .init(hasTLS: true)
        let tls = try work("HTTP with TLS", probe)
        costs.tlsNs = Self.ns((tls - http) / 2)
        probe = NodeProbe(via: .http, connections: nil, open: 64, requests: 100_000)
        let connect = try work("a connection for each request", probe) - http
        costs.connectNs = Self.ns(connect)
        probe.shape.hasTLS = true
        let handshake = try work("TLS handshakes", probe)
        costs.handshakeNs = Self.ns(handshake - tls - connect)
        for kind in [Entrance.Certificate.rsa2048, .rsa4096] {
            probe.shape.certificate = kind
            let added = try work("TLS handshakes with \(kind.rawValue)", probe) - handshake
            signaturesNs[kind.rawValue] = Self.ns(added)
        }
        probe = NodeProbe(via: .websocket, connections: nil, open: 256, requests: 160_000)
        costs.webSocketNs = Self.ns(try work("WebSockets", probe) - exchangeNs)
    }

    private mutating func measureSales(_ deep: Double) throws {
        var probe = Self.pipelined()
        probe.durability = .journal
        let grab = try work("pipelined journaled grabs", probe)
        costs.journalNs = Self.ns(grab - deep)
        (probe.isSale, probe.requests) = (true, 1_500_000)
        let reserve = try work("reservations", probe)
        costs.reserveNs = Self.ns(reserve - grab)
        probe.paysOrders = true
        costs.payNs = Self.ns(try work("reservations and payments", probe) - reserve - grab)
    }

    /// With two event loops, half of the requests enter at the one that does not own their shard.
    private mutating func measureCluster(_ deep: Double) throws {
        costs.mailNs = Self.ns(
            2 * (try work("two event loops", Self.pipelined(.init(cores: 2))) - deep))
        let pair = ProbeCluster.Shape(nodes: 2)
        let forwarded = try work("two nodes", Self.pipelined(pair))
        costs.forwardNs = Self.ns(2 * (forwarded - deep))
        let single = try work(
            "two nodes, one grab at a time", NodeProbe(shape: pair, connections: 2, open: 1))
        // A forwarded request takes two writes and two reads on links, and a turn without a step.
        let linksNs =
            2 * (single - exchangeNs - Double(costs.respNs))
            - Double(costs.forwardNs + costs.wakeNs)
        costs.linkNs = Self.ns(linksNs / 4)
        var probe = Self.pipelined(.init(nodes: 2, replicas: 2))
        probe.durability = .replicated
        costs.copyNs = Self.ns(try work("two replicas", probe) - forwarded)
    }
}
