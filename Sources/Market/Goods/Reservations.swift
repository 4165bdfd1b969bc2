import DownpourClient
import Hummingbird

/// Turns a reservation of a sale's SKU on the edge into an order of the shop.
///
/// The event `order.reserved` does it, or the winner's own request if that comes first.
/// `OrderEvents` cancels a reservation that was rejected, which puts its units on sale again.
struct Reservations: Sendable {
    private static let toleratedRejections = 10
    private static let suspension = Duration.seconds(600)

    private typealias Lookup = (account: Int64, edgeOrder: String)

    private let platform: Platform
    private let lookups: Batcher<Lookup, (Account?, Order?)>
    private let orders: Batcher<Admissions.Win, Result<Order, Problem>>

    init(_ admissions: Admissions) {
        let database = admissions.platform.database
        platform = admissions.platform
        lookups = Batcher { batch in
            try await database.readLatest { db in
                let accounts = try Account.all(batch.map(\.account), in: db)
                let orders = try Order.all(edgeOrders: batch.map(\.edgeOrder), in: db)
                return batch.map { (accounts[$0.account], orders[$0.edgeOrder]) }
            }
        }
        orders = Batcher { wins in
            try await database.write { try Self.orders(for: wins, admissions, in: $0) }
        }
    }

    func register(in registry: inout Registry) {
        registry.routes.put("/v1/reservations/{id}", claim)
        registry.onJob("rejected-reservation") { try await countRejection(of: $0) }
    }

    /// A rejected reservation holds its units for a moment, so a stream of them would block a sale.
    private func countRejection(of user: String) async throws {
        let decision = try await platform.edge.call(
            .rateTake(
                "market:rejected:\(user)", count: Self.toleratedRejections, per: Self.suspension))
        // A longer ban must not be shortened.
        guard decision.outcome != .allowed,
            try await !platform.edge.call(.userAccess(user)).isBanned
        else { return }
        try await platform.edge.call(.userBan(user, for: Self.suspension))
        platform.log.notice(
            "banned a user for 10 minutes after many rejected reservations",
            metadata: ["user": "\(user)"])
    }

    private static func orders(
        for wins: [Admissions.Win], _ admissions: Admissions, in db: any Connection
    ) throws -> [Result<Order, Problem>] {
        let outcomes = try admissions.admit(wins, in: db)
        let orders = try Order.all(edgeOrders: wins.map(\.edgeOrder), in: db)
        let added = orders.values.filter {
            if case .added = outcomes[$0.edgeOrder] { true } else { false }
        }
        // A reservation's last event may have been handled since its state was read.
        let platform = admissions.platform
        try Jobs.add(
            "order", keys: added.map { String($0.id) },
            dueMs: platform.clock.nowMs + platform.leaseMs, in: db)
        return wins.map { win in
            if case .rejected(let problem) = outcomes[win.edgeOrder] { return .failure(problem) }
            guard let order = orders[win.edgeOrder], order.buyer == win.buyer else {
                return .failure(.notFound("reservation \(win.edgeOrder)"))
            }
            return .success(order)
        }
    }

    private func find(_ edgeOrder: String) async throws -> OrderInfo? {
        do { return try await platform.edge.call(.orderInfo(edgeOrder)) } catch {
            guard [.noOrder, .badArgument, .syntax].contains(error.code) else { throw error }
            return nil
        }
    }

    private func claim(_ call: Call) async throws -> Response {
        let claims = try call.claims()
        let name = try call.path("id").text(1...32)
        let (account, known) = try await lookups.run((claims.account, name))
        let buyer = try claims.owner(account)
        try buyer.expectActive()
        try buyer.expectVerified(on: platform)
        if let known, known.buyer == buyer.id { return try .json(known) }
        guard let info = try await find(name), info.user == String(buyer.id) else {
            throw Problem.notFound("reservation \(name)")
        }
        let win = Admissions.Win(
            edgeOrder: info.order, sku: info.sku, buyer: buyer.id, quantity: Int64(info.quantity),
            expiresMs: info.expiresMs, state: info.state)
        return try .json(await orders.run(win).get())
    }
}
