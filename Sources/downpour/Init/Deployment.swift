import ArgumentParser
import CLIShared
import CLITopology
import EdgeCluster
import Foundation
import Pages
import Rollout
import TopologyFiles

/// A new cluster on real machines: its files, and the commands that install them.
struct Deployment {
    /// By host.
    private let cores: [Int]
    private let regions: [String]
    private let balancers: [String]
    private let urls: [DeployedURL]
    private let omitsEventStream: Bool
    private let isOffline: Bool
    private let topologyText: String
    private let source: TopologyFile

    /// - Parameter cores: one number for all hosts, or one for each.
    init(hosts: [String], cores: [Int], regions: [String], peak: Int?, _ options: DeploymentOptions)
        throws
    {
        self.regions = regions
        self.cores = hosts.indices.map { cores[$0 % cores.count] }
        balancers = options.balancers?.items ?? []
        guard let store = try options.store ?? Secret.read("STORE_URL") else {
            throw ValidationError("--hosts needs --store mysql://USER:PASSWORD@HOST/DATABASE")
        }
        let redis = try options.redis ?? Secret.read("REDIS_URL")
        let environment = ProcessInfo.processInfo.environment
        for name in ["DOWNPOUR_ETCD_URLS", "DOWNPOUR_ETCD_URLS_FILE"]
        where options.etcd == nil && environment[name]?.isEmpty == false {
            Console.note(
                "downpour init: warning: \(name) is ignored, so the database decides failovers; "
                    + "to use etcd, give its URLs to --etcd")
        }
        let given: [(DeployedURL.Server, String?)] = [
            (.store, store), (.redis, redis), (.etcd, options.etcd),
        ]
        urls = try given.compactMap { server, text in try text.map { try DeployedURL(server, $0) } }
        isOffline = options.offline
        omitsEventStream = options.noEventStream && redis != nil
        for url in urls { try options.requireReachable(url.hosts, of: "--\(url.server)") }
        topologyText = StarterFiles.topology(
            hosts: hosts, cores: self.cores, peak: peak, regions: regions,
            zones: options.zones?.items ?? ["a", "b", "c"],
            usesEtcd: options.etcd != nil)
        do { source = try .read(topologyText, file: "topology.yaml") } catch {
            throw ValidationError("--hosts, --regions and --zones give no valid topology: \(error)")
        }
    }

    /// Connects to each host and server, and changes none of them.
    func checkServers() throws {
        for address in source.addresses {
            guard let problem = HostProbe.problem(of: address.host, port: address.admin) else {
                continue
            }
            Console.note("downpour init: --hosts: \(problem.text)")
            throw problem.isInUse ? Exit.configuration : Exit.unreachable
        }
        try EmptyStores.require(
            store: urls.first { $0.server == .store }?.given,
            redis: urls.first { $0.server == .redis }?.given, command: "init")
        try ServerChecks.run(urls.map { ($0.server, $0.given) })
    }

    /// - Parameter folder: the absolute path at which they will be.
    func files(in folder: String) throws -> [NewFile] {
        var settings = paths(in: InstalledSettings.folder)
        settings["DOWNPOUR_CLUSTER_CERT"] = InstalledSettings.folder + "/tls/node.pem"
        settings["DOWNPOUR_EXTERNAL_WALLETS"] = "external:bank,external:ad-budgets"
        if !balancers.isEmpty {
            settings["DOWNPOUR_TRUSTED_PROXIES"] = balancers.joined(separator: ",")
        }
        if omitsEventStream { settings["DOWNPOUR_EVENT_STREAM"] = "off" }
        var files = [
            NewFile("topology.yaml", topologyText),
            NewFile("operator.env", operatorSettings(in: folder), mode: 0o600),
            NewFile("install", EmbeddedFile.example("install.sh"), mode: 0o755),
            NewFile("machines.yaml", machines),
            NewFile("authority/aliases", aliases),
        ]
        files += StarterFiles.common(settings: settings, cores: cores, regions: regions)
        files += urls.flatMap(\.copies).map(\.file)
        return try files + frontFiles()
    }

    private var aliases: String {
        let lines = [
            "# Further names and addresses for every node's certificate, one a line: those of",
            "# balancers that pass connections on to the nodes' RESP or admin ports.",
        ]
        return (lines + nginxHosts).map { $0 + "\n" }.joined()
    }

    private var nginxHosts: [String] { balancers.filter { !$0.contains("/") } }

    /// The balancers are divided among the regions in their order, if that leaves none over.
    private var machines: String {
        let names = source.topology.regions.map(\.name).sorted {
            regions.firstIndex(of: $0) ?? 0 < regions.firstIndex(of: $1) ?? 0
        }
        let isDivided = names.count > 1 && nginxHosts.count % names.count == 0
        let rows = nginxHosts.enumerated().map { index, host in
            let region = names[index * names.count / nginxHosts.count]
            return "\n  - {host: \"\(host)\"\(isDivided ? ", region: \"\(region)\"" : "")}"
        }
        return """
            # `install` logs in as this user: root, or one who may use sudo without a password.
            user: root
            # The machines whose /etc/nginx/nginx.conf it replaces. One with a `region` gets only that
            # region's nodes. Leave out balancers that run no nginx.
            nginx:\(rows.isEmpty ? " []" : rows.joined())
            # The most viewers from one nginx to one port of a node.
            viewers-per-node: \(TopologyExport.usualViewersPerNode)

            """
    }

    /// Makes the authority and the hosts' certificates.
    ///
    /// - Returns: false if that failed, after the script has said why.
    func makeCertificates(in folder: URL) -> Bool {
        (try? Certificates.issue(in: folder.path, hosts: source.addresses.map(\.host))) != nil
    }

    /// The settings that may name files.
    private func paths(in folder: String) -> [String: String] {
        var settings = ["DOWNPOUR_ADMIN_ACCOUNTS_FILE": folder + "/accounts.txt"]
        settings["DOWNPOUR_CLUSTER_CA"] = folder + "/tls/cluster-ca.pem"
        for url in urls { settings[url.server.variable] = url.text(withFilesIn: folder) }
        return settings
    }

    /// It repeats no secret, so it stays right when secrets.env changes.
    private func operatorSettings(in folder: String) -> String {
        let files = ["ADMIN_ACCOUNTS_FILE": "/accounts.txt", "CLUSTER_CA": "/tls/cluster-ca.pem"]
            .map { "DOWNPOUR_\($0.key)=\(StarterFiles.quoted(folder + $0.value))" }.sorted()
        let move = "s|=\(InstalledSettings.folder)/|=\(DeployedURL.encoded(folder))/|g"
        let moved = [DeployedURL.Server.store, .redis, .etcd].map(\.variable).map {
            "[ -z \"${\($0):-}\" ] || \($0)=$(printf %s \"$\($0)\" | sed '\(move)')"
        }
        return """
            # Load this into a shell to run commands against the cluster: secrets.env, with the paths
            # of this folder. Load it again after a secret has changed.
            set -a
            . \(StarterFiles.quoted(folder + "/secrets.env"))
            \((files + moved).joined(separator: "\n"))
            # `downpour load` logs in as the first operator.
            DOWNPOUR_RESP_USER=$(printf %s "${DOWNPOUR_RESP_USERS:-}" | tr , '\\n' | sed -n 's/:operator$//p' | sed -n 1p)
            set +a
            unset DOWNPOUR_CLUSTER_CERT

            """
    }

    /// The files of the balancers and of Prometheus.
    private func frontFiles() throws -> [NewFile] {
        let lists = try FolderLists.texts(
            source, nil, viewersPerNode: TopologyExport.usualViewersPerNode, resolves: !isOffline)
        let configurations = [
            NewFile("nginx/nginx.conf", EmbeddedFile.example("nginx.conf")),
            NewFile("haproxy/haproxy.cfg", EmbeddedFile.example("haproxy.cfg")),
            NewFile("prometheus/prometheus.yaml", EmbeddedFile.example("prometheus.yaml")),
            NewFile("prometheus/alerts.yaml", EmbeddedFile.example("alerts.yaml")),
        ]
        let exported = lists.map { NewFile($0.key, $0.value) }
        return (configurations + exported).sorted { $0.path < $1.path }
    }

    /// - Parameter directory: as the operator wrote it.
    func nextSteps(in directory: String) -> [String] {
        func path(_ name: String) -> String {
            StarterFiles.quoted(directory + (directory.hasSuffix("/") ? "" : "/") + name)
        }
        let admin =
            "--admin " + StarterFiles.place(source.addresses[0].host, source.addresses[0].admin)
        let copy = nginxHosts.isEmpty ? [] : ["cp edge.pem edge.key " + path("nginx/")]
        return copy + [
            path("install") + " --yes", ". " + path("operator.env"),
            "downpour cluster status " + admin, StarterFiles.trialRain(cores: cores) + " " + admin,
        ]
    }
}
