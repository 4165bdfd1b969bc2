import EdgeMachine
import EdgeMemory
import EdgeTypes
import Inboxes

/// The acknowledged entries that a run has lost with its disks. Oracles look here before they excuse
/// a broken guarantee, and excuse only what these entries explain.
///
/// An entry that returns with a former copy of its shard counts too, because it also changes what
/// clients were told.
struct LossLedger {
    /// Something that a lost entry was about.
    enum Item: Hashable {
        /// Any entry of the pool.
        case pool(PoolKey)
        /// An entry that the pool's other shards may have acted on, so that they now disagree.
        case agreement(PoolKey)
        /// An entry that gave units to another shard, so that two shards may now hold them.
        case allotment(PoolKey)
        case creation(PoolKey)
        case claim(PoolKey, packet: Int64, timeMs: UnixMs)
        /// Any entry of the order.
        case order(String)
        case reservation(order: String)
        case payment(Text64, order: String)
        case refund(Text64, order: String)
        /// Any record of the domain.
        case records(DomainID)
        /// A record that gave go-live notices to users of the shard.
        case notices(ShardID)
        /// An entry that the store had.
        case storedEntry
    }

    /// When each item was last lost. It is never iterated.
    private var lostNs: [Item: UInt64] = [:]
    private var records: [(ns: UInt64, record: DomainRecord)] = []
    /// The pools that have lost entries, in the order of their first loss.
    private(set) var pools: [PoolKey] = []
    /// When the last loss came to light; nil if there was none.
    private(set) var lastNs: UInt64?
    /// True if no node has reported one of the losses.
    private(set) var isUnnoticed = false
    /// The shards for which a node has reported a possible loss, whether or not entries were lost.
    var reportedShards: Set<ShardID> = []
    /// In a run with wallets: what the history added up to around each loss.
    var wallets: [(before: StoredWallets, after: StoredWallets)] = []

    // MARK: Queries

    /// True if the item was lost at `ns` or later. A loss excuses nothing that was requested after it.
    func has(_ item: Item, since ns: UInt64 = 0) -> Bool { lostNs[item].map { $0 >= ns } ?? false }

    func has(_ win: Win, of pool: PoolKey) -> Bool {
        has(.claim(pool, packet: win.packet, timeMs: win.timeMs))
    }

    /// True if the shards of some pool disagree.
    var hasDisagreement: Bool { pools.contains { has(.agreement($0)) } }

    /// When a record of the domain that contains these bytes was last lost; nil if none was. Only a
    /// domain can decode its records, but each of them contains the names of what it changes.
    func lastNs(of domain: DomainID, containing name: [UInt8]) -> UInt64? {
        records.last { $0.record.domain == domain && $0.record.bytes.contains(name) }?.ns
    }

    /// The same for a name that records hold as a text field.
    func lastNs(of domain: DomainID, naming name: String) -> UInt64? {
        var fields = FieldWriter()
        fields.put(Text64(name))
        return lastNs(of: domain, containing: fields.bytes)
    }

    /// How many of a request's effects the losses have taken away or brought back.
    func effects(_ count: (StoredWallets) -> Int) -> Int {
        wallets.reduce(0) { $0 + abs(count($1.before) - count($1.after)) }
    }

    // MARK: Recording

    /// - Parameters:
    ///   - pool: the entry's pool, if it has one.
    ///   - isStored: true if the store has the entry.
    ///   - isReported: true if a node has reported a possible loss of the shard.
    mutating func add(
        _ header: EntryHeader, _ entry: Entry, of pool: PoolKey?, isStored: Bool, isReported: Bool,
        atNs ns: UInt64
    ) {
        var items = Self.items(of: entry, header)
        if let pool {
            if !has(.pool(pool)) { pools.append(pool) }
            // Only a claim or an entry of an order concerns its own slice alone.
            if items.isEmpty || isStored { items.append(.agreement(pool)) }
            if Self.givesAway(entry) || isStored { items.append(.allotment(pool)) }
            if case .poolCreated = entry { items.append(.creation(pool)) }
            items.append(.pool(pool))
        }
        if isStored { items.append(.storedEntry) }
        if !isReported { isUnnoticed = true }
        for item in items { lostNs[item] = ns }
        if case .record(let record) = entry { records.append((ns, record)) }
        lastNs = ns
    }

    private static func items(of entry: Entry, _ header: EntryHeader) -> [Item] {
        if case .claim(let claim) = entry {
            return [.claim(claim.pool, packet: claim.packet, timeMs: header.timeMs)]
        }
        if case .record(let record) = entry {
            return [.records(record.domain)]
                + (record.notifiesFollowers ? [.notices(header.shard)] : [])
        }
        guard let order = entry.order?.text else { return [] }
        return switch entry {
        case .orderReserved: [.order(order), .reservation(order: order)]
        case .orderPaid(let paid): [.order(order), .payment(paid.payment, order: order)]
        case .paymentRefused(let paid): [.order(order), .payment(paid.payment, order: order)]
        case .orderRefunded(let refund): [.order(order), .refund(refund.request, order: order)]
        default: [.order(order)]
        }
    }

    private static func givesAway(_ entry: Entry) -> Bool {
        switch entry {
        case .poolLeased, .sliceReturned, .poolMoved, .branch, .stockWithdrawn: true
        default: false
        }
    }
}
