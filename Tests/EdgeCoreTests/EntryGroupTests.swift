import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing

@testable import CoreTestSupport
@testable import EdgeCore

/// A core that leads two shards, each with its own backup. The test plays the disk and the backups.
private final class Primary {
    static let me = ReplicaID(node: 0, boot: 1)
    /// By shard.
    static let backups = [ReplicaID(node: 1, boot: 1), ReplicaID(node: 2, boot: 1)]

    private var node = EdgeNode(NodeConfiguration(shards: 2, nodes: 3, replica: Primary.me))
    private var gate = CommitGate(isReplicated: true)
    private var replies: [(position: UInt64, stream: UInt8)] = []
    private var frames: [(position: UInt64, frame: OutboundFrame)] = []
    private var greetings: [UInt32] = [0, 0]
    private var sent: [UInt64] = [0, 0]
    private var rains: [Text64] = ["", ""]
    private var user: UserID = 0
    private var awaitsSync = false
    private let roundTripNs: UInt64
    var nowNs: UInt64 = 7_000_000_000

    /// By shard: how many groups its backup was sent.
    private(set) var groups = [0, 0]
    private(set) var syncs = 0
    /// The last step's outputs.
    private(set) var outputs: [ReplicaOutput] = []
    var waitingReplies: Int { replies.count { !gate.mayLeave($0.position, $0.stream) } }

    /// Makes a rain on each shard. The second is as durable as the first, unless `second` is given.
    init(_ first: Durability, second: Durability? = nil, roundTripNs: UInt64 = 100_000) {
        self.roundTripNs = roundTripNs
        for (shard, backup) in Self.backups.enumerated() {
            let row = ShardConfiguration(
                shard: ShardID(shard), epoch: 1, primary: Self.me, members: [Self.me, backup])
            step([.configuration(row), .lease(backup, untilNs: .max)])
        }
        settle()
        for number in 0..<64 {
            guard let shard = rains.firstIndex(of: "") else { break }
            let durability = shard == 0 ? first : second ?? first
            let name = Text64("r\(number)")
            step(ask: .rain(name, fen: 10_000, count: 1_000, durability: durability))
            settle()
            step(ask: .grab(name, 1_000_000))
            settle()
            let before = groups
            step(ask: .grab(name, 1_000_001))
            if groups[shard] > before[shard] { rains[shard] = name }
            settle()
        }
        (groups, syncs) = ([0, 0], 0)
    }

    func step(_ inputs: [ReplicaInput] = [], ask: Ask? = nil) {
        var batch = RequestBatch(capacity: 4)
        var effects = EffectBuffer(capacity: 4)
        batch.spoken = ProtocolVersion.newest
        batch.replicas = inputs
        if let ask, let payload = ask.payload {
            batch.append(ask.request, payload: payload)
        } else if let ask {
            batch.requests.append(ask.request)
        }
        batch.frames = frames.filter { gate.mayLeave($0.position, $0.frame.stream) }
            .map(\.frame.frame)
        frames.removeAll { gate.mayLeave($0.position, $0.frame.stream) }
        batch.isCaughtUp = gate.isCaughtUp
        (batch.laneEnd, batch.laneSynced) = (gate.submitted, gate.committed)
        batch.laneWanted = gate.wanted
        let now = Instant(wallMs: TestNode.startMs, monotonicNs: nowNs)
        node.step(batch, now: now, into: &effects)
        execute(effects)
    }

    private func execute(_ effects: borrowing EffectBuffer) {
        let (end, wanted) = (gate.submitted + UInt64(effects.journal.count), gate.wanted)
        let isSynced = gate.decideSync(effects)
        gate.didSubmit(upTo: end, syncs: isSynced, isWatched: effects.asksForDurability)
        gate.noteReplicas(effects)
        if gate.wanted > wanted { syncs += 1 }
        awaitsSync = awaitsSync || effects.awaitsSync || effects.wantsDisk
        for index in 0..<effects.replies.count where effects.replies[index].waitsForJournal {
            replies.append((end, effects.replies[index].stream))
        }
        for frame in effects.frames where frame.to.isCore { frames.append((end, frame)) }
        outputs = effects.replicas
        for output in outputs {
            if case .send(let shard, .begin(_, _, _, let greeting, _), _) = output {
                greetings[Int(shard)] = greeting
            }
            guard case .live(let bytes, let backup) = output else { continue }
            groups[Int(backup.node) - 1] += 1
            bytes.withUnsafeBytes { bytes in
                var offset = 0
                while let frame = EntryFrames.next(bytes, offset) {
                    sent[Int(frame.shard)] = frame.sequence
                    offset += frame.length
                }
            }
        }
    }

    /// Each grab has a step of its own.
    func grab(on shard: Int, times: Int = 1) {
        for _ in 0..<times {
            user += 1
            step(ask: .grab(rains[shard], user))
        }
    }

    /// A shard's backup acknowledges all that it was sent.
    func acknowledge(_ shard: Int) {
        nowNs += roundTripNs
        let position = ReplicaMessage.position(
            epoch: 1, last: sent[shard], greeting: greetings[shard])
        step([.message(ShardID(shard), position, from: Self.backups[shard])])
    }

    /// As on a server, the core gets a step only if it has asked for one.
    func endSync() {
        gate.committed = gate.wanted
        guard awaitsSync else { return }
        awaitsSync = false
        step([.durable(position: gate.committed)])
    }

    private func settle() {
        for _ in 0..<12 {
            acknowledge(0)
            acknowledge(1)
            endSync()
        }
    }
}

@Suite("Groups of entries for a backup")
struct EntryGroupTests {
    private static let durabilities: [Durability] = [.journal, .replicated]

    @Test("a lone call is sent and synced in its own step", arguments: durabilities)
    func lone(durability: Durability) {
        let primary = Primary(durability)
        for call in 1...3 {
            primary.grab(on: 0)
            #expect(primary.groups == [call, 0])
            #expect(primary.syncs == (durability == .journal ? call : 0))
            primary.acknowledge(0)
            primary.endSync()
            #expect(primary.waitingReplies == 0)
        }
    }

    @Test("the calls behind a round share one group and one sync", arguments: [false, true])
    func round(isDiskFirst: Bool) {
        let primary = Primary(.journal)
        primary.grab(on: 0, times: 11)
        if isDiskFirst { primary.endSync() } else { primary.acknowledge(0) }
        #expect(primary.groups == [1, 0] && primary.syncs == 1 && primary.waitingReplies == 11)
        if isDiskFirst { primary.acknowledge(0) } else { primary.endSync() }
        #expect(primary.groups == [2, 0] && primary.syncs == 2 && primary.waitingReplies == 10)
        primary.acknowledge(0)
        #expect(primary.waitingReplies == 10)
        primary.endSync()
        #expect(primary.groups == [2, 0] && primary.syncs == 2 && primary.waitingReplies == 0)
    }

    @Test("the groups of two backups leave with the same sync")
    func twoBackups() {
        let primary = Primary(.journal)
        primary.grab(on: 0, times: 3)
        primary.grab(on: 1, times: 3)
        primary.acknowledge(0)
        #expect(primary.groups == [1, 0] && primary.syncs == 1)
        primary.endSync()
        #expect(primary.groups == [2, 1] && primary.syncs == 2)
    }

    @Test("a silent backup holds up no other backup's shard", arguments: durabilities)
    func silentBackup(durability: Durability) {
        let primary = Primary(durability)
        primary.grab(on: 0, times: 5)
        primary.endSync()
        for call in 1...3 {
            primary.grab(on: 1)
            #expect(primary.groups == [1, call])
            primary.acknowledge(1)
            primary.endSync()
            #expect(primary.waitingReplies == 5)
        }
    }

    @Test("a call that needs no disk is not held up by a sync")
    func slowDisk() {
        let primary = Primary(.replicated, second: .journal)
        primary.grab(on: 1)
        primary.grab(on: 0)
        #expect(primary.groups == [1, 1])
        primary.acknowledge(0)
        #expect(primary.waitingReplies == 1)
    }

    @Test("groups do not wait for a backup that is far away")
    func farBackup() {
        let primary = Primary(.replicated, roundTripNs: 2 * EntryGroups.nearNs)
        primary.grab(on: 0, times: 5)
        #expect(primary.groups == [5, 0])
    }

    @Test("an old group leaves without an acknowledgement, and has its sync")
    func age() {
        let primary = Primary(.journal)
        primary.grab(on: 0, times: 2)
        primary.nowNs += EntryGroups.mostWaitNs
        primary.step()
        #expect(primary.groups == [2, 0] && primary.syncs == 2)
    }

    @Test("a large group leaves without an acknowledgement")
    func size() {
        let primary = Primary(.replicated)
        // A claim takes 64 bytes.
        primary.grab(on: 0, times: 1 + EntryGroups.mostBytes / 64)
        #expect(primary.groups == [2, 0])
    }

    @Test("a handshake does not overtake the entries that have gathered")
    func handshake() {
        let primary = Primary(.journal)
        primary.grab(on: 0, times: 2)
        primary.step([.connected(Primary.backups[0])])
        guard primary.outputs.count == 2, case .live = primary.outputs[0],
            case .send(0, .begin, _) = primary.outputs[1]
        else {
            Issue.record("the core has sent \(primary.outputs)")
            return
        }
        #expect(primary.syncs == 2)
    }
}
