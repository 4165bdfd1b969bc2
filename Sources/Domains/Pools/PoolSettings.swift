import EdgeMachine
import EdgeTypes
import Strictness

/// The part of a core's configuration that pools need. `NodeConfiguration` describes the fields.
package struct PoolSettings: Sendable {
    package var isReplicated = false
    package var cores = 1
    package var core = 0
    package var node = 0
    package var archiveAfterMs = Int64.max
    package var archiveOrdersAfterMs = Int64.max
    package var smallRains = SmallRainSettings()
    package var livePools = Limits.pools
    package var touchedOrders = Limits.touchedOrders
    package var orderSalt: UInt64 = 0
    package var groupSecret = Bits256.zero
    package var rules = Rules.newest
    package var takesLayoutAtAnySize = false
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
    /// The cluster's protocol version, as far as it is known when the node starts.
    public var protocolAtStart: UInt16
    /// How many small rains a core keeps unpacked.
    public var unpacked = 1_024
    /// After this many `soldout` replies a small rain is announced to all nodes.
    public var hotRefusals: UInt32 = 128
    /// The most open rains from one user's wallet on a core; nil for no limit.
    public var openRedPackets: Int?

    public init(protocolAtStart: UInt16 = ProtocolVersion.newest, openRedPackets: Int? = nil) {
        self.protocolAtStart = protocolAtStart
        self.openRedPackets = openRedPackets
    }
}
