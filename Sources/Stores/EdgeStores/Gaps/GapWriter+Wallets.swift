import EdgeLedger
import EdgeMachine
import EdgeTypes
import Wallets

extension GapWriter {
    /// Postings are left to `GapRepair.balance`, because a shard also posts to others' wallets.
    func writeWallets(shards: Int) throws {
        try writeBalances(shards: shards)
        try writeFreezes(shards: shards)
        try endHolds()
        for (table, rows) in wallets.rows { try ProjectedTables.write(rows, into: table, engine) }
    }

    /// Both tables are additive, so they get the differences.
    private func writeBalances(shards: Int) throws {
        var changes = wallets.wallets
        let all = PagedQuery(
            select: "SELECT wallet, balance, held FROM wallets", key: [("wallet", true)])
        try engine.read(all) { row in
            guard let name = WalletName(row.text(0)), name.shard(of: shards) == gap.shard else {
                return
            }
            let (balanceFen, heldFen) = changes[name] ?? (0, 0)
            changes[name] = (balanceFen &- row.integer(1), heldFen &- row.integer(2))
        }
        var rows: [[Projection.Cell]] = []
        var transitFen: Fen = 0
        for (name, change) in changes where change != (0, 0) {
            rows.append([.text("\(name)"), .integer(change.balanceFen), .integer(change.heldFen)])
            transitFen &-= change.balanceFen &+ change.heldFen
        }
        guard !rows.isEmpty else { return }
        try ProjectedTables.write(rows, into: "wallets", engine)
        let transit = [Int64(gap.shard), transitFen, 0].map(Projection.Cell.integer)
        try ProjectedTables.write([transit], into: "wallet_transit", engine)
    }

    private func writeFreezes(shards: Int) throws {
        var stored: Set<String> = []
        try engine.read("SELECT wallet FROM frozen_wallets", []) { row in
            let key = row.text(0)
            if WalletCheckpoint.shard(ofKey: key, of: shards) == gap.shard { stored.insert(key) }
        }
        for key in stored.subtracting(wallets.frozen) {
            try engine.queue("DELETE FROM frozen_wallets WHERE wallet = ?", [.text(key)])
        }
        let rows: [[Projection.Cell]] = wallets.frozen.filter { !stored.contains($0) }.map {
            [.text($0), .null, .null, .integer(gap.timesMs.upperBound)]
        }
        try ProjectedTables.write(rows, into: "frozen_wallets", engine)
    }

    /// Marks the shard's open holds as ended in an unknown way. The snapshot's rows then replace
    /// those that it still has.
    private func endHolds() throws {
        var open: [String] = []
        try engine.read("SELECT hold FROM holds WHERE state = 'held'", []) { row in
            let id = row.text(0)
            if WalletCheckpoint.origin(ofHold: id)?.shard == gap.shard { open.append(id) }
        }
        for id in open {
            try engine.queue(
                "UPDATE holds SET state = 'gap', ended_at = ? WHERE hold = ?",
                [.integer(gap.timesMs.upperBound), .text(id)])
        }
    }
}
