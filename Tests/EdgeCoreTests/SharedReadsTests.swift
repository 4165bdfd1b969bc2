import EdgeMachine
import Testing

@Suite("Shared reads")
struct SharedReadsTests {
    private final class Owner {
        var reads = SharedReads<String, Int>(intervalMs: 100, burst: 2)
        var nowMs: UInt64 = 0

        /// True if a read begins.
        func ask(_ caller: Int, _ key: String = "a", isPaced: Bool = true) -> Bool {
            reads.add(caller, to: key, isPaced: isPaced)
            return begin(key)
        }

        func begin(_ key: String = "a") -> Bool { reads.begin(key, nowNs: nowMs * 1_000_000) }
        func finish(_ key: String = "a") -> [Int] { reads.finish(key) }
        func nextDue() -> String? { reads.nextDue(nowNs: nowMs * 1_000_000) }
    }

    private let owner = Owner()

    @Test("callers who come during a read share the next one, and other keys do not wait")
    func sharing() {
        #expect([1, 2, 3].map { owner.ask($0) } == [true, false, false])
        #expect(owner.ask(4, "b"))
        #expect(owner.finish() == [1])
        #expect(owner.begin())
        #expect(owner.finish() == [2, 3])
        let counts = owner.reads.counts
        #expect((counts.started, counts.shared, counts.waiting) == (3, 1, 1))
    }

    @Test("a crowd gets the burst and then one read an interval, and leaves nothing behind")
    func pace() {
        var (readsMs, served): ([UInt64], [Int]) = ([], [])
        for ms in 0..<600 {
            owner.nowMs = UInt64(ms)
            if ms < 350 { owner.reads.add(ms, to: "a", isPaced: true) }
            guard owner.nextDue() != nil || ms < 350, owner.begin() else { continue }
            readsMs.append(owner.nowMs)
            served += owner.finish()
        }
        #expect(readsMs == [0, 1, 100, 200, 300, 400])
        #expect(served == Array(0..<350))
        #expect(owner.reads.keyCount == 0 && owner.reads.dueNs == nil)
    }

    @Test("a caller without a pace does not wait for it, and takes the others along")
    func urgent() {
        for caller in 1...2 { #expect(owner.ask(caller) && owner.finish() == [caller]) }
        #expect(!owner.ask(3))
        #expect(owner.ask(4, isPaced: false))
        #expect(owner.finish() == [3, 4])
        #expect(!owner.ask(5))
    }

    @Test("a read that outlasts its interval is not joined by a second one")
    func slowRead() {
        #expect(owner.ask(1) && !owner.ask(2))
        owner.nowMs = 100
        #expect(owner.nextDue() == "a" && !owner.begin())
        #expect(owner.finish() == [1] && owner.begin())
    }

    @Test("abandoning a key returns all of its callers, and the key can be read again")
    func abandoning() {
        #expect(owner.ask(1) && !owner.ask(2))
        #expect(owner.reads.oldestCaller(of: "a") == 1)
        let callers = owner.reads.abandon("a")
        #expect(callers == [1, 2] && owner.reads.callerCount == 0)
        #expect(owner.ask(3) && owner.finish() == [3])
    }
}
