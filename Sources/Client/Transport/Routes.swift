/// The node that decides for each order, and for each user in a large pool. It is a hint: any other
/// node forwards.
struct Routes: Sendable {
    /// By shard, the address of its primary.
    private let primaries: [String?]
    /// The same for the users who must stay in a region.
    private var byRegion: [String: [String?]] = [:]

    /// - Parameter regions: the region of each address.
    init(primaries: [String?] = [], regions: [String: String] = [:]) {
        self.primaries = primaries
        var (order, counts) = ([String](), [String: Int]())
        for case let address? in primaries {
            if counts[address] == nil { order.append(address) }
            counts[address, default: 0] += 1
        }
        // Other regions' shards are dealt as in the nodes' `SliceLayout.table(within:)`.
        for region in Set(order.compactMap { regions[$0] }) {
            let turns = order.filter { regions[$0] == region }
                .flatMap { repeatElement($0, count: counts[$0] ?? 0) }
            let others = primaries.indices.filter {
                primaries[$0].flatMap { regions[$0] } != region
            }
            var table = primaries
            for (rank, shard) in others.enumerated() {
                table[shard] = turns[rank * turns.count / others.count]
            }
            byRegion[region] = table
        }
    }

    /// The discovery intervals for which the table is kept. A large one costs its node more.
    var lifetime: Int { min(max(primaries.count / 256, 1), 12) }

    func address(ofUser key: UInt64, region: String?) -> String? {
        let table = region.flatMap { byRegion[$0] } ?? primaries
        return table.isEmpty
            ? nil : table[Int(key.multipliedFullWidth(by: UInt64(table.count)).high)]
    }

    /// Nil if the request has no node of its own, or that is not known.
    func address(for request: Request) -> String? {
        if let key = request.userKey { return address(ofUser: key, region: request.userRegion) }
        return request.orderShard.flatMap { Int($0) < primaries.count ? primaries[Int($0)] : nil }
    }

    private static let orderDigits = Array("0123456789abcdefghjkmnpqrstvwxyz".utf8)

    /// The shard that the id of an order or a cart names; nil for any other text.
    static func shard(ofOrder id: String) -> UInt16? {
        guard id.utf8.count == 13, id.utf8.first == UInt8(ascii: "1") else { return nil }
        var bits: UInt64 = 0
        for byte in id.utf8 {
            let lower = byte >= UInt8(ascii: "A") ? byte | 0x20 : byte
            guard let digit = orderDigits.firstIndex(of: lower) else { return nil }
            bits = (bits << 5) | UInt64(digit)
        }
        return (bits >> 56) == 0x10 ? UInt16(truncatingIfNeeded: bits >> 40) : nil
    }

    /// The nodes' `PoolUser.walletKey`, which is the same in every release.
    static func key(ofUser user: String) -> UInt64 {
        let kind: UInt64 = 1 << 56
        if user.utf8.first ?? 0 >= UInt8(ascii: "0"), let number = UInt64(user) {
            return keyed(number, kind | (0xff << 48))
        }
        var user = user
        return user.withUTF8 { bytes in
            func word(at start: Int) -> UInt64 {
                bytes.dropFirst(start).prefix(8).reversed().reduce(0) { ($0 << 8) | UInt64($1) }
            }
            let salt = kind | (UInt64(bytes.count) << 48)
            if bytes.count <= 14 { return keyed(word(at: 0), salt | word(at: 8)) }
            return stride(from: 0, to: bytes.count, by: 8)
                .reduce(mix(UInt64(bytes.count), salt)) { keyed(word(at: $1), $0) }
        }
    }

    private static func keyed(_ word: UInt64, _ salt: UInt64) -> UInt64 {
        mix(mix(word, salt), 0x4b33_a62e_d433_d4a3)
    }

    private static func mix(_ a: UInt64, _ b: UInt64) -> UInt64 {
        let product = (a ^ 0x2d35_8dcc_aa6c_78a5).multipliedFullWidth(by: b ^ 0x8bb8_4b93_962e_acc9)
        return product.high ^ product.low
    }
}
