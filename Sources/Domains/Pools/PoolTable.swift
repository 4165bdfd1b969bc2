import EdgeCluster
import EdgeMemory
import EdgeTypes

/// A pool as every core knows it.
struct KnownPool: ~Copyable {
    // What every grab reads comes first, in one cache line: see `hotBytes`.
    let map: SliceMap
    /// Slice → its number in this core's tables; `absent` where it is not here (yet), `hidden`
    /// where it is followed here and served by another node.
    var slots: PlainList<Int32>
    /// Where replies about it need not wait for the journal.
    let isMemory: Bool
    /// Where they wait for the disk even if their shard has other replicas.
    let streamFlags: UInt8
    var isReplicated: Bool { definition.durability == .replicated }
    fileprivate(set) var isClosed = false

    let key: PoolKey
    /// Hashes the ids of text users.
    let userKey: UserKey
    var control: PoolControl
    /// The number of its treasury, where its home is here; −1 elsewhere.
    var treasury = -1
    /// By part: beside whom its treasury lies (`SliceMap.seats`), and its number where that is a branch here.
    let seats: [UInt32]
    var branches: [Int]
    /// Of stock: nothing.
    let amounts: PacketAmounts
    let definition: PoolDefinition
    /// The slices of each part, and what its home last certified of it.
    let parts: [PartSlices]
    var soldOut: [SoldOut]
    /// When that was heard last, by the monotonic clock.
    var soldOutNs: [UInt64]
    /// By part: when its home was asked to repeat that, likewise.
    var renewedNs: [UInt64]
    /// Slice → what this core knows of its winners: see `PoolMachine+LocalRejection.swift`. Empty until a
    /// request for a slice elsewhere meets a certificate.
    var doors: [Int32] = []
    /// The slices that this core has opened.
    private(set) var localSlices: [UInt32] = []
    /// Whether its home has told of it: all replicas of the home have had it, and a disk.
    var isAnnounced = false
    /// The entry in which this core, as the primary, gave the store the rain's record; 0: none.
    var recordedAt: UInt64 = 0
    /// Of a small rain: its `soldout` replies, and when it was last announced because of them.
    var refusals: UInt32 = 0
    var announcedNs: UInt64 = 0
    /// True once the pool is removed, until its number is used again.
    fileprivate(set) var isFree = false
    /// Another definition of the name, of which something is held, too; −1: none. See `PoolTable`.
    fileprivate var next = -1

    /// Up to `isMemory`.
    static let hotBytes = 64

    init(_ definition: PoolDefinition, key: PoolKey, control: PoolControl) {
        self.definition = definition
        self.key = key
        self.control = control
        map = SliceMap(definition, pool: key)
        userKey = UserKey(definition)
        amounts = PacketAmounts(definition)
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

    /// A slice is served here, under a number of this core's tables.
    mutating func open(_ slice: UInt32, _ slot: Int) {
        if slots[Int(slice)] < 0 { localSlices.append(slice) }
        slots[Int(slice)] = Int32(slot)
    }

    /// A slice is followed here, and served by another node.
    mutating func hide(_ slice: UInt32, _ slot: Int) {
        localSlices.removeAll { $0 == slice }
        slots[Int(slice)] = -2 - Int32(slot)
    }

    /// A slice is not here any more.
    mutating func close(_ slice: UInt32) {
        localSlices.removeAll { $0 == slice }
        slots[Int(slice)] = Self.absent
    }

    /// The slice's number in this core's tables, served or followed; nil: it is not here.
    func held(_ slice: UInt32) -> Int? {
        guard Int(slice) < slots.count else { return nil }
        let slot = slots[Int(slice)]
        if slot == Self.absent { return nil }
        return slot >= 0 ? Int(slot) : Int(-2 - slot)
    }

    /// The number of the treasury of a seat; −1: it is not here.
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

    /// Beside whom the treasury lies that leases to a holder.
    func seat(for holder: UInt32) -> UInt32 {
        definition.hasBranches && holder < definition.slices ? seats[part(of: holder)] : 0
    }

    /// The treasuries that are here.
    var treasuries: [Int] { ([treasury] + branches).filter { $0 >= 0 } }

    /// Whether another definition may take its place.
    var isUnused: Bool { treasuries.isEmpty && !isAnnounced && !hasSlices }

    /// O(slices).
    var hasSlices: Bool {
        for slice in 0..<slots.count where slots[slice] != Self.absent { return true }
        return false
    }

    /// The number of a slice's part. O(regions), and O(1) where slices lie with their region.
    func part(of slice: UInt32) -> Int {
        if !definition.sliceRegions.isEmpty { return Int(definition.sliceRegions[Int(slice)]) }
        guard let part = parts.firstIndex(where: { $0.contains(slice) }) else {
            preconditionFailure("a slice of no part")
        }
        return part
    }
}

/// All pools a core knows, by key and, for listings, by name.
///
/// A name may have several definitions, each with what is held of it: the log of a shard is good
/// whatever others say. A home that dies may leave a creation that was never committed, on its disk
/// or with a replica that is none any more, and the pool that was made after that is another.
/// Requests see the first of them.
struct PoolTable: ~Copyable {
    private(set) var pools = SlotArray<KnownPool>(capacity: 8)
    private var byKey = KeyTable()
    /// Pool numbers per family, in order of names.
    private(set) var sorted: [[Int32]] = [[], []]

    private var free: [Int] = []
    private(set) var closedCount = 0

    var count: Int { pools.count - free.count }
    /// Pool numbers are below this; some of them are free.
    var places: Int { pools.count }

    /// The pool's number, if the name has only one definition.
    func only(_ key: PoolKey) -> Int? { find(key).flatMap { pools[$0].next < 0 ? $0 : nil } }

    mutating func setClosed(_ pool: Int, _ isClosed: Bool) {
        if isClosed != pools[pool].isClosed { closedCount += isClosed ? 1 : -1 }
        pools[pool].isClosed = isClosed
    }

    /// Forgets a definition. The caller has dropped all that refers to its number.
    mutating func remove(_ pool: Int) {
        let (key, next) = (pools[pool].key, pools[pool].next)
        guard var before = find(key) else { preconditionFailure("a pool is removed twice") }
        if before == pool {
            let family = pools[pool].definition.kind.family
            let place = position(after: pools[pool].definition.name, family: family) - 1
            if next >= 0 {
                byKey.set(key.rawValue, to: next)
                sorted[Int(family.rawValue)][place] = Int32(next)
            } else {
                byKey.remove(key.rawValue)
                sorted[Int(family.rawValue)].remove(at: place)
            }
        } else {
            while pools[before].next != pool { before = pools[before].next }
            pools[before].next = next
        }
        setClosed(pool, false)
        pools[pool].isFree = true
        free.append(pool)
    }

    func find(_ key: PoolKey) -> Int? { byKey.find(key.rawValue) }

    /// The definition whose slice is here, served or followed, and the slice's number.
    func find(_ key: PoolKey, slice: UInt32) -> (pool: Int, slot: Int)? {
        var pool = find(key) ?? -1
        while pool >= 0 {
            if let slot = pools[pool].held(slice) { return (pool, slot) }
            pool = pools[pool].next
        }
        return nil
    }

    /// Whether a pool of that name was made, as far as this core knows.
    func isMade(_ key: PoolKey) -> Bool {
        var pool = find(key) ?? -1
        while pool >= 0 {
            if pools[pool].isAnnounced || pools[pool].hasSlices { return true }
            pool = pools[pool].next
        }
        return false
    }

    /// The definition that its home has told of; nil: it has not, or requests see it.
    func unseen(_ key: PoolKey) -> Int? {
        guard let first = find(key), !pools[first].isAnnounced else { return nil }
        var pool = pools[first].next
        while pool >= 0, !pools[pool].isAnnounced { pool = pools[pool].next }
        return pool >= 0 ? pool : nil
    }

    /// The definition whose treasury is here.
    func home(_ key: PoolKey) -> Int? { treasury(key, seat: 0)?.pool }

    /// The definition that has a treasury of that seat here, and its number.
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

    /// Asks for what a grab reads of a pool, for whoever reads it soon.
    func prefetch(_ index: Int) { pools.prefetch(index, bytes: KnownPool.hotBytes) }

    /// The number of the pool; added where it was not known, in the place of a definition of which
    /// nothing is held.
    mutating func add(_ definition: PoolDefinition, key: PoolKey, control: PoolControl) -> Int {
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
            let next = pools[unused].next
            setClosed(unused, false)
            pools[unused] = KnownPool(definition, key: key, control: control)
            pools[unused].next = next
            return unused
        }
        let index: Int
        if let place = free.popLast() {
            index = place
            pools[index] = KnownPool(definition, key: key, control: control)
        } else {
            index = pools.append(KnownPool(definition, key: key, control: control))
        }
        if last >= 0 {
            pools[last].next = index
            return index
        }
        byKey.set(key.rawValue, to: index)
        let family = Int(definition.kind.family.rawValue)
        let place = position(after: definition.name, family: definition.kind.family)
        sorted[family].insert(Int32(index), at: place)
        return index
    }

    /// Puts a definition where requests see it.
    mutating func show(_ pool: Int) {
        let key = pools[pool].key
        guard let first = find(key), first != pool else { return }
        var before = first
        while pools[before].next != pool { before = pools[before].next }
        pools[before].next = pools[pool].next
        pools[pool].next = first
        byKey.set(key.rawValue, to: pool)
        let family = pools[pool].definition.kind.family
        let place = position(after: pools[pool].definition.name, family: family) - 1
        sorted[Int(family.rawValue)][place] = Int32(pool)
    }

    /// How many names of the family are not above `name`. O(log pools).
    func position(after name: Text64, family: PoolFamily) -> Int {
        let list = sorted[Int(family.rawValue)]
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

    /// Byte order.
    private static func isBelow(_ a: Text64, _ b: Text64) -> Bool {
        for index in 0..<8 where a.word(index) != b.word(index) {
            return a.word(index).byteSwapped < b.word(index).byteSwapped
        }
        return a.count < b.count
    }
}
