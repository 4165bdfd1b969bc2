import CLIShared
import Foundation
import Rollout

/// `progress.json`: what a later run needs to know, and cannot read from the machines.
struct Memo: Codable, Equatable {
    struct RotationState: Codable, Equatable {
        /// Those that are left.
        var stages: [RotationStage]
        var clusterKey: String
    }

    struct RestoreState: Codable, Equatable {
        var backup: String
        /// Tells this restore's data on a machine from an earlier one's.
        var id: String
        /// A digest of the URL of the database that was empty, and is being filled.
        var begunStore: String?
        var restoredStore: String?
        var hasRecovered = false
    }

    /// Where nodes were last seen, since the topology may no longer name any of their hosts.
    var admins: [String] = []
    /// True once a run has ended with the protocol pinned, so that the next one may finish.
    var holdsUpgrade = false
    /// Both stay until the machines match, so that the same command goes on, and does not begin anew.
    var rotation: RotationState?
    var restore: RestoreState?
    /// What the operator is told at the end, whichever run gets there.
    var advice: [String] = []

    static let name = "progress.json"
}

extension Memo {
    init(_ folder: Folder) throws {
        self.init()
        guard folder.has(Self.name) else { return }
        guard let memo = try? JSONDecoder().decode(Self.self, from: folder.read(Self.name)) else {
            throw stop(
                "\(folder.path)/\(Self.name) is damaged; delete it, and repeat a rotation or a "
                    + "restore that was under way", Exit.badInput)
        }
        self = memo
    }

    func save(to folder: Folder) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        try folder.write(Self.name, encoder.encode(self))
    }
}
