import StrictYAML

/// The address at which phones reach a node: a scheme, a host, and perhaps a port.
enum PublicURL {
    /// - Returns: the URL in lower case, without a final slash.
    static func read(_ value: StrictValue) throws(StrictYAMLError) -> String {
        var text = try value.text().lowercased()
        if text.hasSuffix("/") { text.removeLast() }
        guard let scheme = ["http://", "https://"].first(where: { text.hasPrefix($0) }),
            isAuthority(text.dropFirst(scheme.count))
        else {
            throw value.unexpected(
                "a URL without a path is needed, such as https://hz-1.example.com or http://192.0.2.7:7600"
            )
        }
        return text
    }

    private static func isAuthority(_ text: Substring) -> Bool {
        var host = text
        if !text.hasSuffix("]"), let colon = text.lastIndex(of: ":") {
            let digits = text[colon...].dropFirst()
            guard let port = UInt16(digits), port > 0, String(port) == digits else { return false }
            host = text[..<colon]
        }
        let isBracketed = host.hasPrefix("[") && host.hasSuffix("]")
        if isBracketed { host = host.dropFirst().dropLast() }
        return isBracketed == host.contains(":") && HostName.isValid(String(host))
    }
}
