import EdgeMemory
import EdgeTypes

/// Carts. Each line is an ordinary order that knows its place, and has ordinary entries. So the lines
/// of a cart are all reserved, all cancelled, all expired or all bought.
extension StockBook {
    /// The cart of an order; nil if the order is in no cart, or not in this book.
    public func cart(of order: OrderID) -> Cart? {
        position(order).flatMap { orders[$0].line }?.cart(of: order)
    }

    /// Makes the order that was added last a line of a cart.
    @usableFromInline
    mutating func addLine(_ line: CartLine, dueFen: Fen?) {
        let position = orders.count - 1
        orders[position].lineIndex = line.index | (dueFen == nil ? 0 : OrderRecord.dueFlag)
        orders[position].lineCount = line.count
        let record = orders[position]
        slices[Int(record.slot)].idBytes += dueFen == nil ? 2 : 10
        if let dueFen { dues.append(DueRecord(fen: dueFen, order: UInt32(position))) }
        // The lines before it may have been archived.
        let groupID = slices[Int(record.slot)].groupID
        if line.index == 0 || position == 0
            || !isLine(position - 1, of: groupID, record.user, record.requestHash)
        {
            cartIndex.insert(Self.cartKey(groupID, record.user, record.requestHash), position)
        }
    }

    private static func cartKey(_ groupID: UInt64, _ user: UserID, _ requestHash: UInt64) -> UInt64
    {
        Hash64.keyed(requestHash, salt: Hash64.keyed(user, salt: groupID))
    }

    private func isLine(_ position: Int, of groupID: UInt64, _ user: UserID, _ requestHash: UInt64)
        -> Bool
    {
        let record = orders[position]
        return record.lineCount > 0 && record.user == user && record.requestHash == requestHash
            && slices[Int(record.slot)].groupID == groupID
    }

    /// True if the log has a line of a cart that this request of the user has made in the group.
    func hasCart(_ groupID: UInt64, _ user: UserID, _ requestHash: UInt64) -> Bool {
        var probe = cartIndex.probe(Self.cartKey(groupID, user, requestHash))
        while let position = cartIndex.next(&probe) {
            if isLine(position, of: groupID, user, requestHash) { return true }
        }
        return false
    }

    /// What `DUE` has given for the order at a position. O(log lines with `DUE`).
    func dueFen(ofLine position: Int) -> Fen? {
        guard orders[position].hasDue else { return nil }
        var (low, high) = (0, dues.count)
        while low < high {
            let middle = (low + high) / 2
            if Int(dues[middle].order) < position { low = middle + 1 } else { high = middle }
        }
        precondition(Int(dues[low].order) == position)
        return dues[low].fen
    }

    func units(_ units: Int64, slot: Int) -> CartUnits {
        CartUnits(
            slot: slot, pool: slices[slot].pool, productID: slices[slot].productID, units: units)
    }

    /// The units of those orders that are not archived.
    func units(of lines: some Sequence<OrderID>) -> [CartUnits] {
        lines.compactMap { position($0) }.map {
            units(Int64(orders[$0].quantity), slot: Int(orders[$0].slot))
        }
    }

    /// True if none of the cart's lines is archived.
    func isComplete(_ cart: Cart) -> Bool { cart.allSatisfy { position($0) != nil } }

    func linePosition(_ order: OrderID) -> Int {
        guard let position = position(order) else { preconditionFailure("an archived line") }
        return position
    }

    /// The sum of quantity × price. The cart must be complete.
    func totalFen(of cart: Cart) -> Fen { cart.reduce(0) { $0 + totalFen(linePosition($1)) } }

    /// The end of the cart's hold, which is the earliest of its lines. The cart must be complete.
    func expiresMs(of cart: Cart) -> UnixMs {
        cart.reduce(UnixMs.max) { min($0, orders[linePosition($1)].expiresMs) }
    }

    /// Decides the payment of a complete cart, as `decidePay` does for an order.
    ///
    /// - Parameter mayBeLate: false if an expired cart cannot be bought, whatever its slices hold.
    func decidePay(_ cart: Cart, payment: Text64, chargedFen: Fen?, mayBeLate: Bool)
        -> CartPayDecision
    {
        let lines = cart.map { linePosition($0) }
        let amounts = orders[lines[0]].hasDue ? lines.map { dueFen(ofLine: $0) ?? 0 } : nil
        let sumFen = amounts?.reduce(0, +)
        let paidFen = chargedFen ?? sumFen ?? totalFen(of: cart)
        guard !payment.isEmpty, (0...Limits.amountFen).contains(paidFen) else {
            return .error(.badArgument)
        }
        // A provider's callback may have named any of the lines with this payment.
        let known = lines.compactMap { ledgerRecord($0, payment, isRefund: false) }
        if let first = known.first {
            let knownFen = known.reduce(0) { $0 + ledger[$1].amountFen }
            guard chargedFen == nil || chargedFen == knownFen else { return .error(.mismatch) }
            if ledger[first].kind == .payment { return .answer(.repeat) }
            let isReturned = knownFen > 0 && known.allSatisfy { dueFen($0) == 0 }
            return .answer(isReturned ? .refunded : .refund)
        }
        if let sumFen, sumFen != paidFen { return .otherSum(dueFen: sumFen) }
        let state = orders[lines[0]].state
        if state == .reserved
            || (state == .expired && mayBeLate && lines.allSatisfy { permitsLate($0) })
        {
            let short = lines.filter {
                state == .expired && slices[Int(orders[$0].slot)].sellable < orders[$0].quantity
            }
            guard short.isEmpty else { return .short(short.map { id(UInt32($0)) }) }
            let shares = amounts ?? shares(of: paidFen, among: lines)
            guard cart.indices.allSatisfy({ mayCharge(shares[$0], lines[$0]) }) else {
                return .error(.badArgument)
            }
            return .pay(
                cart.indices.map {
                    OrderPaid(
                        order: cart[$0], payment: payment, amountFen: shares[$0],
                        late: state == .expired)
                })
        }
        guard mayCharge(paidFen, lines[0]) else { return .error(.badArgument) }
        guard refusedCount + refundCount < ledgerLimit else { return .error(.full) }
        return .refuse(PaymentRefused(order: cart.id, payment: payment, amountFen: paidFen))
    }

    /// Divides an amount by the lines' worth, or by their units if all are free. The running sum is
    /// rounded down, so the shares add up, and each is less than a fen from its exact value.
    private func shares(of fen: Fen, among lines: [Int]) -> [Fen] {
        var weights = lines.map { totalFen($0) }
        if weights.allSatisfy({ $0 == 0 }) { weights = lines.map { Fen(orders[$0].quantity) } }
        let total = weights.reduce(0, +)
        var (weightSoFar, fenSoFar): (Fen, Fen) = (0, 0)
        let shares = weights.map { weight in
            weightSoFar += weight
            let sum = total.dividingFullWidth(fen.multipliedFullWidth(by: weightSoFar)).quotient
            return sum - exchange(&fenSoFar, with: sum)
        }
        precondition(fenSoFar == fen)
        return shares
    }
}
