import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Buyers of carts and of single orders in two groups of scarce SKUs, whose prices change and which
/// close one after the other. The extra `carts` starts it, and `CartOracle` judges it.
///
/// The group `few` needs nothing that waits for an upgrade. The group `many` has a product, a SKU
/// without a price, and one that begins without units.
final class CartWorkload: DomainWorkload {
    static let name = "carts"

    static func faulty(_ domain: Domain) -> Domain { domain }

    private static let visitsMs: UInt64 = 8_000
    private static let wins: Int64 = 12
    /// The SKUs of one product, and the limit that they share.
    static let product = (
        skus: ["many-0", "many-1"].map { PoolKey.of(.stock, Text64($0)) }, limit: Int64(3)
    )
    /// It requires the tag `fan`, and excludes `bot`.
    static let guarded = "few-3"
    private static let unpriced = "many-2"
    private static let empty = "many-3"

    private struct Buyer {
        let number: UInt64

        var name: String { number % 2 == 0 ? "\(9_000 + number)" : "buyer-\(number)" }
        var tags: String { number % 7 == 0 ? "-" : number % 7 == 1 ? "fan,bot" : "new,fan" }
        var isEligible: Bool { number % 7 > 1 }
    }

    /// False if the product's limit may keep one user from buying these orders. The group does not
    /// learn of the refunds of an archived SKU.
    static func fitProduct(_ orders: [NodeBooks.Order], in books: NodeBooks) -> Bool {
        let own = orders.filter { product.skus.contains($0.key.pool) }
        guard let first = own.first else { return true }
        let held = product.skus.map {
            books.units[NodeBooks.UserKey(pool: $0, user: first.user)] ?? 0
        }
        return held.reduce(0, +) + own.reduce(0) { $0 + $1.quantity } <= product.limit
            && product.skus.allSatisfy { books.slice($0, first.key.slice)?.isOver == false }
    }

    /// The units that a user may still get in the group with a limit; nil for a pool outside it.
    static func room(of user: NodeBooks.UserKey, in books: NodeBooks) -> Int64? {
        guard books.definitions[user.pool]?.group?.name == "many" else { return nil }
        return books.definitions.filter { $0.value.group?.name == "many" }.keys.reduce(wins) {
            $0 - (books.units[NodeBooks.UserKey(pool: $1, user: user.user)] ?? 0)
        }
    }

    private unowned let driver: DomainDriver
    private let backEnd: BackEnd
    private let oracle: CartOracle
    /// The prices that buyers see.
    private var prices: [String: Fen] = [:]

    var isFinished: Bool { backEnd.openCalls == 0 }

    init(_ driver: DomainDriver) {
        guard let oracle = driver.world.oracles.lazy.compactMap({ $0 as? CartOracle }).first else {
            preconditionFailure("the world has no oracle of carts")
        }
        (self.driver, backEnd, self.oracle) = (driver, BackEnd(driver), oracle)
        let few = "slices \(max(1, driver.world.scenario.regions))"
        for (group, options) in [
            ("few", few), ("many", "wins \(Self.wins) slices \(4 + driver.below(5))"),
        ] {
            backEnd.insist("group.set \(group) \(options)", afterMs: driver.below(500)) {
                [unowned self] _ in create((0..<4).map { "\(group)-\($0)" }, in: group)
            }
        }
    }

    func ended() {}

    private func create(_ skus: [String], in group: String) {
        guard let sku = skus.first(where: { prices[$0] == nil }) else { return sell(skus) }
        let fen = sku == Self.unpriced ? 0 : Fen(driver.below(4) * 333)
        prices[sku] = fen
        let units = 8 + driver.below(30)
        var terms = "UNITS \(sku == Self.empty ? 0 : units) HOLD \(2 + driver.below(2))"
        if sku != Self.unpriced { terms += " PRICE \(fen)" }
        if sku == Self.guarded { terms += " REQUIRE fan EXCLUDE bot" }
        let isOfProduct = Self.product.skus.contains(.of(.stock, Text64(sku)))
        terms += isOfProduct ? " LIMIT \(Self.product.limit) PRODUCT skirt" : " LIMIT 5"
        backEnd.insist("STOCK.CREATE \(sku) \(terms) DURABILITY journal GROUP \(group)") {
            [unowned self] _ in
            if sku == Self.empty {
                backEnd.insist("STOCK.REFILL \(sku) \(units) first", afterMs: driver.below(1_500))
            }
            create(skus, in: group)
        }
    }

    private func sell(_ skus: [String]) {
        for visit in 0..<50 {
            // Buyers come in bursts, so that they compete for the last units.
            let afterMs = driver.below(16) * Self.visitsMs / 16
            backEnd.insist("STOCK.INFO \(skus[0])", afterMs: afterMs) { [unowned self] _ in
                let (buyer, request) = (Buyer(number: driver.below(20)), "r\(visit)-\(skus[0])")
                guard driver.below(6) > 0 else {
                    return reserve(skus[Int(driver.below(4))], for: buyer, request: request)
                }
                reserve(skus, for: buyer, request: request)
            }
        }
        for sku in skus {
            let fen = Fen(1 + driver.below(999))
            backEnd.insist(
                "STOCK.ALTER \(sku) a PRICE \(fen)", afterMs: driver.below(Self.visitsMs)
            ) {
                [unowned self] _ in
                // Buyers see the old price for a while.
                driver.after(ms: 2_000) { [unowned self] in prices[sku] = fen }
            }
            let change = driver.below(2) == 0 ? "REFILL \(sku) 6" : "WITHDRAW \(sku) 3"
            backEnd.insist("STOCK.\(change) c", afterMs: driver.below(Self.visitsMs))
            backEnd.insist(
                "STOCK.CLOSE \(sku)", afterMs: Self.visitsMs - 2_000 + driver.below(4_000))
        }
    }

    private func reserve(_ sku: String, for buyer: Buyer, request: String) {
        let fen = prices[sku] ?? 0
        backEnd.insist(
            "STOCK.RESERVE \(sku) \(buyer.name) 1 \(request) PRICE \(fen) TAGS \(buyer.tags)"
        ) {
            [unowned self] reply in
            oracle.judged([sku], isEligible: buyer.isEligible, reply, driver.world)
            if reply[0] != .text("limit"), let order = reply[1].text {
                oracle.reserved(order, atFen: fen, driver.world)
            }
        }
    }

    private func lines(from skus: [String]) -> [CartOracle.Line] {
        var rest = skus
        var lines = (0...driver.below(4)).map { _ in
            CartOracle.Line(
                sku: rest.remove(at: Int(driver.below(UInt64(rest.count)))),
                quantity: 1 + Int64(driver.below(2)))
        }
        if driver.below(3) == 0 || lines.contains(where: { $0.sku == Self.unpriced }) {
            for line in lines.indices {
                lines[line].dueFen = Fen(
                    line == 0 ? 100 + driver.below(900) : driver.below(3) * 450)
            }
        }
        return lines
    }

    private func reserve(
        _ skus: [String], for buyer: Buyer, request: String, replacing old: String? = nil
    ) {
        let lines = lines(from: skus)
        let seenFen = lines.reduce(0) { $0 + $1.quantity * (prices[$1.sku] ?? 0) }
        let totalFen = driver.below(2) == 0 ? seenFen : nil
        let amounts = lines.compactMap(\.dueFen)
        var words = ["CART.RESERVE", buyer.name, request]
        words.append(lines.map { "\($0.sku)=\($0.quantity)" }.joined(separator: ","))
        words += ["TAGS", buyer.tags]
        if let totalFen { words += ["TOTAL", "\(totalFen)"] }
        if !amounts.isEmpty { words += ["DUE", amounts.map { "\($0)" }.joined(separator: ",")] }
        if let old {
            words += ["REPLACES", old]
            oracle.willReplace(old, request: request)
        }
        let line = words.joined(separator: " ")
        backEnd.insist(line) { [unowned self] reply in
            if let old {
                oracle.replaced(old, reply, driver.world)
                if reply == .null { return }
            }
            oracle.judged(lines.map(\.sku), isEligible: buyer.isEligible, reply, driver.world)
            oracle.reserved(lines, totalFen: totalFen, request: request, reply, driver.world)
            guard let cart = reply[1].text else { return }
            // Some pay in time, some late or twice, some cancel, some change their minds, and
            // some do nothing.
            if driver.below(4) == 0 { cancel(cart) }
            if driver.below(4) == 0 { extend(cart) }
            if driver.below(4) == 0 {
                backEnd.insist("CART.INFO \(cart)", afterMs: driver.below(3_000)) {
                    [unowned self] _ in
                    reserve(skus, for: buyer, request: request + "+", replacing: cart)
                }
            }
            let dueFen = amounts.isEmpty ? nil : amounts.reduce(0, +)
            for payment in 0..<[0, 1, 1, 1, 2][Int(driver.below(5))] {
                pay(cart, "p\(payment)-\(cart)", dueFen: dueFen, lines: reply[4])
            }
            backEnd.insist(line, afterMs: driver.below(Self.visitsMs)) { [unowned self] reply in
                oracle.reserved(lines, totalFen: totalFen, request: request, reply, driver.world)
            }
            backEnd.insist("CART.INFO \(cart)", afterMs: driver.below(Self.visitsMs)) {
                [unowned self] in oracle.shown(cart, $0, driver.world)
            }
            // Other lines under the same id must not make a second cart, while the first is in memory.
            guard driver.world.scenario.archiveOrdersAfterNs == 0,
                let other = skus.first(where: { sku in !lines.contains { $0.sku == sku } })
            else {
                return
            }
            backEnd.insist("CART.RESERVE \(buyer.name) \(request) \(other)=1 TAGS fan") {
                [unowned self] in oracle.reused(request, of: cart, $0, driver.world)
            }
        }
    }

    private func extend(_ cart: String) {
        backEnd.insist("ORDER.EXTEND \(cart) 1 longer", afterMs: driver.below(3_000)) {
            [unowned self] in oracle.extended(cart, $0, driver.world)
        }
    }

    private func cancel(_ cart: String) {
        backEnd.insist("CART.CANCEL \(cart)", afterMs: driver.below(3_500)) { [unowned self] in
            oracle.cancelled(cart, $0, driver.world)
        }
    }

    private func pay(_ cart: String, _ payment: String, dueFen: Fen?, lines: Value) {
        let fen = dueFen ?? Fen(500 + driver.below(2_500))
        let afterMs = driver.below(driver.below(8) == 0 ? 9_000 : 3_500)
        if dueFen != nil, driver.below(4) == 0 {
            backEnd.insist("CART.PAY \(cart) odd-\(payment) CHARGED \(fen + 1)", afterMs: afterMs) {
                [unowned self] in oracle.paidOtherSum(cart, $0, driver.world)
            }
        }
        let charge = dueFen != nil && driver.below(2) == 0 ? "" : " CHARGED \(fen)"
        backEnd.insist("CART.PAY \(cart) \(payment)\(charge)", afterMs: afterMs) {
            [unowned self] reply in
            oracle.paid(cart, by: payment, fen: fen, reply, driver.world)
            guard reply[0] == .text("paid") else { return }
            if let order = lines[Int(driver.below(8))].text {
                backEnd.insist(
                    "ORDER.REFUND \(order) back 1 RESTOCK 1", afterMs: driver.below(4_000))
            }
            guard driver.below(4) == 0 else { return }
            backEnd.insist("refund.create \(cart) all", afterMs: driver.below(4_000)) {
                [unowned self] in oracle.refunded(cart, paidFen: fen, $0, driver.world)
            }
        }
    }
}
