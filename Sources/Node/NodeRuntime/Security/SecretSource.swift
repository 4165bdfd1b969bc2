import Foundation
import TextFiles

/// A secret that came from a file.
package struct SecretSource: Sendable {
    /// Why a changed file is not used. The text repeats no secret.
    struct Rejection: Error, CustomStringConvertible {
        let description: String

        init(_ description: String) { self.description = description }
    }

    /// Without `_FILE`.
    let variable: String
    let path: String
    private(set) var text: String
    private let parse: @Sendable (String) throws -> NodeOptions

    /// - Parameter parse: makes options in which this secret has the given text.
    package init(
        variable: String, path: String, text: String,
        parse: @escaping @Sendable (String) throws -> NodeOptions
    ) {
        (self.variable, self.path, self.text, self.parse) = (variable, path, text, parse)
    }

    /// Reads the file again.
    ///
    /// - Returns: options with the new secret; nil if it has not changed.
    /// - Throws: if the file is unreadable, empty, cut short or invalid, or adds a weak secret.
    mutating func reread() throws -> NodeOptions? {
        let fresh = try SecretFile.read(path)
        guard fresh != text else { return nil }
        guard !fresh.isEmpty else { throw Rejection("\(path) is empty") }
        // A list may lose its last entries, but not a part of one.
        if text.hasPrefix(fresh), let next = text.dropFirst(fresh.count).first,
            next != ",", !next.isWhitespace
        {
            throw Rejection("\(path) is truncated: it has only the beginning of the secret in use")
        }
        let options = try parse(fresh)
        if let weakness = options.weakness(addedTo: try parse(text)) { throw Rejection(weakness) }
        if !options.insecure, let problem = options.exposureProblems().first {
            throw Rejection(problem)
        }
        text = fresh
        return options
    }
}
