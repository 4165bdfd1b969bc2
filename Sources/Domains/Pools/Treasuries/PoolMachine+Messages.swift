import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The messages between a pool's treasuries and its slices. Any message may arrive twice.
extension PoolMachine {
    /// Sends a message from a slice to the treasury that allots units to it.
    mutating func tellTreasury(
        _ frame: ShardMessage, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        guard let shard = shard(of: frame) else { preconditionFailure("a frame for everyone") }
        send(frame, to: shard, log, into: &effects)
    }

    /// Sends a message from a treasury to one of its holders.
    mutating func tellHolder(
        _ frame: ShardMessage, _ treasury: Int, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let holder = shard(of: frame) else { preconditionFailure("a frame for everyone") }
        send(frame, from: shard(ofTreasury: treasury), to: holder, log, into: &effects)
    }

    mutating func send(
        _ frame: ShardMessage, to shard: ShardID, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        send(frame, from: source(of: frame), to: shard, log, into: &effects)
    }

    private mutating func send(
        _ frame: ShardMessage, from source: ShardID?, to shard: ShardID, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard configuration.isReplicated else {
            if log.isLocal(shard) {
                localFrames.append(frame)
            } else if let route = log.route(to: shard) {
                effects.frames.append(OutboundFrame(to: route, shard: shard, frame: frame))
            }
            return
        }
        if source == shard || (has(.framesOfOneCoreEarly) && log.isLocal(shard)) {
            localFrames.append(frame)
        } else if let route = log.route(to: shard) {
            // Shards on the same core have different backups, so even a message between them must
            // wait until the sender's backups have its entries.
            effects.frames.append(
                OutboundFrame(
                    to: route, shard: shard, frame: frame,
                    stream: stream(of: source, frame, log)))
        }
    }

    /// The commit stream that a message waits on before it is sent.
    ///
    /// Messages about a pool that promises durability on disk also wait for the disk. A message
    /// that moves units or confirms their arrival waits for the disk whatever the pool promises: if
    /// all members of a shard restart, the shard loses what was only in memory, and no other shard
    /// may have learned of that.
    package func stream(of source: ShardID?, _ frame: ShardMessage, _ log: borrowing ShardLog)
        -> UInt8
    {
        guard let source else {
            // A final sweep promises that its slices never get units back. That must hold even if
            // state that was only in memory is lost.
            return frame.isFinal ? CommitStream.all | CommitStream.andDisk : CommitStream.all
        }
        var flags = pools.find(pool(of: frame)).map { pools[$0].streamFlags } ?? 0
        if frame.isCounted { flags = CommitStream.andDisk }
        return log.shards[placement.localIndex(of: source)].stream | flags
    }

    package mutating func receive(
        _ frame: ShardMessage, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        // This core does not serve the message's shard. The sender will resend the message.
        if let shard = shard(of: frame), !log.isLocal(shard) { return }
        if small.packed.count > 0 { unpack(pool(of: frame), log) }
        if let branch = frame.branch {
            return receive(frame, atBranch: branch, &log, into: &effects)
        }
        switch frame {
        case .open(let definition, let slice, let control):
            opened(definition, slice, control, &log, into: &effects)
        case .control(let key, let slice, let control):
            controlled(key, slice, control, &log, into: &effects)
        case .allotment(let transfer): credited(transfer, &log, into: &effects)
        case .returnTaken(let key, let slice, let number):
            guard let place = place(key, slice, log) else { return }
            unconfirmed.returnTaken(key, slice, number)
            if place.isStock {
                books[place.local].acknowledgeReturn(slot: place.slot, number: number)
                sealStock(place.local, place.slot, &log, into: &effects)
            } else {
                slices[place.slot].acknowledgeReturn(number)
                if slices[place.slot].control.closing {
                    sealRain(place.slot, &log, into: &effects)
                }
            }
        case .inquire(let key, let slice, let inquiry):
            report(key, slice, inquiry, log, into: &effects)
        case .resolve(let key, let slice, let told):
            resolve(key, slice, told, &log, into: &effects)
        case .recall(let recall): sweep(recall, &log, into: &effects)
        case .recallBranch, .outbox: refuseFrame(&log)
        case .soldOut(let key, let soldOut): learn(key, soldOut, &log, into: &effects)
        case .askWinners(let asked): tellWinners(asked, &log, into: &effects)
        case .winners(let winners): learn(winners, &log)
        case .renew(let key, let part): repeatSoldOut(key, Int(part), &log, into: &effects)
        case .announce(let definition, let control, let closed):
            let key = PoolKey.of(definition.kind.family, definition.name)
            guard EntryRules.problem(definition, control) == nil else { return refuseFrame(&log) }
            let index = pools.add(definition, key: key, control: control)
            pools[index].isAnnounced = true
            show(index, log)
            if control.version >= pools[index].control.version { pools[index].control = control }
            if closed { pools.setClosed(index, true) }
            noteAnnounced(index, log)
        case .opened(_, let holder), .controlled(_, let holder, _),
            .allotmentTaken(_, let holder, _):
            receive(frame, from: holder, &log, into: &effects)
        case .returned(let transfer): receive(frame, from: transfer.slice, &log, into: &effects)
        case .ask(let asked): receive(frame, from: asked.slice, &log, into: &effects)
        case .swept(let sweep):
            receive(frame, from: sweep.slices.first?.slice ?? 0, &log, into: &effects)
        case .report, .resolved, .freed: receiveAtHome(frame, &log, into: &effects)
        }
    }

    /// Counts and drops a message that no correct node would send. It must not reach the journal.
    mutating func refuseFrame(_ log: inout ShardLog) { log.counters.errors &+= 1 }

    // MARK: At a slice

    struct Place {
        let pool: Int
        let local: Int
        let slot: Int
        let isStock: Bool
    }

    func place(_ key: PoolKey, _ slice: UInt32, _ log: borrowing ShardLog) -> Place? {
        guard let pool = pools.find(key), Int(slice) < pools[pool].slots.count else { return nil }
        let slot = Int(pools[pool].slots[Int(slice)])
        guard slot >= 0 else { return nil }
        let local = placement.localIndex(of: placement.shard(of: key, slice: slice))
        return Place(
            pool: pool, local: local, slot: slot,
            isStock: pools[pool].definition.kind == .stock)
    }

    /// The index of the pool that a SKU's slice belongs to.
    func pool(ofStock slot: Int, _ local: Int) -> Int? {
        pools.find(
            books[local].poolKey(slot: slot), slice: books[local].sliceNumber(slot: slot))?.pool
    }

    private mutating func opened(
        _ definition: PoolDefinition, _ slice: UInt32, _ control: PoolControl,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let key = PoolKey.of(definition.kind.family, definition.name)
        // A home that has forgotten a pool may have created another of the same name. Reject it.
        guard !isTaken(key, from: definition, log) else { return refuseFrame(&log) }
        if let held = pools.find(key, slice: slice) {
            guard pools[held.pool].definition == definition else { return refuseFrame(&log) }
            show(held.pool, log)
        } else {
            let shard = placement.shard(of: key, slice: slice)
            guard openingProblem(definition, key, slice, control, shard) == nil else {
                return refuseFrame(&log)
            }
            let entry = Entry.sliceOpened(definition, slice: slice, control)
            let header = log.append(entry, to: shard, into: &effects)
            openSlice(definition, key, slice, control, header, log)
        }
        tellTreasury(.opened(key, slice: slice), log, into: &effects)
        controlled(key, slice, control, &log, into: &effects)
    }

    mutating func openSlice(
        _ definition: PoolDefinition, _ key: PoolKey, _ slice: UInt32, _ control: PoolControl,
        _ header: EntryHeader, _ log: borrowing ShardLog
    ) {
        let pool = pools.add(definition, key: key, control: control)
        let local = placement.localIndex(of: header.shard)
        if definition.kind == .stock {
            let applied = books[local].apply(
                .sliceOpened(definition, slice: slice, control), header)
            precondition(applied)
            guard let slot = books[local].slot(of: key, slice: slice) else {
                preconditionFailure("a slice that was just opened is not there")
            }
            place(slot, pool, slice, local, log)
        } else {
            if configuration.smallRains != nil, definition.isSmallRain { small.push(key) }
            let opened = RainSlice(
                definition: definition, pool: key, slice: slice, shard: header.shard,
                poolIndex: pool, localShard: local, control: control,
                openedAt: header.sequence)
            if let slot = freeSlices.popLast() {
                slices[slot] = opened
                place(slot, pool, slice, local, log)
            } else {
                place(slices.append(opened), pool, slice, local, log)
            }
        }
    }

    /// Records a slice's slot. Requests can see the slice only if this core serves its shard.
    mutating func place(
        _ slot: Int, _ pool: Int, _ slice: UInt32, _ local: Int, _ log: borrowing ShardLog
    ) {
        if log.isLocal(log.shards[local].id) {
            pools[pool].open(slice, slot)
            show(pool, log)
        } else {
            pools[pool].hide(slice, slot)
        }
    }

    private mutating func controlled(
        _ key: PoolKey, _ slice: UInt32, _ control: PoolControl, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let place = place(key, slice, log) else { return }
        let shard = placement.shard(of: key, slice: slice)
        let known =
            place.isStock
            ? books[place.local].control(slot: place.slot) : slices[place.slot].control
        var control = control
        // A home that has lost entries reuses control versions, but its pool must still close.
        if control.closing, !known.closing {
            control.version = max(control.version, known.version &+ 1)
        }
        if control.version > known.version {
            let entry = Entry.sliceControlled(key, slice: slice, control)
            let header = log.append(entry, to: shard, into: &effects)
            if place.isStock {
                let applied = books[place.local].apply(entry, header)
                precondition(applied)
            } else {
                slices[place.slot].apply(
                    configuration.mutant == .none ? control : mutated(control, known))
            }
            release(SliceName(pool: key, slice: slice), &log, into: &effects)
        }
        let version = max(control.version, known.version)
        tellTreasury(.controlled(key, slice: slice, version: version), log, into: &effects)
        guard control.closing || known.closing else { return }
        if place.isStock {
            sealStock(place.local, place.slot, &log, into: &effects)
        } else {
            sealRain(place.slot, &log, into: &effects)
        }
    }

    private mutating func credited(
        _ transfer: UnitTransfer, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let place = place(transfer.pool, transfer.slice, log) else { return }
        let shard = placement.shard(of: transfer.pool, slice: transfer.slice)
        if place.isStock {
            switch books[place.local].decideCredit(slot: place.slot, transfer) {
            case .take:
                let entry = Entry.sliceCredited(transfer)
                let header = log.append(entry, to: shard, into: &effects)
                let applied = books[place.local].apply(entry, header)
                precondition(applied)
                awaitDurability(place.local, &log, into: &effects)
            case .known:
                if has(.leaseTwice) { books[place.local].conjure(transfer.units, slot: place.slot) }
            case .wait, .error: return
            }
        } else {
            let next = slices[place.slot].creditedNumber + 1
            guard transfer.number <= next else { return }
            if transfer.number == next,
                slices[place.slot].isSealed
                    || !EntryRules.isSound(transfer.ranges, pools[place.pool].definition)
            {
                return refuseFrame(&log)
            }
            if transfer.number == next {
                log.append(.sliceCredited(transfer), to: shard, into: &effects)
                credit(place.slot, transfer)
                awaitDurability(place.local, &log, into: &effects)
            } else if has(.leaseTwice) {
                slices[place.slot].creditAgain(transfer)
            }
        }
        tellTreasury(
            .allotmentTaken(transfer.pool, slice: transfer.slice, number: transfer.number),
            log, into: &effects)
        serve(SliceName(pool: transfer.pool, slice: transfer.slice), &log, into: &effects)
        deny(place.pool, transfer.slice, log, into: &effects)
    }

    /// Holds back the shard's replies until the units that it was credited are on disk, whatever
    /// its pools promise. If a crash erased the credit here or on all replicas, the shard would
    /// receive the same units again and grant them to other users.
    mutating func awaitDurability(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard !has(.grantsUnsecured) else { return }
        log.awaitDurability(local, into: &effects)
    }

    /// Returns the units of a closing rain slice to its treasury, or resends that return.
    mutating func sealRain(
        _ slot: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        if slices[slot].canSeal {
            let transfer = slices[slot].finalReturn
            let header = log.append(
                .sliceReturned(transfer), to: slices[slot].shard, into: &effects)
            slices[slot].giveBack(transfer, header)
            notifyIfSealed(slot, &log)
        }
        guard let transfer = slices[slot].unacknowledgedReturn else { return }
        unconfirmed.returned(transfer)
        isUnconfirmed = true
        tellTreasury(.returned(transfer), log, into: &effects)
    }

    mutating func sealStock(
        _ local: Int, _ slot: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        if let transfer = books[local].sealing(slot: slot) {
            let entry = Entry.sliceReturned(transfer)
            let header = log.append(entry, to: log.shards[local].id, into: &effects)
            let applied = books[local].apply(entry, header)
            precondition(applied)
        }
        if let transfer = books[local].unacknowledgedReturn(slot: slot) {
            unconfirmed.returned(transfer)
            isUnconfirmed = true
            tellTreasury(.returned(transfer), log, into: &effects)
        }
    }

    /// Resends a slice's return that the treasury has not acknowledged.
    mutating func returnAgain(
        _ key: PoolKey, _ slice: UInt32, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        guard let place = place(key, slice, log), !has(.lostReturnForgotten) else { return }
        let transfer =
            place.isStock
            ? books[place.local].unacknowledgedReturn(slot: place.slot)
            : slices[place.slot].unacknowledgedReturn
        guard let transfer else { return }
        tellTreasury(.returned(transfer), log, into: &effects)
    }

    private mutating func report(
        _ key: PoolKey, _ slice: UInt32, _ inquiry: UInt64, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        // Without the lease, another node may serve the shard, so the state here may be stale.
        guard log.isLeased(placement.shard(of: key, slice: slice)) else { return }
        guard let place = place(key, slice, log) else { return }
        let totals =
            place.isStock
            ? books[place.local].totals(slot: place.slot) : slices[place.slot].books
        var standing =
            place.isStock
            ? books[place.local].standing(slot: place.slot) : slices[place.slot].standing
        if log.spoken < ProtocolVersion.archiveOrders { standing.isArchived = false }
        send(
            .report(key, slice: slice, inquiry: inquiry, totals, standing),
            to: placement.home(of: key), log, into: &effects)
    }

    // MARK: At a treasury

    private mutating func receive(
        _ frame: ShardMessage, from holder: UInt32, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        unconfirmed.isStale = true
        let key = pool(of: frame)
        guard let (_, treasury) = pools.treasury(key, seat: seat(key, for: holder)),
            treasuries[treasury].has(holder)
        else { return }
        switch frame {
        case .opened: treasuries[treasury].confirmOpened(holder)
        case .controlled(_, _, let version): treasuries[treasury].confirm(holder, version: version)
        case .allotmentTaken(_, _, let number):
            let wasOwed = treasuries[treasury].owesControl(to: holder)
            treasuries[treasury].confirm(holder, allotment: number)
            guard !wasOwed, treasuries[treasury].owesControl(to: holder) else { break }
            tellHolder(
                .control(key, slice: holder, treasuries[treasury].control), treasury, log,
                into: &effects
            )
        case .returned(let transfer): takeBack(transfer, treasury, &log, into: &effects)
        case .ask(let wish): asked(wish, treasury, &log, into: &effects)
        case .swept(let sweep): swept(sweep, treasury, &log, into: &effects)
        case .open, .control, .allotment, .returnTaken, .recall, .recallBranch, .inquire, .resolve,
            .askWinners, .winners, .renew, .freed, .report, .resolved, .announce, .soldOut, .outbox:
            preconditionFailure("not a frame for a treasury")
        }
        if treasuries[treasury].isBranch {
            tendBranch(treasury, &log, into: &effects)
        } else {
            allotToBranches(treasury, &log, into: &effects)
        }
    }

    private mutating func receiveAtHome(
        _ frame: ShardMessage, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        unconfirmed.isStale = true
        switch frame {
        case .freed(let key, let holder, let generation):
            guard let pool = pools.home(key), Holder.slice(holder) < pools[pool].definition.slices
            else { return }
            denied(holder, generation, pools[pool].treasury, &log, into: &effects)
            allotToBranches(pools[pool].treasury, &log, into: &effects)
        case .resolved(let key, let slice, let id):
            resolved(key, slice, id, &log, into: &effects)
        case .report(let key, let slice, let id, let totals, let standing):
            guard let index = inquiries.firstIndex(where: { $0.id == id }),
                treasuries[inquiries[index].treasury].pool == key
            else { return }
            inquiries[index].note(
                slice, totals, standing, countsTwice: has(.reportCountedTwice))
            if inquiries[index].missing == 0 {
                let inquiry = inquiries[index]
                if !has(.inquiryKept) { inquiries.remove(at: index) }
                answer(inquiry, &log, into: &effects)
            }
        case .open, .control, .allotment, .returnTaken, .recall, .recallBranch, .inquire, .resolve,
            .askWinners, .winners, .renew, .opened, .controlled, .allotmentTaken, .returned, .ask,
            .swept, .announce, .soldOut, .outbox:
            preconditionFailure("not a frame for a home")
        }
    }

    private mutating func takeBack(
        _ transfer: UnitTransfer, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let home = placement.home(of: transfer.pool)
        let isBranch = treasuries[treasury].isBranch
        let link = treasuries[treasury][transfer.slice]
        guard transfer.number <= link.returnNumber + 1 else { return }
        let isNew = transfer.number == link.returnNumber + 1
        if isNew {
            guard treasuries[treasury].canApplyReturn(transfer),
                EntryRules.isSound(transfer.ranges, treasuries[treasury].definition)
            else { return refuseFrame(&log) }
            if isBranch {
                record(.tookBack(transfer), treasury, &log, into: &effects)
            } else {
                log.append(.poolTookBack(transfer), to: home, into: &effects)
                treasuries[treasury].applyReturn(transfer)
            }
        } else if has(.returnTwice) {
            treasuries[treasury].takeAgain(transfer)
        }
        tellHolder(
            .returnTaken(transfer.pool, slice: transfer.slice, number: transfer.number),
            treasury, log, into: &effects)
        if !transfer.final, !treasuries[treasury].control.closing {
            serveReturned(transfer, isNew: isNew, treasury, &log, into: &effects)
        }
        guard !isBranch, treasuries[treasury].canClose else { return }
        log.append(.poolClosed(transfer.pool), to: home, into: &effects)
        treasuries[treasury].applyClosed()
        announce(treasury, log, into: &effects)
    }

    private mutating func serveReturned(
        _ transfer: UnitTransfer, isNew: Bool, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let part = treasuries[treasury].part(of: transfer.slice)
        withdraw(treasury, &log, into: &effects)
        advanceWithdrawal(treasury, &log, into: &effects)
        // A crash may have separated the return of a pool's only slice from its withdrawal.
        for rest in treasuries[treasury].dueAllotments() {
            allotment(rest, treasury, &log, into: &effects)
        }
        if isNew, Holder.isBranch(transfer.slice) {
            let units = min(transfer.units, treasuries[treasury].parts[part].unallotted.count)
            spare(units, of: part, treasury, &log, into: &effects)
        }
        serveAsks(treasury, part, &log, into: &effects)
    }

    /// Announces a pool to all other cores and nodes if it is shared, and updates this core's
    /// table.
    mutating func announce(
        _ treasury: Int, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        let told = treasuries[treasury]
        let frame = ShardMessage.announce(told.definition, told.control, closed: told.isClosed)
        if isShared(treasury) {
            tellEveryone(frame, from: placement.home(of: told.pool), log, into: &effects)
        }
        guard let pool = pools.home(told.pool) else { return }
        show(pool, log)
        pools[pool].control = told.control
        pools.setClosed(pool, told.isClosed)
    }

    /// Sends each holder the messages that it has not confirmed.
    mutating func sendUnconfirmed(
        _ treasury: Int, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        watch(treasury)
        let home = treasuries[treasury]
        if home.isBranch { remindHome(treasury, log, into: &effects) }
        for slice in home.holders where !home.isClosed {
            let link = home[slice]
            if !link.hasOpened {
                let first = PoolControl(version: 1, terms: home.definition.initial)
                tellHolder(
                    .open(home.definition, slice: slice, first), treasury, log, into: &effects)
            }
            for allotment in link.inFlight {
                tellHolder(.allotment(allotment), treasury, log, into: &effects)
            }
            if home.owesControl(to: slice) {
                tellHolder(
                    .control(home.pool, slice: slice, home.control), treasury, log, into: &effects)
            }
        }
    }
}

extension SliceTotals {
    mutating func add(_ other: SliceTotals) {
        credited += other.credited
        held += other.held
        granted += other.granted
        grantedFen += other.grantedFen
        pending += other.pending
        returned += other.returned
        quarantined += other.quarantined
        quarantinedFen += other.quarantinedFen
        retired += other.retired
        retiredFen += other.retiredFen
    }
}
