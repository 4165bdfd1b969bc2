import EdgeMemory
import EdgeTypes

/// A book's part in the decision on `CART.RESERVE`. None of it changes the book.
extension StockBook {
    /// How many of a group's newest slices, and of a user's newest orders on each, `obstacle` reads.
    private static let slicesSearched = 256
    private static let ordersSearched = 32

    /// Nil if the request is new.
    ///
    /// - Parameter lines: one for each item.
    func decideRetry(_ items: [CartItem], _ lines: [CartUnits], user: UserID, requestHash: UInt64)
        -> CartDecision?
    {
        if let line = lines.firstIndex(where: { slices[$0.slot].isArchived }) {
            return .archived(line: line)
        }
        guard hasCart(slices[lines[0].slot].groupID, user, requestHash) else { return nil }
        let found = lines.map { line in
            let newest = newestOrder(line.slot, user)
            return newest == OrderRecord.none
                ? newest : order(ofRequest: requestHash, newest: newest, line.slot, user)
        }
        guard !found.contains(OrderRecord.none), let cart = self.cart(of: id(found[0])),
            cart.count == items.count
        else { return .error(.mismatch) }
        for (order, item) in zip(found, items)
        where !cart.contains(id(order)) || orders[Int(order)].quantity != item.quantity
            || dueFen(ofLine: Int(order)) != item.dueFen
        {
            return .error(.mismatch)
        }
        return .repeat(cart, lines: found.map { id($0) })
    }

    /// What `REPLACES` does with a cart.
    ///
    /// - Parameter slot: the slice of any line of the new cart.
    func replaced(_ id: OrderID, user: UserID, slot: Int) throws(CommandError) -> ReplacedCart {
        // An archived line's slice is sealed, so its cart is not reserved and cannot be bought.
        if place(of: id) == .archived { return .nothing }
        guard let first = position(id), let cart = cart(of: id), cart.id == id,
            orders[first].user == user,
            slices[Int(orders[first].slot)].groupID == slices[slot].groupID
        else {
            throw CommandError(
                code: .noOrder,
                text: "REPLACES \(id.text) is no cart of this user in this group; check the id")
        }
        switch orders[first].state {
        case .reserved: return .reserved(cart)
        case .cancelled: return .nothing
        case .expired:
            let mayBeBought = cart.allSatisfy { decideCancel(order: $0, nowMs: 0) == .withdraw($0) }
            return mayBeBought ? .expired(cart) : .nothing
        case .paid, .refunded:
            throw CommandError(
                code: .mismatch,
                text: "cart \(id.text) is paid, so it cannot be replaced; leave out REPLACES for "
                    + "a second cart")
        }
    }

    /// Decides a new cart, with the checks of a single reservation for each line.
    func decideReserve(
        _ items: [CartItem], _ lines: [CartUnits], replacing old: ReplacedCart, user: UserID,
        requestHash: UInt64, nowMs: UnixMs
    ) -> CartDecision {
        precondition(items.count == lines.count)
        let oldLines = old.holding.map { units(of: $0) } ?? []
        var (entries, short) = ([OrderReserved](), [CartUnits]())
        entries.reserveCapacity(items.count)
        // A cart whose hold is over, but has yet to expire, has no expiry to pass on.
        let keptMs = old.holding.map { expiresMs(of: $0) }.flatMap { $0 > nowMs ? $0 : nil }
        var endMs = keptMs ?? .max
        for (index, var line) in lines.enumerated() {
            let slot = line.slot
            guard items[index].dueFen != nil || !lacksPrice(slot: slot) else {
                return .error(.badArgument, text: PoolTexts.unpriced(inCart: items[index].sku))
            }
            let released = oldLines.units { $0.slot == slot }
            if keptMs == nil || released == 0 { endMs = min(endMs, nowMs + slices[slot].holdMs) }
            switch decideReserve(
                slot: slot, user: user, quantity: line.units, requestHash: requestHash,
                nowMs: nowMs, released: released)
            {
            case .reserve(let entry): entries.append(entry)
            case .answer(.soldOut, _, _):
                line.units -= released
                short.append(line)
            case .answer(.limit, _, _):
                let order = obstacle(.limit, of: user, slot: slot, except: old.holding)
                return .limit(.limit, line: index, obstacle: order)
            // A single order has this request id.
            case .answer(.repeat, _, _): return .error(.mismatch)
            case .answer(let outcome, _, let timeMs):
                return .reject(outcome, line: index, timeMs: timeMs)
            case .archived: preconditionFailure("`decideRetry` has checked that")
            case .error(let code): return .error(code)
            }
        }
        guard short.isEmpty else { return .wait(short) }
        // Each line is within `amountFen`, so the sum of a cart's lines cannot overflow.
        guard liveOrders + items.count <= orderLimit,
            nextNumber + UInt64(items.count) <= Self.numberLimit,
            entries.reduce(0, { $0 + $1.totalFen }) <= Limits.amountFen
        else { return .error(.full) }
        for line in entries.indices {
            entries[line].line = CartLine(line, of: items.count)
            (entries[line].expiresMs, entries[line].dueFen) = (endMs, items[line].dueFen)
        }
        return .reserve(entries, replacing: old)
    }

    /// An order of the user that counts against a limit of this slice: an unpaid one if there is any.
    func obstacle(_ limit: UserLimit, of user: UserID, slot: Int, except old: Cart? = nil)
        -> OrderID?
    {
        let slots: [Int] =
            switch limit {
            case .limit: [slot]
            case .product: siblings[slices[slot].productID] ?? []
            case .wins: siblings[slices[slot].groupID] ?? []
            case .unpaid, .fen: []
            }
        var bought: OrderID?
        for slot in slots.suffix(Self.slicesSearched).reversed()
        where !slices[slot].isArchived && unitsOfUser(slot: slot, user: user) > 0 {
            for row in orders(slot: slot, user: user, limit: Self.ordersSearched)
            where old?.contains(row.order) != true {
                if row.state == .reserved { return row.order }
                guard bought == nil, let info = info(row.order), info.payment != nil else {
                    continue
                }
                if info.restocked < info.quantity { bought = row.order }
            }
        }
        return bought
    }
}
