import EdgeTypes

/// The part of a core's configuration that pools need. `NodeConfiguration` describes the fields.
package struct PoolSettings: Sendable {
    package var isReplicated = false
    package var cores = 1
    package var core = 0
    package var node = 0
    package var archiveAfterMs = Int64.max
    package var archiveOrdersAfterMs = Int64.max
    package var closeSoldOutAfterMs = Int64.max
    package var smallRains = SmallRainSettings()
    package var livePools = Limits.pools
    package var touchedOrders = Limits.touchedOrders
    package var outageGraceMs: Int64 = 30_000
    package var orderSalt: UInt64 = 0
    package var groupSecret = Bits256.zero
    /// The protocol under which this node's logs were written, as its directory remembers it.
    package var rememberedProtocol = ProtocolVersion.newest
    package var takesLayoutAtAnySize = false
    package var givesOrdersOwnBooks = true
    package var warn: @Sendable (String) -> Void = { _ in }
    package var zoneOffsetSeconds: @Sendable (String, UnixMs) -> Int? = { _, _ in nil }
    package var compactedRecords = Limits.compactedRecords

    var archivesOrders: Bool { archiveOrdersAfterMs != .max }
    var isArchiving: Bool { archiveAfterMs != .max || archivesOrders }

    package init() {}

    /// A number that differs between all cores of the cluster.
    var coreID: UInt64 { UInt64(node) << 32 | UInt64(core) }
}

/// How a core treats small rains, and rains that leave memory.
public struct SmallRainSettings: Sendable {
    /// How many small rains a core keeps unpacked.
    public var unpacked = 1_024
    /// After this many `soldout` replies a small rain is announced to all nodes.
    public var hotRefusals: UInt32 = 128
    /// The most open rains from one user's wallet on a core; nil for no limit.
    public var openRedPackets: Int?

    public init(openRedPackets: Int? = 100) {
        self.openRedPackets = openRedPackets
    }
}
