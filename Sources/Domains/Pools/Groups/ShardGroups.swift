import EdgeMachine
import EdgeTypes

/// What one user has of a group's pools in the current period.
struct GroupUse: NamedRow {
    enum Wish {
        case grab
        case reserve(Int64)
        case payLate(Int64)

        var units: Int64 {
            switch self {
            case .grab: 1
            case .reserve(let units), .payLate(let units): units
            }
        }
    }

    enum Change {
        case granted(Fen)
        case reserved(Int64)
        case endedUnpaid(Int64, OrderID)
        case paidLate(Int64)
        case restocked(Int64, OrderID)

        /// How many more units the user holds after it.
        var addedUnits: Int64 {
            switch self {
            case .granted: 1
            case .reserved(let units), .paidLate(let units): units
            case .endedUnpaid(let units, _), .restocked(let units, _): -units
            }
        }
    }

    /// The bits of the user's number.
    let name: Int64
    var wins: Int64 = 0
    var fen: Fen = 0
    var unpaid: Int64 = 0

    /// The limit that rules the wish out; nil if none does.
    func limit(against wish: Wish, in group: GroupDefinition) -> UserLimit? {
        if case .reserve = wish, unpaid >= group.unpaid ?? .max { return .unpaid }
        if case .grab = wish, fen >= group.fen ?? .max { return .fen }
        return (group.wins ?? .max) - wins >= wish.units ? nil : .wins
    }

    /// - Parameter firstOrder: earlier orders were counted in an earlier period, so they give no
    ///   units back to this one.
    mutating func apply(_ change: Change, firstOrder: UInt64) {
        switch change {
        case .granted(let amount): (wins, fen) = (wins + 1, min(fen + amount, Limits.amountFen))
        case .reserved(let units): wins += units
        case .paidLate(let units): (wins, unpaid) = (wins + units, max(0, unpaid - 1))
        case .endedUnpaid(let units, let order):
            unpaid += 1
            if order.number >= firstOrder { wins = max(0, wins - units) }
        case .restocked(let units, let order):
            if order.number >= firstOrder { wins = max(0, wins - units) }
        }
    }

    var encodedBytes: Int { 32 }

    func write(to writer: inout FieldWriter) {
        for number in [name, wins, fen, unpaid] { writer.put(number) }
    }
}

/// The group that a pool was created in.
struct GroupMembership {
    let key: PoolKey
    let generation: Int64
}

extension KnownPool {
    var membership: GroupMembership {
        GroupMembership(key: placementKey, generation: groupGeneration)
    }
}

enum GroupVerdict: Equatable {
    case allowed
    case over(UserLimit)
    /// The group's definition has not reached the shard yet.
    case notReady
    /// The group cannot count another user.
    case full
}

/// The groups that have a slice on one shard, and their counts of that slice's users.
struct ShardGroups: Sendable {
    private struct Tally: Sendable {
        var group: GroupDefinition
        var periodEndMs = EntryHeader.latestMs
        /// The number of the shard's first order in the period.
        var firstOrder: UInt64 = 0
        var users = NamedTable<GroupUse>()
        var products = NamedTable<ProductUse>()
    }

    /// In a snapshot's `firstOrder`, since format 21: the counts of products follow those of users.
    private static let productsFlag: UInt64 = 1 << 63

    private var tallies: [PoolKey: Tally] = [:]
    /// By home shard: the latest generation that has arrived. Records from one shard arrive in order,
    /// so a missing group up to that generation was dropped, and a later one is still on its way.
    private var generations: [ShardID: Int64] = [:]

    /// The open orders from draws that their users have not seen. Their expiry is not `UNPAID`.
    var offers: Set<OrderID> = []

    init() {}

    var count: Int { tallies.count }
    var mostUsers: Int { tallies.values.map { max($0.users.count, $0.products.count) }.max() ?? 0 }

    /// In an order that is the same in every process.
    var keys: [PoolKey] { tallies.keys.sorted { $0.rawValue < $1.rawValue } }

    func definition(_ key: PoolKey) -> GroupDefinition? { tallies[key]?.group }
    func latestGeneration(of home: ShardID) -> Int64 { generations[home] ?? 0 }

    /// The zone and the end of a group's period; nil if its counts never end.
    func period(of key: PoolKey) -> (zone: String, endMs: UnixMs)? {
        guard let tally = tallies[key], let zone = tally.group.zone else { return nil }
        return (zone, tally.periodEndMs)
    }

    /// The pools of a dropped group have no shared limits.
    ///
    /// - Parameter change: what would happen first, in the same step.
    func verdict(
        _ wish: GroupUse.Wish, after change: GroupUse.Change?, of user: UserID,
        in member: GroupMembership, home: ShardID
    ) -> GroupVerdict {
        guard let tally = tallies[member.key], tally.group.generation == member.generation else {
            return member.generation <= latestGeneration(of: home) ? .allowed : .notReady
        }
        let slot = tally.users.find(Int64(bitPattern: user))
        var use = slot.map { tally.users[$0] } ?? GroupUse(name: 0)
        if let change { use.apply(change, firstOrder: tally.firstOrder) }
        if let limit = use.limit(against: wish, in: tally.group) { return .over(limit) }
        return slot == nil && tally.users.count >= Limits.groupUsersPerShard ? .full : .allowed
    }

    /// Whether a user may get so many more units of a product. Ask `verdict` first.
    func verdict(
        units: Int64, ofProduct product: UInt64, limit: UInt32, _ user: UserID,
        in member: GroupMembership
    ) -> GroupVerdict {
        guard let tally = tallies[member.key], tally.group.generation == member.generation else {
            return .allowed
        }
        let held = tally.products.find(ProductUse.name(of: user, product: product))
            .map { tally.products[$0].units }
        guard (held ?? 0) + units <= Int64(limit) else { return .over(.product) }
        return held == nil && tally.products.count >= Limits.groupUsersPerShard ? .full : .allowed
    }

    // MARK: Changes

    mutating func set(_ group: GroupDefinition, home: ShardID) {
        generations[home] = max(latestGeneration(of: home), group.generation)
        if tallies[group.key]?.group.generation == group.generation {
            // The new zone's midnight replaces the old one's.
            if tallies[group.key]?.group.zone != group.zone {
                tallies[group.key]?.periodEndMs = EntryHeader.latestMs
            }
            tallies[group.key]?.group = group
        } else {
            tallies[group.key] = Tally(group: group)
        }
    }

    mutating func drop(_ key: PoolKey) { tallies[key] = nil }

    /// - Parameter firstOrder: nil if the counts go on.
    /// - Returns: false if there is no such group.
    mutating func setPeriod(of key: PoolKey, endMs: UnixMs, firstOrder: UInt64?) -> Bool {
        guard var tally = tallies[key] else { return false }
        tally.periodEndMs = endMs
        if let firstOrder { (tally.firstOrder, tally.users) = (firstOrder, NamedTable()) }
        tallies[key] = tally
        return true
    }

    /// - Parameter product: the `productID` of the pool.
    mutating func count(
        _ change: GroupUse.Change, of user: UserID, in member: GroupMembership, product: UInt64 = 0
    ) {
        guard let index = tallies.index(forKey: member.key),
            tallies.values[index].group.generation == member.generation
        else { return }
        let (name, firstOrder) = (Int64(bitPattern: user), tallies.values[index].firstOrder)
        let slot =
            tallies.values[index].users.find(name)
            ?? tallies.values[index].users.put(GroupUse(name: name))
        tallies.values[index].users.update(slot) { $0.apply(change, firstOrder: firstOrder) }
        guard product != 0 else { return }
        let key = ProductUse.name(of: user, product: product)
        let row =
            tallies.values[index].products.find(key)
            ?? tallies.values[index].products.put(ProductUse(name: key))
        tallies.values[index].products.update(row) {
            $0.units = max(0, $0.units + change.addedUnits)
        }
    }

    // MARK: Snapshots

    /// O(groups): the counts are copied later.
    func beginSnapshot() -> [any SnapshotSection] {
        var fields = FieldWriter()
        fields.put(Int64(generations.count))
        for home in generations.keys.sorted() {
            fields.put(Int64(home))
            fields.put(latestGeneration(of: home))
        }
        fields.put(Int64(tallies.count))
        var sections: [any SnapshotSection] = [ByteSection(bytes: fields.bytes)]
        for tally in keys.compactMap({ tallies[$0] }) {
            fields.removeAll()
            tally.group.write(to: &fields)
            fields.put(tally.periodEndMs)
            let hasProducts = tally.products.count > 0
            fields.put(bits: tally.firstOrder | (hasProducts ? Self.productsFlag : 0))
            sections.append(ByteSection(bytes: fields.bytes))
            sections.append(tally.users.beginCountedSnapshot())
            if hasProducts { sections.append(tally.products.beginCountedSnapshot()) }
        }
        return sections
    }

    init(reading reader: inout FieldReader) {
        for _ in 0..<reader.integer(in: 0...Int64(Limits.shards)) {
            let home = ShardID(reader.integer(in: 0...Int64(Limits.shards - 1)))
            generations[home] = reader.integer()
        }
        for _ in 0..<reader.integer() {
            var tally = Tally(
                group: GroupDefinition(reading: &reader),
                periodEndMs: reader.integer(in: 0...EntryHeader.latestMs), firstOrder: reader.bits()
            )
            let isLoaded = tally.users.load(&reader) {
                GroupUse(
                    name: Int64(bitPattern: $0.bits()), wins: $0.integer(),
                    fen: $0.integer(in: 0...Limits.amountFen), unpaid: $0.integer())
            }
            guard isLoaded else { return }
            if tally.firstOrder & Self.productsFlag != 0 {
                tally.firstOrder &= ~Self.productsFlag
                let areLoaded = tally.products.load(&reader) {
                    ProductUse(
                        name: Int64(bitPattern: $0.bits()),
                        units: $0.integer(in: 0...Limits.unitsPerPool))
                }
                guard areLoaded else { return }
            }
            tallies[tally.group.key] = tally
        }
    }
}
