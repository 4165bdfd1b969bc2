import EdgeMemory
import Testing

@testable import EdgeMachine

@Suite("Due times")
struct DueTimesTests {
    @Test("it finds what a scan would find", arguments: [1, 2, 7, 64])
    func agreesWithScan(count: Int) {
        var (tree, times) = (DueTimes(count: count), [Int64](repeating: .max, count: count))
        for turn in UInt64(0)..<500 {
            func below(_ bound: Int, _ salt: UInt64) -> Int {
                Int(Hash64.keyed(turn, salt: salt) % UInt64(bound))
            }
            let (item, start, now) = (below(count, 1), below(count + 1, 2), Int64(below(40, 3)))
            times[item] = Int64(below(100, 4))
            tree.set(item, to: times[item])
            #expect(tree.earliest == times.min())
            #expect(
                tree.firstDue(at: now, from: start) == times[start...].firstIndex { $0 <= now }
                    ?? .max)
        }
    }
}
