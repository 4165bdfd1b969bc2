import EdgeMemory

/// Counts the bytes that each node keeps and sends.
extension CapacityRun {
    @inline(__always)
    mutating func countReply(bytes: Int, _ loop: Int, clients: Int = 1) {
        let wireBytes = sizes.onWire(bytes) * clients
        usage.messageBytes += bytes * clients
        usage.egressBytes += wireBytes
        countSent(bytes: wireBytes, loop)
    }

    @inline(__always)
    mutating func countSent(bytes: Int, _ loop: Int) {
        let isAfterLoss = livingLoops < scenario.loops
        usage.nodes[loop / scenario.cores].send(bytes, atNs: nowNs, isAfterLoss: isAfterLoss)
    }

    /// Counts what a loop journals, and sends to its backups.
    @inline(__always)
    mutating func countLogged(bytes: Int, _ loop: Int) {
        usage.loggedBytes[loop] += bytes
        countSent(bytes: bytes * (scenario.replicas - 1), loop)
    }

    var machineSizes: MachineSizes {
        var data = Array(repeating: (memory: 0, disk: 0), count: scenario.nodes)
        var lost: Set<Int> = []
        for loop in 0..<scenario.loops {
            if servers[loop].isLost { lost.insert(loop / scenario.cores) }
            let memory =
                Int(servers[loop].granted) * sizes.grant + usage.wallets[loop] * sizes.wallet
            for copy in [loop] + cluster.backups[loop] {
                data[copy / scenario.cores].memory += memory
                data[copy / scenario.cores].disk += usage.loggedBytes[loop]
            }
        }
        let isPassing = scenario.entrance.hasPassingConnections
        let spread = ConnectionSpread(
            scenario, cluster, passing: isPassing ? min(peakInFlight, Int(scenario.users)) : 0)
        return MachineSizes(
            nodes: needs(spread, data, lost: []),
            nodesAfterLoss: lost.isEmpty ? nil : needs(spread, data, lost: lost),
            egressBytes: usage.egressBytes, messageBytes: usage.messageBytes)
    }

    private func needs(
        _ spread: ConnectionSpread, _ data: [(memory: Int, disk: Int)], lost: Set<Int>
    )
        -> [MachineSizes.Node]
    {
        let connections = spread.connections(without: lost)
        let baseBytes = sizes.node + scenario.cores * sizes.loop
        var needs: [MachineSizes.Node] = []
        for region in scenario.regionNodes {
            let living = region.filter { !lost.contains($0) }
            // The survivors of a region make the lost copies again.
            let holders = scenario.replicas > 1 ? living.count : region.count
            for node in living {
                let peaks = usage.nodes[node].peakBytes
                needs.append(
                    MachineSizes.Node(
                        node: node, connections: connections[node],
                        memoryBytes: baseBytes + connections[node] * sizes.connection
                            + data[node].memory * region.count / holders,
                        diskBytes: data[node].disk * region.count / holders,
                        bitsPerSecond: 8 * (lost.isEmpty ? peaks.any : peaks.after)))
            }
        }
        return needs
    }
}

/// The bytes of a run so far.
struct ByteUsage {
    struct Sender {
        /// Of the busiest second of the whole run, and of the time after the first loss. The time
        /// before a loss would not do for a complete cluster, because the rush may come later.
        private(set) var peakBytes = (any: 0, after: 0)
        private var secondEndNs: UInt64 = 0
        private var bytes = 0

        @inline(__always)
        mutating func send(_ count: Int, atNs: UInt64, isAfterLoss: Bool) {
            if atNs >= secondEndNs { (secondEndNs, bytes) = (atNs + 1_000_000_000, 0) }
            bytes += count
            peakBytes.any = max(peakBytes.any, bytes)
            if isAfterLoss { peakBytes.after = max(peakBytes.after, bytes) }
        }
    }

    var nodes: [Sender]
    /// By loop, without copies. Each win is taken to open a wallet.
    var loggedBytes: [Int]
    var wallets: [Int]
    var egressBytes = 0
    var messageBytes = 0

    init(_ scenario: CapacityScenario) {
        nodes = Array(repeating: Sender(), count: scenario.nodes)
        loggedBytes = Array(repeating: 0, count: scenario.loops)
        wallets = loggedBytes
    }
}
