import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

extension Cashier {
    /// `WALLET.REVERSE`.
    public func reverse(_ given: CommandArguments) throws(ArgumentError) -> CashierProcedure {
        guard let id = TransferID(given.text("transfer") ?? "") else {
            throw ArgumentError("transfer must be the 29 digits that WALLET.FIND or HISTORY gives")
        }
        guard let request = given["request"] else { throw ArgumentError("request is required") }

        let wallet = given["wallet"] == nil ? nil : try given.wallet(at: 2, "WALLET")
        let fen = given["fen"] == nil ? nil : try given.fen(at: 3, "FEN")
        return CashierProcedure(self) { clerk in
            let reversal = TransferReversal(
                clerk: clerk, id: id, fen: fen, request: request, actor: given.actor, wallet: wallet
            )
            while true {
                if let reply = try clerk.once(reversal.run) { return reply }
            }
        }
    }
}

/// Reads a transfer's postings from the store, has its shard reverse them, and asks the payees' shards
/// for the debts. A reversal that has begun ends even if this procedure is lost.
///
/// A transfer is reversed in numbered parts. The procedure reads the earlier ones in order, and takes
/// the next number. The transfer's shard gives a number to one request only, and the others look again.
private struct TransferReversal {
    /// A part that is reversed already, with the key of its request.
    private typealias Part = (fen: Fen, debtFen: Fen, key: UInt64)

    let clerk: Clerk
    let id: TransferID
    /// Nil for all that is left.
    let fen: Fen?
    let request: [UInt8]
    let actor: Text64
    let wallet: WalletName?

    private var key: UInt64 { request.withUnsafeBytes { Hash64.bytes($0) } }

    /// Nil if another request has taken the next part.
    func run() throws -> CoreAnswer? {
        // The shard comes first, since the store would never catch up with an id that does not exist.
        let report = try clerk.report(on: id.shard, id.description)
        guard report.shard == id.shard, report.sequence >= id.sequence, id.sequence > 0 else {
            throw try missing()
        }
        let payer = try clerk.rows(FinanceQueries.transfer(id)).first?[1].text
        guard let owner = wallet?.description ?? payer else { throw try missing() }
        let (named, legs) = try clerk.once { try postings(of: owner) }
        if named.isGift {
            guard fen == nil else {
                throw Rejection(.badArgument, "a gift is reversed in full; leave out FEN")
            }
            return try reverseInFull(legs, checked: report.sequence)
        }
        let leg = named.leg
        var parts: [Part] = []
        while let part = try clerk.once({ try part(parts.count, of: leg) }) {
            parts.append(part)
            guard part.key == key else { continue }
            guard fen == nil || fen == part.fen else {
                throw Rejection(
                    .mismatch, "this request id has reversed \(part.fen) fen; use a new one")
            }
            return reply("repeat", of: leg, [part])
        }
        let restFen = try clerk.once {
            try setAside(named, after: parts.reduce(0) { $0 + $1.fen })
        }
        guard restFen > 0 else { return reply("already", of: leg, parts) }
        guard fen ?? 0 <= restFen else {
            throw Rejection(
                .badArgument,
                "\(fen ?? 0) fen exceed the \(restFen) fen that are left of transfer \(id)")
        }
        let next = [leg.part(parts.count, fen: fen ?? restFen)]
        let answer = try begin(next, checked: report.sequence)
        return answer.text("outcome") == "reversed" ? answer : nil
    }

    private func postings(of wallet: String) throws -> (named: StoredPosting, legs: [ReversalLeg]) {
        let all = try clerk.rows(FinanceQueries.postings(of: wallet, beside: id)).compactMap(
            StoredPosting.init)
        guard let named = all.first(where: { $0.leg.transfer == Text64(id.description) }) else {
            throw try missing()
        }
        guard named.isReversible else {
            throw Rejection(
                .badArgument,
                "transfer \(id) is of the kind \(named.kind); only transfers, top-ups, gifts and "
                    + "fees can be reversed, so refund it or make a new transfer")
        }
        // Only the giver has both parts of a gift.
        let payer = named.leg.payer.description
        if named.isGift, !payer.utf8.elementsEqual(wallet.utf8) { return try postings(of: payer) }
        return (named, all.map(\.leg))
    }

    private func part(_ number: Int, of leg: ReversalLeg) throws -> Part? {
        guard number < ReversalLeg.partLimit else {
            throw Rejection(.full, "transfer \(id) was reversed in \(number) parts, the most")
        }
        let name = leg.part(number, fen: 0).transfer.description
        let report = try clerk.report(on: leg.payee.shard(of: clerk.cashier.shards), name)
        if let debtFen = report.debtFen, report.reversedFen > 0 {
            return (report.reversedFen, debtFen, report.requestKey)
        }
        var query = FinanceQueries.reversal(of: name)
        let needed = report.debtFen == nil ? report.forgottenAt : report.sequence
        if needed > 0 { query.seen = (report.shard, needed) }
        guard let stored = try clerk.rows(query).first.flatMap(FinanceQueries.reversal) else {
            return nil
        }
        return (stored.fen, stored.debtFen, try requestKey(of: stored.id))
    }

    private func requestKey(of reversal: TransferID) throws -> UInt64 {
        let row = try clerk.rows(FinanceQueries.transfer(reversal)).first
        return UInt64(bitPattern: row.flatMap(FinanceQueries.requestKey) ?? 0)
    }

    /// Keeps refunds from giving the same money back, and returns the most that can be reversed now.
    private func setAside(_ posting: StoredPosting, after reversedFen: Fen) throws -> Fen {
        let (leg, restFen) = (posting.leg, posting.leg.fen - reversedFen)
        guard case .text(let memo) = posting.memo else { return restFen }
        if posting.kind == "fee", Cashier.order(memo) != nil {
            let shares = try clerk.change(clerk.feeShares(of: memo, in: leg.payee.description)) {
                let freeFen = restFen - $0.takenFen
                // Otherwise this request is going to be rejected.
                if fen ?? 1 <= freeFen { $0.setAside(totalFen: reversedFen + (fen ?? freeFen)) }
            }
            return restFen - shares.takenFen
        }
        guard posting.isTopUp else { return restFen }
        let provider = String(leg.payer.description.dropFirst("external:".count))
        let receipt = try clerk.receipt(of: memo, under: [provider])
        guard receipt?.state != .pending else {
            throw Rejection(.tryAgain, "the top-up is still being booked; try again")
        }
        // A top-up of an earlier release has no receipt.
        guard let receipt, receipt.state == .paid else { return restFen }
        return try setAside(in: receipt, after: reversedFen)
    }

    /// The receipt keeps the total, so a retry sets nothing more aside.
    private func setAside(in known: PaymentReceipt, after reversedFen: Fen) throws -> Fen {
        func reservedFen(_ receipt: PaymentReceipt) -> Fen {
            receipt.settledFen - receipt.totalFen(.reversed) - reversedFen
        }
        func reported(in receipt: PaymentReceipt) -> PaymentReceipt.Refund? {
            receipt.refunds.first { $0.outcome == .alone && $0.fen == fen }
        }
        let saved = try clerk.change(known) { receipt in
            guard receipt.state == .paid, reported(in: receipt) == nil else { return }
            receipt.setAside(fen.map { $0 - reservedFen(receipt) } ?? receipt.restFen)
        }
        if let fen, reservedFen(saved) < fen, let booked = reported(in: saved) {
            throw Rejection(
                .mismatch,
                "the provider's refund \(booked.id) of \(fen) fen is booked already; to "
                    + "reverse as much again, do so in two parts")
        }
        // A program may record a refund after its provider has reported it.
        if saved.settledFen > 0 || saved.restFen > 0
            || saved.totalFen(.alone, .noted, .moved) == saved.fen
        {
            return reservedFen(saved) + saved.restFen
        }
        for refund in saved.refunds
        where try refund.counts && clerk.find(refund.id).state != .succeeded {
            throw Rejection(
                .tryAgain,
                "the top-up's refund \(refund.id) is pending; try again once it has ended")
        }
        throw Rejection(.badArgument, "the top-up was refunded in full; see receipt \(saved.id)")
    }

    /// Looks for a reversal that has left memory, and begins one if there is none.
    private func reverseInFull(_ legs: [ReversalLeg], checked: UInt64) throws -> CoreAnswer {
        let earlier = try legs.compactMap(clerk.reversal)
        guard let stored = earlier.compactMap(\.storedID).last else {
            return try begin(legs, checked: checked)
        }
        guard earlier.count == legs.count else { throw unfinished }
        return reply(
            .text(try requestKey(of: stored) == key ? "repeat" : "already"), legs,
            earlier.map(\.debtFen))
    }

    /// - Parameter checked: the sequence of the transfer's shard before the search for earlier reversals.
    private func begin(_ legs: [ReversalLeg], checked: UInt64) throws -> CoreAnswer {
        let answer = try clerk.send(
            .reversalBegin, ["shard": String(id.shard), "checked": String(checked)],
            bytes: ["request": request, "legs": ReversalLeg.encode(legs), "actor": actor.bytes])
        guard case .array(let items) = answer.value, items.count == legs.count + 1 else {
            throw unfinished
        }
        let debtsFen: [Fen] = try zip(legs, items.dropFirst()).map { leg, item in
            guard case .integer(let shard) = item else { throw unfinished }
            let report = try clerk.ifPossible {
                try clerk.report(on: ShardID(clamping: shard), leg.transfer.description)
            }
            guard let debtFen = report?.debtFen else { throw unfinished }
            return debtFen
        }
        return reply(items[0], legs, debtsFen)
    }

    // MARK: Replies

    private func missing() throws -> Rejection {
        let advice = wallet == nil ? "or name one of its wallets with WALLET" : "and WALLET"
        let exported = try FinanceQueries.exportedAdvice(clerk.rows(FinanceQueries.exportHorizon))
        return Rejection(
            .noTransfer, "there is no transfer \(id); check the id, \(advice)\(exported)")
    }

    private var unfinished: Rejection {
        Rejection(
            .unknown,
            "the reversal of \(id) waits for its payee's shard; repeat it to see the result")
    }

    private func reply(_ outcome: String, of leg: ReversalLeg, _ parts: [Part]) -> CoreAnswer {
        var total = leg
        total.fen = parts.reduce(0) { $0 + $1.fen }
        return reply(.text(outcome), [total], [parts.reduce(0) { $0 + $1.debtFen }])
    }

    private func reply(_ outcome: Value, _ legs: [ReversalLeg], _ debtsFen: [Fen]) -> CoreAnswer {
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

        return .body(body)
    }
}

extension Clerk {
    /// Nil unless a leg is reversed. `storedID` is set if only the store has the reversal.
    func reversal(of leg: ReversalLeg) throws -> (debtFen: Fen, storedID: TransferID?)? {
        let report = try report(on: leg.payee.shard(of: cashier.shards), leg.transfer.description)
        if let debtFen = report.debtFen { return (debtFen, nil) }
        var query = FinanceQueries.reversal(of: leg.transfer.description)
        if report.forgottenAt > 0 { query.seen = (report.shard, report.forgottenAt) }
        return try rows(query).first.flatMap(FinanceQueries.reversal).map { ($0.debtFen, $0.id) }
    }
}
