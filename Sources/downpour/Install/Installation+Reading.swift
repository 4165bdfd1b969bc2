import ArgumentParser
import CLIShared
import CLIStore
import CLITopology
import EdgeTypes
import Foundation
import Rollout
import TopologyFiles

/// Reads the machines and the cluster, and compares them with the folder.
extension Installation {
    /// Begins the record of a reload that the node has rejected. A restart then takes its place.
    static let rejected = "rejected-"
    /// For this long, the cluster may still count a machine that has just died as running.
    private static let noticeSeconds = 20

    func login(_ host: String) -> String { wanted.machines.user + "@" + host }

    /// Those of the wanted nodes.
    func readMachines() throws -> (machines: [Machine], upgrade: Upgrade) {
        var upgrade = Upgrade(
            newestProtocol: Int(ProtocolVersion.newest),
            pin: wanted.secrets["DOWNPOUR_PROTOCOL"].flatMap { Int($0) },
            mayFinish: mayFinishUpgrade)
        var machines: [Machine] = []
        let replies = try ask(
            wanted.nodes.map { node in
                var call = node.call(.surveyNode, login: login(node.host))
                call.variables["fingerprints"] = wanted.fingerprints.joined(separator: ",")
                return call
            })
        for (node, fields) in zip(wanted.nodes, replies) {
            machines.append(machine(of: node, fields))
            // Another release may know a later protocol than this one does.
            if let version = fields?["executable"], version != Program.version {
                upgrade.newestProtocol = .max
            }
        }
        return (machines, upgrade)
    }

    func read() async throws -> Situation {
        var (machines, upgrade) = try readMachines()
        var cluster = try await readCluster(machines)
        var leaving = try leavingMachines(beside: machines)
        let deadline = ContinuousClock.now + .seconds(Self.noticeSeconds)
        while leaving.contains(where: { !$0.replies }), ContinuousClock.now < deadline {
            try await Task.sleep(for: .milliseconds(500))
            cluster = try await readCluster(machines)
            if let survey { leaving.removeAll { !$0.replies && survey.hosts[$0.node] != $0.host } }
        }
        for (index, node) in wanted.nodes.enumerated() where machines[index].process == .stopped {
            let occupant = survey?.nodesByAdmin[node.admin]
            machines[index].occupant = occupant == node.name ? nil : occupant
        }
        var situation = Situation(machines: machines + leaving, cluster: cluster, upgrade: upgrade)
        try readLists(into: &situation)
        situation.rotation = memo.rotation?.stages ?? []
        if let backup, let restore = memo.restore, !restore.hasRecovered {
            situation.restore = Restore(
                nodes: backup.nodes,
                hasStore: try !backup.hasSharedStore || restore.restoredStore == storeDigest())
        }
        return situation
    }

    func readCluster(_ machines: [Machine]) async throws -> ClusterState? {
        let running = machines.filter { $0.isWanted && $0.process == .running }
        let known = Set(wanted.nodes.map(\.admin))
        let admins = running.map { wanted[node: $0.node].admin }
        survey = try await ClusterSurvey(
            asking: admins + memo.admins.filter { !known.contains($0) }, for: wanted.source)
        return survey?.state
    }

    /// The fields of each survey; nil for a machine that does not reply.
    private func ask(_ calls: [RemoteCall]) throws -> [[String: String]?] {
        try RemoteCall.outcomes(of: calls, in: folder).map { outcome in
            if outcome.status != 0 { outcome.showErrors() }
            if outcome.isSilent { return nil }
            guard outcome.status == 0 else {
                throw stop("stopped at \(outcome.login)", ExitCode(outcome.status))
            }
            return outcome.fields
        }
    }

    private func machine(of node: WantedFiles.Node, _ fields: [String: String]?) -> Machine {
        var machine = Self.machine(node.name, host: node.host, fields)
        guard let fields else { return machine }
        let isRejected = fields["loaded"] == Self.rejected + node.reloadDigest
        let hasSettings = fields["settings"]?.contains(node.restartDigest)
        machine.hasFiles = fields["files"] == node.filesDigest
        machine.needsReload = fields["loaded"] != node.reloadDigest && !isRejected
        machine.needsRestart = hasSettings == false || isRejected
        machine.hasNewExecutable = fields["executable"] != nil
        // A start that hangs with earlier settings has to begin again.
        if fields["state"] == "activating", hasSettings == false { machine.process = .stopped }
        machine.data =
            fields["data"].map { $0 == memo.restore?.id ? .restored : .other } ?? .nothing
        return machine
    }

    private static func machine(_ node: String, host: String, _ fields: [String: String]?)
        -> Machine
    {
        let process: Machine.Process =
            switch fields?["state"] {
            case "active": fields?["settings"] == nil ? .changing : .running
            case nil, "inactive", "failed": .stopped
            default: .changing
            }
        var machine = Machine(node: node, host: host, process: process)
        machine.replies = fields != nil
        return machine
    }

    /// Only running nodes count, so a machine that was given back is never called again.
    private func leavingMachines(beside machines: [Machine]) throws -> [Machine] {
        let hosts = (survey?.hosts ?? [:]).sorted { $0.key < $1.key }.filter { node, host in
            guard let own = machines.first(where: { $0.node == node }) else { return true }
            return own.process == .stopped && own.host != host
        }
        let calls = hosts.map {
            RemoteCall(
                function: .surveyNode, login: login($0.value),
                variables: ["node": $0.key, "data": "/var/lib/downpour/" + $0.key])
        }
        return try zip(hosts, ask(calls)).map { place, fields in
            var machine = Self.machine(place.key, host: place.value, fields)
            machine.isWanted = false
            return machine
        }
    }

    // MARK: Lists of nodes

    private func readLists(into situation: inout Situation) throws {
        lists =
            try survey.map {
                try FolderLists.texts(
                    wanted.source, $0, viewersPerNode: wanted.machines.viewersPerNode)
            } ?? [:]
        situation.hasLists = try survey != nil && outdatedLists().isEmpty
        let hosts = situation.machines.map(\.host) + (survey?.hosts ?? [:]).values
        let calls = try wanted.machines.nginx.map { nginx in
            var call = try call(.surveyNginx, of: nginx)
            call.variables["hosts"] = hosts.joined(separator: ",")
            return call
        }
        for (call, (nginx, fields)) in zip(calls, zip(wanted.machines.nginx, try ask(calls))) {
            var balancer = Balancer(
                host: nginx.host, hasList: fields?["files"] == call.variables["digest"])
            balancer.replies = fields != nil
            situation.balancers.append(balancer)
        }
    }

    /// Only those of programs that have a subfolder.
    func outdatedLists() throws -> [String: String] {
        try lists.filter { path, text in
            try folder.has(String(path.prefix { $0 != "/" }))
                && (!folder.has(path) || folder.text(path) != text)
        }
    }

    func call(_ function: RemoteCall.Function, of nginx: MachinesFile.Nginx) throws -> RemoteCall {
        var files = wanted.nginxFiles
        guard files["nginx.conf"] != nil else {
            throw stop(
                "machines.yaml lists nginx, but nginx/nginx.conf is missing", Exit.configuration)
        }
        let list = lists[FolderLists.nginx(region: nginx.region, among: lists.keys)]
        files["nginx-nodes.conf"] = list.map { Data($0.utf8) }
        return RemoteCall(function, login: login(nginx.host), nginx: files)
    }
}
