import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeTypes
import EdgeWire

/// The lines of a cart are reserved, bought, cancelled and expired together: in what has committed, in
/// the store after each batch, and in each reply. No loss excuses a split cart.
///
/// Unless acknowledged entries were lost, a request makes at most one cart, with the lines and the total
/// that it named, and each payment buys the whole cart or is due once, to the fen. A cart
/// is cancelled for another only together with its reservation, and is never bought after that. No user
/// holds more of a product than its limit, or anything that the user's tags rule out.
final class CartOracle: Oracle {
    let name = CartWorkload.name

    struct Line {
        let sku: String
        let quantity: Int64
        var dueFen: Fen?
    }

    private var cartsByRequest: [String: String] = [:]
    /// The first order of each request that has committed, by the request's hash.
    private var made: [UInt64: OrderID] = [:]
    private var payments: [(cart: String, id: Text64, fen: Fen, hasBought: Bool)] = []
    /// By cart: the hash of the request that is to replace it.
    private var successors: [OrderID: UInt64] = [:]
    /// The orders that a replacement has cancelled, and those whose holds were lengthened.
    private var excused: Set<OrderID> = []
    private var extended: Set<OrderID> = []
    /// The carts whose replacement has been acknowledged.
    private var replaced: [String] = []

    func committed(_ world: World, _ node: Int, _ entry: Entry) {
        if case .orderCancelled(let order, isExcused: true) = entry { excused.insert(order) }
        if case .orderExtended(let change) = entry, change.requestHash != 0 {
            extended.insert(change.order)
        }
        guard case .orderReserved(let order, _) = entry, order.line?.index == 0,
            let earlier = made.updateValue(order.order, forKey: order.requestHash)
        else { return }
        expect(
            earlier == order.order, "carts \(earlier.text) and \(order.order.text) of one request",
            world)
    }

    func restarted(_ world: World, _ node: SimulatedNode) { check(world.histories[0].fold, world) }

    func stored(_ world: World, _ store: StoreModel, _ changes: StoreChanges) {
        check(store.fold, world)
    }

    func ended(_ world: World) {
        let history = world.histories[0]
        check(history.fold, world)
        guard !history.isGone, !history.isShippingStopped else { return }
        for cart in successors.keys.sorted(by: { $0.rawValue < $1.rawValue })
        where excused.contains(cart) {
            expect(
                successors[cart].flatMap { made[$0] } != nil,
                "cart \(cart.text) was cancelled for a cart that does not exist", world)
        }
        for cart in replaced {
            expect(
                lines(of: cart, world).allSatisfy(\.payment.isEmpty),
                "cart \(cart) was bought after its replacement", world)
        }
        for payment in payments {
            let rows = world.nodes[0].store.payments.filter { $0.payment == payment.id }
            expect(
                rows.count == (payment.hasBought ? lines(of: payment.cart, world).count : 1)
                    && rows.allSatisfy { $0.bought == payment.hasBought }
                    && rows.reduce(0) { $0 + $1.fen } == payment.fen,
                "the back end knows \(payment), and the store has \(rows)", world)
        }
    }

    private func check(_ fold: LedgerFold, _ world: World) {
        guard world.scenario.has(.carts) else { return }
        var report = AuditReport()
        fold.checkCarts(&report)
        if !report.isClean { world.fail(name, "\(report.findings)") }
        var held: [UserID: Int64] = [:]
        for order in fold.orders where CartWorkload.product.skus.contains(order.pool) {
            held[order.user, default: 0] +=
                order.state == .reserved ? Int64(order.quantity) : order.soldUnits
            expect(
                held[order.user, default: 0] <= CartWorkload.product.limit,
                "user \(order.userName) holds more of the product than its limit", world)
        }
    }

    private func expect(_ isTrue: Bool, _ problem: @autoclosure () -> String, _ world: World) {
        if !isTrue, world.lost.lastNs == nil { world.fail(name, problem()) }
    }

    /// What has committed of a cart.
    private func lines(of cart: String, _ world: World) -> [OrderRecord] {
        let fold = world.histories[0].fold
        return OrderID(text: cart).flatMap(fold.order)?.cart?.compactMap(fold.order) ?? []
    }

    /// True if one of these orders may have left memory.
    private func mayBeArchived(_ orders: [OrderRecord], _ world: World) -> Bool {
        orders.contains { world.histories[0].live.slice($0.pool, $0.slice)?.isOver != false }
    }

    func willReplace(_ cart: String, request: String) {
        guard let id = OrderID(text: cart) else { return }
        successors[id] = Array(request.utf8).withUnsafeBytes { RequestID.hash($0) }
    }

    // MARK: Replies

    /// A pool that was created during an upgrade takes every user of a back end.
    func judged(_ skus: [String], isEligible: Bool, _ reply: Value, _ world: World) {
        let pool = world.histories[0].live.definitions[.of(.stock, Text64(CartWorkload.guarded))]
        let applies = !world.scenario.isUpgraded || pool?.needsTags == true
        let isBarred = skus.contains(CartWorkload.guarded) && !isEligible
        expect(
            reply != .null
                && (isBarred ? !applies || reply[1] == .null : reply[0] != .text("denied")),
            "a user who is \(isEligible ? "" : "not ")eligible gets \(reply) for \(skus)", world)
    }

    func replaced(_ cart: String, _ reply: Value, _ world: World) {
        let old = lines(of: cart, world)
        guard reply != .null else {
            return expect(
                old.allSatisfy { !$0.payment.isEmpty }, "unpaid cart \(cart) cannot be replaced",
                world)
        }
        guard let id = reply[1].text, let first = old.first, !mayBeArchived(old, world) else {
            return
        }
        replaced.append(cart)
        expect(
            old.allSatisfy { $0.state == .cancelled }, "\(old) is left beside cart \(id)", world)
        let new = lines(of: id, world)
        guard reply[0] == .text("reserved"), excused.contains(first.order),
            case let endMs = old.reduce(first.expiresMs, { min($0, $1.expiresMs) }),
            endMs > new.first?.reservedMs ?? .max
        else { return }
        let addsSKU = new.contains { line in !old.contains { $0.pool == line.pool } }
        expect(
            addsSKU ? reply[2].number ?? .max <= endMs : reply[2].number == endMs,
            "\(reply) replaces a cart that expires at \(endMs)", world)
    }

    /// The reply to a request with the id of a cart, and with another SKU.
    func reused(_ request: String, of cart: String, _ reply: Value, _ world: World) {
        expect(
            reply[1] == .null, "request \(request) has made cart \(cart), and gets \(reply)", world)
    }

    func extended(_ cart: String, _ reply: Value, _ world: World) {
        let orders = lines(of: cart, world)
        let count = orders.count { extended.contains($0.order) }
        let isExtended = [.text("extended"), .text("repeat")].contains(reply[0])
        expect(
            reply != .null && (count == orders.count || (count == 0 && !isExtended)),
            "the extension of \(cart) gets \(reply), and \(count) lines have it", world)
    }

    func paidOtherSum(_ cart: String, _ reply: Value, _ world: World) {
        expect(reply == .null, "cart \(cart) takes another sum than is due: \(reply)", world)
    }

    /// One line may also have a refund of 1 fen.
    func refunded(_ cart: String, paidFen: Fen, _ reply: Value, _ world: World) {
        let isWhole = lines(of: cart, world).allSatisfy { $0.refundedFen == $0.paidFen }
        expect(
            ((paidFen - 1)...paidFen).contains(reply["fen"].number ?? -1)
                && (isWhole || reply["state"] == .text("pending")),
            "the refund of \(cart) gets \(reply), with \(lines(of: cart, world))", world)
    }

    func reserved(_ order: String, atFen fen: Fen, _ world: World) {
        expect(
            world.histories[0].order(order)?.priceFen == fen,
            "order \(order) was not reserved at \(fen) fen", world)
    }

    func reserved(_ asked: [Line], totalFen: Fen?, request: String, _ reply: Value, _ world: World)
    {
        guard let cart = cartsByRequest[request] ?? reply[1].text else {
            return expect(reply != .null, "request \(request) gets an error", world)
        }
        cartsByRequest[request] = cart
        let found = lines(of: cart, world)
        let fen = found.reduce(0) { $0 + Fen($1.quantity) * $1.priceFen }
        let isAsked = found.elementsEqual(asked) {
            $0.pool == .of(.stock, Text64($1.sku)) && $0.quantity == $1.quantity
                && $0.dueFen == $1.dueFen
        }
        expect(
            isAsked && reply[4] == .array(found.map { .text($0.order.text) })
                && reply[3].number == fen && totalFen ?? fen == fen,
            "request \(request) for \(asked) at \(totalFen ?? fen) fen gets \(reply), with \(found)",
            world)
    }

    func paid(_ cart: String, by payment: String, fen: Fen, _ reply: Value, _ world: World) {
        let (id, hasBought) = (Text64(payment), reply[0] != .text("refund"))
        payments.append((cart, id, fen, hasBought))
        expect(
            reply != .null && lines(of: cart, world).allSatisfy { ($0.payment == id) == hasBought },
            "payment \(payment) gets \(reply), with \(lines(of: cart, world))", world)
        expect(
            !hasBought
                || lines(of: cart, world).allSatisfy { $0.dueFen ?? $0.paidFen == $0.paidFen },
            "the lines of \(cart) were not paid what was due", world)
    }

    func cancelled(_ cart: String, _ reply: Value, _ world: World) {
        let isPaid = reply[0] != .text("cancelled")
        expect(
            reply != .null
                && lines(of: cart, world).allSatisfy {
                    $0.state != .reserved && $0.payment.isEmpty != isPaid
                },
            "the cancellation of \(cart) gets \(reply), with \(lines(of: cart, world))", world)
    }

    func shown(_ cart: String, _ info: Value, _ world: World) {
        guard case .array(let orders) = info["orders"] else {
            return expect(false, "cart \(cart) is not found", world)
        }
        let fates = orders.map { $0["payment"] == .null ? $0["state"] : $0["payment"] }
        if Set(fates).count != 1 { world.fail(name, "cart \(cart) is split: \(info)") }
    }
}
