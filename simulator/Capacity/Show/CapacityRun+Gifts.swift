import EdgeMemory
import RoomTypes
import Rooms
import Simulator

/// A gift is paid on its giver's shard, and gathers there. Each flush of that shard sends a record to the
/// shards of the room, the host and the platform.
extension CapacityRun {
    /// The most gifts that one event names.
    private static var namedGifts: Int { 20 }

    mutating func sendPayment(_ slot: UInt32, _ loop: Int, _ clockNs: inout UInt64) {
        let shard = userShard(ofViewerAt: loop)
        flights[Int(slot)].content = shard
        pass(slot, .payment, to: cluster.loop(ofShard: shard), &clockNs)
    }

    mutating func payGift(_ slot: UInt32, _ loop: Int, _ clockNs: inout UInt64) {
        let shard = flights[Int(slot)].content
        storeRows(3, loop, cpuNs: service.show[.gift].storeNs, atNs: clockNs, isOfRoom: true)
        // The room's shard logs the other half.
        countLogged(bytes: sizes.loggedGift / 2, loop)
        show.log(copyNs: 0)
        show.gifts[shard].count += 1
        let isCrowded = show.giftRate.perSecond >= RoomBeat.crowdedGiftsPerSecond
        let dueNs =
            isCrowded
            ? nowNs + GiftNote.gatherMs(shards: scenario.shards).msInNs
            : show.gifts[shard].nextFlushNs
        if dueNs <= nowNs {
            flushGifts(shard, &clockNs)
        } else if dueNs < show.gifts[shard].dueNs {
            show.gifts[shard].dueNs = dueNs
            setShowTimer(.giftsDue, loop, atNs: dueNs, content: shard)
        }
        flights[Int(slot)].stage = .syncing
        let durableNs = sync(loop, &clockNs)
        queue.push(timeNs: durableNs, payload: slot)
    }

    /// The booking of a slice's wins takes the gifts of its shard along.
    mutating func flushGifts(withWinsOf loop: Int, _ clockNs: inout UInt64) {
        guard !show.gifts.isEmpty, let shard = cluster.sliceShards[loop] else { return }
        flushGifts(shard, &clockNs)
    }

    mutating func flushGifts(_ shard: Int, _ clockNs: inout UInt64) {
        let (count, loop) = (show.gifts[shard].count, cluster.loop(ofShard: shard))
        guard count > 0 else { return }
        // A gift is a note and two credits.
        let pauseMs = Int64(PayoutProgress.Gathered(count: 3 * count).gatherMs)
        show.gifts[shard] = .init(nextFlushNs: nowNs + pauseMs.msInNs)
        show.giftFlushes += 1
        for (target, notes) in [(show.home, count), (show.hostLoop, 0), (show.platformLoop, 0)] {
            logGiftRecord(loop, &clockNs)
            post(.gifts, from: loop, to: target, content: notes)
        }
    }

    /// A record has arrived. Those for the host and the platform have one merged credit, and no notes.
    mutating func takeGifts(_ notes: Int, _ loop: Int, from peer: Int, _ clockNs: inout UInt64) {
        logGiftRecord(loop, &clockNs)
        post(.note, from: loop, to: peer)
        guard notes > 0 else { return }
        clockNs += UInt64(notes) * service.show[.gift].homeNs
        show.log(copyNs: UInt64(notes) * service.show[.gift].copyNs)
        countLogged(bytes: notes * sizes.loggedGift / 2, loop)
        if show.unshownGifts == 0 { setShowTimer(.giftEventDue, loop, atNs: show.nextGiftEventNs) }
        show.unshownGifts += notes
    }

    private mutating func logGiftRecord(_ loop: Int, _ clockNs: inout UInt64) {
        countLogged(bytes: sizes.loggedRecord, loop)
        clockNs += service.show.giftRecordNs
        show.log(copyNs: service.show.giftRecordNs)
        payouts.needsSync = true
    }

    /// Events of gifts take at most half of the room's budget of bytes.
    mutating func showGifts() {
        let bytes = sizes.pushedEvent + min(show.unshownGifts, Self.namedGifts) * sizes.pushedGift
        let budgetMs = scenario.viewerBytes.map { Int64(2_000 * bytes / $0) } ?? 0
        let pauseMs = show.beat.giftPauseMs(budgetMs: budgetMs)
        (show.unshownGifts, show.nextGiftEventNs) = (0, nowNs + pauseMs.msInNs)
        addToBatch(bytes: bytes, mayWait: false)
    }
}
