import EdgeMachine
import EdgeTypes
import Wallets

/// `WALLET.FIND`: asks the payer's shard whether it remembers a request, and the store what the
/// request did. So a store that lags never makes an acknowledged request look unknown.
public struct RequestFind: Procedure {
    private enum State {
        case askingShard
        /// The queries to try if this one finds nothing.
        case findingTransfer(ArraySlice<RowQuery>)
        case readingPostings
        case readingReversal
        case readingHorizon
    }

    private var state = State.askingShard
    private let wallet: WalletName
    private let request: [UInt8]
    private var fields: [String: Value] = ["found": .integer(0)]

    public init(_ given: CommandArguments) throws(ArgumentError) {
        wallet = try given.wallet(at: 0, "wallet")
        guard let id = given["request"] else { throw ArgumentError("request is required") }
        request = id
    }

    public func start() -> ProcedureStep {
        .send(
            WalletCommand.requestSeek.declared,
            ["wallet": Array(wallet.description.utf8), "request": request])
    }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        guard case .body(let body) = answer, let rows = answer.storedRows else {
            return .reply(answer.ofRead)
        }
        switch state {
        case .askingShard: return SoughtRequest(body).map { search($0) } ?? reply
        case .findingTransfer(let others):
            guard let row = rows.first, let id = row[0].text.flatMap({ TransferID($0) }) else {
                return tryNext(others)
            }
            fields["found"] = .integer(1)
            (fields["actor"], fields["at"]) = (row[2].replyValue, .integer(id.timeMs))
            state = .readingPostings
            return .readRows(FinanceQueries.postings(of: wallet.description, beside: id))
        case .readingPostings:
            let postings = rows.compactMap(StoredPosting.init).filter { $0.leg.payer == wallet }
            guard let first = postings.first else { return readHorizon() }
            fields["transfer"] = .text(first.leg.transfer.description)
            fields["to"] = .text(first.leg.payee.description)
            fields["fen"] = .integer(postings.reduce(0) { $0 + $1.leg.fen })
            (fields["kind"], fields["memo"]) = (.text(first.kind), first.memo)
            state = .readingReversal
            return .readRows(FinanceQueries.reversal(of: first.leg.transfer.description))
        case .readingReversal:
            fields["reversal"] = rows.first?[1].replyValue
            return reply
        case .readingHorizon:
            fields["exported_before"] = FinanceQueries.exportedBeforeMs(rows).map(Value.integer)
            return reply
        }
    }

    /// What the store lacks may have been exported.
    private mutating func readHorizon() -> ProcedureStep {
        state = .readingHorizon
        return .readRows(FinanceQueries.exportHorizon)
    }

    private mutating func search(_ sought: SoughtRequest) -> ProcedureStep {
        var queries = sought.keys.map {
            FinanceQueries.transfer(key: $0, of: wallet, sinceMs: sought.sinceMs ?? 0)
        }
        if let hold = sought.hold {
            (fields["found"], fields["hold"]) = (.integer(1), .text(hold))
        } else if sought.sinceMs != nil, var current = queries.first {
            fields["found"] = .integer(1)
            // It comes second, because the store of a busy shard is seldom up to date.
            current.seen = sought.seen
            queries.append(current)
        }
        return tryNext(queries[...])
    }

    private mutating func tryNext(_ queries: ArraySlice<RowQuery>) -> ProcedureStep {
        guard let query = queries.first else {
            return fields["hold"] == nil ? readHorizon() : reply
        }
        state = .findingTransfer(queries.dropFirst())
        return .readRows(query)
    }

    private var reply: ProcedureStep {
        .reply(.body(.map(FinanceQueries.foundKeys.map { .init($0, fields[$0] ?? .null) })))
    }
}
