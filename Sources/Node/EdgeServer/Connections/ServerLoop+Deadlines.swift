import EdgeMachine
import EdgeMemory
import EdgeTypes
import Logging
import Synchronization

/// Bounds the time that a client waits for a reply.
///
/// The deadline belongs to the connection, so it covers everything that a request can wait for.
/// The work itself is not cancelled: its reply is dropped when it comes.
extension ServerLoop {
    /// Runs every `RequestTimeout.sweepMs`.
    final func sweepDeadlines() {
        closeRun()
        if !isHalted { sweepStalls() }
        looks.sweep()
        callbacks.sweep()
        startedRooms?.catalogue.sweep()
        winners.reads.sweep()
        var expired = 0
        for connection in table { expired += connection?.expireRequests() ?? 0 }
        guard expired > 0 else { return }
        shared.clientTimeouts.wrappingAdd(UInt64(expired), ordering: .relaxed)
        releaseHeld()
        scheduleTick()
    }

    private final func sweepStalls() {
        let hasChanged = stalls.sweep(
            commitGate, isHeldBack: isHeldBack, isDiskFull: journal?.isFull ?? false,
            limits.requestTimeout)
        guard hasChanged else { return }
        diskStall.store(stalls.isDiskStalled, ordering: .relaxed)
        batch.stalledStreams = stalls.stalled
        scheduleTick()
        for connection in table {
            if holdsClients { connection?.hold() } else { connection?.endHold() }
        }
        guard stalls.stalled != 0 else {
            shared.settings.log?.info("shards commit again", metadata: ["core": "\(index)"])
            return
        }
        shared.settings.log?.warning(
            "some shards cannot commit; their requests get TRYAGAIN",
            metadata: [
                "core": "\(index)", "waiting_for": stalls.isDiskStalled ? "disk" : "replicas",
            ])
    }

    /// True while clients are not read because of the journal's backlog. A stalled disk ends that:
    /// requests are then rejected, which adds nothing to the backlog.
    final var holdsClients: Bool { isHeldBack && !stalls.isDiskStalled }
}
