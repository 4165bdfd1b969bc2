import EdgeLedger
import EdgeReconciler
import Foundation
import Synchronization
import Testing

@testable import Audit
@testable import EdgeStores
@testable import StoreQueries

/// Who answers what is asked about the past, where there are several servers.
@Suite("Servers that answer")
struct HistoryPoolTests {
    @Test("An old primary that came back is not asked while the last one is there")
    func afterPromotion() throws {
        let old = try MariaServer()
        let database = try old.newDatabase()
        try MySQLSchema.store.prepare(old.address(database))
        try maria(old, database, "INSERT INTO watermarks VALUES (3, 1, 10, 1)")
        try old.stopInGoodOrder()
        let new = try MariaServer(copyOf: old.directory + "/data")
        try maria(new, database, "UPDATE watermarks SET sequence = 20")
        try old.start()
        func allow(_ server: MariaServer, writing: Bool) throws {
            try maria(server, database, "SET GLOBAL read_only = \(writing ? 0 : 1)")
        }
        try allow(old, writing: false)

        let address = try old.address(database, or: new)
        let history = HistoryPool(primary: .mysql(address))
        #expect(try history.read { try $0.watermarks() }[3].sequence == 20)
        #expect(try StoreAudit.watermarks(store: .mysql(address))[3].sequence == 20)

        // A connection that is kept goes along with whoever is the primary.
        let engine = try MySQLEngine(reading: address, looksEvery: .zero)
        func reached() throws -> UInt64 {
            try LedgerReader(engine: engine).watermarks()[3].sequence
        }
        #expect(try reached() == 20)
        try allow(new, writing: false)
        #expect(try reached() == 20)
        try allow(old, writing: true)
        #expect(try reached() == 10)
        try allow(new, writing: true)
        #expect(try StoreAudit.watermarks(store: .mysql(address))[3].sequence == 10)
        try allow(old, writing: false)
        #expect(try reached() == 20)
        try allow(old, writing: true)
        #expect(try StoreAudit.watermarks(store: .mysql(address))[3].sequence == 20)
    }

    @Test("Replicas answer while the primary is silent; one question at a time looks whether it is")
    func silentPrimary() throws {
        let server = try MariaServer.shared.get()
        let database = try server.newDatabase()
        let address = try server.address(database)
        try MySQLSchema.store.prepare(address)
        let silent = try SilentServer()
        let primary = try StoreURL(server.url(database, "timeout=1", port: silent.port))
        let history = HistoryPool(primary: primary, replicas: [.mysql(address)])
        let answers = Mutex(0)
        for _ in 0..<20 { #expect(try history.read { try $0.watermarks() }.shards.isEmpty) }
        for _ in 0..<8 {
            Thread.detachNewThread {
                for _ in 0..<5 where (try? history.read { try $0.watermarks() }) != nil {
                    answers.withLock { $0 += 1 }
                }
            }
        }
        try eventually("all have answers") { answers.withLock { $0 } == 40 }
        #expect(history.counters.byReplicas == 60)
        #expect(silent.callers < 20)
    }

    @Test("A replica that refuses its password is passed over; the last one's error is the answer")
    func wrongPassword() throws {
        let server = try MariaServer.shared.get()
        let database = try server.newDatabase()
        let address = try server.address(database)
        try MySQLSchema.store.prepare(address)
        let wrong = try StoreURL(server.url(database, password: "wrong"))
        let history = HistoryPool(primary: .mysql(address), replicas: [wrong])
        #expect(try history.read { try $0.watermarks() }.shards.isEmpty)
        #expect(history.counters.byPrimary == 1)
        #expect(history.counters.unreachable == 1)
        do {
            _ = try HistoryPool(primary: wrong).read { try $0.watermarks() }
            Issue.record("came in")
        } catch StoreError.denied {}
    }
}

/// Takes connections and says nothing.
private final class SilentServer {
    private let descriptor: Int32
    let port: UInt16

    init() throws {
        descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        port = try MariaServer.listen(descriptor)
    }

    deinit { close(descriptor) }

    /// How many have come since this was asked last.
    var callers: Int {
        _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
        var count = 0
        while true {
            let caller = accept(descriptor, nil, nil)
            guard caller >= 0 else { return count }
            close(caller)
            count += 1
        }
    }
}
