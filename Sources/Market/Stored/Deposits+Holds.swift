import DownpourClient

/// The holds in buyers' wallets with which release 0.2.0 paid orders.
extension Deposits {
    /// The greatest amount that the edge accepts.
    private static let unaffordableFen: Int64 = 100_000_000_000_000_000

    /// Returns the order's one hold, or nil if there is none and the buyer cannot pay it.
    func hold(_ order: Order) async throws -> String? {
        do { return try await hold(order.deposit, for: order) } catch {
            guard Self.rejectsNewDebit(error) else { throw error }
            platform.log.warning(
                "the edge rejected a deposit",
                metadata: ["order": "\(order.id)", "error": "\(error)"])
            return nil
        }
    }

    /// Returns a hold that a copy made and did not record. It never makes one.
    func findHold(_ order: Order) async throws -> String? {
        // With another amount, the request is a mismatch if its id is known, and else insufficient.
        do {
            return try await hold(Self.unaffordableFen, for: order)
        } catch {
            if Self.rejectsNewDebit(error) { return nil }
            guard error.code == .mismatch else { throw error }
        }
        return try await hold(order)
    }

    /// Gives the money back, and returns false if the hold was captured first.
    @discardableResult
    func void(_ hold: String) async throws -> Bool {
        do { return try await platform.edge.call(.walletVoid(hold)) != .captured } catch
            where error.code == Self.noHold
        {
            return true
        }
    }

    private func hold(_ fen: Int64, for order: Order) async throws(DownpourError) -> String? {
        try await openHold(request: order.request("deposit")) {
            .walletHold(
                from: order.buyerWallet, to: Self.wallet(ofSeller: order.seller),
                fen: fen, ttl: Self.lifetime, request: $0)
        }
    }
}
