import EdgeLedger
import EdgeMemory
public import EdgeTypes
public import EdgeWire

/// From checked arguments to the request for a shard.
extension PoolCommand {
    /// True if its request is `RESPRequest.create`.
    public var createsPool: Bool { self == .rainCreate || self == .stockCreate }

    public static func creation(of family: PoolFamily) -> Self {
        family == .rain ? .rainCreate : .stockCreate
    }

    /// Builds the request. The caller checks `refusal` of a draft.
    ///
    /// - Parameter given: with every required argument of the declaration.
    /// - Parameter actor: the name that the journal keeps with an operator's change.
    /// - Precondition: the command is not a grab or a reserve, which `RESPRequests` builds.
    public func request(
        _ given: PoolArguments, ticket: Ticket, actor: Text64
    ) -> RESPRequest {
        switch self {
        case .rainGrab, .stockReserve: preconditionFailure("\(self) has its own parser")
        case .rainCreate:
            .create(given.ofPool(.poolCreate, .rain, ticket), given.draft(of: .spread))
        case .stockCreate:
            .create(given.ofPool(.poolCreate, .stock, ticket), given.draft(of: .stock))
        case .rainClaims: RESPRequest(given.ofPool(.claims, .rain, ticket), of: given.user)
        case .stockOrders: RESPRequest(given.ofPool(.orders, .stock, ticket), of: given.user)
        case .rainInfo: .request(given.ofPool(.poolInfo, .rain, ticket))
        case .stockInfo: .request(given.ofPool(.poolInfo, .stock, ticket))
        case .rainList: given.listing(.rain, ticket)
        case .stockList: given.listing(.stock, ticket)
        case .rainAlter: given.alteration(.rain, ticket, actor)
        case .stockAlter: given.alteration(.stock, ticket, actor)
        case .rainWarm: given.change(.poolWarm, .rain, ticket, actor)
        case .stockWarm: given.change(.poolWarm, .stock, ticket, actor)
        case .rainPause: given.change(.poolPause, .rain, ticket, actor)
        case .stockPause: given.change(.poolPause, .stock, ticket, actor)
        case .rainResume: given.change(.poolResume, .rain, ticket, actor)
        case .stockResume: given.change(.poolResume, .stock, ticket, actor)
        case .rainClose: given.change(.poolClose, .rain, ticket, actor)
        case .stockClose: given.change(.poolClose, .stock, ticket, actor)
        case .rainResolve: given.change(.poolResolve, .rain, ticket, actor, given.rawResolution)
        case .stockResolve: given.change(.poolResolve, .stock, ticket, actor, given.rawResolution)
        case .stockRefill: given.change(.poolRefill, .stock, ticket, actor, given[.count])
        case .stockWithdraw: given.withdrawal(ticket, actor)
        case .orderInfo: .request(given.ofOrder(.orderInfo, ticket))
        case .orderCancel: given.cancellation(.orderCancel, ticket)
        case .orderExtend: .request(given.ofOrder(.orderExtend, ticket, given[.holdMs]))
        case .orderPay: given.pay(.orderPay, ticket)
        case .orderRefund: given.refund(ticket)
        case .cartReserve: given.cartReservation(ticket)
        case .cartInfo: .request(given.ofOrder(.cartInfo, ticket))
        case .cartPay: given.pay(.cartPay, ticket)
        case .cartCancel: given.cancellation(.cartCancel, ticket)
        }
    }
}

extension PoolArguments {
    fileprivate func ofPool(_ operation: Operation, _ family: PoolFamily, _ ticket: Ticket)
        -> Request
    {
        Request(
            ticket: ticket, operation: operation, family: family, pool: .of(family, pool),
            region: region, requestHash: requestHash)
    }

    fileprivate func change(
        _ operation: Operation, _ family: PoolFamily, _ ticket: Ticket, _ actor: Text64,
        _ quantity: Int64? = nil
    ) -> RESPRequest {
        var request = ofPool(operation, family, ticket)
        request.quantity = quantity ?? 0
        return .payload(request, .actor(actor))
    }

    fileprivate func withdrawal(_ ticket: Ticket, _ actor: Text64) -> RESPRequest {
        var request = ofPool(.poolWithdraw, .stock, ticket)
        (request.quantity, request.leavesPending) = (self[.count] ?? 0, flag == true)
        return .payload(request, .actor(actor))
    }

    fileprivate var rawResolution: Int64? { resolution.map { Int64($0.rawValue) } }

    fileprivate func alteration(_ family: PoolFamily, _ ticket: Ticket, _ actor: Text64)
        -> RESPRequest
    {
        var request = ofPool(.poolAlter, family, ticket)
        request.amountFen = self[.fen] ?? -1
        request.quantity = self[.holdMs] ?? 0
        let payload = Payload.alteration(
            opensMs: self[.opensMs], closesMs: self[.closesMs],
            limit: self[.limit].map { UInt32($0) }, actor: actor)
        return .payload(request, payload)
    }

    fileprivate func listing(_ family: PoolFamily, _ ticket: Ticket) -> RESPRequest {
        let request = Request(
            ticket: ticket, operation: .poolList, family: family, quantity: self[.page] ?? 100)
        // As in Redis' SCAN, 0 starts from the beginning.
        return .payload(request, .listing(after: cursor == "0" ? Text64() : cursor, state: state))
    }

    /// The pool that a creation with these arguments asks for.
    public func draft(of kind: PoolKind) -> PoolDraft {
        var draft = PoolDraft(emptyOf: kind, name: pool).applying(self)
        draft.isUnpriced = kind == .stock && self[.fen] == nil
        return draft
    }

    fileprivate func ofOrder(_ operation: Operation, _ ticket: Ticket, _ quantity: Int64? = nil)
        -> Request
    {
        Request(
            ticket: ticket, operation: operation, family: .stock, quantity: quantity ?? 0,
            amountFen: self[.fen] ?? -1, order: order, requestHash: requestHash)
    }

    fileprivate func cartReservation(_ ticket: Ticket) -> RESPRequest {
        guard amounts.isEmpty || amounts.count == items.count else {
            return .refused(
                .argument(
                    "DUE has \(amounts.count) amounts for \(items.count) lines; give one for each"))
        }
        var lines = items
        for line in amounts.indices { lines[line].dueFen = amounts[line] }
        guard let first = lines.first,
            let options = ReserveOptions(
                note: note, priceFen: self[.fen], items: lines, replaces: otherCart, tags: tags)
        else { preconditionFailure("a cart needs its lines") }
        var request = Request(
            ticket: ticket, operation: .cartReserve, family: .stock, pool: first.pool,
            region: region,
            quantity: CartAnswers.fingerprint(lines.map { ($0.pool, $0.quantity, $0.dueFen) }),
            requestHash: requestHash)
        if case .number(let number) = user { request.user = number }
        return .payload(request, .options(options, user.text, nil))
    }

    fileprivate func cancellation(_ operation: Operation, _ ticket: Ticket) -> RESPRequest {
        var request = ofOrder(operation, ticket)
        request.isExcused = flag == false
        return .request(request)
    }

    fileprivate func pay(_ operation: Operation, _ ticket: Ticket) -> RESPRequest {
        guard let payment else { preconditionFailure("a payment needs its id") }
        var request = ofOrder(operation, ticket)
        (request.requestHash, request.isCommand) = (Hash64.text(payment), true)
        request.walletRegion = region
        if let chargedFen = self[.chargedFen] {
            guard wallet == nil, (0...Limits.amountFen).contains(chargedFen) else {
                return .refused(
                    .argument(
                        "CHARGED is 0 to \(Limits.amountFen) fen that you took yourself, so it "
                            + "cannot go with WALLET; see ORDER.PRICE"))
            }
            request.chargedFen = chargedFen
        }
        if feeWallet != nil || self[.count] != nil {
            guard let wallet, let feeWallet, let points = self[.count] else {
                return .refused(
                    .argument("a fee needs WALLET, its own wallet and its basis points"))
            }
            let fee = WalletFee(wallet: feeWallet, basisPoints: points)
            return .payload(request, .walletPayment(payment, to: wallet, fee: fee))
        }
        guard let wallet else { return .payload(request, .text(payment)) }
        return .payload(request, .walletPayment(payment, to: wallet))
    }

    fileprivate func refund(_ ticket: Ticket) -> RESPRequest {
        var request = ofOrder(.orderRefund, ticket, self[.count])
        request.requestHash = Hash64.text(refundID)
        return .payload(request, .refund(refundID, payment: payment))
    }
}
