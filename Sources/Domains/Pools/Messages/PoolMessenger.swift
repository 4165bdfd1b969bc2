import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Sends one core's messages between treasuries and slices: it finds each message's shard, route
/// and commit stream, and keeps the messages for this core's own shards until the step delivers them.
struct PoolMessenger: ~Copyable {
    var unconfirmed = Unconfirmed()
    /// Messages for shards of this core. They are received before the step ends.
    private var localFrames: [ShardMessage] = []
    private let placement: Placement
    private let settings: PoolSettings

    init(_ settings: PoolSettings, _ placement: Placement) {
        self.settings = settings
        self.placement = placement
    }

    var hasLocalFrames: Bool { !localFrames.isEmpty }

    /// Removes and returns the messages for this core, oldest first.
    mutating func takeLocalFrames() -> [ShardMessage] {
        let frames = localFrames
        localFrames.removeAll(keepingCapacity: true)
        return frames
    }

    // MARK: Sending

    /// Sends a recall once to each other node, and to each core of this node, that has one of the
    /// slices.
    mutating func send(
        _ recall: Recall, to slices: PartSlices, from home: ShardID, _ pools: borrowing PoolTable,
        _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        var hasNode = Array(repeating: false, count: Limits.nodes)
        var hasCore = Array(repeating: false, count: settings.cores)
        for slice in slices {
            let shard = placement.shard(of: recall.pool, slice: slice, pools)
            guard let route = log.route(to: shard) else { continue }
            if route.isCore {
                if hasCore[route.core] { continue }
                hasCore[route.core] = true
            } else {
                if hasNode[route.node] { continue }
                hasNode[route.node] = true
            }
            if log.isLocal(shard) {
                localFrames.append(.recall(recall))
            } else {
                effects.frames.append(
                    OutboundFrame(
                        to: route, shard: home, frame: .recall(recall),
                        stream: log.shards[placement.localIndex(of: home)].stream))
            }
        }
    }

    /// Sends subtotals that cover all slices of a pool. Each is for one core of this node, or for one
    /// other node, whose cores it visits in turn; its size limits how long that takes.
    mutating func sendSubtotals(
        _ key: PoolKey, slices: UInt32, inquiry: UInt64, _ pools: borrowing PoolTable,
        _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        let mostOfNode = max(16, Int(slices) / 32)
        var groups: [[UInt32]] = []
        var filling: [Route: Int] = [:]
        for slice in 0..<slices {
            guard let route = log.route(to: placement.shard(of: key, slice: slice, pools)) else {
                continue
            }
            if let index = filling[route], route.isCore || groups[index].count < mostOfNode {
                groups[index].append(slice)
            } else {
                filling[route] = groups.count
                groups.append([slice])
            }
        }
        for group in groups {
            send(
                Subtotal(pool: key, inquiry: inquiry, unvisited: group), pools, log, into: &effects)
        }
    }

    mutating func send(
        _ subtotal: Subtotal, _ pools: borrowing PoolTable, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        let frame = ShardMessage.subtotal(subtotal)
        guard let shard = shard(of: frame, pools) else {
            preconditionFailure("a frame for everyone")
        }
        send(frame, to: shard, pools, log, into: &effects)
    }

    /// Sends a message from a slice to the treasury that allots units to it.
    mutating func tellTreasury(
        _ frame: ShardMessage, _ pools: borrowing PoolTable, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let shard = shard(of: frame, pools) else {
            preconditionFailure("a frame for everyone")
        }
        send(frame, to: shard, pools, log, into: &effects)
    }

    /// Sends a message from a branch to the pool's home.
    mutating func tellHome(
        _ frame: ShardMessage, _ pools: borrowing PoolTable, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        send(frame, to: placement.home(of: frame.poolKey), pools, log, into: &effects)
    }

    /// Sends a message from a treasury on the shard `source` to one of its holders.
    mutating func tellHolder(
        _ frame: ShardMessage, from source: ShardID, _ pools: borrowing PoolTable,
        _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        guard let holder = shard(of: frame, pools) else {
            preconditionFailure("a frame for everyone")
        }
        send(frame, from: source, to: holder, pools, log, into: &effects)
    }

    /// Sends a slice's return to its treasury, and has it resent until it is acknowledged.
    mutating func sendReturn(
        _ transfer: UnitTransfer, _ pools: borrowing PoolTable, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        unconfirmed.returned(transfer)
        tellTreasury(.returned(transfer), pools, log, into: &effects)
    }

    mutating func send(
        _ frame: ShardMessage, to shard: ShardID, _ pools: borrowing PoolTable,
        _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        send(frame, from: source(of: frame, pools), to: shard, pools, log, into: &effects)
    }

    private mutating func send(
        _ frame: ShardMessage, from source: ShardID?, to shard: ShardID,
        _ pools: borrowing PoolTable, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        guard settings.isReplicated else {
            if log.isLocal(shard) {
                localFrames.append(frame)
            } else if let route = log.route(to: shard) {
                effects.frames.append(OutboundFrame(to: route, shard: shard, frame: frame))
            }
            return
        }
        if source == shard {
            localFrames.append(frame)
        } else if let route = log.route(to: shard) {
            // Shards on the same core have different backups, so even a message between them must
            // wait until the sender's backups have its entries.
            effects.frames.append(
                OutboundFrame(
                    to: route, shard: shard, frame: frame,
                    stream: stream(of: source, frame, pools, log)))
        }
    }

    /// Sends a message to every other core of this node and to every other node.
    func tellEveryone(
        _ frame: ShardMessage, from home: ShardID, _ pools: borrowing PoolTable,
        _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        let stream = stream(of: home, frame, pools, log)
        for core in 0..<settings.cores where core != settings.core {
            effects.frames.append(
                OutboundFrame(to: .core(core), shard: home, frame: frame, stream: stream))
        }
        if log.nodes > 1 {
            effects.frames.append(
                OutboundFrame(to: .everyNode, shard: home, frame: frame, stream: stream))
        }
    }

    /// The commit stream that a message waits on before it is sent.
    ///
    /// Messages about a pool that promises durability on disk also wait for the disk. A message
    /// that moves units or confirms their arrival waits for the disk whatever the pool promises: if
    /// all members of a shard restart, the shard loses what was only in memory, and no other shard
    /// may have learned of that.
    func stream(
        of source: ShardID?, _ frame: ShardMessage, _ pools: borrowing PoolTable,
        _ log: borrowing ShardLog
    ) -> UInt8 {
        guard let source else {
            if case .subtotal(let subtotal) = frame, let pool = pools.find(subtotal.pool) {
                return CommitStream.all | pools[pool].streamFlags
            }
            // A final sweep promises that its slices never get units back. That must hold even if
            // state that was only in memory is lost.
            return frame.isFinal ? CommitStream.all | CommitStream.andDisk : CommitStream.all
        }
        var flags = pools.find(frame.poolKey).map { pools[$0].streamFlags } ?? 0
        if frame.isCounted { flags = CommitStream.andDisk }
        return log.shards[placement.localIndex(of: source)].stream | flags
    }

    // MARK: Routes

    /// The shard that sends a message; nil if several shards can send it.
    ///
    /// Broadcasts count as sent by the pool's home. So do a branch's messages to its slices,
    /// although they come from the branch's shard.
    private func source(of frame: ShardMessage, _ pools: borrowing PoolTable) -> ShardID? {
        switch frame {
        case .open(let definition, _, _), .announce(let definition, _, _):
            return placement.home(of: .of(definition.kind.family, definition.name))
        case .control(let key, _, _), .returnTaken(let key, _, _), .inquire(let key, _, _),
            .resolve(let key, _, _), .soldOut(let key, _), .drawPoll(let key, _, _):
            return placement.home(of: key)
        case .recall(let recall), .recallBranch(let recall, _, _):
            return placement.home(of: recall.pool)
        case .outbox(let batch): return batch.from
        case .retirement(let key, let holder, let message):
            return placement.shard(of: key, at: message.isForHome ? holder : .home)
        case .swept, .askWinners, .renew, .subtotal: return nil
        case .winners(let winners):
            return placement.shard(of: winners.pool, slice: winners.slice, pools)
        case .ask(let asked): return placement.shard(of: asked.pool, slice: asked.slice, pools)
        case .allotment(let transfer): return placement.home(of: transfer.pool)
        case .opened(let key, let slice), .controlled(let key, let slice, _),
            .allotmentTaken(let key, let slice, _), .freed(let key, let slice, _),
            .report(let key, let slice, _, _, _), .resolved(let key, let slice, _),
            .drawTally(let key, let slice, _):
            return placement.shard(of: key, slice: slice, pools)
        case .returned(let transfer):
            return placement.shard(of: transfer.pool, slice: transfer.slice, pools)
        }
    }

    /// The shard that a message is addressed to; nil for a broadcast.
    func shard(of frame: ShardMessage, _ pools: borrowing PoolTable) -> ShardID? {
        switch frame {
        case .open(let definition, let slice, _):
            return placement.shard(of: definition, slice: slice)
        case .control(let key, let slice, _), .returnTaken(let key, let slice, _),
            .inquire(let key, let slice, _), .resolve(let key, let slice, _),
            .drawPoll(let key, let slice, _):
            return placement.shard(of: key, slice: slice, pools)
        case .allotment(let transfer):
            return placement.shard(of: transfer.pool, slice: transfer.slice, pools)
        case .recallBranch(let recall, let branch, _):
            return placement.shard(of: recall.pool, slice: branch, pools)
        case .opened(let key, let slice), .controlled(let key, let slice, _),
            .allotmentTaken(let key, let slice, _), .drawTally(let key, let slice, _):
            return treasuryShard(key, slice, pools)
        case .ask(let asked): return treasuryShard(asked.pool, asked.slice, pools)
        case .swept(let sweep):
            return treasuryShard(sweep.pool, sweep.slices.first?.slice ?? 0, pools)
        case .returned(let transfer): return treasuryShard(transfer.pool, transfer.slice, pools)
        case .freed(let key, _, _), .report(let key, _, _, _, _), .resolved(let key, _, _):
            return placement.home(of: key)
        case .renew(let key, _): return placement.home(of: key)
        case .askWinners(let asked):
            return placement.shard(of: asked.pool, slice: asked.slice, pools)
        case .subtotal(let subtotal):
            guard let slice = subtotal.unvisited.first else {
                return placement.home(of: subtotal.pool)
            }
            return placement.shard(of: subtotal.pool, slice: slice, pools)
        case .outbox(let batch): return batch.to
        case .retirement(_, _, .forget): return nil
        case .retirement(let key, let holder, let message):
            return placement.shard(of: key, at: message.isForHome ? .home : holder)
        case .announce, .recall, .soldOut, .winners: return nil
        }
    }

    /// The shard of the treasury that allots units to a holder.
    private func treasuryShard(_ key: PoolKey, _ holder: UInt32, _ pools: borrowing PoolTable)
        -> ShardID
    {
        let seat = pools.seat(key, for: holder)
        return seat == 0 ? placement.home(of: key) : placement.shard(of: key, slice: seat, pools)
    }
}

extension ShardMessage {
    /// The pool that the message is about.
    var poolKey: PoolKey {
        switch self {
        case .open(let definition, _, _), .announce(let definition, _, _):
            return .of(definition.kind.family, definition.name)
        case .control(let key, _, _), .returnTaken(let key, _, _), .inquire(let key, _, _),
            .opened(let key, _), .controlled(let key, _, _), .allotmentTaken(let key, _, _),
            .freed(let key, _, _), .report(let key, _, _, _, _), .soldOut(let key, _),
            .renew(let key, _), .resolve(let key, _, _), .resolved(let key, _, _),
            .retirement(let key, _, _), .drawPoll(let key, _, _), .drawTally(let key, _, _):
            return key
        case .outbox: preconditionFailure("`EdgeNode` gives these to the domains")
        case .askWinners(let asked): return asked.pool
        case .winners(let winners): return winners.pool
        case .ask(let asked): return asked.pool
        case .recall(let recall), .recallBranch(let recall, _, _): return recall.pool
        case .swept(let sweep): return sweep.pool
        case .subtotal(let subtotal): return subtotal.pool
        case .allotment(let transfer), .returned(let transfer): return transfer.pool
        }
    }
}

extension RetirementMessage {
    fileprivate var isForHome: Bool {
        switch self {
        case .archived, .verify: true
        case .live, .drop, .forget: false
        }
    }
}

extension ShardLog {
    /// Counts a message that no correct node would send. It must not reach the journal.
    mutating func rejectFrame() { counters.errors &+= 1 }
}
