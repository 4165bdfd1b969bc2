import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventQueues
import Foundation
import StoresTestSupport
import Testing

@Suite("The audit of events")
struct EventAuditTests {
    private let scratch: Scratch
    private let nowMs = UnixMs(Date().timeIntervalSince1970 * 1_000)

    init() throws { scratch = try Scratch() }

    /// Writes equal parts of a history. A writer without a node's name is a tool, or an old release.
    private func write(ageMinutes: Int64 = 1, _ writers: [(node: String?, events: ExtraEvents)])
        throws -> [MemoryLane]
    {
        var shape = History.Shape()
        shape.lanes = 1
        var entries = History(seed: 31, shape: shape).lanes[0]
        let shiftMs = nowMs - ageMinutes * 60_000 - entries[entries.count - 1].header.timeMs
        for index in entries.indices { entries[index].header.timeMs += shiftMs }
        for (index, writer) in writers.enumerated() {
            let store = try SQLStore(path: scratch.file(), extraEvents: writer.events)
            defer { store.close() }
            if let node = writer.node { try store.noteEvents(of: node) }
            let part = entries.prefix(entries.count * (index + 1) / writers.count)
            try ship([MemoryLane(name: "lane", entries: Array(part))], to: store, seed: 1)
        }
        return [MemoryLane(name: "lane", entries: entries)]
    }

    @Test("a tool that leaves out the nodes' extra events is found", arguments: [1, 120])
    func fed(ageMinutes: Int64) throws {
        let lanes = try write(
            ageMinutes: ageMinutes, [("a", .rainClaimed), (nil, []), ("a", .rainClaimed)])
        let report = try audit(scratch.file(), lanes)
        #expect(report.findings.map(\.kind) == [.eventMissing], "\(report)")
        #expect(report[.eventMissing]?.expected == "rain.claimed")
    }

    @Test("a changed setting, or a store of an old release, is no finding", arguments: 0..<4)
    func changed(_ number: Int) throws {
        let on = ExtraEvents.rainClaimed
        let histories: [[(node: String?, events: ExtraEvents)]] = [
            [("a", on), ("a", [])], [("a", on), ("a", []), ("a", on)],
            [("a", on), (nil, []), ("b", on)], [(nil, on), (nil, []), (nil, on)],
        ]
        let report = try audit(scratch.file(), write(histories[number]))
        #expect(report.isClean && report.events > 0 && report.expiredEvents == 0, "\(report)")
    }

    @Test("an order's absent event is a finding, unless it is old", arguments: [1, 1_500])
    func orders(ageMinutes: Int64) throws {
        let lanes = try write(ageMinutes: ageMinutes, [("a", [])])
        let before = try audit(scratch.file(), lanes)
        try tamper(scratch.file(), "DELETE FROM outbox WHERE type = 'order.reserved'")
        let report = try audit(scratch.file(), lanes)
        #expect(before.events - report.events == report.orders)
        #expect(report[.eventMissing]?.count == (ageMinutes == 1 ? report.orders : nil))
    }

    @Test("retention is no finding, even by a clock that is ahead of the audit's")
    func retention() throws {
        let lanes = try write([("a", .rainClaimed)])
        try EventRetention.prune(
            .sqlite(path: scratch.file()), retentionMs: 3_600_000, keepsOutbox: false
        ) { nowMs + 7_200_000 }
        let report = try audit(scratch.file(), lanes)
        #expect(report.isClean && report.expiredEvents > report.claims, "\(report)")
    }
}
