import EdgeTypes

/// The peak layout has one slice on each shard, for that shard's users.
///
/// Every slice logs its pool's definition, so a table of all shards in each would grow with the square
/// of the shards. A process therefore has one instance for each size, which is stored as two bytes.
extension SliceLayout {
    /// By log2 of the shards.
    private static let peaks: [SliceLayout] = (0...mostSlices.trailingZeroBitCount).map { bits in
        let shards = 0..<(1 << bits)
        return SliceLayout(table: shards.map { UInt16($0 + 1) }, shards: shards.map { ShardID($0) })
    }

    /// Nil for more than `mostSlices` shards.
    public static func peak(shards: Int) -> SliceLayout? {
        precondition(shards.nonzeroBitCount == 1)
        return shards <= mostSlices ? peaks[shards.trailingZeroBitCount] : nil
    }

    /// False for a layout that only happens to have the same table: earlier releases must read that.
    public var isPeak: Bool {
        shards.count == table.count && self === Self.peak(shards: table.count)
    }

    /// `bytes`, or for the peak layout log2 of the shards and a zero.
    public var storedBytes: [UInt8] { isPeak ? [bytes[0], 0] : bytes }

    /// Returns nil unless these are the `storedBytes` of a layout.
    public static func stored(_ bytes: [UInt8]) -> SliceLayout? {
        guard bytes.count == 2, bytes[1] == 0 else { return SliceLayout(bytes: bytes) }
        return peaks.dropFirst(Int(bytes[0])).first
    }
}
