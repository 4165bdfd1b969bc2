import DownpourClient
import Hummingbird

/// Delivers notices to the edge's inboxes, and lists them for any device.
struct Notices: Sendable {
    /// For each account. Older notices are deleted.
    private static let maxKept = 5_000

    private struct Item: Encodable {
        let id: Int64
        let type: String
        let text: String
        let link: String?
        let at: Int64
    }

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/me/notices", list)
        registry.onJob("notice") { try await deliver(Int64($0) ?? 0) }
        registry.onAccount(.deleted) { id, db in
            try db.execute("DELETE FROM market_notices WHERE account_id = \(id)")
        }
    }

    private func deliver(_ id: Int64) async throws {
        let row = try await platform.database.readLatest {
            try $0.row("SELECT * FROM market_notices WHERE id = \(id)")
        }
        guard let row else { return }
        // The time tells this notice from one that had its id before the database was restored.
        try await platform.edge.call(
            .userSend(
                row.text("account_id"), json: row.text("message"),
                request: "notice-\(id)-\(row.integer("created_ms"))"))
        try await forgetOld(of: row.integer("account_id"))
    }

    private func forgetOld(of account: Int64) async throws {
        let own: SQL = "market_notices WHERE account_id = \(account)"
        let newestDropped = try await platform.database.readLatest {
            try $0.integer("SELECT id FROM \(own) ORDER BY id DESC LIMIT 1 OFFSET \(Self.maxKept)")
        }
        guard newestDropped > 0 else { return }
        try await platform.database.write {
            let old: SQL = "\(own) AND id <= \(newestDropped)"
            try $0.execute(
                "DELETE FROM market_mail WHERE account_id = \(account) AND mail_key IN (SELECT digest FROM \(old))"
            )
            try $0.execute("DELETE FROM \(old)")
        }
    }

    private func list(_ call: Call) async throws -> Response {
        let account = try await call.userEvenIfBanned()
        let paging = try Paging(call)
        let rows = try await platform.database.readLatest {
            try $0.rows(
                "SELECT * FROM market_notices WHERE account_id = \(account.id) AND \(paging.newestFirst)"
            )
        }
        let column = "text_" + (call.language ?? account.language).rawValue
        return try .json(
            paging.page(of: rows) {
                Item(
                    id: $0.integer("id"), type: $0.text("type"), text: $0.text(column),
                    link: $0.optionalText("link"), at: $0.integer("created_ms"))
            })
    }
}
