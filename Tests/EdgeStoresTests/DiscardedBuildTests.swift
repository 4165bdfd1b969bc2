import EdgeReconciler
import Foundation
import Synchronization
import Testing

@testable import EdgeStores

@Suite(
    "A migration whose index the server discards",
    .enabled(if: !MariaServer.sharesOceanBase, "it builds an index without the table's lock"))
struct DiscardedBuildTests {
    private let server: MariaServer
    private let database: String
    private let address: MySQLAddress

    /// A database that lacks migration 17's index of postings.
    init() throws {
        server = try MariaServer.shared.get()
        database = try server.newDatabase()
        address = try server.address(database)
        try MySQLSchema.store.prepare(address)
        try maria(server, database, "ALTER TABLE postings DROP KEY postings_by_transfer")
        try maria(server, database, "DELETE FROM schema_migrations WHERE number >= 17")
    }

    private static func beginReport(_ connection: MySQLConnection) throws {
        for sql in ["BEGIN", "SELECT count(*) FROM postings"] { try connection.query(sql) { _ in } }
    }

    /// One attempt of a node. False if a table was in use.
    private func migrates() throws -> Bool {
        do {
            try MySQLSchema.store.prepare(address, .init(duration: .zero))
            return true
        } catch {
            guard case .locked = error else { throw error }
            return false
        }
    }

    @Test("It ends although one report follows the other, each longer than the brief wait")
    func backToBack() throws {
        let state = Mutex((isWanted: true, reports: 0, hasEnded: false))
        let root = try server.root(database)
        Thread.detachNewThread {
            defer { state.withLock { $0.hasEnded = true } }
            do {
                let connection = try MySQLConnection.open(root)
                while state.withLock({ $0.isWanted }) {
                    // It waits behind a migration's first lock, and so is open at the build's end.
                    try Self.beginReport(connection)
                    state.withLock { $0.reports += 1 }
                    try connection.query("DO sleep(1.7)") { _ in }
                }
            } catch { Issue.record(error) }
        }
        defer { state.withLock { $0.isWanted = false } }
        try eventually("a report is open") { state.withLock { $0.reports > 0 } }
        try eventually("the migration ends") { try migrates() }
        state.withLock { $0.isWanted = false }
        try eventually("the reports end") { state.withLock { $0.hasEnded } }
    }

    @Test("The longer wait has a limit, and is not spent on a report that is open already")
    func openAlready() throws {
        let step = try #require(MySQLSchema.store.migrations.first { $0.number == 17 })
        let report = try MySQLConnection.open(server.root(database))
        let pending = try MySQLSchema.store.statements(step, MySQLDialect(report), report)
        let sql = try #require(pending.first { $0.contains("ADD KEY") })
        let waits = (0..<5).map { _ in
            defer { DiscardedBuilds.shared.note("\(address) \(sql)") }
            return DiscardedBuilds.shared.lockWaitSeconds(of: "\(address) \(sql)", within: 1...60)
        }
        #expect(waits == [1, 4, 16, 60, 60])
        try Self.beginReport(report)
        // With the longer wait, the reply would come too late, which is another error.
        var patience = MySQLSchema.Patience(duration: .zero, replySeconds: 30)
        patience.onDiscard = { Issue.record("the index of \($0) was begun") }
        let error = #expect(throws: StoreError.self) {
            try MySQLSchema.store.prepare(address, patience)
        }
        #expect(error?.description.contains("waits for a transaction") == true)
        try report.query("COMMIT") { _ in }
        #expect(try migrates())
    }
}
