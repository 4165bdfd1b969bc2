import EdgeTypes

/// A set of shards that is listed in ascending order, so that runs of the simulator repeat.
struct ShardSet {
    private var words: [UInt64] = []
    private(set) var count = 0

    var isEmpty: Bool { count == 0 }

    subscript(shard: ShardID) -> Bool {
        get {
            let word = Int(shard) >> 6
            return word < words.count && (words[word] >> (shard & 63)) & 1 == 1
        }
        set {
            guard newValue != self[shard] else { return }
            let word = Int(shard) >> 6
            while words.count <= word { words.append(0) }
            words[word] ^= 1 << (shard & 63)
            count += newValue ? 1 : -1
        }
    }

    var all: [ShardID] {
        var shards: [ShardID] = []
        shards.reserveCapacity(count)
        for (index, var word) in words.enumerated() {
            while word != 0 {
                shards.append(ShardID((index << 6) + word.trailingZeroBitCount))
                word &= word - 1
            }
        }
        return shards
    }

    /// The shards from `first` on, and then those before it.
    func all(from first: ShardID) -> [ShardID] {
        let shards = all
        let place = shards.firstIndex { $0 >= first } ?? 0
        return place == 0 ? shards : Array(shards[place...] + shards[..<place])
    }

    mutating func takeAll() -> [ShardID] {
        defer { self = ShardSet() }
        return all
    }
}
