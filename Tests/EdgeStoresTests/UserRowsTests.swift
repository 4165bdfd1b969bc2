import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeTypes
import Testing

@testable import Audit
@testable import EdgeStores
@testable import PersonalData

@Suite("A user's rows in the store")
struct UserRowsTests {
    private let pseudonym = Erasure.pseudonym { 1 }

    @Test("every projected column of users or wallets is exported and erased")
    func columns() {
        for table in ProjectedTables.declared {
            let listed = PersonalTable.all.first { $0.table.name == table.name }?.places ?? []
            for (place, column) in table.columns.enumerated()
            where [.user, .wallet].contains(column.kind) && column.name != "payment" {
                #expect(listed.contains(place), "\(table.name).\(column.name)")
            }
        }
    }

    @Test("an erasure finds every row across windows, and waits for money", arguments: [1, 2, 9])
    func windows(rows: Int) throws {
        let scratch = try Scratch()
        defer { withExtendedLifetime(scratch) {} }
        let path = scratch.file()
        try SQLStore(path: path).close()
        func post(_ wallet: String, _ id: String, _ fen: Int, _ kind: String) throws {
            try tamper(
                path,
                "INSERT INTO postings VALUES ('\(wallet)', '\(id)', '', \(fen), '\(kind)', NULL, 1)"
            )
        }
        try tamper(
            path,
            "INSERT INTO follows VALUES ('1','7',0), ('1','77',0), ('7','1',0), ('7','2',0), "
                + "('8','1',0), ('8','7',0); INSERT INTO wallets VALUES ('user:7', 0, 0)")
        try post("user:7", "0", 5, "opening")
        try post("user:\(pseudonym)", "0", 3, "opening")
        let store = try StoreErasure(.number(7), in: .sqlite(path: path))
        store.source.windowRows = rows
        #expect(try store.inspect().obstacles == [#"wallet "user:7" has a credit in transit"#])
        let erasure = try store.begin(pseudonym: pseudonym)
        #expect(throws: StoreErasure.WalletInUse.self) { try store.rewrite(erasure) }
        try post("user:7", "1", -5, "transfer")
        #expect(try store.begin(pseudonym: Erasure.pseudonym { 2 }) == erasure)
        #expect(try store.rewrite(erasure) == ["follows": 4, "postings": 2, "wallets": 1])
        #expect(try number(path, "SELECT count(*) FROM follows") == 2)
        #expect(try number(path, "SELECT sum(fen) FROM postings WHERE wallet <> 'user:7'") == 3)
    }

    @Test("the audit reports a pseudonym that no erasure has given")
    func unexplained() {
        var (erasures, report) = (AuditedErasures(), AuditReport())
        let found = (UserName(pseudonym)?.storedNumber, pseudonym)
        let isDeferred = erasures.explains(found, expected: (7, nil), otherwise: .claimDiffers)
        erasures.report(to: &report)
        #expect(isDeferred && !report.isClean)
    }
}
