import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// The steps that go to wallets, pools, the store and providers.
extension Clerk {
    func send(
        _ command: WalletCommand, _ texts: [String: String],
        bytes: @autoclosure () -> [String: [UInt8]] = [:]
    ) throws -> CoreAnswer {
        try perform(
            .send(command.declared, texts.mapValues { Array($0.utf8) }.merging(bytes()) { $1 }))
    }

    func rows(_ query: RowQuery) throws -> [[Projection.Cell]] {
        try once { try reading { try perform(.readRows(query)).storedRows ?? [] } }
    }

    func wallet(_ name: String) throws -> (balanceFen: Fen, isFrozen: Bool, hasDebt: Bool) {
        let info = try send(.info, ["wallet": name])
        return (info.number("balance") ?? 0, info.text("frozen") != nil, info.number("debt") != nil)
    }

    /// A shard's last entry, and what it knows of a transfer's reversal.
    func report(on shard: ShardID, _ transfer: String = "0") throws -> ReversalReport {
        let answer = try reading {
            try send(.reversalReport, ["shard": String(shard), "transfer": transfer])
        }
        guard let report = ReversalReport(answer.value) else {
            throw Rejection(.tryAgain, "the reply of shard \(shard) is malformed")
        }
        return report
    }

    /// Reads the store once it has all that a shard has journaled so far.
    func rows(_ query: RowQuery, after shard: ShardID) throws -> [[Projection.Cell]] {
        var query = query
        let report = try report(on: shard)
        if report.sequence > 0 { query.seen = (report.shard, report.sequence) }
        return try rows(query)
    }

    func ask(_ call: ProviderCall, _ record: some TradeRecord) throws -> ProviderResult {
        try once {
            let answer: CoreAnswer
            do { answer = try perform(.provider(call, record.trade)) } catch let rejection
                as Rejection
            {
                var failure = Rejection(.unknown, rejection.text)
                switch rejection.code {
                case ProviderResult.accountError, ProviderResult.outageError:
                    let isOutage = rejection.code == ProviderResult.outageError
                    if [.payment, .refund, .payout].contains(record.kind) {
                        try ifPossible {
                            try openAccountCase(about: record, rejection.text, isOutage: isOutage)
                        }
                    }
                    failure.isOfAccount = true
                case ProviderResult.briefOutageError: failure.isOfAccount = true
                case ProviderResult.busyError: failure.isBusy = true
                case ProviderResult.payeeError: failure.isOfPayee = true
                case ProviderResult.unlistedError: break
                default: throw rejection
                }
                throw failure
            }
            guard var result = ProviderResult(answer.value) else {
                throw Rejection(.unknown, "the provider's reply is malformed")
            }
            if result.blame == .run {
                let reason = "\(ProviderResult.failures); \(result.reason)"
                try ifPossible { try openAccountCase(about: record, reason) }
                result.blame = .trade
            }
            return result
        }
    }

    /// Starts a trade at its provider. An earlier attempt may have succeeded, so a rejection
    /// ends it only if a query finds nothing.
    func start(_ record: some TradeRecord) throws -> ProviderResult {
        let first = try ask(.start, record)
        if first.blame == .account || first.blame == .funds {
            try ifPossible { try openAccountCase(about: record, first.reason, blame: first.blame) }
        }
        let mayFail =
            first.blame == .trade
            || (first.blame == .account && cashier.policy(for: record.stored) != .waits)
        guard first.state == .absent, mayFail else { return first }
        let found = try ask(.query, record)
        return found.state == .absent ? first : found
    }

    // MARK: Pools

    /// An order with what its shard has of its books; nil if there is no such order.
    ///
    /// - Parameter refund: the request id of a refund to look up.
    func order(_ text: String, refund: Text64 = Text64()) throws -> OrderView? {
        guard let id = Cashier.order(text) else { return nil }
        do {
            return try reading {
                try OrderView(perform(.pools(request(.orderInfo, id), .text(refund))).value)
            }
        } catch let rejection as Rejection where rejection.code == .noOrder { return nil }
    }

    /// The reply to `CART.INFO`.
    func cart(_ id: OrderID) throws -> CoreAnswer {
        try reading { try perform(.pools(request(.cartInfo, id), nil)) }
    }

    /// Nil if there is no such order.
    func send(_ step: @autoclosure () -> OrderStep, to id: OrderID) throws -> CoreAnswer? {
        do { return try perform(.pools(request(.orderPay, id), .orderStep(step()))) } catch let
            rejection as Rejection where rejection.code == .noOrder
        {
            return nil
        }
    }

    /// `ORDER.PAY` of a priced order. False if the payment has bought nothing.
    func pay(_ order: OrderID, fen: Fen, with payment: String) throws -> Bool {
        var paying = request(.orderPay, order, payment)
        (paying.chargedFen, paying.isCashiers) = (fen, true)
        let answer = try perform(.pools(paying, .text(Text64(payment))))
        return answer != .outcome(.refund) && answer != .outcome(.refunded)
    }

    /// `ORDER.REFUND`.
    ///
    /// - Parameter isOwed: true if Downpour sends no money, so that the team must.
    func record(
        refund id: String, on order: String, fen: Fen, restock: Int64 = 0, payment: String?,
        isOwed: Bool = false
    ) throws {
        guard let orderID = Cashier.order(order) else { throw Rejection.missing(order: order) }
        var refund = request(.orderRefund, orderID, id)
        (refund.amountFen, refund.quantity, refund.isCashiers) = (fen, restock, !isOwed)
        let answer = try perform(
            .pools(refund, .refund(Text64(id), payment: payment.map { Text64($0) })))
        guard answer != .outcome(.insufficient) else {
            throw Rejection(.insufficient, "the wallet that was paid cannot cover the refund")
        }
    }

    private func request(_ operation: Operation, _ order: OrderID, _ id: String = "") -> Request {
        Request(
            ticket: .unassigned, operation: operation, family: .stock, order: order,
            requestHash: id.isEmpty ? 0 : Hash64.text(Text64(id)))
    }
}

extension Value {
    /// A shard's reply for what it may have forgotten: a store with this entry would have it.
    var storePosition: (shard: ShardID, sequence: UInt64)? {
        guard case .array(let items) = self, items.count == 2, case .integer(let shard) = items[0],
            case .integer(let sequence) = items[1]
        else { return nil }
        return (ShardID(clamping: shard), UInt64(clamping: sequence))
    }
}

extension CoreAnswer {
    /// Null for a reply without a body.
    var value: Value { if case .body(let value) = self { value } else { .null } }

    /// A field of a map; nil if it is missing or of another type.
    func text(_ key: String) -> String? {
        if case .text(let text)? = self[key] { text } else { nil }
    }

    func number(_ key: String) -> Int64? {
        if case .integer(let number)? = self[key] { number } else { nil }
    }

    private subscript(key: String) -> Value? {
        guard case .body(.map(let fields)) = self else { return nil }
        return fields.first { $0.key == key }?.value
    }
}
