import EdgeMachine
import EdgeTypes

/// Booking the wins that a shard has gathered, and sending what it owes to other shards.
extension WalletMachine {
    /// More wins at once would hold up the loop that books them.
    private static let mostWins = 16_384
    /// The least time between two bookings of a slice's wins. Each sends the escrow a record, and there
    /// may be thousands of slices.
    private static let bookingMs = 400

    private var gatheredItems: Int { accounts.transit.count + wins.unbooked.count }
    private var gatheredWins: Int { accounts.transit.payouts + wins.unbooked.count - wins.reports }

    /// True if only wins and the gifts of crowded rooms are gathered, which have times of their own.
    private var hasOnlyTimedItems: Bool {
        gatheredWins + accounts.transit.postponed.count == gatheredItems
    }

    /// When the gathered items are sent, by the monotonic clock.
    var flushMs: Int64 {
        guard gatheredItems > 0 else { return .max }
        guard hasOnlyTimedItems, gatheredItems < Self.mostWins else { return nextFlushMs }
        return min(gatheredWins > 0 ? nextWinsMs : .max, accounts.transit.postponed.untilMs)
    }

    /// A quiet shard sends at once. With more than an item in 4 ms, it gathers the next ones for up to
    /// 100 ms, and with more than two a millisecond for up to 250 ms. Wins may end on every shard, at
    /// the price of a record for each, so it gathers them for half a millisecond a shard, up to 2 s.
    /// On a busy core, even a quiet shard waits for the core's beat.
    mutating func flushIfDue(_ step: inout ShardStep) {
        guard step.monotonicMs >= flushMs else { return }
        guard step.isOnBeat || hasOnlyTimedItems || gatheredItems >= Self.mostWins else {
            return nextFlushMs = step.onBeat(step.monotonicMs)
        }
        let itemsMs = max(1, min(4 * (gatheredItems - 1), 100), min(gatheredItems / 2, 250))
        let winsMs = max(itemsMs, min(4 * (gatheredWins - 1), step.shards / 2, 2_000))
        nextFlushMs = step.onBeat(step.monotonicMs + Int64(itemsMs))
        nextWinsMs =
            step.monotonicMs + Int64(max(winsMs, wins.unbooked.isEmpty ? 0 : Self.bookingMs))
        flushTransit(&step)
    }

    mutating func flushTransit(_ step: inout ShardStep) {
        while let record = wins.nextRecord { commit(.winsBooked, record, &step) }
        guard accounts.transit.count > 0 else { return }
        commit(WalletRecordType.flushed.rawValue, &step) { _ in }
    }

    mutating func apply(_ booked: BookedWins) -> Bool {
        guard wins.remove(booked) else { return false }
        accounts.enter { booked.enter(in: &$0) }
        for item in booked.items {
            if case .report = item { accounts.transit.add(item) }
        }
        return true
    }
}
