import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A part of a treasury whose slices ask for what it does not have.
struct DryPart: Hashable, Sendable {
    var treasury: Int
    var part: Int
}

/// At a treasury: leases to those who ask, and rounds that call units back. At the home's also
/// certificates that nothing is left.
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
            // Its region is empty: no round has to find that out.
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

    /// A region is running low: the others are asked for what they can spare.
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

    /// Passes units of a part on to those that are running low, if any are.
    mutating func spare(
        _ units: Int64, of part: Int, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        for move in treasuries[treasury].spare(units, of: part) {
            record(move, treasury, &log, into: &effects)
            serveAsks(treasury, Int(move.to), &log, into: &effects)
        }
    }

    /// Journals a move from part to part.
    private mutating func record(
        _ move: UnitMove, _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        log.append(.poolMoved(move), to: placement.home(of: move.pool), into: &effects)
        treasuries[treasury].apply(move)
    }

    /// Journals a lease and sends it.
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

    /// What is a region's lies in that region, not at the home.
    mutating func allotToBranches(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        for share in treasuries[treasury].branchAllotments() {
            allotment(share, treasury, &log, into: &effects)
        }
    }

    /// Gives what a part has to those who ask, and looks for more where that is not enough.
    mutating func serveAsks(
        _ treasury: Int, _ part: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        serveAllotments(treasury, part, &log, into: &effects)
        refuseHopeless(treasury, part, &log, into: &effects)
        seekRound(DryPart(treasury: treasury, part: part), &log, into: &effects)
    }

    /// Answers with the certificate those whom it leaves nothing.
    private mutating func refuseHopeless(
        _ treasury: Int, _ part: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let soldOut = treasuries[treasury].parts[part].soldOut
        let pool = treasuries[treasury].pool
        for holder in treasuries[treasury].dropHopeless(soldOut) {
            if Holder.isBranch(holder) {
                // Its slices hear it at first hand: one that is passed on would be older than they think.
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

    /// What came to a part by other ways than a slice's return.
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

    /// Begins a round where slices ask for what is not there, or notes when one may begin.
    private mutating func seekRound(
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

    /// One frame to each node that has slices of the part, and to each such core of this one.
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
        // What a branch could spare has come before its answer.
        let isOwn = part == treasuries[treasury].ownPart
        spare(
            isOwn ? treasuries[treasury].surplus : 0, of: part, treasury, &log, into: &effects)
        if treasuries[treasury].parts[part].empty != nil {
            relieve(treasury, part, &log, into: &effects)
        }
        // Whoever waits in other regions may have what came here.
        for other in treasuries[treasury].starving where other != part {
            relieve(treasury, other, &log, into: &effects)
            serveAsks(treasury, other, &log, into: &effects)
        }
        serveAsks(treasury, part, &log, into: &effects)
    }

    /// Looks for units in other regions where a part was found empty: the pool is sold out only
    /// where no part has anything.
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

    /// Rounds that are due, and those that were not answered.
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

    /// Whoever is handed a home repeats what is left: slices that hold units all the same deny it, and
    /// may not have heard of it.
    mutating func repeatCertificates(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard !treasuries[treasury].isClosed else { return }
        for part in treasuries[treasury].parts.indices
        where treasuries[treasury].parts[part].soldOut.stands {
            tellSoldOut(treasury, part, &log, into: &effects)
        }
    }

    /// Whoever takes a home up after a crash certifies anew what is left: one of this epoch is news to
    /// everybody, whatever they were told that did not reach this home: a withdrawal waits for no
    /// disk. Where the units say that one is missing, it is made up for.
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

    /// Tells everybody what is left of a part, or that more has come back.
    private mutating func tellSoldOut(
        _ treasury: Int, _ part: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let pool = treasuries[treasury].pool
        let soldOut = treasuries[treasury].parts[part].soldOut
        treasuries[treasury].tell(part, nowNs: log.now.monotonicNs)
        tellEveryone(.soldOut(pool, soldOut), from: placement.home(of: pool), log, into: &effects)
        learn(pool, soldOut, &log, into: &effects)
    }

    /// Units have come back: the certificate no longer holds.
    mutating func withdraw(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard !has(.soldOutForGood) else { return }
        treasuries[treasury].forgetEmpty()
        // Whoever waits in another region may have them.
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
            // All copies of the home may have lost what is denied: whoever heard of it believes
            // nothing older.
            certify(treasury, part, left: -1, &log, into: &effects)
        } else {
            // It has not heard what is so now.
            let pool = treasuries[treasury].pool
            send(
                .soldOut(pool, soldOut), to: placement.shard(of: pool, slice: slice),
                log, into: &effects)
        }
    }

    /// Somebody is about to stop believing what is left of a part: everybody is told again.
    mutating func repeatSoldOut(
        _ key: PoolKey, _ part: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let home = placement.home(of: key)
        // What a home that may be another's by now holds is no news.
        guard let pool = pools.home(key), part < pools[pool].parts.count, log.isLocal(home),
            log.isLeased(home)
        else { return }
        let treasury = pools[pool].treasury
        guard treasuries[treasury].mayTell(part, nowNs: log.now.monotonicNs) else { return }
        tellSoldOut(treasury, part, &log, into: &effects)
    }

    /// Sends a frame to every other core of this node and to every other node.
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
