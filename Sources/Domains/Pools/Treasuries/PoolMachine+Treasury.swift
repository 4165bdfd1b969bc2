import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A part of a treasury that needs a recall round, because more units are wanted than it has.
struct DryPart: Hashable, Sendable {
    var treasury: Int
    var part: Int
}

/// The treasury's side of the protocol: allotments to holders that ask, and rounds that recall
/// units. The home's treasury also issues sold-out certificates.
extension PoolMachine {
    mutating func asked(
        _ asked: UnitsAsked, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        if let ahead = treasuries[treasury].note(asked) {
            allotment(ahead, treasury, &log, into: &effects)
        }
        let part = treasuries[treasury].part(of: asked.slice)
        if asked.wanted > 0, Holder.isBranch(asked.slice) {
            // A branch asks only when its region is empty, so no round is needed to establish that.
            serveAllotments(treasury, part, &log, into: &effects)
            refuseHopeless(treasury, part, &log, into: &effects)
            if treasuries[treasury].isAsked(part) {
                relieve(treasury, part, &log, into: &effects)
            }
        }
        if asked.wanted > 0 { serveAsks(treasury, part, &log, into: &effects) }
        if treasuries[treasury].noteRunningLow(asked) {
            seekSpare(treasury, for: part, &log, into: &effects)
        }
    }

    /// Asks the other regions for spare units on behalf of a region that is running low.
    private mutating func seekSpare(
        _ treasury: Int, for part: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard !treasuries[treasury].isBranch else {
            log.counters.asks &+= 1
            return tellHome(.ask(treasuries[treasury].askAhead), &effects, log)
        }
        for giver in treasuries[treasury].seekSpare(for: part) {
            seekRound(DryPart(treasury: treasury, part: giver), &log, into: &effects)
        }
    }

    /// Moves a part's spare units to the parts that are running low, if there are any.
    mutating func spare(
        _ units: Int64, of part: Int, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        for move in treasuries[treasury].spare(units, of: part) {
            record(move, treasury, &log, into: &effects)
            serveAsks(treasury, Int(move.to), &log, into: &effects)
        }
    }

    /// Journals and applies a move between two parts.
    private mutating func record(
        _ move: UnitMove, _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        log.append(.poolMoved(move), to: placement.home(of: move.pool), into: &effects)
        treasuries[treasury].apply(move)
    }

    /// Journals an allotment, applies it and sends it to its holder.
    mutating func allotment(
        _ transfer: UnitTransfer, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        if treasuries[treasury].isBranch {
            record(.leased(transfer), treasury, &log, into: &effects)
        } else {
            log.append(
                .poolLeased(transfer), to: placement.home(of: transfer.pool), into: &effects)
            treasuries[treasury].applyAllotment(transfer)
        }
        log.counters.leases &+= 1
        watch(treasury)
        tellHolder(.allotment(transfer), treasury, log, into: &effects)
    }

    /// Sends each branch the units that the home holds for it: a region's units belong in that
    /// region.
    mutating func allotToBranches(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        for share in treasuries[treasury].branchAllotments() {
            allotment(share, treasury, &log, into: &effects)
        }
    }

    /// Allots a part's units to the holders that ask, and starts a recall round if they are too
    /// few.
    mutating func serveAsks(
        _ treasury: Int, _ part: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        serveAllotments(treasury, part, &log, into: &effects)
        refuseHopeless(treasury, part, &log, into: &effects)
        seekRound(DryPart(treasury: treasury, part: part), &log, into: &effects)
    }

    /// Sends the certificate to the holders that need more units than it says are left.
    private mutating func refuseHopeless(
        _ treasury: Int, _ part: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let soldOut = treasuries[treasury].parts[part].soldOut
        let pool = treasuries[treasury].pool
        for holder in treasuries[treasury].dropHopeless(soldOut) {
            if Holder.isBranch(holder) {
                // Broadcast it, so that the branch's slices receive it directly. A relayed
                // certificate would be older than they assume.
                repeatSoldOut(pool, part, &log, into: &effects)
            } else {
                send(
                    .soldOut(pool, soldOut), to: placement.shard(of: pool, slice: holder),
                    log, into: &effects)
            }
        }
    }

    private mutating func serveAllotments(
        _ treasury: Int, _ part: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        while !has(.lastUnitKept) || treasuries[treasury].parts[part].unallotted.count != 1,
            let transfer = treasuries[treasury].nextAllotment(part)
        {
            allotment(transfer, treasury, &log, into: &effects)
        }
    }

    /// Serves the asks of all parts after units have arrived other than by a slice's return.
    mutating func serveAll(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        for part in treasuries[treasury].parts.indices {
            let isAlone = treasuries[treasury].definition.slices == 1
            if treasuries[treasury].parts[part].unallotted.count > 0 || isAlone {
                withdraw(treasury, &log, into: &effects)
            }
            serveAsks(treasury, part, &log, into: &effects)
        }
    }

    // MARK: Rounds

    /// Begins a recall round if the part needs one, or schedules it if it is not due yet.
    mutating func seekRound(
        _ dry: DryPart, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let dueNs = treasuries[dry.treasury].roundDueNs(dry.part) else { return }
        if !dryParts.contains(dry) { dryParts.append(dry) }
        isUnconfirmed = true
        guard log.now.monotonicNs >= dueNs else {
            tailDueNs = min(tailDueNs, dueNs)
            return
        }
        roundCount &+= 1
        let place = UInt64(configuration.node) << 32 | UInt64(configuration.core)
        let id = Hash64.mix(
            Hash64.mix(UInt64(bitPattern: log.now.wallMs), log.now.monotonicNs),
            Hash64.mix(roundCount, place))
        let recall = treasuries[dry.treasury].beginRound(
            dry.part, id: id | 1, nowNs: log.now.monotonicNs)
        log.counters.rounds &+= 1
        tailDueNs = min(tailDueNs, log.now.monotonicNs &+ Self.resendNs)
        send(recall, dry.treasury, log, into: &effects)
    }

    /// Sends a recall to the part's branch if it has one. Otherwise sends one message to each other
    /// node, and to each core of this node, that has slices of the part.
    private mutating func send(
        _ recall: Recall, _ treasury: Int, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        let part = treasuries[treasury].parts[Int(recall.part)]
        if let branch = part.branch {
            let frame = ShardMessage.recallBranch(
                recall, branch, wanted: treasuries[treasury].wanted)
            return tellHolder(frame, treasury, log, into: &effects)
        }
        let home = shard(ofTreasury: treasury)
        var hasNode = Array(repeating: false, count: Limits.nodes)
        var hasCore = Array(repeating: false, count: configuration.cores)
        for slice in part.holders {
            let shard = placement.shard(of: recall.pool, slice: slice)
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

    mutating func swept(
        _ sweep: Sweep, _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard !treasuries[treasury].isClosed, !treasuries[treasury].control.closing else { return }
        let part = Int(sweep.part)
        switch treasuries[treasury].take(sweep) {
        case .goesOn: return
        case _ where treasuries[treasury].isBranch:
            return serveAsks(treasury, part, &log, into: &effects)
        case .over:
            if has(.soldOutAtOnce) {
                let left = treasuries[treasury].parts[part].unallotted.count
                certify(treasury, part, left: left, &log, into: &effects)
            }
        case .soldOut: break
        }
        advanceWithdrawal(treasury, &log, into: &effects)
        // A branch's spare units arrive before its reply, so they have already been passed on.
        let isOwn = part == treasuries[treasury].ownPart
        spare(
            isOwn ? treasuries[treasury].surplus : 0, of: part, treasury, &log, into: &effects)
        if treasuries[treasury].parts[part].empty != nil {
            relieve(treasury, part, &log, into: &effects)
        }
        // Requests that wait in other regions may use the units that this round returned.
        for other in treasuries[treasury].starving where other != part {
            relieve(treasury, other, &log, into: &effects)
            serveAsks(treasury, other, &log, into: &effects)
        }
        serveAsks(treasury, part, &log, into: &effects)
    }

    /// Looks for units in other regions for a part that was found empty. The pool is sold out only
    /// if no part has units.
    private mutating func relieve(
        _ treasury: Int, _ part: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        if has(.regionsApart) {
            let left = treasuries[treasury].parts[part].unallotted.count
            return certify(treasury, part, left: left, &log, into: &effects)
        }
        while true {
            switch treasuries[treasury].relief(of: part) {
            case .none(let left):
                for part in treasuries[treasury].parts.indices {
                    let mayBeFinal = log.spoken >= ProtocolVersion.finalSoldOut
                    guard treasuries[treasury].isNews(part, left: left, mayBeFinal: mayBeFinal)
                    else { continue }
                    certify(treasury, part, left: left, &log, into: &effects)
                }
                return
            case .move(let move):
                record(move, treasury, &log, into: &effects)
                serveAllotments(treasury, part, &log, into: &effects)
                guard treasuries[treasury].isAsked(part) else { return }
            case .seek:
                for sought in treasuries[treasury].parts.indices where sought != part {
                    seekRound(
                        DryPart(treasury: treasury, part: sought), &log, into: &effects)
                }
                return
            }
        }
    }

    /// Starts the rounds that are due, and resends the recalls that still lack replies.
    mutating func passRounds(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        let parts = dryParts
        dryParts.removeAll { dry in
            let treasury = treasuries[dry.treasury]
            return treasury.isClosed || treasury.control.closing
                || (treasury.roundSentNs(dry.part) == nil && !treasury.isWanted(dry.part))
        }
        for dry in parts where dryParts.contains(dry) {
            if let sentNs = treasuries[dry.treasury].roundSentNs(dry.part) {
                if log.now.monotonicNs >= sentNs &+ Self.resendNs,
                    let recall = treasuries[dry.treasury].roundAgain(
                        dry.part, nowNs: log.now.monotonicNs)
                {
                    send(recall, dry.treasury, log, into: &effects)
                }
                let againNs =
                    (treasuries[dry.treasury].roundSentNs(dry.part) ?? sentNs) &+ Self.resendNs
                tailDueNs = min(tailDueNs, againNs)
            } else {
                seekRound(dry, &log, into: &effects)
            }
        }
    }

    // MARK: Certificates

    private mutating func certify(
        _ treasury: Int, _ part: Int, left: Int64, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let soldOut = treasuries[treasury].nextSoldOut(
            part, epoch: epoch(ofHome: treasury, log), left: left,
            mayBeFinal: log.spoken >= ProtocolVersion.finalSoldOut)
        issue(soldOut, treasury, &log, into: &effects)
    }

    /// Broadcasts the standing certificates again after a leadership transfer of the home. A slice
    /// that holds units may have missed them, and must see them in order to deny them.
    mutating func repeatCertificates(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard !treasuries[treasury].isClosed else { return }
        for part in treasuries[treasury].parts.indices
        where treasuries[treasury].parts[part].soldOut.stands {
            tellSoldOut(treasury, part, &log, into: &effects)
        }
    }

    /// Reissues the certificates when a home is taken over after a crash.
    ///
    /// A withdrawal does not wait for the disk, so other nodes may have seen one that this home has
    /// lost. A certificate of the current epoch supersedes whatever they have seen. If the
    /// treasury's state shows that a withdrawal is missing, the certificates are withdrawn instead.
    mutating func certifyAnew(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard !treasuries[treasury].isClosed else { return }
        let parts = treasuries[treasury].parts
        guard let left = parts.map(\.soldOut).filter(\.stands).map(\.left).min() else { return }
        guard parts.allSatisfy(\.soldOut.stands), treasuries[treasury].unallotted <= left else {
            return withdraw(treasury, &log, into: &effects)
        }
        let epoch = epoch(ofHome: treasury, log)
        for part in parts.indices {
            let soldOut = treasuries[treasury].soldOutAnew(part, epoch: epoch)
            issue(soldOut, treasury, &log, into: &effects)
        }
    }

    private func epoch(ofHome treasury: Int, _ log: borrowing ShardLog) -> UInt32 {
        log.shards[placement.localIndex(of: placement.home(of: treasuries[treasury].pool))].epoch
    }

    private mutating func issue(
        _ soldOut: SoldOut, _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let pool = treasuries[treasury].pool
        log.append(
            .poolSoldOut(pool, soldOut), to: placement.home(of: pool), into: &effects)
        let wasShared = isShared(treasury)
        treasuries[treasury].apply(soldOut)
        if !wasShared { announce(treasury, log, into: &effects) }
        tellSoldOut(treasury, Int(soldOut.part), &log, into: &effects)
    }

    /// Broadcasts a part's certificate, or its withdrawal, and applies it on this core.
    private mutating func tellSoldOut(
        _ treasury: Int, _ part: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let pool = treasuries[treasury].pool
        let soldOut = treasuries[treasury].parts[part].soldOut
        treasuries[treasury].tell(part, nowNs: log.now.monotonicNs)
        tellEveryone(.soldOut(pool, soldOut), from: placement.home(of: pool), log, into: &effects)
        learn(pool, soldOut, &log, into: &effects)
    }

    /// Withdraws the pool's certificates because units have come back.
    mutating func withdraw(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard !has(.soldOutForGood) else { return }
        treasuries[treasury].forgetEmpty()
        // Withdraw them for all parts: requests that wait in another region may use the units.
        for part in treasuries[treasury].parts.indices
        where treasuries[treasury].parts[part].soldOut.stands {
            certify(treasury, part, left: -1, &log, into: &effects)
        }
    }

    mutating func denied(
        _ slice: UInt32, _ generation: UInt32, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let part = treasuries[treasury].part(of: slice)
        guard !treasuries[treasury].isClosed else { return }
        let soldOut = treasuries[treasury].parts[part].soldOut
        if soldOut.stands, soldOut.generation == generation {
            withdraw(treasury, &log, into: &effects)
        } else if !soldOut.stands, soldOut.epoch < epoch(ofHome: treasury, log) {
            // All replicas of the home may have lost the denied certificate. Cores that received it
            // ignore anything older, so the withdrawal needs the current epoch.
            certify(treasury, part, left: -1, &log, into: &effects)
        } else {
            // The slice has missed the current certificate or withdrawal.
            let pool = treasuries[treasury].pool
            send(
                .soldOut(pool, soldOut), to: placement.shard(of: pool, slice: slice),
                log, into: &effects)
        }
    }

    /// Broadcasts a part's certificate again, because it is about to expire on some core.
    mutating func repeatSoldOut(
        _ key: PoolKey, _ part: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let home = placement.home(of: key)
        // Without the lease, another node may serve the home, so the state here may be stale.
        guard let pool = pools.home(key), part < pools[pool].parts.count, log.isLocal(home),
            log.isLeased(home)
        else { return }
        let treasury = pools[pool].treasury
        guard treasuries[treasury].mayTell(part, nowNs: log.now.monotonicNs) else { return }
        tellSoldOut(treasury, part, &log, into: &effects)
    }

    /// Sends a message to every other core of this node and to every other node.
    mutating func tellEveryone(
        _ frame: ShardMessage, from home: ShardID, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        let stream = stream(of: home, frame, log)
        for core in 0..<configuration.cores where core != configuration.core {
            effects.frames.append(
                OutboundFrame(to: .core(core), shard: home, frame: frame, stream: stream))
        }
        if log.nodes > 1 {
            effects.frames.append(
                OutboundFrame(to: .everyNode, shard: home, frame: frame, stream: stream))
        }
    }
}
