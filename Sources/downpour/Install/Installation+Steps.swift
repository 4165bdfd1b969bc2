import CLIShared
import CLITopology
import EdgeAdmin
import Foundation
import Rollout

/// Carries the planner's steps out.
extension Installation {
    func take(_ step: Step) async throws {
        switch step {
        case .pinProtocol(let version): try pin(to: "\(version)")
        case .finishUpgrade: try pin(to: nil)
        case .copyFiles(let nodes):
            try call(.checkNode, on: nodes)
            try call(.installNode, on: nodes)
        case .reload(let nodes): try await reload(nodes)
        case .start(let nodes): try call(.startNode, on: nodes)
        case .restart(let node):
            try remember { $0.holdsUpgrade = false }
            try advise("if viewers are connected, run `downpour cluster balance`")
            try call(.restartNode, on: [node])
            try await outlastVerdict()
        case .retire(let node, let host):
            let call = RemoteCall(
                function: .retireNode, login: login(host), variables: ["node": node])
            try RemoteCall.require([call], in: folder)
            try await outlastVerdict()
        case .applyTopology: try await apply()
        case .renewLists(let hosts):
            for (path, text) in try outdatedLists() {
                try folder.write(path, Data(text.utf8), mode: 0o644)
            }
            for nginx in wanted.machines.nginx where hosts.contains(nginx.host) {
                try RemoteCall.require([call(.installNginx, of: nginx)], in: folder)
            }
        case .rotate(let stage): try rotate(stage)
        case .restoreStore: try restoreStore()
        case .restoreData(let nodes): try restoreData(of: nodes)
        case .recover(let gone): try await recover(gone: gone)
        }
    }

    private func call(_ function: RemoteCall.Function, on nodes: [String]) throws {
        let calls = nodes.map { wanted[node: $0] }.map { $0.call(function, login: login($0.host)) }
        try RemoteCall.require(calls, in: folder)
    }

    /// Nodes keep a verdict for a second, so the next one might be from before the step.
    private func outlastVerdict() async throws { try await Task.sleep(for: .seconds(2)) }

    /// Edits the folder's secrets.env as it is now, and reads the folder again.
    func changeSecrets(_ change: (inout EnvironmentFile) -> Void) throws {
        let before = try folder.variables(in: "secrets.env")
        var secrets = before
        change(&secrets)
        if secrets != before { try folder.write("secrets.env", Data(secrets.text.utf8)) }
        wanted = try WantedFiles(folder)
        wanted.enter(folder)
    }

    private func pin(to version: String?) throws {
        if version != nil { try remember { $0.holdsUpgrade = false } }
        try changeSecrets { $0["DOWNPOUR_PROTOCOL"] = version }
    }

    private func reload(_ names: [String]) async throws {
        try call(.reloadNode, on: names)
        // The signal has no reply.
        try await Task.sleep(for: .seconds(1))
        var calls: [RemoteCall] = []
        for node in names.map({ wanted[node: $0] }) {
            var call = node.call(.noteLoaded, login: login(node.host))
            let metrics = await AdminClient(base: node.admin).ask(
                AdminAPI.metrics, timeoutSeconds: 5)
            if metrics?.text.contains(#/\ndownpour_reload_rejected\S* [1-9]/#) == true {
                call.variables["loaded"] = Self.rejected + node.reloadDigest
            }
            calls.append(call)
        }
        try RemoteCall.require(calls, in: folder)
    }

    private func apply() async throws {
        guard let survey else { preconditionFailure("a topology is applied to a running cluster") }
        let removals = survey.state.removals
        if !removals.isEmpty {
            try advise(
                "keep the data of \(removals.joined(separator: ", ")) until you have a newer backup"
            )
        }
        for node in removals where !survey.state.running.contains(node) {
            try advise("if the machine of \(node) comes back, disable downpour@\(node) there")
        }
        if !survey.changes.isEmpty, folder.has("prometheus") {
            try advise("give Prometheus \(folder.path)/prometheus/prometheus-nodes.yaml")
        }
        try await survey.apply(wanted.source)
    }
}
