import EdgeMemory

/// What may go wrong in a simulated world.
///
/// Names are part of what a seed means: a kind that is added or moved changes no draw of the others.
public enum FaultKind: String, Sendable, CaseIterable, Codable {
    // Nodes.
    /// kill -9, and a restart at the end.
    case crash
    /// The machine stops: what was not synced is lost or torn. A restart at the end.
    case powerLoss
    /// The machine stops within a millisecond of the next moment at which something leaves
    /// or is written that the journal does not hold yet. A restart at the end.
    case powerLossInFlight
    /// The same, at the next moment at which a transfer between cores leaves.
    case powerLossAtTransfer
    /// All nodes stop as in a loss of power, at once. Restarts at the end.
    case blackout
    /// The same, just after somebody was told what no disk holds. Restarts at the end.
    case blackoutInFlight
    /// The members of one shard stop so, at once; who is none of them goes on. Restarts at the end.
    case shardPowerLoss
    /// The process stands still while its clocks run on.
    case pause
    /// The processor takes `magnitude` times as long.
    case slowCPU
    /// The process is above `--max-memory`.
    case memoryFull
    /// A clean stop, and a restart at the end.
    case drain
    /// A clean stop of a node that says goodbye first and gives its shards away; a restart at the end.
    case leave
    /// All nodes are told to do so within a second. Restarts at the end.
    case leaveAll
    /// A restart with another number of event loops, after a clean stop.
    case resize
    // With the scenario's key `founders`.
    /// A spare machine starts, and an operator applies a topology that has it.
    case nodeAdded
    /// An operator applies a topology without a node, and stops that node once it holds nothing.
    case nodeRemoved
    // Clocks.
    /// The wall clock jumps forward by `magnitude` ms.
    case clockForward
    /// The wall clock jumps back by `magnitude` ms.
    case clockBack
    /// The clocks run fast or slow by `magnitude` parts per million, together with others.
    case clockDrift
    // With the scenario's key `clocks`. The first four end with a correction of the clock.
    /// The wall clock is stepped by `magnitude` seconds while the process runs.
    case wrongClock
    /// The same, and an operator accepts it.
    case wrongClockAccepted
    /// The machine loses power, and comes back with a clock that is off by `magnitude` seconds.
    case wrongClockAtStart
    /// The wall clock gains `magnitude` parts per million on the monotonic one.
    case wallClockDrift
    /// The machine stands still, and so does its monotonic clock.
    case suspension
    // Network: a share `magnitude` of messages, or a multiple.
    case requestLoss
    case replyLoss
    case duplication
    case slowLink
    /// The link passes `magnitude` bytes a second, one message after the other.
    case bandwidth
    /// A few messages take `magnitude` times as long, so that later ones overtake them.
    case reordering
    /// Nothing passes between clients and the node; what was under way is lost, unless it is
    /// longer on its way than the partition lasts.
    case partition
    /// Requests arrive and answers do not.
    case oneWayOut
    /// Answers arrive and requests do not.
    case oneWayIn
    /// What is sent meanwhile waits; all of it arrives at the end.
    case clog
    /// Open connections break at the beginning.
    case brokenConnections
    // Between the nodes of a cluster.
    /// The node is cut off from all others.
    case busCut
    /// Its links to others break at the beginning.
    case busBroken
    /// Messages between it and others take `magnitude` times as long.
    case busSlow
    /// Long messages to and from the node are dropped. Only `Scenario.halfFailureNs` brings it.
    case busSmallOnly
    /// The node drops all packets from node `magnitude`. Likewise.
    case busOneWay
    /// The node and the next one reach only each other.
    case busSplit
    // The arbiter.
    /// It refuses everything.
    case arbiterDown
    /// One node cannot reach it.
    case arbiterCut
    /// Changes are made and the answer is lost.
    case arbiterAnswerLost
    /// Changes stand still until the end, and are made then, though whoever asked has given up or is dead.
    /// It can be read.
    case arbiterStalled
    /// It can be read. Writes wait for a lock, and are rejected after 3 s.
    case arbiterLocked
    /// It can be read. Writes fail with an error that does not say whether they were made.
    case arbiterFull
    /// It can be read, and rejects every write at once.
    case arbiterDenied
    /// It takes probes and rejects changes, as when a lock begins between the two.
    case arbiterRejectsChanges
    /// It replies to nothing. Callers give up after 5 s, and their changes are made at the end.
    case arbiterHangs
    /// Every call takes `magnitude` ms longer.
    case arbiterSlow
    /// At its end a copy that lagged takes its place: it has what there was at the beginning. An operator
    /// accepts it some seconds later.
    case arbiterRestored
    /// The same for a database that holds both the store and the arbiter, with its nodes and topology.
    case databaseRestored
    // Disk.
    /// fdatasync fails: the process ends, and restarts at the end.
    case syncError
    /// Syncs take `magnitude` times as long.
    case diskStall
    /// The same, until a sync takes seconds.
    case diskStuck
    /// No room for anything new.
    case diskFull
    /// A bit of what was synced long ago flips, while the node is down.
    case bitRot
    /// One write lands at another place of its file.
    case misdirectedWrite
    /// The disk is exchanged for an empty one: an empty node under an old name.
    case diskLoss
    /// A node of a cluster fails, and restarts on a backup of its disk that is `magnitude` ms old, or on
    /// an empty disk if that is 0. In half of the cases its own disk is put back some seconds later.
    case wrongDisk
    /// The same, some seconds after another node has failed: it was the last member of some shards.
    case wrongDiskOfLastMember
    /// The same, after all nodes have failed at once.
    case wrongDiskAfterBlackout
    /// A node fails as the last member of some shards, and the share `magnitude` of each journal file
    /// that it was writing is cut off.
    case journalCut
    /// The node's region is lost with its disks, and an operator forgets its nodes.
    case regionLost
    /// The same, but the nodes are only cut off, and still write to the store.
    case regionCutOff
    // Stores.
    case storeDown
    /// The store takes `magnitude` times as long.
    case storeSlow
    /// Transactions commit and the connection breaks before the answer.
    case storeCommitLost
    case storeDeadlock
    /// At its end the store is what it was at its beginning: a backup was restored, or a replica
    /// that lagged was promoted.
    case storeRestored
    // With the scenario's key `switchover`, which brings the first two.
    /// The server to which the address leads replies to no connection, old or new.
    case storeHangs
    /// At its end the address moves to a replica, and open connections stay. See `Fault.Switchover`.
    case storeSwitchover
    /// The node's connections break, and its new ones lead to the former primary, if there is one.
    case staleAddress
    // Redis.
    case redisDown
    /// It takes `magnitude` times as long.
    case redisSlow
    /// Connections break before a command is done or after it, or it is done some seconds later.
    case redisAnswerLost
    /// Commands are done twice, the second time some seconds later.
    case redisRepeats
    /// FLUSHALL, at the beginning.
    case redisFlushed
    /// One of the keys that pools have is deleted, at the beginning.
    case redisKeyDeleted
    /// At its end a replica takes over that has what there was at the beginning.
    case redisFailover
    // Operators and clients.
    /// A pool is altered and altered back.
    case configRollback
    /// A share `magnitude` of users repeats what it asked at once.
    case retryStorm
}

extension FaultKind {
    /// Names the kind in draws: 24 bits of its name's hash, above all other entities of its stream.
    var number: UInt64 {
        var name = rawValue
        let hash = name.withUTF8 { Hash64.bytes(UnsafeRawBufferPointer($0)) }
        return 1 << 24 | hash >> 40
    }

    var isBetweenNodes: Bool { [.busCut, .busBroken, .busSlow, .busSplit].contains(self) }

    /// The states of an arbiter that runs, and is unwell.
    static let sickArbiters: [FaultKind] = [
        .arbiterLocked, .arbiterFull, .arbiterDenied, .arbiterRejectsChanges, .arbiterHangs,
        .arbiterSlow,
    ]

    var isHalfFailure: Bool { self == .busSmallOnly || self == .busOneWay }

    var isOfArbiter: Bool {
        switch self {
        case .arbiterDown, .arbiterAnswerLost, .arbiterStalled, .arbiterRestored, .arbiterCut,
            .databaseRestored:
            true
        default: Self.sickArbiters.contains(self)
        }
    }

    /// Only where there is a Redis.
    var isOfRedis: Bool {
        switch self {
        case .redisDown, .redisSlow, .redisAnswerLost, .redisRepeats, .redisFlushed,
            .redisKeyDeleted, .redisFailover:
            true
        default: false
        }
    }

    /// Whether it comes only where a scenario names it. After a blackout little is left of what
    /// other kinds had prepared; a restored store needs journals that reach back as far.
    var isNamed: Bool {
        self == .storeRestored || self == .diskStuck || takesAll || self == .leave
            || self == .leaveAll || self == .arbiterStalled || self == .arbiterRestored
            || isWrongDisk || forgetsNodes || self == .arbiterCut || self == .databaseRestored
            || self == .memoryFull || self == .busSplit || Self.sickArbiters.contains(self)
    }

    /// Whether it is the subject of the scenarios that allow it, so that no seed leaves it out.
    var isInEverySeed: Bool {
        [.wrongClock, .nodeAdded, .databaseRestored, .regionCutOff].contains(self)
    }

    var forgetsNodes: Bool { self == .regionLost || self == .regionCutOff }

    /// Whether it may end the process of its node.
    var endsProcess: Bool {
        isWrongDisk
            || [
                .crash, .powerLoss, .powerLossInFlight, .powerLossAtTransfer, .drain, .leave,
                .resize, .syncError, .wrongClockAtStart,
            ].contains(self)
    }

    /// Whether a node restarts on an empty, an older or a cut disk.
    var isWrongDisk: Bool {
        self == .wrongDisk || self == .wrongDiskOfLastMember || self == .wrongDiskAfterBlackout
            || self == .journalCut
    }

    /// Whether it needs the scenario's key `clocks`.
    public var isWrongClock: Bool {
        self == .wrongClock || self == .wrongClockAccepted || self == .wrongClockAtStart
            || self == .wallClockDrift || self == .suspension
    }

    /// Whether it takes all members of some shards.
    var takesAll: Bool {
        self == .blackout || self == .blackoutInFlight || self == .shardPowerLoss
    }

    /// Whether a node without replicas may be beyond help afterwards.
    var isFatalAlone: Bool { self == .bitRot || self == .misdirectedWrite || self == .diskLoss }
}

/// One thing that goes wrong, at one place, for a while.
public struct Fault: Sendable, Hashable, Codable {
    public var kind: FaultKind
    public var startNs: UInt64
    public var endNs: UInt64
    public var node: Int
    /// What it means depends on the kind.
    public var magnitude: Double
    /// Names the fault in draws: other faults do not change what this one does.
    public var id: UInt64

    public init(
        kind: FaultKind, startNs: UInt64, endNs: UInt64, node: Int, magnitude: Double, id: UInt64
    ) {
        self.kind = kind
        self.startNs = startNs
        self.endNs = endNs
        self.node = node
        self.magnitude = magnitude
        self.id = id
    }
}

extension Fault: CustomStringConvertible {
    public var description: String {
        func ms(_ ns: UInt64) -> String { "\(ns / 1_000_000) ms" }
        return "\(kind.rawValue) of node \(node), \(ms(startNs)) to \(ms(endNs))"
            + (magnitude == 1 ? "" : ", by \(magnitude)")
    }
}
