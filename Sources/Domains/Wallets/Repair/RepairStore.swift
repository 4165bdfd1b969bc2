import EdgeMachine
import EdgeTypes

/// A wallet's rows in the store, added up.
public struct StoredWallet: Sendable {
    public var postedFen: Fen = 0
    public var balanceFen: Fen = 0
    public var heldFen: Fen = 0
    public var openHoldsFen: Fen = 0

    public init() {}

    /// True if the wallet needs no correction, unless credits are in transit.
    public func addsUp(_ wallet: WalletName) -> Bool {
        postedFen == balanceFen &+ heldFen && heldFen == openHoldsFen
            && (balanceFen >= 0 || wallet.kind == .external)
    }
}

/// The store as a repair reads it. All calls see it as of the same moment.
public protocol RepairStore {
    /// The sequence up to which a shard's log is deleted. See `TransitSummary.cutLimits`.
    func start(of shard: ShardID) -> UInt64
    /// The sequence of a shard's last entry.
    func end(of shard: ShardID) -> UInt64
    /// The entries that follow `sequence`, about `limit` of them. Empty at the end, and at a hole.
    func read(_ shard: ShardID, after sequence: UInt64, limit: Int) throws -> [StoredEntry]
    /// The wallets for which `StoredWallet.addsUp` is false.
    func differingWallets() throws -> [WalletName: StoredWallet]
    func balance(of wallet: WalletName) throws -> Fen
    /// By wallet: the sum of its fundings of a rain's escrow.
    func fundings(of escrow: WalletName) throws -> [WalletName: Fen]
    /// By wallet: when its oldest open hold without an expiry was made.
    func lastingHolds() throws -> [WalletName: UnixMs]
    func rows(_ query: RowQuery) throws -> [[Projection.Cell]]
}

/// Why the books cannot be repaired now.
public struct RepairError: Error, Sendable, CustomStringConvertible {
    public let description: String

    public init(_ description: String) { self.description = description }
}

extension StoredEntry {
    var walletRecord: DomainRecord? {
        guard case .record(let record) = entry, record.domain == WalletRecordType.domain else {
            return nil
        }
        return record
    }
}

extension RepairStore {
    /// Calls `body` with the wallets' records of a shard that follow `sequence`.
    func scan(
        _ shard: ShardID, after sequence: UInt64, _ body: (DomainRecord, EntryHeader) -> Void
    ) throws {
        try scanEntries(shard, after: sequence) { stored in
            if let record = stored.walletRecord { body(record, stored.header) }
        }
    }

    func scanEntries(_ shard: ShardID, after sequence: UInt64, _ body: (StoredEntry) -> Void) throws
    {
        guard sequence >= start(of: shard) else {
            throw RepairError("the store's log of shard \(shard) has just been cut; try again")
        }
        var last = sequence
        while last < end(of: shard) {
            let entries = try read(shard, after: last, limit: 4_096)
            guard let next = entries.last?.header.sequence else {
                throw RepairError("the store lacks the entry after \(last) of shard \(shard)")
            }
            for stored in entries { body(stored) }
            last = next
        }
    }

    /// A sequence that all entries since a time follow. A hole counts as old: only releases without
    /// wallets have left any. O(log entries) reads.
    func sequence(of shard: ShardID, beforeMs timeMs: UnixMs) throws -> UInt64 {
        var (low, high) = (start(of: shard), end(of: shard))
        // A loss skips billions of sequences, so the search first steps out from the start.
        var step: UInt64 = 0
        while low < high {
            let middle = low + min(step, (high - low) / 2)
            step = min(step, 1 << 56) * 16 + 16
            let next = try read(shard, after: middle, limit: 1).first?.header
            if let next, next.timeMs >= timeMs {
                high = middle
            } else {
                low = next?.sequence ?? middle + 1
            }
        }
        return low
    }
}
