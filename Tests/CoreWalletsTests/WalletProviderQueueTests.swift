import Cashier
import EdgeMachine
import EdgeTypes
import Procedures
import Testing
import Wallets

/// The queues of several nodes, and a provider that replies after 100 ms.
private final class QueueWorld {
    var queues: [ProviderQueue<Int, Trade>]
    var nowMs: Int64 = 0
    /// The provider's real limit.
    var perSecond = Int.max
    var result = ProviderResult(.pending)
    private(set) var accepted: [(atMs: Int64, id: String)] = []
    private(set) var throttledCount = 0
    private(set) var rejected: [String] = []
    private var replies: [(atMs: Int64, node: Int, trade: Trade, answer: CoreAnswer)] = []
    private var timersMs: [Int64]

    init(_ limits: [CallLane: CallLimit], nodes: Int = 1) {
        var queue = ProviderQueue<Int, Trade>()
        queue.configure(limits, share: providerShare(leading: 1, of: nodes, nodes: nodes))
        queues = Array(repeating: queue, count: nodes)
        timersMs = Array(repeating: .max, count: nodes)
    }

    static func trade(_ kind: Trade.Kind, _ number: Int) -> Trade {
        let hash = "\(1_000_000 + number)" + String(repeating: "0", count: 20)
        return Trade(id: Trade.id(kind, hash: hash, shard: 0), kind: kind, provider: "wx", fen: 1)
    }

    func fill(_ kind: Trade.Kind, _ numbers: Range<Int>, isPoll: Bool = false) {
        for number in numbers {
            let id = Self.trade(kind, number).id
            queues[number % queues.count].add(
                TradeDue(id: id, provider: "wx", isUnsent: true, isPoll: isPoll), from: 0)
        }
    }

    func pass(ms: Int64) {
        for node in queues.indices { advance(node) }
        for _ in 0..<ms / 5 {
            nowMs += 5
            while replies.first?.atMs == nowMs {
                let (_, node, trade, answer) = replies.removeFirst()
                let lane = CallLane(.start, trade.kind)
                queues[node].callEnded(.start, trade, with: answer, .waits, nowMs: nowMs)
                queues[node].checkEnded(trade.id, in: lane, nowMs: nowMs)
                advance(node)
            }
            for node in queues.indices where timersMs[node] <= nowMs {
                queues[node].timerFired(atMs: timersMs[node])
                timersMs[node] = .max
                advance(node)
            }
        }
    }

    private func advance(_ node: Int) {
        while case let actions = queues[node].advance(nowMs: nowMs), !actions.isEmpty {
            for action in actions {
                switch action {
                case .setTimer(let atMs): timersMs[node] = atMs
                case .reject(let trade): rejected.append(trade.id)
                case .proceed(let trade):
                    replies.append((nowMs + 100, node, trade, reply(to: trade)))
                case .check(let id, let lane, _):
                    let trade = Trade(
                        id: id, kind: lane == .refund ? .refund : .payout, provider: "wx", fen: 1)
                    queues[node].requestCall(.start, trade, from: 0, trade, nowMs: nowMs)
                }
            }
        }
    }

    private func reply(to trade: Trade) -> CoreAnswer {
        if accepted.count >= perSecond, nowMs - accepted[accepted.count - perSecond].atMs < 1_000 {
            throttledCount += 1
            return .error(ProviderResult.busyError, "429")
        }
        accepted.append((nowMs, trade.id))
        return result.answer
    }
}

@Suite("The queue of a provider's account")
struct WalletProviderQueueTests {
    private static let limits: [CallLane: CallLimit] = [
        .payout: CallLimit(callsPerSecond: 100),
        .refund: CallLimit(callsPerSecond: 80, failuresPerSecond: 6),
    ]

    @Test(
        "all nodes together use most of a limit, and no more", arguments: [1, 3, 9], [true, false])
    func pace(nodes: Int, fails: Bool) {
        let world = QueueWorld(Self.limits, nodes: nodes)
        if fails { world.result.state = .absent }
        world.fill(.refund, 0..<2_000)
        world.pass(ms: 20_000)
        let allowed = 20 * (fails ? 6 : 80)
        #expect((allowed / 2...allowed).contains(world.accepted.count))
    }

    @Test(
        "the nodes find a limit that other programs share", arguments: [1, 3],
        [(100, 100), (100, 40), (10, 10)])
    func sharedLimit(nodes: Int, limit: (published: Int, free: Int)) {
        let world = QueueWorld([.payout: CallLimit(callsPerSecond: limit.published)], nodes: nodes)
        world.perSecond = limit.free
        world.fill(.payout, 0..<70 * limit.free)
        world.pass(ms: 60_000)
        #expect(world.accepted.count >= 48 * limit.free)
        #expect(world.throttledCount * 20 <= world.accepted.count)
    }

    @Test("a crowd of payouts does not delay a buyer, and few of its procedures wait")
    func buyer() {
        let world = QueueWorld(Self.limits)
        let payment = QueueWorld.trade(.payment, 0)
        for trade in (0..<1_500).map({ QueueWorld.trade(.payout, $0) }) + [payment] {
            world.queues[0].requestCall(.start, trade, from: 0, trade, nowMs: 0)
        }
        world.pass(ms: 0)
        #expect(world.accepted.first?.id == payment.id)
        #expect(world.rejected.count >= 1_350)
        world.pass(ms: 1_500)
        #expect(world.accepted.count + world.rejected.count == 1_501)
    }

    @Test("polls go last, and keep a small share")
    func ranks() {
        let world = QueueWorld(Self.limits)
        world.fill(.payout, 0..<500, isPoll: true)
        world.fill(.payout, 500..<1_000)
        world.pass(ms: 2_000)
        #expect(
            (10...20).contains(world.accepted.count { $0.id < QueueWorld.trade(.payout, 500).id }))
    }

    @Test("an empty account gets one payout every few seconds, until one is accepted")
    func pause() {
        let world = QueueWorld(Self.limits)
        (world.result.state, world.result.blame) = (.absent, .funds)
        world.fill(.payout, 0..<200)
        world.pass(ms: 1_000)
        let before = world.accepted.count
        world.pass(ms: 20_000)
        #expect(world.accepted.count == before + 4)
        world.result = ProviderResult(.pending)
        world.pass(ms: 10_000)
        #expect(world.accepted.count == 200)
    }

    @Test("the oldest payout of all shards goes first, and a new one does not overtake")
    func order() {
        let world = QueueWorld(Self.limits)
        let ids = (0..<6).map { QueueWorld.trade(.payout, $0).id }
        for shard in 0..<2 {
            var payouts = WaitingPayouts(shard: ShardID(shard), provider: "wx")
            (payouts.count, payouts.fen) = (95, 1_000)
            payouts.next = [shard, shard + 2, shard + 4].map { (UnixMs($0), ids[$0]) }
            world.queues[0].add(payouts, from: 0, nowMs: 0)
        }
        let late = QueueWorld.trade(.payout, 9)
        world.queues[0].requestTurn(for: late, from: 0, late, nowMs: 0)
        world.pass(ms: 1_000)
        #expect(world.accepted.map(\.id) == ids)
        #expect(world.rejected == [late.id])
        let backlog = world.queues[0].backlog(nowMs: 1_000)
        #expect((backlog.count, backlog.fen, backlog.doneInMs) == (190, 2_000, 2_000))
        #expect(world.queues[0].backlog(nowMs: 10_000).count == 0)
    }
}
