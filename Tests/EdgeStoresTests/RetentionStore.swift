import EdgeLedger
import EdgeReconciler
import EdgeTypes
import Foundation
import StoresTestSupport

@testable import Audit
@testable import EdgeStores
@testable import StoreRetention

/// A store with a random history of three rains and two sales, for the tests of retention.
final class RetentionStore {
    enum Kind: CaseIterable { case sqlite, mysql }

    static let dayMs: Int64 = 86_400_000
    /// The history begins at this time, and lasts a few seconds.
    static let startMs: UnixMs = 1_763_700_000_000

    let url: StoreURL
    let engine: any SQLEngine
    let lanes: [MemoryLane]
    private let scratch: Scratch

    var directory: String { scratch.file("exports") }

    init(_ kind: Kind, seed: UInt64 = 1) throws {
        scratch = try Scratch()
        switch kind {
        case .sqlite: url = .sqlite(path: scratch.file())
        case .mysql:
            let server = try MariaServer.shared.get()
            url = .mysql(try server.address(server.newDatabase()))
        }
        var shape = History.Shape()
        shape.steps = 600
        lanes = History(seed: seed, shape: shape).sources()
        try ship(lanes, to: url.open(), seed: seed)
        engine = try url.openForWriting()
    }

    deinit { engine.close() }

    func run(_ statements: String...) throws {
        for sql in statements { try engine.run(sql, []) }
    }

    func count(_ rows: String) throws -> Int64 {
        try engine.integers("SELECT count(*) FROM \(rows)", [])[0]
    }

    /// Leaves the rows that a pool has once it is closed and has left memory.
    func retire(_ name: String, entry: Int) throws {
        let pool = "FROM pools WHERE name = '\(name)'"
        try run(
            "UPDATE pools SET closed = 1, closed_at = \(Self.startMs) WHERE name = '\(name)'",
            "UPDATE slices SET sealed = 1 WHERE pool_key = (SELECT `key` \(pool))",
            "INSERT INTO retired_rains SELECT (SELECT min(shard) << 48 FROM watermarks) + \(entry), "
                + "`key`, '' \(pool)")
    }

    /// Says that checkpoints cover each shard up to a sequence, which is an SQL expression.
    func checkpoint(at sequence: String = "sequence") throws {
        try run("REPLACE INTO log_cuts SELECT shard, epoch, \(sequence), time FROM watermarks")
    }

    /// Runs the ledger's retention of 30 days, until `mayContinue` returns false.
    @discardableResult
    func export(
        onDay day: Int64 = 40, node: String = "a",
        while mayContinue: @escaping () -> Bool = { true }
    ) throws -> LedgerRetention.Outcome {
        try LedgerRetention(retentionMs: 30 * Self.dayMs, directory: directory, node: node)
            .run(url) { mayContinue() ? Self.startMs + day * Self.dayMs : nil }
    }

    func audit(isFull: Bool = false) throws -> AuditReport {
        // The audit would miss the checkpoints that `checkpoint` has made up. The log is complete.
        let cuts = try LogCuts.read(engine)
        try run("DELETE FROM log_cuts")
        defer { try? LogCuts.move(to: cuts.shards.map { ($0, cuts[$0]) }, engine) }
        return try StoreAudit.run(
            store: url, sources: lanes.map { MemorySource($0) }, options: .init(isFull: isFull))
    }

    /// A table's rows in the store and in finished export files, as sorted lines.
    func lines(of table: String, where condition: String = "1 = 1") throws -> [String] {
        var bytes = ExportCSV.lines(try TableRows(table, where: condition, [], engine))
        for name in (try? FileManager.default.subpathsOfDirectory(atPath: directory)) ?? []
        where name.contains("/\(table).") && name.hasSuffix(".gz") {
            var file: [UInt8] = []
            try GzipFile(path: "\(directory)/\(name)").read {
                file += $0
                return true
            }
            bytes += file.drop { $0 != 10 }
        }
        return bytes.split(separator: 10).map { String(decoding: $0, as: UTF8.self) }.sorted()
    }
}
