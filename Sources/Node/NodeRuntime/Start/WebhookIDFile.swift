import EdgeJournal
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Foundation
import Logging
import Sinks
import Synchronization

/// The file `webhook-ids` of a data directory: the time from which on events have a unique `webhook-id`.
///
/// The store decides the time. With its copy, a node sends while the store is down, and gives the time
/// back to a store that is fed anew. The file is one line: the format and the time.
final class WebhookIDFile: Sendable {
    private static let name = "webhook-ids"
    private static let format: Int64 = 1

    private let uniqueFromMs: Mutex<UnixMs?>
    private let directory: JournalDirectory
    private let log: Logger

    init(_ directory: JournalDirectory, path: String, _ log: Logger) {
        (self.directory, self.log) = (directory, log)
        let text = (try? String(contentsOfFile: path + "/" + Self.name, encoding: .utf8)) ?? ""
        let fields = text.split { $0.isWhitespace }.compactMap { Int64($0) }
        let isSound = fields.count == 2 && fields[0] == Self.format && text.hasSuffix("\n")
        uniqueFromMs = Mutex(isSound && fields[1] >= 0 ? fields[1] : nil)
    }

    /// Nil until this node knows the time.
    var ids: WebhookIDs? { uniqueFromMs.withLock { $0 }.map(WebhookIDs.init) }

    /// Takes the store's time. A store without one gets this node's, or else `proposal`. Blocks.
    func agree(with store: SQLStore, proposal: UnixMs?) throws(StoreError) {
        let own = uniqueFromMs.withLock { $0 }
        guard let found = try store.offer(uniqueWebhookIDsFromMs: own ?? proposal) else { return }
        uniqueFromMs.withLock { known in
            guard known != found else { return }
            known = found
            let line = "\(Self.format) \(found)\n"
            // A node starts on a full disk. It then asks the store again at its next start.
            do { try directory.replace(Self.name, with: Array(line.utf8)) } catch {
                log.warning("cannot write the file \(Self.name)", metadata: ["error": "\(error)"])
            }
        }
    }
}
