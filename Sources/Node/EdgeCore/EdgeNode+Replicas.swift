import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools

/// The replicas of this core's shards: what the protocol (`ShardReplica`) says is done here, with
/// the entries that it speaks of.
extension EdgeNode {
    /// Takes what other processes and this node's agent say of shards.
    mutating func takeReplicaInputs(
        _ batch: borrowing RequestBatch, now: Instant, into effects: inout EffectBuffer
    ) {
        for input in batch.replicas { take(input, now: now, into: &effects) }
    }

    private mutating func take(
        _ input: ReplicaInput, now: Instant, into effects: inout EffectBuffer
    ) {
        switch input {
        case .configuration(let told):
            // Of a shard of this core the replica's word counts.
            if log.local(told.shard) == nil { log.learnOwner(told) }
            run(told.shard, now: now, into: &effects) { $0.adopt(told, into: &$1) }
        case .decided(let change, let outcome):
            run(change.next.shard, now: now, into: &effects) {
                $0.decided(change, outcome, into: &$1)
            }
            // A withdrawn admission ends its learner's stream.
            if outcome == .notCommitted, let local = log.local(change.next.shard) {
                forgetStrangers(local)
            }
        case .resume(let told, let boot, let epoch, let born, let isWhole):
            // One that was sealed may have ended before it put anything out of play.
            if let local = log.local(told.shard) {
                replicas?.isWhole[local] = isWhole && !told.isSealed
                log.shards[local].mayBeOlderCopy = !isWhole
            }
            resume(told, boot: boot, epoch: epoch, born: born, now: now, into: &effects)
        case .reopen(let told, let last, let isSealed, let born):
            guard let local = log.local(told.shard), log.shards[local].sequence == last else {
                return
            }
            replicas?.born[local] = born
            // Grants of `memory` pools are in the journal of whoever made them.
            let isOwn = told.primary.node == UInt64(configuration.node)
            replicas?.isWhole[local] = !isSealed && isOwn
            log.shards[local].mayBeOlderCopy = isSealed
            run(local, now: now, into: &effects) {
                $0.reopen(told, last: last, isSealed: isSealed, into: &$1)
            }
        case .forget(let shard):
            if let local = log.local(shard), replicas?.shards[local].wasSentNothing == true {
                log.shards[local].hasLostEntries = false
                log.shards[local].mayLackEntries = false
                domains.forgetLoss(local)
            }
            // One that has just learned an empty shard has nothing to forget, and waits for its disk.
            guard let local = log.local(shard), log.shards[local].sequence > 0,
                replicas?.shards[local].wasSentNothing == true
            else { return }
            discard(local, into: &effects)
        case .abandon(let shard): abandon(shard, now: now, into: &effects)
        case .openRebuilt(let told, let last): openRebuilt(told, last, now: now, into: &effects)
        case .keep(let shard, let kept):
            if let local = log.local(shard) { replicas?.shards[local].keep(kept) }
        case .fence(let shard): fence(shard, into: &effects)
        case .restored(let shard, let entries): restore(shard, entries, into: &effects)
        case .lostEntries(let shard): lostEntries(shard, now: now, into: &effects)
        case .mayHaveLost(let shard): mayHaveLost(shard)
        case .message(let shard, let message, let sender):
            receive(message, shard, sender, now: now, into: &effects)
        case .live(let bytes, let sender): takeLive(bytes, sender, now: now, into: &effects)
        case .tail(let shard, let epoch, let first, let bytes, let sender):
            takeTail(shard, epoch, first, bytes, sender, now: now, into: &effects)
        case .copy(let shard, let epoch, let last, let content, let sender):
            takeCopy(shard, epoch, last, content, sender, now: now, into: &effects)
        case .copyBroke(let shard, let epoch, let learner):
            run(shard, now: now, into: &effects) { $0.copyBroke(epoch: epoch, learner, into: &$1) }
        case .handOver(let shard, let member):
            if isFenced(shard) { return }
            handOver(shard, to: member, now: now, into: &effects)
        case .stored(let shard, let sequence):
            pools.noteStored(shard, sequence, log)
            if replicas == nil || isFenced(shard) { return }
            run(shard, now: now, into: &effects) { $0.stored(upTo: sequence, into: &$1) }
        case .invite(let shard, let learner):
            guard let local = log.local(shard), !isFenced(shard) else { return }
            run(local, now: now, into: &effects) { $0.invite(learner, into: &$1) }
            if replicas?.shards[local].awaitsStore(toAdmit: learner) == true {
                effects.replicas.append(.awaitsStore(shard, learner))
            }
        case .drop(let shard, let member):
            run(shard, now: now, into: &effects) { $0.withdraw(admitting: member, into: &$1) }
            if let local = log.local(shard) { lose(member, local, now: now, into: &effects) }
        case .secured(let shard, let epoch, let last, let incarnation):
            run(shard, now: now, into: &effects) {
                $0.secured(epoch: epoch, last, incarnation: incarnation, into: &$1)
            }
        case .based(let shard, let incarnation):
            guard let local = log.local(shard),
                replicas?.shards[local].incarnation == incarnation
            else { return }
            run(local, now: now, into: &effects) { $0.based(into: &$1) }
            // The journal held all before this.
            replicas?.flushing.append(local)
        case .nodes(let count):
            log.nodes = max(log.nodes, count)
            configuration.nodes = log.nodes
        case .durable(let position): flushed(position, now: now, into: &effects)
        case .lease(let partner, let untilNs): lease(partner, untilNs)
        case .connected(let other):
            // What was on its way is lost: nothing more is sent before the greeting is answered.
            for local in 0..<log.shards.count {
                run(local, now: now, into: &effects) { $0.connected(other, into: &$1) }
            }
        case .lost(let other):
            for local in 0..<log.shards.count { lose(other, local, now: now, into: &effects) }
        case .graceIsOver(let other):
            for local in 0..<log.shards.count {
                run(local, now: now, into: &effects) { $0.graceIsOver(of: other, into: &$1) }
            }
        case .withdraw(let other, let round): withdraw(other, round, now: now, into: &effects)
        case .remind:
            for local in 0..<log.shards.count where replicas?.marks[local].mayNeedReminder == true {
                replicas?.marks[local].mayNeedReminder = false
                guard replicas?.shards[local].needsReminder == true else { continue }
                run(local, now: now, into: &effects) { $0.remind(into: &$1) }
            }
        }
    }

    private mutating func run(
        _ shard: ShardID, now: Instant, into effects: inout EffectBuffer,
        _ body: (inout ShardReplica, inout [ReplicaEffect]) -> Void
    ) {
        guard let local = log.local(shard) else { return }
        run(local, now: now, into: &effects, body)
    }

    /// Tells a shard's replica something, and does what it says.
    mutating func run(
        _ local: Int, now: Instant, into effects: inout EffectBuffer,
        _ body: (inout ShardReplica, inout [ReplicaEffect]) -> Void
    ) {
        guard var known = replicas.take() else { preconditionFailure("a core without replicas") }
        let sequence = log.shards[local].sequence
        if known.shards[local].takesRequests, sequence > known.shards[local].last {
            known.shards[local].appended(upTo: sequence, into: &known.effects)
        }
        let before = known.shards[local].configuration
        let proposed = known.shards[local].proposal
        body(&known.shards[local], &known.effects)
        let after = known.shards[local].configuration
        let isProposing = known.shards[local].proposal != proposed
        if let before, let after, before.primary != after.primary,
            before.primary.node != known.me.node
        {
            known.isWhole[local] = after.has(before.primary)
        }
        known.marks[local].inputs &+= 1
        known.marks[local].mayNeedReminder = true
        if isProposing || after != before { known.marks[local].onlyGrantor = nil }
        // An effect may run this function again, which then starts with another array.
        var todo: [ReplicaEffect] = []
        if !known.effects.isEmpty { swap(&todo, &known.effects) }
        // Were it still held here, the next change would copy the replicas of all shards.
        replicas = consume known
        if after != before {
            configured(local)
        } else if isProposing, log.shards[local].isServing {
            renewLease(local)
        }
        guard !todo.isEmpty else { return }
        for index in todo.indices { execute(todo[index], local, now: now, into: &effects) }
        todo.removeAll(keepingCapacity: true)
        replicas?.effects = todo
    }

    private mutating func execute(
        _ effect: ReplicaEffect, _ local: Int, now: Instant, into effects: inout EffectBuffer
    ) {
        let shard = log.shards[local].id
        switch effect {
        case .send(let message, let to):
            if case .begin = message { unfollow(local, to) }
            effects.replicas.append(.send(shard, message, to: to))
        case .stream(let to, let after):
            guard follows(local, to, now: now, into: &effects), after < log.shards[local].stepStart
            else { return }
            replicas?.tails.append((to, local, after))
        case .copy(let to):
            guard follows(local, to, now: now, into: &effects) else { return }
            effects.replicas.append(
                .copy(
                    shard, epoch: log.shards[local].epoch, last: log.shards[local].sequence,
                    beginCopy(of: shard), to: to))
        case .propose(let change): effects.replicas.append(.propose(change))
        case .flush: replicas?.flushing.append(local)
        case .secure(let epoch):
            guard let known = replicas else { return }
            effects.replicas.append(
                .secure(
                    shard, epoch: epoch, born: known.born[local], last: log.shards[local].sequence,
                    incarnation: known.shards[local].incarnation))
        case .readConfiguration: effects.replicas.append(.read(shard))
        case .depose(let other): effects.replicas.append(.depose(shard, other))
        case .discard: discard(local, into: &effects)
        case .kept(let born):
            replicas?.born[local] = born
            domains.forgetLoss(local)
            effects.replicas.append(.kept(shard))
        case .serve: serve(local, now: now, into: &effects)
        case .rest: if log.shards[local].isServing { rest(local, into: &effects) }
        case .handedOver(let told): effects.replicas.append(.handedOver(told))
        case .stop: stop(local, into: &effects)
        }
    }

    // MARK: Messages

    private mutating func receive(
        _ message: ReplicaMessage, _ shard: ShardID, _ sender: ReplicaID, now: Instant,
        into effects: inout EffectBuffer
    ) {
        switch message {
        case .begin(let told, _, _, _, _), .stale(let told):
            guard told.shard == shard else { return refuseFrame() }
            if let local = log.local(shard) { checkKeptLog(local) }
        case .noted(let epoch):
            effects.replicas.append(.noted(shard, epoch: epoch, sender))
        case .seekCopy:
            return pools.announcePools(of: shard, to: Int(sender.node), &log, into: &effects)
        // Those come with their bytes.
        case .copy, .entries, .holding, .takeOver: return refuseFrame()
        case .position, .kept, .diverged, .resumed: break
        }
        run(shard, now: now, into: &effects) { $0.receive(message, from: sender, into: &$1) }
        if case .diverged = message, let local = log.local(shard) { forgetStrangers(local) }
    }

    /// The log from before the start may have been dropped, extended or doubted since.
    private mutating func checkKeptLog(_ local: Int) {
        guard let kept = replicas?.shards[local].keptLog else { return }
        let isSound = !log.shards[local].isFenced && !log.shards[local].hasLostEntries
        if !isSound || log.shards[local].sequence != kept.last { replicas?.shards[local].keep(nil) }
    }

    /// Entries that a shard's primary has just made. Those of one shard follow each other. O(1) each.
    private mutating func takeLive(
        _ bytes: [UInt8], _ sender: ReplicaID, now: Instant, into effects: inout EffectBuffer
    ) {
        var runs = replicas?.spareRuns.take() ?? []
        bytes.withUnsafeBytes { bytes in
            var offset = 0
            while offset < bytes.count {
                guard let frame = try? JournalFrame.parse(bytes, at: offset),
                    let local = log.local(frame.shard)
                else { return refuseFrame() }
                offset += frame.length
                var place = replicas?.runs[local] ?? -1
                if place < 0 {
                    place = runs.count
                    replicas?.runs[local] = place
                    runs.append(EntryRun(local, frame, takes(local, frame.epoch, frame.sequence)))
                } else if runs[place].epoch != frame.epoch {
                    finish(runs[place], sender, now: now, into: &effects)
                    runs[place] = EntryRun(
                        local, frame, takes(local, frame.epoch, frame.sequence))
                }
                take(frame, &runs[place], into: &effects)
            }
        }
        for run in runs {
            replicas?.runs[run.local] = -1
            finish(run, sender, now: now, into: &effects)
        }
        runs.removeAll(keepingCapacity: true)
        replicas?.spareRuns = runs
    }

    private mutating func takeTail(
        _ shard: ShardID, _ epoch: UInt32, _ first: UInt64, _ bytes: [UInt8], _ sender: ReplicaID,
        now: Instant, into effects: inout EffectBuffer
    ) {
        guard let local = log.local(shard) else { return }
        var run: EntryRun?
        bytes.withUnsafeBytes { bytes in
            var offset = 0
            while offset < bytes.count {
                guard let frame = try? JournalFrame.parse(bytes, at: offset), frame.shard == shard
                else { return refuseFrame() }
                offset += frame.length
                if run == nil {
                    run = EntryRun(local, frame, takes(local, epoch, frame.sequence))
                    run?.epoch = epoch
                }
                if var taken = run {
                    take(frame, &taken, into: &effects)
                    run = taken
                }
            }
        }
        if let run { finish(run, sender, now: now, into: &effects) }
    }

    /// Entries of one shard in one message.
    struct EntryRun {
        let local: Int
        var epoch: UInt32
        let first: UInt64
        var count: UInt64 = 0
        /// Whether the replica is one that takes them.
        let isTaken: Bool
        var isBroken = false

        init(_ local: Int, _ frame: JournalFrame, _ isTaken: Bool) {
            self.local = local
            epoch = frame.epoch
            first = frame.sequence
            self.isTaken = isTaken
        }
    }

    private func takes(_ local: Int, _ epoch: UInt32, _ first: UInt64) -> Bool {
        replicas?.shards[local].takes(epoch, first: first) ?? false
    }

    private mutating func take(
        _ frame: JournalFrame, _ run: inout EntryRun, into effects: inout EffectBuffer
    ) {
        let known = log.shards[run.local].sequence
        if run.isBroken { return }
        guard run.isTaken, frame.sequence > known else {
            run.count += 1
            return
        }
        do {
            if let claim = frame.claim {
                try replay(claim, frame.header)
            } else {
                try replay(try frame.entry(), frame.header)
            }
        } catch {
            log.counters.errors &+= 1
            run.isBroken = true
            return
        }
        run.count += 1
        effects.journal.append(frame.bytes)
        log.counters.entries &+= 1
    }

    private mutating func finish(
        _ run: EntryRun, _ sender: ReplicaID, now: Instant, into effects: inout EffectBuffer
    ) {
        if run.count > 0 {
            self.run(run.local, now: now, into: &effects) {
                $0.receive(
                    .entries(epoch: run.epoch, first: run.first, count: run.count), from: sender,
                    into: &$1)
            }
        }
        guard run.isBroken else { return }
        // What does not follow from what is here: the primary goes on without this replica.
        effects.replicas.append(
            .send(log.shards[run.local].id, .diverged(epoch: run.epoch), to: sender))
    }

    private mutating func takeCopy(
        _ shard: ShardID, _ epoch: UInt32, _ last: UInt64, _ content: any ShardContent,
        _ sender: ReplicaID, now: Instant, into effects: inout EffectBuffer
    ) {
        guard let image = content as? ShardImage, image.header.shard == shard,
            image.header.sequence == last
        else { return refuseFrame() }
        guard let local = log.local(shard),
            replicas?.shards[local].takesCopy(epoch, last: last) == true
        else { return }
        if replicas?.shards[local].last != 0 || replicas?.shards[local].isBased == false {
            run(local, now: now, into: &effects) { $0.dropLog(into: &$1) }
        }
        if log.shards[local].sequence != 0 { discard(local, into: &effects) }
        do {
            try adopt(image)
        } catch {
            discard(local, into: &effects)
            return refuseFrame()
        }
        replicas?.born[local] = epoch
        run(local, now: now, into: &effects) {
            $0.receive(.copy(epoch: epoch, last: last), from: sender, into: &$1)
        }
        guard let incarnation = replicas?.shards[local].incarnation else { return }
        effects.replicas.append(.learned(shard, incarnation: incarnation))
    }

    // MARK: Disk and leases

    /// The lane is durable up to a position.
    private mutating func flushed(
        _ position: UInt64, now: Instant, into effects: inout EffectBuffer
    ) {
        guard let waiting = replicas?.unflushed, !waiting.isEmpty else { return }
        let done = waiting.prefix { $0.position <= position }
        replicas?.unflushed.removeFirst(done.count)
        for item in done where replicas?.shards[item.local].isBased == true {
            run(item.local, now: now, into: &effects) {
                $0.flushed(item.sequence, incarnation: item.incarnation, into: &$1)
            }
        }
    }

    private mutating func lease(_ other: ReplicaID, _ untilNs: UInt64) {
        guard let node = Int(exactly: other.node), node < Limits.nodes,
            var leases = replicas?.leases
        else { return }
        replicas?.leases = []
        while leases.count <= node { leases.append(Replicas.Lease()) }
        let isNews = other.boot >= leases[node].boot
        if isNews { leases[node] = Replicas.Lease(boot: other.boot, untilNs: untilNs) }
        replicas?.leases = leases
        guard isNews else { return }
        for local in 0..<log.shards.count
        where log.shards[local].isServing {
            let grantor = replicas?.marks[local].onlyGrantor
            if grantor == other {
                log.shards[local].leaseUntilNs = isStalled(local) ? 0 : untilNs
            } else if grantor == nil || grantor?.node == other.node {
                renewLease(local)
            }
        }
    }

    /// A shard's lease is over when that of any of its grantors is, or while it cannot commit.
    mutating func renewLease(_ local: Int) {
        var untilNs: UInt64 = isStalled(local) ? 0 : .max
        let leases = replicas?.leases ?? []
        let grantors = replicas?.shards[local].grantors ?? []
        replicas?.marks[local].onlyGrantor = grantors.count == 1 ? grantors[0] : nil
        for other in grantors {
            let node = Int(truncatingIfNeeded: other.node)
            let hasLease = leases.indices.contains(node) && leases[node].boot == other.boot
            untilNs = min(untilNs, hasLease ? leases[node].untilNs : 0)
        }
        log.shards[local].leaseUntilNs = untilNs
    }

    // MARK: The end of a step

    /// Sends what this step has appended to whoever follows, and says what may leave.
    mutating func replicate(
        _ batch: borrowing RequestBatch, now: Instant, into effects: inout EffectBuffer
    ) {
        let position = batch.laneEnd + UInt64(effects.journal.count)
        sendTails(now: now, into: &effects)
        if effects.journal.count > 0 { sendLive(into: &effects) }
        guard var known = replicas.take() else { return }
        known.recent.append(effects.journal.bytes)
        var dirty: [Int] = []
        swap(&dirty, &log.touched)
        replicas = consume known
        for local in dirty {
            log.untouch(local, effects)
            guard replicas?.shards[local].isPrimary == true else { continue }
            // `run` tells the replica how far its log reaches now.
            run(local, now: now, into: &effects) { _, _ in }
            queue(local, position)
        }
        dirty.removeAll(keepingCapacity: true)
        if log.touched.isEmpty { swap(&dirty, &log.touched) }
        flush(position, into: &effects)
        release(into: &effects)
    }

    /// Answers that have read what a shard holds now wait for it.
    private mutating func queue(_ local: Int, _ position: UInt64) {
        let sequence = log.shards[local].sequence
        let stream = log.shards[local].stream
        guard replicas?.shards[local].isPrimary == true,
            let committed = replicas?.shards[local].committed, committed < sequence
        else { return }
        replicas?.streams.wait(stream, local: local, sequence: sequence, position: position)
    }

    /// Remembers what the disk must hold of shards that wait for it.
    private mutating func flush(_ position: UInt64, into effects: inout EffectBuffer) {
        guard let waiting = replicas?.flushing, !waiting.isEmpty else { return }
        replicas?.flushing.removeAll(keepingCapacity: true)
        effects.wantsDisk = true
        for local in waiting {
            let sequence = log.shards[local].sequence
            guard let incarnation = replicas?.shards[local].incarnation else { continue }
            if let last = replicas?.unflushed.last, last.local == local, last.sequence == sequence {
                continue
            }
            replicas?.unflushed.append(
                Replicas.Unflushed(
                    position: position, local: local, sequence: sequence,
                    incarnation: incarnation))
        }
    }

    private mutating func release(into effects: inout EffectBuffer) {
        guard var known = replicas.take() else { return }
        effects.streams = Int(CommitStream.firstPartner) + known.partners.count
        for stream in 1..<UInt8(effects.streams) {
            let shards = known.shards
            effects.released[Int(stream)] = known.streams.released(stream) { local, sequence in
                !shards[local].isPrimary || shards[local].committed >= sequence
            }
        }
        known.streams.tidy()
        replicas = consume known
    }

    private mutating func sendTails(now: Instant, into effects: inout EffectBuffer) {
        guard let tails = replicas?.tails, !tails.isEmpty else { return }
        replicas?.tails.removeAll(keepingCapacity: true)
        for id in replicas?.partners.map(\.id) ?? [] {
            var wanted = tails.filter { $0.to == id }.map {
                RecentEntries.Tail(shard: log.shards[$0.local].id, after: $0.after)
            }
            guard !wanted.isEmpty else { continue }
            replicas?.recent.fill(&wanted)
            for tail in wanted {
                let local = placement.localIndex(of: tail.shard)
                if tail.first == tail.after + 1 {
                    effects.replicas.append(
                        .tail(
                            tail.shard, epoch: log.shards[local].epoch, first: tail.first,
                            tail.bytes,
                            to: id))
                } else {
                    // Too far behind.
                    run(local, now: now, into: &effects) { $0.outran(id, into: &$1) }
                    forgetStrangers(local)
                }
            }
        }
    }

    private mutating func sendLive(into effects: inout EffectBuffer) {
        guard var known = replicas.take() else { return }
        let bytes = effects.journal.bytes
        var offset = 0
        while offset < bytes.count {
            let length = Int(bytes.loadUnaligned(fromByteOffset: offset + 4, as: UInt32.self))
            let shard = bytes.loadUnaligned(fromByteOffset: offset + 10, as: ShardID.self)
            var followers = log.shards[placement.localIndex(of: shard)].followers
            while followers != 0 {
                let partner = followers.trailingZeroBitCount
                known.partners[partner].bytes.append(
                    contentsOf: UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + length]))
                followers &= followers - 1
            }
            offset += length
        }
        for partner in known.partners.indices where !known.partners[partner].bytes.isEmpty {
            effects.replicas.append(
                .live(known.partners[partner].bytes, to: known.partners[partner].id))
            known.partners[partner].bytes.removeAll(keepingCapacity: true)
        }
        replicas = consume known
    }
}
