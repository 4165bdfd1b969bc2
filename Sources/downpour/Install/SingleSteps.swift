import ArgumentParser
import CLIInit
import CLIShared
import CLITopology
import Foundation
import TopologyFiles

/// The forms of `install` that take one step, without a plan.
struct SingleSteps {
    private let folder: Folder

    init(_ folder: Folder) { self.folder = folder }

    private static let usage = ValidationError("this is none of the forms; see `install --help`")

    func take(_ words: [String]) throws {
        let rest = Array(words.dropFirst())
        if words[0] == "certificates" {
            let hosts =
                rest.isEmpty
                ? try TopologyCommand.read(folder.path + "/topology.yaml").addresses.map(\.host)
                : rest
            return try Certificates.issue(in: folder.path, hosts: hosts)
        }
        if words[0] == "nodes" {
            guard rest.count <= 1, rest.allSatisfy(MachinesFile.isUser) else { throw Self.usage }
            let wanted = try WantedFiles(folder)
            let user = rest.first ?? wanted.machines.user
            return try install(wanted.nodes.map { ($0, user + "@" + $0.host) })
        }
        if words[0].hasPrefix("nginx=") {
            return try installNginx(login: Self.split(words[0]).login, pems: rest)
        }
        let targets = try words.map(Self.split)
        let wanted = try WantedFiles(folder)
        try install(
            targets.map { name, login in
                guard let node = wanted.nodes.first(where: { $0.name == name }) else {
                    throw stop("\(folder.path)/topology.yaml has no node \(name)", Exit.badInput)
                }
                return (node, login)
            })
    }

    private static func split(_ word: String) throws -> (name: String, login: String) {
        let parts = word.split(separator: "=", maxSplits: 1).map(String.init)
        guard parts.count == 2 else { throw usage }
        return (parts[0], parts[1])
    }

    private func install(_ targets: [(node: WantedFiles.Node, login: String)]) throws {
        for (node, login) in targets {
            try RemoteCall.require([node.call(.installNode, login: login)], in: folder)
        }
        try RemoteCall.require(
            targets.map { $0.node.call(.startNode, login: $0.login) }, in: folder)
    }

    private func installNginx(login: String, pems: [String]) throws {
        guard pems.isEmpty || pems.count == 2 else { throw Self.usage }
        let wanted = try WantedFiles(folder)
        var files = wanted.nginxFiles
        for (name, path) in zip(["downpour.pem", "downpour.key"], pems) {
            files[name] = try Folder.read(file: path)
        }
        let host = login.split(separator: "@").last.map(String.init)
        let region = wanted.machines.nginx.first { $0.host == host }?.region
        let lists = region.map { folder.files(in: "nginx/" + $0) } ?? []
        files["nginx-nodes.conf"] = try folder.read(FolderLists.nginx(region: region, among: lists))
        try RemoteCall.require([RemoteCall(.installNginx, login: login, nginx: files)], in: folder)
    }
}
