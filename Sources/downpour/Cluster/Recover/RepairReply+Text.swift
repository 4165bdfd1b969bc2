import EdgeAdmin
import Quantities

extension RepairReply {
    /// The plan for people; empty if it has nothing to journal.
    var lines: [String] {
        correctionLines
            + Self.lines(
                undebited, "have lost their debits; each gets a case, which holds a priced order")
            + Self.lines(
                unrecorded, "have moved, and their orders have lost that; each gets a case")
            + Self.lines(lostReceipts, "have lost their receipts, which the nodes fetch again")
    }

    private static func lines(_ orders: [Order]?, _ what: String) -> [String] {
        guard let orders, !orders.isEmpty else { return [] }
        let total = Money.text(orders.reduce(0) { $0 + $1.fen })
        return ["\(orders.count) payments or refunds of orders (\(total)) \(what)"]
            + orders.map {
                let payer = $0.payer.isEmpty ? "its buyer" : $0.payer.debugDescription
                return
                    "  order \($0.order): \(Money.text($0.fen)) from \(payer) to \($0.payee.debugDescription)"
            }
    }

    var hasOrders: Bool { !(undebited + (unrecorded ?? []) + (lostReceipts ?? [])).isEmpty }

    private var correctionLines: [String] {
        guard !corrections.isEmpty || !shards.isEmpty else { return [] }
        var lines = [
            "the wallets need \(corrections.count) corrections, after a loss on \(shards.count) shards"
        ]
        guard !corrections.isEmpty else { return lines }
        let rows = [["WALLET", "BALANCE", "LOSS", "REASON"]] + corrections.map(Self.row)
        let widths = (0..<3).map { column in rows.map { $0[column].count }.max() ?? 0 }
        for row in rows {
            let gaps = (0..<3).map { String(repeating: " ", count: widths[$0] - row[$0].count) }
            lines.append("\(row[0])\(gaps[0])  \(gaps[1])\(row[1])  \(gaps[2])\(row[2])  \(row[3])")
        }
        return lines + ["\(lossWallet) pays \(Money.text(lossFen)) in all"]
    }

    private static func row(_ correction: RepairReply.Correction) -> [String] {
        func amount(_ fen: Int64) -> String { (fen > 0 ? "+" : "") + Money.text(fen) }
        // Users choose the ids of wallets, which may hold control characters.
        func name(_ id: String?) -> String {
            String((id ?? "").debugDescription.dropFirst().dropLast())
        }
        let reason = correction.reason
        let (peer, order) = (name(correction.peer), name(correction.order))
        let explanations: [String: String] = [
            "missing_credit": "a credit was lost, and its debit survived",
            "lost_debit": "its transfer to \(peer) was lost, and the credit survived",
            "doubled_credit": "a transfer from \(peer) was credited twice",
            "unbacked_credit": "it keeps credits whose debits were lost",
            "lost_rain": "its rain was lost, and \(peer) gets \(amount(correction.returnedFen))",
            "lost_charge": "it gets back a hold that order \(order) has lost",
            "lost_capture":
                "its hold (\(amount(correction.heldFen))) pays \(peer) for order \(order)",
            "missing_debit": "its winners were paid, and its debit was lost",
            "unposted_debit": "it was debited for wins that were lost",
            "lost_report": "a slice's report of what its rain has paid was lost",
            "overdrawn": "it has paid more than it has",
            "held_amount":
                "its held amount changes by \(amount(correction.heldFen)), to that of its holds",
        ]
        return [
            name(correction.wallet), amount(correction.fen), amount(correction.lossFen),
            explanations[reason] ?? reason,
        ]
    }
}
