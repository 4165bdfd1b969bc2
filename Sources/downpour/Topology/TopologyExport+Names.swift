import CLIShared
import Glibc
import TopologyFiles

extension TopologyExport {
    /// The nodes with addresses in place of names, because nginx does not start if one name of its
    /// upstreams does not resolve. A node without an address is marked as down.
    ///
    /// If this machine knows none of the names, they stay, since the balancer may know them.
    package static func resolved(_ nodes: [Node]) -> [Node] {
        let names = Set(nodes.map(\.host).filter { !HostName.isAddress($0) })
        var addresses: [String: String] = [:]
        for name in names { addresses[name] = address(of: name) }
        if addresses.isEmpty, nodes.allSatisfy({ names.contains($0.host) }) {
            Console.noteOnce(
                "warning: no node's host resolves here, so nginx gets their names, and starts only "
                    + "while all of them resolve; export on the balancer's machine to avoid that")
            return nodes
        }
        return nodes.map { listed in
            guard names.contains(listed.host) else { return listed }
            var node = listed
            (node.host, node.isDown) = (
                addresses[node.host] ?? "0.0.0.0", addresses[node.host] == nil
            )
            if node.isDown {
                Console.noteOnce(
                    "warning: \(listed.host) does not resolve, so nginx will not use \(node.name); "
                        + "export again when it does")
            }
            return node
        }
    }

    /// Prefers IPv4.
    static func address(of name: String) -> String? {
        for family in [AF_INET, AF_INET6] {
            var hints = addrinfo()
            hints.ai_family = family
            var list: UnsafeMutablePointer<addrinfo>?
            // SAFETY: the list is read only after a success, and is freed after its last use.
            guard getaddrinfo(name, nil, &hints, &list) == 0, let found = list?.pointee else {
                continue
            }
            defer { freeaddrinfo(list) }
            var text = [CChar](repeating: 0, count: 64)
            if getnameinfo(found.ai_addr, found.ai_addrlen, &text, 64, nil, 0, NI_NUMERICHOST) == 0
            {
                return String(decoding: text.prefix { $0 != 0 }.map { UInt8($0) }, as: UTF8.self)
            }
        }
        return nil
    }
}
