import EdgeCluster
import EdgeCore
import EdgeReconciler
import EdgeReplica
import EdgeServer
import EdgeStores
import EdgeTypes
import EventRuntime
import Logging
import NIOCore
import RedisStore
import Sinks
import Synchronization

/// The drain and the clean stop.
extension NodeRunner {
    /// `/readyz` turns 503 while everything is still served; the other nodes learn that this one
    /// goes, and take its shards over.
    ///
    /// - Parameter ms: how long proxies have to notice.
    public func drain(ms: Int64) async {
        listeners.withLock { $0 }?.beginDrain()
        drainViewers(ms: ms)
        // After the goodbye, this node gets no news of the other senders, and would take their seats.
        if sinksUseLinks { await sinks.stop() }
        let begun = ContinuousClock.now
        async let goodbye: Void = sayGoodbye()
        await giveShards(untilMs: max(ms, Self.giveMs), since: begun)
        await goodbye
        let left = Duration.milliseconds(ms) - (ContinuousClock.now - begun)
        if left > .zero { try? await Task.sleep(for: left) }
    }

    /// Keeps the shards of nodes that stop within this time where they are. 0 calls that off.
    package func expectClusterStop(withinMs: Int64) async throws {
        try await cluster?.replicas?.withNode {
            $0.expectClusterStop(withinNs: UInt64(withinMs) * 1_000_000)
        }
        guard withinMs > 0 else { return log.notice("the cluster's stop is called off") }
        log.notice(
            "the cluster is about to stop, so no shard moves",
            metadata: ["milliseconds": "\(withinMs)"])
    }

    /// True if the progress of sinks goes to the primaries on other nodes.
    private var sinksUseLinks: Bool { cluster != nil && options.isStoreShared }

    private func sayGoodbye() async {
        do { try await cluster?.leave() } catch {
            log.warning(
                "could not tell the other nodes that this one stops",
                metadata: ["error": "\(error)"])
        }
    }

    /// For other nodes to learn that this one stops.
    private static let hearing = Duration.nanoseconds(ReplicaNode.hearingNs)
    /// For shards to be handed over, at most.
    private static let giveMs = Int64(ReplicaNode.leavingNs / 1_000_000)

    private func giveShards(untilMs ms: Int64, since begun: ContinuousClock.Instant) async {
        guard let service = cluster?.replicas else { return }
        service.onLoop { $0.leave() }
        await service.proveFailover(within: Self.hearing)
        if let failure = service.failover.failure {
            await logShardsLeft(
                by: service, .error,
                "failover is suspended: stopping this node leaves its shards without a primary",
                failure.metadata)
        }
        while ContinuousClock.now - begun < .milliseconds(ms) {
            guard (try? await service.withNode { $0.hasGivenAll }) == false else {
                return await logShardsLeft(
                    by: service, .info, "no other node stays to take over this node's shards")
            }
            try? await Task.sleep(for: .milliseconds(20))
        }
        await logShardsLeft(by: service, .warning, "some shards were not handed over in time")
    }

    /// Logs the message with the numbers of shards that this node still holds, if it holds any.
    private func logShardsLeft(
        by service: ReplicaService, _ level: Logger.Level, _ message: Logger.Message,
        _ facts: Logger.Metadata = [:]
    ) async {
        let held = try? await service.withNode { node -> (primaries: Int, backups: Int) in
            let primaries = node.agent.rows.count { $0?.primary == node.me }
            return (primaries, node.agent.heldShards - primaries)
        }
        guard let held, held != (0, 0) else { return }
        let counts: Logger.Metadata = [
            "primaries": "\(held.primaries)", "backups": "\(held.backups)",
        ]
        log.log(level: level, message, metadata: facts.merging(counts) { $1 })
    }

    /// Closes listeners and connections, saves what is in memory, notes the clean stop.
    ///
    /// - Returns: whether the journal's end is clean: nothing that was acknowledged is missing on the disk.
    public func stop() async throws -> Bool {
        eventFeed?.endWaits()
        try await listeners.withLock { $0 }?.close(grace: .seconds(5))
        await archive?.stop()
        await eventFeed?.stop()
        if sinksUseLinks { await sinks.stop() }
        for loop in loops { loop.eventLoop.execute { loop.copyPacer.isHurried = true } }
        do {
            try await saveSnapshots()
        } catch {
            // A full disk has no room for them; the next start replays the journal instead.
            log.warning("could not save snapshots while stopping", metadata: ["error": "\(error)"])
        }
        prover?.stop()
        await closeToOthers()
        await catchUp()
        if let service = cluster?.replicas {
            try await loops[0].eventLoop.submit { service.stop() }.get()
        }
        var owesQuarantine = false
        for loop in loops {
            try await loop.halt().get()
            let owes = try await loop.eventLoop.submit { loop.core.owesQuarantine }.get()
            owesQuarantine = owesQuarantine || owes
        }
        if owesQuarantine {
            log.notice("a takeover is unfinished, so the next start treats this stop as a crash")
        }
        await timeKeeper.stop()
        await letAnswersLeave()
        do { try await cluster?.stop() } catch {
            log.warning("could not close the cluster bus", metadata: ["error": "\(error)"])
        }
        var isClean = true
        for writer in writers { isClean = writer.stop() && isClean }
        do { try await replicas?.disk.stop(isClean: isClean && !owesQuarantine) } catch {
            log.warning("could not record the clean stop", metadata: ["error": "\(error)"])
        }
        if let reconciler {
            // One that was away until now will hardly be back in time.
            let withinMs = reconciler.status.consecutiveFailures > 0 ? 1_000 : 10_000
            if !reconciler.stop(withinMs: withinMs) {
                log.warning(
                    "the store still lacks entries; the next start sends them",
                    metadata: ["entries": "\(reconciler.status.lagEntries)"])
            }
        }
        if !sinksUseLinks { await sinks.stop() }
        await eventService?.stop()
        // What it does not get now, it reads from the store at the next start.
        if let follower, !follower.stop() { log.info("Redis lags behind the store at the stop") }
        if Birthmark.isNeeded(options) { Birthmark.renew(directory, log) }
        try await group.shutdownGracefully()
        return isClean
    }

    /// No more is taken from other nodes; what was taken is done and answered, also where it goes
    /// through several cores.
    private func closeToOthers() async {
        guard cluster != nil else { return }
        for loop in loops { try? await loop.eventLoop.submit { loop.bus?.beginClosing() }.get() }
        let deadline = ContinuousClock.now + Self.hearing
        for loop in loops {
            while ContinuousClock.now < deadline,
                (try? await loop.eventLoop.submit { loop.bus?.isHeard ?? true }.get()) == false
            {
                try? await Task.sleep(for: .milliseconds(2))
            }
        }
        await passMail()
        await letAnswersLeave()
        await passMail()
    }

    /// What one core has for another is there: a request that hops, and its answer.
    private func passMail() async {
        for _ in 0...Int(Limits.hops) {
            for loop in loops { try? await loop.eventLoop.submit { loop.scheduleTick() }.get() }
        }
    }

    /// Tells the cores that their last entries are durable, and the reconciler what is
    /// committed: after `halt` they learn nothing more.
    private func catchUp() async {
        guard replicas != nil else { return }
        await letAnswersLeave()
        for loop in loops {
            try? await loop.eventLoop.submit {
                loop.tellDisk()
                loop.forceStep()
                loop.bus?.replicas?.core.publishAll()
            }.get()
        }
    }

    /// What was done for other nodes becomes durable, and is answered, as far as that takes no
    /// longer than a few seconds (a full disk takes for ever).
    private func letAnswersLeave() async {
        guard cluster != nil else { return }
        let deadline = ContinuousClock.now + .seconds(3)
        for (core, loop) in loops.enumerated() {
            guard let position = try? await loop.eventLoop.submit({ loop.lastPosition }).get()
            else { continue }
            try? await loop.demandSync().get()
            while writers[core].committedPosition < position, ContinuousClock.now < deadline {
                try? await Task.sleep(for: .milliseconds(1))
            }
        }
        // The loops learn of the commit, and write.
        try? await Task.sleep(for: .milliseconds(10))
    }
}
