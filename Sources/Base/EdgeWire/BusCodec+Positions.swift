public import EdgeMemory
public import EdgeTypes

/// A follower's acknowledgement of any number of shards.
///
///     positions   1 … 3 zero   8 count (u16)
///                 10 for each: shard (u16), epoch (u32), last (u64), greeting (u32)
extension BusCodec {
    private static let positionBytes = 18

    /// - Precondition: at most `BusLimits.positions` of them.
    public static func encode(_ positions: [ShardPosition], into sink: inout ByteSink) {
        precondition(positions.count <= BusLimits.positions)
        let fields = 2 + positionBytes * positions.count
        var filler = begin(.positions, 0, 0, fields: fields, into: &sink)
        filler.integer(UInt16(positions.count))
        for position in positions {
            filler.integer(position.shard)
            filler.integer(position.epoch)
            filler.integer(position.last)
            filler.integer(position.greeting)
        }
        filler.pad()
    }

    /// Reads a whole message; nil if it is malformed.
    static func readPositions(_ bytes: UnsafeRawBufferPointer) -> BusMessage? {
        guard bytes[1..<4].allSatisfy({ $0 == 0 }) else { return nil }
        var reader = JournalFieldReader(bytes, offset: BusFrame.headBytes)
        let count = Int(reader.integer(UInt16.self))
        guard count <= BusLimits.positions else { return nil }
        var positions: [ShardPosition] = []
        positions.reserveCapacity(count)
        for _ in 0..<count {
            let position = ShardPosition(
                shard: reader.integer(), epoch: reader.integer(), last: reader.integer(),
                greeting: reader.integer())
            guard Int(position.shard) < Limits.shards else { return nil }
            positions.append(position)
        }
        return reader.finish() ? .positions(positions) : nil
    }
}
