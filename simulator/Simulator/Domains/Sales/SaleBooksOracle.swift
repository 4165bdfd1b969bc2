import EdgeMemory
import EdgeReconciler
import EdgeTypes
import JSON

/// A team that keeps its own books can rebuild its stock and its orders from events alone.
///
/// A consumer takes each event once, by its id. At the end, its books must equal what
/// `SaleBooksWorkload` was told, to the unit and the fen. While the sales run:
///
/// - nothing is reserved or paid late between the reply to a pending withdrawal and its last taking;
/// - no slice of a sale without a draw seals while another slice has an unpaid order;
/// - a closing sale takes a withdrawal while it has an unpaid order;
/// - the retry of a reservation gets `ended` if its order has ended unpaid, and otherwise `repeat`.
///
/// A loss of acknowledged entries excuses all of this.
final class SaleBooksOracle: Oracle {
    let name = SaleBooksWorkload.name

    private struct Order: Equatable {
        var note: String?
        var paidFen: Fen = 0
        var dueFen: Fen = 0
        var refundedFen: Fen = 0
    }

    private struct Sale {
        var lent: Int64 = 0
        var refilled: Int64 = 0
        /// The units of all withdrawals, and those that their replies have named.
        var wanted: Int64 = 0
        var taken: Int64 = 0
        /// The pending units after the latest step that was written.
        var pending: Int64 = 0
        /// The units that the written steps of requests have left pending, by request.
        var left: [UInt64: Int64] = [:]
        /// True from the reply to a withdrawal until nothing is pending.
        var isPromised = false
        var info = Value.null
    }

    /// True if the workload gave up on a command, and so does not know all that happened.
    var isIncomplete = false
    private var sales: [PoolKey: Sale] = [:]
    private var skus: [String] = []
    private var told = SortedTable<String, Order>()
    private var rejectedRefund: String?
    private var events = SortedTable<Int64, EventRow>()

    // MARK: What the team is told

    private func key(_ sku: String) -> PoolKey { .of(.stock, Text64(sku)) }

    func lent(_ units: Int64, to sku: String) {
        if !skus.contains(sku) { skus.append(sku) }
        sales[key(sku), default: Sale()].lent += units
    }

    func refilled(_ units: Int64, of sku: String) { sales[key(sku)]?.refilled += units }

    /// No order is made after CLOSE, so one that is unpaid now was so during the whole request.
    func rejectedWithdrawal(from sku: String, _ world: World) {
        let live = world.histories[0].live
        guard world.lost.lastNs == nil, let pool = live.definitions[key(sku)],
            (0..<pool.slices).contains(where: { live.slice(key(sku), $0)?.totals.pending ?? 0 > 0 })
        else { return }
        world.fail(name, "\(sku) is closing with an unpaid order, and keeps its free units")
    }

    func withdrew(_ taken: Int64, of wanted: Int64, from sku: String) {
        guard var sale = sales[key(sku)] else { return }
        (sale.wanted, sale.taken) = (sale.wanted + wanted, sale.taken + taken)
        if taken < wanted, sale.pending > 0 { sale.isPromised = true }
        sales[key(sku)] = sale
    }

    func reserved(_ order: String, note: String?) { told[order] = Order(note: note) }

    func paid(_ order: String, fen: Fen, hasBought: Bool) {
        if hasBought { told[order]?.paidFen = fen } else { told[order]?.dueFen = fen }
    }

    func refunded(_ order: String, isAccepted: Bool) {
        guard isAccepted, let known = told[order] else { return rejectedRefund = order }
        told[order]?.refundedFen = known.paidFen + known.dueFen
    }

    func retried(_ order: String, expecting word: String, _ reply: Value, _ world: World) {
        guard world.lost.lastNs == nil, reply[0].text != word || reply[1].text != order
        else { return }
        world.fail(name, "the retry of order \(order) gets \(reply), and not \(word)")
    }

    func closed(_ sku: String, _ info: Value) { sales[key(sku)]?.info = info }

    // MARK: While the sales run

    func wrote(_ world: World, _ node: Int, _ header: EntryHeader, _ entry: Entry) {
        guard world.scenario.has(.saleBooks), world.lost.lastNs == nil else { return }
        let live = world.histories[node].live
        switch entry {
        case .stockWithdrawn(let step):
            sales[step.pool]?.pending = step.pendingUnits
            if step.pendingUnits == 0 { sales[step.pool]?.isPromised = false }
            guard step.requestHash != 0, step.isDone else { return }
            let earlier = live.homes[step.pool]?.withdrawals.last?.pendingUnits ?? 0
            sales[step.pool]?.left[step.requestHash] = step.pendingUnits - earlier
        case .orderReserved(let order, _) where sales[order.pool]?.isPromised == true:
            world.fail(name, "order \(order.order.text) takes units while a withdrawal is pending")
        case .orderPaid(let paid) where paid.late:
            guard let pool = live.orders[paid.order]?.key.pool, sales[pool]?.isPromised == true
            else { return }
            world.fail(name, "order \(paid.order.text) is paid late while a withdrawal is pending")
        case .sliceReturned(let transfer) where transfer.final:
            guard sales[transfer.pool] != nil, let pool = live.definitions[transfer.pool] else {
                return
            }
            for slice in 0..<pool.slices
            where live.slice(transfer.pool, slice)?.totals.pending ?? 0 > 0 {
                world.fail(name, "\(pool.name) seals while slice \(slice) has an unpaid order")
            }
        default: break
        }
    }

    func stored(_ world: World, _ store: StoreModel, _ changes: StoreChanges) {
        guard world.scenario.has(.saleBooks) else { return }
        for event in changes.events { events[event.id] = event }
    }

    // MARK: The consumer's books

    private struct Books {
        var orders = SortedTable<String, Order>()
        var withdrawn: [String: Int64] = [:]
        var sold: [String: Int64] = [:]
        var refilled: [String: Int64] = [:]
        /// The units that came back at the end: by `stock.closed`, and by resolutions after it.
        var returned: [String: Int64] = [:]
        var restocked: [String: Int64] = [:]
        /// The `sold` and `returned` of each `stock.closed`.
        var totals: [String: [[Int64]]] = [:]

        mutating func take(_ type: String, _ data: JSONSlice) {
            func text(_ key: StaticString) -> String? {
                data[key]?.text?.bytes.map { String(decoding: $0, as: UTF8.self) }
            }
            func number(_ key: StaticString) -> Int64 { Int64(data[key]?.unsigned ?? 0) }
            guard let sku = text("sku"), sku.hasPrefix("own-") else { return }
            let order = text("order") ?? ""
            switch type {
            case "order.reserved": orders[order] = Order(note: text("note"))
            case "order.paid":
                orders[order]?.paidFen += number("fen")
                sold[sku, default: 0] += number("qty")
            case "refund.due": orders[order]?.dueFen += number("fen")
            case "order.refunded", "refund.settled":
                orders[order]?.refundedFen += number("fen")
                restocked[sku, default: 0] += number("restocked")
            case "stock.refilled": refilled[sku, default: 0] += number("units")
            case "stock.resolved"
            where text("resolution") == "return" && data["inTotals"]?.boolean == false:
                returned[sku, default: 0] += number("units")
            case "stock.withdrawn": withdrawn[sku, default: 0] += number("units")
            case "stock.closed":
                totals[sku, default: []].append([number("sold"), number("returned")])
                returned[sku, default: 0] += number("returned")
            default: break
            }
        }
    }

    func checkBooks(_ world: World) {
        guard !isIncomplete, world.lost.lastNs == nil,
            world.nodes.contains(where: { $0.redis != nil }),
            !world.histories.contains(where: { $0.isGone || $0.isShippingStopped })
        else { return }
        if let rejectedRefund {
            return world.fail(name, "the refund of what \(rejectedRefund) was charged is rejected")
        }
        var books = Books()
        for event in events.elements.map(\.value) {
            Array(event.data.utf8).withUnsafeBytes { bytes in
                guard let data = JSONSlice(validating: bytes, maximumDepth: 16, strings: .unicode)
                else { return world.fail(name, "event \(event.name) is not JSON") }
                books.take(event.type, data)
            }
        }
        for (order, expected) in told.elements.map({ ($0.key, $0.value) })
        where books.orders[order] != expected {
            let found = books.orders[order].map { "\($0)" } ?? "nothing"
            return world.fail(
                name, "order \(order): the team knows \(expected), events say \(found)")
        }
        for sku in skus { check(sku, books, world) }
    }

    private func check(_ sku: String, _ books: Books, _ world: World) {
        guard let sale = sales[key(sku)] else { return }
        func fail(_ text: String) { world.fail(name, "\(sku): \(text); INFO is \(sale.info)") }
        func shown(_ field: String) -> Int64 { sale.info[field].number ?? -1 }
        let (withdrawn, restocked) = (books.withdrawn[sku] ?? 0, books.restocked[sku] ?? 0)
        let sold = (books.sold[sku] ?? 0) - restocked
        if sale.left.values.reduce(sale.taken, +) != sale.wanted {
            fail("of \(sale.wanted) units, \(sale.taken) were taken and the rest was not pending")
        }
        let units = sale.lent + sale.refilled - withdrawn
        guard (sale.taken...sale.wanted).contains(withdrawn), units == shown("units") else {
            return fail(
                "\(sale.lent + sale.refilled) units were lent, and events withdraw \(withdrawn)")
        }
        guard sold == shown("sold") else { return fail("events have sold \(sold)") }
        guard books.refilled[sku] ?? 0 == sale.refilled else {
            return fail("\(sale.refilled) units were refilled, and events say otherwise")
        }
        // A refund may come after the totals.
        guard let totals = books.totals[sku], totals.count == 1,
            (sold...sold + restocked).contains(totals[0][0])
        else { return fail("\(sold) are sold, but stock.closed says \(books.totals[sku] ?? [])") }
        let returned = books.returned[sku] ?? 0
        if returned != units - sold || shown("quarantined") != 0 {
            fail("\(units - sold) units are unsold, and events return \(returned)")
        }
    }
}
