import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The wallets of a shard's snapshot, for a store that goes on from it after a gap.
public struct WalletCheckpoint: Sendable {
    /// The kind and the peer of the posting that stands for a wallet's missing postings.
    public static let postingKind = "gap"
    public static let postingPeer = "external:gap"

    /// A wallet that is missing has nothing.
    public private(set) var wallets: [WalletName: (balanceFen: Fen, heldFen: Fen)] = [:]
    /// The keys of the shard's rows of `frozen_wallets`.
    public private(set) var frozen: [String] = []
    /// By table: complete rows, which replace the stored ones.
    public private(set) var rows: [String: [[Projection.Cell]]] = [:]
    /// By table: no entry after this sequence has changed a row that only the store keeps.
    public private(set) var lastChanges: [String: UInt64] = [:]

    /// For a shard that has never had a wallet.
    public init() {}

    /// Reads the wallets' section of a snapshot; nil if it is malformed.
    public init?(_ section: [UInt8], at header: EntryHeader) {
        var machine = WalletMachine(WalletSettings(), hasStore: true)
        var reader = FieldReader(section)
        guard machine.load(&reader), reader.isComplete else { return nil }
        for name in machine.accounts.wallets {
            wallets[name] = (machine.accounts.balance(of: name), machine.accounts.held(in: name))
        }
        for slot in machine.finance.frozen.slots {
            frozen.append(machine.finance.frozen[slot].name.description)
        }
        if machine.finance.isAllFrozen, header.shard == Freeze.leadingShard {
            frozen.append(Freeze.allName)
        }
        addRows(machine, header.shard)
        let hasReversals = machine.finance.done.count > 0
        lastChanges = [
            Projection.providerPayments.name: UInt64(clamping: machine.payments.forgottenThrough),
            Trade.table.name: UInt64(clamping: machine.trades.forgottenThrough),
            // An archived order cannot be refunded without its purchase.
            "orders": machine.charges.forgottenThrough,
            // A snapshot has too little of a reversal to make its row.
            Projection.reversals.name:
                hasReversals ? header.sequence : UInt64(clamping: machine.finance.forgottenAt),
        ]
    }

    private mutating func addRows(_ machine: borrowing WalletMachine, _ shard: ShardID) {
        for slot in machine.holds.slots {
            let row = machine.holds[slot]
            let cells = row.hold.cells(row.end?.how, endedMs: row.end?.timeMs ?? 0)
            add([.text(row.hold.id(on: shard).description)] + cells, to: Projection.holds)
        }
        for slot in machine.trades.rows.slots {
            add(machine.trades.rows[slot].trade.row, to: Trade.table)
        }
        for slot in machine.charges.purchases.slots {
            let purchase = machine.charges.purchases[slot]
            let texts = [purchase.order.text, "\(purchase.buyer)", "\(purchase.payee)"]
            add(texts.map(Projection.Cell.text), to: Projection.purchases)
        }
        for slot in machine.payments.rows.slots {
            let payment = machine.payments.rows[slot]
            var row = [payment.name.provider, payment.name.payment].map {
                Projection.Cell.text($0.description)
            }
            switch payment.purpose {
            case .order(let id): row += [.null, .text(id.description)]
            case .topUp(let name): row += [.text(name.description), .null]
            }
            row += [.integer(payment.fen), .integer(payment.timeMs)]
            add(row, to: Projection.providerPayments)
        }
    }

    private mutating func add(_ row: [Projection.Cell], to table: Projection.Table) {
        precondition(row.count == table.columns.count)
        rows[table.name, default: []].append(row)
    }

    /// The shard that writes a row of `wallets` or `frozen_wallets`; nil for a damaged key.
    public static func shard(ofKey key: String, of shards: Int) -> ShardID? {
        key == Freeze.allName ? Freeze.leadingShard : WalletName(key)?.shard(of: shards)
    }

    /// Where and in which second a hold was made; nil if the text is no hold's id.
    public static func origin(ofHold id: String) -> (shard: ShardID, timesMs: ClosedRange<UnixMs>)?
    {
        guard let hold = HoldID(Array(id.utf8)) else { return nil }
        let startMs = Int64(hold.seconds) * 1_000
        return (hold.shard, startMs...startMs + 999)
    }
}

extension TransferID {
    /// An id for a posting of a gap. No record has it, because records count their pairs from 1.
    public static func ofGap(_ index: Int, timeMs: UnixMs) -> TransferID {
        TransferID(timeMs: timeMs, shard: 0, sequence: UInt64(index), number: 0)
    }
}
