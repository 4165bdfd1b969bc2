import DownpourClient

/// The market's wallets, and money that it moves with holds: discounts and sellers' debts. Any
/// number of copies may repeat each of these steps.
struct Deposits: Sendable {
    enum Capture { case captured, returned, forgotten }

    static let commissionWallet = "platform:commission"
    static let couponWallet = "platform:coupons"
    /// The edge's maximum. It is part of a hold's request, so it must not differ between copies.
    static let lifetimeMs = 90 * MarketClock.dayMs
    static let lifetime = Duration.milliseconds(lifetimeMs)
    static let frozen = DownpourError.Code(rawValue: "FROZEN")
    static let noHold = DownpourError.Code(rawValue: "NOHOLD")

    let platform: Platform

    static func wallet(ofBuyer id: Int64, in region: String?) -> String {
        region.map { "user@\($0):\(id)" } ?? "user:\(id)"
    }

    static func wallet(ofSeller id: Int64) -> String { "merchant:\(id)" }

    /// The wallet is frozen, or the amount is above `--largest-transfer`. A retry gets neither.
    static func rejectsNewDebit(_ error: DownpourError) -> Bool {
        error.code == frozen || error.code == .badArgument
    }

    /// Pays a hold to its payee, less a commission.
    func capture(_ hold: String, commission: Commission? = nil) async throws -> Capture {
        let fee =
            commission?.basisPoints == 0 ? nil : commission?.edgeFee
        do {
            let outcome = try await platform.edge.call(.walletCapture(hold, fee: fee))
            return outcome == .voided ? .returned : .captured
        } catch  where error.code == Self.noHold {
            return .forgotten
        } catch  where error.code == .mismatch {
            // It was captured on the edge directly, with another amount or fee.
            return .captured
        }
    }

    /// Makes a hold, or finds it again; nil if the payer has too little.
    ///
    /// The id of a hold that ended long ago stays used, so its successor's id has a number.
    func openHold(request: String, _ command: (String) -> Command<Hold>) async throws(DownpourError)
        -> String?
    {
        var ended = 0
        while true {
            do {
                let id = ended == 0 ? request : "\(request):\(ended)"
                return try await platform.edge.call(command(id)).id
            } catch {
                guard error.code == .used else { throw error }
                ended += 1
            }
        }
    }

    /// Pays a completed order's discount to the seller, out of the platform's wallet.
    func payDiscount(_ order: Order) async throws {
        try await transfer(
            order.discount, from: Self.couponWallet, to: Self.wallet(ofSeller: order.seller),
            request: order.request("discount"), hold: order.discountHold
        ) { "UPDATE market_orders SET discount_hold_id = \($0) WHERE id = \(order.id)" }
    }

    /// Moves money once, and throws while the payer has too little.
    ///
    /// A transfer that is repeated more than 90 days later would pay twice. An
    /// open hold is not forgotten, and a recorded hold can be captured only once.
    ///
    /// - Parameter recording: the statement that stores the `hold` for the next attempt.
    func transfer(
        _ fen: Int64, from payer: String, to payee: String, request: String, hold: String?,
        recording: @escaping @Sendable (String?) -> SQL
    ) async throws {
        var hold = hold
        if hold == nil {
            hold = try await openHold(request: request) {
                .walletHold(from: payer, to: payee, fen: fen, ttl: Self.lifetime, request: $0)
            }
        }
        guard let hold else { throw Unavailable(payer, "it has less than \(fen) fen; top it up") }
        try await platform.database.write { try $0.execute(recording(hold)) }
        guard try await capture(hold) == .returned else { return }
        try await platform.database.write { try $0.execute(recording(nil)) }
        throw Unavailable(payer, "hold \(hold) was voided, and another will be made")
    }
}
