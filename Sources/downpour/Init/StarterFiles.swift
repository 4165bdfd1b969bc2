import EdgeCluster
import EdgeServer
import EdgeTypes
import Foundation
import Pages
import Rollout

/// The texts of the files that `downpour init` writes.
package enum StarterFiles {
    /// Each node takes the first four of this many ports.
    static let portsPerNode = 10

    /// - Parameter regions: by node.
    static func topology(regions: [String], cores: Int, peak: Int?, firstPort: Int) -> String {
        let rows = regions.indices.map { index in
            let port = firstPort + index * portsPerNode
            return "      - {name: n\(index + 1), zone: z\(index % 3 + 1), host: 127.0.0.1, "
                + "http: \(port), resp: \(port + 1), bus: \(port + 2), admin: \(port + 3)}\n"
        }
        return
            "# A cluster on this machine. `downpour init --hosts` writes one for several machines.\n"
            + topology(
                "local", cores: Array(repeating: cores, count: rows.count), peak: peak,
                regions: regions, rows: rows)
    }

    /// - Parameters:
    ///   - cores: by host, as is `regions`.
    static func topology(
        hosts: [String], cores: [Int], peak: Int?, regions: [String], zones: [String],
        usesEtcd: Bool
    ) -> String {
        let rows = hosts.enumerated().map { index, host -> String in
            let own = cores[index] == cores[0] ? "" : ", cores: \(cores[index])"
            let address = host.contains(":") ? "\"\(host)\"" : host
            let zone = zones[regions[..<index].count { $0 == regions[index] } % zones.count]
            return "      - {name: n\(index + 1), zone: \(zone), host: \(address)\(own)}\n"
        }
        let loopPorts = """

            # Each loop has an HTTP port of its own, from this one up, to which balancers send its users.
            loop-ports: 7610
            """
        return "# Written by `downpour init`. Each node has it as /etc/downpour/topology.yaml.\n"
            + topology(
                "live", cores: cores, peak: peak, afterCores: loopPorts, usesEtcd: usesEtcd,
                regions: regions, rows: rows)
    }

    private static func topology(
        _ name: String, cores: [Int], peak: Int?, afterCores: String = "", usesEtcd: Bool = false,
        regions: [String], rows: [String]
    ) -> String {
        """
        version: 1
        cluster: \(name)
        # The number of shards can never change, and each event loop needs shards of its own.
        \(shards(loops: cores.reduce(0, +), peak: peak))
        # The event loops of each node, at most one for each CPU. A node may have its own `cores`.
        cores: \(cores[0])\(afterCores)
        replicas: \(min(rows.count, 2))
        # What decides failovers: `store`, or `etcd` with DOWNPOUR_ETCD_URLS. Only etcd replaces
        # a dead node while the database is down or switches servers.
        arbiter: \(usesEtcd ? "etcd" : "store")
        # The region with the database's primary server, or with most of etcd's members. It gets
        # shard 0, whose revocations all regions need, and keeps it when you add regions.
        arbiter-region: \(regions[0])
        regions:

        """ + list(regions, rows: rows)
    }

    private static func list(_ regions: [String], rows: [String]) -> String {
        let names = regions.indices.filter { !regions[..<$0].contains(regions[$0]) }
        return names.map { regions[$0] }.map { name in
            let own = rows.indices.filter { regions[$0] == name }.map { rows[$0] }
            let share = """
                    # Its share of the shards, and the ids that it serves, such as sale@\(name).
                    weight: \(own.count)
                    homes: [\(name)]

                """
            return "  - name: \(name)\n\(names.count > 1 ? share : "")    nodes:\n" + own.joined()
        }.joined()
    }

    private static func shards(loops: Int, peak: Int?) -> String {
        guard let peak else {
            return """
                # This is enough for ten times the loops below. If you plan for more, raise it before
                # the first start: a power of two, about four for each loop, up to 16384.
                shards: \(Topology.shardsToGrow(loops: loops))
                """
        }
        return """
            shards: \(Topology.shards(peakCores: peak))
            # The event loops of all nodes when the cluster is at its largest. With this key, groups and
            # large pools have a slice on each shard, so they also use nodes that you add later.
            peak-cores: \(peak)
            """
    }

    /// The files that every cluster gets beside its topology.
    ///
    /// - Parameters:
    ///   - settings: values for variables of secrets.env.example.
    ///   - cores: by node, as is `regions`.
    static func common(settings: [String: String], cores: [Int], regions: [String]) -> [NewFile] {
        let thousands = thousandsOfPackets(cores: cores)
        return [
            NewFile("secrets.env", secrets(with: settings), mode: 0o600),
            NewFile("accounts.txt", accounts, mode: 0o600),
            NewFile(
                "pools.yaml", pools(thousands: thousands) + (Set(regions).count > 1 ? local : "")),
            NewFile("scenario.yaml", scenario(isRegional: Set(regions).count > 1)),
        ]
    }

    /// A pool takes the layout if it has 20,000 units, and 50 for each loop.
    private static func thousandsOfPackets(cores: [Int]) -> Int {
        max(20, cores.reduce(0, +) / 10)
    }

    /// The command that creates a rain to try a cluster with. Its wins count for nothing, and it
    /// takes tokens without a region.
    static func trialRain(cores: [Int]) -> String {
        let count = thousandsOfPackets(cores: cores) * 1_000
        return "downpour rain create \(LoadTestID.prefix)trial --amount \(count * 10) "
            + "--count \(count) --closes +1h"
    }

    /// secrets.env.example with new random secrets, for both a shell and systemd's `EnvironmentFile`.
    private static func secrets(with settings: [String: String]) -> String {
        var values = settings
        for name in [
            "CLUSTER_KEY", "TOKEN_KEY", "ADMIN_TOKEN", "ADMIN_READ_TOKEN", "ADMIN_ERASE_TOKEN",
        ] {
            values["DOWNPOUR_" + name] = randomHex(bytes: 32)
        }
        let account = "operator:" + randomHex(bytes: 16)
        // A deployment has operator.env for this, and a cluster on one machine has no other file.
        if settings["DOWNPOUR_CLUSTER_CERT"] == nil { values["DOWNPOUR_RESP_USER"] = account }
        values["DOWNPOUR_RESP_USERS"] =
            "app:\(randomHex(bytes: 16)):app,pay:\(randomHex(bytes: 16)):pay,\(account):operator"
        let example = String(decoding: EmbeddedFile.example("secrets.env.example"), as: UTF8.self)
        let lines = example.components(separatedBy: "\n").map { line -> String in
            let name = String(line.drop { $0 == "#" }.prefix { $0 != "=" })
            return values.removeValue(forKey: name).map { "\(name)=\(quoted($0))" } ?? line
        }
        precondition(values.isEmpty, "secrets.env.example lacks a variable")
        return lines.joined(separator: "\n")
    }

    /// It has no account yet, since each person chooses a password.
    private static let accounts = """
        # The staff's accounts, one a line. Each person runs a command like these, which asks for a
        # password. Then run `install`.
        #
        #   downpour account lin --roles campaigns --wallets platform:promotions --refunds platform:orders --limit ¥2000 >> accounts.txt
        #   downpour account fay --roles finance --limit ¥20000 >> accounts.txt
        #   downpour account wei --roles finance >> accounts.txt
        #
        # A person moves at most the limit in 24 hours; without one, ¥10000. Above that, another
        # person with the role finance or operator approves, so make at least two such accounts.

        """

    private static func pools(thousands: Int) -> String {
        """
        # An example. Put your own rains and sales here, before
        # `downpour pool apply pools.yaml` creates them for real users.
        rains:
          # A rain of this size without `slices` is local: each user's own node decides the grab.
          - id: rain
            amount: \(thousands * 5_000).00 CNY
            count: \(thousands)k

        """
    }

    private static let local = """
            # Each region serves its own users, whose tokens must name it in the claim `reg`.
            regions: all

        """

    private static func scenario(isRegional: Bool) -> String {
        """
        # The busiest seconds of a live show: phones in one room chat, send gifts and grab a rain.
        #   downpour simulate capacity scenario.yaml --viewers 2M --plan --losses 1
        # says what an audience needs, and `downpour load scenario.yaml` plays the show on a cluster.
        kind: capacity
        name: show
        # Nodes, cores, shards and copies come from the topology.
        topology: topology.yaml
        # A node's limits: its --max-connections, and the bits a second that its network can send.
        max-connections: \(ServerLimits().connections)
        bandwidth: 10G
        # A node's CPU time for a row of MariaDB or MySQL.
        store: {cpu: 300ns}

        show:
          viewers: 10k
          duration: 8s
          # Most viewers are in the room already, and the others join meanwhile.
          present: 98%
          join: 6s
          # These shares are assumptions. Replace them with your audience's.
          mix:
            room.like: {share: 30%, every: 2s}
            chat: {share: 5%, every: 20s}
            gift.send: {share: 3%, every: 10s}
          pools:
            - name: rain
              kind: rain
              opens: 1s
              share: 80%
              packets: 5k
              amount: 25000.00 CNY
              funded: true\(isRegional ? "\n      regions: all" : "")

        slo:
          # Of grabs. The p99 allows for the phones of a lost node.
          p50: 200ms
          p99: 5s
          # Of any one kind of request in these seconds. A busy node sheds chat first.
          unserved: 5%

        """
    }

    /// `HOST:PORT` for a shell.
    static func place(_ host: String, _ port: UInt16) -> String {
        quoted(host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)")
    }

    static func quoted(_ word: String) -> String { EnvironmentFile.quoted(word) }

    /// - Precondition: at most 32 bytes.
    package static func randomHex(bytes count: Int) -> String {
        PoolSeed.bytes(PoolSeed.random()).prefix(count).map { String(format: "%02x", $0) }.joined()
    }
}
