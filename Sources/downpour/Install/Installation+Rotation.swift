import CLIInit
import CLIShared
import Rollout
import TopologyFiles

/// `install rotate`: each stage changes the folder, and the machines then follow it as usual.
extension Installation {
    static let nextAuthority = "authority/next-key.pem"
    private static let previousAuthority = "authority/previous-key.pem"

    func begin(_ rotation: Rotation) throws {
        guard memo.rotation == nil else {
            return Console.note("a rotation is under way, so this run only finishes that one")
        }
        if [.certificates, .authority].contains(rotation), !folder.has("tls/cluster-ca.pem") {
            throw stop(
                "the folder has no authority; see `install certificates`", Exit.configuration)
        }
        let stages = rotation.stages(hasNextAuthority: folder.has(Self.nextAuthority))
        for name in wanted.secrets.unrotated(by: stages) {
            Console.note("install: warning: \(name) stays, since it is a file or a ring of keys")
        }
        memo.rotation = .init(stages: stages, clusterKey: StarterFiles.randomHex(bytes: 32))
    }

    /// The stage is struck off afterwards, so a run that is killed in between repeats it.
    func rotate(_ stage: RotationStage) throws {
        guard let state = memo.rotation else { preconditionFailure("no rotation is under way") }
        switch stage {
        case .certificates:
            for file in folder.files(in: "authority/hosts") { try folder.remove(file) }
        case .addAuthority:
            try Certificates.issue(
                in: folder.path, hosts: wanted.nodes.map(\.host), addsAuthority: true)
        case .useAuthority:
            guard folder.has(Self.nextAuthority) else { break }
            try folder.write(Self.previousAuthority, folder.read("authority/key.pem"))
            try folder.move(Self.nextAuthority, to: "authority/key.pem")
        case .dropAuthority:
            try folder.remove(Self.previousAuthority)
            try advise(
                "hand out tls/cluster-ca.pem again, so that no client trusts the old authority")
        case .adminTokens, .passwords, .tokenKey:
            try advise(
                "hand out the new secrets in \(folder.path)/secrets.env now, because the old ones "
                    + "end with the overlap (10 minutes by default), and load operator.env again")
        case .addClusterKey, .useClusterKey, .dropClusterKey: break
        }
        try changeSecrets {
            $0.rotate(stage, clusterKey: state.clusterKey) { StarterFiles.randomHex(bytes: 32) }
        }
        try remember { $0.rotation?.stages.removeFirst() }
    }
}
