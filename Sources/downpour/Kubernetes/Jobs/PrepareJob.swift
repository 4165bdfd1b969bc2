import ArgumentParser
import CLIShared
import Foundation
import TopologyFiles

/// The first hook of each install, upgrade and rollback.
struct PrepareJob: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prepare",
        abstract: "Check the values, and create what lives outside the release.")

    @Option(help: "The release's name.") var release: String
    @Option(help: "The names in the nodes' certificates, with commas.") var names: String
    @Flag(help: "The values turn TLS on.") var tls = false
    @OptionGroup var topology: TopologyOption

    /// In the Secret of an authority that this Job has made: the names that it may certify.
    private static let permittedKey = "permitted"

    func run() async throws {
        let api = try KubernetesAPI()
        try await checkValues(api)
        try await takeOver(api)
        // A Job goes on after Helm's timeout, and must not work against the new values.
        for job in ["shrink", "recover", "apply"] {
            try await api.delete(.jobs, "\(release)-\(job)")
        }
        try await createSecrets(api)
        try await createAuthority(api)
    }

    /// The ConfigMap outlives the release, and counts for as long as the volumes do.
    private func checkValues(_ api: KubernetesAPI) async throws {
        let map: ConfigMapObject? = try await api.get(.configmaps, release)
        guard let text = map?.data?["topology.yaml"] else { return }
        let installed = try TopologyFile.read(text, file: "the ConfigMap \(release)")
        let claims: [ClaimObject] = try await api.list(.persistentvolumeclaims, app: release)
        let holders = installed.nodeNames.filter { node in
            claims.contains { $0.metadata.name == "data-" + node }
        }
        guard !holders.isEmpty else { return }
        let sets: [StatefulSetObject] = try await api.list(.statefulsets)
        let isUninstalled = !sets.contains { $0.spec.serviceName == release + "-nodes" }
        let problems = ValuesCheck.problems(
            installed: installed.topology, wanted: try topology.read().topology,
            uninstalled: isUninstalled ? holders : [])
        guard problems.isEmpty else { throw JobFailure(problems.joined(separator: "\n")) }
    }

    /// Keeps Kubernetes from restarting the pods of 0.9.0's manifest by its own timer.
    private func takeOver(_ api: KubernetesAPI) async throws {
        guard let set: StatefulSetObject = try await api.get(.statefulsets, release),
            set.metadata.labels?["downpour/release"] == nil
        else { return }
        let pods: [PodObject] = try await api.list(.pods, app: release)
        guard !tls || pods.allSatisfy(\.hasTLS) else {
            throw JobFailure(
                "the running nodes have no TLS, and their back ends would be cut off. Take them "
                    + "over with tls.enabled=false, and turn it on afterwards")
        }
        let strategy: [String: Any] = ["type": "OnDelete", "rollingUpdate": NSNull()]
        try await api.patch(.statefulsets, release, ["spec": ["updateStrategy": strategy]])
    }

    private func createSecrets(_ api: KubernetesAPI) async throws {
        func random(bytes: Int) -> String {
            (0..<bytes).map { _ in String(format: "%02x", UInt8.random(in: 0...255)) }.joined()
        }
        let users = ["app", "pay", "operator"].map { "\($0):\(random(bytes: 16)):\($0)" }
        var values = ["DOWNPOUR_RESP_USERS": users.joined(separator: ",")]
        for name in [
            "CLUSTER_KEY", "TOKEN_KEY", "ADMIN_TOKEN", "ADMIN_READ_TOKEN", "ADMIN_ERASE_TOKEN",
        ] { values["DOWNPOUR_" + name] = random(bytes: 32) }
        if let secret: SecretObject = try await api.get(.secrets, release) {
            values = values.filter { secret.data?[$0.key] == nil }
            guard !values.isEmpty else { return }
            try await api.patch(.secrets, release, ["stringData": values])
        } else {
            try await api.create(.secrets, release, ["stringData": values])
        }
        Console.say("the Secret \(release) now has \(values.keys.sorted().joined(separator: ", "))")
    }

    /// An authority that the operator has supplied stays as it is.
    private func createAuthority(_ api: KubernetesAPI) async throws {
        let name = release + "-authority"
        func list(_ text: String) -> [String] { text.split(separator: ",").map(String.init) }
        func fields(_ authority: Authority, _ permitted: [String]) -> [String: Any] {
            [
                "stringData": [
                    "tls.crt": authority.certificates, "tls.key": authority.key,
                    Self.permittedKey: permitted.joined(separator: ","),
                ]
            ]
        }
        guard let secret: SecretObject = try await api.get(.secrets, name) else {
            let authority = try Authority(permitting: list(names))
            try await api.create(.secrets, name, fields(authority, list(names)))
            return Console.say("created the Secret \(name)")
        }
        guard let known = secret.text(Self.permittedKey).map(list),
            let certificates = secret.text("tls.crt"), let key = secret.text("tls.key")
        else { return }
        let added = list(names).filter { !known.contains($0) && !Authority.isAddress($0) }
        guard !added.isEmpty else { return }
        let widened = try Authority(certificates: certificates, key: key).permitting(known + added)
        try await api.patch(.secrets, name, fields(widened, known + added))
        Console.say(
            "the authority now also covers \(added.joined(separator: ", ")); give its new tls.crt "
                + "to back ends and browsers")
    }
}
