import EdgeJournal
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The sweeps of a server's loops: they end requests that are out of time, and notice stalls.
extension SimulatedNode {
    /// Does nothing unless the scenario has a request timeout.
    func scheduleSweep() {
        guard let timeout = world.scenario.requestTimeout else { return }
        let boot = boot
        world.schedule(
            world.nowNs + UInt64(RequestTimeout.sweepMs) * 1_000_000,
            .sweep { [unowned self] in sweep(timeout, boot: boot) })
    }

    private func sweep(_ timeout: RequestTimeout, boot: Int) {
        guard world.alive(index, boot) != nil else { return }
        guard isRunning else {
            return backlog.append(.sweep { [unowned self] in sweep(timeout, boot: boot) })
        }
        if !isHalted { for core in cores.indices { sweepStalls(core, timeout) } }
        for slot in connections.indices {
            // A connection has one request, whose number is 0.
            guard let ticket = connections[slot]?.started?.ticket,
                connections[slot]?.deadlines.sweep(replied: 0, next: 1, timeout) != nil,
                world.deadlineDefect?.overlooks(ticket, at: self) != true
            else { continue }
            world.requestTimeouts += 1
            answer(Reply(ticket: ticket, shape: .error, error: .unknown), .text(timeout.detail))
        }
        scheduleSweep()
    }

    private func sweepStalls(_ core: Int, _ timeout: RequestTimeout) {
        let shell = cores[core]
        let hasChanged = shell.stalls.sweep(
            shell.gate, isHeldBack: shell.isHeldBack, isDiskFull: shell.writer.space != .free,
            timeout)
        guard hasChanged else { return }
        world.note("node \(index), core \(core): stalled streams \(shell.stalls.stalled)")
        shell.batch.stalledStreams = shell.stalls.stalled
        scheduleTick(core)
        guard !shell.holdsClients else { return }
        let unread = shell.unread
        shell.unread = []
        for arrival in unread { read(arrival, core) }
    }
}
