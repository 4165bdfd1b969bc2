import NIOCore

/// Chooses connections for jobs, opens them, and keeps the nodes' circuit breakers.
extension Dispatcher {
    /// Sends the queued jobs that can be sent, and opens the connections that are missing.
    func dispatch() {
        guard !isClosed, !(sharedQueue.isEmpty && exclusiveQueue.isEmpty) else { return }
        let now = NIODeadline.now()
        firstNode = (firstNode + 1) % nodes.count
        if !sharedQueue.isEmpty { openSharedConnections(now: now) }
        send(&sharedQueue, on: .shared, now: now)
        send(&exclusiveQueue, on: .exclusive, now: now)
        if !exclusiveQueue.isEmpty { openExclusiveConnections(now: now) }
        for node in nodes {
            for connection in node.connections { connection.flush() }
        }
    }

    private func send(
        _ queue: inout CircularBuffer<Job>, on purpose: Connection.Purpose, now: NIODeadline
    ) {
        while let job = queue.first {
            if !job.isFinished {
                guard let connection = connection(for: job, purpose) else { return }
                connection.send(job, now: now)
            }
            queue.removeFirst()
        }
    }

    /// The ready connection with the least load, of a near node if there is one. A retry prefers
    /// another node than its last one.
    private func connection(for job: Job, _ purpose: Connection.Purpose) -> Connection? {
        var best: Connection?
        var bestCost = Int.max
        for offset in nodes.indices {
            let node = nodes[(firstNode + offset) % nodes.count]
            guard node.isAvailable else { continue }
            for connection in node.connections
            where connection.purpose == purpose && connection.state == .ready {
                if purpose == .exclusive, connection.load > 0 { continue }
                var cost = connection.load + (node === job.lastNode ? Int.max / 2 : 0)
                if !node.isNear { cost += Int.max / 4 }
                if cost < bestCost { (best, bestCost) = (connection, cost) }
            }
        }
        return best
    }

    private func openSharedConnections(now: NIODeadline) {
        for node in nodes where node.isAvailable && node.reconnectAt <= now {
            for _ in node.count(of: .shared)..<configuration.connectionsPerNode {
                open(.shared, to: node)
            }
        }
    }

    private func openExclusiveConnections(now: NIODeadline) {
        let connecting = nodes.lazy.flatMap(\.connections).count {
            $0.purpose == .exclusive && $0.state == .connecting
        }
        var missing = exclusiveQueue.count - connecting
        let inTurn = nodes.indices.map { nodes[(firstNode + $0) % nodes.count] }
        for node in inTurn.filter(\.isNear) + inTurn.filter({ !$0.isNear }) {
            guard node.isAvailable, node.reconnectAt <= now else { continue }
            while missing > 0, node.count(of: .exclusive) < configuration.waitingConnectionsPerNode
            {
                open(.exclusive, to: node)
                missing -= 1
            }
        }
    }

    private func open(_ purpose: Connection.Purpose, to node: Node) {
        let connection = Connection(to: node, for: purpose, dispatcher: self)
        node.connections.append(connection)
        connection.open(tls: tls)
    }

    func connectionOpened(_ connection: Connection) {
        guard connection.purpose == .probe else { return }
        connection.close("the probe has ended")
        connection.node.breaker.probeEnded(succeeded: true)
        connection.node.reconnectAt = .distantPast
    }

    func connectionFailed(_ connection: Connection, _ reason: String, rejection: DownpourError?) {
        let node = connection.node
        lastFailure = reason
        if connection.purpose == .probe {
            node.breaker.probeEnded(succeeded: false)
            scheduleProbe(of: node)
        } else if node.breaker.connectionFailed() {
            scheduleProbe(of: node)
        }
        let backoff = configuration.backoff(
            afterFailures: max(node.breaker.failures, 1), jitter: .random(in: 0...1))
        node.reconnectAt = .now() + backoff.timeAmount

        // Waiting does not correct a password, so callers get that error unless another node may work.
        guard let rejection, rejection.code == .wrongPassword || rejection.code == .noAuth,
            nodes.allSatisfy(\.connections.isEmpty)
        else { return }
        for job in Array(sharedQueue) + Array(exclusiveQueue) { abandon(job, rejection) }
    }

    /// The probe is a handshake on a new connection, so no caller's command is put at risk.
    private func scheduleProbe(of node: Node) {
        loop.assumeIsolatedUnsafeUnchecked().scheduleTask(
            in: configuration.breakerCooldown.timeAmount
        ) { [weak self] in
            guard let self, !isClosed, nodes.contains(where: { $0 === node }) else { return }
            node.breaker.cooldownEnded()
            open(.probe, to: node)
        }
    }
}
