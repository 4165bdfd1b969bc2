import EdgeMachine
import EdgeTypes
import Wallets

/// What goes back to a provider is at most what came from it and was not spent.
extension Cashier {
    private static let mostPages = 200

    /// `then` gets true if the wallet is frozen or has a debt, so that its payouts must stop.
    func isStopped(_ wallet: String, then: @escaping @Sendable (Bool) -> Flow) -> Flow {
        Flow(
            .send(WalletCommand.info.declared, ["wallet": Array(wallet.utf8)]),
            body: { info in
                guard case .map(let fields) = info else { return then(false) }
                return then(fields.contains { $0.key == "frozen" || $0.key == "debt" })
            })
    }

    /// Adds a new refund or payout. The refund of a top-up is first compared with the wallet's
    /// postings, and the shard then checks that the wallet keeps its other money.
    func addIfItMayLeave(_ new: Trade, from wallet: WalletName, then: @escaping Next) -> Flow {
        guard hasAllPostings, new.kind == .refund, wallet.kind != .platform else {
            return add(new, then: then)
        }
        return load(new.id) { known, checked in
            if let known { return then(known) }
            // The top-up is posted by its receipt's shard, and all debits by the wallet's.
            let logs = [Trade.shard(ofID: new.receipt, of: shards), wallet.shard(of: shards)]
            return readSources(of: wallet, after: logs[...]) { sources in
                let provider = "external:" + new.provider
                let leavableFen = sources.leavableFen(to: provider)
                guard new.fen > leavableFen else {
                    let keptFen = sources.keptFen(from: provider)
                    return add(new, checked: checked, keeping: keptFen, then: then)
                }
                // Another copy of this request may have made the refund meanwhile.
                let text = FundSources.excess(new, leavableFen: leavableFen)
                return load(new.id) { known, _ in known.map(then) ?? .fail(.insufficient, text) }
            }
        }
    }

    /// Waits until the store has all that these shards have journaled, and reads the postings.
    private func readSources(
        of wallet: WalletName, after logs: ArraySlice<ShardID>,
        then: @escaping @Sendable (FundSources) -> Flow
    ) -> Flow {
        guard let shard = logs.first else {
            return readPage(0, of: wallet, into: FundSources(), then: then)
        }
        let given = ["shard": Array(String(shard).utf8), "transfer": Array("0".utf8)]
        return Flow(
            .send(WalletCommand.reversalReport.declared, given),
            next: { answer in
                guard case .body(let value) = answer, let report = ReversalReport(value) else {
                    return .reply(answer.ofRead)
                }
                var query = FundSources().nextPage(of: wallet)
                query.limit = 1
                if report.sequence > 0 { query.seen = (report.shard, report.sequence) }
                return readPostings(query) { _ in
                    readSources(of: wallet, after: logs.dropFirst(), then: then)
                }
            })
    }

    private func readPage(
        _ number: Int, of wallet: WalletName, into sources: FundSources,
        then: @escaping @Sendable (FundSources) -> Flow
    ) -> Flow {
        guard number < Self.mostPages else {
            return .fail(
                .badArgument,
                "wallet \(wallet) has too many postings to trace its top-ups; use PAYOUT.CREATE")
        }
        return readPostings(sources.nextPage(of: wallet)) { rows in
            var next = sources
            next.add(page: rows)
            guard rows.count == FundSources.pageRows else { return then(next) }
            return readPage(number + 1, of: wallet, into: next, then: then)
        }
    }

    private func readPostings(
        _ query: RowQuery, then: @escaping @Sendable ([[Projection.Cell]]) -> Flow
    ) -> Flow {
        Flow(.readRows(query), next: { $0.storedRows.map(then) ?? .reply($0.ofRead) })
    }
}
