extension PoolSettings {
    /// The protocol of release 0.5.0. Since then, a slice persists an earlier opening before it
    /// acknowledges a grant.
    private static let durableOpenings: UInt16 = 22

    /// False if an earlier release may have written the end of this node's logs. A pool that opens
    /// later by such a log may have been opened, and have granted, in entries that a crash has lost.
    var logsPersistOpenings: Bool { rememberedProtocol >= Self.durableOpenings }
}
