/// Why a node cannot do a step of a backup.
package struct BackupError: Error, CustomStringConvertible {
    package enum Kind: Sendable {
        /// Another backup is running.
        case busy
        /// The request does not fit the backup's state.
        case outOfOrder
        /// The node does not know the backup: its lease has ended, or the node has restarted.
        case gone
        /// A later attempt may succeed.
        case tryAgain
        case failed
    }

    package let kind: Kind
    package let description: String

    package init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
    }
}
