import EdgeCore
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Pools

@Suite("Pools that report their changes")
struct WatchedPoolTests {
    private let node = TestNode(cores: 4, shards: 64)
    private let first = PoolWatcher(node: 0, core: 1)
    private let second = PoolWatcher(node: 2, core: 0)

    private func create(slices: UInt32) {
        #expect(node.send(.rain("r", fen: 900_000, count: 90_000, slices: slices)).isOK)
    }

    /// True if the home promises a notice.
    @discardableResult
    private func read(as watcher: PoolWatcher, _ family: PoolFamily = .rain) -> Bool {
        var ask = Ask.info("r", family)
        ask.request.quantity = watcher.quantity
        return node.send(ask)[PoolWatcher.promiseField] != nil
    }

    private func notified(inMs ms: Int64) -> Set<PoolWatcher> {
        node.advance(toMs: node.nowMs + ms)
        return Set(exchange(&node.changes, with: []).map(\.watcher))
    }

    @Test(
        "a quiet pool sends nothing, while another is grabbed", arguments: [1, 8, 96] as [UInt32])
    func quiet(slices: UInt32) {
        create(slices: slices)
        #expect(node.send(.rain("other", fen: 900_000, count: 90_000, slices: 64)).isOK)
        #expect(read(as: first))
        var messages = 0
        node.loses = { frame, _ in
            if frame.poolKey == .of(.rain, "r") { messages += 1 }
            return false
        }
        node.send((1...200).map { .grab("other", $0) })
        #expect(notified(inMs: 30_000).isEmpty)
        #expect(messages == 0)
    }

    @Test(
        "a grab on any slice is reported until the watcher reads",
        arguments: [1, 8, 96] as [UInt32])
    func grabs(slices: UInt32) {
        create(slices: slices)
        for user: UserID in 1...8 {
            read(as: first)
            #expect(notified(inMs: 1_000).isEmpty)
            node.send(.grab("r", user))
            #expect(notified(inMs: 250) == [first])
            #expect(notified(inMs: 700) == [first])
        }
        _ = notified(inMs: 2 * PoolWatcher.leaseMs)
        #expect(notified(inMs: 10_000).isEmpty)
    }

    @Test("a slice's lost notice is sent again")
    func loss() {
        create(slices: 8)
        for user: UserID in 1...8 {
            read(as: first)
            node.loses = { frame, _ in if case .report = frame { true } else { false } }
            node.send(.grab("r", user))
            _ = notified(inMs: 2_000)
            node.loses = { _, _ in false }
            #expect(notified(inMs: 800) == [first])
        }
    }

    @Test("a read that overtakes a slice's notice does not hide the change from other watchers")
    func overtaken() {
        create(slices: 8)
        read(as: first)
        read(as: second)
        node.loses = { frame, _ in
            if case .report(_, _, 1 << 63, _, _) = frame { true } else { false }
        }
        node.send(.grab("r", 1))
        read(as: first)
        node.changes = []
        #expect(notified(inMs: 800) == [second])
    }

    @Test("a sale reports a pause, a refill, a reservation and its expiry")
    func sale() {
        #expect(node.send(.stock("r", units: 10, holdMs: 5_000, slices: 4)).isOK)
        let asks: [Ask] = [
            .on(.poolPause, "r", .stock), .on(.poolResume, "r", .stock), .refill("r", 5, "more"),
            .reserve("r", 1, 1, "one"),
        ]
        for ask in asks {
            read(as: first, .stock)
            node.changes = []
            #expect(node.send(ask).failure == nil)
            #expect(notified(inMs: 250) == [first])
        }
        read(as: first, .stock)
        #expect(notified(inMs: 4_000).isEmpty)
        #expect(notified(inMs: 3_000) == [first])
    }
}
