import EdgeTypes
import Testing

@testable import EdgeReplica

@Suite("Entries that wait for a copy")
struct IncomingCopyTests {
    private let copy = IncomingCopy(BusCopy(epoch: 1, last: 1, offset: 0, totalBytes: 1))

    /// A run of entries that are all this byte.
    private func arrives(_ byte: UInt8) -> Bool {
        [UInt8](repeating: byte, count: IncomingCopy.runBytes).withUnsafeBytes(copy.wait)
    }

    @Test("they leave in order and bit by bit, faster than they come", arguments: [0, 1, 5])
    func catchingUp(comingATurn: Int) {
        var came: [UInt8] = []
        var left: [UInt8] = []
        for turn in 0..<10 {
            for _ in 0..<(turn == 0 ? 10 : comingATurn) {
                #expect(arrives(UInt8(came.count)))
                came.append(UInt8(came.count))
            }
            let runs = copy.nextEntries()
            #expect(runs.count <= comingATurn + 1)
            left += runs.map { $0[0] }
        }
        #expect(left == came && !copy.hasEntries)
    }

    @Test("too many give the copy up, which is said once")
    func limit() {
        for _ in 0..<IncomingCopy.liveBytes / IncomingCopy.runBytes { #expect(arrives(0)) }
        #expect(!arrives(0))
        #expect(arrives(0) && copy.isGivenUp && !copy.hasEntries)
    }
}
