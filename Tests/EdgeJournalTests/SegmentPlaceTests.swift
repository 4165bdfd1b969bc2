import Glibc
import Synchronization
import Testing

@testable import EdgeJournal

@Suite("Checking that a segment is in its place")
struct SegmentPlaceTests {
    /// Its monotonic clock stands still until a test moves it.
    private final class CountingSystem: LiveFileSystem, @unchecked Sendable {
        let nowNs = Atomic<UInt64>(1)
        let pathChecks = Atomic<Int>(0)

        override func monotonicNs() -> UInt64 { nowNs.load(ordering: .relaxed) }

        override func leads(_ path: String, to descriptor: Int32) -> Bool {
            pathChecks.wrappingAdd(1, ordering: .relaxed)
            return super.leads(path, to: descriptor)
        }
    }

    enum Change: CaseIterable {
        case removed, replaced, removedWithOtherName, directoryMoved
    }

    @Test("commits in quick succession follow the segment's path once")
    func count() throws {
        let (scratch, system) = (Scratch(), CountingSystem())
        let lane = try ManualLane(try WriterTests.open(scratch, system: system))
        for _ in 0..<20 {
            try lane.write(1)
            try lane.file.checkInPlace()
        }
        let checks = system.pathChecks.load(ordering: .relaxed)
        #expect(checks == 1)
        try lane.preparer.stop()
        withExtendedLifetime(scratch) {}
    }

    @Test(
        "a lost name is noticed at the next commit, and a move within 10 ms",
        arguments: Change.allCases)
    func noticed(change: Change) throws {
        let (scratch, system) = (Scratch(), CountingSystem())
        let lane = try ManualLane(try WriterTests.open(scratch, system: system))
        try lane.preparer.stop()
        let name = SegmentName(lane: JournalLane(boot: 1, core: 0), index: 0).fileName
        let (path, other) = (lane.directory.journal.path(of: name), scratch.data + "/other")
        if change == .removedWithOtherName { #expect(link(path, other) == 0) }
        try lane.file.checkInPlace()
        switch change {
        case .removed, .removedWithOtherName: #expect(unlink(path) == 0)
        case .replaced:
            _ = try File(system, other, O_RDWR | O_CREAT)
            #expect(rename(other, path) == 0)
        case .directoryMoved:
            #expect(rename(lane.directory.journal.path, other) == 0)
            system.nowNs.wrappingAdd(LaneFile.pathCheckNs, ordering: .relaxed)
        }
        #expect(throws: JournalError.removed(path: path)) { try lane.file.checkInPlace() }
        withExtendedLifetime(scratch) {}
    }
}
