import Cashier
import EdgeJournal
import EdgeTypes
import Foundation
import Procedures

/// `payments-pause.json`, which a restored data directory keeps until its `HistoryGap` expires.
package struct RestoredPayments: Codable, Sendable {
    package let backup: String
    package let atMs: UnixMs
    /// The keys of the accounts whose pause is in the log.
    package var accounts: Set<String>?

    package init(backup: String, atMs: UnixMs, accounts: Set<String>? = nil) {
        self.backup = backup
        self.atMs = atMs
        self.accounts = accounts
    }

    private static let name = "payments-pause.json"

    package var gap: HistoryGap { .restore(backup: backup, atMs: atMs) }

    package func write(to directory: JournalDirectory) throws {
        try directory.replace(Self.name, with: Array(JSONEncoder().encode(self)))
    }

    /// If this fails, the next start only records the same pauses again.
    package func update(in directory: String) {
        let url = URL(fileURLWithPath: directory + "/" + Self.name)
        try? JSONEncoder().encode(self).write(to: url, options: .atomic)
    }

    /// A file that cannot be read still says that there was a restore.
    package static func read(in directory: String, nowMs: UnixMs) -> Self? {
        guard let data = FileManager.default.contents(atPath: directory + "/" + name) else {
            return nil
        }
        return (try? JSONDecoder().decode(Self.self, from: data))
            ?? Self(backup: "unknown", atMs: nowMs)
    }

    package static func remove(in directory: String) {
        try? FileManager.default.removeItem(atPath: directory + "/" + name)
    }
}
