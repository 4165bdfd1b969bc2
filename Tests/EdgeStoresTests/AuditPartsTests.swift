import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeTypes
import StoresTestSupport
import Synchronization
import Testing

@testable import Audit
@testable import EdgeStores
@testable import Wallets

@Suite("An audit of more than fits in memory")
struct AuditPartsTests {
    private final class Counter: Sendable {
        let value = Atomic(0)
    }

    /// Counts how often a lane is read from its start.
    private struct CountedSource: EntrySource {
        var source: MemorySource
        let passes: Counter

        var lane: String { source.lane }
        var generation: UInt32 { source.generation }
        var cursor: SourceCursor { source.cursor }

        mutating func seek(_ cursor: SourceCursor?, stored: WatermarkTable) throws(SourceError) {
            passes.value.add(1, ordering: .relaxed)
            try source.seek(cursor, stored: stored)
        }

        mutating func read(into batch: inout EntryBatch) throws(SourceError) -> Bool {
            try source.read(into: &batch)
        }

        func backlog() -> UInt64 { source.backlog() }
    }

    private let scratch: Scratch
    private let lanes: [MemoryLane]

    /// Rains and sales, 1,200 transfers to 50 users, and an erasure that has renamed one posting.
    init() throws {
        scratch = try Scratch()
        let pseudonym = Erasure.pseudonym { 1 }
        var records = try (0..<1_200).map { number in
            let transfer = Transfer(
                request: RequestMark(key: UInt64(number), values: 0),
                from: try #require(WalletName("external:bank")),
                to: try #require(WalletName("user:\(number % 50)")), fen: Fen(1 + number),
                memo: Array("雨 \(number)".utf8))
            return Self.record(.transferred, transfer.write)
        }
        let erasure = try #require(Erasure(user: Array("7".utf8), pseudonym: Array(pseudonym.utf8)))
        records.append(Self.record(.userErased, erasure.write))
        let entries = zip(UInt64(1)..., records).map {
            LaneEntry(EntryHeader(shard: 40, epoch: 1, sequence: $0, timeMs: 1), .record($1))
        }
        lanes = History(seed: 3).sources() + [MemoryLane(name: "wallets", entries: entries)]
        let store = try SQLStore(path: scratch.file())
        try ship(lanes, to: store, seed: 1)
        store.close()
        try tamper(scratch.file(), "UPDATE postings SET peer = 'user:\(pseudonym)' WHERE fen = -8")
    }

    private static func record(_ type: WalletRecordType, _ write: (inout FieldWriter) -> Void)
        -> DomainRecord
    {
        var fields = FieldWriter(capacity: 128)
        write(&fields)
        return DomainRecord(
            domain: WalletRecordType.domain, type: type.rawValue, bytes: fields.bytes)
    }

    private func small(rows: Int) -> AuditOptions {
        var options = AuditOptions()
        (options.ordersAtOnce, options.projectedAtOnce, options.spoolBytes) = (40, rows, 0)
        return options
    }

    @Test(
        "It reads each journal once, and finds what an audit in one part finds",
        arguments: [
            nil, "UPDATE postings SET memo = NULL WHERE fen % 100 = 1",
            "DELETE FROM postings WHERE abs(fen) % 100 = 1",
            "UPDATE wallets SET balance = 0 WHERE wallet = 'external:bank'",
            "INSERT INTO frozen_wallets VALUES ('merchant:m', NULL, NULL, 1)",
            "UPDATE orders SET paid_fen = paid_fen - 1 WHERE state = 'paid'",
        ] as [String?], [30, 1_000])
    func parts(damage: String?, rows: Int) throws {
        if let damage { try tamper(scratch.file(), damage) }
        let reports = try [AuditOptions(), small(rows: rows)].map { options in
            let passes = Counter()
            let report = try StoreAudit.run(
                store: .sqlite(path: scratch.file()),
                sources: lanes.map { CountedSource(source: MemorySource($0), passes: passes) },
                options: options)
            let count = passes.value.load(ordering: .relaxed)
            #expect(count == lanes.count)
            return report
        }
        let found = reports.map { report in
            Dictionary(uniqueKeysWithValues: report.findings.map { ($0.kind, $0.count) })
        }
        #expect(found[0] == found[1])
        // The transfers' credits never arrive, as the journal has only the payer's shard.
        let kinds: [FindingKind] = [.rowDiffers, .rowMissing, .rowExtra, .orderDiffers]
        #expect(kinds.contains { found[1][$0] != nil } == (damage != nil), "\(reports[1])")
        #expect(reports[0].projectedRows == reports[1].projectedRows)
        #expect(reports[1].projectedRows > 2_000 && reports[1].orders > 80)
    }

    @Test("It says so if it cannot write its temporary file")
    func noRoom() throws {
        var options = small(rows: 1_000)
        options.spoolDirectory = scratch.file("missing")
        let error = #expect(throws: StoreError.self) {
            try audit(scratch.file(), lanes, options: options)
        }
        #expect(error?.description.contains("TMPDIR") == true)
    }
}
