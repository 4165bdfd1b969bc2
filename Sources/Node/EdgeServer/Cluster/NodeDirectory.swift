import EdgeMemory
import EdgeTypes
import EdgeWire

/// What a node tells its peers with each link report: whether clients should come to it, and where.
///
/// Like a `TraceNote`, it travels as a message for rooms, under a key that no shard has.
///
///     0 version (1)   1 serving (0 or 1)   2 the public URL, to the end
///
/// In version 2, a line `KEY=VALUE` follows the URL for each overridden value.
struct NodeCard: Hashable {
    static let key = UInt16.max - 1

    var isServing: Bool
    var publicURL: String?
    /// As `ClusterPlan.overridden`.
    var overridden: [String: String] = [:]

    func encode(into sink: inout ByteSink) {
        BusCodec.encodeRooms(key: Self.key, into: &sink) { body in
            body.append(byte: overridden.isEmpty ? 1 : 2)
            body.append(byte: isServing ? 1 : 0)
            body.append(text: publicURL ?? "")
            for (key, value) in overridden { body.append(text: "\n\(key)=\(value)") }
        }
    }
}

extension NodeCard {
    /// Nil if the bytes are not a card of a known version.
    init?(_ bytes: UnsafeRawBufferPointer) {
        guard (2...1_024).contains(bytes.count), (1...2).contains(bytes[0]) else { return nil }
        isServing = bytes[1] == 1
        let lines = String(decoding: bytes[2...], as: UTF8.self)
            .split(separator: "\n", omittingEmptySubsequences: false)
        publicURL = lines[0].isEmpty ? nil : String(lines[0])
        for line in lines.dropFirst() {
            let parts = line.split(separator: "=", maxSplits: 1)
            guard parts.count == 2 else { return nil }
            overridden[String(parts[0])] = String(parts[1])
        }
    }
}

/// The nodes that clients should use, by their latest cards. Time is the monotonic clock's.
struct NodeDirectory {
    private struct Region {
        var name: String
        var key: UInt32
        var urls: [String]
    }

    /// A node that has sent no card for this long is not listed.
    static let lifeNs: UInt64 = 2_000_000_000
    /// The most addresses of the first region, and of each other one.
    static let mostNear = 16
    static let mostFar = 3

    private var cards: [Int: (card: NodeCard, atNs: UInt64)] = [:]
    /// This node's region is the first.
    private var regions: [Region] = []

    func card(of node: Int) -> NodeCard? { cards[node]?.card }

    mutating func receive(_ card: NodeCard, from node: Int, nowNs: UInt64) {
        cards[node] = (card, nowNs)
    }

    /// Forgets silent nodes, and prepares the lists. O(nodes), which a request then does not pay.
    mutating func renew(nodes: [ClusterNode], own: Int, nowNs: UInt64) {
        cards = cards.filter {
            nodes.indices.contains($0.key) && nowNs < $0.value.atNs + Self.lifeNs
        }
        // Nodes behind one balancer have the same address.
        var urls: [String: Set<String>] = [:]
        for (node, last) in cards where last.card.isServing {
            if let url = last.card.publicURL { urls[nodes[node].region, default: []].insert(url) }
        }
        let home = nodes[own].region
        regions = ([home] + urls.keys.filter { $0 != home }.sorted()).compactMap { name in
            urls[name].map {
                Region(name: name, key: RegionKey.of(Text64(name)), urls: $0.sorted())
            }
        }
    }

    /// The addresses of the given region, then of this node's, then of the others.
    ///
    /// - Parameter turn: where each region's list starts, so that clients spread over its nodes.
    func list(nearest key: UInt32, turn: UInt16) -> [(url: String, region: String)] {
        let ordered = regions.filter { $0.key == key } + regions.filter { $0.key != key }
        var listed: [(url: String, region: String)] = []
        for region in ordered {
            let count = min(region.urls.count, listed.isEmpty ? Self.mostNear : Self.mostFar)
            for place in 0..<count {
                listed.append((region.urls[(Int(turn) + place) % region.urls.count], region.name))
            }
        }
        return listed
    }
}
