import EdgeTypes

/// By node: the shards of which its disk lacks entries. Such a log is no copy.
///
/// Its text is `NODE:DIGITS,…`. Each hexadecimal digit has one bit for each of four shards, from
/// shard 0 on, which keeps a query short.
package struct ShortCopies: LosslessStringConvertible {
    package var shards: [String: Set<ShardID>] = [:]

    package init() {}

    package init?(_ text: String) {
        for item in text.split(separator: ",") {
            let parts = item.split(separator: ":")
            guard parts.count == 2, parts[1].count * 4 <= Limits.shards else { return nil }
            for (place, digit) in parts[1].enumerated() {
                guard let bits = digit.hexDigitValue else { return nil }
                for bit in 0..<4 where bits & (1 << bit) != 0 {
                    shards[String(parts[0]), default: []].insert(ShardID(4 * place + bit))
                }
            }
        }
    }

    package var description: String {
        shards.sorted { $0.key < $1.key }.map { node, shards in
            var digits = [Int](repeating: 0, count: Int(shards.max() ?? 0) / 4 + 1)
            for shard in shards { digits[Int(shard) / 4] |= 1 << (Int(shard) % 4) }
            return node + ":" + digits.map { String($0, radix: 16) }.joined()
        }.joined(separator: ",")
    }
}
