import Admission
import EdgeMachine
import NIOCore

/// Waiting in the loop's `TurnQueue`, and waiting after a wrong password.
extension ClientConnection {
    /// Has input decoded in turns, until none is left.
    final func waitForTurn(in lane: Lane? = nil) {
        pauses.insert(.turn)
        // Otherwise the end of the other pause brings it here again.
        guard pauses == .turn, queuedLane == nil || mayMoveUp, context != nil else { return }
        let lane = lane ?? self.lane(for: gate?.held)
        if let queuedLane, lane.importance <= queuedLane.importance { return }
        queuedLane = lane
        turnNumber &+= 1
        loop.turns.add(self, to: lane)
    }

    /// True if further input, such as a grab behind a like, can move it to a higher lane.
    final var mayMoveUp: Bool { queuedLane == .phonesLow || queuedLane == .phonesNormal }

    /// Decodes one quantum of input.
    ///
    /// - Returns: false if the client has gone.
    final func take(_ given: Turn, waitedMs: Int64) -> Bool {
        queuedLane = nil
        guard pauses == .turn, context != nil, !isFinishing else { return true }
        if gate?.holdsEnd == true, given.lane == .handshakes || isJoiningViewer {
            closeNow()
            return false
        }
        // Its input is older than theirs, but it must not keep a lane to itself while they are shed.
        if given.lane == .phonePipelines, turn == nil, loop.turns.arePhonesBehind {
            waitForTurn(in: .phones)
            return true
        }
        // A request that is longer than a quantum keeps what was decided for its beginning.
        if turn == nil || given.shedCause != nil || given.lane == .phones { turn = given }
        let first = nextIn
        decodeMore()
        if pauses == .turn, !isFinishing { gate?.passQuantum() }
        // The replies so far decide whether the client may send more.
        loop.closeRun()
        if given.lane != .backEnds, given.lane != .backEndPipelines { backdate(byMs: waitedMs) }
        let isWithinRequest = nextIn == first && gate?.heldBytes ?? 0 > 0
        if !isWithinRequest { turn = nil }
        guard pauses == .turn, let gate, !isFinishing, queuedLane == nil else { return true }
        if gate.heldBytes > 0 {
            waitForTurn(in: Self.lane(after: given.lane, isWithinRequest: isWithinRequest))
            return true
        }
        pauses = []
        setReading(true)
        gate.passEnd()
        return true
    }

    /// Where the rest of a connection's input waits.
    private static func lane(after lane: Lane, isWithinRequest: Bool) -> Lane {
        switch lane {
        case .backEnds, .backEndPipelines: .backEndPipelines
        case .phones, .phonePipelines: .phonePipelines
        // What follows such a request has not waited with the phones yet.
        case .callbacks, .joins, .handshakes, .phonesNormal, .phonesLow:
            isWithinRequest ? lane : .phones
        }
    }

    /// Decides on a request that has waited in a lane for its own kind.
    ///
    /// - Returns: when the client should come back, in ms; nil if the request is served.
    final func shedIfOverdue() -> Int64? {
        guard let turn, let cause = turn.shedCause else { return nil }
        return loop.turns.shed(turn.lane, cause)
    }

    /// The same for a phone's request, which may have waited with input of another class.
    @inline(__always)
    final func shedIfBehind(_ importance: Importance) -> Int64? {
        turn == nil && importance == .critical ? nil : loop.turns.shedIfBehind(importance, in: turn)
    }

    /// True if a phone's critical request that is served now would overtake phones that wait, because it has
    /// come behind something that waits in another lane, such as a health check or a `connect`.
    @inline(__always)
    final var wouldOvertakePhones: Bool {
        turn?.lane != .phones && turn?.lane != .phonePipelines && loop.turns.hasWaitingPhones
    }

    /// True while a request has arrived and not begun. The connection is then not idle.
    final var hasWaitingInput: Bool { pauses.contains(.turn) }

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
