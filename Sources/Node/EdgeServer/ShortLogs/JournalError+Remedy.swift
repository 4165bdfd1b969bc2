import EdgeJournal
import Logging

extension JournalError {
    /// Logs the remedy for a damaged `boot`, `sole`, `lives` or `dropped` file.
    package func logIdentityRemedy(_ log: Logger) {
        guard case .damaged(let damage) = self else { return }
        log.critical(
            """
            a file that identifies the data directory is damaged; restore it, or move everything \
            but store.sqlite* out of the directory and start as after a lost disk
            """, metadata: ["file": "\(damage.file)"])
    }
}
