import EdgeJournal
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Foundation
import Logging
import Synchronization

/// The file `installation` of a data directory, from which a store that is fed anew gets the id back.
///
/// A node without the file draws an id, and proposes it. The store takes the first proposal, and each
/// node then keeps the store's. The file is one line: the format, the id, 1 if the id is in the
/// events' source, the time of the drawing, and 1 once a store has had it.
package final class InstallationFile: Sendable {
    private struct Content: Equatable {
        var installation: Installation
        var isAgreed: Bool
    }

    private static let name = "installation"
    private static let format: Int64 = 1

    private let content: Mutex<Content>
    private let directory: JournalDirectory
    private let log: Logger

    /// - Parameter isFounding: true for a node without data, whose events get the id in their `source`.
    init(
        _ directory: JournalDirectory, path: String, isFounding: Bool, nowMs: UnixMs, _ log: Logger
    ) {
        (self.directory, self.log) = (directory, log)
        let text = try? String(contentsOfFile: path + "/" + Self.name, encoding: .utf8)
        if let known = text.flatMap(Self.decode) {
            content = Mutex(known)
            return
        }
        if text != nil {
            log.warning("the file \(Self.name) is damaged; the node takes the store's id")
        }
        guard
            let drawn = Installation(
                id: .random(in: Installation.ids), isInSource: isFounding, drawnMs: max(0, nowMs))
        else { preconditionFailure("a time that is out of range") }
        let proposal = Content(installation: drawn, isAgreed: false)
        content = Mutex(proposal)
        write(proposal)
    }

    /// Nil until the node has reached its store once.
    package var agreed: Installation? { content.withLock { $0.isAgreed ? $0.installation : nil } }

    /// Gives a store the node's installation, or takes the store's. Blocks.
    func agree(with store: SQLStore) throws(StoreError) {
        let own = content.withLock { $0 }
        let found = Content(
            installation: try store.offer(own.installation, isAgreed: own.isAgreed), isAgreed: true)
        guard found != own else { return }
        if own.isAgreed {
            log.warning(
                "the store has another installation's id than this node had; new events get the store's",
                metadata: [
                    "node": "\(own.installation.name)", "store": "\(found.installation.name)",
                ])
        }
        content.withLock { $0 = found }
        write(found)
    }

    /// A node starts on a full disk. It then asks the store again at its next start.
    private func write(_ content: Content) {
        let own = content.installation
        let fields = [
            Self.format, own.id, own.isInSource ? 1 : 0, own.drawnMs, content.isAgreed ? 1 : 0,
        ]
        let line = fields.map { String($0) }.joined(separator: " ") + "\n"
        do { try directory.replace(Self.name, with: Array(line.utf8)) } catch {
            log.warning("cannot write the file \(Self.name)", metadata: ["error": "\(error)"])
        }
    }

    private static func decode(_ text: String) -> Content? {
        let fields = text.split { $0.isWhitespace }.compactMap { Int64($0) }
        guard fields.count == 5, fields[0] == format, text.hasSuffix("\n") else { return nil }
        return Installation(id: fields[1], isInSource: fields[2] == 1, drawnMs: fields[3]).map {
            Content(installation: $0, isAgreed: fields[4] == 1)
        }
    }
}
