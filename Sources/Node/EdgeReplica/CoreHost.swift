import EdgeCore
import EdgeJournal
import EdgeMemory
import EdgeTypes

/// Names a connection to a peer for as long as it is open.
package typealias LinkID = UInt

/// The core, links and disk of a `CoreReplicas`. The server and the simulator each provide one for
/// every core, and call everything on that core's thread.
package protocol CoreHost: AnyObject {
    /// The monotonic clock as of the core's last step.
    var stepNs: UInt64 { get }
    /// Runs an action later, unless the node has stopped by then.
    func after(ns: UInt64, _ action: @escaping () -> Void)
    var pacer: CopyPacer { get }

    // MARK: The node

    func withCore<Result>(_ body: (borrowing EdgeNode) -> Result) -> Result
    /// Gives a core of this node an input for its next step. Inputs keep their order.
    func tell(_ input: ReplicaInput, core: Int)
    /// Passes a report to the `ReplicaNode`. Reports keep their order.
    func report(_ report: CoreReport)
    /// Calls `ShippingRules.set`.
    func publish(_ shard: ShardID, isServing: Bool, born: UInt32, committed: UInt64)

    // MARK: Peers

    /// The link on which messages for a process leave; without one they are lost.
    func link(to peer: ReplicaID) -> LinkID?
    /// The bytes that wait to leave on that link.
    func backlogBytes(to peer: ReplicaID) -> Int
    func send(_ message: ReplicaMessage, _ shard: ShardID, to peer: ReplicaID)
    func send(positions: [ShardPosition], to peer: ReplicaID)
    /// - Parameter epoch: 0 for the entries of a step, which may be of any shards.
    func send(entries: [UInt8], of shard: ShardID, epoch: UInt32, to peer: ReplicaID)
    func send(
        piece: BusCopy, _ bytes: UnsafeRawBufferPointer, of shard: ShardID, to peer: ReplicaID)
    /// Writes what was sent outside of a step.
    func flush()

    // MARK: Copies and the disk

    /// Makes a snapshot while the core keeps serving. `done` may be called at once.
    func snapshot(_ shard: ShardID, _ done: @escaping (ShardCopy) -> Void)
    /// Decodes a copy in the background. `done` gets nil if the bytes are damaged.
    func decode(_ bytes: [UInt8], of shard: ShardID, _ done: @escaping (ShardImage?) -> Void)
    /// Frees a copy's memory in the background.
    func release(_ copy: ShardCopy)
    /// The end of the core's journal lane, and how far the disk has it.
    var lanePositions: (submitted: UInt64, committed: UInt64) { get }
    /// Syncs the lane soon. The host calls `CoreReplicas.diskHolds` after every sync.
    func wantDisk()
    /// Persists records after all earlier writes, and then the snapshot, if there is one. `done` is
    /// called later, with false if the disk has failed.
    func persist(
        _ records: [DiskRecord], then snapshot: ShardCopy?, _ done: @escaping (Bool) -> Void)
    /// The disk's newest snapshot of a shard ends at this sequence; 0 if it is of no use.
    func noteSnapshot(of shard: ShardID, sequence: UInt64)
}

extension JournalDirectory {
    /// Saves a copy of a shard, once the lane is durable up to the copy's position. It blocks.
    package func save(_ copy: ShardCopy, lane: JournalLane, committed: UInt64) throws {
        let standing = copy.snapshot.header
        let header = SnapshotHeader(
            shard: copy.shard, epoch: standing.epoch, sequence: standing.sequence, lane: lane,
            position: copy.position)
        try snapshots.save(header, committed: committed, content: copy.snapshot.content.bytes)
    }
}
