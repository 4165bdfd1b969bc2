import EdgeMachine
import EdgeTypes
import RoomTypes

/// What a shard owes to other shards and has not put into its outbox yet.
///
/// A busy shard gathers for up to 250 ms and then sends one record to each shard, with the credits
/// of one wallet merged. A wallet that all shards pay therefore costs its own shard one change for
/// each of them, however many transfers there were.
struct Transit: Sendable {
    /// This many of the largest items fit into a record.
    static let itemsPerRecord = 100
    /// How many of a record's last parcels are searched for a credit to the same wallet.
    private static let mergeWindow = 4

    private var parcels: [Parcel] = []
    private var gifts: [GiftNote] = []
    /// How many of the parcels are payouts. Those from a snapshot do not count.
    private(set) var payouts = 0
    /// How many items are of gifts in crowded rooms, and when they are due by the monotonic clock.
    /// Only the primary that took them knows this.
    private(set) var postponed: (count: Int, untilMs: Int64) = (0, .max)
    var receipts = PendingReceipts()

    var count: Int { parcels.count + gifts.count }

    /// True if money is on its way to a matching wallet.
    func pays(_ matches: (WalletName) -> Bool) -> Bool {
        parcels.contains { matches($0.payee) }
    }

    mutating func add(_ parcel: Parcel) { parcels.append(parcel) }
    mutating func add(_ gift: GiftNote) { gifts.append(gift) }

    /// Lets the items that were added since `count` was `first` wait, unless others cause a flush.
    mutating func postpone(itemsFrom first: Int, untilMs: Int64) {
        precondition(first < count)
        postponed = (postponed.count + count - first, min(postponed.untilMs, untilMs))
    }

    /// Names the regional wallet of the next grant, as a payout of 0 fen that `takePayee` removes.
    mutating func expectPayout(from escrow: WalletName, to wallet: WalletName) {
        parcels.append(.payout(escrow: escrow, user: wallet, 0))
    }

    /// The wallet into which a user's grant is paid.
    mutating func takePayee(of user: WalletName, from escrow: WalletName) -> WalletName {
        guard case .payout(escrow, let wallet, 0)? = parcels.last, wallet.at(nil) == user else {
            return user
        }
        parcels.removeLast()
        return wallet
    }

    mutating func add(payout: Parcel) {
        payouts += 1
        parcels.append(payout)
    }

    /// Lets an encoded `Receipt` travel with the parcel that was added last.
    mutating func add(receipt: ArraySlice<UInt8>, sequence: UInt64) {
        receipts.add(receipt, of: parcels.count - 1, sequence: sequence)
    }

    /// Moves everything into the outbox, in order for each shard. O(count · log count).
    mutating func flush(_ step: inout ShardStep) {
        var merged: [Parcel] = []
        var fields = FieldWriter(capacity: 32 * min(parcels.count, 16))
        Self.group(parcels.map { Int($0.addressee.shard(of: step.shards)) }) { shard, places in
            merged.removeAll(keepingCapacity: true)
            for place in places { Self.merge(parcels[place], into: &merged) }
            for start in stride(from: 0, to: merged.count, by: Self.itemsPerRecord) {
                fields.removeAll()
                for parcel in merged[start...].prefix(Self.itemsPerRecord) {
                    parcel.write(to: &fields)
                }
                // A shard's own log has every debit whose credit it has.
                let hasReceipts = shard != step.shard && start + Self.itemsPerRecord >= merged.count
                receipts.send(fields.bytes, with: hasReceipts ? places : [], to: shard, &step)
            }
        }
        Self.group(gifts.map { Int($0.room.shard(of: step.shards)) }) { shard, places in
            for start in stride(
                from: places.startIndex, to: places.endIndex, by: Self.itemsPerRecord)
            {
                let some = places[start...].prefix(Self.itemsPerRecord).map { gifts[$0] }
                step.send(GiftNote.record(some), to: shard)
            }
        }
        parcels.removeAll(keepingCapacity: parcels.capacity <= 4_096)
        receipts.removeAll()
        (gifts, payouts, postponed) = ([], 0, (0, .max))
    }

    /// Calls `body` with each shard and the places at which it occurs, in ascending order.
    private static func group(_ shards: consuming [Int], _ body: (ShardID, ArraySlice<Int>) -> Void)
    {
        // One array holds the shards, then the keys to sort by, and then the places.
        var keys = consume shards
        for index in keys.indices { keys[index] = (keys[index] << 32) | index }
        keys.sort()
        var first = 0
        for index in keys.indices {
            let shard = keys[index] >> 32
            keys[index] &= 0xffff_ffff
            if index + 1 < keys.count, (keys[index + 1] >> 32) == shard { continue }
            body(ShardID(shard), keys[first...index])
            first = index + 1
        }
    }

    private static func merge(_ parcel: Parcel, into parcels: inout [Parcel]) {
        // The log ended between a `GrantPayee` and its grant.
        if case .payout(_, _, 0) = parcel { return }
        if case .credit(let wallet, let fen) = parcel {
            for index in parcels.indices.suffix(mergeWindow) {
                guard case .credit(wallet, let earlier) = parcels[index] else { continue }
                return parcels[index] = .credit(wallet, earlier + fen)
            }
        }
        parcels.append(parcel)
    }

    // MARK: Snapshots

    var encoded: [UInt8] {
        var fields = FieldWriter()
        fields.put(Int64(parcels.count))
        for parcel in parcels { parcel.write(to: &fields) }
        fields.put(Int64(gifts.count))
        for gift in gifts { gift.write(to: &fields) }
        return fields.bytes
    }

    mutating func load(_ reader: inout FieldReader) -> Bool {
        for _ in 0..<reader.integer() {
            parcels.append(Parcel(reading: &reader))
            guard reader.isIntact else { return false }
        }
        for _ in 0..<reader.integer() {
            guard let gift = GiftNote(reading: &reader) else { return false }
            gifts.append(gift)
        }
        return reader.isIntact
    }
}
