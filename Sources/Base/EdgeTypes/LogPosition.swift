/// A place in a shard's log. Of two positions, the one with the later epoch is the greater.
public struct LogPosition: BitwiseCopyable, Hashable, Comparable, Sendable {
    public var epoch: UInt32
    public var sequence: UInt64

    public init(epoch: UInt32, sequence: UInt64) {
        self.epoch = epoch
        self.sequence = sequence
    }

    public static func < (a: Self, b: Self) -> Bool {
        (a.epoch, a.sequence) < (b.epoch, b.sequence)
    }
}

extension Entry {
    /// Where the log ended that an entry continues after skipping sequences; nil for any other entry,
    /// and for one from before protocol 26.
    public var follows: LogPosition? {
        if case .orderNumbersSkipped(_, let follows) = self { follows } else { nil }
    }
}
