import NIOCore

/// Waiting in the loop's `TurnQueue`, and waiting after a wrong password.
extension ClientConnection {
    /// Has input decoded in turns, until none is left.
    final func waitForTurn() {
        pauses.insert(.turn)
        // Otherwise the end of the other pause brings it here again.
        guard pauses == .turn, !isQueued, context != nil else { return }
        isQueued = true
        loop.turns.add(self)
    }

    /// Decodes one quantum of input.
    final func takeTurn() {
        isQueued = false
        guard pauses == .turn, context != nil, !isFinishing else { return }
        decodeMore()
        if pauses == .turn, !isFinishing { gate?.passQuantum() }
        // The replies so far decide whether the client may send more.
        loop.closeRun()
        guard pauses == .turn, let gate, !isFinishing else { return }
        guard gate.heldBytes == 0 else { return waitForTurn() }
        pauses = []
        setReading(true)
        gate.passEnd()
    }

    /// Records a wrong password. If its address has sent many, the connection neither replies nor
    /// decodes for a while.
    final func delayAfterFailedLogin() {
        let delayMs = loop.shared.failedLogins.record(
            on: .resp, from: context?.remoteAddress?.ipAddress ?? "", nowMs: loop.shared.nowMs,
            log: loop.shared.settings.log)
        guard delayMs > 0, !pauses.contains(.penalty) else { return }
        pause(.penalty)
        loop.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(delayMs)) { [weak self] in
            guard let self, context != nil, pauses.remove(.penalty) != nil else { return }
            scheduleFlush()
            waitForTurn()
        }
    }
}
