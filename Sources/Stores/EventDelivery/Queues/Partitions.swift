import EdgeLedger
import EdgeTypes

/// Some of the partitions of a sink. A shard's partition is its number modulo `count`.
package struct Partitions: OptionSet, Hashable, Sendable {
    /// Nodes must agree on it.
    package static let count = 16
    package static let all = Partitions(rawValue: .max)

    package let rawValue: UInt16

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    package init(numbers: some Sequence<Int>) { rawValue = numbers.reduce(0) { $0 | 1 << $1 } }

    package init(entries: some Sequence<Int64>) { self.init(numbers: entries.map(Self.number)) }

    package static func number(of entry: Int64) -> Int { Int(EntryID.shard(of: entry)) % count }

    package var numbers: [Int] { (0..<Self.count).filter { rawValue >> $0 & 1 == 1 } }

    func has(_ shard: ShardID) -> Bool { (rawValue >> (Int(shard) % Self.count)) & 1 == 1 }

    /// What these partitions get when `total` is dealt out to all of them.
    package func share(of total: Int) -> Int {
        numbers.reduce(0) { $0 + (total + Self.count - 1 - $1) / Self.count }
    }

    /// The partitions that a sender of a sink holds next. It takes none from another sender.
    ///
    /// - Parameters:
    ///   - senders: the nodes that have a seat.
    ///   - holders: who holds each partition now.
    ///   - busy: those in which `node` waits for a reply. It keeps them until then.
    package static func next(
        for node: String, senders: Set<String>, holders: [Int: String], busy: Partitions
    ) -> Partitions {
        guard let rank = senders.sorted().firstIndex(of: node) else { return [] }
        let own = Partitions(numbers: holders.filter { $0.value == node }.keys)
        let free = Partitions(numbers: holders.filter { !senders.contains($0.value) }.keys)
        let due = Partitions(numbers: all.numbers.filter { $0 % senders.count == rank })
        return due.intersection(own.union(free)).union(own.intersection(busy))
    }
}
