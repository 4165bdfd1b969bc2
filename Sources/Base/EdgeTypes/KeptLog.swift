/// A shard's log as a node found it on its disk after a clean stop. The node may continue it in
/// place of a copy, if the shard's primary vouches for it.
public struct KeptLog: Hashable, Sendable {
    /// The process that left it.
    public var boot: UInt64
    /// The epoch of its last entry, or a later one.
    public var logEpoch: UInt32
    public var last: UInt64
    /// As `SoleRecord.born`.
    public var born: UInt32

    public init(boot: UInt64, logEpoch: UInt32, last: UInt64, born: UInt32) {
        self.boot = boot
        self.logEpoch = logEpoch
        self.last = last
        self.born = born
    }
}

/// A primary's statement to a learner: the log that the process `boot` of the learner's node has left
/// is a prefix of the primary's, and ends between the sequences `least` and `most`.
public struct LogVouch: Hashable, Sendable {
    public var boot: UInt64
    public var least: UInt64
    public var most: UInt64

    public init(boot: UInt64, least: UInt64, most: UInt64) {
        self.boot = boot
        self.least = least
        self.most = most
    }
}
