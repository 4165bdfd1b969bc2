import CLIInit
import CLISettings
import CLIShared
import CLITopology
import EdgeCluster
import EdgeServer
import EdgeTypes
import Foundation
import Rollout
import TopologyFiles

/// The folder's content at one moment, as the machines should have it.
struct WantedFiles {
    /// What one node's machine gets. Each digest changes with what it names.
    struct Node {
        let address: NodeAddress
        let dataDirectory: String
        /// By path under /etc/downpour.
        let files: [String: Data]
        /// All variables of the process, for a trial of the files.
        let variables: [String: String]
        let filesDigest: String
        let reloadDigest: String
        let restartDigest: String

        var name: String { address.node }
        var host: String { address.host }
        var admin: String { (host.contains(":") ? "[\(host)]" : host) + ":\(address.admin)" }
    }

    let source: TopologyFile
    let machines: MachinesFile
    let secrets: EnvironmentFile
    private(set) var nodes: [Node] = []
    /// Without the list of nodes; empty if the folder has no nginx.conf.
    private(set) var nginxFiles: [String: Data] = [:]

    static let secretNames = SecretSection.settings.map(\.variable)

    /// Issues the certificates that are due.
    ///
    /// - Parameter isTrial: issues them in a copy, and leaves the folder as it is.
    init(_ folder: Folder, isTrial: Bool = false) throws {
        let topologyText = try folder.read("topology.yaml")
        source = try TopologyCommand.read(folder.path + "/topology.yaml")
        machines = try MachinesFile(folder, regions: source.topology.regions.map(\.name))
        secrets = try folder.variables(in: "secrets.env")
        let root = isTrial ? ".work/trial/" : ""
        for file in ["tls", "authority", "authority/hosts"].flatMap(folder.files) where isTrial {
            try folder.write(root + file, folder.read(file))
        }
        let hasAuthority = folder.has("tls/cluster-ca.pem")
        if hasAuthority {
            try Certificates.issue(
                in: folder.path + "/" + root, hosts: source.addresses.map(\.host))
        }
        var common = ["accounts.txt": try folder.read("accounts.txt")]
        for file in folder.files(in: root + "tls") {
            common[String(file.dropFirst(root.count))] = try folder.read(file)
        }
        let parts = try source.addresses.map { address in
            let name = address.node + ".env"
            let own = folder.has(name) ? try folder.variables(in: name) : nil
            let settings = InstalledSettings(
                shared: secrets, own: own ?? EnvironmentFile(), secrets: Self.secretNames)
            return (
                address: address, own: own.map { Data($0.text.utf8) }, settings: settings,
                restartDigest: restartDigest(of: address, settings)
            )
        }
        for part in parts {
            let (name, host) = (part.address.node, part.address.host)
            var files = common.merging(part.settings.secretFiles.mapValues { Data($0.utf8) }) { $1 }
            if hasAuthority {
                files["tls/node.pem"] = try folder.read(root + "authority/hosts/\(host).pem")
            }
            let reloadDigest = Self.digest(files)
            // A process keeps this variable, which thus tells what it has started with.
            var shared = part.settings.shared
            shared["INSTALLED_SETTINGS"] = parts.filter { $0.address.host == host }
                .map(\.restartDigest).joined(separator: ",")
            files["secrets.env"] = Data(EnvironmentFile(shared).text.utf8)
            (files["topology.yaml"], files[name + ".env"]) = (topologyText, part.own)
            let variables = Self.unitVariables(of: name).merging(part.settings.variables) { $1 }
            nodes.append(
                Node(
                    address: part.address, dataDirectory: variables["DOWNPOUR_DATA"] ?? "",
                    files: files, variables: variables, filesDigest: Self.digest(files),
                    reloadDigest: reloadDigest, restartDigest: part.restartDigest))
        }
        for (name, installed) in [
            ("nginx.conf", "nginx.conf"), ("edge.pem", "downpour.pem"),
            ("edge.key", "downpour.key"),
        ] where folder.has("nginx/" + name) {
            nginxFiles[installed] = try folder.read("nginx/" + name)
        }
    }

    subscript(node name: String) -> Node {
        guard let node = nodes.first(where: { $0.name == name }) else {
            preconditionFailure("the topology has no node \(name)")
        }
        return node
    }

    /// Digests of the cluster keys and the admin token, of which a machine of this cluster has at
    /// least one. Empty unless the folder has both secrets.
    var fingerprints: [String] {
        let values = ["DOWNPOUR_CLUSTER_KEY", "DOWNPOUR_ADMIN_TOKEN"].map(secrets.entries)
        guard !values.contains([]) else { return [] }
        return values.joined().map { Digest.id(of: Array($0.utf8)) }
    }

    /// Those of downpour@.service that decide whether a node can start.
    private static func unitVariables(of node: String) -> [String: String] {
        [
            "DOWNPOUR_NAME": node, "DOWNPOUR_CORES": "auto",
            "DOWNPOUR_TOPOLOGY": InstalledSettings.folder + "/topology.yaml",
            "DOWNPOUR_DATA": "/var/lib/downpour/" + node,
        ]
    }

    /// Of the topology, a node reads only its own row at its start. The rest is applied.
    private func restartDigest(of address: NodeAddress, _ settings: InstalledSettings) -> String {
        var fields = settings.readAtStart
        fields["arbiter"] = source.topology.arbiter.rawValue
        fields["address"] =
            "\(address.node) \(address.host) \(address.http) \(address.resp) \(address.bus) "
            + "\(address.admin) \(address.publicURL ?? "") \(address.loopPorts.first ?? 0)"
        for region in source.topology.regions {
            guard let node = region.nodes.first(where: { $0.name == address.node }) else {
                continue
            }
            fields["place"] = "\(region.name) \(node.zone) \(node.cores ?? 0)"
            fields["homes"] = region.homes.map(\.description).sorted().joined(separator: " ")
        }
        return Self.digest(fields.mapValues { Data($0.utf8) })
    }

    static func digest(_ files: [String: Data]) -> String {
        var bytes: [UInt8] = []
        for (name, content) in files.sorted(by: { $0.key < $1.key }) {
            bytes += "\(name) \(content.count)\n".utf8
            bytes += content
        }
        return Digest.id(of: bytes)
    }

    /// Gives this process the folder's secrets, as operator.env does for a shell. A secret whose file
    /// is only on the nodes keeps the shell's value.
    func enter(_ folder: Folder) {
        let prefix = InstalledSettings.folder + "/"
        for name in Self.secretNames + ["DOWNPOUR_CLUSTER_CA", "DOWNPOUR_CLUSTER_TLS"] {
            let file = secrets[name + "_FILE"]?.replacing(prefix, with: folder.path + "/")
            if let file {
                if access(file, R_OK) == 0 { setenv(name + "_FILE", file, 1) }
                continue
            }
            unsetenv(name + "_FILE")
            guard let value = secrets[name] else {
                if name != "DOWNPOUR_CLUSTER_TLS" { unsetenv(name) }
                continue
            }
            let local =
                name == "DOWNPOUR_CLUSTER_CA"
                ? value.replacing(prefix, with: folder.path + "/")
                : value.replacing("=" + prefix, with: "=\(DeployedURL.encoded(folder.path))/")
            setenv(name, local, 1)
        }
    }
}
