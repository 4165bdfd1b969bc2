import EdgeMemory
import Rooms

/// From the room's batches to the viewers, in rounds, as in `RoomHub`.
extension CapacityRun {
    private static var hubGatherNs: ClosedRange<UInt64> { 100_000_000...1_000_000_000 }

    mutating func takeEvents(bytes: Int, _ loop: Int) {
        if loop == relayLoop(of: loop) {
            for other in loops(of: loop / scenario.cores) where other != loop {
                post(.events, from: loop, to: other, content: bytes)
            }
        }
        if show.hubs[loop].pendingBytes == nil, show.hubs[loop].writesLeft == 0 {
            setShowTimer(.roundDue, loop, atNs: show.hubs[loop].nextRoundNs)
        }
        show.hubs[loop].pendingBytes = (show.hubs[loop].pendingBytes ?? 0) + bytes
    }

    /// One `PhoneLink` stands for all of a hub's phones, which reply to its pings at once.
    mutating func beginRound(_ loop: Int) {
        let (bytes, nowMs) = (show.hubs[loop].pendingBytes.take() ?? 0, Int64(nowNs / 1_000_000))
        show.hubs[loop].link.didWrite(bytes, nowMs: nowMs)
        let isPinged = show.hubs[loop].link.takePing(nowMs: nowMs)
        show.hubs[loop].link.didReceivePong(nowMs: nowMs)
        let writeNs =
            service.pushNs + UInt64(bytes) * service.show.kilobyteNs / 1_000
            + (isPinged ? service.pongNs : 0)
        show.hubs[loop].round = (nowNs, bytes, writeNs)
        show.hubs[loop].writesLeft = show.hubs[loop].viewers
    }

    /// Writes one turn's part of a round.
    ///
    /// - Returns: true if the round needs another turn.
    mutating func continueRound(_ loop: Int, _ clockNs: inout UInt64) -> Bool {
        let writes = min(show.hubs[loop].writesLeft, Self.viewersPerTurn)
        guard writes > 0 else { return false }
        let (round, limits) = (show.hubs[loop].round, Self.hubGatherNs)
        clockNs += UInt64(writes) * round.writeNs
        countReply(bytes: round.bytes, loop, clients: writes)
        show.hubs[loop].writesLeft -= writes
        guard show.hubs[loop].writesLeft == 0 else { return true }
        let dueNs =
            round.startNs
            + min(max(2 * (clockNs - round.startNs), limits.lowerBound), limits.upperBound)
        show.hubs[loop].nextRoundNs = dueNs
        if show.hubs[loop].pendingBytes != nil { setShowTimer(.roundDue, loop, atNs: dueNs) }
        return false
    }
}
