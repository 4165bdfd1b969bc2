import EdgeJournal
import EdgeReconciler
import EdgeStores
import Foundation
import NodeRuntime

extension NodeOptions {
    /// What to do if the node cannot write where its settings say; nil for other errors.
    func remedy(forStartError error: any Error) -> String? {
        let data = URL(fileURLWithPath: dataDirectory).path
        switch error {
        case JournalError.readOnly:
            return remedy(forReadOnly: data)
        case JournalError.permissionDenied:
            return
                "give \(data) and its files to the node's user. The systemd unit also hides /home"
        case StoreError.readOnly, StoreError.cannotOpen:
            guard let storeURL, case .sqlite(let path)? = try? StoreURL(storeURL) else {
                return nil
            }
            let folder = URL(fileURLWithPath: path).deletingLastPathComponent().path
            guard access(folder, W_OK) != 0, errno == EROFS else { return nil }
            return remedy(forReadOnly: folder)
        default: return nil
        }
    }

    private func remedy(forReadOnly directory: String) -> String {
        "if the disk is writable, the node is confined to its own directory. Under systemd, create "
            + "\(directory) for the user downpour, run `systemctl edit downpour@\(name)`, and add "
            + "ReadWritePaths=\(directory) under [Service]. In a container, mount a volume there"
    }
}
