import EdgeMachine
import EdgeMemory
import EdgeTypes
import Inboxes
import RoomTypes
import Rooms
import ViewerProtocol

/// Runs a `RoomCapacityScenario`: one real `RoomCore` for each event loop, under virtual time.
///
/// Viewer `v` is in slot `v / loops` of loop `v % loops`.
final class RoomCapacityRun {
    private enum Input {
        case open(viewer: Int)
        case frame(slot: UInt32, [UInt8])
        case mail(RoomMessage)
        case bus([UInt8])
        case call(RoomCall)
    }

    private enum Step {
        case arrival(viewer: Int)
        case input(loop: Int, Input)
        case turn(loop: Int)
        case end
    }

    private final class Loop {
        var core: RoomCore
        var inbox: [Input] = []
        /// The loop is writing until then.
        var busyNs: UInt64 = 0
        var turnNs = UInt64.max
        /// By slot: the offset of the viewer's last event.
        var offsets: [UInt64] = []

        init(_ place: RoomPlace) { core = RoomCore(place: place, settings: RoomSettings()) }
    }

    private static let shards = 1_024
    /// One log stands for those of all nodes. It takes no time.
    private let log = MemoryLog([.rooms, .inboxes(hasStore: false)], shards: shards)
    private static let busNs: UInt64 = 250_000
    private static let second: UInt64 = 1_000_000_000
    /// Time for the last joins, and for the last deliveries.
    private static let graceNs = 5 * second

    private let scenario: RoomCapacityScenario
    private let random: RandomSource
    private let room: RoomID
    private let subscribe: [UInt8]
    private let loops: [Loop]
    private var queue = LadderQueue()
    private var steps: [Step] = []
    private var freeSteps: [Int] = []
    private var nowNs: UInt64 = 0
    private var endNs: UInt64
    private var effects = RoomEffects()
    private var sink = ByteSink(capacity: 4_096)

    private var result = RoomCapacityResult()
    private var joined = 0
    private var publishedNs: [UInt64] = []
    private var joins = DelayHistogram()
    private var latencies = DelayHistogram()

    init(_ scenario: RoomCapacityScenario) {
        guard let room = RoomID("live".utf8) else { preconditionFailure() }
        let random = RandomSource(seed: scenario.seed)
        self.scenario = scenario
        self.random = random
        self.room = room
        subscribe = ViewerCommand.subscribe(room.channel, from: nil)
        endNs = scenario.joinNs + Self.graceNs
        loops = (0..<scenario.nodes * scenario.cores).map { index in
            let (node, core) = index.quotientAndRemainder(dividingBy: scenario.cores)
            return Loop(
                RoomPlace(
                    node: UInt16(node), core: UInt16(core), cores: UInt16(scenario.cores),
                    shards: Self.shards, boot: random.word(.rooms, 0, UInt64(node))))
        }
    }

    func run() -> RoomCapacityResult {
        result.viewers = scenario.viewers
        schedule(0, .arrival(viewer: 0))
        while let event = queue.pop(), event.timeNs <= endNs {
            nowNs = event.timeNs
            let step = steps[Int(event.payload)]
            freeSteps.append(Int(event.payload))
            switch step {
            case .arrival(let viewer):
                give(.open(viewer: viewer), to: viewer % loops.count)
                if viewer + 1 < scenario.viewers {
                    schedule(arrivalNs(viewer + 1), .arrival(viewer: viewer + 1))
                }
            case .input(let loop, let input): give(input, to: loop)
            case .turn(let loop): if loops[loop].turnNs == nowNs { turn(loop) }
            case .end: give(.call(.info(room)), to: 0)
            }
        }
        if joins.count > 0 { result.joinP99Ns = joins.quantileNs(0.99) }
        if latencies.count > 0 {
            result.latencyP50Ns = latencies.quantileNs(0.5)
            result.latencyP99Ns = latencies.quantileNs(0.99)
        }
        return result
    }

    private func arrivalNs(_ viewer: Int) -> UInt64 {
        scenario.joinNs / UInt64(scenario.viewers) * UInt64(viewer)
    }

    private func schedule(_ atNs: UInt64, _ step: Step) {
        let slot = freeSteps.popLast() ?? steps.count
        if slot == steps.count { steps.append(step) } else { steps[slot] = step }
        queue.push(timeNs: atNs, payload: UInt32(slot))
    }

    private func give(_ input: Input, to loop: Int) {
        loops[loop].inbox.append(input)
        scheduleTurn(loop, atNs: nowNs)
    }

    private func scheduleTurn(_ index: Int, atNs: UInt64) {
        let atNs = max(atNs, loops[index].busyNs)
        guard atNs < loops[index].turnNs else { return }
        loops[index].turnNs = atNs
        schedule(atNs, .turn(loop: index))
    }

    /// Plans the events and the chat, each at a random time and through a random node.
    private func beginShow(atNs: UInt64) {
        func count(_ perSecond: Int) -> Int {
            Int(scenario.showNs * UInt64(perSecond) / Self.second)
        }
        func draw(_ bound: some BinaryInteger, _ kind: UInt64, _ number: Int) -> Int {
            Int(random.below(UInt64(bound), .rooms, kind, UInt64(number)))
        }
        result.joinedNs = atNs
        result.events = count(scenario.eventsPerSecond)
        for number in 0..<result.events {
            publishedNs.append(atNs + UInt64(draw(scenario.showNs, 1, number)))
            let call = RoomCall.publish(room, request: 0, data: ViewerReply.eventData(number))
            schedule(publishedNs[number], .input(loop: draw(loops.count, 2, number), .call(call)))
        }
        let chat = ViewerCommand.chat(room.channel)
        for number in 0..<count(scenario.chatPerSecond) {
            let (slot, loop) = draw(scenario.viewers, 3, number)
                .quotientAndRemainder(dividingBy: loops.count)
            schedule(
                atNs + UInt64(draw(scenario.showNs, 4, number)),
                .input(loop: loop, .frame(slot: UInt32(slot), chat)))
        }
        endNs = atNs + scenario.showNs + Self.graceNs
        schedule(endNs - Self.second, .end)
    }

    // MARK: One turn of an event loop

    private func turn(_ index: Int) {
        let loop = loops[index]
        // A real monotonic clock is far from 0 when a node starts.
        let startMs: Int64 = 1_000_000
        let now = Instant(
            wallMs: World.startMs + Int64(nowNs / 1_000_000),
            monotonicNs: nowNs + UInt64(startMs) * 1_000_000)
        (loop.turnNs, loop.busyNs) = (.max, nowNs)
        for input in loop.inbox { take(input, loop, now) }
        loop.inbox.removeAll(keepingCapacity: true)
        loop.core.run(now: now, on: log) { [nodes = scenario.nodes] in
            ShardLeader(node: UInt16(Int($0) % nodes), epoch: 1, isLeased: true)
        }
        loop.core.takeEffects(into: &effects)
        if !effects.outbound.isEmpty { sendOutbound(from: index) }
        for (_, reply) in effects.results {
            if case .info(let info) = reply {
                (result.members, result.users) = (info.members, info.users)
            }
            if case .failure = reply { result.errors += 1 }
        }
        for output in effects.outputs {
            switch output {
            case .message(let slot, let range):
                write(ViewerReply.parse(effects.bytes(range)), slot, index)
            case .fanOut(let payload, _, let slots):
                let replies = ViewerReply.parse(payload)
                for recipient in slots { write(replies, effects.recipients[recipient], index) }
            case .close, .verify: result.errors += 1
            }
        }
        effects.removeAll()
        let dueMs = loop.core.nextDueMs
        guard dueMs < .max else { return }
        let dueNs = UInt64(max(dueMs, startMs) - startMs) * 1_000_000
        scheduleTurn(index, atNs: max(dueNs, loop.busyNs + 20_000))
    }

    private func take(_ input: Input, _ loop: Loop, _ now: Instant) {
        switch input {
        case .open(let viewer):
            let slot = UInt32(viewer / loops.count)
            loop.offsets.append(0)
            loop.core.open(slot: slot, format: .json, mayNameUser: true, now: now)
            take(.frame(slot: slot, ViewerCommand.connect(user: "\(viewer + 1)")), loop, now)
        case .frame(let slot, let bytes):
            bytes.withUnsafeBytes { loop.core.receive($0, slot: slot, now: now) }
        case .mail(let message): loop.core.receive(message)
        case .bus(let bytes):
            guard let message = bytes.withUnsafeBytes({ try? RoomMessage(decoding: $0) }) else {
                return result.errors += 1
            }
            loop.core.receive(message)
        case .call(let call): loop.core.submit(call, token: 0, now: now)
        }
    }

    /// A turn writes once to each node for which it has messages.
    private func sendOutbound(from index: Int) {
        let loop = loops[index]
        var peers: [Int: (sentNs: UInt64, batches: Int)] = [:]
        var flushes = 0
        for outbound in effects.outbound {
            let node = Int(outbound.node)
            let target = node * scenario.cores + Int(outbound.key) % scenario.cores
            if node == index / scenario.cores {
                schedule(nowNs, .input(loop: target, .mail(outbound.message)))
                continue
            }
            if peers[node] == nil { loop.busyNs += scenario.writeNs }
            var peer = peers[node] ?? (loop.busyNs, 0)
            if case .batch = outbound.message, result.joinedNs != nil {
                peer.batches += 1
                result.busBatches += 1
                flushes = max(flushes, peer.batches)
            }
            peers[node] = peer
            sink.removeAll()
            outbound.message.encode(into: &sink)
            schedule(peer.sentNs + Self.busNs, .input(loop: target, .bus(Array(sink.bytes))))
        }
        result.flushes += flushes
    }

    /// One write to a viewer's socket, and what the viewer does with it.
    private func write(_ replies: [ViewerReply], _ slot: UInt32, _ index: Int) {
        let loop = loops[index]
        loop.busyNs += scenario.writeNs
        result.writes += 1
        let atNs = loop.busyNs
        for reply in replies {
            switch reply {
            case .publication(.event(let offset, let number)):
                if offset != loop.offsets[Int(slot)] + 1 { result.gaps += 1 }
                loop.offsets[Int(slot)] = offset
                let latencyNs = atNs - publishedNs[Int(number)]
                latencies.record(latencyNs)
                result.latencyMaxNs = max(result.latencyMaxNs, latencyNs)
                result.eventDeliveries += 1
            case .publication(.chat): result.chatDeliveries += 1
            // In a small room, a viewer that is drawn often exceeds its chat rate.
            case .publication(.stats), .done(.chat), .failed(.chat, code: 111): break
            case .ping: schedule(atNs, .input(loop: index, .frame(slot: slot, ViewerCommand.pong)))
            case .done(.connect): schedule(atNs, .input(loop: index, .frame(slot: slot, subscribe)))
            case .subscribed:
                joins.record(atNs - arrivalNs(Int(slot) * loops.count + index))
                joined += 1
                if joined == scenario.viewers { beginShow(atNs: atNs) }
            case .history, .done, .failed, .unsubscribed, .inbox, .unreadable: result.errors += 1
            }
        }
    }
}
