/// The folder's settings as one node gets them. Each secret is in a file of its own there, so that
/// a reload replaces it.
package struct InstalledSettings: Equatable, Sendable {
    /// Where a machine has the folder's files.
    package static let folder = "/etc/downpour"

    /// For the machine's secrets.env.
    package private(set) var shared: [String: String]
    /// By path under `folder`.
    package private(set) var secretFiles: [String: String] = [:]
    /// All that the process gets, with the variables of the node's own file.
    package private(set) var variables: [String: String]
    /// Differs exactly if the node has to restart.
    package private(set) var readAtStart: [String: String]

    /// - Parameter secrets: the variables that have a form with `_FILE`.
    package init(shared file: EnvironmentFile, own: EnvironmentFile, secrets: [String]) {
        shared = file.variables
        var fixedParts: [String: String] = [:]
        // A file would override the node's own value, and would lose white space at the ends.
        for name in secrets where own[name] == nil && shared[name + "_FILE"] == nil {
            guard let value = shared[name], value.first?.isWhitespace == false,
                value.last?.isWhitespace == false
            else { continue }
            let path = "secrets/" + name.dropFirst("DOWNPOUR_".count).lowercased()
            (shared[name], shared[name + "_FILE"]) = (nil, Self.folder + "/" + path)
            secretFiles[path] = value + "\n"
            fixedParts[name] = Self.fixedPart(of: name, value)
        }
        variables = shared.merging(own.variables) { $1 }
        readAtStart = variables.merging(fixedParts) { $1 }
        // Only `downpour load` reads it.
        readAtStart["DOWNPOUR_RESP_USER"] = nil
    }

    /// The part of a secret that a reload cannot change.
    private static func fixedPart(of name: String, _ value: String) -> String {
        switch name {
        case "DOWNPOUR_STORE_URL", "DOWNPOUR_STORE_READ_URL", "DOWNPOUR_REDIS_URL",
            "DOWNPOUR_ETCD_URLS":
            value.replacing(#/://[^/]*@/#, with: "://")
        case "DOWNPOUR_WEBHOOKS": value.replacing(#/\s+whsec_\S+/#, with: "")
        case "DOWNPOUR_CHAT_REVIEW_URL": value
        default: ""
        }
    }
}
