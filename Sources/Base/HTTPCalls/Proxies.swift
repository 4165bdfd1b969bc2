import CCurl
import Foundation

/// Which calls never go through the proxies that the environment names.
package enum Proxies {
    /// True if the URL leads to this machine, which a proxy would take for its own.
    package static func isLoopback(_ url: String) -> Bool {
        host(of: url).map { isLoopback(host: $0) } ?? false
    }

    private static func isLoopback(host: String) -> Bool {
        host == "localhost" || host.hasSuffix(".localhost")
            || ["127.0.0.0/8", "0.0.0.0", "::1", "::", "::ffff:127.0.0.0/104"].contains {
                network($0, contains: host)
            }
    }

    /// - Parameter text: an address, with or without the length of a prefix.
    private static func network(_ text: String, contains host: String) -> Bool {
        let parts = text.components(separatedBy: "/")
        guard let address = bytes(of: host), let base = bytes(of: parts[0]),
            address.count == base.count,
            let bits = parts.count == 1 ? 8 * base.count : Int(parts[1]),
            (1...8 * base.count).contains(bits)
        else { return false }
        return (0..<bits).allSatisfy { bit in
            let difference: UInt8 = address[bit / 8] ^ base[bit / 8]
            return difference & (0x80 >> UInt8(bit % 8)) == 0
        }
    }

    private static func bytes(of address: String) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: 16)
        if inet_pton(AF_INET, address, &bytes) == 1 { return Array(bytes[..<4]) }
        return inet_pton(AF_INET6, address, &bytes) == 1 ? bytes : nil
    }

    /// As libcurl reads it, in lower case, and without brackets or a final dot.
    private static func host(of url: String) -> String? {
        let parsed = curl_url()
        defer { curl_url_cleanup(parsed) }
        var part: UnsafeMutablePointer<CChar>?
        guard curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK,
            curl_url_get(parsed, CURLUPART_HOST, &part, 0) == CURLUE_OK, let text = part
        else { return nil }
        defer { curl_free(text) }
        return String(cString: text).lowercased().trimmingCharacters(in: ["[", "]", "."])
    }
}
