import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// `WALLET.REVERSE`: reads a transfer's postings from the store, has its shard reverse them, and asks
/// the payees' shards for the debts. A reversal that has begun ends even if this flow is lost.
///
/// A transfer is reversed in numbered parts. The flow reads the earlier ones in order, and takes the
/// next number. The transfer's shard gives a number to one request only, and the others look again.
public struct TransferReverse: Sendable {
    private typealias Row = FinanceQueries.Row

    /// A part that is reversed already.
    private struct Part {
        var fen: Fen
        var debtFen: Fen
        /// The key of its request.
        var key: UInt64
    }

    private let id: TransferID
    /// Nil for all that is left.
    private let fen: Fen?
    private let request: [UInt8]
    private let actor: Text64
    private let wallet: WalletName?
    private let cashier: Cashier
    /// The sequence of the transfer's shard before the search for an earlier reversal.
    private var checked: UInt64 = 0
    private var legs: [ReversalLeg] = []
    /// True if the cluster's version allows parts, and the transfer is not a gift.
    private var hasParts = false

    private var key: UInt64 { request.withUnsafeBytes { Hash64.bytes($0) } }

    public init(_ given: CommandArguments, cashier: Cashier) throws(ArgumentError) {
        self.cashier = cashier
        guard let id = TransferID(given.text("transfer") ?? "") else {
            throw ArgumentError("transfer must be the 29 digits that WALLET.FIND or HISTORY gives")
        }
        guard let request = given["request"] else { throw ArgumentError("request is required") }
        (self.id, self.request, actor) = (id, request, given.actor)
        wallet = given["wallet"] == nil ? nil : try given.wallet(at: 2, "WALLET")
        fen = given["fen"] == nil ? nil : try given.fen(at: 3, "FEN")
    }

    /// The shard comes first, since the store would never catch up with an id that does not exist.
    public var flow: Flow {
        report(on: id.shard, Text64(id.description)) { report in
            guard report.shard == id.shard, report.sequence >= id.sequence, id.sequence > 0 else {
                return missing
            }
            guard fen == nil || report.part != nil else {
                return .fail(
                    .tryAgain, "FEN needs the new release on all nodes; finish the upgrade")
            }
            var next = self
            (next.checked, next.hasParts) = (report.sequence, report.part != nil)
            return read(FinanceQueries.transfer(id)) { [next] rows in
                (wallet?.description ?? rows.first?[1].text).map(next.readPostings) ?? missing
            }
        }
    }

    private func readPostings(of wallet: String) -> Flow {
        read(FinanceQueries.postings(of: wallet, beside: id)) { rows in
            let postings = rows.compactMap(StoredPosting.init)
            guard let named = postings.first(where: { $0.leg.transfer == Text64(id.description) })
            else { return missing }
            guard named.isReversible else {
                return .fail(
                    .badArgument,
                    "transfer \(id) is of the kind \(named.kind); only transfers, top-ups, gifts and "
                        + "fees can be reversed, so refund it or make a new transfer")
            }
            // Only the giver has both parts of a gift.
            let payer = named.leg.payer.description
            if named.isGift, !payer.utf8.elementsEqual(wallet.utf8) {
                return readPostings(of: payer)
            }
            guard named.isGift else {
                return hasParts ? findParts(of: named, []) : reverseNext(of: named, after: [])
            }
            guard fen == nil else {
                return .fail(.badArgument, "a gift is reversed in full; leave out FEN")
            }
            var next = self
            (next.legs, next.hasParts) = (postings.map(\.leg), false)
            return next.findEarlier(debtsFen: [], reversal: nil)
        }
    }

    // MARK: Parts

    /// Reads the part after `parts`, until there is none or one is this request's.
    private func findParts(of posting: StoredPosting, _ parts: [Part]) -> Flow {
        guard parts.count < ReversalLeg.partLimit else {
            return .fail(.full, "transfer \(id) was reversed in \(parts.count) parts, the most")
        }
        let leg = posting.leg
        return readPart(leg.part(parts.count, fen: 0)) { part in
            guard let part else { return reverseNext(of: posting, after: parts) }
            guard part.key == key else { return findParts(of: posting, parts + [part]) }
            guard fen == nil || fen == part.fen else {
                return .fail(
                    .mismatch, "this request id has reversed \(part.fen) fen; use a new one")
            }
            return reply("repeat", of: leg, [part])
        }
    }

    private func readPart(_ leg: ReversalLeg, then: @escaping @Sendable (Part?) -> Flow) -> Flow {
        report(on: leg.payee.shard(of: cashier.shards), leg.transfer) { report in
            if let debtFen = report.debtFen, let part = report.part, part.fen > 0 {
                return then(Part(fen: part.fen, debtFen: debtFen, key: part.key))
            }
            var query = FinanceQueries.reversal(of: leg.transfer.description)
            let needed = report.debtFen == nil ? report.forgottenAt : report.sequence
            if needed > 0 { query.seen = (report.shard, needed) }
            return read(query) { rows in
                guard let stored = rows.first.flatMap(FinanceQueries.reversal) else {
                    return then(nil)
                }
                return read(FinanceQueries.transfer(stored.id)) { rows in
                    let key = UInt64(bitPattern: rows.first.flatMap(FinanceQueries.requestKey) ?? 0)
                    return then(Part(fen: stored.fen, debtFen: stored.debtFen, key: key))
                }
            }
        }
    }

    private func reverseNext(of posting: StoredPosting, after parts: [Part]) -> Flow {
        let (leg, reversedFen) = (posting.leg, parts.reduce(0) { $0 + $1.fen })
        let reverse: @Sendable (Fen) -> Flow = { restFen in
            guard restFen > 0 else { return reply("already", of: leg, parts) }
            guard fen ?? 0 <= restFen else {
                return .fail(
                    .badArgument,
                    "\(fen ?? 0) fen exceed the \(restFen) fen that are left of transfer \(id)")
            }
            var next = self
            next.legs = [leg.part(parts.count, fen: fen ?? restFen)]
            return hasParts ? next.begin() : next.findEarlier(debtsFen: [], reversal: nil)
        }
        if hasParts, posting.kind == "fee", case .text(let order) = posting.memo,
            Cashier.order(order) != nil
        {
            let shares = cashier.feeShares(of: order, in: leg.payee.description)
            return close(shares, unreversedFen: leg.fen - reversedFen, then: reverse)
        }
        guard posting.isTopUp, case .text(let payment) = posting.memo else {
            return reverse(leg.fen - reversedFen)
        }
        let provider = String(leg.payer.description.dropFirst("external:".count))
        let topUp = PaymentReport(provider: provider, transaction: payment, fen: leg.fen)
        return cashier.chargeBack(topUp, after: reversedFen, fen: fen, then: reverse)
    }

    /// Keeps later refunds from taking their shares of an order's fee, unless this request is going
    /// to be rejected. `then` gets what the earlier ones have left.
    private func close(
        _ shares: FeeShares, unreversedFen: Fen, then: @escaping @Sendable (Fen) -> Flow
    ) -> Flow {
        let edit: @Sendable (inout Trade) -> Void = {
            var shares = FeeShares($0)
            if fen ?? 1 <= unreversedFen - shares.takenFen { shares.close() }
            $0 = shares.trade
        }
        return cashier.add(shares.trade) { known in
            cashier.change(known, edit) { then(unreversedFen - FeeShares($0).takenFen) }
        }
    }

    private func reply(_ outcome: String, of leg: ReversalLeg, _ parts: [Part]) -> Flow {
        var next = self
        next.legs = [leg]
        next.legs[0].fen = parts.reduce(0) { $0 + $1.fen }
        return next.reply(.text(outcome), [parts.reduce(0) { $0 + $1.debtFen }])
    }

    // MARK: Legs

    /// Looks, leg by leg, for a reversal that has left memory, and begins one if there is none.
    ///
    /// - Parameters:
    ///   - debtsFen: of the legs so far; nil for one that is not reversed.
    ///   - reversal: the id of a reversal that only the store has.
    private func findEarlier(debtsFen: [Fen?], reversal: TransferID?) -> Flow {
        guard debtsFen.count < legs.count else {
            guard let reversal else { return begin() }
            guard !debtsFen.contains(nil) else { return unfinished }
            return read(FinanceQueries.transfer(reversal)) { rows in
                let isRepeat = rows.first.map(FinanceQueries.requestKey) == Int64(bitPattern: key)
                return reply(.text(isRepeat ? "repeat" : "already"), debtsFen.compactMap { $0 })
            }
        }
        let leg = legs[debtsFen.count]
        return report(on: leg.payee.shard(of: cashier.shards), leg.transfer) { report in
            if let fen = report.debtFen {
                return findEarlier(debtsFen: debtsFen + [fen], reversal: reversal)
            }
            var query = FinanceQueries.reversal(of: leg.transfer.description)
            if report.forgottenAt > 0 { query.seen = (report.shard, report.forgottenAt) }
            return read(query) { rows in
                let stored = rows.first.flatMap(FinanceQueries.reversal)
                return findEarlier(
                    debtsFen: debtsFen + [stored?.debtFen], reversal: stored?.id ?? reversal)
            }
        }
    }

    private func begin() -> Flow {
        let given = [
            "shard": Array(String(id.shard).utf8), "request": request,
            "legs": ReversalLeg.encode(legs), "checked": Array(String(checked).utf8),
            "actor": actor.bytes,
        ]
        return Flow(
            .send(WalletCommand.reversalBegin.declared, given),
            body: { value in
                guard case .array(let items) = value, let outcome = items.first else {
                    return unfinished
                }
                var shards: [ShardID] = []
                for case .integer(let shard) in items { shards.append(ShardID(clamping: shard)) }
                return readDebts(on: shards, outcome, debtsFen: []).then {
                    guard case .error(let code, _) = $0, code != .badArgument, code != .mismatch
                    else { return .reply($0) }
                    return unfinished
                }
            })
    }

    /// - Parameter shards: by leg.
    private func readDebts(on shards: [ShardID], _ outcome: Value, debtsFen: [Fen]) -> Flow {
        guard shards.count == legs.count else { return unfinished }
        let next = debtsFen.count
        guard next < legs.count else {
            // An earlier call has taken this part, and may have had another amount.
            return hasParts && outcome != .text("reversed") ? flow : reply(outcome, debtsFen)
        }
        return report(on: shards[next], legs[next].transfer) { report in
            report.debtFen.map { readDebts(on: shards, outcome, debtsFen: debtsFen + [$0]) }
                ?? unfinished
        }
    }

    // MARK: Steps

    private func report(
        on shard: ShardID, _ transfer: Text64, then: @escaping @Sendable (ReversalReport) -> Flow
    ) -> Flow {
        let given = ["shard": Array(String(shard).utf8), "transfer": transfer.bytes]
        return Flow(
            .send(WalletCommand.reversalReport.declared, given),
            next: { answer in
                guard case .body(let value) = answer, let report = ReversalReport(value) else {
                    return .reply(answer.ofRead)
                }
                return then(report)
            })
    }

    private func read(_ query: RowQuery, then: @escaping @Sendable ([Row]) -> Flow) -> Flow {
        Flow(.readRows(query), next: { $0.storedRows.map(then) ?? .reply($0.ofRead) })
    }

    // MARK: Replies

    private var missing: Flow {
        let advice = wallet == nil ? "or name one of its wallets with WALLET" : "and WALLET"
        let text = "there is no transfer \(id); check the id, \(advice)"
        return read(FinanceQueries.exportHorizon) {
            .fail(.noTransfer, text + FinanceQueries.exportedAdvice($0))
        }
    }

    private var unfinished: Flow {
        .fail(
            .unknown,
            "the reversal of \(id) waits for its payee's shard; repeat it to see the result")
    }

    private func reply(_ outcome: Value, _ debtsFen: [Fen]) -> Flow {
        let debtors = zip(legs, debtsFen).filter { $1 > 0 }.map { leg, fen in
            Value.map([
                .init("wallet", .text(leg.payee.description)),
                .init("debt_wallet", .text(leg.payee.debtWallet.description)),
                .init("fen", .integer(fen)),
            ])
        }
        let fen = legs.reduce(0) { $0 + $1.fen }
        let body = Value.map([
            .init("outcome", outcome), .init("fen", .integer(fen)),
            .init("debt", .integer(debtsFen.reduce(0, +))), .init("debtors", .array(debtors)),
            .init("to", .text(legs[0].payer.description)),
        ])
        return .reply(.body(body))
    }
}
