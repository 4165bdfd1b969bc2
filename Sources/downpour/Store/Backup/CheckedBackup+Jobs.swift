import EdgeStores
import Foundation
import NodeRuntime
import StoreDumps

/// What an earlier restore has left, for the chart's Jobs, which keep no record of their own.
extension CheckedBackup {
    /// True if the store has this backup, and no node has started with it.
    package func isFresh(inStore url: String) -> Bool {
        guard let marks = try? RestoreMarks(StoreURL(url)) else { return false }
        return nodes.allSatisfy { node in
            guard let mark = try? marks.mark(of: node) else { return false }
            return mark.backup == id && !mark.hasStarted
        }
    }

    /// Removes the directory if a restore of this node from this backup was killed in it.
    ///
    /// - Returns: true if that restore is complete, and the node has not started since.
    package func resume(node: String, in directory: String) throws -> Bool {
        guard let bytes = FileManager.default.contents(atPath: directory + "/" + RestoreFile.name),
            let mark = try? JSONDecoder().decode(RestoreFile.self, from: bytes),
            mark.backup == id, mark.node == node
        else { return false }
        if !mark.isComplete { try FileManager.default.removeItem(atPath: directory) }
        return mark.isComplete
    }
}
