import Foundation

/// The backups on a volume. Each is named by its time, and has that name only once it is verified.
struct BackupShelf {
    static let unverifiedSuffix = ".unverified"

    /// The oldest first. Other files and folders are not ours.
    let verified: [String]
    let unverified: [String]

    init(names: [String]) {
        func isTime(_ name: some StringProtocol) -> Bool {
            String(name).wholeMatch(of: /\d{4}-\d\d-\d\dT\d{6}Z/) != nil
        }
        verified = names.filter { isTime($0) }.sorted()
        unverified = names.filter {
            $0.hasSuffix(Self.unverifiedSuffix) && isTime($0.dropLast(Self.unverifiedSuffix.count))
        }
    }

    init(directory: String) throws {
        self.init(names: try FileManager.default.contentsOfDirectory(atPath: directory))
    }

    /// Such as `2027-01-09T040000Z`.
    static func name(at time: Date) -> String { time.ISO8601Format().filter { $0 != ":" } }

    /// - Parameter newest: stays even if a wrong clock has given others later names.
    func outdated(keeping count: Int, newest: String) -> [String] {
        precondition(count > 0)
        return verified.filter { $0 != newest }.dropLast(count - 1)
    }
}
