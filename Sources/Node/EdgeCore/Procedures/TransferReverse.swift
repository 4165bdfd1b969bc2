import EdgeMachine
import EdgeTypes
import Wallets

/// `WALLET.REVERSE`: reads a transfer's postings from the store, has its shard reverse them, and asks
/// the payees' shards for the debts. A reversal that has begun ends even if this procedure is lost.
public struct TransferReverse: Procedure {
    private enum State {
        /// Comes first, since the store would never catch up with an id that does not exist.
        case checkingID
        case findingPayer
        case readingPostings(of: String)
        case chargingBack(Flow)
        case beginning
        case readingDebts
    }

    private var state = State.checkingID
    private let id: TransferID
    private let request: [UInt8]
    private let actor: Text64
    private let wallet: WalletName?
    private let cashier: Cashier
    private var legs: [ReversalLeg] = []
    private var outcome = Value.null
    /// By leg.
    private var shards: [Int64] = []
    private var debtsFen: [Fen] = []

    public init(_ given: CommandArguments, cashier: Cashier) throws(ArgumentError) {
        self.cashier = cashier
        guard let id = TransferID(given.text("transfer") ?? "") else {
            throw ArgumentError("transfer must be the 29 digits that WALLET.FIND or HISTORY gives")
        }
        guard let request = given["request"] else { throw ArgumentError("request is required") }
        (self.id, self.request, actor) = (id, request, given.actor)
        wallet = given["wallet"] == nil ? nil : try given.wallet(at: 2, "WALLET")
    }

    public func start() -> ProcedureStep { report(on: Int64(id.shard), Text64(id.description)) }

    private func report(on shard: Int64, _ transfer: Text64) -> ProcedureStep {
        .send(
            WalletCommand.reversalReport.declared,
            ["shard": Array(String(shard).utf8), "transfer": transfer.bytes])
    }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        if case .chargingBack(var flow) = state {
            let step = flow.resume(with: answer)
            state = .chargingBack(flow)
            guard case .reply(.body(.integer(let fen))) = step else { return step }
            legs[0].fen = fen
            return reverseLegs()
        }
        guard case .body(.array(let items)) = answer, let rows = answer.storedRows else {
            return switch state {
            case .checkingID, .findingPayer, .readingPostings: .reply(answer.ofRead)
            case .chargingBack, .beginning: .reply(answer)
            case .readingDebts: unfinished
            }
        }
        switch state {
        case .checkingID:
            guard items.count == 3, items[0] == .integer(Int64(id.shard)),
                case .integer(let sequence) = items[1], sequence >= id.sequence, id.sequence > 0
            else { return missing }
            state = .findingPayer
            return .readRows(FinanceQueries.transfer(id))
        case .findingPayer:
            guard let name = wallet?.description ?? rows.first?[1].text else { return missing }
            return readPostings(of: name)
        case .readingPostings(let name): return begin(rows.compactMap(StoredPosting.init), of: name)
        case .chargingBack: preconditionFailure("the flow has taken the reply")
        case .beginning:
            outcome = items.first ?? .null
            for case .integer(let shard) in items.prefix(legs.count + 1) { shards.append(shard) }
            state = .readingDebts
        case .readingDebts:
            guard case .integer(let fen)? = items.last else { return unfinished }
            debtsFen.append(fen)
        }
        let next = debtsFen.count
        return next < shards.count ? report(on: shards[next], legs[next].transfer) : reply
    }

    private mutating func readPostings(of wallet: String) -> ProcedureStep {
        state = .readingPostings(of: wallet)
        return .readRows(FinanceQueries.postings(of: wallet, beside: id))
    }

    private mutating func begin(_ postings: [StoredPosting], of wallet: String) -> ProcedureStep {
        guard let named = postings.first(where: { $0.leg.transfer == Text64(id.description) })
        else { return missing }
        guard named.isReversible else {
            let text =
                "transfer \(id) is of the kind \(named.kind); only transfers, top-ups, gifts and "
                + "fees can be reversed, so refund it or make a new transfer"
            return .reply(.error(.badArgument, text))
        }
        // Only the giver has both parts of a gift.
        let payer = named.leg.payer.description
        if named.isGift, !payer.utf8.elementsEqual(wallet.utf8) { return readPostings(of: payer) }
        legs = named.isGift ? postings.map(\.leg) : [named.leg]
        guard named.isTopUp, case .text(let payment) = named.memo else { return reverseLegs() }
        let provider = String(payer.dropFirst("external:".count))
        let flow = cashier.chargeBack(
            PaymentReport(provider: provider, transaction: payment, fen: named.leg.fen)
        ) { .reply(.body(.integer($0))) }
        state = .chargingBack(flow)
        return flow.start()
    }

    private mutating func reverseLegs() -> ProcedureStep {
        state = .beginning
        return .send(
            WalletCommand.reversalBegin.declared,
            [
                "shard": Array(String(id.shard).utf8), "request": request,
                "legs": ReversalLeg.encode(legs), "actor": actor.bytes,
            ])
    }

    private var missing: ProcedureStep {
        let advice = wallet == nil ? "or name one of its wallets with WALLET" : "and WALLET"
        return .reply(.error(.noTransfer, "there is no transfer \(id); check the id, \(advice)"))
    }

    private var unfinished: ProcedureStep {
        let text = "the reversal of \(id) waits for its payee's shard; repeat it to see the result"
        return .reply(.error(.unknown, text))
    }

    private var reply: ProcedureStep {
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
