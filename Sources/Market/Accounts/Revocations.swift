import DownpourClient

/// Ends all tokens of an account, at the market and on the edge.
///
/// Signing out everywhere, a new password, a ban and a deletion all use it.
struct Revocations: Sendable {
    let platform: Platform

    func register(in registry: inout Registry) {
        registry.onJob("revoke") { try await tellEdge(Int64($0) ?? 0) }
    }

    /// Makes a change that returns an account's id, and ends that account's tokens with it.
    ///
    /// The edge is told before this returns, so that it accepts the next token. If it cannot be
    /// reached, a job tells it later, and the user's clients then have to refresh once more.
    func revoke(after change: @escaping @Sendable (any Connection) throws -> Int64) async throws {
        let (id, job) = try await platform.database.write { db in
            let id = try change(db)
            try db.execute(
                "UPDATE market_accounts SET token_version = token_version + 1 WHERE id = \(id)")
            try db.execute("DELETE FROM market_sessions WHERE account_id = \(id)")
            let dueMs = platform.clock.nowMs + platform.leaseMs
            try Jobs.add("revoke", key: String(id), dueMs: dueMs, in: db)
            return (id, db.lastInsertedID)
        }
        let isTold = (try? await tellEdge(id)) != nil
        let end: SQL = isTold ? "DELETE FROM market_jobs" : "UPDATE market_jobs SET due_ms = 0"
        try await platform.database.write { try $0.execute("\(end) WHERE id = \(job)") }
    }

    private func tellEdge(_ id: Int64) async throws {
        // Far longer than a token lasts, in case a copy's clock is wrong.
        let fromMs = try await platform.edge.call(
            .userRevoke(String(id), lifetime: .seconds(86_400)))
        try await platform.database.write {
            try $0.execute(
                "UPDATE market_accounts SET revoked_ms = \(fromMs) WHERE id = \(id) AND revoked_ms < \(fromMs)"
            )
        }
    }
}
