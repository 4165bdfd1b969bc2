public import EdgeCluster
public import EdgeMemory
public import EdgeTypes
import EdgeWire

/// The logs of one core's shards: their sequences, epochs, owners and leases.
///
/// It knows no business rule. A state machine asks it whether a shard is served here, appends its
/// entries to it, and learns from it what a reply must wait for. `EdgeNode` changes the roles.
public struct ShardLog: ~Copyable {
    // What every grab reads comes first.
    public let placement: Placement
    /// This core's shards. An index into it is called `local` everywhere.
    public var shards: PlainList<ShardState>
    /// The time of the current step.
    public var now = Instant(wallMs: 0)
    public var counters = NodeCounters()

    /// This core's number in its node, and the node's number in the cluster.
    public let core: Int
    public let node: Int
    /// The number of nodes in the cluster.
    public var nodes: Int
    public let isReplicated: Bool
    /// The newest cluster protocol that every node speaks. Nothing newer may be written.
    public var spoken: UInt16
    /// The regions of the nodes; nil if the topology has none.
    public var regions: ClusterRegions?
    /// The layout for new pools; nil until the node has planned one.
    public var layout: ClusterLayout?
    /// True if the topology has `peak-cores`, so that groups and lasting pools take the peak layout.
    public var hasPeak = false
    /// How far `now` can be trusted.
    public var time = TimeVerdict()
    /// True while the journal has no room for new grants.
    public var isStorageFull = false
    /// As in `RequestBatch`. Payments, and the work that frees memory, go on.
    public var lacksOnlyMemory = false
    public var isDiskFull: Bool { isStorageFull && !lacksOnlyMemory }
    public static let memoryFull =
        "the node has reached --max-memory and nothing was applied; try again later"
    /// See `RequestBatch.stalledStreams`.
    public var stalledStreams: UInt64 = 0
    /// By shard of the cluster: the number of the node that serves it, or `ShardLog.noOwner`.
    public var owners: PlainList<UInt16>
    /// By shard of the cluster: the epoch at which its owner was learned. Empty without replicas.
    public private(set) var epochs: [UInt32]
    /// The local shards that have new entries in this step. Empty without replicas.
    public var touched: [Int] = []
    /// As in `RequestBatch`.
    public var laneEnd: UInt64 = 0
    public var laneSynced: UInt64 = 0
    /// True while some shard's `givenFlag` is set.
    public private(set) var awaitsDurability = false
    /// Requests for shards that no node serves at the moment, oldest first.
    public internal(set) var moving: [MovingRequest] = []
    /// What the pools' latest entries mean for the wallets, which have not seen it yet.
    public internal(set) var notices: [ShardNotice] = []
    /// Requests that the pools pass to the wallets.
    public var clearances: [Clearance] = []
    /// False until some shard of this core has state of wallets.
    public internal(set) var hasWallets = false
    /// By local shard: nil if its time was never set back.
    public var setBacks: [TimeSetBack?]
    /// No served shard's time is after this one.
    @usableFromInline var latestMs: UnixMs = 0
    var setBackCount: UInt64 = 0
    private let passing = PassedByAddress()

    /// The owner of a shard that no node serves, as far as this node knows.
    public static let noOwner = UInt16.max

    /// - Parameter isReplicated: if so, no shard is served until its replica says so.
    public init(placement: Placement, core: Int, node: Int, nodes: Int, isReplicated: Bool) {
        self.placement = placement
        self.core = core
        self.node = node
        self.nodes = nodes
        self.isReplicated = isReplicated
        spoken = nodes == 1 && !isReplicated ? ProtocolVersion.newest : ProtocolVersion.oldestPeer
        epochs = Array(repeating: 0, count: isReplicated ? placement.shards : 0)
        let count = placement.shardCount(ofCore: core)
        setBacks = Array(repeating: nil, count: count)
        shards = PlainList(capacity: max(1, count))
        owners = PlainList(capacity: placement.shards)
        for local in 0..<count {
            let id = ShardID(local * placement.cores + core)
            shards.append(ShardState(id: id, isReplicated: isReplicated))
        }
        for _ in 0..<placement.shards { owners.append(isReplicated ? Self.noOwner : UInt16(node)) }
    }

    // MARK: Appending

    /// Gives an entry of a local shard the next sequence, and puts it into the step's journal.
    @discardableResult
    public mutating func append(
        _ entry: Entry, to shard: ShardID, into effects: inout EffectBuffer
    ) -> EntryHeader {
        let local = placement.localIndex(of: shard)
        if !shards[local].isTouched { touch(local) }
        counters.entries &+= 1
        let header = shards[local].following(now.wallMs)
        shards[local].advance(header)
        JournalCodec.encode(entry, header: header, into: &effects.journal)
        return header
    }

    public mutating func notify(_ notice: PoolNotice, on shard: ShardID) {
        notices.append(ShardNotice(local: placement.localIndex(of: shard), notice: notice))
    }

    /// Notes that a shard gets entries in this step. Call it before the first of them.
    @inline(never)
    public mutating func touch(_ local: Int) {
        shards[local].isTouched = true
        if isReplicated { touched.append(local) }
    }

    /// Ends the step for a shard of `touched`.
    public mutating func untouch(_ local: Int, _ effects: borrowing EffectBuffer) {
        shards[local].isTouched = false
        shards[local].stepStart = shards[local].sequence
        shards[local].laneEnd = position(after: effects)
    }

    /// Where the core's lane ends with the entries that this step has appended so far.
    func position(after effects: borrowing EffectBuffer) -> UInt64 {
        laneEnd + UInt64(effects.journal.count)
    }

    /// The stream for a reply that may reveal only what the shard's replicas and this disk hold.
    ///
    /// A lane nearly always has unsynced entries of the shards that this core follows. So a reply
    /// asks for a sync only if its own shard has some.
    public func durableStream(_ local: Int) -> UInt8 {
        let isSynced = !shards[local].isTouched && shards[local].laneEnd <= laneSynced
        return shards[local].stream | (isSynced ? 0 : CommitStream.andDisk)
    }

    /// Makes every reply about the shard wait for the disk, until its present entries are there.
    public mutating func awaitDurability(_ local: Int, into effects: inout EffectBuffer) {
        shards[local].givenFlag = CommitStream.andDisk
        awaitsDurability = true
        effects.asksForDurability = true
    }

    /// Ends the wait that `awaitDurability` began.
    public mutating func didBecomeDurable() {
        awaitsDurability = false
        for local in 0..<shards.count { shards[local].givenFlag = 0 }
    }

    // MARK: Owners and leases

    /// The index of a shard in `shards`; nil if it belongs to another core.
    public func local(_ shard: ShardID) -> Int? {
        guard Int(shard) < placement.shards, placement.core(of: shard) == core else { return nil }
        return placement.localIndex(of: shard)
    }

    /// True if this core serves the shard.
    @inlinable
    public func isLocal(_ shard: ShardID) -> Bool {
        owners[Int(shard)] == UInt16(node) && placement.core(of: shard) == core
    }

    /// True if no other process can have taken over a shard that this core serves.
    @inlinable
    public func isLeased(_ shard: ShardID) -> Bool {
        now.monotonicNs < shards[placement.localIndex(of: shard)].leaseUntilNs
    }

    /// Rejects a request for a shard whose lease has run out.
    public mutating func refuseUnleased(_ ticket: Ticket, into effects: inout EffectBuffer) {
        counters.errors &+= 1
        let isDisk = stalledStreams & (1 << UInt64(CommitStream.disk)) != 0
        let text = isDisk ? "the shard's disk is stalled" : "the shard's other replicas are silent"
        effects.fail(ticket, .tryAgain, text, waits: false)
    }

    /// Sends a shard's requests to the primary of a configuration, unless a later one is known.
    public mutating func learnOwner(_ configuration: ShardConfiguration) {
        let shard = Int(configuration.shard)
        guard shard < placement.shards, configuration.epoch >= epochs[shard] else { return }
        epochs[shard] = configuration.epoch
        let owner = UInt16(truncatingIfNeeded: configuration.primary.node)
        // Not compared with `nodes`: other nodes may learn of a new node before this one does.
        guard Int(owner) < Limits.nodes else { return }
        if Int(owner) == node, let local = local(configuration.shard) {
            owners[shard] = shards[local].isServing ? owner : Self.noOwner
        } else {
            owners[shard] = owner
        }
    }
}
