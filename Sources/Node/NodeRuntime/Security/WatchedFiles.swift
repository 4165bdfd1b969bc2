import CDispatch  // The compiler finds the members of `stat` there.
import Glibc
import TextFiles

/// Notices when the files of a node's secrets and certificates have changed.
///
/// It compares their contents, which also works where a link is swapped, as on Kubernetes.
struct WatchedFiles: Sendable {
    /// By path. A file that cannot be read is missing.
    typealias Contents = [String: String]

    let paths: [String]
    /// What the node has last read, whether it has accepted that or not.
    private var loaded: Contents
    private var previous: Contents

    init(loaded: Contents) {
        (paths, self.loaded, previous) = (loaded.keys.sorted(), loaded, loaded)
    }

    /// Call it before the certificates are loaded, so that a change during a long start counts.
    init(_ options: NodeOptions) {
        let certificates = [options.tlsCertificate, options.tlsKey, options.clusterCertificate]
        var contents = Self.read(certificates.compactMap(\.self))
        for source in options.secretSources where Self.isRegular(source.path) {
            contents[source.path] = source.text
        }
        self.init(loaded: contents)
    }

    /// Blocks.
    static func read(_ paths: [String]) -> Contents {
        paths.filter(isRegular).reduce(into: [:]) { $0[$1] = try? SecretFile.read($1) }
    }

    /// A pipe gives its secret only once.
    fileprivate static func isRegular(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    func isSteady(_ contents: Contents) -> Bool { contents == previous }

    /// True once for each change, when two readings in a row agree. So the node neither takes half a
    /// file, nor a certificate without its new key.
    mutating func hasChanged(to contents: Contents) -> Bool {
        defer { previous = contents }
        guard isSteady(contents), contents != loaded else { return false }
        loaded = contents
        return true
    }
}

extension NodeOptions {
    /// The file that has a secret's latest value; nil if it came from a variable or a pipe.
    package func file(of variable: String) -> String? {
        secretSources.first { $0.variable == variable && WatchedFiles.isRegular($0.path) }?.path
    }
}
