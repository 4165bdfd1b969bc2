import EdgeCluster
import EdgeServer
import Foundation

/// The texts of the files that `downpour init` writes.
enum StarterFiles {
    /// Each node takes the first four of this many ports.
    static let portsPerNode = 10

    static func topology(nodes: Int, cores: Int, firstPort: Int) -> String {
        let rows = (0..<nodes).map { index in
            let port = firstPort + index * portsPerNode
            return "      - {name: n\(index + 1), zone: z\(index % 3 + 1), host: 127.0.0.1, "
                + "http: \(port), resp: \(port + 1), bus: \(port + 2), admin: \(port + 3)}\n"
        }
        return """
            # A cluster on this machine. For several machines, give each node its own host, and
            # name a MariaDB or MySQL store in secrets.env.
            version: 1
            cluster: local
            # The number of shards can never change, and each event loop needs shards of its own.
            # This is enough for ten times the loops below. If you plan for more, raise it before
            # the first start: a power of two, about four for each loop, up to 16384.
            shards: \(Topology.shardsToGrow(loops: nodes * cores))
            # The event loops of each node, at most one for each CPU. A node may have its own `cores`.
            cores: \(cores)
            replicas: \(min(nodes, 2))
            # With a managed database, write `arbiter: etcd` and set DOWNPOUR_ETCD_URLS. Otherwise
            # each switchover of the database suspends failover until an operator accepts it.
            arbiter: store
            # The region with the database's primary server, or with most of etcd's members. It gets
            # shard 0, whose revocations all regions need, and keeps it when you add regions.
            arbiter-region: here
            regions:
              - name: here
                nodes:

            """ + rows.joined()
    }

    /// New random secrets, as both a shell and systemd's `EnvironmentFile` read them.
    static func secrets(storePath: String, accountsPath: String) -> String {
        let password = randomHex(bytes: 16)
        let users =
            "app:\(randomHex(bytes: 16)):app,pay:\(randomHex(bytes: 16)):pay,"
            + "operator:\(password):operator"
        return """
            # The secrets of one cluster. Keep this file private, and out of version control.
            # Encrypts the traffic between nodes.
            DOWNPOUR_CLUSTER_KEY=\(randomHex(bytes: 32))
            # Verifies users' tokens (HS256). Your issuer signs with this text as its key.
            DOWNPOUR_TOKEN_KEY=\(randomHex(bytes: 32))
            # Redis clients, as name:password:role.
            DOWNPOUR_RESP_USERS=\(users)
            # The account that `downpour load` uses.
            DOWNPOUR_RESP_USER=operator:\(password)
            # The admin API: the first may do everything, the second only reads.
            DOWNPOUR_ADMIN_TOKEN=\(randomHex(bytes: 32))
            DOWNPOUR_ADMIN_READ_TOKEN=\(randomHex(bytes: 32))
            # The shop's token, which only erases users.
            DOWNPOUR_ADMIN_ERASE_TOKEN=\(randomHex(bytes: 32))
            # People get accounts with daily limits, and not the tokens.
            DOWNPOUR_ADMIN_ACCOUNTS_FILE=\(quoted(accountsPath))
            # The store that all nodes share; mysql://USER:PASSWORD@HOST/DATABASE for several machines.
            DOWNPOUR_STORE_URL=\(quoted("sqlite:" + storePath))
            # The most open red packets of one user on an event loop.
            DOWNPOUR_OPEN_RED_PACKETS=100
            # All strict rules of nodes and of the shop; the manual's "Who may do what" lists them.
            DOWNPOUR_STRICT=\(StrictLevel.newest.rawValue)

            """
    }

    /// It has no account yet, since each person chooses a password.
    static let accounts = """
        # The staff's accounts, one a line. Each person runs a command like these, which asks for a
        # password. Then send the nodes SIGHUP.
        #
        #   downpour account lin --roles campaigns --wallets platform:promotions --refunds platform:orders --limit ¥2000 >> accounts.txt
        #   downpour account fay --roles finance --limit ¥20000 >> accounts.txt
        #   downpour account wei --roles finance >> accounts.txt
        #
        # A person moves at most the limit in 24 hours; without one, ¥10000. Above that, another
        # person with the role finance or operator approves, so make at least two such accounts.

        """

    static let pools = """
        # The rains and sales that `downpour pool apply pools.yaml` creates.
        rains:
          - id: rain
            amount: 50000.00 CNY
            count: 10k
            slices: 8

        """

    static func scenario(cores: Int) -> String {
        """
        # 20,000 users grab 10,000 packets within about five seconds. `downpour simulate capacity`
        # predicts the result, and `downpour load` sends the same users to a live cluster.
        kind: capacity
        name: first-rain
        # The nodes, shards and copies come from the topology, and the rain's terms from its file.
        topology: topology.yaml
        pool-file: pools.yaml
        # The event loops of each node, as in the topology.
        cores: \(cores)

        pools:
          - name: rain
            users: 20k
            arrivals:
              notification: {uniform: {from: 0ms, to: 4s}}
              reaction: {log-normal: {median: 350ms, sigma: 0.5}}

        slo:
          p99: 500ms

        """
    }

    /// A word as a shell reads it back.
    static func quoted(_ word: String) -> String {
        let plain = CharacterSet.alphanumerics.union(CharacterSet(charactersIn: "/._-:"))
        if word.unicodeScalars.allSatisfy(plain.contains) { return word }
        return "'" + word.replacingOccurrences(of: "'", with: "'\\''") + "'"
    }

    /// - Precondition: at most 32 bytes.
    private static func randomHex(bytes count: Int) -> String {
        PoolSeed.bytes(PoolSeed.random()).prefix(count).map { String(format: "%02x", $0) }.joined()
    }
}
