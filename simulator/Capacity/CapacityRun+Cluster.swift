import EdgeCluster
import EdgeCore
import EdgeMemory
import EdgeTypes
import Simulator

/// What happens between nodes and beside the grabs: creation, frames, closing times, losses.
extension CapacityRun {
    /// Creates every pool at its home and delivers frames until every slice has its lease, as
    /// warm-up does before the opening.
    mutating func openPools() {
        for index in 0..<pools.count {
            let opensMs = Self.epochMs + Int64(scenario.pools[index].opensNs / 1_000_000)
            var definition = pools[index].definition(opensMs: opensMs)
            let layout = cluster.layout(of: scenario.pools[index])
            if layout != nil { definition.slices = 0 }
            nameRegions(&definition, pool: index)
            if layout == nil { shareAmongRegions(&definition, pool: index) }
            countUsers(of: index, slices: definition.slices, layout?.slices)
            var setup = RequestBatch(capacity: 1)
            setup.layout = layout
            setup.append(
                Request(
                    ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0),
                    operation: .poolCreate, family: pools[index].family, pool: pools[index].key),
                payload: .definition(definition, actor: "capacity"))
            // Whoever is asked knows the home.
            let isOpen = settle(setup)
            precondition(isOpen, "a pool was refused: the scenario is not sound")
        }
        guard lastClosingNs > 0 else { return }
        for node in 0..<nodes.count { passTime(node) }
    }

    /// The loop that has a pool's treasury and its escrow.
    func home(of pool: Int) -> Int { placement.core(of: placement.home(of: pools[pool].key)) }

    private var placement: Placement { Placement(shards: scenario.shards, cores: scenario.loops) }

    private func loop(of pool: Int, slice: UInt32, _ layout: SliceLayout?) -> Int {
        placement.core(of: placement.shard(of: pools[pool].key, slice: slice, layout: layout))
    }

    private mutating func countUsers(of pool: Int, slices: UInt32, _ layout: SliceLayout?) {
        let weights = layout?.weights ?? Array(repeating: 1, count: Int(slices))
        let users =
            Double(scenario.pools[pool].users) / Double(layout?.table.count ?? weights.count)
        sliceLoops.append([])
        for (slice, weight) in weights.enumerated() {
            let loop = loop(of: pool, slice: UInt32(slice), layout)
            sliceLoops[pool].append(loop)
            usersOfNode[loop / scenario.cores] += users * Double(weight)
        }
    }

    /// Steps node 0 with a command and delivers forwards and frames at once until all is quiet.
    ///
    /// - Returns: whether it was answered with OK.
    private mutating func settle(_ command: borrowing RequestBatch) -> Bool {
        var isOK = false
        settle(command, at: Instant(wallMs: Self.epochMs - 60_000)) { _, reply, _ in
            if let reply, reply.shape == .ok { isOK = true }
        }
        return isOK
    }

    /// The same with a question.
    ///
    /// - Returns: the map that answers it.
    private mutating func settle(
        _ question: borrowing RequestBatch, reports: inout [ShardMessage]
    ) -> [Value.Field] {
        var seen: [ShardMessage] = []
        var fields: [Value.Field] = []
        settle(question, at: instant(nowNs)) { frame, reply, body in
            if let frame { seen.append(frame) }
            if reply != nil, case .map(let answer) = body { fields = answer }
        }
        reports = seen
        return fields
    }

    /// - Parameter see: is shown every frame on its way, every reply, and the reply's body.
    private mutating func settle(
        _ command: borrowing RequestBatch, at now: Instant,
        _ see: (ShardMessage?, Reply?, Value?) -> Void
    ) {
        var pending: [OutboundFrame] = []
        var forwarded: [Forward] = []
        var next = 0
        effects.removeAll()
        nodes[0].step(command, now: now, into: &effects)
        while true {
            pending += effects.frames
            forwarded += effects.forwards
            for index in 0..<effects.replies.count {
                let reply = effects.replies[index]
                see(nil, reply, reply.body < 0 ? nil : effects.bodies[Int(reply.body)])
            }
            journalChecksum = Checksum.crc32c(effects.journal.bytes, continuing: journalChecksum)
            effects.journal.removeAll()
            effects.removeAll()
            batch.removeAll()
            if let forward = forwarded.popLast() {
                batch.layout = command.layout
                if let payload = forward.payload {
                    batch.append(forward.request, payload: payload)
                } else {
                    batch.requests.append(forward.request)
                }
                nodes[forward.to.core].step(batch, now: now, into: &effects)
            } else if next < pending.count {
                see(pending[next].frame, nil, nil)
                batch.frames.append(pending[next].frame)
                nodes[pending[next].to.core].step(batch, now: now, into: &effects)
                next += 1
            } else {
                break
            }
        }
        batch.removeAll()
    }

    // MARK: Frames and time

    /// Frames leave once the disk and the backups hold the step's entries, and arrive in order.
    ///
    /// - Parameter durableNs: 0 if the step has nothing to wait for.
    mutating func sendFrames(from loop: Int, durableNs: UInt64, _ clockNs: inout UInt64) {
        if effects.nextDeadlineMs != .max { watchDeadline(loop) }
        if effects.frames.isEmpty { return }
        framesSent &+= UInt64(effects.frames.count)
        let copiedNs = durableNs > 0 && scenario.replicas > 1 ? clockNs + 2 * links.frameNs : 0
        var leavesNs = max(servers[loop].framesLeaveNs, durableNs, copiedNs)
        sockets.reset()
        for index in 0..<effects.frames.count {
            let peer = effects.frames[index].to.core
            // One write carries the frames for all loops of a node.
            clockNs &+= hopNs(peer, loop) / 2 &+ linkNs(peer - peer % scenario.cores, loop)
            leavesNs = max(leavesNs, clockNs)
            var message = InFlight(node: UInt16(peer), peer: UInt16(loop), stage: .frame)
            message.content = frames.put(effects.frames[index])
            let farNs = crossesRegions(loop, peer) ? links.farFrameNs : 0
            let slot = takeFlight(message)
            queue.push(timeNs: leavesNs &+ links.frameNs &+ farNs, payload: slot)
        }
        servers[loop].framesLeaveNs = leavesNs
    }

    /// Time alone has something to bring about.
    mutating func passTime(_ node: Int) {
        if deadlinesMs[node] <= instant(nowNs).wallMs { deadlinesMs[node] = .max }
        // After the crowd and the last closing, only the holds of unpaid orders are left to expire.
        let isOver = arrivingPools == 0 && inFlight == 0 && nowNs > lastClosingNs + 60_000_000_000
        if servers[node].isDown || isOver { return }
        batch.removeAll()
        nodes[node].step(batch, now: instant(nowNs), into: &effects)
        var clockNs = nowNs
        route(node, &clockNs)
        write(node, &clockNs)
        batch.removeAll()
    }

    private mutating func watchDeadline(_ node: Int) {
        let deadlineMs = effects.nextDeadlineMs
        guard deadlineMs < deadlinesMs[node] else { return }
        deadlinesMs[node] = deadlineMs
        let atNs = UInt64(max(deadlineMs - Self.epochMs, 0)) * 1_000_000
        queue.push(
            timeNs: max(atNs, nowNs), payload: Happening.rare(Happening.deadline, node))
    }

}

/// Frames on their way.
struct FrameTable: ~Copyable {
    private var frames: [OutboundFrame?] = []
    private var free: [Int] = []

    mutating func put(_ frame: OutboundFrame) -> Int {
        if let index = free.popLast() {
            frames[index] = frame
            return index
        }
        frames.append(frame)
        return frames.count - 1
    }

    mutating func take(_ index: Int) -> OutboundFrame {
        guard let frame = frames[index] else { preconditionFailure("a frame came twice") }
        frames[index] = nil
        free.append(index)
        return frame
    }
}

/// What the nodes' own books say of a pool at the end.
struct PoolBooks {
    var granted: Int64 = 0
    var grantedFen: Fen = 0
    /// In slices and the treasury.
    var held: Int64 = 0
    var returned: Int64 = 0
    /// Of what is held, what is in slices of lost nodes.
    var lost: Int64 = 0
}

extension CapacityRun {
    /// Asks the pool's home, which asks every slice: lost nodes too, as nobody could outside.
    mutating func books(_ index: Int) -> PoolBooks {
        var question = RequestBatch(capacity: 1)
        question.requests.append(
            Request(
                ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0),
                operation: .poolInfo, family: pools[index].family, pool: pools[index].key))
        var books = PoolBooks()
        var reports: [ShardMessage] = []
        for field in settle(question, reports: &reports) {
            guard case .integer(let value) = field.value else { continue }
            switch field.key {
            case "granted", "pending", "sold": books.granted += value
            case "granted_fen": books.grantedFen = value
            case "remaining", "available": books.held = value
            case "returned": books.returned = value
            default: break
            }
        }
        let layout = cluster.layout(of: scenario.pools[index])?.slices
        func note(_ totals: SliceTotals, of slice: UInt32) {
            let node = loop(of: index, slice: slice, layout)
            if servers[node].isLost, !survivesLoss(index) { books.lost += totals.held }
        }
        for case .report(_, let slice, _, let totals, _) in reports { note(totals, of: slice) }
        for case .subtotal(let subtotal) in reports {
            if let slice = subtotal.counted.first { note(subtotal.totals, of: slice) }
        }
        return books
    }
}
