import EdgeJournal
import Foundation

/// `copy-found.json`, which a directory keeps from the start that has found it to be a copy, until
/// `downpour recover` has learned whether it was moved or is older.
package struct FoundCopy: Codable, Sendable {
    package struct Pool: Codable, Hashable, Sendable {
        package let isRain: Bool
        package let name: String
    }

    /// The pools that are paused for that reason, or are about to be.
    package var pools: Set<Pool> = []
    /// Those of them whose homes are on other nodes, and have not paused them yet.
    var running: Set<Pool> = []
    /// The mark of the directory that was copied.
    var original: Birthmark?

    private static let name = "copy-found.json"

    /// A file that cannot be read still says that there is a copy.
    package static func read(in directory: JournalDirectory) -> Self? {
        FileManager.default.contents(atPath: directory.path + "/" + name).map {
            (try? JSONDecoder().decode(Self.self, from: $0)) ?? Self()
        }
    }

    func write(to directory: JournalDirectory) throws {
        try directory.replace(Self.name, with: Array(JSONEncoder().encode(self)))
    }

    static func remove(in directory: JournalDirectory) throws {
        try FileManager.default.removeItem(atPath: directory.path + "/" + name)
    }
}
