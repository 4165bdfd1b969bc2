import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport

@Suite("Locks and rate limits")
struct LockTests {
    private func token(_ reply: Value?) throws -> Int64 {
        guard case .integer(let token)? = reply?.parts[1] else { throw CancellationError() }
        return token
    }

    @Test("a lock has one owner, and only its owner with its token frees it")
    func owner() throws {
        let core = DomainCore()
        let first = try token(core.ask("lock.acquire l a 1000"))
        #expect(try token(core.ask("lock.acquire l a 1000")) == first)
        #expect(try core.ask("lock.acquire l b 1000").parts[..<2] == [.text("busy"), .null])
        #expect(try core.ask("lock.release l b \(first)").parts == [.text("lost")])
        #expect(try core.ask("lock.release l a \(first + 1)").parts == [.text("lost")])
        #expect(try core.ask("lock.release l a \(first)").parts == [.text("released")])
        #expect(core.node.domainCounters[0].items == 0)
        #expect(try token(core.ask("lock.acquire l b 1000")) == first + 1)
    }

    @Test("waiters get the lock in order, or busy when their time is up")
    func waiters() throws {
        let core = DomainCore()
        _ = try core.ask("lock.acquire l a 1000")
        let waiting = try ["b 1000 wait 5000", "c 1000 wait 500", "d 1000 wait 5000"].map {
            try core.send("lock.acquire l \($0)")
        }
        core.pass(ms: 1_200)
        #expect(
            waiting.map { core.replies[$0]?.parts[0] } == [.text("acquired"), .text("busy"), nil])
        _ = try core.ask("lock.release l b \(token(core.replies[waiting[0]]))")
        #expect(core.replies[waiting[2]]?.parts[0] == .text("acquired"))
    }

    @Test("a restart gives a lock its whole ttl again", arguments: [false, true])
    func restart(fromSnapshots: Bool) throws {
        let core = DomainCore()
        let first = try token(core.ask("lock.acquire l a 500"))
        #expect(try core.ask("lock.renew l a \(first) 1000").parts[0] == .text("renewed"))
        core.pass(ms: 900)
        try core.restart(fromSnapshots: fromSnapshots, downMs: 60_000)
        core.pass(ms: 990)
        #expect(try core.ask("lock.info l").parts[0] == .text("a"))
        core.pass(ms: 100)
        #expect(try core.ask("lock.renew l a \(first) 1000").parts == [.text("lost"), .null])
    }

    @Test("tokens grow although the wall clock goes back, and the clock frees no lock")
    func clocks() throws {
        let core = DomainCore()
        let first = try token(core.ask("lock.acquire l a 1000"))
        core.now.wallMs += 3_600_000
        #expect(try core.ask("lock.release l a \(first)").parts == [.text("released")])
        let second = try token(core.ask("lock.acquire l a 1000"))
        _ = try core.ask("lock.release l a \(second)")
        try core.restart(fromSnapshots: true, downMs: -86_400_000)
        #expect(try token(core.ask("lock.acquire l b 1000")) > second)
    }

    @Test("a broken lock goes to its first waiter, and its owner has lost it")
    func broken() throws {
        let core = DomainCore()
        #expect(try core.ask("lock.break l") == .integer(0))
        let first = try token(core.ask("lock.acquire l a 1000"))
        let waiter = try core.send("lock.acquire l b 1000 wait 500")
        #expect(try core.ask("lock.break l") == .integer(1))
        #expect(try token(core.replies[waiter]) > first)
        #expect(try core.ask("lock.renew l a \(first) 1000").parts[0] == .text("lost"))
    }

    @Test("tokens skip ahead after each accepted loss, and a restart keeps that")
    func losses() throws {
        let core = DomainCore()
        var last = try token(core.ask("lock.acquire l0 a 1000"))
        for round in 1...2 {
            core.step { $0.replicas = [.fence(0), .lostEntries(0)] }
            try core.restart(fromSnapshots: round == 1)
            let next = try token(core.ask("lock.acquire l\(round) a 1000"))
            #expect(next > last + 3_600_000 * 1_024)
            last = next
        }
    }

    @Test("a request with a shorter period refills the key at its own rate")
    func periods() throws {
        let core = DomainCore()
        _ = try core.ask("rate.take k 1 3600000")
        #expect(try core.ask("rate.take k 10 100").parts[..<2] == [.text("allowed"), .integer(8)])
        core.pass(ms: 200)
        #expect(try core.ask("rate.take k 1 3600000").parts[0] == .text("allowed"))
    }

    @Test("a full journal takes no new lock, and frees the old ones")
    func full() throws {
        let core = DomainCore()
        let first = try token(core.ask("lock.acquire l a 1000"))
        core.isStorageFull = true
        #expect(try core.ask("lock.acquire m a 1000") == .text("full"))
        #expect(try core.ask("lock.release l a \(first)").parts == [.text("released")])
    }

    @Test("a rate limit allows its burst, then one request an interval, and forgets idle keys")
    func rates() throws {
        let core = DomainCore()
        func take(_ more: String = "") throws -> [Value] {
            try core.ask("rate.take k 10 1000 burst 2\(more)").parts
        }
        #expect(try take() == [.text("allowed"), .integer(1), .integer(0)])
        #expect(try take(" cost 2") == [.text("limited"), .integer(1), .integer(100)])
        #expect(try take() == [.text("allowed"), .integer(0), .integer(0)])
        core.pass(ms: 99)
        #expect(try take() == [.text("limited"), .integer(0), .integer(1)])
        core.pass(ms: 1)
        #expect(try take() == [.text("allowed"), .integer(0), .integer(0)])
        #expect(try core.ask("rate.take k 10 1000 cost 11") == .text("badArgument"))
        core.pass(ms: 400)
        #expect(core.node.domainCounters[2].items == 0)
        #expect(core.journal.isEmpty)
    }
}
