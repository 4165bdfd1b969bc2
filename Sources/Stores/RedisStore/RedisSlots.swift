import EdgeStores
import RedisSync

/// Which primary of a Redis Cluster serves each hash slot, as the cluster specification defines it.
struct RedisSlots {
    typealias Endpoint = RedisAddress.Endpoint

    static let count = 16_384

    private var owners = [Endpoint?](repeating: nil, count: RedisSlots.count)
    /// The primaries that had slots when the map was read, in the order of the reply.
    private(set) var primaries: [Endpoint] = []
    private(set) var replicas: [Endpoint] = []

    /// Reads the reply to `CLUSTER SLOTS`.
    ///
    /// - Parameter source: the node that replied.
    init(_ reply: RedisValue, from source: Endpoint) throws(RedisError) {
        for range in reply.array.map(\.array) {
            guard range.count >= 3, let first = range[0].integer, let last = range[1].integer,
                first >= 0, first <= last, last < Int64(Self.count),
                let primary = Self.endpoint(range[2], source)
            else { throw .malformed("an invalid range in CLUSTER SLOTS") }
            for slot in Int(first)...Int(last) { owners[slot] = primary }
            guard !primaries.contains(primary) else { continue }
            primaries.append(primary)
            replicas += range[3...].compactMap { Self.endpoint($0, source) }
        }
        guard !primaries.isEmpty else { throw .notReady("the cluster has no slots assigned") }
    }

    subscript(slot: Int) -> Endpoint? {
        get { owners[slot] }
        set { owners[slot] = newValue }
    }

    private static func endpoint(_ node: RedisValue, _ source: Endpoint) -> Endpoint? {
        let parts = node.array
        guard parts.count >= 2, let port = parts[1].integer.flatMap({ UInt16(exactly: $0) })
        else { return nil }
        return endpoint(parts[0].text ?? "", port, source)
    }

    /// A node that announces no host is reached at the host of the node that replied.
    private static func endpoint(_ host: String, _ port: UInt16, _ source: Endpoint) -> Endpoint {
        Endpoint(host: host.isEmpty || host == "?" ? source.host : host, port: port)
    }

    /// Reads `MOVED slot host:port` or `ASK slot host:port`; nil for any other error.
    static func redirection(
        _ error: String, from source: Endpoint
    ) -> (slot: Int, target: Endpoint, isPermanent: Bool)? {
        let words = error.split(separator: " ")
        guard words.count == 3, words[0] == "MOVED" || words[0] == "ASK",
            let slot = Int(words[1]), (0..<count).contains(slot),
            let colon = words[2].lastIndex(of: ":"),
            let port = UInt16(words[2][colon...].dropFirst())
        else { return nil }
        return (slot, endpoint(String(words[2][..<colon]), port, source), words[0] == "MOVED")
    }

    /// The slot of a command's first key; nil if it has none. A wrong guess only costs a MOVED.
    static func slot(of command: RedisCommand) -> Int? {
        func word(_ index: Int) -> ArraySlice<UInt8> {
            command.bytes[(index == 0 ? 0 : command.ends[index - 1])..<command.ends[index]]
        }
        let position =
            switch String(decoding: word(0), as: UTF8.self) {
            case "EVAL", "EVALSHA": 3
            case "XINFO", "XGROUP": 2
            default: 1
            }
        return position < command.count ? slot(ofKey: word(position)) : nil
    }

    /// CRC-16/XMODEM of the key, or of its hash tag: the non-empty text in its first braces.
    static func slot(ofKey key: ArraySlice<UInt8>) -> Int {
        var hashed = key
        if let open = key.firstIndex(of: UInt8(ascii: "{")),
            let close = key[open...].firstIndex(of: UInt8(ascii: "}")), close > open + 1
        {
            hashed = key[(open + 1)..<close]
        }
        var crc: UInt16 = 0
        for byte in hashed {
            crc ^= UInt16(byte) << 8
            for _ in 0..<8 { crc = (crc & 0x8000) == 0 ? (crc << 1) : ((crc << 1) ^ 0x1021) }
        }
        return Int(crc) % count
    }
}
