/// The web origins whose pages may call the client listener.
struct CORSPolicy: Sendable {
    /// Spelled as browsers send them.
    let origins: Set<String>
    let allowsAny: Bool
    /// Entries that no browser sends as an origin, such as a host without a scheme.
    let unusable: [String]

    /// - Parameter entries: of `DOWNPOUR_CORS_ORIGINS`. Spaces and commas separate origins; case, a
    ///   final slash and a default port make no difference.
    init(_ entries: [String]) {
        let words = entries.flatMap { $0.split { $0.isWhitespace || $0 == "," } }.map(String.init)
        let named = words.filter { $0 != "*" }
        allowsAny = named.count < words.count
        origins = Set(named + named.map(Self.normalized))
        unusable = named.filter { !Self.isOrigin(Self.normalized($0)) }
    }

    var isEmpty: Bool { origins.isEmpty && !allowsAny }

    /// The host and port of each listed origin.
    var authorities: [String] { origins.compactMap { RequestTarget($0).authority } }

    private static func normalized(_ entry: String) -> String {
        var origin = entry.lowercased()
        if origin.hasSuffix("/") { origin.removeLast() }
        for (scheme, port) in [("http:", ":80"), ("https:", ":443")]
        where origin.hasPrefix(scheme) && origin.hasSuffix(port) {
            origin.removeLast(port.count)
        }
        return origin
    }

    private static func isOrigin(_ text: String) -> Bool {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        let hasShape = parts.count == 3 && parts[0].hasSuffix(":") && parts[1].isEmpty
        return text == "null" || (hasShape && !parts[2].isEmpty && !text.contains("*"))
    }

    /// The value of `Access-Control-Allow-Headers`: the API's own headers, and any others that the
    /// page asks for. Only a listed origin may send `X-User`, which needs no secret.
    static func allowedHeaders(requested: String?, isListed: Bool) -> String {
        let own = ["Authorization", "Content-Type", "Idempotency-Key", "traceparent"]
        let known = own.map { $0.lowercased() }
        let others = (requested ?? "").split(separator: ",")
            .map { String($0).trimmingHeaderSpace.lowercased() }
            .filter { isName($0) && !known.contains($0) && (isListed || $0 != "x-user") }
        return (own + others).joined(separator: ", ")
    }

    /// A token of RFC 9110, but not the wildcard.
    private static func isName(_ text: String) -> Bool {
        !text.isEmpty && text != "*"
            && text.utf8.allSatisfy { byte in
                (0x30...0x39).contains(byte) || (0x61...0x7a).contains(byte)
                    || "!#$%&'*+-.^_`|~".utf8.contains(byte)
            }
    }
}
