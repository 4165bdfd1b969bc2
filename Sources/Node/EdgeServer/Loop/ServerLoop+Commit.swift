import Coordinator
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeReplica
import EdgeTypes
import NIOCore

/// Lets replies leave once the journal and the replicas hold their entries, or fails them.
extension ServerLoop {
    /// The position that the journal must reach to hold everything that the core has done.
    package final var lastPosition: UInt64 { commit.gate.submitted }
    final var committed: UInt64 { commit.gate.committed }

    @inline(__always)
    final func mayLeave(_ needs: Release) -> Bool {
        commit.gate.mayLeave(needs.position, needs.stream)
    }

    /// Takes what a step says about replicas, before its replies are delivered.
    ///
    /// - Returns: true if something that was held may leave now.
    final func executeReplicas() -> Bool {
        // Before the gate moves, since it also lets the replies of a lost shard pass.
        closeRun()
        let hasAdvanced = commit.noteReplicas(effects)
        telemetry.acknowledgements.observe(commit.gate, nowNs: now.monotonicNs)
        if effects.wantsDisk { tellDisk() }
        var lost: UInt64 = 0
        for output in effects.replicas {
            if case .stops(let shard, let streams) = output, streams != 0 {
                lost |= streams
                startedRooms?.signals.lose(shard)
            }
            if case .stops(let shard, _) = output { startedRooms?.stoppedServing(shard) }
            if case .serves(let shard, _, _, isNew: true, _) = output { rooms.tookOver(shard) }
        }
        if lost != 0 {
            mail.dropFrames(on: lost)
            failHeld(on: lost, Self.movedText)
        }
        bus?.replicas?.core.execute(effects.replicas)
        return hasAdvanced || lost != 0
    }

    /// Tells the core how far the journal has come, if its replicas wait for that.
    package final func tellDisk() {
        guard let position = commit.takeDurablePosition() else { return }
        batch.replicas.append(.durable(position: position))
        scheduleTick()
    }

    /// Has the journal sync everything that was submitted.
    final func wantDisk() { commit.demandSync(&effects.journal, nowNs: now.monotonicNs) }

    /// The same from any thread.
    package final func demandSync() -> EventLoopFuture<Void> {
        eventLoop.submit { [unowned self] in wantDisk() }
    }

    /// Tells the loop that everything up to `position` is durable. From any thread.
    public final func journalCommitted(upTo position: UInt64) {
        disk.report(position, waking: eventLoop)
    }

    final func takeCommit() {
        commit.takeReport(nowNs: shared.settings.clock().monotonicNs)
        releaseHeld()
        releaseEvents()
        postMail()
        bus?.flush()
        tellDisk()
        bus?.replicas?.core.diskHolds()
        guard disk.endHold() else { return }
        for connection in connections.slots { connection?.endHold() }
        for peer in peers where peer.bus != nil {
            peer.eventLoop.execute { [unowned peer] in
                if peer.bus?.isOverloaded == false { peer.bus?.resume() }
            }
        }
    }

    /// Lets everything leave that is committed now.
    final func releaseHeld() {
        var waiting = exchange(&output.waiting, with: [])
        closeRun()
        tracer?.didCommit()
        for frame in mail.release(commit.gate) { post(frame) }
        if !waiting.isEmpty {
            telemetry.releaseNs = monotonicNowNs()
            writeBatch?.begin()
            for connection in waiting { connection.release() }
            writeBatch?.submit()
        }
        if !mail.heldAnswers.isEmpty {
            for held in mail.heldAnswers.take(where: mayLeave) {
                coordinator.receive(CoreAnswer(held.reply, held.body), to: held.reply.ticket)
            }
        }
        releaseSignals()
        bus?.release()
        waiting.removeAll(keepingCapacity: true)
        if output.waiting.isEmpty { swap(&waiting, &output.waiting) }
    }

    final func releaseSignals() {
        guard let startedRooms, !startedRooms.signals.isEmpty else { return }
        // A copy, since a signal's work may use the loop's own.
        let gate = commit.gate
        startedRooms.releaseSignals(gate)
    }

    static let movedText = Value.text("the shard is on the move")

    /// What waits on these streams may be lost, so its clients get `UNKNOWN`.
    private final func failHeld(on streams: UInt64, _ text: Value) {
        closeRun()
        for connection in connections.slots { connection?.fail(on: streams, text) }
        tracer?.didFail(streams)
        mail.failReplies(on: streams, Self.movedText)
        for held in mail.heldAnswers.take(where: { $0.isAmong(streams) }) {
            coordinator.receive(.error(.unknown, "the shard is on the move"), to: held.reply.ticket)
        }
        bus?.fail(streams)
    }

    /// The disk is stalled and the other nodes go on without this one, so no client waits any longer.
    final func failAll() {
        startedRooms?.signals.lose(nil)
        failHeld(on: .max, .text("the disk is stalled"))
        releaseHeld()
        scheduleTick()
    }
}
