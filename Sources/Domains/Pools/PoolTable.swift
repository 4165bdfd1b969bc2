import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The state that a core keeps for each pool it knows.
struct KnownPool: ~Copyable {
    // The fields that every grab reads come first. See `hotBytes`.
    let map: SliceMap
    /// Each slice's slot in this core's tables. The value is `absent` if the slice is not here, and
    /// `-2 - slot` if this core holds a replica that another node serves (see `hide`).
    var slots: PlainList<Int32>
    /// True if the pool's replies need not wait for the journal.
    let isMemory: Bool
    /// Commit stream flags that make replies wait for the disk even if the shard has backups.
    let streamFlags: UInt8
    /// True if its grants are paid into wallets, from `escrow`.
    let isFunded: Bool
    /// True if the pool has `REQUIRE`, `EXCLUDE` or `ROOM`.
    let isRestricted: Bool
    /// See `PoolDefinition.needsTags`.
    let needsTags: Bool
    /// See `PoolDefinition.hasRules`.
    let hasRules: Bool
    var isReplicated: Bool { definition.durability == .replicated }
    fileprivate(set) var isClosed = false
    /// True if a certificate in `soldOut` stands.
    private(set) var hasCertificate = false

    let key: PoolKey
    /// See `PoolDefinition.placementKey`.
    let placementKey: PoolKey
    let layout: SliceLayout?
    let draw: DrawRule?
    /// The generation of its group; 0 if it has none.
    let groupGeneration: Int64
    /// See `PoolDefinition.productID`.
    let productID: UInt64
    /// Hashes the ids of text users.
    let userKey: UserKey
    fileprivate(set) var control: PoolControl
    /// The index of the pool's treasury if its home is on this core; otherwise −1.
    var treasury = -1
    /// For each part: the seat of its treasury (`SliceMap.seats`), and the treasury's index if it
    /// is a branch on this core.
    let seats: [UInt32]
    var branches: [Int]
    /// Of stock: nothing.
    let amounts: PacketAmounts
    let definition: PoolDefinition
    var keepsEveryEntry: Bool { draw?.keepsEveryEntry == true }
    var escrow: WalletName? { isFunded ? WalletName(escrowOf: definition.name) : nil }
    /// The slices of each part, and the part's latest sold-out certificate from the home.
    let parts: [PartSlices]
    var soldOut: [SoldOut] { didSet { hasCertificate = soldOut.contains(where: \.stands) } }
    /// When each certificate was last received, by the monotonic clock.
    var soldOutNs: [UInt64]
    /// When the home was last asked to resend each certificate, by the monotonic clock.
    var renewedNs: [UInt64]
    /// The index of each slice's filter for local rejection (`RejectionFilters`).
    /// Empty until a request for a remote slice arrives while there is a certificate.
    var doors: [Int32] = []
    /// The slices that this core has opened.
    private(set) var localSlices: [UInt32] = []
    /// True once the home has announced the pool. By then the creation has reached all replicas of
    /// the home shard and a disk.
    var isAnnounced = false
    /// The sequence of the entry in which this core, as primary, recorded the rain for the store; 0
    /// if there is none.
    var recordedAt: UInt64 = 0
    /// At the home: the slices that have reported that they are archived.
    var archivedSlices: [UInt32: RetiredSlice] = [:]
    /// When this core's archived slices next report, by the monotonic clock, and how often they have.
    var reportDueNs: UInt64 = 0
    var reports: UInt64 = 0
    /// True for a pool of one slice that another core holds, and for a sold-out red packet.
    fileprivate(set) var isExempt = true
    /// True if the pool counts against the limit of live pools.
    var isLive: Bool { !isClosed && !isExempt }
    /// A small rain's count of `soldout` replies, and when they last caused an announcement.
    var refusals: UInt32 = 0
    var announcedNs: UInt64 = 0
    /// True once the pool is removed, until its number is used again.
    fileprivate(set) var isFree = false
    /// True once the home has announced that the pool is closed, which it does after the commit.
    var isAnnouncedClosed = false
    /// The next definition with the same name; −1 if there is none. See `PoolTable`.
    fileprivate var next = -1
    private let passing = PassedByAddress()

    /// The size of the fields up to `hasCertificate`.
    static var hotBytes: Int { MemoryLayout<SliceMap>.stride + 32 }

    /// True if a slice on this local shard can rely on the pool being closed, so that the home needs
    /// none of its returns. A core that has a replica of the home sees `isClosed` before the commit,
    /// and a failover of the home alone can undo it.
    func isClosedForGood(at local: Int, _ log: borrowing ShardLog) -> Bool {
        isClosed
            && (isAnnouncedClosed || !log.isReplicated
                || log.placement.home(of: key) == log.shards[local].id)
    }

    init(_ definition: PoolDefinition, key: PoolKey, control: PoolControl) {
        self.definition = definition
        self.key = key
        self.control = control
        placementKey = definition.group?.key ?? key
        layout = definition.layout
        map = SliceMap(definition, pool: key)
        hasRules = definition.hasRules
        draw = definition.draw
        groupGeneration = definition.group?.generation ?? 0
        userKey = UserKey(definition)
        amounts = PacketAmounts(definition)
        isFunded = definition.funder != nil
        isRestricted = definition.eligibility.isRestricted
        needsTags = definition.needsTags
        productID = definition.productID
        isMemory = definition.durability == .memory
        streamFlags = definition.durability == .journal ? CommitStream.andDisk : 0
        slots = PlainList(capacity: max(1, Int(definition.slices)))
        for _ in 0..<definition.slices { slots.append(Self.absent) }
        parts = map.parts
        seats = map.seats(definition)
        branches = Array(repeating: -1, count: parts.count)
        soldOut = parts.indices.map {
            SoldOut(part: UInt16($0), epoch: 0, generation: 0, left: -1)
        }
        soldOutNs = Array(repeating: 0, count: parts.count)
        renewedNs = soldOutNs
    }

    static let absent: Int32 = -1

    /// True if the pool's `Eligibility` has yet to be applied to a grab or a reservation.
    @inline(__always)
    func awaitsVerdict(on request: Request) -> Bool {
        isRestricted && (request.ownOnly || needsTags) && request.mayWin == nil
    }

    /// Records that this core serves the slice from `slot`.
    mutating func open(_ slice: UInt32, _ slot: Int) {
        if slots[Int(slice)] < 0 { localSlices.append(slice) }
        slots[Int(slice)] = Int32(slot)
    }

    /// Records that this core holds a replica of the slice in `slot`, and another node serves it.
    mutating func hide(_ slice: UInt32, _ slot: Int) {
        localSlices.removeAll { $0 == slice }
        slots[Int(slice)] = -2 - Int32(slot)
    }

    /// Records that this core no longer holds the slice.
    mutating func close(_ slice: UInt32) {
        localSlices.removeAll { $0 == slice }
        slots[Int(slice)] = Self.absent
    }

    /// The slice's slot, whether this core serves it or only replicates it; nil if it is not here.
    func held(_ slice: UInt32) -> Int? {
        guard Int(slice) < slots.count else { return nil }
        let slot = slots[Int(slice)]
        if slot == Self.absent { return nil }
        return slot >= 0 ? Int(slot) : Int(-2 - slot)
    }

    /// The slice of a request's user; nil if the pool lacks the user's region.
    ///
    /// - Precondition: `request.user` is the user's number in this pool.
    func slice(of request: Request, _ payload: Payload?) -> UInt32? {
        map.slice(of: PoolUser(request.user, text: payload?.userText), region: request.region)
    }

    func shard(ofSlice slice: UInt32, _ placement: Placement) -> ShardID {
        placement.shard(of: placementKey, slice: slice, layout: layout)
    }

    /// The index of the treasury at a seat; −1 if this core does not hold it.
    subscript(seat seat: UInt32) -> Int {
        get { seat == 0 ? treasury : seats.firstIndex(of: seat).map { branches[$0] } ?? -1 }
        set {
            if seat == 0 {
                treasury = newValue
            } else {
                branches[part(of: Holder.slice(seat))] = newValue
            }
        }
    }

    /// The seat of the treasury that allots units to a holder.
    func seat(for holder: UInt32) -> UInt32 {
        definition.hasBranches && holder < definition.slices ? seats[part(of: holder)] : 0
    }

    /// The indices of the pool's treasuries on this core.
    var treasuries: [Int] { ([treasury] + branches).filter { $0 >= 0 } }

    /// True if another definition may replace this one.
    var isUnused: Bool { treasuries.isEmpty && !isAnnounced && !hasSlices }

    /// True if this core holds any slice of the pool. O(slices).
    var hasSlices: Bool {
        for slice in 0..<slots.count where slots[slice] != Self.absent { return true }
        return false
    }

    /// The index of a slice's part. O(regions), or O(1) if the definition lists slice regions.
    func part(of slice: UInt32) -> Int {
        if !definition.sliceRegions.isEmpty { return Int(definition.sliceRegions[Int(slice)]) }
        guard let part = parts.firstIndex(where: { $0.contains(slice) }) else {
            preconditionFailure("a slice of no part")
        }
        return part
    }
}

/// All pools that a core knows, indexed by key and, for listings, by name.
///
/// A name may have several definitions, each with its own slices and treasuries, because a shard's
/// log must stay valid whatever other shards hold. A failed home may leave an uncommitted creation
/// on its disk or on a former replica, and a pool created later under that name is a different
/// pool. Requests see the first definition in the chain.
struct PoolTable: ~Copyable {
    private(set) var pools = SlotArray<KnownPool>(capacity: 8)
    private var byKey = KeyTable()
    /// The number of each name's first definition, in order of names. See `shelfKey`.
    private var shelves: [Int: [Int32]] = [:]
    private let placement: Placement

    private var free: [Int] = []
    private(set) var live = LivePools()
    /// False until a pool with a draw, a group or a named prize has been added.
    private(set) var hasRules = false
    /// False until a pool has been added whose slices are not placed by its name.
    private(set) var hasPlacedPools = false

    init(_ placement: Placement) { self.placement = placement }

    var count: Int { pools.count - free.count }
    /// The upper bound of pool numbers. Some numbers below it are free.
    var places: Int { pools.count }

    /// The pool's number, if the name has only one definition.
    func only(_ key: PoolKey) -> Int? { find(key).flatMap { pools[$0].next < 0 ? $0 : nil } }

    mutating func setClosed(_ pool: Int, _ isClosed: Bool) {
        let shelf = shelfKey(pool)
        change(pool) { $0.isClosed = isClosed }
        reshelve(pool, from: shelf)
    }

    mutating func setControl(_ pool: Int, _ control: PoolControl) {
        let shelf = shelfKey(pool)
        pools[pool].control = control
        reshelve(pool, from: shelf)
    }

    mutating func setExempt(_ pool: Int, _ isExempt: Bool) {
        change(pool) { $0.isExempt = isExempt }
    }

    /// Has a pool recorded again before it is dropped, because its treasury has changed.
    mutating func outdateRecord(_ key: PoolKey) {
        if let pool = home(key) { pools[pool].recordedAt = 0 }
    }

    private mutating func change(_ pool: Int, _ body: (inout KnownPool) -> Void) {
        let wasLive = pools[pool].isLive
        body(&pools[pool])
        guard wasLive != pools[pool].isLive else { return }
        live.add(wasLive ? -1 : 1, sender: pools[pool].definition.sender)
    }

    /// Forgets a definition. The caller has dropped all that refers to its number.
    mutating func remove(_ pool: Int) {
        let (key, next) = (pools[pool].key, pools[pool].next)
        guard var before = find(key) else { preconditionFailure("a pool is removed twice") }
        if before == pool {
            unshelve(pool, from: shelfKey(pool))
            if next >= 0 {
                byKey.set(key.rawValue, to: next)
                shelve(next)
            } else {
                byKey.remove(key.rawValue)
            }
        } else {
            while pools[before].next != pool { before = pools[before].next }
            pools[before].next = next
        }
        setClosed(pool, false)
        setExempt(pool, true)
        pools[pool].archivedSlices = [:]
        pools[pool].isFree = true
        free.append(pool)
    }

    func find(_ key: PoolKey) -> Int? { byKey.find(key.rawValue) }

    /// All definitions of a name.
    func all(_ key: PoolKey) -> [Int] {
        var all: [Int] = []
        var pool = find(key) ?? -1
        while pool >= 0 {
            all.append(pool)
            pool = pools[pool].next
        }
        return all
    }

    /// The definition whose slice this core serves or replicates, and the slice's slot.
    func find(_ key: PoolKey, slice: UInt32) -> (pool: Int, slot: Int)? {
        var pool = find(key) ?? -1
        while pool >= 0 {
            if let slot = pools[pool].held(slice) { return (pool, slot) }
            pool = pools[pool].next
        }
        return nil
    }

    /// Where a slice lies in this core's tables; nil unless this core serves it.
    func place(_ key: PoolKey, _ slice: UInt32, _ placement: Placement) -> SlicePlace? {
        guard let pool = find(key), Int(slice) < pools[pool].slots.count else { return nil }
        let slot = Int(pools[pool].slots[Int(slice)])
        guard slot >= 0 else { return nil }
        let local = placement.localIndex(of: placement.shard(of: key, slice: slice, self))
        return SlicePlace(
            pool: pool, local: local, slot: slot, isStock: pools[pool].definition.kind == .stock)
    }

    /// The number of the pool that a SKU's slice belongs to.
    func find(stock slot: Int, _ local: Int, _ books: borrowing SlotArray<StockBook>) -> Int? {
        find(books[local].poolKey(slot: slot), slice: books[local].sliceNumber(slot: slot))?.pool
    }

    /// True if this core knows that a pool with this name was created.
    func isMade(_ key: PoolKey) -> Bool {
        var pool = find(key) ?? -1
        while pool >= 0 {
            if pools[pool].isAnnounced || pools[pool].hasSlices { return true }
            pool = pools[pool].next
        }
        return false
    }

    /// The announced definition that another one hides from requests; nil if there is none.
    func unseen(_ key: PoolKey) -> Int? {
        guard let first = find(key), !pools[first].isAnnounced else { return nil }
        var pool = pools[first].next
        while pool >= 0, !pools[pool].isAnnounced { pool = pools[pool].next }
        return pool >= 0 ? pool : nil
    }

    /// The seat of the treasury that allots units to a holder (a slice or a branch); 0 if this core
    /// does not know the pool. A seat is the slice whose shard holds the treasury.
    func seat(_ key: PoolKey, for holder: UInt32) -> UInt32 {
        find(key).map { pools[$0].seat(for: holder) } ?? 0
    }

    /// The definition whose treasury is here.
    func home(_ key: PoolKey) -> Int? { treasury(key, seat: 0)?.pool }

    /// The definition that has a treasury at the seat on this core, and that treasury's index.
    func treasury(_ key: PoolKey, seat: UInt32) -> (pool: Int, treasury: Int)? {
        var pool = find(key) ?? -1
        while pool >= 0, pools[pool][seat: seat] < 0 { pool = pools[pool].next }
        return pool >= 0 ? (pool, pools[pool][seat: seat]) : nil
    }

    subscript(index: Int) -> KnownPool {
        @inline(__always)
        _read { yield pools[index] }
        @inline(__always)
        _modify { yield &pools[index] }
    }

    /// Prefetches the fields of a pool that a grab reads.
    func prefetch(_ index: Int) { pools.prefetch(index, bytes: KnownPool.hotBytes) }

    /// Returns the pool's number, adding the definition if it is new. A new definition replaces an
    /// unused one of the same name.
    mutating func add(_ definition: PoolDefinition, key: PoolKey, control: PoolControl) -> Int {
        if definition.hasRules { hasRules = true }
        if definition.group != nil || definition.layout != nil { hasPlacedPools = true }
        var unused = -1
        var last = -1
        var pool = find(key) ?? -1
        while pool >= 0 {
            if pools[pool].definition == definition { return pool }
            if unused < 0, pools[pool].isUnused { unused = pool }
            last = pool
            pool = pools[pool].next
        }
        if unused >= 0 {
            let (next, shelf) = (pools[unused].next, shelfKey(unused))
            setExempt(unused, true)
            pools[unused] = KnownPool(definition, key: key, control: control)
            reshelve(unused, from: shelf)
            pools[unused].next = next
            setExempt(unused, definition.liesAtHome)
            return unused
        }
        let index: Int
        if let place = free.popLast() {
            index = place
            pools[index] = KnownPool(definition, key: key, control: control)
        } else {
            index = pools.append(KnownPool(definition, key: key, control: control))
        }
        setExempt(index, definition.liesAtHome)
        if last >= 0 {
            pools[last].next = index
            return index
        }
        byKey.set(key.rawValue, to: index)
        shelve(index)
        return index
    }

    /// Moves a definition to the front of its name's chain, so that requests see it.
    mutating func show(_ pool: Int) {
        let key = pools[pool].key
        guard let first = find(key), first != pool else { return }
        var before = first
        while pools[before].next != pool { before = pools[before].next }
        pools[before].next = pools[pool].next
        pools[pool].next = first
        byKey.set(key.rawValue, to: pool)
        unshelve(first, from: shelfKey(first))
        shelve(pool)
    }

    // MARK: Shelves

    /// The pools on a shelf of their home shard whose names sort after `name`. O(log pools).
    func shelved(_ family: PoolFamily, _ home: ShardID, _ shelf: Shelf, after name: Text64)
        -> ArraySlice<Int32>
    {
        let key = Self.shelfKey(family, home, shelf)
        return shelves[key, default: []][position(after: name, on: key)...]
    }

    private static func shelfKey(_ family: PoolFamily, _ home: ShardID, _ shelf: Shelf) -> Int {
        (Int(home) << 16) | (Int(family.rawValue) << 8) | shelf.rawValue
    }

    private func shelfKey(_ pool: Int) -> Int {
        Self.shelfKey(
            pools[pool].definition.kind.family, placement.home(of: pools[pool].key),
            Shelf(pools[pool].control, isClosed: pools[pool].isClosed))
    }

    private mutating func shelve(_ pool: Int) {
        let key = shelfKey(pool)
        let place = position(after: pools[pool].definition.name, on: key)
        shelves[key, default: []].insert(Int32(pool), at: place)
    }

    private mutating func unshelve(_ pool: Int, from key: Int) {
        let place = position(after: pools[pool].definition.name, on: key) - 1
        let removed = shelves[key]?.remove(at: place)
        precondition(removed == Int32(pool))
    }

    private mutating func reshelve(_ pool: Int, from key: Int) {
        guard key != shelfKey(pool), find(pools[pool].key) == pool else { return }
        unshelve(pool, from: key)
        shelve(pool)
    }

    /// The number of names on a shelf that sort at or before `name`. O(log pools).
    private func position(after name: Text64, on key: Int) -> Int {
        let list = shelves[key, default: []]
        var low = 0
        var high = list.count
        while low < high {
            let middle = (low + high) >> 1
            if Self.isBelow(name, pools[Int(list[middle])].definition.name) {
                high = middle
            } else {
                low = middle + 1
            }
        }
        return low
    }

    /// Compares names in byte order.
    private static func isBelow(_ a: Text64, _ b: Text64) -> Bool {
        for index in 0..<8 where a.word(index) != b.word(index) {
            return a.word(index).byteSwapped < b.word(index).byteSwapped
        }
        return a.count < b.count
    }
}
